/*
 * The record is marked as running in the store before the command starts, and the result is stored
 * before this process exits. A later caller therefore finds a run in progress, a result, or
 * evidence that the run crashed.
 */
#include "invocation.h"

#include <string.h>
#include <unistd.h>

#include "base/num.h"
#include "os/clock.h"
#include "os/log.h"
#include "os/terminal.h"
#include "calendar.h"

#include "base/banned.h"

enum {
	POLL_MS = 1000 /* a waiter rereads the record at least this often */
};

/* --- Replaying. */

/* Format an age in one rounded unit, such as "23h". */
static const char *age_text(uint64_t ms, char text[static NUM_TEXT_BYTES])
{
	static const uint64_t units_ms[] = { 86400000, 3600000, 60000 };
	uint64_t unit_ms = 1000;

	if (ms < unit_ms)
		return "0s";
	for (size_t i = 0; unit_ms == 1000 && i < sizeof(units_ms) / sizeof(units_ms[0]); i++)
		if (ms >= 2 * units_ms[i])
			unit_ms = units_ms[i];
	return num_duration_text(ms / unit_ms * unit_ms, text);
}

/* Say that the result is a replay, so that the user does not mistake it for a new run. */
static void report_replay(const struct once_target *t)
{
	const struct request_record *r = &t->record;
	uint64_t now_ms = clock_wall_ms(), ran_ms = r->time_s * 1000;
	struct buf kept = BUF_INIT(LIMIT_NAME_BYTES);
	char age[NUM_TEXT_BYTES];

	if (r->note[0] != '\0') {
		log_warning("%s: marked as done by %s", t->name, r->note);
		return;
	}
	buf_add_str(&kept, t->path != NULL   ? ""
			   : r->until_s == 0 ? ", kept forever"
					     : ", kept until ");
	if (r->until_s != 0)
		calendar_add_time(r->until_s, &kept);
	log_warning("%s: replayed: ran %s ago (%s)%s", t->name,
		    age_text(now_ms > ran_ms ? now_ms - ran_ms : 0, age), r->where,
		    kept.size == 0 ? "" : kept.data);
	buf_release(&kept);
}

/* The output of a runbook is a log and not a result, and so is what its steps add to it. */
static bool has_log_output(const struct invocation *in)
{
	return in->step != NULL ? in->step->context.has_log_output : in->target.record.has_steps;
}

enum exit_code invocation_check_output(const struct invocation *in)
{
	const struct once_target *t = &in->target;

	if (in->config->output_max == 0 || (t->record.cut & REQUEST_OUT_CUT) == 0 ||
	    has_log_output(in))
		return EXIT_YES;
	log_error("%s: the command has succeeded, but the stored output is truncated; hint: if the "
		  "output is not needed, use --max-out 0%s",
		  t->name, t->path == NULL ? "" : "; to supply it, use once mark --result");
	return EXIT_IO;
}

/* Replay the stored output, and return the stored exit status. */
static enum exit_code replay(struct invocation *in, struct out *out)
{
	const struct request_record *r = &in->target.record;

	in->result_name = "replayed";
	in->code = (unsigned)r->code;
	in->is_part = r->cut != 0;
	out_add(out, buf_span(&r->out));
	if (terminal_forward(STDERR_FILENO, buf_span(&r->err)) < 0)
		return EXIT_IO;
	if (!in->is_quiet)
		report_replay(&in->target);
	if (r->code == 0 && invocation_check_output(in) != EXIT_YES)
		return EXIT_IO;
	/* A step that a mark or a probe has completed has no output at all. */
	if (in->config->output_max > 0 && in->is_part && (in->step == NULL || r->out.size > 0))
		log_warning("%s: the stored output is truncated", in->target.name);
	return (enum exit_code)in->code;
}

/* --- Reasons not to run. */

/* A record is bound to its command if that may have had an effect, as the steps of a runbook do. */
static bool is_reused(const struct invocation *in)
{
	const struct request_record *r = &in->target.record;
	bool is_bound = r->state == REQUEST_RUNNING || r->state == REQUEST_CRASHED ||
			r->state == REQUEST_DONE || (r->state != REQUEST_NONE && r->has_steps);

	return is_bound && r->print != 0 && r->print != in->print;
}

/* With --slot, a new or forgotten key would run the job twice in one slot, so suggest neither. */
static enum exit_code refuse_reused(struct invocation *in)
{
	const struct once_target *t = &in->target;

	if (t->path != NULL)
		log_error("%s: the name was used for a different command; hint: choose another "
			  "name, or repeat the step with: once forget %s %s",
			  t->name, t->key, t->path);
	else
		log_error("%s: key was used for a different command; hint: %s", t->key,
			  t->record.has_steps
				  ? "to resume the runbook, repeat its command line exactly"
			  : in->config->slot != NULL
				  ? "use the same command on all hosts; a changed command first "
				    "runs in the next slot"
				  : "choose another key, or free this one with once forget");
	in->result_name = "reused";
	return EXIT_KEY_REUSED;
}

bool invocation_may_rerun(const struct invocation *in)
{
	const char *policy = in->config->on_crash;

	return in->target.record.has_steps || (policy != NULL && strcmp(policy, "rerun") == 0);
}

static bool is_in_doubt(const struct invocation *in)
{
	const char *policy = in->config->on_crash;

	return in->target.record.state == REQUEST_CRASHED && !invocation_may_rerun(in) &&
	       (policy == NULL || strcmp(policy, "refuse") == 0);
}

