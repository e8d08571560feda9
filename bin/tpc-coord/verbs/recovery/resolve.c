/*
 * tpc-coord resolve and forget: let an operator commit or abort a transaction that is in doubt, or
 * discard a transaction whose participants ended inconsistently (a heuristic outcome). With
 * --participant or --owner, forget instead gives up a participant or a log that is permanently
 * lost.
 *
 * resolve writes the decision and its reason to the log that contains the transaction, and then
 * finishes the transaction as `tpc-coord recover` would. There are these special cases:
 *
 * - If a participant commits without preparing (the "last agent"), it is asked first whether it has
 *   committed, because its commit decides the transaction.
 * - If the log is an old copy, the operator may commit although branches are missing.
 * - If `tpc-coord serve` is using the log, the request is forwarded to that daemon.
 * - If the log is lost, a prepared transaction is resolved directly at its participant.
 * - With --store, both verbs work on the store instead of a log; see store_repair.h.
 */
#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/shell_quote.h"
#include "os/clock.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/tpc-coord/log/log_directory.h"
#include "bin/tpc-coord/recovery/inspect.h"
#include "bin/tpc-coord/recovery/manual_resolve.h"
#include "bin/tpc-coord/recovery/retire_participant.h"
#include "bin/tpc-coord/recovery/store_repair.h"
#include "bin/tpc-coord/transaction/gid.h"
#include "bin/tpc-coord/transaction/session.h"
#include "bin/tpc-coord/verbs/client.h"
#include "bin/tpc-coord/verbs/name_claim.h"
#include "bin/tpc-coord/verbs/report.h"
#include "bin/tpc-coord/verbs/store_query.h"
#include "bin/tpc-coord/verbs/verbs.h"
#include "bin/tpc-coord/verbs/wait.h"

#include "base/banned.h"

enum {
	REASON_BYTES = 1000
};

struct resolve_config {
	uint64_t timeout_ms;
	const char *log, *store, *reason, *address, *owner;
	struct tls_options tls; /* for --store, or the store that the log names */
	int is_json, has_unfinished, is_participant;
};

static struct resolve_config config = { .timeout_ms = 30000 };

#define COMMON_OPTIONS \
	OPT_SECONDS("timeout", 't', resolve_config, timeout_ms, "TIME", 1, (uint64_t)1 << 40, \
		    "timeout for locking the log and for each participant (default: 30s)"), \
		LOG_OPTION(resolve_config), STORE_SOURCE_OPTION(resolve_config), \
		TLS_OPTIONS(resolve_config, tls)

static const struct opt resolve_options[] = {
	OPT_TEXT("reason", 0, resolve_config, reason, "TEXT", "justification to record (required)"),
	OPT_TEXT("at", 0, resolve_config, address, "ADDRESS",
		 "treat GID as an orphaned branch at this participant"),
	COMMON_OPTIONS,
	OPT_JSON(resolve_config),
	{ .name = NULL },
};

static const struct opt forget_options[] = {
	OPT_FLAG("unfinished", 0, resolve_config, has_unfinished,
		 "also discard a transaction that has pending participants"),
	OPT_FLAG("participant", 0, resolve_config, is_participant,
		 "treat GID as the address of a participant to retire"),
	OPT_TEXT("owner", 0, resolve_config, owner, "ID",
		 "free the name GID, which belongs to the lost log with this ID"),
	COMMON_OPTIONS,
	{ .name = NULL },
};

static enum exit_code report_decision(const struct resolve_config *c, struct span gid,
				      const struct txn_reply *reply, bool is_commit,
				      struct out *out)
{
	/* The status of report_reply would take an abort for a failure. */
	(void)report_reply(gid, reply, c->is_json, out);
	return report_decision_status(gid, reply, is_commit);
}

/* --- Changes to a log. */

/* Return whether this status of client_request means that a server may know the transaction. */
static bool may_be_known_to_server(enum exit_code code)
{
	return code != EXIT_UNAVAILABLE && code != EXIT_NO_INPUT;
}

