/*
 * tpc-coord run: runs one transaction from a plan.
 *
 * A transaction that is named with --id is idempotent: a repeated call finishes the earlier
 * attempt, and runs the plan again only if that attempt was rolled back.
 *
 * Each attempt, such as a retry under --retries, opens the decision log anew (a new session). The
 * attempt therefore looks up the name just as a new process would. It also gets a new epoch number,
 * so the IDs that it gives to participants differ from those of earlier attempts.
 *
 * An aborted transaction may "release" its name once it is rolled back, so that the name can be
 * used again. ctx->own_transaction is the transaction that the current attempt has begun. It is
 * NULL if the attempt only finishes or reports an earlier transaction with the same name.
 */
#include <inttypes.h>
#include <string.h>

#include "base/backoff.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/shell_quote.h"
#include "cli/trace.h"
#include "client/namespace.h"
#include "codec/hash/xxh.h"
#include "os/cancel.h"
#include "os/clock.h"
#include "os/log.h"
#include "os/random.h"
#include "bin/tpc-coord/recovery/orphan_sweep.h"
#include "bin/tpc-coord/transaction/gid.h"
#include "bin/tpc-coord/transaction/plan_check.h"
#include "bin/tpc-coord/transaction/session.h"
#include "bin/tpc-coord/verbs/diagnostics.h"
#include "bin/tpc-coord/verbs/gid_binding.h"
#include "bin/tpc-coord/verbs/name_claim.h"
#include "bin/tpc-coord/verbs/parameters.h"
#include "bin/tpc-coord/verbs/plan_file.h"
#include "bin/tpc-coord/verbs/report.h"
#include "bin/tpc-coord/verbs/store_query.h"
#include "bin/tpc-coord/verbs/verbs.h"
#include "bin/tpc-coord/verbs/wait.h"

#include "base/banned.h"

enum {
	RETRY_MS = 100,
	RETRY_MS_MAX = 5000,
	SWEEP_DELAY_MS = 250,
	OTHERS_SHOWN = 10 /* recovered transactions that are reported individually */
};

struct run_config {
	uint64_t timeout_ms, lock_timeout_ms, retain_ms;
	uint64_t jobs, retries;
	const char *gid, *log, *store;
	struct tls_options tls;
	struct parameters_options parameters;
	int is_json, is_dry_run;
};

static struct run_config config = { .timeout_ms = 30000,
				    .jobs = TXN_PLAN_JOBS,
				    .lock_timeout_ms = LOCK_TIMEOUT_DEFAULT_MS,
				    .retain_ms = TXN_RETAIN_MS };

static const struct opt options[] = {
	OPT_SECONDS("timeout", 't', run_config, timeout_ms, "TIME", 1, (uint64_t)1 << 40,
		    "abort if the transaction is still undecided after this time (default: 30s)"),
	LOCK_TIMEOUT_OPTION(run_config),
	OPT_NUMBER("retries", 0, run_config, retries, "N", 0, 1000,
		   "retry up to N times after a lock conflict or an outage (default: 0)"),
	OPT_FLAG("dry-run", 0, run_config, is_dry_run, "do the work and roll it back"),
	OPT_TEXT("id", 0, run_config, gid, "GID",
		 "transaction name; makes the call idempotent (default: random)"),
	PARAMETERS_OPTIONS(run_config),
	JOBS_OPTION(run_config),
	LOG_OPTION(run_config),
	STORE_OPTION(run_config, false),
	TLS_OPTIONS(run_config, tls),
	RETAIN_OPTION(run_config),
	OPT_JSON(run_config),
	{ .name = NULL },
};

