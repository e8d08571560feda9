/*
 * Runs the command of `once KEY`, with retries, and stores its result. It first claims the key's
 * record in the store, under a lease that it renews while the command runs.
 *
 * Termination signals stay blocked from the moment of that claim, so that they cannot keep the
 * result from being recorded.
 */
#include <signal.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/num.h"
#include "os/cancel.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/once/call/call.h"
#include "bin/once/call/claim.h"
#include "bin/once/record/assumption.h"
#include "bin/once/record/run_store.h"
#include "bin/once/runbook/script.h"

#include "base/banned.h"

struct attempts {
	struct once_call *call;
	struct once_run *run;
	struct request_record *record;
	struct lease lease;
	bool is_claim_lost; /* the lease has ended, and the user has been warned */
	enum attempt_verdict verdict; /* on the latest attempt */
	struct once_command command;
	struct held_output held;
	struct held_output silenced; /* with --silent: the standard error of all attempts */
	bool silences_output; /* their standard output is a log, and goes there too */
	int interrupt_fd; /* readable while SIGINT is pending; or -1 */
	struct script script; /* serves the steps of the latest attempt */
};

/* --- The lease. */

/*
 * Renew the lease if that is due, and restore the claim if the lease has ended. Return the
 * milliseconds until the next call, or UINT64_MAX if there is nothing to renew.
 */
static uint64_t renew_lease(struct attempts *a)
{
	uint64_t delay_ms;

	command_crash_if_requested(&a->command, CRASH_RUNNING);
	if (a->is_claim_lost)
		return UINT64_MAX; /* the command continues; storing detects a takeover */
	if (a->lease.id == 0)
		return UINT64_MAX; /* the probe of --on-crash runs without a lease */
	if (a->script.has_given_up)
		return UINT64_MAX; /* the user has interrupted the wait for the store */
	delay_ms = claim_renew(a->call, &a->lease);
	a->is_claim_lost = delay_ms == UINT64_MAX;
	return delay_ms;
}

/* --- Output that is held back, because only that of the last attempt is delivered. */

static int hold_output(struct attempts *a)
{
	const int error =
		a->call->is_silent && a->silenced.fd < 0 ? held_output_open(&a->silenced) : 0;

	if (error < 0 || a->silences_output || a->record->has_steps)
		return error;
	return command_hold_output(&a->command, &a->held);
}

/*
 * Print what --silent has held back, because the call has failed. A failure to write to standard
 * error cannot be reported.
 */
static void break_silence(struct attempts *a)
{
	if (a->silenced.fd < 0)
		return;
	(void)held_output_deliver(&a->silenced, STDERR_FILENO, cancel_signal());
	if (a->command.output_error == 0 || !a->silences_output)
		return;
	/* The full disk may be the cause of the failure, so print the end that memory has kept. */
	(void)command_report_errno(a->run->key, HELD_OUTPUT_FAILURE, a->command.output_error);
	(void)fd_write(STDERR_FILENO, buf_span(&a->command.err.kept));
}

/* The output of a runbook is a log, which must be live. */
static void release_output(struct attempts *a)
{
	struct buf earlier = BUF_INIT(LIMIT_REPLY_BYTES);

	if (lseek(a->held.fd, 0, SEEK_SET) < 0 || file_read_fd(a->held.fd, &earlier, NULL) < 0)
		log_warning("%s: the output before the first step is lost", a->run->key);
	output_relay_redirect(&a->command.relay, STDOUT_FILENO, buf_span(&earlier));
	buf_release(&earlier);
	held_output_release(&a->held);
}

/* --- Running the command. */

static int open_interrupt_fd(void)
{
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGINT);
	return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

/* Pending signals merge, so a request to an unavailable store must return for each Ctrl-C. */
static void wake_on_interrupt(struct attempts *a, bool is_wanted)
{
	store_wake_on(a->run->store,
		      is_wanted && script_has_outage(&a->script) ? a->interrupt_fd : -1);
}