/*
 * Forward a request to tpc-coord serve, and set *code_out to the exit status. Return false if no
 * server has this transaction.
 */
static bool forward_to_server(const struct resolve_config *c, const struct txn_request *request,
			      struct out *out, enum exit_code *code_out)
{
	struct buf bytes = BUF_INIT(TXN_REPLY_MESSAGE_BYTES);
	struct txn_reply reply;
	enum exit_code code = client_request(c->log, request, &bytes, &reply);

	/*
	 * Print the outcome of a resolve, whose request->name is the decision. If a server that may
	 * have the transaction has refused, log why; client_request has already logged
	 * EXIT_UNKNOWN.
	 */
	if (code == EXIT_YES && request->kind == TXN_REQUEST_RESOLVE)
		code = report_decision(c, request->gid, &reply,
				       span_equal(request->name, SPAN_LITERAL("commit")), out);
	else if (code != EXIT_YES && code != EXIT_UNKNOWN && may_be_known_to_server(code))
		client_log_refusal(request->gid, &reply);
	*code_out = code;
	buf_release(&bytes);
	return may_be_known_to_server(code);
}

/* Modifies a transaction in an open log. */
typedef enum exit_code change_fn(void *arg, struct decision_log *log, const struct txn_entry *t);

/* Open the log that contains the transaction and call fn, without starting recovery. */
static enum exit_code change_log(const struct resolve_config *c, const char *gid, change_fn *fn,
				 void *arg)
{
	struct log_choice choice = { .timeout_ms = c->timeout_ms, .loop = loop_new() };
	const struct txn_entry *t = NULL;
	struct decision_log *log = NULL;
	struct log_directory directory;
	enum exit_code code;
	struct err err;
	int r = log_directory_init_existing(&directory, c->log, &err);

	/* Find the log in read-only snapshots, then lock it and look the transaction up again. */
	if (r == 0) {
		struct log_match match;

		r = log_directory_find(&directory, gid, LOG_DIRECTORY_ANY, &match, &err);
		choice.number = match.number;
		decision_log_close(match.log);
		if (r == 0 && choice.number == LOG_DIRECTORY_ANY)
			r = err_set(&err, -ENOENT, "%s: no such transaction in %s", gid,
				    directory.dir);
	}
	if (r == 0)
		r = log_directory_open(&directory, &choice, &log, &err);
	if (r == -EBUSY)
		err_set_hinted(&err, r,
			       ERR_TEXT("%s: cannot open its log: in use by another process", gid),
			       "try again later");
	if (r == 0)
		r = decision_log_find(log, span_str(gid), &t, &err);
	if (r == 0 && t == NULL)
		r = err_set(&err, -ENOENT, "%s: the transaction has already finished", gid);
	code = r == 0 ? fn(arg, log, t) : log_directory_fail(r, &err);
	decision_log_close(log);
	log_directory_release(&directory);
	loop_free(choice.loop);
	return code;
}

struct manual_decision {
	const struct resolve_config *config;
	const char *gid;
	bool is_commit;
	uint64_t coordinator, number; /* identify the attempt that can_commit has checked */
	bool is_deferred; /* decide wrote nothing, and transaction_resolve applies the decision */
	bool is_asking; /* the loop is waiting for the last agent, or in a stale log for listings */
	struct wait_context wait;
};

static enum exit_code refuse_decided(struct span gid, bool is_committed)
{
	log_error("%.*s: the transaction is already %s", (int)gid.len, gid.data,
		  is_committed ? "committed" : "aborted");
	return EXIT_NO;
}

/* Refuse to decide a transaction in its log, because only its store can have the decision. */
static enum exit_code refuse_stored(const struct manual_decision *d, const struct txn_entry *t)
{
	struct span store = t->description.store;

