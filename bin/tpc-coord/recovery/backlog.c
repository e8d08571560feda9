/*
 * Counts, for metrics, the transactions that are in doubt, and those that need an operator because
 * a participant ended contrary to the decision (a "mixed" outcome).
 *
 * The decision logs are read without locking them, so counting never delays a transaction.
 */
#include "bin/tpc-coord/recovery/backlog.h"

#include "bin/tpc-coord/recovery/inspect.h"

#include "base/banned.h"

/* begun_ms is 0 for a transaction whose description is damaged. */
static void add_in_doubt(struct backlog *b, uint64_t begun_ms)
{
	b->in_doubt++;
	if (begun_ms != 0 && (b->oldest_ms == 0 || begun_ms < b->oldest_ms))
		b->oldest_ms = begun_ms;
}

void backlog_add_transaction(struct backlog *b, const struct transaction *t)
{
	if (transaction_is_in_doubt(t))
		add_in_doubt(b, transaction_begun_ms(t));
}

void backlog_add_unrestored(struct backlog *b, const struct session *s)
{
	const struct txn_table *table = decision_log_table(session_coordinator(s)->log);

	for (const struct txn_entry *t = txn_table_first(table); t != NULL; t = txn_table_next(t))
		if (!t->is_ended && session_has_failed_to_restore(s, t))
			add_in_doubt(b, t->description.begun_ms);
}

void backlog_add_mixed(struct backlog *b, struct decision_log *log)
{
	const struct txn_entry *t = txn_table_first(decision_log_table(log));

	for (; t != NULL; t = txn_table_next(t))
		b->mixed += t->is_mixed;
}

void backlog_add_directory(struct backlog *b, const char *dir, const char *store)
{
	struct inspection inspection;

	if (inspect_logs(&inspection, dir, NULL, 0, NULL) < 0)
		return;
	for (size_t i = 0; i < inspection.count; i++) {
		const struct txn_entry *t =
			txn_table_first(decision_log_table(inspection.logs[i].log));

		for (; t != NULL; t = txn_table_next(t)) {
			bool is_counted_in_store =
				store != NULL && span_equal(t->description.store, span_str(store));

			if (!is_counted_in_store)
				b->mixed += t->is_mixed;
			if (t->is_ended)
				continue;
			/*
			 * The transaction is in doubt if no process has its log open, or if the log
			 * has its agent, commit or abort record.
			 */
			if (!inspection.logs[i].is_used || t->last >= TXN_RECORD_AGENT)
				add_in_doubt(b, t->description.begun_ms);
		}
	}
	inspection_release(&inspection);
}