struct run_context {
	const struct run_config *config;
	struct txn_plan plan;
	struct txn_parameters parameters;
	struct arena arena;
	uint64_t plan_hash;
	struct file_sources *sources; /* those that plan_hash covers, or NULL */
	char gid[BRANCH_GID_BYTES + 1];
	const char *store; /* --store, or NULL if a dry run would have to create it */
	const char *name; /* the name to claim: --id, or NULL if there is none or in a dry run */
	uint64_t retry_count;
	bool has_used_free_attempt; /* an attempt freed the name without using up a retry */
	bool earlier_has_other_plan; /* the transaction that has the name ran a different plan */
	bool should_repeat; /* the attempt has printed no result, because another one follows */
	struct session *session;
	struct name_claim claim; /* of the current attempt */
	struct transaction *own_transaction; /* NULL unless the current attempt has begun one */
	struct wait_context wait;
	struct orphan_sweep *sweep; /* NULL unless sweep_directories has started one */
	struct loop_timer *sweep_timer;
	struct tree directories, own_ids; /* what the sweep covers, and what it leaves alone */
	struct diagnostics diagnostics;
};

static void on_change(void *arg, struct transaction *t)
{
	struct run_context *ctx = arg;

	(void)t; /* a change in any transaction may end the wait */
	wait_notify(&ctx->wait);
}

static void hash_number(struct xxh *x, uint64_t number)
{
	uint8_t bytes[8];

	for (size_t i = 0; i < sizeof(bytes); i++)
		bytes[i] = (uint8_t)(number >> (8 * i));
	xxh_add(x, span_of(bytes, sizeof(bytes)));
}

/* A field may contain any byte, so only its length can delimit it. */
static void hash_field(struct xxh *x, struct span field)
{
	hash_number(x, field.len);
	xxh_add(x, field);
}

/*
 * Hash the plan's participants and the sorted parameters, to detect that a name is reused for
 * another plan. Comments do not affect the hash.
 *
 * is_shared means that other hosts compare the hash. It must then not depend on the current
 * directory, so it covers the addresses as written, with a warning if one is relative.
 */
static uint64_t hash_plan(const struct txn_plan *plan, struct txn_parameters parameters,
			  bool is_shared)
{
	struct xxh *hash = xxh_new(XXH_3);
	const char *relative = NULL; /* the first participant with a relative address */
	uint64_t sum;

	hash_number(hash, plan->count);
	for (uint32_t i = 0; i < plan->count; i++) {
		const struct txn_plan_participant *part = &plan->parts[i];
		char *normalized = participant_normalize_address(part->address);

		hash_field(hash, span_str(part->name));
		hash_field(hash, span_str(is_shared ? part->address : normalized));
		hash_field(hash, part->work);
		/* Cover whether a work file follows the inline work, and after how many lines. */
		hash_number(hash, part->work_file == NULL ? 0 : 1 + part->work_line_count);
		if (relative == NULL && strcmp(normalized, part->address) != 0)
			relative = part->name;
		mem_free(normalized);
	}
	if (is_shared && relative != NULL)
		log_warning_hint(LOG_TEXT("%s: with --store, --id does not distinguish "
					  "directories that have this relative address",
					  relative),
				 "use an absolute path");
	for (size_t i = 0; i < parameters.count; i++) {
		hash_field(hash, parameters.items[i].name);
		hash_field(hash, parameters.items[i].value);
		if (parameters.items[i].type != TXN_PARAMETER_UNDECLARED)
			hash_number(hash, parameters.items[i].type);
	}
	sum = xxh_value(hash);
	xxh_free(hash);
	return sum;
}

/*
 * Read and check the plan, and hash it. For a named transaction, the hash also covers its sources.
 */
static enum exit_code load_plan(struct run_context *ctx, const char *path)
{
	enum exit_code code = plan_file_load(path, &ctx->arena, &ctx->plan);
	struct err err;

	if (code != EXIT_YES)
		return code;
	ctx->plan.jobs = (uint32_t)ctx->config->jobs;
	if (plan_check_store(&ctx->plan, ctx->config->store, &err) < 0 ||
	    plan_check(&ctx->plan, /* is_interactive */ false, &ctx->parameters, &ctx->arena,
		       &err) < 0) {
		log_failure(&err);
		return EXIT_MALFORMED;
	}
	ctx->plan_hash = hash_plan(&ctx->plan, ctx->parameters,
				   /* is_shared */ ctx->config->store != NULL && ctx->name != NULL);
	if (ctx->name != NULL) {
		ctx->sources = file_sources_new();
		if (plan_file_hash_sources(&ctx->plan, ctx->sources, &ctx->plan_hash, &err) < 0) {
			log_failure(&err);
			return EXIT_IO;
		}
	}
	return EXIT_YES;
}

