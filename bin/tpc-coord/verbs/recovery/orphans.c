/*
 * tpc-coord orphans: a Nagios plugin that reports stuck transactions, and orphans: transactions
 * that a participant holds prepared, but that belong to no known unfinished transaction.
 *
 * A branch is one participant's part of a transaction. Each prepared branch is classified by its
 * "owner":
 * - OWNER_UNFINISHED: a transaction that has not ended yet;
 * - OWNER_ENDED: a transaction that has ended, after which the branch reappeared;
 * - OWNER_LOST: a transaction whose decision is unknown, or must be left to an operator;
 * - OWNER_FOREIGN: a coordinator that does not use this log directory or store.
 */
#include "base/buf.h"
#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/printable.h"
#include "cli/nagios.h"
#include "core/txn/branch_id.h"
#include "core/txn/plan.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/tpc-coord/log/decision_store.h"
#include "bin/tpc-coord/participant/participant.h"
#include "bin/tpc-coord/recovery/inspect.h"
#include "bin/tpc-coord/verbs/store_query.h"
#include "bin/tpc-coord/verbs/verbs.h"

#include "base/banned.h"

enum {
	NAMES_MAX = 10 /* names shown in the summary line */
};

struct orphans_config {
	uint64_t timeout_ms, older_ms;
	const char *log, *store;
	struct tls_options tls;
	int wants_list;
};

static struct orphans_config config = { .timeout_ms = 5000, .older_ms = 300000 };

static const struct opt options[] = {
	OPT_DURATION("older", 0, orphans_config, older_ms, "TIME", 0, (uint64_t)1 << 40,
		     "report transactions and branches older than this (default: 5m)"),
	OPT_FLAG("list", 0, orphans_config, wants_list,
		 "print each orphaned branch and its participant instead of a summary"),
	OPT_SECONDS("timeout", 't', orphans_config, timeout_ms, "TIME", 1, (uint64_t)1 << 40,
		    "timeout for each participant (default: 5s)"),
	LOG_OPTION(orphans_config),
	STORE_SOURCE_OPTION(orphans_config),
	TLS_OPTIONS(orphans_config, tls),
	{ .name = NULL },
};

struct counts {
	uint64_t older_ms; /* the age from which a transaction or a foreign branch is late */
	size_t late, mixed, orphans, foreign, late_foreign, recent_foreign, unreachable;
	size_t bad_logs; /* missing, unreadable, or with lost records */
	size_t named;
	bool is_store_empty;
	struct buf names;
};

static void add_name(struct counts *c, struct span name)
{
	if (c->named++ < NAMES_MAX) {
		buf_add_str(&c->names, c->names.size == 0 ? ": " : ", ");
		buf_add(&c->names, name);
	} else if (c->named == NAMES_MAX + 1) {
		buf_add_str(&c->names, " ...");
	}
}

/* A start in the future, by the clock of another host, counts as the present. */
static bool is_old(const struct counts *c, uint64_t begun_ms)
{
	uint64_t now_ms = clock_wall_ms();

	return (now_ms > begun_ms ? now_ms - begun_ms : 0) >= c->older_ms;
}

/* Count and name the transactions that are mixed, or are unfinished and older than --older. */
static void count_transactions(const struct inspection *inspection, struct counts *c)
{
	for (size_t i = 0; i < inspection->count; i++) {
		const struct txn_entry *t =
			txn_table_first(decision_log_table(inspection->logs[i].log));

		for (; t != NULL; t = txn_table_next(t)) {
			bool is_late = !t->is_ended && is_old(c, t->description.begun_ms);

			if (t->is_mixed)
				c->mixed++;
			if (is_late)
				c->late++;
			if (is_late || t->is_mixed)
				add_name(c, t->description.gid);
		}
	}
}

enum owner {
	OWNER_UNFINISHED, /* it belongs to an unfinished transaction */
	OWNER_ENDED, /* it reappeared after its transaction ended; recover will resolve it */
	OWNER_LOST, /* it was created from this log directory, but its decision is unknown */
	OWNER_FOREIGN /* it belongs to another log, whose coordinator may be alive or lost */
};

/*
 * Classify a prepared branch by what the logs say about its transaction. The logs were read before
 * the participants were asked, so a branch that the logs lack may simply have begun since then.
 */
static enum owner owner_of(const struct inspection *inspection, struct span id)
{
	const struct inspected_log *log;
	struct branch_origin origin;
	enum branch_verdict verdict;
	struct branch_id branch;

