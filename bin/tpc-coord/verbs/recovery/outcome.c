/*
 * tpc-coord outcome: looks up a transaction by its name, and prints its outcome. It does not need
 * the transaction's plan, and changes nothing.
 */
#include <errno.h>

#include "base/mem.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/tpc-coord/transaction/gid.h"
#include "bin/tpc-coord/verbs/name_claim.h"
#include "bin/tpc-coord/verbs/report.h"
#include "bin/tpc-coord/verbs/store_query.h"
#include "bin/tpc-coord/verbs/verbs.h"

#include "base/banned.h"

struct outcome_config {
	const char *log, *store;
	struct tls_options tls;
	int is_json;
};

static struct outcome_config config;

static const struct opt options[] = {
	LOG_OPTION(outcome_config),
	STORE_SOURCE_OPTION(outcome_config),
	TLS_OPTIONS(outcome_config, tls),
	OPT_JSON(outcome_config),
	{ .name = NULL },
};

static enum exit_code report_last_attempt(const struct outcome_config *c, const char *gid,
					  const struct txn_entry *t, struct out *out)
{
	if (t->is_released && !name_claim_confirm_abort(c->log, gid))
		return EXIT_UNKNOWN;
	if (t->is_released)
		log_warning("%s: the last attempt was rolled back, and the name is free", gid);
	return report_logged(t, c->is_json, out);
}

/*
 * Print the outcome that the store at `url` has for a name. If the store has no such transaction,
 * fall back on `logged`, which is the log's entry for the name, or NULL.
 */
static enum exit_code report_from_store(const struct outcome_config *c, const char *url,
					const char *gid, const struct txn_entry *logged,
					struct out *out)
{
	bool log_has_commit = logged != NULL && logged->last == TXN_RECORD_COMMIT;
	bool log_has_outcome = log_has_commit || (logged != NULL && logged->is_ended);
	bool may_have_expired =
		logged != NULL && txn_entry_may_have_expired(logged, clock_wall_ms());
	struct stored_transaction *t;
	struct store_view view;
	enum exit_code code = store_view_open(&view, url, c->tls), holder_code = EXIT_YES;

	if (code == EXIT_YES)
		code = store_view_find(&view, gid, &t);
	/* The store may have lost the decision, or even the name. */
	if (code == EXIT_YES && !t->record.is_decided && log_has_commit)
		code = EXIT_NO_INPUT;
	else if (code == EXIT_NO_INPUT && !log_has_commit)
		holder_code = name_claim_check_free(view.store, gid);
	if (holder_code != EXIT_YES)
		code = holder_code;
	else if (code == EXIT_YES)
		code = store_query_report(span_str(gid), &t->record, c->is_json, out);
	else if (code == EXIT_NO_INPUT && log_has_outcome)
		code = report_last_attempt(c, gid, logged, out);
	else if (code == EXIT_NO_INPUT && may_have_expired)
		code = report_expired(logged, c->is_json, out);
	else if (code == EXIT_NO_INPUT)
		log_error("%s; the name is free, or its record has expired", view.err.text);
	else
		log_error_hint(view.err.text, "%s", view.err.hint);
	store_view_release(&view);
	return code;
}

/*
 * Print the outcome for a name that a log has. If the transaction has a store, ask that store,
 * because the log may lack the decision, or have an attempt that did not get the name.
 */
static enum exit_code report_entry(const struct outcome_config *c, const struct txn_entry *t,
				   const char *gid, struct out *out)
{
	enum exit_code code;
	char *url;

	if (t->description.store.len == 0 || t->is_mixed || txn_entry_is_outcome_unknown(t))
		return report_last_attempt(c, gid, t, out);
	url = mem_copy(t->description.store.data, t->description.store.len);
	code = report_from_store(c, url, gid, t, out);
	mem_free(url);
	return code;
}

static enum exit_code report_from_log(const struct outcome_config *c, const char *gid,
				      struct out *out)
{
	struct log_match match = { .log = NULL };
	struct log_directory directory;
	enum exit_code code = EXIT_YES;
	struct err err;
	int r = log_directory_init_existing(&directory, c->log, &err);

	if (r == 0)
		r = log_directory_find(&directory, gid, LOG_DIRECTORY_ANY, &match, &err);
	if (r == 0 && match.entry == NULL)
		r = err_set(&err, -ENOENT, "%s: no such transaction in %s", gid, directory.dir);
	/* Another host may have used a name that is unknown here, even if this one has no log. */
	if (r < 0 && log_directory_exit_code(r) == EXIT_NO_INPUT)
		code = name_claim_check_free(NULL, gid);
	if (r == 0 && decision_log_is_in_doubt(match.log, match.entry)) {
		report_copied_log(gid);
		code = EXIT_UNKNOWN;
	}
	if (code == EXIT_YES)
		code = r < 0 ? log_directory_fail(r, &err) : report_entry(c, match.entry, gid, out);
	decision_log_close(match.log);
	log_directory_release(&directory);
	return code;
}

static enum exit_code outcome(const void *given, struct opt_operands operands, struct out *out)
{
	const struct outcome_config *c = given;
	const char *gid = operands.items[0];
	enum exit_code code;

	if (!gid_validate(gid) || !store_query_check_source(c->store, c->log))
		return EXIT_USAGE;
	report_set_source(c->log, c->store);
	code = c->store != NULL ? report_from_store(c, c->store, gid, NULL, out)
				: report_from_log(c, gid, out);
	/* A script should need only one status to recognize an abort that is not retryable. */
	return code == EXIT_DEADLINE ? EXIT_NO : code;
}

const struct opt_verb outcome_verb = {
	.name = "outcome",
	.summary = "Print the outcome of a transaction.",
	.page = "tpc-coord-recover",
	.operands = "GID",
	.hint = OPT_HINT_NAME,
	.operands_min = 1,
	.operands_max = 1,
	.options = options,
	.config = &config,
	.run = outcome,
	.example = "tpc-coord outcome release-17\n",
};