	if (txn_entry_is_outcome_unknown(t))
		log_error("%s: the transaction was forgotten, and its outcome is unknown", d->gid);
	else if (txn_entry_may_have_expired(t, clock_wall_ms()))
		log_error_hint(
			LOG_TEXT("%s: the decision belongs to the store %.*s, and may have expired",
				 d->gid, (int)store.len, store.data),
			"run tpc-coord recover%s; if it reports the outcome as unknown, run "
			"tpc-coord forget --unfinished%s %s",
			REPORT_SOURCE(d->config->log, NULL), REPORT_SOURCE(d->config->log, NULL),
			HINT_OPERAND(d->gid));
	else
		log_error_hint(LOG_TEXT("%s: the decision belongs to the store %.*s", d->gid,
					(int)store.len, store.data),
			       "run tpc-coord resolve --store with the URL of that store");
	return EXIT_NO;
}

/*
 * Write the operator's reason and decision to the log, unless the decision is not theirs to make.
 */
static enum exit_code decide(void *arg, struct decision_log *log, const struct txn_entry *entry)
{
	struct manual_decision *decision = arg;
	enum txn_record wanted = decision->is_commit ? TXN_RECORD_COMMIT : TXN_RECORD_ABORT;
	struct txn_log_record records[] = {
		{ .kind = TXN_LOG_RESOLVED,
		  .number = entry->number,
		  .body = span_str(decision->config->reason) },
		{ .kind = (uint8_t)wanted, .number = entry->number, .body = entry->bytes },
	};
	struct txn restored;
	struct err err;
	int r;

	if (entry->last != TXN_RECORD_COMMIT && txn_entry_has_shared_name(entry))
		return refuse_stored(decision, entry);
	/* An old copy of the log decides nothing, so even a recorded abort does not count. */
	decision->is_deferred = decision_log_is_in_doubt(log, entry);
	if (decision->is_deferred || entry->last == wanted)
		return EXIT_YES;
	if (entry->last == TXN_RECORD_COMMIT || entry->last == TXN_RECORD_ABORT)
		return refuse_decided(entry->description.gid, entry->last == TXN_RECORD_COMMIT);
	if (entry->description.store.len > 0)
		return refuse_stored(decision, entry);
	/* Commit only the attempt whose branches can_commit has found to be prepared. */
	if (decision->is_commit && (decision->coordinator != decision_log_coordinator(log) ||
				    decision->number != entry->number)) {
		log_error("cannot commit %s: its latest attempt is not known to be prepared",
			  decision->gid);
		return EXIT_NO;
	}
	/* A last agent may already have committed, so query_last_agent must ask it first. */
	decision->is_deferred =
		txn_entry_restore(entry, &restored) && restored.state == TXN_DECIDING;
	if (decision->is_deferred)
		return EXIT_YES;
	/* Write the reason first, so that the sync of the decision covers both records. */
	decision_log_write(log, &records[0], NULL, NULL);
	r = decision_log_write_blocking(log, &records[1]);
	if (r < 0) {
		err_set_errno(&err, r);
		log_error_cause(&err, "%s: cannot write the log", decision->gid);
		return EXIT_UNKNOWN;
	}
	return EXIT_YES;
}

/* Besides notifying the wait, stop query_last_agent once the agent has answered or has failed. */
static void on_change(void *arg, struct transaction *t)
{
	struct manual_decision *d = arg;

	wait_notify(&d->wait);
	if (!d->is_asking || t != d->wait.transaction)
		return;
	if (transaction_outcome(t) != TRANSACTION_OPEN || transaction_is_waiting(t))
		loop_stop(d->wait.loop);
}

/*
 * Query the last agent. The operator's decision applies only if the agent does not answer. In a
 * stale log, there may be no agent, and the decision then only waits for the listings.
 */
static void query_last_agent(struct manual_decision *d)
{
	d->is_asking = true;
	loop_run(d->wait.loop);
	d->is_asking = false;
	/* This has no effect if the agent has answered. */
	(void)transaction_resolve(d->wait.transaction, d->is_commit, span_str(d->config->reason));
}

/*
 * Deliver the decision to the participants by recovering the transaction, and report the outcome.
 */
