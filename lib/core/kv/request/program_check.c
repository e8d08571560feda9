/*
 * Validates a request to the store (a program) against the rules that do not depend on the store's
 * contents, such as that no key is empty or written twice. The rules follow etcd's
 * server/etcdserver/api/v3rpc/key.go.
 *
 * One rule is stricter than etcd's. Suppose that one nested transaction puts a key, and a sibling
 * transaction deletes a range that contains the key. etcd rejects the request only if the deletion
 * comes first. Here both orders are rejected, so that each key changes at most once per revision.
 */
#include <stdlib.h>

#include "base/assert.h"
#include "base/mem.h"
#include "core/kv/request/limit.h"
#include "core/kv/request/program.h"

#include "base/banned.h"

/* The key and position of a put, for sorting. */
struct put_key {
	struct span key;
	uint32_t op;
};

static enum kv_error check_keys(const struct kv_keys *keys)
{
	if (keys->key.len == 0)
		return KV_ERR_EMPTY_KEY;
	if (keys->key.len > LIMIT_KV_KEY_BYTES || keys->end.len > LIMIT_KV_KEY_BYTES)
		return KV_ERR_REQUEST_TOO_LARGE;
	return KV_OK;
}

static enum kv_error check_put(const struct kv_put *put)
{
	enum kv_error error = check_keys(&(struct kv_keys){ .key = put->key });

	if (error != KV_OK)
		return error;
	if (put->ignores_value && put->value.len > 0)
		return KV_ERR_VALUE_PROVIDED;
	if (put->ignores_lease && put->lease != 0)
		return KV_ERR_LEASE_PROVIDED;
	return KV_OK;
}

/* Return the length of the transaction's longest list, which is what the API limits. */
static uint32_t longest_list(const struct kv_txn *txn)
{
	uint32_t ops =
		txn->success_count > txn->failure_count ? txn->success_count : txn->failure_count;

	return ops > txn->compare_count ? ops : txn->compare_count;
}

static enum kv_error check_txn(const struct kv_program *p, const struct kv_txn *txn,
			       uint32_t budget)
{
	if (longest_list(txn) > budget)
		return KV_ERR_TOO_MANY_OPS;
	for (uint32_t i = 0; i < txn->compare_count; i++) {
		enum kv_error error = check_keys(&p->compares[txn->first_compare + i].keys);

		if (error != KV_OK)
			return error;
	}
	return KV_OK;
}

/* Validate one operation. budget is the length that each list of a transaction may have. */
static enum kv_error check_op(const struct kv_program *p, const struct kv_op *op, uint32_t budget)
{
	switch (op->type) {
	case KV_OP_NONE:
		return KV_ERR_KEY_NOT_FOUND; /* etcd's error for an empty operation */
	case KV_OP_RANGE:
		return check_keys(&op->range.keys);
	case KV_OP_PUT:
		return check_put(&op->put);
	case KV_OP_DELETE:
		return check_keys(&op->del.keys);
	case KV_OP_TXN:
		return check_txn(p, &op->txn, budget);
	}
	return KV_ERR_MALFORMED;
}

/*
 * Return true if two operations can never both run, because they are in different lists of their
 * innermost common transaction. Parents precede their children, so that transaction is found by
 * repeatedly moving up from the operation with the later parent.
 */
static bool are_exclusive(const struct kv_program *p, uint32_t a, uint32_t b)
{
	assert(a != b);
	while (p->ops[a].parent != p->ops[b].parent) {
		if (p->ops[a].parent > p->ops[b].parent)
			a = p->ops[a].parent;
		else
			b = p->ops[b].parent;
	}
	return p->ops[a].in_failure != p->ops[b].in_failure;
}

static int compare_put_keys(const void *a, const void *b)
{
	const struct put_key *x = a, *y = b;
	int order = span_compare(x->key, y->key);

	if (order != 0)
		return order;
	return x->op < y->op ? -1 : x->op > y->op;
}