	if (!branch_id_read(id, &branch))
		return OWNER_FOREIGN;
	log = inspection_find_log(inspection, &branch);
	if (log == NULL && !inspection_owns_branch(inspection, &branch))
		return OWNER_FOREIGN; /* its log was not created in this directory */
	if (log == NULL) /* its log has just been created, or is lost */
		return inspection_is_newer(inspection, &branch) ? OWNER_UNFINISHED : OWNER_LOST;
	verdict = decision_log_verdict(log->log, &branch, &origin);
	if (verdict == VERDICT_UNFINISHED)
		return OWNER_UNFINISHED;
	if (verdict == VERDICT_COMMITTED || verdict == VERDICT_ABORTED)
		return OWNER_ENDED;
	if (verdict == VERDICT_UNKNOWN)
		return OWNER_LOST;
	/*
	 * The log has no record of the transaction, so it is either new or lost. It counts as new
	 * if the branch may be from the process that is using the log, whose epoch is at least the
	 * last one in the snapshot. Otherwise, read the log again to find out.
	 */
	if (log->is_used && branch.epoch + 1 >= decision_log_epoch(log->log))
		return OWNER_UNFINISHED;
	return inspection_is_newer(inspection, &branch) ? OWNER_UNFINISHED : OWNER_LOST;
}

static void write_branch(struct span id, struct span address, bool is_foreign, struct out *out)
{
	struct buf shown = BUF_INIT(2 * TXN_PLAN_ADDRESS_BYTES);

	txn_plan_redact_address(address, &shown);
	out_add(out, id);
	out_char(out, '\t');
	out_add(out, buf_span(&shown));
	if (is_foreign)
		out_add(out, SPAN_LITERAL("\tother-log"));
	out_char(out, '\n');
	buf_release(&shown);
}

/*
 * Count a prepared branch by its owner. The key of the node is the branch's ID, and its value is
 * the address. If the branch is a problem, name it in the summary. If recovery will not resolve it,
 * also print it to `list`, which may be NULL.
 */
static void count_branch(const struct tree_node *branch, enum owner owner, struct counts *counts,
			 struct out *list)
{
	struct branch_id id;

	if (owner == OWNER_UNFINISHED)
		return; /* its transaction is counted instead */
	if (owner == OWNER_FOREIGN) {
		counts->foreign++;
		if (!branch_id_read(tree_key(branch), &id))
			return; /* only a valid ID tells its age */
		if (!is_old(counts, id.begun_s * 1000)) {
			counts->recent_foreign++;
			return;
		}
		counts->late_foreign++;
	}
	if (owner == OWNER_LOST)
		counts->orphans++;
	else /* it has reappeared after its transaction ended, or is an old one of another log */
		counts->late++;
	add_name(counts, tree_key(branch));
	if (owner != OWNER_ENDED && list != NULL)
		write_branch(tree_key(branch), span_str(branch->value), owner == OWNER_FOREIGN,
			     list);
}

static void count_branches(const struct inspection *inspection, struct counts *c, struct out *list)
{
	for (struct tree_node *n = tree_first(&inspection->branches); n != NULL; n = tree_next(n))
		count_branch(n, owner_of(inspection, tree_key(n)), c, list);
	c->unreachable = inspection->unreachable.count;
	c->bad_logs = inspection->bad_logs;
}

static void warn_foreign(const struct counts *c)
{
	if (c->late_foreign > 0)
		log_warning_hint(LOG_TEXT("branches of other logs, whose coordinators may still "
					  "commit them: %zu",
					  c->late_foreign),
				 "see BRANCHES OF OTHER LOGS in tpc-coord-recover(1)");
}

static enum nagios state_of(const struct counts *c)
{
	if (c->mixed + c->orphans > 0)
		return NAGIOS_CRITICAL;
	if (c->late > 0)
		return NAGIOS_WARNING;
	if (c->unreachable + c->bad_logs > 0)
		return NAGIOS_UNKNOWN; /* the check is incomplete */
	return NAGIOS_OK;
}

/* Print the plugin's status line with its performance data, and return the Nagios exit status. */
static enum exit_code summarize(const struct counts *c, struct out *out)
{
	enum nagios state = state_of(c);
	struct buf line = BUF_INIT(LIMIT_LOG_LINE_BYTES);