static enum exit_code finish(struct manual_decision *decision, struct out *out)
{
	const struct resolve_config *c = decision->config;
	const struct session_options options = { .log = c->log,
						 .tls = c->tls,
						 .gid = decision->gid,
						 .timeout_ms = c->timeout_ms,
						 .on_change = on_change,
						 .arg = decision };
	struct wait_context *wait = &decision->wait;
	enum exit_code code = session_open(&wait->session, &options);
	struct buf names = BUF_INIT(TXN_REPLY_BYTES);
	struct arena texts = ARENA_INIT;
	const struct txn_entry *known;
	struct txn_reply reply;

	if (code != EXIT_YES)
		return code;
	known = session_logged_entry(wait->session);
	wait->timeout_ms = c->timeout_ms;
	wait->loop = session_coordinator(wait->session)->loop;
	wait->transaction = session_find_restored(wait->session, decision->gid);
	/* The transaction is still undecided if decide() has deferred the decision. */
	if (wait->transaction != NULL && transaction_outcome(wait->transaction) == TRANSACTION_OPEN)
		query_last_agent(decision);
	if (wait->transaction != NULL) {
		wait_for_transaction(wait);
		reply_collect(wait->transaction, &reply, &texts);
	} else if (known != NULL) { /* it is not being recovered, but a log has its outcome */
		reply_collect_logged(known, &reply, &names);
	}
	if (wait->transaction != NULL || known != NULL) {
		code = report_decision(c, span_str(decision->gid), &reply, decision->is_commit,
				       out);
	} else if (decision->is_deferred) {
		/*
		 * No decision was written, and another process has meanwhile finished the
		 * transaction, with either outcome.
		 */
		log_error("%s: the transaction has already finished", decision->gid);
		code = EXIT_NO_INPUT;
	}
	arena_release(&texts);
	buf_release(&names);
	session_close(wait->session);
	return code;
}

/* Return whether the last agent may have committed although the log has no agent record. */
static bool may_lack_agent_record(const struct inspected_log *log, const struct txn_entry *t)
{
	struct decision_log_health health;

	decision_log_health(log->log, &health);
	if (t->description.count == 1 && !t->description.is_named)
		return true; /* such a transaction writes none */
	return health.may_have_lost_decisions || decision_log_is_stale(log->log);
}

/* Return why a commit could lack the work of this branch, or NULL if it may be committed. */
static const char *why_not_prepared(const struct inspection *inspection,
				    const struct inspected_log *log, const struct txn_entry *t,
				    uint32_t branch)
{
	const struct txn_participant *part = &t->description.parts[branch];

	/* The log records the agent only after all other branches have voted yes. */
	if (t->last >= TXN_RECORD_AGENT)
		return NULL;
	if (inspection_is_prepared(inspection, log->coordinator, &t->description, branch))
		return NULL;
	/* A participant that cannot prepare is the last agent, which is asked before a commit. */
	if (part->capabilities == TXN_CAN_COMMIT_ALONE)
		return may_lack_agent_record(log, t) ? NULL : "was never asked to commit";
	if ((part->capabilities & TXN_CAN_LIST) == 0 ||
	    inspection_is_unreachable(inspection, part->address))
		return "did not confirm that it is prepared";
	return "has no prepared branch";
}

/* Return whether every branch of t is prepared. Log an error for each one that is not. */
static bool check_all_prepared(const struct inspection *inspection, const struct inspected_log *log,
			       const struct txn_entry *t, const char *gid)
{
	bool are_all_prepared = true;

	for (uint32_t i = 0; i < t->description.count; i++) {
		const char *why = why_not_prepared(inspection, log, t, i);
		struct span name = t->description.parts[i].name;

		if (why == NULL)
			continue;
		log_error_hint(
			LOG_TEXT("cannot commit %s: %.*s %s", gid, (int)name.len, name.data, why),
			"abort it, unless the log is an old copy; " DECISION_LOG_DAMAGE_HINT);
		are_all_prepared = false;
	}
	return are_all_prepared;
}

/*
 * Return whether every branch is prepared, because a commit would otherwise apply only part of the
 * work. Record in *decision which attempt was checked, so that only that attempt is committed. If
 * there is none to check, return true, and leave it to the next step to report why.
 */
