/*
 * Removes a permanently lost participant from the decision logs, so that recovery no longer tries
 * to reach it. The removal is refused if a transaction still needs the participant.
 *
 * Each log is first read without a lock, and checked again after it has been locked. A transaction
 * that begins in between therefore keeps its participant.
 */
#include "bin/tpc-coord/recovery/retire_participant.h"

#include "base/mem.h"
#include "core/txn/plan.h"
#include "os/log.h"
#include "bin/tpc-coord/participant/participant.h"
#include "bin/tpc-coord/recovery/inspect.h"

#include "base/banned.h"

/* Return whether an unfinished transaction of the log may need this participant. */
static bool is_needed(struct decision_log *log, struct span address)
{
	const struct txn_entry *t = txn_table_first(decision_log_table(log));

	for (; t != NULL; t = txn_table_next(t)) {
		if (!t->is_ended && t->is_damaged)
			return true; /* its participants are unknown */
		for (uint32_t i = 0; !t->is_ended && i < t->description.count; i++)
			if (span_equal(t->description.parts[i].address, address))
				return true;
	}
	return false;
}

/* Return whether the participant holds a prepared branch of one of the directory's logs. */
static bool has_prepared(const struct inspection *inspection, struct span address)
{
	struct branch_id id;

	for (struct tree_node *n = tree_first(&inspection->branches); n != NULL; n = tree_next(n))
		if (span_equal(span_str(n->value), address) && branch_id_read(tree_key(n), &id) &&
		    (inspection_find_log(inspection, &id) != NULL ||
		     inspection_owns_branch(inspection, &id)))
			return true;
	return false;
}

static enum exit_code write_removal(struct decision_log *log, struct span address)
{
	struct buf body = BUF_INIT(TXN_PLAN_ADDRESS_BYTES + 1);
	struct txn_log_record record = { .kind = TXN_LOG_PARTICIPANT };
	int r;

	if (is_needed(log, address)) {
		log_error_hint(
			"cannot retire the participant: an unfinished transaction may need it",
			"run tpc-coord list with the same --log");
		return EXIT_NO;
	}
	buf_add_char(&body, 0); /* zero capabilities mark a retired participant */
	buf_add(&body, address);
	record.body = buf_span(&body);
	r = decision_log_write_blocking(log, &record);
	buf_release(&body);
	if (r == 0)
		return EXIT_YES;
	log_error("cannot write the log");
	return EXIT_IO;
}

static enum exit_code remove_from(const char *dir, unsigned number, struct span address)
{
	struct log_choice choice = { .number = number, .loop = loop_new() };
	struct decision_log *log = NULL;
	struct log_directory directory;
	enum exit_code code;
	struct err err;
	int r = log_directory_init_existing(&directory, dir, &err);

	if (r == 0)
		r = log_directory_open(&directory, &choice, &log, &err);
	code = r == 0 ? write_removal(log, address) : log_directory_fail(r, &err);
	decision_log_close(log);
	log_directory_release(&directory);
	loop_free(choice.loop);
	return code;
}

/* Retire the participant in every log that has it, and stop at the first failure. */
static enum exit_code remove_from_all(const struct inspection *inspection, const char *dir,
				      struct span address)
{
	enum exit_code code = EXIT_NO_INPUT; /* until a log with the participant is found */

	if (inspection->bad_logs > 0) {
		log_error("cannot retire the participant: an unreadable log may need it");
		return EXIT_MALFORMED;
	}
	if (has_prepared(inspection, address)) {
		log_error_hint("cannot retire the participant: it has prepared branches",
			       "run tpc-coord orphans with the same --log");
		return EXIT_NO;
	}
	for (size_t i = 0; i < inspection->count && (code == EXIT_YES || code == EXIT_NO_INPUT);
	     i++) {
		const struct inspected_log *log = &inspection->logs[i];

		if (txn_table_capabilities(decision_log_table(log->log), address) == 0)
			continue; /* this log does not have the participant */
		if (log->is_used) {
			log_error_hint(LOG_TEXT("cannot retire the participant: log %u is in use",
						log->number),
				       "stop tpc-coord serve, or try again later");
			return EXIT_RETRY;
		}
		code = remove_from(dir, log->number, address);
	}
	if (code == EXIT_NO_INPUT)
		log_error("no log has a participant with this address");
	return code;
}

enum exit_code retire_participant(const char *dir, const char *address, uint64_t timeout_ms)
{
	char *normalized = participant_normalize_address(address);
	enum exit_code code;
	struct inspection inspection;
	struct err err;
	int r = inspect_logs(&inspection, dir, NULL, timeout_ms, &err);

	if (r == 0) {
		code = remove_from_all(&inspection, dir, span_str(normalized));
		inspection_release(&inspection);
	} else {
		code = log_directory_fail(r, &err);
	}
	mem_free(normalized);
	return code;
}