	buf_addf(&line,
		 "TPC %s - %zu late, %zu mixed, %zu branch%s without a transaction, %zu "
		 "participant%s silent",
		 nagios_name(state), c->late, c->mixed, c->orphans, c->orphans == 1 ? "" : "es",
		 c->unreachable, num_plural(c->unreachable));
	buf_add(&line, buf_span(&c->names));
	if (c->bad_logs > 0)
		buf_add_str(&line, "; a log is missing, unreadable or damaged");
	if (c->is_store_empty)
		buf_add_str(&line, "; the store has no retained transactions");
	buf_addf(&line, " | late=%zu mixed=%zu orphans=%zu foreign=%zu silent=%zu\n", c->late,
		 c->mixed, c->orphans, c->foreign, c->unreachable);
	out_add(out, buf_span(&line));
	buf_release(&line);
	return (enum exit_code)state;
}

/* A list lacks the branches of unreachable participants, so it must not pass as complete. */
static enum exit_code list_status(size_t unreachable)
{
	return unreachable > 0 ? (enum exit_code)NAGIOS_UNKNOWN : EXIT_YES;
}

/*
 * Return the exit status of --list for a log directory. It is NAGIOS_UNKNOWN if the list may be
 * incomplete: a damaged log hides its participants, and if the directory is missing, its recent
 * branches pass for those of other logs.
 */
static enum exit_code log_list_status(const struct inspection *inspection, const struct counts *c)
{
	if (inspection->directory == INSPECTED_DIRECTORY_USED && inspection->bad_logs > 0)
		return (enum exit_code)NAGIOS_UNKNOWN;
	if (inspection->directory == INSPECTED_DIRECTORY_MISSING && c->recent_foreign > 0) {
		log_error_hint(LOG_TEXT("unlisted branches that may belong to the missing log: %zu",
					c->recent_foreign),
			       "check --log, or add --older 0s");
		return (enum exit_code)NAGIOS_UNKNOWN;
	}
	return list_status(c->unreachable);
}

static enum exit_code report_unknown(const char *why, struct out *out)
{
	out_add(out, SPAN_LITERAL("TPC UNKNOWN - "));
	out_add(out, span_str(why));
	out_char(out, '\n');
	return (enum exit_code)NAGIOS_UNKNOWN;
}

/* Check the logs, their participants and the given addresses, and print a summary or a list. */
static enum exit_code check_logs(const struct orphans_config *c, struct opt_operands addresses,
				 struct out *out)
{
	struct counts counts = { .older_ms = c->older_ms,
				 .names = BUF_INIT(LIMIT_LOG_LINE_BYTES / 2) };
	enum exit_code code;
	struct inspection inspection;
	struct err err;
	int r = inspect_logs(&inspection, c->log, addresses.items, c->timeout_ms, &err);

	if (r < 0)
		return report_unknown(PRINTABLE_ERR(&err), out);
	/* A missing log hides its participants. Naming their addresses is the remedy for that. */
	if (addresses.items[0] == NULL)
		inspection_count_missing_logs(&inspection);
	count_transactions(&inspection, &counts);
	count_branches(&inspection, &counts, c->wants_list ? out : NULL);
	code = c->wants_list ? log_list_status(&inspection, &counts) : summarize(&counts, out);
	inspection_warn_unreachable(&inspection);
	warn_foreign(&counts);
	buf_release(&counts.names);
	inspection_release(&inspection);
	return code;
}

/* --- The transactions in a store. */

/* Count and name the stored transactions that are mixed, or unfinished and older than --older. */
static void count_stored(const struct store_view *v, struct counts *c)
{
	for (struct tree_node *n = tree_first(&v->transactions); n != NULL; n = tree_next(n)) {
		const struct stored_transaction *t = n->value;
		bool is_mixed = t->record.outcome.is_mixed;

		if (!stored_transaction_is_pending(t))
			continue;
		if (!is_mixed && !is_old(c, t->description.begun_ms))
			continue; /* it may still finish in time */
		c->mixed += is_mixed;
		c->late += !is_mixed;
		add_name(c, t->branch.gid);
	}
}

/* Return the owner of a branch, whose transaction is in the view if its ID is valid. */
static enum owner stored_owner_of(const struct store_view *v, struct span id)
{
	char key[BRANCH_ID_BYTES + 1];
	const struct stored_transaction *t;
	const struct tree_node *node;
	struct branch_id branch;

