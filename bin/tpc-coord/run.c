/*
 * tpc-coord run: one transaction, from its plan to its outcome. With a name it runs once: whoever
 * asks again hears the first outcome.
 */
#include <string.h>

#include "codec/hash/xxh.h"
#include "coordinator/transaction/gid.h"
#include "coordinator/transaction/session.h"
#include "os/file.h"
#include "os/log.h"
#include "report.h"
#include "store_query.h"
#include "verbs.h"
#include "wait.h"

#include "base/banned.h"

enum {
	OTHERS_SHOWN = 10 /* transactions that were finished too */
};

struct run_config {
	uint64_t timeout_ms, retain_ms;
	const char *gid, *log, *store;
	int is_json;
};

static struct run_config config = { .timeout_ms = 30000, .retain_ms = TXN_RETAIN_MS };

/* clang-format off */
static const struct opt options[] = {
	{ .name = "timeout", .letter = 't', .kind = OPT_SECONDS, .argument = "TIME", .min = 1,
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct run_config, timeout_ms),
	  .help = "abort when it is not decided by then (default: 30s)" },
	{ .name = "gid", .kind = OPT_TEXT, .argument = "GID",
	  .offset = offsetof(struct run_config, gid),
	  .help = "name of the transaction: it runs once, whatever happens" },
	LOG_OPTION(run_config),
	STORE_OPTION(run_config),
	RETAIN_OPTION(run_config),
	OPT_JSON(run_config),
	{ .name = NULL },
};
/* clang-format on */

struct running {
	const struct run_config *config;
	struct plan plan;
	struct arena arena;
	struct buf text;
	uint64_t plan_sum;
	char gid[BRANCH_GID_BYTES + 1];
	struct session *session;
	struct transaction *own; /* NULL: it was begun by another process */
	struct follow follow;
};

static void on_change(void *arg, struct transaction *t)
{
	struct running *r = arg;

	(void)t; /* any of them */
	follow_change(&r->follow);
}

/* Names, addresses and work, whatever the comments say. */
static uint64_t sum_plan(const struct plan *p)
{
	struct xxh *x = xxh_new(XXH_3);
	uint64_t sum;

	for (uint32_t i = 0; i < p->count; i++) {
		const struct plan_part *part = &p->parts[i];

		xxh_add(x, span_of(part->name, strlen(part->name) + 1));
		xxh_add(x, span_of(part->address, strlen(part->address) + 1));
		xxh_add(x, part->work);
		xxh_add(x, span_of("", 1));
	}
	sum = xxh_value(x);
	xxh_free(x);
	return sum;
}

static enum exit_code load_plan(struct running *r, const char *path)
{
	struct err err;
	int error;

	buf_init(&r->text, PLAN_BYTES);
	if (strcmp(path, "-") == 0)
		log_typed_input();
	error = file_read(path, &r->text, &err);
	if (error == 0)
		error = plan_read(&r->plan, buf_span(&r->text), &r->arena, &err);
	if (error == 0)
		error = participant_check(&r->plan, &err);
	if (error < 0) {
		log_error("%s: %s", path, err.text);
		return exit_from_errno(error);
	}
	r->plan_sum = sum_plan(&r->plan);
	return EXIT_YES;
}

static enum exit_code start(struct running *r)
{
	const struct transaction_options transaction = { .gid = r->gid,
							 .is_named = r->config->gid != NULL,
							 .plan_sum = r->plan_sum,
							 .timeout_ms = r->config->timeout_ms,
							 .on_change = on_change,
							 .arg = r };
	struct err err;

	r->own = transaction_new(session_coordinator(r->session), &r->plan, &transaction, &err);
	r->follow.transaction = r->own;
	if (r->own == NULL) {
		log_error("%s", err.text);
		return decision_log_is_old(session_coordinator(r->session)->log) ? EXIT_MALFORMED
										 : EXIT_UNAVAILABLE;
	}
	transaction_commit(r->own);
	return EXIT_YES;
}