/* The puts of a key are in preorder, so if any two can both run, two neighbors can. */
static bool has_duplicate_put(const struct kv_program *p, const struct put_key *sorted_puts,
			      size_t count)
{
	for (size_t i = 1; i < count; i++)
		if (span_equal(sorted_puts[i - 1].key, sorted_puts[i].key) &&
		    !are_exclusive(p, sorted_puts[i - 1].op, sorted_puts[i].op))
			return true;
	return false;
}

/* Return the index of the first put whose key is not less than key. */
static size_t lower_bound(const struct put_key *sorted_puts, size_t count, struct span key)
{
	size_t low = 0;

	while (low < count) {
		size_t middle = (low + count) / 2;

		if (span_compare(sorted_puts[middle].key, key) < 0)
			low = middle + 1;
		else
			count = middle;
	}
	return low;
}

/*
 * Check that no delete covers the key of a put, unless the two are in opposite branches of a
 * transaction and so cannot both run. sorted_puts lists the program's puts by key.
 */
static enum kv_error check_deletes(const struct kv_program *p, const struct put_key *sorted_puts,
				   size_t count)
{
	size_t pairs = 0;

	for (uint32_t op = 0; op < p->op_count; op++) {
		const struct kv_keys *keys = &p->ops[op].del.keys;

		if (p->ops[op].type != KV_OP_DELETE)
			continue;
		/* Visit the puts whose keys are in the deleted range. */
		for (size_t i = lower_bound(sorted_puts, count, keys->key);
		     i < count && kv_keys_end_after(keys, sorted_puts[i].key); i++) {
			if (!are_exclusive(p, op, sorted_puts[i].op))
				return KV_ERR_DUPLICATE_KEY;
			/* Limit the time that this quadratic check can take. */
			pairs++;
			if (pairs > LIMIT_KV_TXN_OPS_ALL * LIMIT_KV_TXN_OPS_ALL)
				return KV_ERR_WORK_LIMIT;
		}
	}
	return KV_OK;
}

/* Check that no run of the program can put a key twice, or both put and delete it. */
static enum kv_error check_duplicates(const struct kv_program *p)
{
	struct put_key *sorted_puts = mem_zalloc(p->op_count, sizeof(*sorted_puts));
	size_t count = 0;
	enum kv_error error;

	for (uint32_t i = 0; i < p->op_count; i++)
		if (p->ops[i].type == KV_OP_PUT)
			sorted_puts[count++] =
				(struct put_key){ .key = p->ops[i].put.key, .op = i };
	qsort(sorted_puts, count, sizeof(sorted_puts[0]), compare_put_keys);
	error = has_duplicate_put(p, sorted_puts, count) ? KV_ERR_DUPLICATE_KEY
							 : check_deletes(p, sorted_puts, count);
	mem_free(sorted_puts);
	return error;
}

/*
 * Link the program, validate each operation, and then look for keys that are written twice. ops_max
 * is the length that each list of the top-level transaction may have.
 */
enum kv_error kv_program_check_within(struct kv_program *p, uint32_t ops_max)
{
	/* For each transaction, the length that the lists of its nested transactions may have. */
	uint16_t budgets[LIMIT_KV_TXN_OPS_ALL_CEILING];
	enum kv_error error;

	assert(ops_max <= LIMIT_KV_TXN_OPS_CEILING);
	/* The total may be the larger of a fixed limit and one transaction with two full lists. */
	if (p->op_count > LIMIT_KV_TXN_OPS_ALL && p->op_count > 1 + 2 * ops_max)
		return KV_ERR_TOO_MANY_OPS;
	error = kv_program_link(p);
	for (uint32_t i = 0; error == KV_OK && i < p->op_count; i++) {
		const struct kv_op *op = &p->ops[i];
		uint32_t budget = i == 0 ? ops_max : budgets[op->parent];

		error = check_op(p, op, budget);
		/* Nested transactions get what this one's longest list has left. */
		if (error == KV_OK && op->type == KV_OP_TXN)
			budgets[i] = (uint16_t)(budget - longest_list(&op->txn));
	}
	if (error == KV_OK && p->op_count > 1)
		error = check_duplicates(p);
	return error;
}

enum kv_error kv_program_check(struct kv_program *p)
{
	return kv_program_check_within(p, LIMIT_KV_TXN_OPS);
}
