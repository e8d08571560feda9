/*
 * Runs the command of an invocation under a lease, with retries, and stores the result.
 *
 * Termination signals stay blocked from the claim on, so that the result is recorded in any case.
 */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/backoff.h"
#include "base/mem.h"
#include "base/num.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/file.h"
#include "os/log.h"
#include "os/random.h"
#include "process/recorded_run.h"
#include "invocation.h"

#include "base/banned.h"

enum {
	LOST_AFTER_S = 15, /* the default of --lost-after */
	GRANTS_MAX = 5, /* requests for a lease whose responses are lost */
	RESTORE_AGAIN_MS = 1000,
	RESULT_WAIT_MS = 300000, /* for the store to accept a result, without --wait or --no-wait */
	RETRY_MS_MAX = 60000, /* the delay stops doubling here */
	GRACE_MS_MAX = 5000,
	GRACE_PART = 3, /* if once dies, its command must be gone before the lease expires */
	PIECE_BYTES = 1 << 16
};

/* Points at which a test can make this process crash. */
enum crash_point {
	CRASH_NOWHERE,
	CRASH_LEASED,
	CRASH_CLAIMED,
	CRASH_RUNNING,
	CRASH_RAN,
	CRASH_KEPT
};

struct attempts {
	struct invocation *in;
	struct once_target *target;
	struct request_record *record;
	struct store_choice choice; /* the store that steps must use */
	struct lease lease;
	int liveness_fd; /* lets a local store detect that the command is gone, or negative */
	bool is_claim_lost; /* the lease has ended, and the user has been warned */
	struct step_parent steps;
	struct input_replay input; /* used only with --retries */
	int held_fd; /* holds the standard output of an attempt that may be retried, or -1 */
	uint64_t retry; /* the number of retries so far */
	struct recorded_result result; /* of the last attempt */
};

static void crash_if_requested(const struct attempts *a, enum crash_point point)
{
	if (a->in->config->crash_at == (int)point)
		(void)kill(getpid(), SIGKILL); /* does not return */
}

static void log_errno(const struct attempts *a, const char *what, int error)
{
	struct err err;

	err_set_errno(&err, error);
	log_error("%s: %s: %s", a->target->name, what, err.text);
}

/* --- The lease. */

static enum store_result grant(struct attempts *a, uint64_t ttl_s, struct err *err)
{
	enum store_result result;
	unsigned count = 0;

	store_own_leases(a->target->store, STORE_PROCESS);
	do
		result = lease_grant(&a->lease, a->target->store, ttl_s, err);
	while (result == STORE_UNKNOWN && ++count < GRANTS_MAX); /* an unused lease expires */
	store_own_leases(a->target->store, STORE_NOBODY);
	return result == STORE_UNKNOWN ? STORE_UNAVAILABLE : result;
}

/* Report the result of a request that precedes the command. */
static enum exit_code report_claim(struct attempts *a, enum store_result result,
				   const struct err *err)
{
	if (result != STORE_UNAVAILABLE || store_recovery_ms(a->target->store) == 0)
		return store_report(result, err);
	log_error("%s: not run: %s; hint: try again later, or use %s--wait", a->target->name,
		  err->text, a->in->wait_ms > 0 ? "a longer " : "");
	return EXIT_UNAVAILABLE;
}

/* Grant the lease of a run. The default TTL is lowered to the store's failover wait. */
static enum exit_code grant_lease(struct attempts *a)
{
	uint64_t lost_ms = a->in->config->lost_ms;
	uint64_t ttl_s = lost_ms == 0 ? LOST_AFTER_S : (lost_ms + 999) / 1000;
	struct store *s = a->target->store;
	enum store_result result;
	struct store_info info;
	struct err err;

	if (a->in->has_default_wait)
		store_wait_for_recovery(s);
	result = grant(a, ttl_s, &err);
	if (result != STORE_REFUSED || !store_has_failover_wait(s) ||
	    store_inspect(s, &info, &err) != STORE_DONE || ttl_s <= info.failover_wait_s)
		return report_claim(a, result, &err);
	if (lost_ms == 0)
		return report_claim(a, grant(a, info.failover_wait_s, &err), &err);
	log_error("--lost-after is %" PRIu64
		  "s, but the store's failover wait allows at most %" PRIu64
		  "s; hint: use a shorter time, or run: paxosctl failover-wait %" PRIu64 "s",
		  ttl_s, info.failover_wait_s, ttl_s);
	return EXIT_USAGE;
}

