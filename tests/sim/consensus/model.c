/*
 * Implements the reference model with arrays of integers, without multiversioning or encoding.
 */
#include "sim/consensus/model.h"

#include <string.h>

#include "base/mem.h"

void model_init(struct model *m)
{
	m->revision = 1;
	m->compact = m->work_max = 0;
	m->change_count = m->lease_count = 0;
	memset(m->cells, 0, sizeof(m->cells));
}

void model_release(struct model *m)
{
	mem_free(m->changes);
	mem_free(m->leases);
}

static void change(struct model *m, uint64_t key, struct model_cell now)
{
	if (m->change_count == m->change_cap) {
		m->change_cap = m->change_cap == 0 ? 1024 : 2 * m->change_cap;
		m->changes = mem_resize(m->changes, m->change_cap, sizeof(m->changes[0]));
	}
	m->changes[m->change_count++] = (struct model_change){
		.revision = m->revision, .key = key, .now = now, .before = m->cells[key]
	};
	m->cells[key] = now;
}

static void put(struct model *m, uint64_t key, uint64_t value, uint64_t lease)
{
	struct model_cell now = m->cells[key];

	now.value = value;
	now.lease = lease;
	now.mod = m->revision;
	now.version++;
	if (now.create == 0)
		now.create = m->revision;
	change(m, key, now);
}

static void remove_key(struct model *m, uint64_t key)
{
	change(m, key, (struct model_cell){ .mod = m->revision });
	m->cells[key].mod = 0;
}

static struct model_lease *find(struct model *m, uint64_t id)
{
	for (uint32_t i = 0; i < m->lease_count; i++)
		if (m->leases[i].id == id)
			return &m->leases[i];
	return NULL;
}

static void grant(struct model *m, const struct sim_op *op, uint64_t index)
{
	if (m->lease_count == m->lease_cap) {
		m->lease_cap = m->lease_cap == 0 ? 16 : 2 * m->lease_cap;
		m->leases = mem_resize(m->leases, m->lease_cap, sizeof(m->leases[0]));
	}
	m->leases[m->lease_count++] =
		(struct model_lease){ .id = op->lease, .ttl_s = op->ttl_s, .renewal = index };
}

static void end_lease(struct model *m, struct model_lease *lease)
{
	uint64_t id = lease->id;
	bool has_keys = false;

	*lease = m->leases[--m->lease_count];
	for (uint64_t key = 0; key < SIM_KEYS; key++) {
		if (m->cells[key].lease != id)
			continue;
		if (!has_keys)
			m->revision++;
		has_keys = true;
		remove_key(m, key);
	}
}

static enum kv_error apply_lease(struct model *m, const struct sim_op *op, uint64_t index)
{
	struct model_lease *lease = find(m, op->lease);

	if (op->type == OP_GRANT) {
		if (lease != NULL)
			return KV_ERR_LEASE_EXISTS;
		grant(m, op, index);
		return KV_OK;
	}
	if (lease == NULL)
		return KV_ERR_LEASE_NOT_FOUND;
	if (op->type == OP_RENEW) {
		lease->renewal = index;
		return KV_OK;
	}
	if (op->type == OP_EXPIRE && lease->renewal > op->renewal)
		return KV_ERR_LEASE_RENEWED;
	end_lease(m, lease);
	return KV_OK;
}

static bool condition_holds(const struct model *m, const struct sim_op *op)
{
	const struct model_cell *lock = &m->cells[KEY_LOCK], *cell = &m->cells[op->key];

	if (op->type == OP_SWAP)
		return op->expected == 0 ? cell->create == 0
					 : cell->create != 0 && cell->value == op->expected;
	return lock->create == op->token;
}

/*
 * Return whether op exceeds the work limit, using bounds on the cost of counting all keys,
 * including the two that op writes.
 */
static bool is_too_much(const struct model *m, const struct sim_op *op)
{
	const uint64_t key = 64, least = op->count * 2 * key,
		       most = op->count * (SIM_KEYS + 2) * key;

	if (m->work_max == 0 || most < m->work_max)
		return false;
	return least >= m->work_max || op->was_too_much;
}

static void apply_write(struct model *m, struct sim_op *op)
{
	bool is_put = op->type != OP_DELETE && op->type != OP_UNLOCK;

	if (is_too_much(m, op)) {
		op->result.error = KV_ERR_WORK_LIMIT;
		return;
	}
	if (op->type != OP_PUT && op->type != OP_DELETE) {
		op->result.succeeded = op->type == OP_PAIR || condition_holds(m, op);
		if (!op->result.succeeded)
			return;
	}
	if (is_put && op->lease != 0 && find(m, op->lease) == NULL) {
		op->result = (struct op_result){ .error = KV_ERR_LEASE_NOT_FOUND };
		return;
	}
	if (op->type == OP_DELETE && m->cells[op->key].create == 0)
		return;
	m->revision++;
	if (op->type == OP_PAIR) {
		put(m, KEY_PAIR, op->value, 0);
		put(m, KEY_PAIR + 1, op->value, 0);
	} else if (op->type == OP_DELETE || op->type == OP_UNLOCK) {
		remove_key(m, op->type == OP_UNLOCK ? KEY_LOCK : op->key);
	} else {
		uint64_t key = op->type == OP_LOCK      ? KEY_LOCK
			       : op->type == OP_GUARDED ? KEY_RESOURCE
							: op->key;

		put(m, key, op->value, op->lease);
	}
}

static enum kv_error compact(struct model *m, uint64_t revision)
{
	if (revision <= m->compact)
		return KV_ERR_COMPACTED;
	if (revision > m->revision)
		return KV_ERR_FUTURE_REVISION;
	m->compact = revision;
	return KV_OK;
}

void model_apply(struct model *m, struct sim_op *op, uint64_t index)
{
	op->index = index;
	op->result = (struct op_result){ .error = KV_OK };
	switch (op->type) {
	case OP_GET:
	case OP_LIST:
		break;
	case OP_PUT:
	case OP_SWAP:
	case OP_DELETE:
	case OP_PAIR:
	case OP_LOCK:
	case OP_GUARDED:
	case OP_UNLOCK:
		apply_write(m, op);
		break;
	case OP_COMPACT:
		op->result.error = compact(m, op->revision);
		break;
	case OP_GRANT:
	case OP_RENEW:
	case OP_REVOKE:
	case OP_EXPIRE:
		op->result.error = apply_lease(m, op, index);
		break;
	case OP_LIMIT:
		m->work_max = op->value;
		break;
	}
	op->result.revision = m->revision;
}

uint32_t model_from(const struct model *m, uint64_t revision)
{
	uint32_t low = 0, high = m->change_count;

	while (low < high) {
		uint32_t middle = (low + high) / 2;

		if (m->changes[middle].revision < revision)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

struct model_cell model_at(const struct model *m, uint64_t key, uint64_t revision)
{
	for (uint32_t i = model_from(m, revision + 1); i-- > 0;)
		if (m->changes[i].key == key)
			return m->changes[i].now;
	return (struct model_cell){ .create = 0 };
}
