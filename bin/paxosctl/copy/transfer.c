/*
 * Runs the steps of `paxosctl copy`: checks both stores, raises the destination's revision above
 * that of the source, and runs the passes that check, write and verify the keys.
 *
 * The revision is raised before the first key is written. Wherever the copy is interrupted, the
 * destination then issues higher fencing tokens than the source did, and a compare-and-swap that
 * uses a revision from the source cannot succeed by accident.
 */
#include "bin/paxosctl/copy/transfer.h"

#include <inttypes.h>

#include "client/store_loss.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	/*
	 * The destination starts this far above the source, so that a client that still uses the
	 * source gets the lower tokens and can be fenced out. The revision of a database must not
	 * get far ahead of its clock in microseconds, so the margin is only a second of that.
	 */
	REVISION_MARGIN = 1000000,
	PROBE_TTL_S = 3600
};

/*
 * Refuse to copy a store to itself, which different URLs can name. If the revisions allow that they
 * are the same store, grant a lease in the destination, and see whether it appears in the source.
 */
static enum exit_code refuse_same_store(struct pass_context *c, uint64_t to_revision)
{
	uint64_t ttl_s = PROBE_TTL_S, lease, left_s = 0;
	struct side_size later;
	enum exit_code code;

	if (to_revision == 0)
		return EXIT_YES; /* the destination does not exist yet */
	/*
	 * The source's revision was read before to_revision, and is read again now. If both are the
	 * same store, to_revision must lie between these two readings.
	 */
	if (to_revision < c->start.revision)
		return EXIT_YES;
	code = side_measure(&c->from, &later);
	if (code != EXIT_YES || to_revision > later.revision)
		return code;
	code = side_report(
		&c->to, store_lease_grant(c->to.store, STORE_NOBODY, &ttl_s, &lease, &c->to.err));
	if (code != EXIT_YES)
		return code;
	code = side_lease_left(&c->from, lease, &left_s);
	(void)store_lease_revoke(c->to.store, lease, &c->to.err); /* otherwise it expires */
	if (left_s == 0)
		return code; /* the source does not have the lease */
	log_error("cannot copy: the source and the destination are the same store");
	return EXIT_USAGE;
}

/*
 * Refuse a source that has lost data, or that is in the recovery period after a failover.
 * During that period, the holder of a lock that it has forgotten may still be running.
 */
static enum exit_code refuse_recovering(struct copy_side *from)
{
	struct store_info info;
	enum store_result result = store_inspect(from->store, &info, &from->err);
	enum exit_code code;

	if (result == STORE_DENIED && !store_has_failover_wait(from->store))
		return EXIT_YES; /* etcd may show its status only to root, and records no loss */
	code = side_report(from, result);
	if (code == EXIT_YES && store_loss_is_pending(from->store))
		return store_loss_report(from->store, "cannot copy"); /* the copy would hide it */
	if (code != EXIT_YES || info.recovery_ms == 0)
		return code;
	log_error_hint("cannot copy: the source is in a recovery period, so it may be in use by "
		       "lock holders that it has forgotten",
		       "repeat the copy in %" PRIu64 " s", (info.recovery_ms + 999) / 1000);
	return EXIT_RETRY;
}

/* --- Tokens. */

/*
 * Refuse a destination that is etcd and has a lower revision than the source: it cannot be raised.
 */
static enum exit_code refuse_lower_etcd(struct pass_context *c, uint64_t to_revision)
{
	struct store_info info;
	enum exit_code code;

	if (c->to.store == NULL || to_revision >= c->start.revision)
		return EXIT_YES;
	code = side_report(&c->to, store_inspect(c->to.store, &info, &c->to.err));
	if (code != EXIT_YES || !span_starts(span_str(info.product), SPAN_LITERAL("etcd")))
		return code;
	log_error_hint(LOG_TEXT("cannot copy: fencing tokens would go back from %" PRIu64
				" to %" PRIu64 ", because etcd cannot skip revisions",
				c->start.revision, to_revision),
		       "restore etcd with 'etcdutl snapshot restore --mark-compacted "
		       "--bump-revision %" PRIu64
		       "', or, if you can reset every resource that would "
		       "reject the lower tokens, pass --allow-lower-tokens",
		       c->start.revision - to_revision + REVISION_MARGIN);
	return EXIT_NO;
}

/*
 * Raise the destination's revision, and so its fencing tokens, to REVISION_MARGIN above a revision
 * of the source. If the destination refuses, that is harmless as long as it has reached that
 * revision. If it has not, set *is_lower, and fail unless allows_lower is set.
 */
static enum exit_code raise_tokens(struct pass_context *c, uint64_t revision, bool allows_lower,
				   bool *is_lower)
{
	enum store_result result =
		store_raise_revision(c->to.store, revision + REVISION_MARGIN, &c->to.err);
	struct err reason = c->to.err;
	struct side_size size;
	enum exit_code code;

	*is_lower = false;
	if (result != STORE_REFUSED && result != STORE_DENIED)
		return side_report(&c->to, result);
	code = side_measure(&c->to, &size);
	*is_lower = size.revision < revision;
	if (code != EXIT_YES || !*is_lower || allows_lower)
		return code;
	log_error_cause(&reason, "cannot raise the revision of the destination");
	return store_exit(result);
}

/* --- Findings. */

static enum exit_code report_changed(void)
{
	log_error_hint(
		"cannot complete the copy: the source was changed during it",
		"stop its clients, and repeat the copy; if keys then differ, --overwrite replaces "
		"them, but also lowers counters that are higher in the destination");
	return EXIT_RETRY;
}