/*
 * Repeat a claim that has expired or that a failover has lost, so that no other call starts the
 * command. Return STORE_REFUSED if the key is no longer ours.
 */
static enum store_result restore_claim(struct attempts *a)
{
	struct store *s = a->target->store;
	enum store_result result;
	bool is_ours = false;
	struct lease lease;
	struct err err;

	/* A recovering store accepts no new key on the lease of a lock. */
	store_own_leases(s, store_recovery_ms(s) > 0 ? STORE_KEYS : STORE_HOLDER);
	result = lease_grant(&lease, s, a->lease.ttl_s, &err);
	store_own_leases(s, STORE_NOBODY);
	if (result == STORE_DONE)
		result = request_record_restore(a->record, &lease, &is_ours);
	if (result != STORE_DONE)
		return result;
	if (!is_ours)
		return STORE_REFUSED; /* the new lease has no keys, and expires */
	a->lease = lease;
	log_warning("%s: the store had dropped the claim on this run; it has been restored",
		    a->target->name);
	return STORE_DONE;
}

static uint64_t renew_lease(void *arg)
{
	struct attempts *a = arg;
	enum store_result result;
	struct err err;

	crash_if_requested(a, CRASH_RUNNING);
	/* The command continues if the claim is lost. Storing the result detects a takeover. */
	if (a->is_claim_lost || a->lease.id == 0)
		return UINT64_MAX;
	result = lease_renew_if_due(&a->lease, &err);
	if (result == STORE_REFUSED) {
		result = restore_claim(a);
		if (result != STORE_DONE && result != STORE_REFUSED)
			return RESTORE_AGAIN_MS;
	}
	if (result != STORE_REFUSED)
		return lease_due_ms(&a->lease) + 1;
	a->is_claim_lost = true;
	log_warning("%s: the claim on this run was lost: %s; the command continues, but another "
		    "call may run it at the same time",
		    a->target->name, err.text);
	return UINT64_MAX;
}

/* --- Running a command. */

static int before_exec(void *arg)
{
	const struct attempts *a = arg;

	step_parent_note_output(&a->steps);
	return a->in->step == NULL ? 0 : step_child_restore(a->in->step);
}

static uint64_t deadline_of(const struct run_config *c)
{
	if (c->end_ms != 0)
		return c->end_ms;
	return c->limit_ms == 0 ? UINT64_MAX : clock_now_ms() + c->limit_ms;
}

/* The result gets a full wait of its own. A signal limits one that the user has not chosen. */
static uint64_t result_wait_ms(const struct attempts *a, uint64_t grace_ms)
{
	const struct invocation *in = a->in;

	if (a->result.end_signal != 0 && (in->has_default_wait || in->wait_ms == UINT64_MAX))
		return grace_ms;
	return in->has_default_wait ? RESULT_WAIT_MS : in->wait_ms;
}