static bool can_commit(struct manual_decision *decision)
{
	const struct resolve_config *c = decision->config;
	bool is_allowed = true;
	struct inspection inspection;

	if (inspect_logs(&inspection, c->log, NULL, c->timeout_ms, NULL) < 0)
		return true; /* the next step reads the log again and reports the error */
	for (size_t i = 0; i < inspection.count; i++) {
		const struct inspected_log *log = &inspection.logs[i];
		const struct txn_entry *t =
			txn_table_find_gid(decision_log_table(log->log), span_str(decision->gid));

		if (t != NULL && decision_log_is_in_doubt(log->log, t))
			break; /* a branch that is missing may have committed */
		if (t == NULL || t->last == TXN_RECORD_ABORT)
			continue; /* another log may have a later attempt */
		if (t->last == TXN_RECORD_BEGIN && t->description.store.len > 0) {
			/* Another host may have committed, so a missing branch proves nothing. */
			(void)refuse_stored(decision, t);
			is_allowed = false;
		} else {
			decision->coordinator = log->coordinator;
			decision->number = t->number;
			is_allowed = check_all_prepared(&inspection, log, t, decision->gid);
		}
		break;
	}
	inspection_release(&inspection);
	return is_allowed;
}

/*
 * Return whether an unfinished transaction is certain to have no decision. A store, or the log of
 * which this one is an old copy, could have one.
 */
static bool is_surely_undecided(const struct txn_entry *t, const struct inspected_log *log)
{
	return t->last < TXN_RECORD_COMMIT && t->description.store.len == 0 &&
	       !decision_log_is_stale(log->log);
}

/* Refuse to commit or roll back a branch by hand if that contradicts `log`, which created it. */
static enum exit_code check_against_log(const struct inspected_log *log, const char *id,
					const struct branch_id *branch, bool is_commit)
{
	struct branch_origin origin;
	enum branch_verdict verdict = decision_log_verdict(log->log, branch, &origin);
	const struct txn_entry *unfinished = NULL;

	/* For an unfinished transaction, the decision is its latest record. */
	if (verdict == VERDICT_UNFINISHED) {
		unfinished = txn_table_find_branch(decision_log_table(log->log), branch);
		if (unfinished->last == TXN_RECORD_COMMIT)
			verdict = VERDICT_COMMITTED;
		else if (unfinished->last == TXN_RECORD_ABORT)
			verdict = VERDICT_ABORTED;
	}
	if (!is_commit && verdict == VERDICT_COMMITTED)
		return refuse_decided(span_str(id), /* is_committed */ true);
	/* An abort in an old copy proves nothing: the copy may lack the commit. */
	if (is_commit && verdict == VERDICT_ABORTED && !decision_log_is_stale(log->log))
		return refuse_decided(span_str(id), /* is_committed */ false);
	/*
	 * The log has no record of the transaction, which implies an abort. Only warn: the log may
	 * be an undetected old copy, and a commit by hand is then the only repair.
	 */
	if (is_commit && verdict == VERDICT_PRESUMED_ABORT)
		log_warning("%s: the transaction was aborted, unless its log is an old copy", id);
	/* A transaction that has no decision yet must be resolved as a whole. */
	if (unfinished == NULL || !is_surely_undecided(unfinished, log))
		return EXIT_YES;
	if (!is_commit && unfinished->last != TXN_RECORD_AGENT)
		return EXIT_YES; /* no last agent has been asked to commit, so a rollback is safe */
	log_error_hint(LOG_TEXT("%s: the transaction is undecided", id),
		       "run tpc-coord resolve %s %s, with the same --log and without --at",
		       HINT_OPERAND(LOG_TEXT("%.*s", (int)branch->gid.len, branch->gid.data)),
		       is_commit ? "commit" : "abort");
	return EXIT_NO;
}

/*
 * Check that committing or rolling back this one branch by hand agrees with its log. If that log is
 * not in the directory, the operator decides.
 */