/* Serve the steps, report held output and renew the lease. Return the delay until the next call. */
static uint64_t on_wait(void *arg)
{
	struct attempts *a = arg;
	uint64_t delay_ms = a->command.is_running ? script_serve(&a->script) : UINT64_MAX;

	wake_on_interrupt(a, a->command.is_running);
	/* From its first step on, the output of a script is a log, and is no longer held back. */
	if (a->command.is_running && a->script.has_steps && a->held.fd >= 0)
		release_output(a);
	if (a->command.is_running && !a->call->is_quiet)
		delay_ms = num_min(delay_ms, held_output_report(&a->held, a->run->key));
	/* After a second Ctrl-C, a step that waits for the store (writer) is about to give up. */
	if (a->script.ctrl_c_count > 1 && script_has_outage(&a->script) && a->script.writer != NULL)
		return delay_ms; /* a renewal would only delay that */
	return num_min(delay_ms, renew_lease(a));
}

/* Let no further step start, because the script may survive the signal. */
static void cancel_steps(void *arg, int number)
{
	struct attempts *a = arg;

	if (a->command.is_running) /* the probe of --on-crash has no steps */
		runbook_cancel(&a->run->rules, RUNBOOK_SCRIPT, (uint8_t)(128 + number));
}

static bool has_steps_left(void *arg, bool must_stop)
{
	struct attempts *a = arg;

	return a->command.is_running && script_drain(&a->script, must_stop);
}

/* The result gets a full wait of its own. A signal limits one that the user has not chosen. */
static uint64_t result_wait_ms(const struct attempts *a)
{
	if (!a->call->has_default_wait)
		return a->call->wait_ms;
	return a->command.result.end_signal != 0 ? a->command.run.grace_ms : CLAIM_RESULT_WAIT_MS;
}

static bool is_final(const struct once_call *call, const struct recorded_result *r)
{
	return r->end == RECORDED_EXITED && (r->code == 0 || r->code == call->final_code);
}

/*
 * Run one attempt of the command while serving its steps, and set a->command.result. Return false
 * if the command could not be started.
 */
static bool run_command(struct attempts *a)
{
	struct once_command *command = &a->command;
	struct script *script = &a->script;
	bool is_started = true;

	command->run.grace_ms = claim_grace_ms(&a->lease);
	script_open(script,
		    (struct script_config){ .run = a->run,
					    .observer = &a->call->observer,
					    .argv = a->call->argv,
					    .base_key = a->call->base_key,
					    .print = a->call->print,
					    .base_print = a->call->base_print,
					    .grace_ms = command->run.grace_ms,
					    .skips_flush = command->run.skips_flush,
					    .discards_logs = command->options->output_max == 0 });
	command->attempt = a->record->attempt;
	command->address = script->server.address;
	command->run.event_fd = script->server.event_fd;
	/* If a retry may follow, the output goes to the file that holds it back. */
	command->output.out_fd = a->held.fd < 0 ? STDOUT_FILENO : a->held.fd;
	if (a->silenced.fd >= 0)
		command->output.err_fd = a->silenced.fd;
	if (a->silences_output)
		command->output.out_fd = a->silenced.fd;
	command->result = (struct recorded_result){ .end = RECORDED_EXITED };
	if (script_begin(script)) { /* otherwise, script_finish returns the failure of the store */
		/* Do not wait out an outage while the command runs. */
		store_set_wait(a->run->store, 0);
		is_started = command_attempt(command);
	}
	/* Prepare to store the result. After one Ctrl-C, a second ends a wait for the store. */
	wake_on_interrupt(a, script->ctrl_c_count > 0);
	store_set_wait(a->run->store, result_wait_ms(a));
	if (command->result.end == RECORDED_TIMED_OUT)
		log_error("%s: terminated at its time limit", a->run->key);
	a->record->has_steps |= script->has_steps;
	/* The status changes if it would finish the run although a step is not done. */
	command->result.code = script_finish(script, command->result.code,
					     is_started && is_final(a->call, &command->result));
	a->verdict =
		command_judge(command, a->record->has_steps ? ATTEMPT_OF_RUNBOOK : ATTEMPT_OF_KEY);
	return is_started;
}

