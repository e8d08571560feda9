/*
 * tpc-coord list: shows unfinished transactions and the reasons they are pending.
 */

#include "base/buf.h"
#include "cli/row.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/tpc-coord/log/pending_note.h"
#include "bin/tpc-coord/recovery/inspect.h"
#include "bin/tpc-coord/verbs/report.h"
#include "bin/tpc-coord/verbs/store_query.h"
#include "bin/tpc-coord/verbs/verbs.h"

#include "base/banned.h"

struct list_config {
	uint64_t timeout_ms;
	const char *log, *store;
	struct tls_options tls;
	int is_json, has_all;
};

static struct list_config config = { .timeout_ms = 2000 };

static const struct opt options[] = {
	OPT_FLAG("all", 0, list_config, has_all,
		 "also list finished transactions whose names are retained"),
	OPT_SECONDS("timeout", 't', list_config, timeout_ms, "TIME", 0, (uint64_t)1 << 40,
		    "timeout for each participant; 0 queries none (default: 2s)"),
	LOG_OPTION(list_config),
	STORE_SOURCE_OPTION(list_config),
	TLS_OPTIONS(list_config, tls),
	OPT_JSON(list_config),
	{ .name = NULL },
};

/* Return the word in the "state" column for a transaction in a log. */
static const char *state_of(const struct txn_entry *t, const struct inspected_log *log)
{
	struct txn restored;

	if (t->is_mixed)
		return "mixed";
	if (t->is_damaged || decision_log_is_in_doubt(log->log, t))
		return "damaged"; /* its description is lost, or its commit may be */
	if (t->is_released)
		return "released"; /* rolled back, and its name is free again */
	if (txn_entry_is_outcome_unknown(t))
		return "unknown";
	if (t->is_ended)
		return t->last == TXN_RECORD_COMMIT ? "committed" : "aborted";
	if (txn_entry_may_have_expired(t, clock_wall_ms()))
		return "unknown";
	if (log->is_used)
		return "running";
	/* Its process is gone, so the state is what recovery will do. */
	if (t->last == TXN_RECORD_COMMIT)
		return "committing";
	if (txn_entry_restore(t, &restored) && restored.state == TXN_DECIDING)
		return "asking"; /* whether the participant that cannot prepare has committed */
	if (t->last == TXN_RECORD_BEGIN && t->description.store.len > 0)
		return "asking"; /* the store, which may have a commit */
	return "aborting";
}

/* Add the participants that hold locks for d. A question mark marks an unreachable one. */
static void add_locks(const struct inspection *inspection, uint64_t coordinator,
		      const struct txn_description *d, struct row *row)
{
	struct buf names = BUF_INIT(TXN_DESCRIPTION_BYTES);

	for (uint32_t i = 0; i < d->count; i++) {
		const struct txn_participant *part = &d->parts[i];
		bool is_unreachable = inspection_is_unreachable(inspection, part->address);

		if (!is_unreachable && !inspection_is_prepared(inspection, coordinator, d, i))
			continue;
		if (names.size > 0)
			buf_add_char(&names, ',');
		buf_add(&names, part->name);
		if (is_unreachable)
			buf_add_char(&names, '?');
	}
	row_optional(row, "locks", buf_span(&names));
	buf_release(&names);
}

