/*
 * Decides from the stored record of an idempotency key whether `once KEY` runs its command, waits
 * for another process that is running it, replays the stored result, or refuses.
 *
 * The record is marked as running before the command starts, and the result is stored before this
 * process exits. A later call therefore finds a run in progress, a result, or a record that shows
 * that the run has crashed.
 *
 * The invariant, with and without steps:
 *
 * - Once the command of a key may have had an effect, the key is bound to that command line, and to
 *   the value of each exported variable that the line names, except credentials and ONCE_*. Only
 *   the end of the record, or an ordinary failure of a command without steps, frees the key. A
 *   failure does not free it after a crash, because the crashed attempt may have had an effect.
 * - For an item of a batch that is a relative path, the working directory on each host counts as
 *   such a variable.
 * - So does a regular file on standard input, in the calls that have one at offset 0, unless the
 *   key has steps or a slot. If that file has data, it also disagrees with a result that was made
 *   without any input.
 * - A done key without steps is also bound to the bytes that its command has read from a pipe or
 *   here-document. They are compared only before a replay, and only if the call has any input.
 * - A later call runs, waits or replays only if it agrees with every attempt since then. Otherwise,
 *   it exits with status 122.
 * - --diverge NAME= excuses that variable in that call. It never lets a later call pass. Nor does
 *   --diverge '*', which excuses only the command line of a key without steps.
 */
#include "bin/once/call/call.h"

#include <string.h>
#include <unistd.h>

#include "base/backoff.h"
#include "base/num.h"
#include "base/shell_quote.h"
#include "cli/trace.h"
#include "cli/wait_notice.h"
#include "client/step/binding.h"
#include "client/step/store_binding.h"
#include "client/store_loss.h"
#include "os/clock.h"
#include "os/log.h"
#include "os/random.h"
#include "bin/once/record/assumption.h"
#include "bin/once/record/gc.h"
#include "bin/once/record/run_store.h"

#include "base/banned.h"

enum {
	REREAD_MS = 1000, /* a waiter rereads the record at least this often */
	DATABASE_REREAD_MS = 60000 /* the same on PostgreSQL and Redis, whose watches poll */
};

/* --- Reasons not to run. */

/* Return whether the key is bound to nothing, so that any command may run under it. */
static bool is_key_free(const struct request_record *r)
{
	if (r->state == REQUEST_FAILED)
		return !r->has_steps && !r->follows_crash;
	return r->state == REQUEST_NONE;
}

/*
 * Return whether the key is bound to another command than that of this call.
 *
 * With any --diverge, a runbook may be called by another path (base_print). A script that starts
 * its own run needs that: to add an option, the user calls it under once, usually by another path.
 */
static bool is_other_command(const struct once_call *call)
{
	const struct request_record *r = &call->run.record;
	const struct run_header *h = &call->run.header;
	bool may_diverge = call->run.exemptions->count > 0;

	if (r->print == call->print)
		return false;
	if (!r->has_steps) /* in a runbook, the patterns name steps */
		return !once_run_exempts_key(&call->run);
	return h->print != call->print && !(may_diverge && h->base_print == call->base_print);
}

bool once_call_may_rerun(const struct once_call *call)
{
	return call->run.record.has_steps || command_options_allow_rerun(call->options);
}

static bool is_in_doubt(const struct once_call *call)
{
	const enum step_assumption assumption = assumption_of(&call->run, RUNBOOK_SCRIPT);

	if (assumption == ASSUMPTION_DONE || assumption == ASSUMPTION_UNNAMED)
		return false; /* the command will not run */
	return call->run.record.state == REQUEST_CRASHED && !once_call_may_rerun(call) &&
	       !command_options_have_probe(call->options);
}

/* --- Waiting. */

static void log_obstacle(const struct once_run *run, const char *suffix)
{
	const struct request_record *r = &run->record;

	if (r->state == REQUEST_RUNNING)
		log_error("%s: already running (%s)%s", run->key, r->where, suffix);
	else
		log_error("%s: the run of another slot is still in progress (%s)%s", run->key,
			  r->guard_owner, suffix);
}

