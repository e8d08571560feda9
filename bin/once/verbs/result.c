/*
 * Reports the result of `once KEY`: it replays the stored output of a command that has already run,
 * or explains why the call was refused or interrupted. The progress of a script's steps is reported
 * by display.c instead.
 */
#include "bin/once/verbs/result.h"

#include <unistd.h>

#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/relay/held_output.h"
#include "bin/once/call/calendar.h"
#include "bin/once/record/assumption.h"
#include "bin/once/record/run_store.h"
#include "bin/once/verbs/common.h"
#include "bin/once/verbs/hint.h"

#include "base/banned.h"

/* --- Replaying. */

/* Return whether a result lacks standard output that this caller may be using as data. */
static bool lacks_needed_output(const struct request_record *r)
{
	return r->state == REQUEST_DONE && (r->cut & REQUEST_OUT_CUT) != 0 && !output_is_log();
}

/* Say that the result is a replay, so that the user does not mistake it for a new run. */
static void report_replay(const struct once_run *run)
{
	const struct request_record *r = &run->record;
	struct buf expiry = BUF_INIT(LIMIT_NAME_BYTES);
	char age[NUM_TEXT_BYTES];

	calendar_age(r->time_s * 1000, age);
	buf_add_str(&expiry, r->until_s == 0 ? "until deleted" : "until ");
	if (r->until_s != 0)
		calendar_add_time(r->until_s, &expiry);
	if (r->has_steps && r->code != 0)
		log_error("%s: nothing ran: finished with status %u, %s ago on %.*s", run->key,
			  (unsigned)r->code, age, once_host_length(r->where), r->where);
	else if (r->has_steps)
		log_error("%s: nothing ran: finished %s ago on %.*s", run->key, age,
			  once_host_length(r->where), r->where);
	else
		log_error("%s: not run again: replayed the result from %s ago (%s), kept %s",
			  run->key, age, r->where, expiry.data);
	buf_release(&expiry);
}

static bool is_truncated(const struct once_call *call)
{
	return (call->result == ONCE_REPLAYED || call->is_confirmed) && call->run.record.cut != 0 &&
	       !call->run.record.has_steps;
}

/*
 * Report that the output of a command that has run is lost, and return the exit status. The hint
 * suggests no change of the command: the key would refuse it, or the work would be repeated.
 */
static enum exit_code report_lost_data(const struct once_call *call)
{
	log_error_hint(LOG_TEXT("%s: the command has already run, and the stored output is %s",
				call->run.key,
				call->run.record.out.size == 0 ? "missing" : RESULT_LOSS),
		       "%sits output is lost; if you do not need the output, add >&2, or "
		       "2>&1 after a log file",
		       call->code == 0 ? "the work is done, but " : "");
	return call->code == 0 ? EXIT_IO : (enum exit_code)call->code;
}

/* A user who watches old output appear would believe that the command is running. */
static bool is_shown_on_terminal(const struct request_record *r)
{
	return (r->out.size > 0 && isatty(STDOUT_FILENO)) ||
	       (r->err.size > 0 && isatty(STDERR_FILENO));
}

/* Return whether a replay shows incomplete output anywhere but in /dev/null. */
static bool shows_cut_output(const struct request_record *r, bool is_silenced)
{
	struct stat st;

	if ((r->cut & REQUEST_ERR_CUT) != 0 && r->err.size > 0 && !is_silenced)
		return true;
	return (r->cut & REQUEST_OUT_CUT) != 0 && r->out.size > 0 &&
	       fd_stat(STDOUT_FILENO, &st) == 0 && (!S_ISCHR(st.st_mode) || isatty(STDOUT_FILENO));
}

/* Replay the stored output, and return the stored exit status. */
static enum exit_code replay(struct once_call *call, struct out *out)
{
	const struct request_record *r = &call->run.record;
	const bool is_silenced = call->is_silent && r->code == 0;
	const bool is_lost = is_truncated(call) && lacks_needed_output(r);

	call->code = (unsigned)r->code;
	if (is_silenced && output_is_log())
		return EXIT_YES;
	if (!is_lost)
		out_add(out, buf_span(&r->out));
	if (!is_silenced && !once_forward_errors(buf_span(&r->err)))
		return EXIT_IO;
	/*
	 * Announce the replay despite --quiet if a user watches old output on a terminal, or if the
	 * caller expects data from a script with steps, whose own output is never stored.
	 */
	if (!call->is_quiet || is_shown_on_terminal(r) ||
	    (r->has_steps && lacks_needed_output(r) && !output_is_appended()))
		report_replay(&call->run);
	if (is_lost)
		return report_lost_data(call);
	if (shows_cut_output(r, is_silenced))
		log_warning("%s: the stored output is " RESULT_LOSS, call->run.key);
	return (enum exit_code)call->code;
}