/* Run argv, and set a->result and the record's output. Return EXIT_YES if it was started. */
static enum exit_code run_command(struct attempts *a, char *const *argv, struct input_replay *input,
				  int out_fd)
{
	const struct invocation *in = a->in;
	const struct once_target *t = a->target;
	bool hides_user = in->step == NULL && !in->store_options->passes_credentials;
	uint64_t grace_ms = a->lease.id == 0 ? GRACE_MS_MAX : a->lease.ttl_s * 1000 / GRACE_PART;
	char key[sizeof(t->name)], number[sizeof("ONCE_ATTEMPT=") + NUM_TEXT_BYTES];
	const char *const variables[] = { key, number, a->steps.variable,
					  hides_user ? STORE_USER_VARIABLE : NULL, NULL };
	struct recorded_run run = { .argv = argv,
				    .variables = variables,
				    .deadline_ms = deadline_of(in->config),
				    .grace_ms = grace_ms < GRACE_MS_MAX ? grace_ms : GRACE_MS_MAX,
				    .liveness_fd = a->liveness_fd,
				    .input = input,
				    .out_fd = out_fd,
				    .out = &a->record->out,
				    .err = &a->record->err,
				    .before_exec = before_exec,
				    .on_wait = renew_lease,
				    .arg = a };
	struct err err;
	int error;

	(void)snprintf(key, sizeof(key), "ONCE_KEY=%s%s%s", t->key, t->path == NULL ? "" : "/",
		       t->path == NULL ? "" : t->path);
	(void)snprintf(number, sizeof(number), "ONCE_ATTEMPT=%" PRIu64, a->record->attempt);
	buf_release(run.out);
	buf_release(run.err);
	buf_init(run.out, in->config->output_max);
	buf_init(run.err, in->config->output_max);
	store_set_wait(t->store, 0);
	error = recorded_run(&run, &a->result, &err);
	store_set_wait(t->store, result_wait_ms(a, run.grace_ms));
	if (error < 0) {
		log_error("cannot run %s: %s", argv[0], err.text);
		return error == -ENOSYS ? EXIT_UNAVAILABLE : exit_not_run(error);
	}
	if (a->result.is_output_held)
		log_warning(CHILD_HELD_WARNING);
	if (a->result.is_output_held && a->in->config->logs_to_status) /* the caller loses output */
		(void)dprintf(STDERR_FILENO, "rpc: warning: %s\n", CHILD_HELD_WARNING);
	if (a->result.input_error != 0)
		log_errno(a, "cannot read input", a->result.input_error);
	return EXIT_YES;
}

static void publish_context(struct attempts *a)
{
	const struct invocation *in = a->in;
	char line[REQUEST_LINE_BYTES];
	struct step_context context = { .key = a->target->key,
					.path = a->target->path,
					.claim_key = a->record->key.data,
					.claim_line = line,
					.store = *in->store_options,
					.is_quiet = in->is_quiet,
					.has_log_output = in->step == NULL ||
							  in->step->context.has_log_output };

	request_record_format(a->record, line);
	context.store.url = a->choice.url;
	step_parent_open(&a->steps, &context);
}

/*
 * Append the name of a step of the run that has failed or crashed, perhaps in an earlier call.
 * Return the exit status of the search.
 */
static enum exit_code find_failed_step(const struct once_target *t, struct buf *out)
{
	struct arena arena = ARENA_INIT;
	struct runbook_step *steps = NULL;
	size_t count = 0;
	struct err err;
	enum exit_code code =
		store_report(runbook_list(t->store, t->key, &arena, &steps, &count, &err), &err);

	for (size_t i = 0; code == EXIT_YES && i < count && out->size == 0; i++) {
		enum request_state state = steps[i].record.state;

		/* An operator may have marked the step that contains a failed one. */
		if ((state == REQUEST_FAILED || state == REQUEST_CRASHED) &&
		    strchr(steps[i].path, '/') == NULL)
			buf_add_str(out, steps[i].path);
	}
	arena_release(&arena);
	return code;
}

/*
 * A script has not succeeded if it has ignored or skipped a failed step, or has not waited for one.
 * Neither has a step that got its input from a failed one.
 */
static void check_steps(struct attempts *a)
{
	struct buf unfinished = BUF_INIT(LIMIT_RECORD_BYTES);
	bool is_resumed = a->in->step == NULL && a->record->has_steps;

	if (step_parent_close(&a->steps, &unfinished))
		a->record->has_steps = true;
	if (a->result.code == 0 && unfinished.size == 0 && is_resumed)
		a->result.code = find_failed_step(a->target, &unfinished);
	if (a->result.code == 0 && a->in->step != NULL && step_child_has_bad_input(a->in->step)) {
		log_error("%s: its input comes from a step that has failed", a->target->name);
		a->result.code = EXIT_MIXED;
	}
	if (unfinished.size > 0 && a->result.code == 0) {
		log_error("%s: the script exited with status 0, but its step %s has not succeeded; "
			  "hint: use set -e, and wait for steps that run in the background; if the "
			  "step is obsolete, use once mark",
			  a->target->name, unfinished.data);
		a->result.code = EXIT_MIXED;
	}
	buf_release(&unfinished);
}

/* --- Output that is held back, because only that of the last attempt is delivered. */

