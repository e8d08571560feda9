/*
 * The record is marked as running in the store before the command starts, and the result is stored
 * before this process exits. A later caller therefore finds a run in progress, a result, or
 * evidence that the run crashed.
 */
#include "invocation.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/backoff.h"
#include "base/num.h"
#include "client/store_loss.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "os/random.h"
#include "os/terminal.h"
#include "bin/once/shared/calendar.h"

#include "base/banned.h"

enum {
	REREAD_MS = 1000, /* a waiter rereads the record at least this often */
	DATABASE_REREAD_MS = 60000 /* the same on PostgreSQL and Redis, whose watches poll */
};

static const char lost_output_hint[] =
	"hint: for data, put the whole pipeline inside -c 'COMMAND >FILE'; for a log, add >&2";

/* --- Replaying. */

/* Return whether standard output is a terminal, /dev/null, an appended file or standard error. */
static bool is_output_a_log(void)
{
	struct stat st, null;

	if (fd_stat(STDOUT_FILENO, &st) < 0 || isatty(STDOUT_FILENO) ||
	    run_address_stream(STDOUT_FILENO) == run_address_stream(STDERR_FILENO))
		return true;
	if (S_ISCHR(st.st_mode))
		return stat("/dev/null", &null) == 0 && st.st_rdev == null.st_rdev;
	return S_ISREG(st.st_mode) && (fcntl(STDOUT_FILENO, F_GETFL) & O_APPEND) != 0;
}

/* Return whether a result lacks standard output that this caller may be using as data. */
static bool lacks_data(const struct request_record *r)
{
	return r->state == REQUEST_DONE && (r->cut & REQUEST_OUT_CUT) != 0 && !is_output_a_log();
}

/* Say that the result is a replay, so that the user does not mistake it for a new run. */
static void report_replay(const struct once_target *t)
{
	const struct request_record *r = &t->book.run;
	struct buf kept = BUF_INIT(LIMIT_NAME_BYTES);
	char age[NUM_TEXT_BYTES];

	calendar_age(r->time_s * 1000, age);
	buf_add_str(&kept, r->until_s == 0 ? "forever" : "until ");
	if (r->until_s != 0)
		calendar_add_time(r->until_s, &kept);
	if (r->has_steps)
		log_error("%s: nothing ran: finished %s ago on %.*s", t->key, age,
			  once_host_length(r->where), r->where);
	else
		log_warning("%s: replayed: ran %s ago (%s), kept %s", t->key, age, r->where,
			    kept.data);
	buf_release(&kept);
}

/* Replay the stored output, and return the stored exit status. */
static enum exit_code replay(struct invocation *in, struct out *out)
{
	const struct request_record *r = &in->target.book.run;

	in->result_name = "replayed";
	in->code = (unsigned)r->code;
	in->is_part = r->cut != 0 && !r->has_steps;
	out_add(out, buf_span(&r->out));
	if (terminal_forward(STDERR_FILENO, buf_span(&r->err)) < 0)
		return EXIT_IO;
	if (!in->config->is_quiet || (r->has_steps && lacks_data(r)))
		report_replay(&in->target);
	if (in->is_part && lacks_data(r)) {
		log_error("%s: the command has already run, and the stored output is %s; %s",
			  in->target.key, r->out.size == 0 ? "missing" : "truncated",
			  lost_output_hint);
		return in->code == 0 ? EXIT_IO : (enum exit_code)in->code;
	}
	if (in->is_part && !in->config->is_quiet && in->config->command.output_max != 0)
		log_warning("%s: the stored output is truncated", in->target.key);
	return (enum exit_code)in->code;
}

/* --- Reasons not to run. */

/* A record is bound to its command if that may have had an effect, as the steps of a runbook do. */
static bool is_reused(const struct invocation *in)
{
	const struct request_record *r = &in->target.book.run;
	bool is_bound = r->state == REQUEST_RUNNING || r->state == REQUEST_CRASHED ||
			r->state == REQUEST_DONE ||
			(r->state != REQUEST_NONE && r->state != REQUEST_UNDONE && r->has_steps);

	return is_bound && r->print != in->print;
}

/* With --slot, a new or forgotten key would run the job twice in one slot, so suggest neither. */
static enum exit_code refuse_reused(struct invocation *in)
{
	struct once_target *t = &in->target;

	(void)once_target_check_directory(t); /* only its warning is needed */
	log_error("%s: key was used for a different command; hint: %s", t->key,
		  t->book.run.has_steps
			  ? "to resume the runbook, repeat its command line exactly, including any "
			    "interpreter and its options; for other work, choose another key"
		  : in->config->slot != NULL
			  ? "use the same command on all hosts; a changed command first "
			    "runs in the next slot"
			  : "choose another key, or free this one with once forget");
	in->result_name = "reused";
	return EXIT_KEY_REUSED;
}