/* --- Refusals. */

static void format_age(const struct request_record *r, char age[static NUM_TEXT_BYTES])
{
	uint64_t now_s = clock_wall_ms() / 1000;

	num_format_time((now_s - num_min(r->time_s, now_s)) * 1000, age);
}

static const char *crash_remark(const struct request_record *r)
{
	if (r->state == REQUEST_CRASHED)
		return ", and that run crashed";
	return r->follows_crash ? ", and an earlier run crashed" : "";
}

static enum exit_code refuse_changed_input(struct once_call *call)
{
	const struct request_record *r = &call->run.record;
	char age[NUM_TEXT_BYTES];

	format_age(r, age);
	if (call->conflict.is_stream) {
		log_error_hint(
			LOG_TEXT("%s: the command has already run with other input from a pipe or "
				 "here-document (%s, %s ago)",
				 call->run.key, r->where, age),
			"move a producer into -c, as in -c 'PRODUCER | COMMAND', so that its "
			"failure counts; if the command needs no input, add </dev/null; only to "
			"keep the first result, add --diverge STDIN=; to run the command again, "
			"also with -c, choose another key, or first run: %s",
			hint_for_verb(&call->run, "forget", RUNBOOK_SCRIPT));
		return EXIT_KEY_REUSED;
	}
	if (call->conflict.lacked_file) {
		log_error_hint(
			LOG_TEXT(
				"%s: the command ran without a file as standard input (%s, %s ago)",
				call->run.key, r->where, age),
			"if it needs no input, add </dev/null; only if the work is the same, "
			"add --diverge STDIN=; to run it with this file, choose another key, or "
			"first run: %s",
			hint_for_verb(&call->run, "forget", RUNBOOK_SCRIPT));
		return EXIT_KEY_REUSED;
	}
	log_error_hint(
		LOG_TEXT("%s: key was used with %s as standard input (%s, %s ago)%s", call->run.key,
			 call->conflict.has_several_values ? "several files" : "a different file",
			 r->where, age, crash_remark(r)),
		"for other work, choose another key; if the command needs no input, add "
		"</dev/null; only if the work is the same, add "
		"--diverge STDIN=");
	return EXIT_KEY_REUSED;
}

/* Explain that a variable of the command differs from the key's earlier attempts. */
static enum exit_code refuse_changed_variable(struct once_call *call)
{
	const struct request_record *r = &call->run.record;
	const char *name = arena_copy(&call->run.texts, call->conflict.name);
	bool has_several = call->conflict.has_several_values;
	char age[NUM_TEXT_BYTES];

	format_age(r, age);
	log_error_hint(LOG_TEXT("%s: key was used with %s of $%s (%s, %s ago)%s", call->run.key,
				has_several ? "several values" : "a different value", name,
				r->where, age, crash_remark(r)),
		       "for other work, such as another target, choose another key; for the same "
		       "work, %sadd --diverge %s=",
		       has_several ? "" : "restore the value or, if the change is harmless, ",
		       name);
	return EXIT_KEY_REUSED;
}

/* Return the hint for a key that belongs to another command. */
static const char *reuse_hint(struct once_call *call)
{
	const struct request_record *r = &call->run.record;

	if (r->has_steps)
		return "to resume the runbook, repeat its command line exactly, including any "
		       "interpreter and its options; for other work, choose another key";
	/* With --slot, a new or forgotten key would run the job twice in one slot. */
	if (call->base_key != NULL)
		return "use the same command on all hosts; a changed command first "
		       "runs in the next slot";
	/* A failed command without steps keeps its key only if an earlier attempt has crashed. */
	if (r->state == REQUEST_CRASHED || r->state == REQUEST_FAILED)
		return arena_join(
			&call->run.texts,
			"the crashed run may have had an effect; for other work, choose another "
			"key; to correct the command, reverse any partial work and run: ",
			hint_for_forget(&call->run, RUNBOOK_SCRIPT), "");
	return "to run this command too, choose another key; if it is the same work, repeat the "
	       "first call exactly, or add --diverge '*' to count it as done without running it";
}

/* Explain that the key belongs to another command, and return the exit status. */
static enum exit_code refuse_reused(struct once_call *call)
{
	struct once_run *run = &call->run;
	char age[NUM_TEXT_BYTES];

	format_age(&run->record, age);
	(void)run_index_check_directory(run); /* warn if the run began in another directory */
	log_error_hint(LOG_TEXT("%s: key was used for a different command, input or --match text "
				"(%s, %s ago)%s",
				run->key, run->record.where, age, crash_remark(&run->record)),
		       "%s", reuse_hint(call));
	return EXIT_KEY_REUSED;
}