static enum exit_code refuse_crashed(struct invocation *in)
{
	const struct once_target *t = &in->target;

	if (t->path != NULL)
		log_error("%s: the previous attempt crashed, and its outcome is unknown; hint: if "
			  "it took effect, run: once mark %s %s --note TEXT; otherwise: once "
			  "forget %s %s",
			  t->name, t->key, t->path, t->key, t->path);
	else if (!in->config->only_replays)
		log_error("%s: the previous run crashed, and its outcome is unknown; hint: check "
			  "whether it took effect, then see --on-crash or once forget",
			  t->key);
	in->result_name = "crashed";
	return EXIT_UNKNOWN;
}

/* --- Waiting. */

/* Store that a manual step is waiting. Another process may have changed the record first. */
static enum exit_code begin_manual(struct once_target *t)
{
	struct request_record *r = &t->record;
	bool is_ours;

	r->print = r->code = r->cut = r->duration_ms = 0;
	r->note[0] = '\0';
	buf_release(&r->out);
	buf_release(&r->err);
	request_record_set_where(r);
	return store_report(request_record_finish(r, REQUEST_WAITING, 0, &is_ours), &r->why);
}

static void log_obstacle(const struct once_target *t, const char *suffix)
{
	const struct request_record *r = &t->record;

	if (r->state == REQUEST_RUNNING)
		log_error("%s: already running (%s)%s", t->name, r->where, suffix);
	else if (r->state == REQUEST_WAITING)
		log_error("%s: not marked as done yet%s; hint: once mark %s %s --note TEXT",
			  t->name, suffix, t->key, t->path);
	else
		log_error("%s: the run of another slot is still in progress (%s)%s", t->name,
			  r->guard_owner, suffix);
}

struct waiter {
	uint64_t start_ms;
	bool has_reported;
};

/* Wait for a running command, a manual step's mark or another slot, unless the time is over. */
static enum exit_code wait_for_change(struct invocation *in, struct waiter *w)
{
	struct once_target *t = &in->target;
	bool is_manual = t->record.state == REQUEST_WAITING;
	uint64_t limit_ms =
		is_manual && in->config->limit_ms != 0 ? in->config->limit_ms : in->wait_ms;
	uint64_t passed_ms = clock_now_ms() - w->start_ms, left_ms = limit_ms - passed_ms;
	enum store_result result;

	/* A recovering store keeps the claims of dead runs too. */
	if (passed_ms >= limit_ms && !is_manual && store_recovery_ms(t->store) > 0) {
		if (!in->has_default_wait)
			return store_report(store_check_recovery(t->store, &t->record.why),
					    &t->record.why);
		left_ms = store_recovery_ms(t->store);
	} else if (passed_ms >= limit_ms) {
		log_obstacle(t, "");
		in->result_name = "busy";
		return is_manual ? EXIT_DEADLINE : EXIT_RETRY;
	}
	if (!w->has_reported && (t->path != NULL || (!in->is_quiet && isatty(STDERR_FILENO))))
		log_obstacle(t, ", waiting");
	w->has_reported = true;
	result = request_record_wait(&t->record, left_ms < POLL_MS ? left_ms : POLL_MS);
	/* The next read shows whether the store is still available. */
	return result == STORE_UNAVAILABLE || result == STORE_UNKNOWN
		       ? EXIT_YES
		       : store_report(result, &t->record.why);
}

/* --- The decision. */

/* Act on the record that was last read. EXIT_YES without a result_name means: read it again. */
static enum exit_code advance(struct invocation *in, struct waiter *w, struct out *out)
{
	struct once_target *t = &in->target;
	struct request_record *r = &t->record;
	enum exit_code code;
	bool is_ours;

	if (is_reused(in))
		return refuse_reused(in);
	if (r->state == REQUEST_DONE && (r->code == 0 || !in->config->reruns_failed))
		return replay(in, out);
	if (r->is_barred && t->path != NULL) {
		log_error("%s: not run: its run has ended, or was taken over or deleted", t->name);
		return EXIT_LOST;
	}
	if (is_in_doubt(in))
		return refuse_crashed(in);
	if (r->state == REQUEST_RUNNING || r->is_barred ||
	    (r->state == REQUEST_WAITING && in->config->is_manual))
		return wait_for_change(in, w);
	if (in->config->only_replays) {
		in->result_name = r->state == REQUEST_NONE ? "unused" : "repeatable";
		return EXIT_NO;
	}
	if (in->config->is_manual)
		return begin_manual(t);
	if (r->state == REQUEST_NONE && r->has_steps && t->path == NULL)
		return store_report(runbook_delete_steps(r, t->store, t->key, &is_ours), &r->why);
	code = attempts_run(in);
	return code == EXIT_RETRY && in->result_name == NULL ? EXIT_YES : code;
}

enum exit_code invocation_run(struct invocation *in, struct out *out)
{
	struct waiter w = { .start_ms = clock_now_ms() };
	enum exit_code code = EXIT_YES;

	if (!in->config->skips_store_wait)
		store_set_wait(in->target.store, in->wait_ms);
	while (code == EXIT_YES && in->result_name == NULL) {
		code = once_target_read(&in->target, true);
		if (code == EXIT_YES)
			code = advance(in, &w, out);
	}
	return code;
}