static void report_runbook(struct attempts *a)
{
	if (a->command.result.code != 0)
		break_silence(a); /* the log precedes the advice on how to resume */
	if (a->script.is_loaded)
		run_observer_notify(&a->call->observer,
				    (struct run_progress){ .kind = RUN_FINISHED,
							   .decision = a->script.verdict });
}

/* --- Storing the result. */

/* Store the state. Return EXIT_NO if another process has taken over the key. */
static enum exit_code store_state(struct attempts *a, enum request_state state)
{
	bool is_ours = false;
	enum store_result result;

	if (a->script.has_given_up)
		return EXIT_UNAVAILABLE;
	do /* a frozen store accepts the write, but does not respond */
		result = claim_store(a->call, &a->command, state, &is_ours);
	while (result == STORE_UNKNOWN && store_await_repeat(a->run->store, &a->record->why));
	if (result == STORE_DONE && !is_ours)
		return EXIT_NO;
	return run_store_report(a->run, result);
}

/*
 * Record a failure. If that fails, as on a full store, delete the record instead, which also allows
 * a rerun. Return EXIT_NO if another process has taken over the key.
 */
static enum exit_code store_failure(struct attempts *a)
{
	enum exit_code code = store_state(a, REQUEST_FAILED);
	bool is_ours = false;

	if (code == EXIT_YES || code == EXIT_NO)
		return code;
	if (!claim_may_forget(a->call))
		return code;
	code = run_store_report(a->run, request_record_forget(a->record, &is_ours));
	return code == EXIT_YES && !is_ours ? EXIT_NO : code;
}

/* Store the run as done, with a digest of its input, and let its steps expire with it. */
static enum exit_code store_final(struct attempts *a)
{
	enum exit_code code;
	uint64_t lease;
	bool is_ours;

	if (!a->record->has_steps)
		key_variables_add_stream(a->run, input_relay_digest(&a->command.input));
	code = store_state(a, REQUEST_DONE);
	lease = request_record_lease(a->record);
	if (code != EXIT_YES || !a->record->has_steps)
		return code;
	(void)run_index_remove(a->run); /* or a later run does */
	if (lease != 0 && run_store_set_lease(a->run, lease, &is_ours) != STORE_DONE)
		log_warning_cause(&a->record->why, "%s: its steps will not expire with it",
				  a->run->key);
	return code;
}

/*
 * Record the run as crashed, because its command did not exit normally, and return the exit status.
 * A failure to store that state is harmless: the end of the lease has the same effect.
 */
static enum exit_code finish_in_doubt(struct attempts *a)
{
	const struct recorded_result *r = &a->command.result;

	(void)store_state(a, REQUEST_CRASHED);
	a->call->result = ONCE_CUT_SHORT;
	if (a->record->has_steps)
		report_runbook(a);
	if (a->script.has_given_up)
		return EXIT_UNKNOWN; /* the user has interrupted the wait for the store */
	if (r->end == RECORDED_KILLED && r->end_signal == 0)
		return EXIT_UNKNOWN; /* no signal to this process explains the end */
	if (r->end == RECORDED_INTERRUPTED) /* the command's own status may look like a failure */
		return (enum exit_code)(128 + SIGINT);
	return (enum exit_code)r->code;
}

/* Return whether the status of the last attempt is to be replayed, instead of allowing a rerun. */
static bool is_result_final(const struct attempts *a, unsigned status)
{
	if (status == 0 || a->script.is_finished)
		return true;
	/*
	 * --keep always also keeps a failure, except that of a script with steps, or one whose
	 * retry a signal has prevented.
	 */
	return a->call->keeps_failure && !a->record->has_steps && a->verdict != ATTEMPT_CANCELED;
}

/* Store the outcome of the last attempt, and return the exit status of `once`. */
static enum exit_code finish(struct attempts *a)
{
	unsigned status = a->command.result.code;
	bool is_final_result = is_result_final(a, status);
	enum exit_code store_code;

