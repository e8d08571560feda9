/*
 * A scan cannot step over a damaged page. The copy therefore jumps ahead by increasing distances
 * until it finds a readable key, and reads backward from there to the other side of the damage.
 */
#include "client/local/local_repair.h"

#include <errno.h>
#include <inttypes.h>

#include "base/mem.h"
#include "client/local/local_leases.h"
#include "client/store.h"
#include "core/kv/limit.h"
#include "os/log.h"
#include "storage/shared_file.h"

#include "base/banned.h"

struct salvage {
	struct local_leases from, to;
	struct buf value;
	struct buf position; /* the keys before this one have been dealt with */
	uint64_t count; /* keys copied */
};

/* Read a key's value and lease. Return false if either is unreadable, or the lease is over. */
static bool read_key(struct salvage *s, struct local_version *v, struct local_lease *lease_out)
{
	buf_reset(&s->value);
	if (local_keys_value(s->from.state, v, &s->value, NULL) < 0) {
		s->from.state->access_count++; /* the error may have ended the scan */
		return false;
	}
	v->item.value = buf_span(&s->value);
	s->from.over_count = 0;
	return v->item.lease == 0 ||
	       (local_leases_find(&s->from, v->item.lease, lease_out, NULL) > 0 &&
		s->from.over_count == 0);
}

/* Copy a key with its lease, unless another process has already written it to the new store. */
static int copy_key(struct salvage *s, struct local_version v, struct err *err)
{
	struct local_state *l = s->to.state;
	struct local_lease lease = { .id = 0 }, copied;
	struct span row;
	int r;

	buf_add(local_state_key(l, LOCAL_KEY), v.item.key);
	r = local_state_get(l, &row, err);
	if (r != 0 || !read_key(s, &v, &lease))
		return r < 0 ? r : 0;
	r = lease.id == 0 ? 1 : local_leases_find(&s->to, lease.id, &copied, err);
	lease.boot_count = 0; /* it is new in this store */
	if (r == 0)
		r = local_leases_start(&s->to, lease, err);
	if (v.item.mod_revision > l->head.revision)
		l->head.revision = l->head.compacted = v.item.mod_revision;
	s->count++;
	return r < 0 ? r : local_keys_restore(l, v, err);
}

/*
 * Copy the keys from s->position to end. Return 0 if all were read, 1 if the scan met damage, or an
 * error of the new store. A forward scan advances the position.
 */
static int copy_range(struct salvage *s, struct span end, enum rows_direction direction,
		      struct err *err)
{
	char *start = mem_copy(s->position.data, s->position.size);
	struct kv_keys keys = { span_of(start, s->position.size), end };
	struct local_scan scan = local_scan_of(s->from.state, keys, 0, direction);
	int found = 0, r = 0;

	while (r == 0 && (found = local_scan_next(&scan, NULL)) > 0) {
		r = copy_key(s, scan.version, err);
		if (direction == ROWS_FORWARD) {
			buf_reset(&s->position);
			buf_add(&s->position, scan.version.item.key);
			buf_add_char(&s->position, '\0');
		}
	}
	local_scan_release(&scan);
	mem_free(start);
	return r < 0 ? r : found < 0;
}

/* Return the end of the longest prefix of s->position after which reading works, or "\0". */
static struct span find_readable(struct salvage *s, struct buf *b)
{
	struct span end = SPAN_LITERAL("\0");
	struct rows_entry row;

	for (size_t size = s->position.size; size > 0; size--) {
		buf_reset(b);
		end = store_prefix(span_of(s->position.data, size), b).end;
		if (span_equal(end, SPAN_LITERAL("\0")))
			break;
		buf_add(local_state_key(s->from.state, LOCAL_KEY), end);
		if (local_state_seek(s->from.state, ROWS_FORWARD, &row, NULL) > 0 &&
		    span_compare(span_from(row.key, 1), end) >= 0)
			return end;
	}
	return SPAN_LITERAL("\0");
}

static int copy_keys(struct salvage *s, struct err *err)
{
	const struct span unbounded = SPAN_LITERAL("\0");
	struct buf room = BUF_INIT(LIMIT_KV_KEY_BYTES + 1);
	int r;

	buf_add_char(&s->position, '\0');
	while ((r = copy_range(s, unbounded, ROWS_FORWARD, err)) > 0) {
		struct span end = find_readable(s, &room);

		r = copy_range(s, end, ROWS_BACKWARD, err);
		if (r < 0 || span_equal(end, unbounded))
			break;
		buf_reset(&s->position);
		buf_add(&s->position, end);
	}
	buf_release(&room);
	return r < 0 ? r : 0;
}

/* Copy what can be read from the file at path to l, in one transaction. */
static int salvage(struct local_state *l, const char *path, uint64_t timeout_ms, struct err *err)
{
	struct rows_config config = { .path = path, .timeout_ms = timeout_ms, .is_salvage = true };
	struct local_state damaged = { .path = NULL };
	struct salvage s = { .from.state = &damaged,
			     .to.state = l,
			     .value = BUF_INIT(LIMIT_KV_ENTRY_BYTES),
			     .position = BUF_INIT(LIMIT_KV_KEY_BYTES + 1) };
	int r = local_state_begin(l, ROWS_WRITE, err);

	if (r == 0 && local_state_open(&damaged, &config, NULL) == 0) {
		/* The owners' locks are in the marker file, which has stayed with the new store. */
		liveness_lock_init(&damaged.liveness, shared_file_open_marker(l->path));
		r = copy_keys(&s, err);
	}
	if (r == 0)
		r = local_state_commit(l, err);
	rows_end(l->rows);
	if (r == 0)
		log_warning("%s: recovered %" PRIu64
			    " %s; numbers may be reissued and commands may "
			    "run again",
			    l->path, s.count, s.count == 1 ? "key" : "keys");
	local_state_release(&damaged);
	mem_free(s.from.over);
	mem_free(s.to.over);
	buf_release(&s.value);
	buf_release(&s.position);
	return r < 0 ? err_wrap(err, r, "cannot copy the keys of %s", path) : 0;
}

int local_repair_open(struct local_state *l, const struct rows_config *config, struct err *err)
{
	char *aside = NULL;
	struct err why;
	int r = local_state_open(l, config, &why);

	if (r == 0)
		r = rows_verify(l->rows, &why);
	if (r != -EBADMSG) {
		if (r < 0 && err != NULL)
			*err = why;
		return r;
	}
	local_state_release(l);
	log_warning("%s: %s", config->path, why.text);
	r = shared_file_set_aside(config->path, &aside, err);
	if (r == 0)
		r = local_state_open(l, config, err);
	if (r == 0)
		r = salvage(l, aside, config->timeout_ms, err);
	mem_free(aside);
	return r;
}
