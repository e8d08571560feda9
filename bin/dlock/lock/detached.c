/*
 * Acquires, renews and releases locks that outlive the process that acquired them.
 *
 * To renew or release a lock, this module finds the holder that has the given fencing token, and
 * renews or revokes that holder's lease.
 */
#include "bin/dlock/lock/detached.h"

#include "base/mem.h"
#include "client/open/options.h"
#include "os/cancel.h"
#include "os/log.h"

#include "base/banned.h"

/* Wait until the lock is held. After any other result, l has been released. */
static enum exit_code wait_for_lock(struct lock_attempt *attempt, struct lock *l)
{
	enum lock_attempt_outcome outcome;
	struct err err;

	do
		outcome = lock_attempt_step(attempt, l, &err);
	while (outcome == LOCK_ATTEMPT_PENDING && cancel_signal() == 0);
	/* An interrupted lock_detach could leave the lock held under an unknown lease. */
	store_wake_on(attempt->store, -1);
	if (outcome == LOCK_ATTEMPT_HELD && cancel_signal() == 0)
		return EXIT_YES;
	(void)lock_leave(l, NULL); /* on failure, the lease expires */
	if (cancel_signal() != 0)
		return (enum exit_code)(128 + cancel_signal());
	if (outcome == LOCK_ATTEMPT_FAILED)
		return store_report(attempt->result, &err);
	if (outcome != LOCK_ATTEMPT_TTL_TOO_LONG)
		return EXIT_RETRY; /* the lock is busy, halted or was broken */
	log_error_cause(&err, "cannot acquire %s", attempt->options.name);
	return EXIT_USAGE;
}

struct holder {
	uint64_t lease;
	bool is_detached; /* otherwise a process renews the lease, and relies on it */
};

/* Find the holder with this token. Return EXIT_NO if there is none. */
static enum exit_code find_holder(struct store *s, const char *name, uint64_t token,
				  struct holder *out)
{
	struct lock_entry *entries = NULL;
	enum exit_code code;
	struct kv_reply reply;
	size_t count = 0;
	struct err err;

	kv_reply_init(&reply);
	code = store_report(lock_queue_read(s, name, &reply, &entries, &count, &err), &err);
	if (code == EXIT_YES)
		code = EXIT_NO; /* until the holder is found */
	for (size_t i = 0; i < count; i++)
		if (entries[i].token == token && entries[i].is_holder) {
			out->lease = entries[i].lease;
			out->is_detached = entries[i].kind == LOCK_KEPT;
			code = EXIT_YES;
		}
	mem_free(entries);
	kv_reply_release(&reply);
	return code;
}

enum exit_code detached_acquire(struct lock_attempt *attempt, uint64_t *token_out)
{
	struct err err;
	struct lock l;
	enum exit_code code = wait_for_lock(attempt, &l);

	if (code != EXIT_YES)
		return code;
	/* A caller that is willing to wait does so for as long as the lock is held. */
	if (attempt->wait_ms > 0)
		store_set_wait(attempt->store, lease_left_ms(&l.lease));
	*token_out = l.token;
	return store_report(lock_detach(&l, attempt->kept_s, &err), &err);
}

enum exit_code detached_confirm_lease(struct store *s, uint64_t lease, bool renews)
{
	bool is_held = false;
	struct err err;
	enum store_result result = store_lease_confirm(s, lease, renews, &is_held, &err);

	if (result == STORE_DONE)
		return is_held ? EXIT_YES : EXIT_NO;
	return store_report_answer(result, &err);
}

enum exit_code detached_renew(struct store *s, const char *name, uint64_t token)
{
	struct holder holder = { 0 };
	enum exit_code code = find_holder(s, name, token, &holder);

	return code == EXIT_YES ? detached_confirm_lease(s, holder.lease, true) : code;
}

enum exit_code detached_release(struct store *s, const char *name, uint64_t token)
{
	enum store_result result;
	struct holder holder = { 0 };
	struct err err;
	enum exit_code code = find_holder(s, name, token, &holder);

	if (code != EXIT_YES)
		return code;
	if (!holder.is_detached) {
		log_error_hint(
			LOG_TEXT("cannot release %s: its command may still be running", name),
			"use dlock break; if the holder has crashed, its lock expires");
		return EXIT_USAGE;
	}
	result = store_lease_revoke(s, holder.lease, &err);
	if (result != STORE_REFUSED)
		return store_report(result, &err);
	/* The store also refuses a revocation that was repeated after it had succeeded. */
	code = find_holder(s, name, token, &holder);
	if (code == EXIT_YES)
		return store_report(result, &err); /* the lock is still held: a real refusal */
	if (code == EXIT_NO)
		return EXIT_YES; /* the holder is gone */
	return EXIT_UNKNOWN;
}

bool detached_abandon(struct store *s, const char *name, uint64_t token)
{
	struct holder holder = { 0 };
	enum exit_code code = find_holder(s, name, token, &holder);

	if (code == EXIT_YES)
		return store_lease_revoke(s, holder.lease, NULL) == STORE_DONE;
	return code == EXIT_NO;
}