static void on_report(void *arg, struct transaction *t, const char *name,
		      const struct participant_report *report)
{
	struct run_context *ctx = arg;

	if (report->kind == PARTICIPANT_WARNING)
		diagnostics_add_warning(&ctx->diagnostics, name, report);
	/*
	 * A dry run shows all failures. Skip the first one, which the result reports, and those
	 * after the abort, which may merely be canceled calls.
	 */
	if (report->kind == PARTICIPANT_FAILURE && ctx->config->is_dry_run &&
	    !transaction_is_aborting(t) &&
	    !span_equal(transaction_failure(t).participant, span_str(name)))
		diagnostics_log_failure(&ctx->diagnostics, name, report);
}

static void on_swept(void *arg)
{
	const struct run_context *ctx = arg;

	orphan_sweep_report(ctx->sweep);
}

/*
 * Called by a timer while this process's transaction runs. If it is still undecided, resolve the
 * orphans in its file: participants, because it may be waiting for a file that one of them has
 * locked. An orphan is a prepared branch of no running transaction. For example, a directory that
 * was unmounted during a rollback returns with its branch still prepared.
 */
static void sweep_directories(void *arg)
{
	struct run_context *ctx = arg;
	const struct coordinator *c = session_coordinator(ctx->session);
	const struct orphan_sweep_options sweep = { .timeout_ms = ctx->config->timeout_ms,
						    .excluded = &ctx->own_ids,
						    .addresses = &ctx->directories,
						    .on_end = on_swept,
						    .arg = ctx };

	if (transaction_protocol(ctx->own_transaction) == NULL) {
		/* It is still probing the participants, so try again later. */
		loop_timer_set(ctx->sweep_timer, loop_now_ms(c->loop) + SWEEP_DELAY_MS);
		return;
	}
	if (transaction_outcome(ctx->own_transaction) != TRANSACTION_OPEN)
		return;
	if (participant_pool_log_is_stale(c->participants))
		return; /* the log may lack the decisions of the orphans */
	for (uint32_t i = 0; i < ctx->plan.count; i++) {
		const char *address = ctx->plan.parts[i].address, *rest;

		if (participant_type_find(address, &rest) == &participant_file)
			(void)tree_add(&ctx->directories, span_str(address));
	}
	(void)tree_add(&ctx->own_ids, span_str(transaction_id(ctx->own_transaction)));
	ctx->sweep = orphan_sweep_start(c, &sweep);
}

static void schedule_sweep(struct run_context *ctx)
{
	struct loop *loop = session_coordinator(ctx->session)->loop;

	tree_init(&ctx->directories);
	tree_init(&ctx->own_ids);
	ctx->sweep = NULL;
	ctx->sweep_timer = loop_timer_new(loop, sweep_directories, ctx);
	loop_timer_set(ctx->sweep_timer, loop_now_ms(loop) + SWEEP_DELAY_MS);
}

static void release_sweep(struct run_context *ctx)
{
	orphan_sweep_free(ctx->sweep);
	loop_timer_free(ctx->sweep_timer);
	tree_release(&ctx->directories);
	tree_release(&ctx->own_ids);
}

/* Report that a termination signal has prevented an attempt, and return the exit status. */
static enum exit_code report_canceled(const struct run_context *ctx)
{
	log_error("%s: interrupted before an attempt could start", ctx->gid);
	return (enum exit_code)(128 + cancel_signal());
}

/* Begin a new attempt of the plan, and ask for it to be committed once its work is done. */
static enum exit_code begin_transaction(struct run_context *ctx)
{
	const struct transaction_options transaction = { .gid = ctx->gid,
							 .is_named = ctx->name != NULL,
							 .is_dry_run = ctx->config->is_dry_run,
							 .plan_hash = ctx->plan_hash,
							 .parameters = ctx->parameters,
							 .sources = ctx->sources,
							 .timeout_ms = ctx->config->timeout_ms,
							 .lock_timeout_ms =
								 ctx->config->lock_timeout_ms,
							 .on_report = on_report,
							 .on_change = on_change,
							 .arg = ctx };
	struct err err;