/* Log the one hint for a crash. advice, which may be empty, comes first. */
static void log_remedies(struct once_call *call, const char *advice)
{
	log_hint("%sif it took effect, repeat the call with --on-crash ask:true before the key%s; "
		 "otherwise, reverse any partial work and run: %s",
		 advice, call->base_key != NULL ? ", but only before this slot ends" : "",
		 hint_for_forget(&call->run, RUNBOOK_SCRIPT));
}

static enum exit_code refuse_crashed(struct once_call *call)
{
	log_error("%s: the previous run crashed, and its outcome is unknown", call->run.key);
	hint_explain_status((unsigned)call->run.record.code, call->options->limit_ms != 0);
	log_remedies(call, "");
	return EXIT_UNKNOWN;
}

/* Describe what a repeated call does after a crash, if --on-crash lets it do anything. */
static const char *recovery_text(const struct once_call *call)
{
	return once_call_may_rerun(call) ? "runs the command again" : "asks the probe";
}

/* Say what the next call will do with a command that this call has cut short. */
static void report_cut_short(struct once_call *call)
{
	const bool is_refused =
		!once_call_may_rerun(call) && !command_options_have_probe(call->options);

	log_error("%s: cut short with status %u; its outcome is unknown, and repeating the call %s",
		  call->run.key, call->code,
		  is_refused ? "exits with status 120" : recovery_text(call));
	hint_explain_status(call->code, call->options->limit_ms != 0);
	if (is_refused)
		log_remedies(
			call,
			"for work that is safe to repeat, add --on-crash rerun; for other work, ");
}

/* --- Results. */

enum exit_code result_report(struct once_call *call, enum exit_code code, struct out *out)
{
	const struct once_run *run = &call->run;
	const struct request_record *r = &run->record;

	switch (call->result) {
	case ONCE_REPLAYED:
		return replay(call, out);
	case ONCE_REUSED:
		return refuse_reused(call);
	case ONCE_VARIABLE_DIFFERS:
		return call->conflict.is_input ? refuse_changed_input(call)
					       : refuse_changed_variable(call);
	case ONCE_IN_DOUBT:
		return refuse_crashed(call);
	case ONCE_CUT_SHORT:
		if (!r->has_steps) /* display.c reports the end of a script with steps */
			report_cut_short(call);
		break;
	case ONCE_RAN:
		/*
		 * is_confirmed means that --assume-done names the work, or that the probe of
		 * --on-crash has found it done. Its output is lost, which matters if the caller
		 * needs it as data.
		 */
		if (call->is_confirmed && code == EXIT_YES && !call->is_quiet)
			log_error("%s: not run again: recorded as done%s", run->key,
				  assumption_is_given(run) ? "" : ", as the probe has answered");
		if (is_truncated(call) && lacks_needed_output(r))
			return code == EXIT_YES ? report_lost_data(call) : code;
		/* This call has delivered all output, but only a part of it is stored. */
		if (!r->has_steps && lacks_needed_output(r))
			log_warning_hint(
				LOG_TEXT("%s: standard output %s, so a replay cannot deliver it",
					 run->key,
					 call->is_output_masked ? "contains a credential"
								: "exceeds --max-out"),
				"for a log, add >&2; for data, give future jobs the whole "
				"pipeline, with -c 'COMMAND >FILE'");
		break;
	case ONCE_BUSY:
		if (call->has_default_wait)
			log_hint("to wait for that run, add --wait TIME before the key");
		break;
	case ONCE_UNDECIDED:
		break;
	}
	return code;
}

bool result_write_status(const struct once_call *call, int fd)
{
	static const char *const names[] = {
		[ONCE_UNDECIDED] = "failed",  [ONCE_RAN] = "ran",
		[ONCE_CUT_SHORT] = "crashed", [ONCE_BUSY] = "busy",
		[ONCE_REPLAYED] = "replayed", [ONCE_REUSED] = "reused",
		[ONCE_IN_DOUBT] = "crashed",  [ONCE_VARIABLE_DIFFERS] = "reused",
	};
	struct row row;
	struct out out;

	out_open(&out, fd);
	row_open(&row, &out, ROW_JSON);
	row_text(&row, "key", span_str(call->run.key));
	row_text(&row, "result", span_str(names[call->result]));
	/* A code of 0 is a real exit status only if the command has run, now or earlier. */
	if (call->code != 0 || call->result == ONCE_RAN || call->result == ONCE_REPLAYED)
		row_number(&row, "code", call->code);
	else
		row_nothing(&row, "code");
	row_boolean(&row, "truncated", is_truncated(call));
	row_boolean(&row, "timed_out", call->is_late);
	row_close(&row);
	if (out_finish(&out) == 0)
		return true;
	log_error("cannot write to --status-fd");
	return false;
}