struct waiter {
	uint64_t start_ms;
	bool has_waited;
	struct wait_notice notice; /* valid if has_waited */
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

/*
 * Wait a while for the command that is running under this key, or in another slot. Return EXIT_YES
 * if the caller should read the record again, and otherwise the exit status.
 */
static enum exit_code wait_for_change(struct once_call *call, struct waiter *waiter)
{
	struct once_run *run = &call->run;
	uint64_t limit_ms = call->wait_ms;
	uint64_t passed_ms = clock_now_ms() - waiter->start_ms, left_ms = limit_ms - passed_ms;
	enum store_result result;

	if (passed_ms >= limit_ms && store_recovery_ms(run->store) > 0) {
		/*
		 * The time is up, but a store that is recovering from a failover also lists dead
		 * runs as running. Wait for the end of the recovery, unless the user has specified
		 * --wait or --no-wait; then report that the store is unavailable.
		 */
		if (!call->has_default_wait)
			return run_store_report(run,
						store_check_recovery(run->store, &run->record.why));
		left_ms = store_recovery_ms(run->store);
	} else if (passed_ms >= limit_ms) {
		log_obstacle(run, "");
		call->result = ONCE_BUSY;
		return EXIT_RETRY;
	}
	if (!waiter->has_waited)
		wait_notice_init(&waiter->notice, waiter->start_ms);
	waiter->has_waited = true;
	if (wait_notice_is_due(&waiter->notice, clock_now_ms()) && !call->is_quiet)
		log_obstacle(run, ", waiting");
	/* Wake up in time for the next notice, and to read the record again. */
	left_ms = num_min(left_ms, wait_notice_left_ms(&waiter->notice, clock_now_ms()));
	result =
		request_record_wait(&run->record, num_min(left_ms, reread_interval_ms(run->store)));
	/* The next read shows whether the store is still available. */
	if (result == STORE_UNAVAILABLE || result == STORE_UNKNOWN)
		return EXIT_YES;
	return run_store_report(run, result);
}

/* --- The decision. */

static enum exit_code conclude(struct once_call *call, enum once_result result, enum exit_code code)
{
	call->result = result;
	return code;
}

static bool binds_input(const struct once_call *call)
{
	const struct request_record *r = &call->run.record;

	if (!call->has_own_input || r->has_steps)
		return false;
	return r->base_size == 0 ||
	       call->options->reads_input; /* a slot's file may differ by host */
}

void once_call_bind_input(struct once_call *call)
{
	/* An item of a batch gets no input. */
	call->run.record.lacks_file = !call->has_own_input;
	if (binds_input(call))
		key_variables_add_input(&call->run);
}

void once_call_bind(struct once_call *call)
{
	if (is_key_free(&call->run.record)) {
		call->run.record.print = call->print;
		key_variables_bind(&call->run, buf_span(&call->variables));
	} else {
		/* Keep the first fingerprint, so that another path needs --diverge every time. */
		key_variables_add_attempt(&call->run, buf_span(&call->variables));
	}
	once_call_bind_input(call);
	if (call->directory != NULL)
		key_variables_add_directory(&call->run, call->directory);
}

void once_call_assume_done(struct once_call *call)
{
	once_call_bind(call);
	/* No claim precedes this result, so fill in what that would have. */
	call->run.record.attempt++;
	request_format_where(call->run.record.where, getpid());
	call->is_confirmed = true;
}

/* Return how long the result of this call is certain to be kept. 0 means forever. */
static uint64_t guaranteed_lifetime_ms(const struct once_call *call)
{
	if (call->kept_s == REQUEST_FOREVER)
		return 0;
	/* A result without a lifetime does not expire, but `once gc --older` may delete it. */
	return (call->kept_s == 0 ? GC_AGE_S : call->kept_s) * 1000;
}

enum exit_code once_call_bind_store(const struct once_call *call, struct key_binding *binding)
{
	if (!key_binding_init(binding, call->run.key, "once"))
		return EXIT_YES;
	return key_binding_bind_store(binding, call->run.store, "holdfast/once-identity",
				      guaranteed_lifetime_ms(call));
}

/* Run the command, after binding a free key to this store. */
static enum exit_code bind_and_attempt(struct once_call *call)
{
	struct once_run *run = &call->run;
	struct key_binding binding = { 0 };
	enum exit_code code = EXIT_YES;
	bool has_freed_key, has_not_started;