static int hold_output(struct attempts *a)
{
	(void)fd_close(a->held_fd); /* this discards the output of the previous attempt */
	a->held_fd = -1;
	if (a->retry == a->in->config->retries || isatty(STDOUT_FILENO))
		return 0;
	a->held_fd = file_open_temporary();
	return a->held_fd < 0 ? a->held_fd : 0;
}

static int deliver_output(const struct attempts *a)
{
	char *piece = mem_alloc(PIECE_BYTES);
	uint64_t offset = 0;
	int64_t n = 0;
	int r = 0;

	while (r == 0 && (n = fd_read_at(a->held_fd, piece, PIECE_BYTES, offset)) > 0) {
		r = fd_write(STDOUT_FILENO, span_of(piece, (size_t)n));
		offset += (uint64_t)n;
	}
	mem_free(piece);
	return n < 0 ? (int)n : r == -EPIPE ? 0 : r;
}

/* --- Storing the result. */

/* An unfinished runbook and a run in doubt never expire, and a step expires only with its run. */
static uint64_t kept_s_of(const struct attempts *a, enum request_state state)
{
	if (state == REQUEST_DONE || (state == REQUEST_FAILED && !a->record->has_steps))
		return (a->in->kept_ms + 999) / 1000;
	return 0;
}

/* Store the state. Return EXIT_NO if another process has taken over the key. */
static enum exit_code store_state(struct attempts *a, enum request_state state)
{
	struct request_record *r = a->record;
	bool is_ours = false;
	enum store_result result;

	r->code = a->result.code;
	r->cut = (a->result.is_out_cut ? REQUEST_OUT_CUT : 0U) |
		 (a->result.is_err_cut ? REQUEST_ERR_CUT : 0U);
	result = request_record_finish(r, state, kept_s_of(a, state), &is_ours);
	if (result == STORE_DONE && !is_ours)
		return EXIT_NO;
	return store_report(result, &r->why);
}

/* Record a failure. If that fails, as on a full store, delete a record that has no steps. */
static enum exit_code store_failure(struct attempts *a)
{
	enum exit_code code = store_state(a, REQUEST_FAILED);
	bool is_ours = false;

	if (code == EXIT_YES || code == EXIT_NO || a->record->has_steps)
		return code;
	code = store_report(request_record_forget(a->record, &is_ours), &a->record->why);
	return code == EXIT_YES && !is_ours ? EXIT_NO : code;
}

static enum exit_code store_success(struct attempts *a)
{
	struct request_record *r = a->record;
	enum exit_code code = store_state(a, REQUEST_DONE);
	bool is_ours;

	if (code == EXIT_YES && r->has_steps && request_record_lease(r) != 0 &&
	    runbook_set_lease(r, a->target->store, a->target->key, request_record_lease(r),
			      &is_ours) != STORE_DONE)
		log_warning("%s: its steps will not expire with it: %s", a->target->name,
			    r->why.text);
	return code;
}

/* If the state cannot be stored, the end of the lease has the same effect. */
static enum exit_code finish_in_doubt(struct attempts *a)
{
	(void)store_state(a, REQUEST_CRASHED);
	a->in->result_name = "crashed";
	log_error("%s: cut short with status %u; %s", a->target->name, a->result.code,
		  a->record->has_steps ? "see once steps" : "its outcome is unknown");
	return a->result.end_signal != 0 ? (enum exit_code)a->result.code : EXIT_UNKNOWN;
}

static enum exit_code finish(struct attempts *a)
{
	unsigned status = a->result.code;
	bool is_done = status == 0 || (a->in->config->keeps_all && !a->record->has_steps);
	enum exit_code code;

	crash_if_requested(a, CRASH_RAN);
	a->in->code = status;
	if (a->result.end == RECORDED_KILLED)
		return finish_in_doubt(a);
	a->in->result_name = "ran";
	a->in->is_late = a->result.end == RECORDED_TIMED_OUT;
	code = is_done ? store_success(a) : store_failure(a);
	crash_if_requested(a, CRASH_KEPT);
	if (code == EXIT_YES)
		return (enum exit_code)status;
	log_error("%s: the command exited with status %u, but the result could not be stored%s",
		  a->target->name, status,
		  code == EXIT_NO ? ": the claim on this run was lost" : "");
	return EXIT_UNKNOWN;
}

