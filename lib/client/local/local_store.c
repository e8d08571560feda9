/*
 * The store backend for a single host, which needs no daemon. It runs the replicated store's state
 * machine (core/kv) over a log file that processes append to in turn (client/local/local_state).
 * Revisions, transactions, leases and watches therefore behave as they do on a cluster.
 *
 * Leases owned by a process do not survive a reboot, so they and their keys are not synced to disk.
 * Everything else is. The grant of such a lease is written together with the next change, which
 * usually uses it.
 */
#include "client/local/local_store.h"

#include <errno.h>
#include <fcntl.h>

#include "base/mem.h"
#include "client/etcd/etcd.h"
#include "core/kv/lease.h"
#include "os/clock.h"
#include "os/random.h"

#include "base/banned.h"

static struct local_store *as_local_store(struct store *s)
{
	return (struct local_store *)s; /* store is the first member */
}

enum store_result local_store_failure(int error)
{
	return error == -ENOSPC                        ? STORE_FULL
	       : error == -ESTALE || error == -EBADMSG ? STORE_LOST
						       : STORE_UNAVAILABLE;
}

static enum store_result result_of(const struct kv_reply *reply, struct err *err)
{
	if (reply->error == KV_OK)
		return STORE_DONE;
	err_set(err, 0, "%s", kv_error_text(reply->error));
	return STORE_REFUSED;
}

/* Return whether a program's only writes are puts attached to own_lease. */
static bool is_ephemeral(const struct local_store *l, const struct kv_program *program)
{
	for (size_t i = 0; i < program->op_count; i++) {
		const struct kv_op *op = &program->ops[i];

		if (op->type == KV_OP_DELETE ||
		    (op->type == KV_OP_PUT &&
		     (op->put.lease == 0 || op->put.lease != l->own_lease)))
			return false;
	}
	return true;
}

static bool is_unsynced(const struct local_store *l, const struct kv_entry *entry)
{
	switch (entry->type) {
	case KV_ENTRY_WRITE:
		return is_ephemeral(l, &entry->program);
	case KV_ENTRY_LEASE_REVOKE:
		return entry->lease == l->own_lease;
	case KV_ENTRY_LEASE_EXPIRE:
		return true;
	case KV_ENTRY_LEASE_GRANT:
	case KV_ENTRY_LEASE_RENEW:
	case KV_ENTRY_NOOP:
	case KV_ENTRY_COMPACT:
	case KV_ENTRY_AUTH:
	case KV_ENTRY_LIMIT:
	case KV_ENTRY_RAISE:
		return false;
	}
	return false;
}

/* Update a lease's deadline in the same transaction as its grant or revocation. */
static int set_deadline(struct local_store *l, const struct kv_entry *entry, uint64_t ttl_s,
			struct err *err)
{
	struct shared_log_deadline deadline = { .id = entry->lease, .span_ms = ttl_s * 1000 };

	deadline.at_ms = entry->time_ms + deadline.span_ms;
	if (entry->type == KV_ENTRY_LEASE_REVOKE)
		return shared_log_deadline_drop(l->state.log, entry->lease, err);
	if (entry->type != KV_ENTRY_LEASE_GRANT)
		return 0;
	deadline.is_ephemeral = entry->lease == l->own_lease;
	if (deadline.is_ephemeral && l->owner == STORE_PROCESS)
		deadline.liveness = l->state.liveness.file;
	return shared_log_deadline_set(l->state.log, &deadline, err);
}

static int append(struct local_store *l, struct kv_entry *entry, struct kv_reply *reply,
		  struct err *err)
{
	int r = local_state_write(&l->state, entry, reply, err);

	return r == 0 && reply->error == KV_OK ? set_deadline(l, entry, reply->ttl_s, err) : r;
}

/*
 * Answer a program that would write nothing, so that a failed condition costs no sync. Return false
 * if the program must be logged.
 */
static bool is_answered(struct local_store *l, struct kv_entry *entry, struct kv_reply *reply)
{
	return entry->type == KV_ENTRY_WRITE && !kv_would_write(l->state.kv, &entry->program) &&
	       kv_read(l->state.kv, &entry->program, reply) != KV_ERR_COMPACTED;
}

/*
 * Write one entry in its own transaction. A failure before the commit has no effect. A failed
 * commit has an unknown outcome, unless the disk is full.
 */
static enum store_result propose(struct local_store *l, struct kv_entry *entry,
				 struct kv_reply *reply, struct err *err)
{
	bool is_unknown = false;
	int r = local_state_begin(&l->state, is_unsynced(l, entry), err);
	bool writes = r == 0 && !is_answered(l, entry, reply);

	/* If the deferred grant is rejected, so is any entry that uses its lease. */
	if (writes && l->grant.lease != 0)
		r = append(l, &l->grant, &l->state.reply, err);
	if (writes && r == 0)
		r = append(l, entry, reply, err);
	if (r == 0) {
		r = local_state_commit(&l->state, err);
		is_unknown = r < 0 && r != -ENOSPC;
	}
	rows_end(l->state.log);
	if (r == 0) {
		if (writes)
			l->grant.lease = 0;
		return result_of(reply, err);
	}
	local_state_invalidate(&l->state);
	if (r != -EMSGSIZE && r != -EDQUOT)
		return is_unknown ? STORE_UNKNOWN : local_store_failure(r);
	reply->error = r == -EDQUOT ? KV_ERR_NO_SPACE : KV_ERR_REQUEST_TOO_LARGE;
	return result_of(reply, err);
}