	if (is_key_free(&run->record))
		code = once_call_bind_store(call, &binding);
	if (code == EXIT_YES)
		code = once_call_attempt(call);
	/*
	 * Withdraw the binding if the key has had no effect: an ordinary failure has left it free
	 * for any command, or another process was first and nothing has run.
	 */
	has_freed_key = call->result == ONCE_RAN && is_key_free(&run->record);
	has_not_started = call->result == ONCE_UNDECIDED && code == EXIT_RETRY;
	if (has_freed_key || has_not_started)
		key_binding_cancel(&binding);
	return code;
}

static bool variables_agree(struct once_call *call)
{
	struct once_run *run = &call->run;

	if (!key_variables_agree(run, buf_span(&call->variables), &call->conflict))
		return false;
	if (call->options->reads_input && run->record.print == call->print)
		return true; /* the fingerprint includes the input of --stdin */
	return !binds_input(call) || key_variables_agree_on_input(run, &call->conflict);
}

enum once_result once_call_judge(struct once_call *call)
{
	const struct request_record *record = &call->run.record;

	if (!is_key_free(record) && !call->is_exempt) {
		key_variables_upgrade(&call->run, call->print, buf_span(&call->variables));
		if (is_other_command(call))
			return ONCE_REUSED;
		if (!variables_agree(call))
			return ONCE_VARIABLE_DIFFERS;
	}
	/* A changed command may be for the same files, so is_exempt does not excuse this. */
	if (!is_key_free(record) && call->directory != NULL &&
	    !key_variables_agree_on_directory(&call->run, call->directory)) {
		call->conflict = (struct variable_conflict){ .name = SPAN_LITERAL("PWD"),
							     .is_directory = true };
		return ONCE_VARIABLE_DIFFERS;
	}
	if (record->state == REQUEST_DONE)
		return ONCE_REPLAYED;
	if (is_in_doubt(call))
		return ONCE_IN_DOUBT;
	/* is_barred means that another slot of the same base key is running. */
	return record->state == REQUEST_RUNNING || record->is_barred ? ONCE_BUSY : ONCE_UNDECIDED;
}

enum exit_code once_call_clear_key(struct once_call *call, bool *is_clear)
{
	struct once_run *run = &call->run;
	struct request_record *record = &run->record;
	const enum step_assumption assumption = assumption_of(run, RUNBOOK_SCRIPT);
	bool is_ours;

	*is_clear = false;
	if (assumption == ASSUMPTION_UNNAMED) {
		log_error_hint(LOG_TEXT("%s: not run, because no --assume-done names it", run->key),
			       "if all of it has taken effect, give --assume-done %s; for a step, "
			       "append /STEP; if nothing has, repeat the call without that option",
			       HINT_WORD(run->key));
		return EXIT_UNAVAILABLE;
	}
	/* The store may have lost this key's result, so the command may already have run. */
	if (assumption == ASSUMPTION_NONE && store_loss_is_pending(run->store) &&
	    !command_options_allow_rerun(call->options))
		return store_loss_report(run->store, run->key);
	/*
	 * Delete an expired record before its steps. A host with a slower clock must not find the
	 * record without them.
	 */
	if (record->is_expired)
		return run_store_report(run, request_record_forget(record, &is_ours));
	/* Delete the steps that have outlived the record of an earlier run. */
	if (record->state == REQUEST_NONE && record->has_steps)
		return run_store_report(run, run_store_delete_steps(run, &is_ours));
	*is_clear = true;
	return EXIT_YES;
}

/* Decide on a replay, unless the result was made from other piped input than this call has. */
static enum exit_code replay_if_same_input(struct once_call *call)
{
	const bool may_warn = !call->is_quiet || isatty(STDERR_FILENO);
	bool is_same;
	const int error = key_variables_compare_stream(&call->run, may_warn, &is_same);

