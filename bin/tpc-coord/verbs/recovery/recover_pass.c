/*
 * Runs one round of recovery for `tpc-coord recover`, and prints and counts the transactions that
 * the round has handled. The recovery itself is in recovery/resolve_in_doubt.c.
 */
#include "bin/tpc-coord/verbs/recovery/recover_pass.h"

#include <string.h>

#include "base/mem.h"
#include "client/open/store_open.h"
#include "os/log.h"
#include "bin/tpc-coord/log/log_directory.h"
#include "bin/tpc-coord/participant/allow_list.h"
#include "bin/tpc-coord/verbs/name_claim.h"
#include "bin/tpc-coord/verbs/report.h"
#include "bin/tpc-coord/verbs/store_query.h"

#include "base/banned.h"

enum {
	FREED_NAMES_BYTES = 64 << 20
};

/* After a rollback, report instead what another host has done with the name, if one has used it. */
static bool report_other_holder(const struct recover_pass *pass, const struct transaction *t,
				enum exit_code *code_out)
{
	struct store_query_name query = { .tls = pass->config->tls,
					  .gid = transaction_gid(t),
					  .own_id = transaction_id(t),
					  .is_json = pass->config->is_json };
	struct span store = transaction_description(t)->store;
	bool is_reported;
	char *url;

	if (transaction_outcome(t) != TRANSACTION_ABORTED || !transaction_has_log(t) ||
	    !transaction_may_have_lost_name(t))
		return false;
	query.url = url = mem_copy(store.data, store.len);
	is_reported = store_query_report_other_holder(&query, pass->out, code_out);
	mem_free(url);
	return is_reported;
}

/*
 * Print and count a transaction that the pass has tried to recover. An abort is a successful
 * recovery, so only mixed and unknown outcomes affect the status.
 */
static enum exit_code report(void *arg, const struct transaction *t)
{
	struct recover_pass *pass = arg;
	enum exit_code code;

	pass->recovered[transaction_outcome(t)] += transaction_is_ended(t);
	if (transaction_releases_name(t) && transaction_has_log(t))
		buf_addf(&pass->freed_names, "%s ", transaction_gid(t));
	if (report_other_holder(pass, t, &code))
		return code;
	/* An interrupted pass has no evidence that a pending participant is lost. */
	code = pass->state.is_interrupted ? report_transaction(t, pass->config->is_json, pass->out)
					  : report_recovered(t, pass->config->is_json, pass->out);
	if (transaction_outcome(t) == TRANSACTION_COMMITTED)
		return EXIT_YES; /* the pass gives EXIT_RETRY if participants are pending */
	return code == EXIT_MIXED || code == EXIT_UNKNOWN ? code : EXIT_YES;
}

static enum exit_code report_lost(void *arg, const struct txn_entry *t)
{
	struct recover_pass *pass = arg;

	return report_logged(t, pass->config->is_json, pass->out);
}

static void withdraw_claims(const struct recover_pass *pass)
{
	struct span rest = buf_span(&pass->freed_names), name;

	while (span_word(&rest, &name)) {
		char *gid = mem_copy(name.data, name.len);

		name_claim_withdraw(pass->directory->dir, gid);
		mem_free(gid);
	}
}

/*
 * Set pass->store. If the configuration is unusable, log why, and leave only the logs to recover.
 */
static enum exit_code choose_store(struct recover_pass *pass)
{
	const char *url = pass->config->store;
	struct err err;
	int r = 0;

	mem_free(pass->store);
	pass->store = url == NULL ? NULL : mem_copy(url, strlen(url));
	if (url == NULL && allow_list_is_configured())
		r = name_claim_find_store(&pass->store, &err);
	if (r == 0)
		return EXIT_YES;
	log_failure(&err);
	return store_open_exit(r);
}

enum exit_code recover_run_pass(struct recover_pass *pass)
{
	const struct recover_config *c = pass->config;
	const enum exit_code choice_code = choose_store(pass);
	enum exit_code code;

	report_set_source(c->log, pass->store);
	buf_init(&pass->freed_names, FREED_NAMES_BYTES);
	code = resolve_in_doubt(
		&(struct resolve_in_doubt_options){ .directory = pass->directory,
						    .store = pass->store,
						    .tls = c->tls,
						    .timeout_ms = c->timeout_ms,
						    .is_unattended = c->every_ms != 0,
						    .stop_fd = pass->stop_fd,
						    .report = report,
						    .report_lost = report_lost,
						    .arg = pass },
		&pass->state);
	withdraw_claims(pass);
	buf_release(&pass->freed_names);
	return exit_worse(code, choice_code);
}