/* --- The interface. */

static enum store_result run(struct store *s, const struct kv_program *program,
			     struct kv_reply *reply, struct err *err)
{
	struct kv_entry entry = { .type = KV_ENTRY_WRITE, .program = *program };
	struct local_store *l = as_local_store(s);

	reply->error = kv_program_check(&entry.program);
	if (reply->error != KV_OK)
		return result_of(reply, err);
	if (!etcd_is_read(program))
		return propose(l, &entry, reply, err);
	do {
		int r = local_state_refresh(&l->state, err);

		if (r < 0)
			return local_store_failure(r);
		/* The error is also in reply->error. */
		(void)kv_read(l->state.kv, &entry.program, reply);
	} while (reply->error == KV_ERR_COMPACTED && local_state_request_history(&l->state));
	return result_of(reply, err);
}

static void set_liveness(struct store *s, int fd)
{
	struct liveness_lock *liveness = &as_local_store(s)->state.liveness;

	liveness_lock_release(liveness);
	liveness_lock_init(liveness, fcntl(fd, F_DUPFD_CLOEXEC, 0));
}

static enum store_result grant_lease(struct store *s, uint64_t *ttl_s, uint64_t *lease_out,
				     struct err *err)
{
	struct kv_entry entry = { .type = KV_ENTRY_LEASE_GRANT, .ttl_s = *ttl_s };
	struct local_store *l = as_local_store(s);
	enum store_result result;

	random_fill(&entry.lease, sizeof(entry.lease));
	entry.lease = (entry.lease & SHARED_LOG_ID_MAX) | 1;
	*lease_out = entry.lease;
	if (l->store.owner == STORE_NOBODY) {
		result = propose(l, &entry, &l->state.reply, err);
		*ttl_s = result == STORE_DONE ? l->state.reply.ttl_s : *ttl_s;
		return result;
	}
	l->grant = entry;
	if (l->store.owner == STORE_KEYS)
		return STORE_DONE;
	l->own_lease = entry.lease;
	l->owner = l->store.owner;
	/* Without a liveness lock, the lease can only expire. */
	if (l->owner == STORE_PROCESS &&
	    liveness_lock_hold(local_state_liveness(&l->state), entry.lease) < 0)
		l->owner = STORE_HOST;
	return STORE_DONE;
}

/*
 * The write lock prevents a concurrent expiry, so only the deadline is updated; no entry is logged.
 */
static enum store_result renew_lease(struct store *s, uint64_t lease, uint64_t *ttl_s_out,
				     struct err *err)
{
	struct local_store *l = as_local_store(s);
	const struct kv_lease *found = NULL;
	int r = local_state_begin(&l->state, true, err);

	if (r == 0)
		found = kv_lease_find(l->state.kv, lease);
	*ttl_s_out = found == NULL ? 0 : found->ttl_s;
	if (found != NULL)
		r = shared_log_deadline_move(l->state.log, lease,
					     clock_now_ms() + found->ttl_s * 1000, err);
	if (r == 0)
		r = local_state_commit(&l->state, err);
	rows_end(l->state.log);
	if (r == 0)
		return STORE_DONE;
	local_state_invalidate(&l->state);
	return local_store_failure(r);
}

static enum store_result revoke_lease(struct store *s, uint64_t lease, struct err *err)
{
	struct kv_entry entry = { .type = KV_ENTRY_LEASE_REVOKE, .lease = lease };
	struct local_store *l = as_local_store(s);
	bool is_written = l->grant.lease == 0 || l->grant.lease != lease;
	enum store_result result =
		is_written ? propose(l, &entry, &l->state.reply, err) : STORE_DONE;

	if (!is_written)
		l->grant.lease = 0;
	if (result == STORE_DONE && lease == l->own_lease)
		liveness_lock_drop(&l->state.liveness, lease); /* wake any waiter now */
	return result;
}

static enum store_result compact(struct store *s, uint64_t revision, struct err *err)
{
	struct kv_entry entry = { .type = KV_ENTRY_COMPACT, .revision = revision };

	return propose(as_local_store(s), &entry, &as_local_store(s)->state.reply, err);
}

static void free_store(struct store *s)
{
	local_state_release(&as_local_store(s)->state);
	mem_free(s);
}

static const struct store_backend backend = {
	.end = free_store,
	.run = run,
	.lease_grant = grant_lease,
	.lease_renew = renew_lease,
	.lease_revoke = revoke_lease,
	.compact = compact,
	.watch_open = local_watch_open,
	.watch_next = local_watch_next,
	.watch_free = local_watch_free,
	.set_liveness = set_liveness,
};

int local_store_open(struct store **out, const char *path, uint64_t timeout_ms, bool may_replace,
		     struct err *err)
{
	struct rows_config log = { .path = path,
				   .timeout_ms = timeout_ms,
				   .may_replace = may_replace };
	struct local_store *l = mem_zalloc(1, sizeof(*l));
	int r = local_state_open(&l->state, &log, err);

	l->store.backend = &backend;
	if (r < 0) {
		free_store(&l->store);
		return err_wrap(err, r, "store %s", path);
	}
	*out = &l->store;
	return 0;
}