	if (error < 0)
		return command_report_errno(call->run.key, "cannot read input", error);
	if (is_same)
		return conclude(call, ONCE_REPLAYED, (enum exit_code)call->run.record.code);
	call->conflict = (struct variable_conflict){ .is_input = true, .is_stream = true };
	return conclude(call, ONCE_VARIABLE_DIFFERS, EXIT_KEY_REUSED);
}

/*
 * Act on the record that was last read: refuse, replay, wait, clean up, or run the command. Return
 * the exit status. EXIT_YES without call->result asks the caller to read the record again.
 */
static enum exit_code advance(struct once_call *call, struct waiter *waiter)
{
	struct once_run *run = &call->run;
	struct request_record *record = &run->record;
	enum exit_code code = EXIT_YES;
	enum once_result verdict;
	bool is_clear;

	TRACE("once-key state=%s%s key=%s", request_state_names[record->state],
	      record->is_barred ? " other-slot=running" : "", run->key);
	/*
	 * `print` is the fingerprint of a command. If this call's differs from the record's, load
	 * the header of the run: is_other_command also accepts the first call's command, which is
	 * stored there.
	 */
	if (record->state != REQUEST_NONE && record->print != call->print)
		code = run_store_report(run, run_store_load(run));
	if (code != EXIT_YES)
		return code;
	verdict = once_call_judge(call);
	if (verdict == ONCE_REUSED || verdict == ONCE_VARIABLE_DIFFERS)
		return conclude(call, verdict, EXIT_KEY_REUSED);
	if (verdict == ONCE_REPLAYED)
		return replay_if_same_input(call);
	if (verdict == ONCE_IN_DOUBT)
		return conclude(call, verdict, EXIT_UNKNOWN);
	if (verdict == ONCE_BUSY)
		return wait_for_change(call, waiter);
	code = once_call_clear_key(call, &is_clear);
	if (!is_clear)
		return code;
	code = bind_and_attempt(call);
	/* If another process has changed the record before the claim, read it again. */
	return code == EXIT_RETRY && call->result == ONCE_UNDECIDED ? EXIT_YES : code;
}

/* Read the record, with the guard that all slots of the key's first base_size bytes share. */
static enum exit_code read_with_guard(struct once_run *run, uint64_t base_size)
{
	struct request_record *r = &run->record;
	enum exit_code code;

	buf_reset(&r->guard_key);
	buf_addf(&r->guard_key, "holdfast/once-slot/%.*s", (int)base_size, run->key);
	code = run_store_read(run, true);
	r->base_size = base_size;
	return code;
}

/*
 * Read the key's record. With --slot, also read the guard key through which the runs of all periods
 * exclude each other. A call that resumes such a run under its full key has no --slot, so it first
 * reads the record alone, to learn the length of the base key (base_size; 0: none).
 */
static enum exit_code read_record(struct once_call *call)
{
	struct once_run *run = &call->run;
	uint64_t base_size =
		call->base_key == NULL ? run->record.base_size : strlen(call->base_key);

	if (base_size == 0) {
		enum exit_code code = run_store_read(run, true);

		base_size = run->record.base_size;
		if (code != EXIT_YES || base_size == 0)
			return code;
	}
	return read_with_guard(run, base_size);
}

enum exit_code once_call_run(struct once_call *call)
{
	struct waiter w = { .start_ms = clock_now_ms() };
	enum exit_code code = call->skips_flush ? EXIT_YES : assumption_flush(&call->run);

	store_set_wait(call->run.store, call->wait_ms);
	while (code == EXIT_YES && call->result == ONCE_UNDECIDED) {
		code = read_record(call);
		if (code == EXIT_YES)
			code = advance(call, &w);
	}
	return code;
}