static enum exit_code check_branch(const struct resolve_config *c, const char *id, bool is_commit)
{
	enum exit_code code = EXIT_YES;
	const struct inspected_log *log;
	struct branch_id branch;
	struct inspection inspection;
	struct err err;
	int r;

	if (!branch_id_read(span_str(id), &branch))
		return EXIT_YES; /* manual_resolve_branch reports it */
	r = inspect_logs(&inspection, c->log, NULL, /* timeout_ms */ 0, &err);
	if (r < 0)
		return file_is_absent(r) ? EXIT_YES : log_directory_fail(r, &err);
	log = inspection_find_log(&inspection, &branch);
	if (log != NULL) {
		code = check_against_log(log, id, &branch, is_commit);
	} else if (inspection.read_error < 0) {
		log_error_hint(LOG_TEXT("%s: an unreadable log may have the decision", id),
			       DECISION_LOG_DAMAGE_HINT);
		code = log_directory_exit_code(inspection.read_error);
	}
	inspection_release(&inspection);
	return code;
}

/* Finish one branch at its participant, unless that contradicts the log or the store. */
static enum exit_code resolve_branch(const struct resolve_config *c, const char *id, bool is_commit)
{
	enum exit_code code = EXIT_YES;

	if (c->store != NULL) {
		struct store_view view;

		code = store_view_open(&view, c->store, c->tls);
		if (code == EXIT_YES)
			code = store_repair_check_branch(&view, id, is_commit);
		if (code != EXIT_YES)
			log_failure(&view.err);
		store_view_release(&view);
	} else {
		code = check_branch(c, id, is_commit);
	}
	if (code != EXIT_YES)
		return code;
	return manual_resolve_branch(c->address, id, is_commit ? TXN_COMMIT : TXN_ROLLBACK,
				     c->timeout_ms);
}

/* Return whether the operand names a dry run or, with --at, a branch of one. */
static bool is_dry_run(const struct resolve_config *c, const char *operand)
{
	struct branch_id branch;

	if (c->address == NULL)
		return gid_is_dry_run(span_str(operand));
	return branch_id_read(span_str(operand), &branch) && gid_is_dry_run(branch.gid);
}

/*
 * Run `resolve GID commit|abort`. Apply the decision to a single branch with --at, to the store
 * with --store, and otherwise to the log, through the server if that has the transaction.
 */
static enum exit_code resolve(const void *given, struct opt_operands operands, struct out *out)
{
	const struct resolve_config *c = given;
	struct manual_decision decision = { .config = c,
					    .gid = operands.items[0],
					    .is_commit = strcmp(operands.items[1], "commit") == 0 };
	const char *gid = operands.items[0];
	struct txn_request request = { .kind = TXN_REQUEST_RESOLVE,
				       .timeout_ms = c->timeout_ms,
				       .gid = span_str(gid),
				       .name = span_str(operands.items[1]) };
	enum exit_code code;

	if (!decision.is_commit && strcmp(operands.items[1], "abort") != 0) {
		log_error("invalid decision '%s': expected commit or abort", operands.items[1]);
		return EXIT_USAGE;
	}
	if (c->reason == NULL || c->reason[0] == '\0' || strlen(c->reason) > REASON_BYTES) {
		log_error("--reason TEXT is required (at most %d bytes)", REASON_BYTES);
		return EXIT_USAGE;
	}
	request.text = span_str(c->reason);
	report_set_source(c->log, c->store);
	if (!store_query_check_source(c->store, c->log))
		return EXIT_USAGE;
	if (decision.is_commit && is_dry_run(c, gid)) {
		log_error_hint(LOG_TEXT("cannot commit %s: the transaction is a dry run", gid),
			       "abort it instead");
		return EXIT_NO;
	}
	if (c->address != NULL) /* with --at, the operand is the ID of a branch */
		return resolve_branch(c, gid, decision.is_commit);
	if (!gid_validate(gid))
		return EXIT_USAGE;
	if (c->store != NULL) {
		const struct store_query_decision in_store = { .url = c->store,
							       .gid = gid,
							       .tls = c->tls,
							       .is_commit = decision.is_commit,
							       .reason = c->reason,
							       .timeout_ms = c->timeout_ms,
							       .is_json = c->is_json };

		return store_query_resolve(&in_store, out);
	}
	if (!name_claim_confirm_abort(c->log, gid))
		return EXIT_NO;
	if (decision.is_commit && !can_commit(&decision))
		return EXIT_NO;
	if (forward_to_server(c, &request, out, &code))
		return code;
	code = change_log(c, gid, decide, &decision);
	return code == EXIT_YES ? finish(&decision, out) : code;
}

