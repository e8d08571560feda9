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
#include "core/kv/request/limit.h"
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
	int r = -1;

	for (int i = 0; i < READ_ATTEMPTS && !has_value; i++)
		has_value = read_value(s, v);
	v->item.value = buf_span(&s->value);
	if (!has_value || v->item.lease == 0)
		return has_value;
	/* local_leases_find returns 1 if the lease exists, and raises over_count if it is over. */
	s->from.over_count = 0;
	for (int i = 0; i < READ_ATTEMPTS && r < 0; i++)
		r = local_leases_find(&s->from, v->item.lease, lease_out, NULL);
	return r > 0 && s->from.over_count == 0;
}

/* Copy the lease of a key, unless the new store has it already. An ID of 0 means no lease. */
static int copy_lease(struct salvage *s, struct local_lease *lease, struct err *err)
{
	struct local_lease copied;
	int found = lease->id == 0 ? 1 : local_leases_find(&s->to, lease->id, &copied, err);

	lease->is_stored = false; /* it is new in this store */
	return found == 0 ? local_leases_start(&s->to, *lease, err) : found;
}

/*
 * Copy a key and its lease to the new store. Skip the key if it has been copied before, is
 * unreadable, or has a lease that is over.
 */
static int copy_key(struct salvage *s, struct local_version v, struct err *err)
{
	struct local_state *l = s->to.state;
	struct local_lease lease = { .id = 0 };
	struct span row;
	int r;

	buf_add(local_state_key(l, LOCAL_KEY), v.item.key);
	r = local_state_get(l, &row, err); /* 1 if the new store has the key already */
	if (r != 0 || !read_key(s, &v, &lease))
		return r < 0 ? r : 0; /* skipping a key is no error */
	r = copy_lease(s, &lease, err);
	/* The new store's revision must cover the key. It has no history before that. */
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
			/* The successor of a key is that key followed by a zero byte. */
			buf_reset(&s->position);
			buf_add(&s->position, scan.version.item.key);
			buf_add_char(&s->position, '\0');
		}
	}
	local_scan_release(&scan);
	mem_free(start);
	if (r < 0)
		return r;
	return found < 0 ? 1 : 0;
}

/*
 * Find a key beyond the damage at s->position, from which the old store can be read again. Each try
 * jumps further: past all keys that share a prefix of s->position, which is one byte shorter each
 * time. Return that key, stored in b, or "\0" (no upper bound) if there is none.
 */
static struct span find_readable(struct salvage *s, struct buf *b)
{
	struct span end = SPAN_LITERAL("\0");
	struct rows_entry row;

	for (size_t size = s->position.size; size > 0; size--) {
		buf_reset(b);
		end = store_prefix(span_of(s->position.data, size), b).end;
		if (span_equal(end, SPAN_LITERAL("\0")))
			break; /* no key can follow this prefix */
		buf_add(local_state_key(s->from.state, LOCAL_KEY), end);
		/* A damaged index could also return a row before the key that was sought. */
		if (local_state_seek(s->from.state, ROWS_FORWARD, &row, NULL) > 0 &&
		    span_compare(span_from(row.key, 1), end) >= 0)
			return end;
	}
	return SPAN_LITERAL("\0");
}

/*
 * Copy all readable keys. Scan forward until damage stops the scan (copy_range returns 1). Then
 * find a readable key beyond the damage, scan backward from there to the damage, and continue
 * forward from that key.
 */
static int copy_keys(struct salvage *s, struct err *err)
{
	const struct span unbounded = SPAN_LITERAL("\0");
	struct buf room = BUF_INIT(LIMIT_KV_KEY_BYTES + 1);
	int r;

	buf_add_char(&s->position, '\0'); /* the lowest key */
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
		return 0; /* the file is damaged, in another format or missing: copy nothing */
	return r < 0 ? r : copy_keys(s, err);
}

/*
 * Create the new store at replacement->new_path, and copy the readable keys of the damaged store to
 * it in one transaction.
 */
static int build_store(const struct replacement *replacement, const struct rows_config *config,
		       struct err *err)
{
	struct rows_config new_config = { .path = replacement->new_path,
					  .timeout_ms = config->timeout_ms,
					  .may_replace = true };
	struct local_state damaged = { .path = NULL }, rebuilt = { .path = NULL };
	struct salvage salvage = { .from.state = &damaged,
				   .to.state = &rebuilt,
				   .value = BUF_INIT(LIMIT_KV_ENTRY_BYTES),
				   .position = BUF_INIT(LIMIT_KV_KEY_BYTES + 1) };
	int r = local_state_open(&rebuilt, &new_config, err);

	if (r == 0)
		r = local_state_begin(&rebuilt, ROWS_WRITE, err);
	/* Start above every revision that the old file may have issued. */
	if (r == 0 && replacement->floor > rebuilt.head.revision) {
		rebuilt.head.revision = rebuilt.head.compacted = replacement->floor;
		rebuilt.has_written = true;
	}
	if (r == 0)
		r = copy_store(&salvage, config, err);
	if (r == 0)
		r = local_state_commit(&rebuilt, err);
	if (r == 0)
		log_warning("%s: recovered %" PRIu64
			    " %s; numbers may be reissued and commands may "
			    "run again",
			    config->path, salvage.count, salvage.count == 1 ? "key" : "keys");
	local_state_release(&damaged);
	local_state_release(&rebuilt);
	mem_free(salvage.from.over);
	mem_free(salvage.to.over);
	buf_release(&salvage.value);
	buf_release(&salvage.position);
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

	/* An interrupted repair may have built the new file already. */
	if (replacement->is_built)
		return replacement_finish(replacement, err);
	exclusive.is_exclusive = true;
	/* If a repair has begun, the old file is unusable. Otherwise check it again. */
	r = replacement->is_begun ? -EBADMSG : open_verified(&l, &exclusive, err);
	local_state_release(&l);
	if (!local_repair_applies(config->path, r))
		return r; /* it is intact, or has an error that a repair cannot cure */
	r = replacement_begin(replacement, err);
	if (r == 0)
		r = build_store(replacement, config, err);
	return r < 0 ? r : replacement_finish(replacement, err);
}

int local_repair_open(struct local_state *l, const struct rows_config *config, struct err *err)
{
	struct replacement replacement;
	struct err why;
	int r = open_verified(l, config, &why);

	/*
	 * Return if the store is intact, or has an error that a repair cannot cure. After -ESTALE,
	 * another process has just replaced the store, so check it again under the lock.
	 */
	if (r != -ESTALE && !local_repair_applies(config->path, r)) {
		if (r < 0 && err != NULL)
			*err = why;
		return r;
	}
	if (r != -ESTALE)
		log_warning_cause(&why, "%s", config->path);
	r = replacement_lock(&replacement, config->path, config->timeout_ms, err);
	if (r == 0)
		r = repair_locked(&replacement, config, err);
	replacement_release(&replacement);
	return r < 0 ? err_wrap(err, r, "cannot repair") : local_state_open(l, config, err);
}
