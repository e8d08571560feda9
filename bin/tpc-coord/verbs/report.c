/*
 * Prints the result of a transaction with its reason and hints, and chooses the exit status.
 *
 * A result may come from a transaction of this process, from `tpc-coord serve`, or from a decision
 * log. Every result is converted to a struct txn_reply first, so that the output and the exit
 * status are the same in all three cases.
 */
#include "bin/tpc-coord/verbs/report.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/shell_quote.h"
#include "cli/row.h"
#include "os/log.h"
#include "bin/tpc-coord/participant/participant.h"
#include "bin/tpc-coord/verbs/diagnostics.h"

#include "base/banned.h"

static const char *source_log, *source_store; /* see report_set_source */

/* A reply may come from another process, so its outcome is validated. */
static enum transaction_outcome outcome_in(const struct txn_reply *r)
{
	return r->outcome <= TRANSACTION_UNKNOWN ? (enum transaction_outcome)r->outcome
						 : TRANSACTION_UNKNOWN;
}

/*
 * Return the exit status for the outcome in a reply. r->pending names the participants that have
 * not applied the outcome yet, and r->is_late means that the deadline caused the abort.
 */
enum exit_code report_status(const struct txn_reply *r)
{
	switch (outcome_in(r)) {
	case TRANSACTION_COMMITTED:
		return r->pending.len > 0 ? EXIT_UNKNOWN : EXIT_YES;
	case TRANSACTION_ABORTED:
		if (r->has_passed) /* a successful dry run */
			return r->pending.len > 0 ? EXIT_RETRY : EXIT_YES;
		if (r->is_retryable)
			return EXIT_RETRY;
		return r->is_late ? EXIT_DEADLINE : EXIT_NO;
	case TRANSACTION_MIXED:
		return EXIT_MIXED;
	case TRANSACTION_OPEN:
		return EXIT_UNKNOWN;
	case TRANSACTION_UNKNOWN: /* recovery can settle it, unless its decision has expired */
		return r->mixed.len > 0 ? EXIT_MIXED : EXIT_UNKNOWN;
	}
	return EXIT_UNKNOWN;
}

enum exit_code report_decision_status(struct span gid, const struct txn_reply *r, bool is_commit)
{
	if (r->outcome == (is_commit ? TRANSACTION_ABORTED : TRANSACTION_COMMITTED)) {
		log_error("%.*s: the transaction is already %s", (int)gid.len, gid.data,
			  transaction_outcome_names[r->outcome]);
		return EXIT_NO;
	}
	if (r->outcome == TRANSACTION_ABORTED)
		return r->pending.len > 0 ? EXIT_RETRY : EXIT_YES;
	return report_status(r);
}

void report_set_source(const char *log, const char *store)
{
	source_log = log;
	source_store = store;
}

/* Append --log and --store, unless they are NULL, in a form that works in any directory. */
static void add_source(struct buf *command, const char *log, const char *store)
{
	char path[PATH_MAX];

	if (log != NULL) {
		buf_add_str(command, " --log ");
		if (log[0] != '/' && getcwd(path, sizeof(path)) != NULL)
			buf_addf(command, "%s/", HINT_WORD(path));
		buf_add_str(command, HINT_WORD(log));
	}
	if (store != NULL)
		buf_addf(command, " --store %s", HINT_WORD(store));
}

const char *report_format_source(char text[static REPORT_SOURCE_BYTES], const char *log,
				 const char *store)
{
	struct buf options = BUF_INIT(REPORT_SOURCE_BYTES);

	add_source(&options, log, store);
	(void)snprintf(text, REPORT_SOURCE_BYTES, "%s", options.size > 0 ? options.data : "");
	buf_release(&options);
	return text;
}

/* Return what is left for recovery to do, or NULL. */
static const char *describe_unfinished(const struct txn_reply *r)
{
	if (r->outcome == TRANSACTION_OPEN)
		return "the outcome is still in doubt";
	if (r->pending.len > 0 && r->outcome == TRANSACTION_COMMITTED)
		return "the commit is unfinished: not every participant has applied it";
	if (r->pending.len > 0 && r->outcome == TRANSACTION_ABORTED)
		return "the rollback is unfinished";
	return NULL;
}

static void suggest_recovery(struct span gid, const char *problem)
{
	struct buf command = BUF_INIT(4 * HINT_WORD_BYTES);

	buf_add_str(&command, "tpc-coord recover");
	add_source(&command, source_log, source_store);
	log_error_hint(LOG_TEXT("%.*s: %s", (int)gid.len, gid.data, problem), "run %s",
		       command.data);
	buf_release(&command);
}

/* Return whether one of these participants, whose names are separated by commas, is a directory. */
static bool includes_directory(const struct transaction *t, struct span names)
{
	struct span name;

	while (names.len > 0 && span_cut(&names, ',', &name))
		if (participant_is_directory(transaction_address(t, name)))
			return true;
	return false;
}