	ctx->wait.loop = session_coordinator(ctx->session)->loop;
	wait_catch_signals(&ctx->wait);
	if (cancel_signal() != 0)
		return report_canceled(ctx);
	ctx->own_transaction =
		transaction_new(session_coordinator(ctx->session), &ctx->plan, &transaction, &err);
	ctx->wait.transaction = ctx->own_transaction;
	if (ctx->own_transaction == NULL) {
		log_failure(&err);
		return decision_log_is_stale(session_coordinator(ctx->session)->log)
			       ? EXIT_MALFORMED
			       : EXIT_UNAVAILABLE;
	}
	transaction_commit(ctx->own_transaction);
	schedule_sweep(ctx);
	return EXIT_YES;
}

/* Report the transactions of dead processes that were recovered alongside this one. */
static void report_others(const struct run_context *ctx)
{
	const struct transaction *t;
	size_t count = 0;

	for (size_t i = 0; (t = session_restored_at(ctx->session, i)) != NULL; i++) {
		bool is_aborted = transaction_outcome(t) == TRANSACTION_ABORTED;

		if (t == ctx->wait.transaction || !transaction_is_ended(t))
			continue;
		count++;
		if (count > OTHERS_SHOWN)
			continue;
		log_warning("%s: recovered from an earlier process: %s", transaction_gid(t),
			    is_aborted && transaction_may_have_lost_name(t)
				    ? "this host's attempt was rolled back"
				    : transaction_outcome_names[transaction_outcome(t)]);
	}
	if (count > OTHERS_SHOWN)
		log_warning("recovered %zu more transaction%s from earlier processes",
			    count - OTHERS_SHOWN, num_plural(count - OTHERS_SHOWN));
}

/*
 * With a store, a name belongs to one transaction on all hosts. If that is not own_id, report it
 * and return true; see store_query_report_name. Return false without a store or a name.
 */
static bool report_name_in_store(const struct run_context *ctx, const char *own_id,
				 bool is_own_released, struct out *out, enum exit_code *code_out)
{
	const struct store_query_name query = { .url = ctx->config->store,
						.tls = ctx->config->tls,
						.gid = ctx->name,
						.log = ctx->config->log,
						.is_own_released = is_own_released,
						.own_id = own_id,
						.plan_hash = ctx->plan_hash,
						.timeout_ms = ctx->config->timeout_ms,
						.is_json = ctx->config->is_json };

	return query.url != NULL && query.gid != NULL &&
	       store_query_report_name(&query, out, code_out);
}

/*
 * Return whether another attempt follows this result, and if it is a retry, count and announce it.
 */
static bool decide_to_repeat(struct run_context *ctx, const struct txn_reply *reply)
{
	struct buf text = BUF_INIT(DIAGNOSTICS_TEXT_BYTES);

	if (!reply->is_retryable || cancel_signal() != 0)
		return false;
	/*
	 * This attempt has only finished the rollback of an earlier one, to free the name. That
	 * does not use up a retry, unless it happens twice in a row.
	 */
	if (ctx->own_transaction == NULL && transaction_is_ended(ctx->wait.transaction) &&
	    !ctx->has_used_free_attempt) {
		ctx->has_used_free_attempt = true;
		return true;
	}
	if (ctx->retry_count == ctx->config->retries)
		return false;
	ctx->retry_count++;
	ctx->has_used_free_attempt = false;
	diagnostics_format(&reply->failure, &text);
	diagnostics_log_warning(LOG_TEXT("%s: retry %" PRIu64 " of %" PRIu64 "%s%s", ctx->gid,
					 ctx->retry_count, ctx->config->retries,
					 text.size > 0 ? ": " : "", text.size > 0 ? text.data : ""),
				reply->failure.hint);
	buf_release(&text);
	return true;
}

