/*
 * Rebuilds a corrupt local store by copying its readable keys to a new one.
 *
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
#include "os/fd.h"
#include "os/log.h"
#include "storage/replacement.h"
#include "storage/shared_file.h"

#include "base/banned.h"

enum {
	READ_ATTEMPTS = 3
};

struct salvage {
	struct local_leases from, to;
	struct buf value;
	struct buf position; /* the keys before this one have been dealt with */
	uint64_t count; /* keys copied */
};

/* Read a key's value into s->value. Return false if it is unreadable. */
static bool read_value(struct salvage *s, const struct local_version *v)
{
	buf_reset(&s->value);
	if (local_keys_value(s->from.state, v, &s->value, NULL) >= 0)
		return true;
	s->from.state->access_count++; /* the error may have ended the scan */
	return false;
}

/*
 * Read a key's value and lease. Return false if either is unreadable, or the lease is over. SQLite
 * reports a transient read error as damage, so a read that fails is tried again.
 */
static bool read_key(struct salvage *s, struct local_version *v, struct local_lease *lease_out)
{
	bool has_value = false;
	int found = -1;

	for (int i = 0; i < READ_ATTEMPTS && !has_value; i++)
		has_value = read_value(s, v);
	v->item.value = buf_span(&s->value);
	if (!has_value || v->item.lease == 0)
		return has_value;
	s->from.over_count = 0;
	for (int i = 0; i < READ_ATTEMPTS && found < 0; i++)
		found = local_leases_find(&s->from, v->item.lease, lease_out, NULL);
	return found > 0 && s->from.over_count == 0;
}

/* Copy a key with its lease, unless an earlier scan has copied it. */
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
	lease.is_stored = false; /* it is new in this store */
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

/* Copy what can be read from the old file. Only damage may cause keys to be left behind. */
static int copy_store(struct salvage *s, const struct rows_config *config, struct err *err)
{
	struct rows_config old = { .path = config->path,
				   .timeout_ms = config->timeout_ms,
				   .is_salvage = true,
				   .is_exclusive = true };
	int r = local_state_open(s->from.state, &old, err);

	if (r == -EBADMSG || r == -EPROTO || r == -ENOENT)
		return 0;
	return r < 0 ? r : copy_keys(s, err);
}

/* Build the new store in one transaction. */
static int build_store(const struct replacement *replacement, const struct rows_config *config,
		       struct err *err)
{
	struct rows_config fresh = { .path = replacement->new_path,
				     .timeout_ms = config->timeout_ms,
				     .may_replace = true };
	struct local_state damaged = { .path = NULL }, l = { .path = NULL };
	struct salvage s = { .from.state = &damaged,
			     .to.state = &l,
			     .value = BUF_INIT(LIMIT_KV_ENTRY_BYTES),
			     .position = BUF_INIT(LIMIT_KV_KEY_BYTES + 1) };
	int r = local_state_open(&l, &fresh, err);

	if (r == 0)
		r = local_state_begin(&l, ROWS_WRITE, err);
	if (r == 0 && replacement->floor > l.head.revision) {
		l.head.revision = l.head.compacted = replacement->floor;
		l.has_written = true;
	}
	if (r == 0)
		r = copy_store(&s, config, err);
	if (r == 0)
		r = local_state_commit(&l, err);
	if (r == 0)
		log_warning("%s: recovered %" PRIu64
			    " %s; numbers may be reissued and commands may "
			    "run again",
			    config->path, s.count, s.count == 1 ? "key" : "keys");
	local_state_release(&damaged);
	local_state_release(&l);
	mem_free(s.from.over);
	mem_free(s.to.over);
	buf_release(&s.value);
	buf_release(&s.position);
	return r;
}

/* Open a store and read all of it. After a failure, l is released. */
static int open_verified(struct local_state *l, const struct rows_config *config, struct err *err)
{
	int r = local_state_open(l, config, err);

	if (r == 0)
		r = rows_verify(l->rows, err);
	if (r < 0)
		local_state_release(l);
	return r;
}

bool local_repair_applies(const char *path, int error)
{
	/* Without a marker file, a database in another format may belong to another program. */
	int fd = error == -EPROTO ? shared_file_open_marker(path) : -1;

	fd_release(fd);
	return error == -EBADMSG || fd >= 0;
}

/* Repair the store, unless another process has done so while this one waited for the lock. */
static int repair_locked(struct replacement *replacement, const struct rows_config *config,
			 struct err *err)
{
	struct rows_config exclusive = *config;
	struct local_state l = { .path = NULL };
	int r;

	if (replacement->is_built)
		return replacement_finish(replacement, err);
	exclusive.is_exclusive = true;
	r = replacement->is_begun ? -EBADMSG : open_verified(&l, &exclusive, err);
	local_state_release(&l);
	if (!local_repair_applies(config->path, r))
		return r;
	r = replacement_begin(replacement, err);
	if (r == 0)
		r = build_store(replacement, config, err);
	return r < 0 ? r : replacement_finish(replacement, err);
}

int local_repair_open(struct local_state *l, const struct rows_config *config, struct err *err)
{
	struct replacement p;
	struct err why;
	int r = open_verified(l, config, &why);

	/* -ESTALE means that another process has just replaced the store. */
	if (r != -ESTALE && !local_repair_applies(config->path, r)) {
		if (r < 0 && err != NULL)
			*err = why;
		return r;
	}
	if (r != -ESTALE)
		log_warning_cause(&why, "%s", config->path);
	r = replacement_lock(&p, config->path, config->timeout_ms, err);
	if (r == 0)
		r = repair_locked(&p, config, err);
	replacement_release(&p);
	return r < 0 ? err_wrap(err, r, "cannot repair") : local_state_open(l, config, err);
}