/*
 * Log that recovery could not finish a transaction, with the command for the case that a
 * participant is permanently lost: resolve if the transaction is undecided, and otherwise forget.
 */
static void suggest_repair(const struct transaction *t, struct span pending, const char *problem)
{
	struct buf command = BUF_INIT(4 * HINT_WORD_BYTES);
	bool is_undecided = transaction_outcome(t) == TRANSACTION_OPEN;
	bool has_log = transaction_has_log(t); /* false if it was taken over from a store */

	/*
	 * Forgetting releases no locks, so the commit must first be finished in any directory that
	 * has replaced a lost one.
	 */
	if (transaction_outcome(t) == TRANSACTION_COMMITTED && includes_directory(t, pending))
		buf_addf(&command,
			 "resolve --reason TEXT --at file:DIR BRANCH commit on the host of any "
			 "copy of a lost directory, to apply the changes and unlock the files "
			 "(BRANCH is the ID that ends in .%s in the output of tpc-coord file-hook "
			 "DIR list), and then run tpc-coord ",
			 transaction_gid(t));
	buf_add_str(&command, is_undecided ? "resolve --reason TEXT" : "forget --unfinished");
	add_source(&command, has_log ? source_log : NULL, has_log ? NULL : source_store);
	log_error_hint(
		LOG_TEXT("%s: %s", transaction_gid(t), problem),
		"try again later, or if a participant is permanently lost, and you accept that "
		"its data may differ from the others', run tpc-coord %s %s%s",
		command.data, HINT_OPERAND(transaction_gid(t)),
		is_undecided ? " commit (or abort)" : "");
	buf_release(&command);
}

void report_reason(struct span gid, const struct txn_reply *reply)
{
	struct buf text = BUF_INIT(TXN_REPLY_BYTES + DIAGNOSTICS_TEXT_BYTES);
	struct span hint = reply->failure.hint;

	/* Prefer a participant's detailed failure to the general reason. */
	if (reply->failure.participant.len > 0)
		diagnostics_format(&reply->failure, &text);
	else
		buf_add(&text, reply->why);
	if (reply->is_late && text.size > 0 && hint.len == 0)
		hint = SPAN_LITERAL("allow more time with --timeout (default: 30s)");
	/* Without a reason, as for an outcome from the log, this reads "GID: aborted earlier". */
	diagnostics_log_error(LOG_TEXT("%.*s: %s%s%s", (int)gid.len, gid.data,
				       transaction_outcome_names[outcome_in(reply)],
				       text.size > 0 ? ": " : " earlier",
				       text.size > 0 ? text.data : ""),
			      hint);
	buf_release(&text);
}

static void add_failure(struct row *row, const struct txn_reply *r)
{
	const struct txn_failure *f = &r->failure;

	row_boolean(row, "retryable", r->is_retryable);
	row_optional(row, "participant", f->participant);
	row_optional(row, "file", f->file);
	row_nonzero(row, "line", f->line);
	row_optional(row, "message", f->participant.len > 0 ? f->message : r->why);
	row_optional(row, "sqlstate", f->sqlstate);
	row_optional(row, "detail", f->detail);
	row_optional(row, "hint", f->hint);
}

/* Return whether the store no longer has the decision; r->mixed then names whom to check. */
static bool has_lost_decision(const struct txn_reply *r)
{
	return r->outcome == TRANSACTION_UNKNOWN && r->mixed.len > 0;
}

/* Warn about whatever keeps a transaction from finishing, if anything does. */
static void warn_about_obstacle(struct span gid, const struct txn_reply *reply)
{
	int gid_len = (int)gid.len;

	if (reply->failures.len > 0) {
		/* Participants are pending, or have a heuristic outcome. */
		log_warning("%.*s: %.*s", gid_len, gid.data, (int)reply->failures.len,
			    reply->failures.data);
	} else if (reply->outcome == TRANSACTION_OPEN && reply->why.len > 0) {
		/* The log or the store has failed. */
		diagnostics_log_warning(LOG_TEXT("%.*s: %.*s", gid_len, gid.data,
						 (int)reply->why.len, reply->why.data),
					reply->failure.hint);
	}
}

/*
 * Log the messages that accompany a result line: what keeps the transaction from finishing, and why
 * it was aborted, or has a mixed or unknown outcome.
 */