static void warn_already_ran(const struct run_context *ctx)
{
	log_warning("%s: the transaction already ran; reporting its outcome", ctx->gid);
}

static enum exit_code refuse_other_plan(const struct run_context *ctx)
{
	log_error_hint(LOG_TEXT("%s: this name belongs to a transaction with a different plan, "
				"parameters or source files",
				ctx->gid),
		       "to see its outcome, run tpc-coord outcome%s %s",
		       REPORT_SOURCE(ctx->config->log, NULL), HINT_OPERAND(ctx->gid));
	return EXIT_KEY_REUSED;
}

/*
 * Return the outcome of the awaited transaction, and count an abort that is not logged yet.
 *
 * An aborted transaction stays open until its abort is logged, which waits for the first answer of
 * every participant. After a signal, the call does not wait that long, but the outcome is certain.
 */
static enum transaction_outcome outcome_of(const struct wait_context *w)
{
	enum transaction_outcome outcome = transaction_outcome(w->transaction);

	return outcome == TRANSACTION_OPEN && w->has_aborted ? TRANSACTION_ABORTED : outcome;
}

/*
 * Print the result of the awaited transaction, which is this process's own or an earlier attempt
 * that it has recovered. If another attempt follows, set ctx->should_repeat instead.
 */
static enum exit_code report_result(struct run_context *ctx, struct out *out)
{
	struct arena texts = ARENA_INIT;
	struct txn_reply reply;
	/* A dry run has an internal name, but is reported under --id. */
	const char *gid = ctx->config->gid != NULL ? ctx->config->gid : ctx->gid;
	enum exit_code code = EXIT_RETRY;
	/* The earlier attempt has aborted, so its name becomes free for this call. */
	bool frees_name =
		ctx->own_transaction == NULL && transaction_releases_name(ctx->wait.transaction);

	if (ctx->own_transaction == NULL && ctx->earlier_has_other_plan && !frees_name)
		return refuse_other_plan(ctx);
	if (transaction_may_lack_commit(ctx->wait.transaction)) {
		(void)report_recovered(ctx->wait.transaction, ctx->config->is_json, out);
		return EXIT_UNKNOWN;
	}
	reply_collect(ctx->wait.transaction, &reply, &texts);
	if (reply.outcome == TRANSACTION_OPEN)
		reply.outcome = (uint8_t)outcome_of(&ctx->wait);
	reply.is_retryable |= frees_name; /* this call has yet to try the plan */
	diagnostics_locate(&ctx->diagnostics, &reply.failure);
	if (ctx->own_transaction == NULL && !reply.is_retryable)
		warn_already_ran(ctx);
	ctx->should_repeat = decide_to_repeat(ctx, &reply);
	if (!ctx->should_repeat)
		code = report_reply(span_str(gid), &reply, ctx->config->is_json, out);
	arena_release(&texts);
	return code;
}

/* Wait for ctx->wait.transaction, report its result, and return the exit status. */
static enum exit_code await_outcome(struct run_context *ctx, struct out *out)
{
	const struct transaction *t = ctx->wait.transaction;
	bool is_reported = false;
	enum exit_code code;

	ctx->wait.loop = session_coordinator(ctx->session)->loop;
	ctx->wait.session = ctx->session;
	ctx->wait.timeout_ms = ctx->config->timeout_ms;
	ctx->wait.may_abort = ctx->own_transaction != NULL;
	wait_for_transaction(&ctx->wait);
	diagnostics_flush(&ctx->diagnostics);
	/* If another transaction has the name in the store, report that one. */
	if (transaction_outcome(t) == TRANSACTION_ABORTED && transaction_may_have_lost_name(t))
		is_reported = report_name_in_store(ctx, transaction_id(t),
						   /* is_own_released */ false, out, &code);
	if (!is_reported)
		code = report_result(ctx, out);
	report_others(ctx);
	if (!participant_pool_log_is_stale(session_coordinator(ctx->session)->participants))
		return code;
	/* A participant has branches that the log does not know. That overrides the result. */
	ctx->should_repeat = false;
	log_error_hint("the log was lost or replaced by a copy", DECISION_LOG_DAMAGE_HINT);
	return EXIT_MALFORMED;
}