/* --- Attempts. */

static bool is_withdrawn(void)
{
	sigset_t pending;

	return sigpending(&pending) == 0 && sigismember(&pending, RECORDED_WITHDRAW_SIGNAL) == 1;
}

/* Claim the record and run the command. Return EXIT_YES if it was started. */
static enum exit_code attempt(struct attempts *a)
{
	const struct run_config *c = a->in->config;
	uint64_t start_ms;
	bool is_ours = false;
	enum exit_code code = EXIT_IO;
	int error = hold_output(a);

	if (error < 0)
		log_errno(a, "cannot create a temporary file for --retries", error);
	else
		code = report_claim(
			a, request_record_start(a->record, a->in->print, &a->lease, &is_ours),
			&a->record->why);
	if (code != EXIT_YES || !is_ours)
		return code == EXIT_YES ? EXIT_RETRY : code;
	crash_if_requested(a, CRASH_CLAIMED);
	if (a->retry == 0 && is_withdrawn()) { /* attempts_run unblocks the signal */
		a->result.code = EXIT_NOT_RUNNABLE;
		(void)store_failure(a);
		return EXIT_RETRY;
	}
	start_ms = clock_now_ms();
	publish_context(a);
	code = run_command(a, a->in->argv, c->retries > 0 ? &a->input : NULL,
			   a->held_fd < 0 ? STDOUT_FILENO : a->held_fd);
	check_steps(a);
	a->record->duration_ms = clock_now_ms() - start_ms;
	if (a->result.end == RECORDED_TIMED_OUT && c->limit_ms != 0)
		log_error("%s: terminated at its time limit", a->target->name);
	if (code != EXIT_YES) { /* record that the command could not be started */
		a->result.code = code;
		(void)store_failure(a);
	}
	return code;
}

bool attempts_status_is_listed(const char *list, unsigned code)
{
	struct span rest = span_str(list), word;
	bool is_listed = code == 0;
	uint64_t number;

	while (span_cut(&rest, ',', &word)) {
		if (num_parse(word, 1, UINT8_MAX, &number) < 0)
			return false;
		is_listed = is_listed || number == code;
	}
	return is_listed;
}

static bool is_worth_retrying(const struct attempts *a)
{
	const struct run_config *c = a->in->config;
	const struct recorded_result *result = &a->result;

	if (result->code == 0 || a->retry == c->retries || a->is_claim_lost ||
	    result->end_signal != 0 || result->end == RECORDED_INTERRUPTED ||
	    (result->end == RECORDED_KILLED && !invocation_may_rerun(a->in)) ||
	    (c->retry_on != NULL && !attempts_status_is_listed(c->retry_on, result->code)))
		return false;
	if (input_replay_can_repeat(&a->input))
		return true;
	log_warning("%s: not retried, because the input that it has read cannot be repeated; hint: "
		    "redirect the input from a file",
		    a->target->name);
	return false;
}

/* Sleep before a retry. Return false if there will be none. */
static bool pause_before_retry(struct attempts *a)
{
	const struct run_config *c = a->in->config;
	uint64_t max_ms = c->retry_delay_ms > RETRY_MS_MAX ? c->retry_delay_ms : RETRY_MS_MAX;
	uint64_t bits, pause_ms;
	char text[NUM_TEXT_BYTES];

	/* Record the failure, so that a crash during the pause does not leave it in doubt. */
	if (a->result.end != RECORDED_KILLED && store_state(a, REQUEST_RETRYING) != EXIT_YES)
		return false;
	random_fill(&bits, sizeof(bits));
	pause_ms = backoff_jitter_ms(backoff_ms(c->retry_delay_ms, max_ms, a->retry), bits);
	a->retry++;
	log_warning("%s: exited with status %u; retry %" PRIu64 " of %" PRIu64 " in %s",
		    a->target->name, a->result.code, a->retry, c->retries,
		    num_duration_text(pause_ms < 10000 ? pause_ms : pause_ms / 1000 * 1000, text));
	a->result.end_signal = child_pause(pause_ms, renew_lease, a);
	if (a->result.end_signal != 0) {
		a->result.code = 128U + (unsigned)a->result.end_signal;
		store_set_wait(a->target->store, 0);
	}
	return a->result.end_signal == 0 && !a->is_claim_lost;
}