/* Send TXN_FORGET to each participant that has a heuristic outcome. */
static void send_forget(const struct resolve_config *c, uint64_t coordinator,
			const struct txn_entry *t)
{
	const struct txn_description *d = &t->description;

	for (uint32_t i = 0; i < d->count && t->is_mixed; i++) {
		const struct branch_id branch = txn_description_branch(d, coordinator, i);
		char *address, id[BRANCH_ID_BYTES + 1];

		if (t->answers[i] < TXN_HEURISTIC_COMMIT)
			continue; /* not a heuristic outcome */
		address = mem_copy(d->parts[i].address.data, d->parts[i].address.len);
		branch_id_write(&branch, id);
		(void)manual_resolve_branch(address, id, TXN_FORGET,
					    c->timeout_ms); /* it logs its own errors */
		mem_free(address);
	}
}

/*
 * Record in the log that the transaction is forgotten. An unfinished transaction with a store is
 * first abandoned there, so that other hosts stop retrying it.
 */
static enum exit_code write_forgotten(void *arg, struct decision_log *log,
				      const struct txn_entry *t)
{
	const struct tls_options *tls = arg;
	enum txn_record decision = t->last; /* TXN_RECORD_BEGIN: there is none */
	uint8_t room[TXN_LOG_TIME_BYTES];
	struct txn_log_record record = { .number = t->number, .body = t->bytes };

	if (!t->is_ended && t->description.store.len > 0) {
		enum exit_code code =
			store_query_abandon(t, decision_log_coordinator(log), *tls, &decision);

		if (code != EXIT_YES)
			return code;
		if (decision == TXN_RECORD_BEGIN)
			log_warning(
				"%.*s: the store has no decision, so the outcome is recorded as "
				"unknown; the transaction may have committed",
				(int)t->description.gid.len, t->description.gid.data);
	}
	record.kind = (uint8_t)decision;
	/* If the log has no decision yet, but the store has supplied one, copy that first. */
	if (t->last < TXN_RECORD_COMMIT && decision != t->last)
		decision_log_write(log, &record, NULL, NULL);
	record = txn_log_forgotten(record.number, clock_wall_ms(), room);
	return decision_log_write_blocking(log, &record) == 0 ? EXIT_YES : EXIT_IO;
}

/*
 * Check that the transaction may be forgotten: it must be mixed, or unfinished with --unfinished,
 * and must not be in doubt. If it may not, log why and return EXIT_NO. A mixed transaction is then
 * forgotten in its store, or if it has none, at its participants.
 */
static enum exit_code prepare_to_forget(const struct resolve_config *c, struct decision_log *log,
					const struct txn_entry *t, const char *gid)
{
	struct txn restored;

	/* The original of this log may have committed it, or its last agent. */
	if (decision_log_is_in_doubt(log, t) ||
	    (!t->is_ended && txn_entry_restore(t, &restored) && restored.state == TXN_DECIDING)) {
		log_error_hint(LOG_TEXT("%s: the transaction is undecided", gid),
			       "run tpc-coord recover%s, or decide it with tpc-coord resolve",
			       REPORT_SOURCE(c->log, NULL));
		return EXIT_NO;
	}
	if (t->is_mixed && t->description.store.len > 0) {
		enum txn_record decision; /* unused */

		return store_query_abandon(t, decision_log_coordinator(log), c->tls, &decision);
	}
	if (t->is_mixed || (!t->is_ended && c->has_unfinished)) {
		/* This sends nothing unless the transaction is mixed. */
		send_forget(c, decision_log_coordinator(log), t);
		return EXIT_YES;
	}
	if (t->is_ended)
		log_error("%s: the transaction finished normally; there is nothing to forget", gid);
	else
		log_error_hint(
			LOG_TEXT("%s: the transaction is unfinished", gid),
			"run tpc-coord recover%s; only if a participant is permanently lost, add "
			"--unfinished, after which recovery no longer finishes the transaction",
			REPORT_SOURCE(c->log, NULL));
	return EXIT_NO;
}

