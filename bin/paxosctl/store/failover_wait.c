/*
 * Implements `paxosctl failover-wait`: sets how long a PostgreSQL or Redis store grants no locks
 * after a failover, and waits until the new setting has reached the database's replicas.
 *
 * The setting has reached the replicas when their replication position has caught up with the
 * position that the primary had after the write.
 *
 * Also implements `paxosctl end-recovery`, which shortens only the current recovery period. A lower
 * failover wait does not do that, because configuration management could then end a period
 * unnoticed.
 */
#include "bin/paxosctl/store/failover_wait.h"

#include <inttypes.h>
#include <poll.h>

#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	POLL_MS = 100
};

/*
 * Wait until the replicas have the new failover wait. Return false if that cannot be confirmed: the
 * time runs out, the store fails or does not report its replicas' position, or the setting is no
 * longer wait_s.
 */
static bool await_replicas(struct store *s, uint64_t wait_s, uint64_t timeout_ms)
{
	uint64_t deadline_ms = clock_now_ms() + timeout_ms, target = UINT64_MAX;
	struct store_info info;

	while (store_inspect(s, &info, NULL) == STORE_DONE && info.knows_replicated &&
	       info.failover_wait_s == wait_s) {
		/*
		 * The target is the primary's earliest known position; later writes do not matter.
		 */
		target = info.written < target ? info.written : target;
		if (info.replicated >= target)
			return true;
		if (clock_now_ms() >= deadline_ms)
			break;
		(void)poll(NULL, 0, POLL_MS);
	}
	return false;
}

/* Warn of the effects of a new failover wait that an operator may not expect. */
static void warn_of_effects(const struct store_info *before, uint64_t wait_s)
{
	if (wait_s > before->failover_wait_s)
		log_warning("after each failover or Redis restart, all locks and once jobs in all "
			    "namespaces now wait for %" PRIu64 " s",
			    wait_s);
	if (before->ttl_max_s > 0 && wait_s > before->ttl_max_s)
		log_warning("the server can forget or evict its data, so the TTL of a lock still "
			    "cannot exceed %" PRIu64 " s",
			    before->ttl_max_s);
	if (before->recovery_ms > wait_s * 1000)
		log_warning_hint(
			LOG_TEXT("the current recovery period continues for another %" PRIu64 " s",
				 (before->recovery_ms + 999) / 1000),
			STORE_END_RECOVERY_HINT);
}

enum exit_code failover_wait_change(const struct store_options *o, struct store *s, uint64_t wait_s)
{
	struct store_info before = { .failover_wait_s = 0 };
	enum exit_code code = EXIT_YES;
	struct err err;

	if (store_has_failover_wait(s))
		code = store_report(store_inspect(s, &before, &err), &err);
	if (code == EXIT_YES)
		code = store_report_answer(store_set_failover_wait(s, wait_s, &err), &err);
	if (code != EXIT_YES)
		return code;
	warn_of_effects(&before, wait_s);
	/* If the wait was shortened, a failover that undoes the change is harmless. */
	if (!await_replicas(s, wait_s, o->timeout_ms) && wait_s >= before.failover_wait_s)
		log_warning_hint(
			"cannot confirm that the replicas have the new failover wait, so a "
			"failover may undo it",
			"check that they have caught up before you use a longer TTL; on "
			"PostgreSQL, the role needs pg_read_all_stats to see their progress");
	return EXIT_YES;
}

enum exit_code failover_wait_end_recovery(struct store *s, uint64_t left_s)
{
	struct store_info before = { .recovery_ms = 0 };
	enum exit_code code = EXIT_YES;
	struct err err;

	if (store_has_failover_wait(s))
		code = store_report(store_inspect(s, &before, &err), &err);
	if (code != EXIT_YES)
		return code;
	code = store_report_answer(store_end_recovery(s, left_s, before.revision, &err), &err);
	if (code != EXIT_YES)
		return code;
	/* recovery_ms is the time that was left of the recovery period before the request. */
	if (before.recovery_ms == 0)
		log_warning("nothing was changed: the store is not in a recovery period");
	else if (before.recovery_ms <= left_s * 1000)
		log_warning("nothing was changed: the recovery period ends in %" PRIu64 " s",
			    (before.recovery_ms + 999) / 1000);
	else
		log_warning_hint(
			LOG_TEXT("if the store has forgotten a lock or once job whose TTL exceeds "
				 "%" PRIu64 " s, it can now be granted twice",
				 left_s),
			"stop each job with such a TTL, unless 'dlock list' shows it as the "
			"holder, or 'once list' shows it as running");
	return EXIT_YES;
}