bool invocation_may_rerun(const struct invocation *in)
{
	return in->target.book.run.has_steps || command_options_allow_rerun(&in->config->command);
}

static bool is_in_doubt(const struct invocation *in)
{
	return in->target.book.run.state == REQUEST_CRASHED && !invocation_may_rerun(in) &&
	       !command_options_have_probe(&in->config->command);
}

static enum exit_code refuse_crashed(struct invocation *in)
{
	log_error("%s: the previous run crashed, and its outcome is unknown; hint: if it "
		  "took effect, repeat the call with --on-crash ask:true; otherwise: %s",
		  in->target.key, once_target_hint(&in->target, "forget", NULL));
	in->result_name = "crashed";
	return EXIT_UNKNOWN;
}

/* --- Waiting. */

static void log_obstacle(const struct once_target *t, const char *suffix)
{
	const struct request_record *r = &t->book.run;

	if (r->state == REQUEST_RUNNING)
		log_error("%s: already running (%s)%s", t->key, r->where, suffix);
	else
		log_error("%s: the run of another slot is still in progress (%s)%s", t->key,
			  r->guard_owner, suffix);
}

struct waiter {
	uint64_t start_ms;
	bool has_reported;
};

/* The jitter keeps callers that cron started together from connecting together. */
static uint64_t reread_interval_ms(const struct store *s)
{
	uint64_t bits;

	if (!store_has_failover_wait(s))
		return REREAD_MS;
	random_fill(&bits, sizeof(bits));
	return backoff_jitter_ms(DATABASE_REREAD_MS, bits);
}

/* Wait for a running command or another slot, unless the time is over. */
static enum exit_code wait_for_change(struct invocation *in, struct waiter *w)
{
	struct once_target *t = &in->target;
	uint64_t limit_ms = in->wait_ms;
	uint64_t passed_ms = clock_now_ms() - w->start_ms, left_ms = limit_ms - passed_ms;
	enum store_result result;

	/* A recovering store keeps the claims of dead runs too. */
	if (passed_ms >= limit_ms && store_recovery_ms(t->store) > 0) {
		if (!in->has_default_wait)
			return store_report(store_check_recovery(t->store, &t->book.run.why),
					    &t->book.run.why);
		left_ms = store_recovery_ms(t->store);
	} else if (passed_ms >= limit_ms) {
		log_obstacle(t, "");
		in->result_name = "busy";
		return EXIT_RETRY;
	}
	if (!w->has_reported && !in->config->is_quiet && isatty(STDERR_FILENO))
		log_obstacle(t, ", waiting");
	w->has_reported = true;
	result = request_record_wait(&t->book.run, num_min(left_ms, reread_interval_ms(t->store)));
	/* The next read shows whether the store is still available. */
	return result == STORE_UNAVAILABLE || result == STORE_UNKNOWN
		       ? EXIT_YES
		       : store_report(result, &t->book.run.why);
}

/* --- The decision. */

/* Act on the record that was last read. EXIT_YES without a result_name means: read it again. */
static enum exit_code advance(struct invocation *in, struct waiter *w, struct out *out)
{
	struct once_target *t = &in->target;
	struct request_record *r = &t->book.run;
	enum exit_code code;
	bool is_ours;

	if (is_reused(in))
		return refuse_reused(in);
	if (r->state == REQUEST_DONE)
		return replay(in, out);
	if (is_in_doubt(in))
		return refuse_crashed(in);
	if (r->state == REQUEST_RUNNING || r->is_barred)
		return wait_for_change(in, w);
	if (store_loss_is_pending(t->store))
		return store_loss_report(t->store, t->key);
	if (r->is_expired) /* a host with a slower clock must not find it without its steps */
		return store_report(request_record_forget(r, &is_ours), &r->why);
	if (r->state == REQUEST_NONE && r->has_steps)
		return store_report(runbook_delete_steps(&t->book, &is_ours), &r->why);
	code = attempts_run(in);
	if (!r->has_steps && lacks_data(r))
		log_warning(
			"%s: standard output exceeds --max-out, so a replay cannot deliver it; %s",
			t->key, lost_output_hint);
	return code == EXIT_RETRY && in->result_name == NULL ? EXIT_YES : code;
}

enum exit_code invocation_run(struct invocation *in, struct out *out)
{
	struct waiter w = { .start_ms = clock_now_ms() };
	enum exit_code code = EXIT_YES;

	store_set_wait(in->target.store, in->wait_ms);
	while (code == EXIT_YES && in->result_name == NULL) {
		code = once_target_read(&in->target, true);
		if (code == EXIT_YES)
			code = advance(in, &w, out);
	}
	return code;
}