static enum exit_code forget_in_store(const struct resolve_config *c, const char *operand)
{
	struct store_view view;
	enum exit_code code = store_view_open(&view, c->store, c->tls);

	if (code == EXIT_YES && c->is_participant) {
		code = store_repair_retire(&view, operand);
	} else if (code == EXIT_YES) {
		struct stored_transaction *t;

		code = store_view_find(&view, operand, &t);
		if (code == EXIT_YES)
			code = store_repair_forget(&view, t, c->has_unfinished);
	}
	if (code != EXIT_YES)
		log_failure(&view.err);
	store_view_release(&view);
	return code;
}

/* Run `forget`: free a name, retire a participant, or discard a transaction. */
static enum exit_code forget(const void *given, struct opt_operands operands, struct out *out)
{
	const struct resolve_config *c = given;
	const char *gid = operands.items[0];
	const struct txn_request request = { .kind = TXN_REQUEST_FORGET, .gid = span_str(gid) };
	struct tls_options tls = c->tls;
	struct log_match match = { .log = NULL };
	enum exit_code code = EXIT_YES;
	struct log_directory directory;

	if (!store_query_check_source(c->store, c->log))
		return EXIT_USAGE;
	if (c->owner != NULL && (c->is_participant || c->has_unfinished || c->log != NULL)) {
		log_error("--owner cannot be combined with --participant, --unfinished or --log");
		return EXIT_USAGE;
	}
	/* With --participant, the operand is an address, not a name. */
	if (!c->is_participant && !gid_validate(gid))
		return EXIT_USAGE;
	if (c->owner != NULL)
		return name_claim_forget(c->store, c->tls, c->owner, gid);
	if (c->store != NULL)
		return forget_in_store(c, gid);
	if (c->is_participant)
		return retire_participant(c->log, gid, c->timeout_ms);
	/* Check the request against a snapshot. change_log reports any error in reading it. */
	if (log_directory_init_existing(&directory, c->log, NULL) == 0 &&
	    log_directory_find(&directory, gid, LOG_DIRECTORY_ANY, &match, NULL) == 0 &&
	    match.entry != NULL)
		code = prepare_to_forget(c, match.log, match.entry, gid);
	decision_log_close(match.log);
	log_directory_release(&directory);
	/* A server that has the log open must write the record. Otherwise, write it here. */
	if (code == EXIT_YES && !forward_to_server(c, &request, out, &code))
		code = change_log(c, gid, write_forgotten, &tls);
	return code;
}

const struct opt_verb resolve_verb = {
	.name = "resolve",
	.summary = "Manually commit or abort a transaction that is in doubt.",
	.page = "tpc-coord-recover",
	.operands = "GID commit|abort",
	.hint = OPT_HINT_NAME,
	.operands_min = 2,
	.operands_max = 2,
	.options = resolve_options,
	.config = &config,
	.run = resolve,
	.example = "tpc-coord resolve --reason 'the host is lost' release-20 abort\n",
};

const struct opt_verb forget_verb = {
	.name = "forget",
	.summary = "Discard a transaction with a heuristic outcome.",
	.page = "tpc-coord-recover",
	.operands = "GID",
	.hint = OPT_HINT_NAME,
	.operands_min = 1,
	.operands_max = 1,
	.options = forget_options,
	.config = &config,
	.run = forget,
	.example = "tpc-coord forget release-21\n",
};