	command_crash_if_requested(&a->command, CRASH_RAN);
	a->call->code = status;
	a->call->is_late = a->command.result.end == RECORDED_TIMED_OUT ||
			   a->command.result.end == RECORDED_EXITED_LATE;
	if (a->command.result.end != RECORDED_EXITED)
		return finish_in_doubt(a);
	a->call->result = ONCE_RAN;
	store_code = is_final_result ? store_final(a) : store_failure(a);
	command_crash_if_requested(&a->command, CRASH_KEPT);
	if (store_code == EXIT_YES && a->record->has_steps)
		report_runbook(a);
	if (store_code == EXIT_YES)
		return (enum exit_code)status;
	claim_report_unstored(a->call, status, store_code == EXIT_NO);
	return EXIT_UNKNOWN;
}

/* --- Attempts. */

/*
 * Claim the record and run the command once. Return EXIT_YES if the command was started, EXIT_RETRY
 * if another process has changed the record first, or the status of a failure.
 */
static enum exit_code attempt(struct attempts *a)
{
	bool was_in_doubt =
		a->record->state == REQUEST_CRASHED || a->command.result.end != RECORDED_EXITED;
	int error = hold_output(a);
	bool is_ours = false;
	enum exit_code code;

	if (error < 0)
		return command_report_errno(a->run->key, HELD_OUTPUT_FAILURE, error);
	code = claim_report(a->call,
			    request_record_start(a->record, a->record->print, &a->lease, &is_ours),
			    &a->record->why);
	if (code != EXIT_YES)
		return code;
	if (!is_ours)
		return EXIT_RETRY;
	command_crash_if_requested(&a->command, CRASH_CLAIMED);
	if (run_command(a))
		return EXIT_YES;
	/* The command has not started, so the outcome of an earlier crash is still unknown. */
	if (was_in_doubt)
		(void)store_state(a, REQUEST_CRASHED);
	else
		(void)store_failure(a);
	return (enum exit_code)a->command.result.code;
}

/*
 * Decide whether to retry the attempt that has just ended, and if so, sleep until the retry is due.
 * Return false if there will be none.
 */
static bool pause_before_retry(struct attempts *a)
{
	bool is_in_doubt = a->command.result.end != RECORDED_EXITED;

	if (a->verdict != ATTEMPT_RETRY)
		return false;
	if (a->script.is_finished)
		return false; /* the status of --keep STATUS has finished the run */
	if (a->run->rules.has_unnamed)
		return false; /* --assume-done would stop at the same step */
	if (a->is_claim_lost)
		return false; /* another call may be running the command */
	if (!command_has_same_input(&a->command))
		return false;
	/* Record the failure, so that a crash during the pause does not leave it in doubt. */
	if (!is_in_doubt && store_state(a, REQUEST_RETRYING) != EXIT_YES)
		return false;
	if (command_pause(&a->command))
		return !a->is_claim_lost;
	/* A signal has ended the pause, so do not wait for an unavailable store either. */
	a->verdict = ATTEMPT_CANCELED;
	store_set_wait(a->run->store, 0);
	return false;
}

/*
 * Obtain a lease, run the attempts, and store the result. Return the exit status, or EXIT_RETRY if
 * another process has changed the record before the first attempt.
 */
static enum exit_code run_with_retries(struct attempts *a)
{
	enum exit_code code = claim_grant(a->call, &a->lease);
	struct err err;

	if (code != EXIT_YES)
		return code;
	command_crash_if_requested(&a->command, CRASH_LEASED);
	once_call_bind(a->call); /* put the command and its variables into the record */
	do
		code = attempt(a);
	while (code == EXIT_YES && pause_before_retry(a));
	/*
	 * If a retry (retry > 0) could not claim the record, the command has already run.
	 * EXIT_RETRY and EXIT_UNAVAILABLE would suggest that it has not, so replace them.
	 */
	if (code == EXIT_YES) {
		code = finish(a);
	} else if (code == EXIT_RETRY && a->command.retry > 0) {
		log_error("%s: not retried: the claim on this run was lost", a->run->key);
		code = EXIT_LOST;
	} else if (code == EXIT_UNAVAILABLE && a->command.retry > 0) {
		log_error("%s: the command has run, but could not be retried", a->run->key);
		code = EXIT_UNKNOWN;
	}
	/* If this fails, or the user has ended the wait for the store, the lease simply expires. */
	if (!a->script.has_given_up)
		(void)store_lease_revoke(a->run->store, a->lease.id, &err);
	return code;
}