static enum exit_code run_with_retries(struct attempts *a)
{
	enum exit_code code = grant_lease(a);
	struct err err;

	if (code != EXIT_YES)
		return code;
	crash_if_requested(a, CRASH_LEASED);
	do
		code = attempt(a);
	while (code == EXIT_YES && is_worth_retrying(a) && pause_before_retry(a));
	if (code == EXIT_YES) {
		code = finish(a);
	} else if (code == EXIT_RETRY && a->retry > 0) {
		log_error("%s: not retried: the claim on this run was lost", a->target->name);
		code = EXIT_LOST;
	}
	(void)store_lease_revoke(a->target->store, a->lease.id, &err); /* or it expires */
	return code;
}

/* Run the probe of "--on-crash ask:COMMAND", and act on its answer. */
static enum exit_code run_after_probe(struct attempts *a)
{
	char shell[] = "/bin/sh", flag[] = "-c";
	char script[] = "exec /bin/sh -c \"$0\" </dev/null"; /* the input is for the command */
	char *const argv[] = { shell, flag, script, strchr(a->in->config->on_crash, ':') + 1,
			       NULL };
	enum exit_code code;

	if (run_command(a, argv, NULL, STDERR_FILENO) != EXIT_YES ||
	    a->result.end != RECORDED_EXITED || a->result.code > 1) {
		log_error("%s: the previous run crashed, and the --on-crash probe was "
			  "inconclusive",
			  a->target->name);
		return EXIT_UNKNOWN;
	}
	if (a->result.code == 1)
		return run_with_retries(a);
	a->result = (struct recorded_result){ .end = RECORDED_EXITED,
					      .is_out_cut = a->in->step != NULL };
	buf_reset(&a->record->out);
	buf_reset(&a->record->err);
	code = finish(a);
	return code == EXIT_YES ? invocation_check_output(a->in) : code;
}

/* SIGXFSZ is blocked too, so that a limit on the size of files is an ordinary write error. */
static void block_signals(sigset_t *before)
{
	sigset_t set = child_termination_signals();

	sigaddset(&set, SIGXFSZ);
	sigaddset(&set, RECORDED_WITHDRAW_SIGNAL);
	(void)sigprocmask(SIG_BLOCK, &set, before); /* cannot fail with these arguments */
	sigdelset(before, RECORDED_WITHDRAW_SIGNAL);
}

enum exit_code attempts_run(struct invocation *in)
{
	struct attempts a = { .in = in,
			      .target = &in->target,
			      .record = &in->target.record,
			      .steps = { .variable = STEP_VARIABLE },
			      .held_fd = -1 };
	sigset_t mask, termination = child_termination_signals();
	enum exit_code code;
	struct err err;

	if (store_options_choose(&a.choice, in->store_options, STORE_DEFAULT_LOCAL, &err) < 0)
		return store_report(STORE_UNAVAILABLE, &err);
	a.liveness_fd = store_options_liveness(in->store_options, STORE_DEFAULT_LOCAL);
	store_set_liveness(a.target->store, a.liveness_fd);
	input_replay_init(&a.input);
	block_signals(&mask);
	if (a.record->state == REQUEST_CRASHED && !invocation_may_rerun(in))
		code = run_after_probe(&a);
	else
		code = run_with_retries(&a);
	if (code == EXIT_RETRY && in->result_name == NULL) {
		(void)sigprocmask(SIG_SETMASK, &mask, NULL);
	} else if (a.held_fd >= 0 && a.result.output_error == 0) {
		(void)sigprocmask(SIG_UNBLOCK, &termination, NULL); /* the reader may stall */
		a.result.output_error = deliver_output(&a);
	}
	if (a.result.output_error != 0 && a.result.end == RECORDED_EXITED) {
		log_errno(&a, "cannot write output", a.result.output_error);
		code = code == EXIT_YES ? EXIT_IO : code;
	}
	(void)fd_close(a.held_fd); /* neither has unsaved data */
	(void)fd_close(a.liveness_fd);
	input_replay_release(&a.input);
	store_choice_release(&a.choice);
	return code;
}