/* Print the row of a transaction in a log. */
static void write_txn(const struct inspection *inspection, const struct inspected_log *log,
		      const struct txn_entry *t, bool is_json, struct out *out)
{
	uint64_t now_ms = clock_wall_ms(), begun_ms = t->description.begun_ms;
	struct buf reason = BUF_INIT(PENDING_NOTE_BYTES);
	struct row row;

	row_open(&row, out, is_json ? ROW_JSON : ROW_TABLE);
	if (t->is_damaged)
		row_nothing(&row, "gid");
	else
		row_text(&row, "gid", t->description.gid);
	row_text(&row, "state", span_str(state_of(t, log)));
	row_number(&row, "age_s", now_ms > begun_ms ? (now_ms - begun_ms) / 1000 : 0);
	if (t->is_ended)
		row_nothing(&row, "locks");
	else
		add_locks(inspection, log->coordinator, &t->description, &row);
	/*
	 * Show the time until the recovery service's next pass, if there is such a service (next_ms
	 * is not 0) and it will handle this transaction.
	 */
	if (inspection->next_ms == 0 || t->is_ended || log->is_used)
		row_nothing(&row, "next_s");
	else
		row_number(&row, "next_s",
			   inspection->next_ms > now_ms ? (inspection->next_ms - now_ms) / 1000
							: 0);
	inspection_reason(inspection, log, t, &reason);
	row_optional(&row, "reason", buf_span(&reason));
	row_close(&row);
	buf_release(&reason);
}

struct list_context {
	const struct inspection *inspection;
	const struct inspected_log *log; /* without --store */
	const struct store_view *view; /* with --store */
	bool is_json;
	struct out *out;
	struct tree released; /* with --store: the IDs of attempts that released their names */
};

static void write_archived(void *arg, const struct txn_entry *t)
{
	const struct list_context *l = arg;

	write_txn(l->inspection, l->log, t, l->is_json, l->out);
}

/* List the unfinished and mixed transactions of all logs, and with --all also the finished ones. */
static enum exit_code list_logs(const struct list_config *c, struct out *out)
{
	size_t awaiting_recovery = 0;
	struct inspection inspection;
	struct err err;
	int r = inspect_logs(&inspection, c->log, NULL, c->timeout_ms, &err);
	enum exit_code code;

	if (r < 0)
		return log_directory_fail(r, &err);
	for (size_t i = 0; i < inspection.count; i++) {
		const struct inspected_log *log = &inspection.logs[i];
		const struct txn_entry *t = txn_table_first(decision_log_table(log->log));
		struct list_context listing = { .inspection = &inspection,
						.log = log,
						.is_json = c->is_json,
						.out = out,
						.released = TREE_INIT };

		if (c->has_all &&
		    decision_log_scan_archive(log->log, write_archived, &listing) > 0) {
			log_error_hint(LOG_TEXT("the archive of log %u is damaged", log->number),
				       DECISION_LOG_DAMAGE_HINT);
			inspection.bad_logs++;
		}
		for (; t != NULL; t = txn_table_next(t)) {
			if (t->is_ended && !t->is_mixed && !c->has_all)
				continue;
			/* No process has its log open, so only recovery can finish it. */
			if (!t->is_ended && !log->is_used)
				awaiting_recovery++;
			write_txn(&inspection, log, t, c->is_json, out);
		}
	}
	if (awaiting_recovery > 0 && inspection.next_ms == 0) /* no pass is scheduled */
		log_warning_hint("no recovery service is running",
				 "run tpc-coord recover --every 10s%s as a service",
				 REPORT_SOURCE(c->log, NULL));
	code = inspection.bad_logs > 0 ? EXIT_MALFORMED : EXIT_YES;
	inspection_release(&inspection);
	return code;
}

/* --- The transactions in a store. */

static const char *stored_state_of(const struct stored_transaction *t)
{
	const struct decision_record *r = &t->record;

	if (t->description.count == 0)
		return "damaged";
	if (r->outcome.is_mixed)
		return "mixed";
	if (r->is_decided)
		return r->outcome.is_commit ? "committing" : "aborting";
	return t->description.takeover_ms > clock_wall_ms() ? "running" : "overdue";
}

static void write_stored(const struct list_context *l, const struct stored_transaction *t)
{
	uint64_t now_ms = clock_wall_ms(), begun_ms = t->description.begun_ms;
	struct row row;

	row_open(&row, l->out, l->is_json ? ROW_JSON : ROW_TABLE);
	row_text(&row, "gid", t->branch.gid);
	row_text(&row, "state", span_str(stored_state_of(t)));
	if (t->description.count == 0) /* its description is unreadable */
		row_nothing(&row, "age_s");
	else
		row_number(&row, "age_s", now_ms > begun_ms ? (now_ms - begun_ms) / 1000 : 0);
	add_locks(l->inspection, t->branch.coordinator, &t->description, &row);
	row_nothing(&row, "next_s");
	row_optional(&row, "reason", buf_span(&t->record.reason));
	row_close(&row);
}