static void explain(struct span gid, const struct txn_reply *reply)
{
	int gid_len = (int)gid.len;

	warn_about_obstacle(gid, reply);
	if (reply->outcome == TRANSACTION_MIXED && reply->failure.participant.len > 0)
		report_reason(gid, reply); /* why it was aborted */
	if (reply->outcome == TRANSACTION_MIXED)
		log_error("%.*s: heuristic outcome: these participants did not follow the "
			  "decision, or cannot tell: %.*s",
			  gid_len, gid.data, (int)reply->mixed.len, reply->mixed.data);
	else if (has_lost_decision(reply) && reply->pending.len > 0)
		log_error_hint(
			LOG_TEXT("%.*s: the transaction may have committed: its decision has "
				 "expired from the store",
				 gid_len, gid.data),
			"check the data of %.*s, and then run tpc-coord forget --unfinished%s %s",
			(int)reply->mixed.len, reply->mixed.data, REPORT_SOURCE(source_log, NULL),
			HINT_OPERAND(LOG_TEXT("%.*s", gid_len, gid.data)));
	else if (has_lost_decision(reply)) /* none is pending after `tpc-coord forget` */
		log_error_hint(
			LOG_TEXT("%.*s: the transaction may have committed: it was forgotten "
				 "when its store had no decision",
				 gid_len, gid.data),
			"check the data of these participants: %.*s", (int)reply->mixed.len,
			reply->mixed.data);
	else if (reply->outcome != TRANSACTION_OPEN && reply->why.len > 0 && !reply->has_passed)
		report_reason(gid, reply); /* a dry run that has passed needs no reason */
}

/* Print the name, the outcome, the pending participants and, in JSON, the failure. */
static void print_line(struct span gid, const struct txn_reply *reply, bool is_json,
		       struct out *out)
{
	enum transaction_outcome outcome = outcome_in(reply);
	struct buf pending = BUF_INIT(2 * TXN_REPLY_BYTES);
	struct row row;

	/* Without JSON keys, the list of participants needs a label. */
	buf_add_str(&pending, is_json ? "" : "pending:");
	buf_add(&pending, reply->pending);
	row_open(&row, out, is_json ? ROW_JSON : ROW_TSV);
	row_text(&row, "gid", gid);
	row_text(&row, "outcome",
		 span_str(reply->has_passed ? "dry-run" : transaction_outcome_names[outcome]));
	if (reply->pending.len > 0)
		row_text(&row, "pending", buf_span(&pending));
	else
		row_nothing(&row, "pending");
	/* A dry run that has passed also ends in an abort, but has no failure. */
	if (is_json && outcome == TRANSACTION_ABORTED && !reply->has_passed)
		add_failure(&row, reply);
	row_close(&row);
	buf_release(&pending);
}

enum exit_code report_reply(struct span gid, const struct txn_reply *r, bool is_json,
			    struct out *out)
{
	print_line(gid, r, is_json, out);
	explain(gid, r);
	if (describe_unfinished(r) != NULL)
		suggest_recovery(gid, describe_unfinished(r));
	return report_status(r);
}

enum exit_code report_end(enum exit_code code, struct out *out)
{
	if (code != EXIT_YES || out_finish(out) == 0)
		return code;
	log_warning("the transaction is committed, but its result line cannot be written");
	out_open(out, STDOUT_FILENO); /* clears the write error */
	return code;
}

enum exit_code report_transaction(const struct transaction *t, bool is_json, struct out *out)
{
	struct arena texts = ARENA_INIT;
	struct txn_reply reply;
	enum exit_code code;

	reply_collect(t, &reply, &texts);
	code = report_reply(span_str(transaction_gid(t)), &reply, is_json, out);
	arena_release(&texts);
	return code;
}

void report_copied_log(const char *gid)
{
	log_error_hint(LOG_TEXT("%s: the transaction may have committed: its log is a copy", gid),
		       "check the participants' data, and decide with tpc-coord resolve; %s",
		       DECISION_LOG_DAMAGE_HINT);
}

enum exit_code report_recovered(const struct transaction *t, bool is_json, struct out *out)
{
	struct span gid = span_str(transaction_gid(t));
	struct arena texts = ARENA_INIT;
	struct txn_reply reply;
	enum exit_code code;

	reply_collect(t, &reply, &texts);
	print_line(gid, &reply, is_json, out);
	explain(gid, &reply);
	code = report_status(&reply);
	if (transaction_may_lack_commit(t)) {
		report_copied_log(transaction_gid(t));
		code = EXIT_MALFORMED;
	} else if (describe_unfinished(&reply) != NULL && !transaction_is_stopped_by_loss(t)) {
		/* After a loss, explain() has already given the store's hint. */
		suggest_repair(t, reply.pending, describe_unfinished(&reply));
	}
	arena_release(&texts);
	return code;
}

enum exit_code report_expired(const struct txn_entry *t, bool is_json, struct out *out)
{
	struct buf names = BUF_INIT(TXN_REPLY_BYTES);
	struct txn_reply reply;
	enum exit_code code;

	reply_collect_logged(t, &reply, &names);
	reply_mark_expired(&reply);
	code = report_reply(t->description.gid, &reply, is_json, out);
	buf_release(&names);
	return code;
}

enum exit_code report_logged(const struct txn_entry *t, bool is_json, struct out *out)
{
	struct buf names = BUF_INIT(TXN_REPLY_BYTES);
	struct txn_reply reply;
	enum exit_code code;

	reply_collect_logged(t, &reply, &names);
	code = report_reply(t->description.gid, &reply, is_json, out);
	buf_release(&names);
	return code;
}