/*
 * Report `known`, the earlier transaction that has the name in a log. If this session is recovering
 * it, wait for its outcome first. Refuse the call if the name belongs to another namespace of the
 * store, or to another plan.
 */
static enum exit_code report_known(struct run_context *ctx, const struct txn_entry *known,
				   const char *known_id, struct out *out)
{
	struct transaction *restored = session_find_restored(ctx->session, ctx->gid);
	/* Whether this session is finishing that very transaction. */
	bool is_recovering = restored != NULL && strcmp(transaction_id(restored), known_id) == 0;
	/* It has not committed, and is of the kind whose name becomes free after any abort. */
	bool may_free_name = known->description.is_repeatable && known->last != TXN_RECORD_COMMIT;
	/* It holds the name, unless it is a retryable abort that is still being rolled back. */
	bool holds_name = known->is_ended || !known->description.is_retryable;
	struct span store = span_str(ctx->config->store == NULL ? "" : ctx->config->store);
	bool recovery_may_free_name;

	if (!span_equal(namespace_of_url(known->description.store), namespace_of_url(store))) {
		log_error_hint(LOG_TEXT("%s: in this log, the name belongs to a transaction of "
					"another namespace",
					ctx->gid),
			       "give each namespace its own --log");
		return EXIT_KEY_REUSED;
	}
	ctx->earlier_has_other_plan = known->description.plan_hash != ctx->plan_hash;
	/* Refuse another plan now, unless the recovery below may still free the name. */
	recovery_may_free_name = may_free_name && is_recovering;
	if (holds_name && ctx->earlier_has_other_plan && !recovery_may_free_name)
		return refuse_other_plan(ctx);
	if (!is_recovering) {
		if (holds_name)
			warn_already_ran(ctx);
		return report_logged(known, ctx->config->is_json, out);
	}
	ctx->wait.transaction = restored;
	return await_outcome(ctx, out);
}

/*
 * Return whether another transaction may hold the name in the store, given the log's entry or NULL.
 * A logged commit is final, and an unfinished transaction is checked when it has ended.
 */
static bool may_be_taken_in_store(const struct txn_entry *known)
{
	return known == NULL || (known->is_ended && known->last != TXN_RECORD_COMMIT);
}

/* Keep other hosts from running this name, unless --store or the binding to a step does that. */
static enum exit_code claim_name(struct run_context *ctx, const struct key_binding *binding)
{
	enum exit_code code = EXIT_YES;
	bool is_needed = false;

	if (ctx->name != NULL && ctx->config->store == NULL && !key_binding_is_bound(binding))
		code = name_claim_is_needed(&is_needed);
	if (!is_needed)
		return code;
	return name_claim_acquire(&ctx->claim, ctx->config->log, ctx->name, ctx->config->retain_ms);
}

/*
 * Make one attempt: report the transaction that already holds the name, in the store or in a log,
 * or else run the plan.
 */
static enum exit_code run_session(struct run_context *ctx, const struct session_options *session,
				  struct out *out)
{
	/* The latest transaction with this name in the logs, or NULL. */
	const struct txn_entry *known = session_logged_entry(ctx->session);
	char known_id[BRANCH_ID_BYTES + 1];
	struct key_binding binding = { 0 };
	enum exit_code code;

	session_logged_id(ctx->session, known_id);
	if (may_be_taken_in_store(known)) {
		bool is_released = known != NULL && known->is_released;

		if (report_name_in_store(ctx, known_id, is_released, out, &code))
			return code;
	}
	if (known != NULL && !known->is_released)
		return report_known(ctx, known, known_id, out);
	/* The name is free, so run the plan. */
	code = store_query_check_durable(ctx->store, ctx->config->tls);
	if (code == EXIT_YES)
		code = gid_binding_bind(&binding, session);
	if (code == EXIT_YES)
		code = claim_name(ctx, &binding);
	if (code == EXIT_YES)
		code = begin_transaction(ctx);
	if (code == EXIT_YES)
		code = await_outcome(ctx, out);
	/* The plan never started or was aborted, so once(1) need not guard the name. */
	if (ctx->own_transaction == NULL || outcome_of(&ctx->wait) == TRANSACTION_ABORTED)
		key_binding_cancel(&binding);
	return code;
}