/* Run a pass, and fail if it has found keys that are in use, were modified meanwhile, or differ. */
static enum exit_code run_pass(struct pass_context *c, enum pass_kind kind,
			       struct pass_counts *counts)
{
	enum exit_code code = pass_run(c, kind, counts);

	if (code != EXIT_YES)
		return code;
	if (counts->active > 0) { /* locks, elections or unfinished transactions */
		log_error_hint("cannot copy: the source is in use",
			       "stop its clients, wait for their locks to end, and finish its "
			       "transactions with 'tpc-coord recover'");
		return EXIT_RETRY;
	}
	if (counts->modified > 0)
		return report_changed();
	/* The check pass has found no conflicts if a later pass runs, so these are new. */
	if (counts->conflicts > 0 && kind != PASS_CHECK) {
		log_error_hint("cannot complete the copy: the stores differ after it",
			       "stop the clients of both, and repeat the copy");
		return EXIT_RETRY;
	}
	if (counts->conflicts > 0) {
		log_error_hint(LOG_TEXT("cannot copy: %" PRIu64 " %s in the destination",
					counts->conflicts,
					counts->conflicts == 1 ? "key differs" : "keys differ"),
			       "delete each from one of the stores, or pass --overwrite, which can "
			       "lower counters");
		return EXIT_NO;
	}
	return EXIT_YES;
}

/*
 * Check that nothing but the expiry of leases has changed the source since the start of the copy.
 * `end` has the source's current revision and number of keys.
 */
static enum exit_code refuse_changed_source(struct pass_context *c, const struct side_size *end)
{
	struct kv_range newer = { .keys = side_all_keys(),
				  .min_mod = c->start.revision + 1,
				  .limit = 1,
				  .is_keys_only = true };
	bool has_no_namespace = store_key_prefix(c->from.store).len == 0;
	enum store_result result;

	if (end->revision == c->start.revision)
		return EXIT_YES;
	if (end->revision < c->start.revision || end->key_count > c->start.key_count)
		return report_changed(); /* expiry neither lowers the revision nor adds keys */
	/*
	 * An expiry takes one revision and deletes at least one key, so more revisions reveal even
	 * a lock that came and went. That does not hold in a namespace, because the other
	 * namespaces take revisions too.
	 */
	if (has_no_namespace &&
	    end->revision - c->start.revision > c->start.key_count - end->key_count)
		return report_changed();
	if (lease_map_has_surplus(&c->leases))
		return report_changed(); /* keys have disappeared that cannot have expired */
	/*
	 * Look for a key that was written after the last pass had visited it. A store may refuse
	 * this request, which scans all keys; the check is then skipped.
	 */
	result = side_read(&c->from, newer);
	if (result == STORE_DONE && c->from.reply.item_count > 0)
		return report_changed();
	return result == STORE_REFUSED ? EXIT_YES : side_report(&c->from, result);
}

/* --- The steps. */

/*
 * Do everything that precedes the first write: record the source's revision and size in c->start,
 * refuse stores that cannot be copied safely, and run the check pass.
 */
static enum exit_code check(struct pass_context *c, bool allows_lower_tokens,
			    struct pass_counts *out)
{
	struct side_size to = { 0 };
	enum exit_code code = side_settle(&c->from);

	if (code == EXIT_YES)
		code = side_measure(&c->from, &c->start);
	if (code == EXIT_YES)
		code = refuse_recovering(&c->from);
	if (code == EXIT_YES)
		code = side_measure(&c->to, &to);
	if (code == EXIT_YES)
		code = refuse_same_store(c, to.revision);
	if (code == EXIT_YES && !allows_lower_tokens)
		code = refuse_lower_etcd(c, to.revision);
	if (code == EXIT_YES && c->start.key_count == 0) {
		log_error_hint("cannot copy: the source has no keys",
			       "check the database and the namespace in its URL; if it served only "
			       "locks, write any key to it with 'paxosctl put', so that the copy "
			       "preserves the order of tokens");
		return EXIT_NO_INPUT;
	}
	return code == EXIT_YES ? run_pass(c, PASS_CHECK, out) : code;
}

enum exit_code transfer_run(struct pass_context *c, bool allows_lower_tokens,
			    struct pass_counts *out)
{
	enum exit_code code = check(c, allows_lower_tokens, out);
	struct pass_counts verified;
	struct side_size end = { 0 };
	bool is_lower = false;

	if (code != EXIT_YES || c->is_dry_run)
		return code;
	code = raise_tokens(c, c->start.revision, allows_lower_tokens, &is_lower);
	if (code == EXIT_YES)
		code = run_pass(c, PASS_WRITE, out);
	if (code == EXIT_YES)
		code = run_pass(c, PASS_VERIFY, &verified);
	if (code == EXIT_YES)
		code = side_measure(&c->from, &end);
	/* Raise the tokens again, because the source's revision advances as its leases expire. */
	if (code == EXIT_YES)
		code = raise_tokens(c, end.revision, allows_lower_tokens, &is_lower);
	if (code == EXIT_YES)
		code = refuse_changed_source(c, &end);
	if (code == EXIT_YES && is_lower)
		log_warning_hint(LOG_TEXT("fencing tokens go back from %" PRIu64, end.revision),
				 "reset every resource that remembers the highest token");
	return store_exit_after_write(code);
}