static void add_released(void *arg, struct span id, struct span value)
{
	(void)value;
	(void)tree_add(arg, id);
}

/*
 * Print the row of a finished transaction, of which the store retains only the ID and the decision.
 */
static void write_finished(void *arg, struct span id, struct span decision)
{
	const struct list_context *l = arg;
	const struct tree_node *node = tree_find(&l->view->transactions, id);
	/* An aborted transaction whose name is free again is shown as "released". */
	const char *abort_state = tree_find(&l->released, id) != NULL ? "released" : "aborted";
	struct branch_id branch;
	struct row row;

	/* A transaction is listed under the ID of its first branch. */
	if (!branch_id_read(id, &branch) || branch.number != 0) {
		log_warning("%.*s is corrupt or was written by another version", (int)id.len,
			    id.data);
		return;
	}
	if (node != NULL && stored_transaction_is_pending(node->value))
		return; /* write_stored prints it, with more details */
	row_open(&row, l->out, l->is_json ? ROW_JSON : ROW_TABLE);
	row_text(&row, "gid", branch.gid);
	row_text(&row, "state", span_str(decision_is_commit(decision) ? "committed" : abort_state));
	row_nothing(&row, "age_s");
	row_nothing(&row, "locks");
	row_nothing(&row, "next_s");
	row_nothing(&row, "reason");
	row_close(&row);
}

/* List the pending transactions of a store, and with --all first the finished ones. */
static enum exit_code write_view(const struct list_config *c, struct store_view *v, struct out *out)
{
	struct inspection inspection;
	struct list_context listing = {
		.inspection = &inspection, .view = v, .is_json = c->is_json, .out = out
	};
	enum store_result result = STORE_DONE;
	struct tree addresses = TREE_INIT;

	store_view_add_addresses(v, &addresses);
	inspect_participants(&inspection, &addresses, &v->allowed, c->timeout_ms);
	inspection_warn_unreachable(&inspection);
	tree_init(&listing.released);
	if (c->has_all)
		result = decision_list_released(v->store, add_released, &listing.released, &v->err);
	if (c->has_all && result == STORE_DONE)
		result = decision_list_decided(v->store, write_finished, &listing, &v->err);
	for (struct tree_node *n = tree_first(&v->transactions); n != NULL; n = tree_next(n))
		if (stored_transaction_is_pending(n->value))
			write_stored(&listing, n->value);
	inspection_release(&inspection);
	tree_release(&addresses);
	tree_release(&listing.released);
	return store_view_status(v, result);
}

static enum exit_code list_store(const struct list_config *c, struct out *out)
{
	struct store_view view;
	enum exit_code code = store_view_open(&view, c->store, c->tls);

	if (code == EXIT_YES)
		code = store_view_read_pending(&view);
	if (code == EXIT_YES)
		code = write_view(c, &view, out);
	if (code != EXIT_YES)
		log_failure(&view.err);
	store_view_release(&view);
	return code;
}

static enum exit_code list(const void *given, struct opt_operands operands, struct out *out)
{
	const struct list_config *c = given;

	(void)operands;
	if (!store_query_check_source(c->store, c->log))
		return EXIT_USAGE;
	return c->store != NULL ? list_store(c, out) : list_logs(c, out);
}

const struct opt_verb list_verb = {
	.name = "list",
	.summary = "List unfinished transactions and the reasons they are pending.",
	.page = "tpc-coord-recover",
	.operands = "",
	.options = options,
	.config = &config,
	.run = list,
	.example = "tpc-coord list --all\n",
};