	if (!branch_id_read(id, &branch))
		return OWNER_FOREIGN;
	branch_id_write_transaction(&branch, key);
	node = tree_find(&v->transactions, span_str(key));
	t = node->value;
	if (t->record.is_unfinished)
		return OWNER_UNFINISHED;
	if (t->record.is_decided)
		return t->record.outcome.is_mixed ? OWNER_LOST : OWNER_ENDED;
	/*
	 * The store has no record. Either that has expired, or the branch belongs to a coordinator
	 * that does not use this store.
	 */
	return branch.expires_s < clock_wall_ms() / 1000 ? OWNER_LOST : OWNER_FOREIGN;
}

/*
 * Count the branches that are prepared both before and after their transactions are read. Any other
 * branch may have been finished normally in between.
 */
static enum exit_code count_stored_branches(const struct orphans_config *c, struct store_view *view,
					    const struct tree *addresses, struct counts *counts,
					    struct out *list)
{
	enum exit_code code = EXIT_YES;
	struct inspection before;

	inspect_participants(&before, addresses, &view->allowed, c->timeout_ms);
	for (struct tree_node *n = tree_first(&before.branches); n != NULL && code == EXIT_YES;
	     n = tree_next(n)) {
		struct stored_transaction *t;
		struct branch_id branch;

		if (branch_id_read(tree_key(n), &branch))
			code = store_view_read(view, &branch, &t);
	}
	counts->unreachable = before.unreachable.count;
	store_view_warn_unreachable(&before);
	if (code == EXIT_YES && before.branches.count > 0) {
		struct inspection after;

		inspect_participants(&after, addresses, &view->allowed, c->timeout_ms);
		for (struct tree_node *n = tree_first(&after.branches); n != NULL; n = tree_next(n))
			if (tree_find(&before.branches, tree_key(n)) != NULL)
				count_branch(n, stored_owner_of(view, tree_key(n)), counts, list);
		if (after.unreachable.count > counts->unreachable)
			counts->unreachable = after.unreachable.count;
		inspection_release(&after);
	}
	inspection_release(&before);
	return code;
}

/* Check the store, its participants and the given addresses, and print a summary or a list. */
static enum exit_code check_store(const struct orphans_config *c, struct opt_operands operands,
				  struct out *out)
{
	struct counts counts = { .older_ms = c->older_ms,
				 .names = BUF_INIT(LIMIT_LOG_LINE_BYTES / 2) };
	struct tree addresses = TREE_INIT;
	struct store_view view;
	enum exit_code code = store_view_open(&view, c->store, c->tls);

	if (code == EXIT_YES)
		code = store_view_read_pending(&view);
	if (code == EXIT_YES)
		code = store_view_add_retained_addresses(&view, &addresses);
	counts.is_store_empty = addresses.count == 0 && view.transactions.count == 0;
	/* Unlike those from the store, addresses on the command line are trusted. */
	for (size_t i = 0; operands.items[i] != NULL; i++) {
		char *address = participant_normalize_address(operands.items[i]);

		(void)tree_add(&addresses, span_str(address));
		allow_list_add(&view.allowed, span_str(address));
		mem_free(address);
	}
	if (code == EXIT_YES) {
		count_stored(&view, &counts);
		store_view_add_addresses(&view, &addresses);
		code = count_stored_branches(c, &view, &addresses, &counts,
					     c->wants_list ? out : NULL);
	}
	if (code != EXIT_YES)
		code = report_unknown(PRINTABLE_ERR(&view.err), out);
	else
		code = c->wants_list ? list_status(counts.unreachable) : summarize(&counts, out);
	warn_foreign(&counts);
	buf_release(&counts.names);
	tree_release(&addresses);
	store_view_release(&view);
	return code;
}

static enum exit_code orphans(const void *given, struct opt_operands addresses, struct out *out)
{
	const struct orphans_config *c = given;

	if (!store_query_check_source(c->store, c->log))
		return EXIT_USAGE;
	return c->store != NULL ? check_store(c, addresses, out) : check_logs(c, addresses, out);
}

const struct opt_verb orphans_verb = {
	.name = "orphans",
	.summary = "Report stuck transactions and orphaned branches (Nagios plugin).",
	.page = "tpc-coord-recover",
	.operands = "[ADDRESS...]",
	.operands_max = 64,
	.options = options,
	.config = &config,
	.run = orphans,
	.example = "tpc-coord orphans --older 10m\n",
};