/* Run the probe of "--on-crash ask:COMMAND", and act on its answer. */
static enum exit_code run_after_probe(struct attempts *a)
{
	enum exit_code answer = command_probe(&a->command);

	store_set_wait(a->run->store, result_wait_ms(a));
	if (answer == EXIT_UNKNOWN)
		return answer;
	a->call->is_confirmed = answer == EXIT_YES;
	/* The probe has confirmed this call's work, so the result belongs to its file, if any. */
	if (a->call->is_confirmed && a->record->lacks_file)
		once_call_bind_input(a->call);
	return answer == EXIT_YES ? finish(a) : run_with_retries(a);
}

/* Store the key as done. Return EXIT_RETRY if another process has changed the record first. */
static enum exit_code record_as_done(struct attempts *a)
{
	enum exit_code code;

	once_call_assume_done(a->call);
	code = store_final(a);
	a->call->is_confirmed = code == EXIT_YES;
	if (code == EXIT_YES)
		a->call->result = ONCE_RAN;
	return code == EXIT_NO ? EXIT_RETRY : code;
}

/* Configure a->command for the attempts of this call. */
static void init_command(struct attempts *a)
{
	const struct store_options *options = a->run->options;
	struct once_command *c = &a->command;

	command_init(c, a->call->options, a->run->key);
	input_relay_start_digest(&c->input);
	c->run = (struct recorded_run){ .argv = a->call->argv,
					.grace_ms = CLAIM_GRACE_MS_MAX,
					.liveness_fd = store_options_liveness(options),
					.skips_flush = a->call->skips_flush,
					.ctrl_c_count = &a->script.ctrl_c_count,
					.on_signal = cancel_steps,
					.on_wait = on_wait,
					.is_busy = has_steps_left,
					.arg = a };
	c->key = a->run->key;
	c->id = a->record->id;
	c->attempt = a->record->attempt;
	/* Unless the user passes credentials on, remove HOLDFAST_USER from the environment. */
	c->hides_user = !options->passes_credentials;
}

/*
 * Set up the command, run it with its retries while termination signals are blocked, and clean up.
 */
enum exit_code once_call_attempt(struct once_call *call)
{
	struct attempts a = { .call = call,
			      .run = &call->run,
			      .record = &call->run.record,
			      .interrupt_fd = open_interrupt_fd(),
			      .held = HELD_OUTPUT_INIT,
			      .silenced = HELD_OUTPUT_INIT,
			      .silences_output = call->is_silent && output_is_log() };
	sigset_t old_mask;
	enum exit_code code;

	init_command(&a);
	call->command = &a.command;
	store_set_liveness(a.run->store, a.command.run.liveness_fd);
	command_block_signals(&old_mask);
	if (assumption_of(a.run, RUNBOOK_SCRIPT) == ASSUMPTION_DONE)
		code = record_as_done(&a);
	else if (a.record->state == REQUEST_CRASHED && !once_call_may_rerun(call))
		code = run_after_probe(&a); /* it decides whether to run the command again */
	else
		code = run_with_retries(&a);
	/*
	 * If another process was first and nothing has run, the caller reads the record again and
	 * may wait, so unblock the signals. Otherwise, write any output that was held back.
	 */
	if (code == EXIT_RETRY && call->result == ONCE_UNDECIDED)
		(void)sigprocmask(SIG_SETMASK, &old_mask, NULL);
	else if (!a.silences_output)
		code = command_deliver_output(&a.command, &a.held, code);
	if (code != EXIT_YES)
		break_silence(&a);
	held_output_release(&a.silenced);
	held_output_release(&a.held);
	fd_release(a.command.run.liveness_fd);
	wake_on_interrupt(&a, false);
	fd_release(a.interrupt_fd);
	call->command = NULL;
	command_release(&a.command);
	return code;
}