/* Wait for a random time in the upper half of the backoff, so that rivals do not meet again. */
static void pause_before_retry(uint64_t retry_count)
{
	uint64_t delay_ms = backoff_ms(RETRY_MS, RETRY_MS_MAX, retry_count - 1), jitter;

	TRACE("retry of=transaction");
	random_fill(&jitter, sizeof(jitter));
	clock_pause(backoff_jitter_ms(delay_ms, jitter));
}

/* Run attempts, each in a new session, until one has printed a result. */
static enum exit_code run_attempts(struct run_context *ctx, const struct session_options *session,
				   struct out *out)
{
	enum exit_code code;

	do {
		if (ctx->retry_count > 0)
			pause_before_retry(ctx->retry_count);
		ctx->should_repeat = false;
		ctx->own_transaction = NULL;
		ctx->wait = (struct wait_context){ .transaction = NULL };
		code = session_open(&ctx->session, session);
		if (code != EXIT_YES)
			return code;
		code = run_session(ctx, session, out);
		if (!ctx->config->is_dry_run) /* a failed output must not hide a commit */
			code = report_end(code, out);
		session_stop(ctx->session);
		if (ctx->own_transaction != NULL) /* only then was a sweep scheduled */
			release_sweep(ctx);
		transaction_free(ctx->own_transaction);
		session_close(ctx->session);
		name_claim_release(&ctx->claim, /* may_be_free */ code != EXIT_YES);
	} while (ctx->should_repeat && cancel_signal() == 0);
	return ctx->should_repeat ? report_canceled(ctx) : code;
}

/* Run the verb: choose the name, load the parameters and the plan, and make the attempts. */
static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	struct run_context ctx = { .config = given, .diagnostics = { .plan = &ctx.plan } };
	struct session_options session = { .log = ctx.config->log,
					   .tls = ctx.config->tls,
					   .store = ctx.config->store,
					   .retain_ms = ctx.config->retain_ms,
					   .timeout_ms = ctx.config->timeout_ms,
					   .on_change = on_change,
					   .arg = &ctx };
	enum exit_code code = gid_choose(ctx.config->gid, ctx.gid);

	report_set_source(session.log, session.store);
	/* A dry run does not claim the name of --id, and runs under a name of its own. */
	session.gid = ctx.name = ctx.config->is_dry_run ? NULL : ctx.config->gid;
	if (code == EXIT_YES && ctx.config->is_dry_run)
		gid_choose_dry_run(ctx.gid);
	if (code == EXIT_YES)
		code = parameters_load(&ctx.config->parameters, &ctx.arena, &ctx.parameters);
	if (code == EXIT_YES)
		code = load_plan(&ctx, operands.items[0]);
	if (code == EXIT_YES && tls_options_is_specified(session.tls))
		code = store_query_check(session.store, session.tls);
	if (code == EXIT_YES && ctx.config->is_dry_run &&
	    store_query_is_missing(session.store, session.tls)) {
		log_warning("the store does not exist yet, so the dry run uses only the log");
		session.store = NULL;
	}
	ctx.store = session.store;
	if (code == EXIT_YES)
		code = run_attempts(&ctx, &session, out);
	diagnostics_release(&ctx.diagnostics);
	file_sources_free(ctx.sources);
	arena_release(&ctx.arena);
	return code;
}

const struct opt_verb run_verb = {
	.name = "run",
	.summary = "Run a plan as one atomic transaction.",
	.operands = "PLAN",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = 1,
	.options = options,
	.config = &config,
	.run = run,
	.example = "printf '%s\\n' 'site file:www' '  put index.html new.html' >plan\n"
		   "tpc-coord run --id release-17 plan\n",
};