/* What a dead process had left in the same log was taken up beside our own work. */
static void report_others(const struct running *r)
{
	const struct transaction *t;
	size_t count = 0;

	for (size_t i = 0; (t = session_left_at(r->session, i)) != NULL; i++)
		if (t != r->follow.transaction && transaction_is_ended(t) &&
		    ++count <= OTHERS_SHOWN)
			log_warning("%s: a dead process had left it unfinished; now it is %s",
				    transaction_gid(t),
				    transaction_outcome_names[transaction_outcome(t)]);
	if (count > OTHERS_SHOWN)
		log_warning("%zu more that dead processes had left have ended too",
			    count - OTHERS_SHOWN);
}

/* With a store, a name belongs to one transaction on all hosts. See store_query_report_name. */
static bool report_other_host(const struct running *r, const char *own_id, struct out *out,
			      enum exit_code *code_out)
{
	const struct store_query_name query = { .url = r->config->store,
						.gid = r->config->gid,
						.own_id = own_id,
						.plan_sum = r->plan_sum,
						.timeout_ms = r->config->timeout_ms,
						.is_json = r->config->is_json };

	return query.url != NULL && query.gid != NULL &&
	       store_query_report_name(&query, out, code_out);
}

static enum exit_code follow(struct running *r, struct out *out)
{
	const struct transaction *t = r->follow.transaction;
	enum exit_code code;

	r->follow.loop = session_coordinator(r->session)->loop;
	r->follow.session = r->session;
	r->follow.timeout_ms = r->config->timeout_ms;
	r->follow.is_json = r->config->is_json;
	r->follow.may_abort = r->own != NULL;
	follow_wait(&r->follow);
	/* An attempt that did not get the name says nothing about the outcome of the name. */
	if (transaction_outcome(t) != TRANSACTION_ABORTED || transaction_has_name(t) ||
	    !report_other_host(r, transaction_id(t), out, &code))
		code = report_transaction(t, r->config->is_json, out);
	report_others(r);
	if (!resources_log_is_old(session_coordinator(r->session)->resources))
		return code;
	log_error("the log was lost, or replaced by an older one; see tpc-coord(1), Damage");
	return EXIT_MALFORMED;
}

static enum exit_code run_session(struct running *r, struct out *out)
{
	const struct journal_txn *known = session_known(r->session);
	char known_id[BRANCH_ID_BYTES + 1];
	enum exit_code code;

	/* A logged commit is final. An unfinished transaction is checked when it has ended. */
	session_known_id(r->session, known_id);
	if ((known == NULL || (known->is_ended && known->last != TXN_RECORD_COMMIT)) &&
	    report_other_host(r, known_id, out, &code))
		return code;
	if (known != NULL && known->description.plan_sum != r->plan_sum) {
		log_error("%s: this name belongs to a transaction with another plan", r->gid);
		return EXIT_KEY_REUSED;
	}
	if (known != NULL) {
		log_warning("%s: it ran before, and this is its outcome", r->gid);
		r->follow.transaction = session_find(r->session, r->gid);
		return r->follow.transaction == NULL ? report_known(known, r->config->is_json, out)
						     : follow(r, out);
	}
	code = start(r);
	return code == EXIT_YES ? follow(r, out) : code;
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	struct running r = { .config = given };
	struct session_options session = { .log = r.config->log,
					   .store = r.config->store,
					   .retain_ms = r.config->retain_ms,
					   .gid = r.config->gid,
					   .timeout_ms = r.config->timeout_ms,
					   .on_change = on_change,
					   .arg = &r };
	enum exit_code code = gid_choose(r.config->gid, r.gid);

	if (code == EXIT_YES)
		code = load_plan(&r, operands.items[0]);
	if (code == EXIT_YES)
		code = session_open(&r.session, &session);
	if (code == EXIT_YES) {
		code = report_end(run_session(&r, out), out);
		session_stop(r.session);
		transaction_free(r.own);
		session_close(r.session);
	}
	arena_release(&r.arena);
	buf_release(&r.text);
	return code;
}

const struct opt_verb run_verb = {
	.name = "run",
	.summary = "Runs a transaction: all of its plan is done, or nothing.",
	.operands = "PLAN",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = 1,
	.options = options,
	.config = &config,
	.run = run,
};
