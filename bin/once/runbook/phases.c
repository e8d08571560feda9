/*
 * Serves one `once step` command in the run (the `once` process that has started the script), from
 * the step's first request until its result is stored. The run asks core/runbook what the step must
 * do, stores that decision, and only then replies to the step.
 *
 * The step's connection moves through the phases of enum step_phase (connection.h). Each phase has
 * a function, which returns the milliseconds until the connection should be advanced again. NOW
 * means at once, usually because the phase has changed. LATER means that nothing can happen until a
 * message arrives.
 */
#include <stdio.h>

#include "base/num.h"
#include "client/store_loss.h"
#include "os/cancel.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/once/runbook/abandoned.h"
#include "bin/once/runbook/arrival.h"
#include "bin/once/runbook/bindings.h"
#include "bin/once/runbook/connection.h"

#include "base/banned.h"

#define NOW 0
#define LATER UINT64_MAX

enum {
	OUTAGE_PAUSE_MS = 250,
	POLL_MS = 50,
	POLL_MS_MAX = 2000,
	ERROR_BYTES = 160
};

static bool has_flag(const struct step_message *m, enum step_message_flag flag)
{
	return (m->flags & flag) != 0;
}

static void notify(const struct step_connection *c, enum run_progress_kind kind, uint32_t step,
		   struct span text)
{
	run_observer_notify(c->script->config.observer,
			    (struct run_progress){ .kind = kind,
						   .step = step,
						   .decision = c->decision,
						   .flags = c->enter.flags,
						   .has_time_limit = c->enter.time_ms != 0,
						   .text = text });
}

static uint64_t move(struct step_connection *c, enum step_phase phase)
{
	c->phase = phase;
	return NOW;
}

static uint64_t answer(struct step_connection *c, unsigned code, unsigned flags)
{
	struct step_message m = { .type = STEP_RESULT, .code = (uint8_t)code, .flags = flags };

	if (has_flag(&m, STEP_IS_DONE))
		m.value = buf_span(&c->value);
	step_peer_send(&c->peer, &m);
	return move(c, PHASE_IDLE);
}

/*
 * Record whether a store request has found the store unavailable. If so, return true: the caller
 * must repeat the request after a pause.
 */
static bool note_outage(struct script *s, enum store_result result)
{
	bool is_down = result == STORE_UNAVAILABLE || result == STORE_UNKNOWN;

	if (is_down && s->outage_until_ms == 0)
		log_warning_cause(&s->run->record.why, "waiting for the store");
	s->outage_until_ms = is_down ? clock_now_ms() + OUTAGE_PAUSE_MS : 0;
	return is_down;
}

static uint64_t fail_in_store(struct step_connection *c, enum store_result result)
{
	if (note_outage(c->script, result))
		return OUTAGE_PAUSE_MS;
	return answer(c, run_store_report(c->script->run, result), 0);
}

/*
 * If the run or an enclosing step has received a termination signal, return the exit status for a
 * step that can therefore not start. Otherwise, return 0.
 */
static uint8_t cancel_code(const struct step_connection *c)
{
	struct runbook *rules = &c->script->run->rules;
	int number = cancel_signal();

	if (number != 0)
		runbook_cancel(rules, RUNBOOK_SCRIPT, (uint8_t)(128 + number));
	return runbook_cancel_code(rules, c->step);
}

/* --- Decisions. */

/* Add an attempt or a wait to the step's history, and prepare the details to store with it. */
static void begin_attempt(struct step_connection *c, enum step_event_kind kind)
{
	static const struct span nothing = { 0 };
	struct once_step *step = c->script->run->steps[c->step];
	struct step_details *details = &step->details;

	/* A step that was already waiting in an earlier call continues that event. */
	if (kind != STEP_EVENT_WAIT || !step->is_stored_waiting)
		once_run_begin_event(c->script->run, c->step, kind, c->peer.pid);
	details->wants_value = has_flag(&c->enter, STEP_WANTS_VALUE);
	details->has_value = false;
	(void)snprintf(details->program, sizeof(details->program), "%.*s",
		       (int)c->enter.program.len, c->enter.program.data);
	/* If the step is already stored, delete the value and the log of its previous attempt. */
	if (step->revision != 0)
		c->change = (struct step_change){ .value = &nothing, .log = &nothing };
	c->has_started = true;
	c->since_ms = clock_now_ms();
}

/*
 * Start storing a decision of core/runbook. If the decision starts an attempt or a wait, first add
 * that event to the step's history.
 */
static uint64_t decide(struct step_connection *c, struct runbook_decision d)
{
	if (d.action == RUNBOOK_START || d.action == RUNBOOK_WAIT)
		begin_attempt(c, d.action == RUNBOOK_WAIT ? STEP_EVENT_WAIT : STEP_EVENT_ATTEMPT);
	c->decision = d;
	c->script->writer = c;
	return move(c, PHASE_STORING);
}

/* Record that the step's attempt has ended with this status before its command has started. */
static uint64_t end_unstarted(struct step_connection *c, uint8_t code)
{
	c->request =
		(struct step_message){ .code = code, .text = SPAN_LITERAL(STEP_UNSTARTED_REMARK) };
	return move(c, PHASE_ENDING);
}

/* Tell the step to run its command, or the `ask:` command of --on-crash (the probe). */
static uint64_t hand_over(struct step_connection *c, enum step_message_type type)
{
	const struct once_run *run = c->script->run;
	const struct once_step *step = run->steps[c->step];
	char key[ONCE_NAME_BYTES], id[REQUEST_ID_BYTES];
	struct step_message m = { .type = type };
	uint8_t cancel_status = cancel_code(c);

	/* Start nothing after a signal, which a script may survive, as bash survives SIGINT. */
	if (cancel_status != 0 && type == STEP_START) /* the attempt is stored as running */
		return end_unstarted(c, cancel_status);
	if (cancel_status != 0)
		return answer(c, cancel_status, 0);
	(void)snprintf(key, sizeof(key), "%s/%s", run->key, step->path);
	once_run_step_id(run, c->step, id);
	m.key = span_str(key);
	m.text = span_str(id);
	m.attempt = step->details.attempts;
	/* The steps inside the command refer to this step by the token. */
	m.token = c->token = ++c->script->last_token;
	m.grace_ms = c->script->config.grace_ms;
	m.flags = c->script->config.skips_flush ? STEP_SKIPS_FLUSH : 0U;
	step_peer_send(&c->peer, &m);
	return move(c, PHASE_RUNNING);
}

/* Return the exit status of a step whose command has ended without making the step done. */
static unsigned status_after_end(const struct runbook_step *s, enum runbook_reason reason)
{
	if (s->record.code != 0)
		return s->record.code;
	return s->attempt.was_refused_key ? EXIT_KEY_REUSED : run_reason_status(reason);
}

/* Return whether a step may retry a command that has ended without making the step done. */
static bool may_retry(const struct step_connection *c, const struct runbook_step *s,
		      enum runbook_reason reason)
{
	if (s->attempt.was_refused_key)
		return false; /* a tool in the command was refused its idempotency key */
	if (cancel_code(c) != 0)
		return false; /* the script has been canceled */
	/* After an unknown outcome, --on-crash must allow a rerun or provide a probe. */
	return reason != RUNBOOK_IN_DOUBT || has_flag(&c->enter, STEP_MAY_RERUN | STEP_HAS_PROBE);
}

/*
 * Tell the step that it has not succeeded. If its command has run (has_ended) and failed, the step
 * exits with the command's status, instead of the status for the decision's reason.
 */
static uint64_t stop(struct step_connection *c, bool has_ended)
{
	const struct runbook_step *s = &c->script->run->rules.steps[c->step];
	enum runbook_reason reason = c->decision.reason;
	unsigned code = status_after_end(s, reason);

	if (!has_ended)
		return answer(c, run_reason_status(reason), 0);
	return answer(c, code, may_retry(c, s, reason) ? STEP_MAY_RETRY : 0U);
}

/*
 * Report a stored decision to the observer, after the event that has led to it. A decision to
 * proceed becomes a stop if the script wants a value that the step does not have.
 */
static void announce(struct step_connection *c)
{
	struct script *s = c->script;
	struct span text = SPAN_LITERAL("");

	/*
	 * First report the event. If a command has ended, that is its end. Otherwise, a step that
	 * proceeds has either waited for `once mark` (has_started), or is skipped as done.
	 */
	if (c->has_ended)
		notify(c, RUN_ENDED_EVENT, c->step, c->request.text);
	else if (c->decision.action == RUNBOOK_PROCEED)
		notify(c, c->has_started ? RUN_ENDED_EVENT : RUN_SKIPPED, c->step, text);
	if (c->decision.action == RUNBOOK_PROCEED && has_flag(&c->enter, STEP_WANTS_VALUE) &&
	    !s->run->steps[c->step]->details.has_value)
		c->decision = (struct runbook_decision){ .action = RUNBOOK_STOP,
							 .reason = RUNBOOK_LACKS_VALUE,
							 .subject = c->step };
	if (c->decision.reason == RUNBOOK_CHANGED_VARIABLE)
		text = arrival_variable_name(&c->enter, c->decision.variable);
	notify(c, RUN_DECIDED, c->step, text);
}

/* Act on a decision that has been stored: report it, and reply to the step or let it wait. */
static uint64_t carry_out(struct step_connection *c)
{
	const struct runbook_step *s = &c->script->run->rules.steps[c->step];
	/* An attempt has just ended, and the step could still be retried. */
	bool has_ended = c->has_ended && s->is_active;

	announce(c);
	c->has_ended = false;
	c->change = (struct step_change){ 0 };
	switch (c->decision.action) {
	case RUNBOOK_START:
		return hand_over(c, STEP_START);
	case RUNBOOK_PROBE:
		return hand_over(c, STEP_PROBE);
	case RUNBOOK_WAIT:
		return move(c, PHASE_WAITING);
	case RUNBOOK_PROCEED:
		return answer(c, s->record.code, STEP_IS_DONE);
	case RUNBOOK_STOP:
		break;
	}
	return stop(c, has_ended);
}

/* --- STORING */

/*
 * Give up the pending writes, and fail the step. The state of core/runbook in memory is now ahead
 * of the store, so no further step may start. Steps that are already running can still record their
 * results.
 */
static uint64_t lose_writes(struct step_connection *c, enum exit_code code, const char *why)
{
	struct script *s = c->script;
	uint32_t step;

	while (runbook_next_write(&s->run->rules, &step))
		runbook_written(&s->run->rules);
	s->writer = NULL;
	/* If the command has run, its outcome is now unknown to later calls. */
	s->failure = c->has_ended ? EXIT_UNKNOWN : code;
	if (!c->has_ended)
		log_error("step %s: stopped: %s", s->run->steps[c->step]->path, why);
	else
		log_error("step %s: exited with status %u, but the result could not be stored: %s",
			  s->run->steps[c->step]->path, c->request.code, why);
	return answer(c, s->failure, 0);
}

/* Store the step's record with the changes in c->change. On STORE_DONE, set *out. */
static enum store_result write_step(struct step_connection *c, enum write_outcome *out)
{
	struct once_run *run = c->script->run;
	struct step_change change = c->change;
	enum store_result result = run_store_write(run, c->step, change, out);

	if (result != STORE_DONE)
		return result;
	if (*out == WRITE_STEP_CHANGED && c->decision.action == RUNBOOK_WAIT)
		*out = WRITE_DONE; /* an operator has marked the step; await_mark will notice */
	/*
	 * Even if another process has taken over the run, the command did end with this result.
	 * Store the result, provided that the step's record is unchanged.
	 */
	if (*out == WRITE_RUN_CHANGED && c->has_ended) {
		change.condition = STEP_IF_SAME_STEP;
		result = run_store_write(run, c->step, change, out);
	}
	return result;
}

/*
 * Write the records that the connection's decision has changed, and then carry out the decision.
 * During an outage of the store, return a pause after which to try again.
 */
static uint64_t store(struct step_connection *c)
{
	struct once_run *run = c->script->run;
	uint32_t step;

	for (; runbook_next_write(&run->rules, &step); runbook_written(&run->rules)) {
		enum write_outcome outcome;
		enum store_result result;

		/* The second Ctrl-C ends the wait. */
		if (script_has_outage(c->script) && c->script->ctrl_c_count > 1) {
			c->script->has_given_up = true;
			return lose_writes(c, EXIT_UNAVAILABLE,
					   "the wait for the store was interrupted");
		}
		if (step == c->step)
			result = write_step(c, &outcome);
		else /* only its position has changed, because c->step is inserted before it */
			result = run_store_write(
				run, step, (struct step_change){ .condition = STEP_IF_SAME_BOTH },
				&outcome);
		/* The step's own command may have stopped the store, so hint at that. */
		if (c->has_ended && (result == STORE_UNAVAILABLE || result == STORE_UNKNOWN))
			(void)err_hint(&run->record.why, 0,
				       "if the step has stopped the store, start it again; "
				       "stop and start it in one step, or use --store local:PATH, "
				       "which excludes no other host");
		if (note_outage(c->script, result))
			return OUTAGE_PAUSE_MS;
		if (result != STORE_DONE)
			return lose_writes(c, run_store_report(run, result),
					   "the store has failed");
		if (outcome == WRITE_STEP_CHANGED)
			return lose_writes(c, EXIT_RETRY, "an operator has just marked a step");
		if (outcome == WRITE_RUN_CHANGED)
			return lose_writes(c, EXIT_LOST, "its run was taken over or deleted");
	}
	c->script->writer = NULL; /* the other connections may continue */
	return carry_out(c);
}

/* --- ARRIVING and WAITING */

/* Read a step's record from the store again, with its stored output if the step has --value. */
static enum store_result read_step(struct step_connection *c, uint32_t step,
				   struct step_record *out)
{
	struct step_reading reading = { .value = has_flag(&c->enter, STEP_WANTS_VALUE) ? &c->value
										       : NULL };
	enum store_result result;

	buf_reset(&c->value);
	result = run_store_read_step(c->script->run, step, &reading);
	if (buf_error(&c->value) < 0)
		c->script->run->steps[step]->details.has_value = false;
	*out = reading.record;
	return result;
}

/*
 * Return the number of the step that the STEP_ENTER message names, and add the step if it is new.
 * If there can be no such step, return RUNBOOK_SCRIPT; the reason is logged, unless the name itself
 * is invalid.
 */
static uint32_t identify(const struct step_connection *c)
{
	struct once_run *run = c->script->run;
	struct span name = c->enter.name;
	char path[LIMIT_NAME_BYTES + 1];
	/* The path is OUTER/NAME for an inner step, and otherwise NAME. */
	int size = snprintf(path, sizeof(path), "%s%s%.*s",
			    c->outer == NULL ? "" : run->steps[c->outer->step]->path,
			    c->outer == NULL ? "" : "/", (int)name.len, name.data);

	if (!once_run_allows_steps(run))
		log_error("%s: a run whose key contains a tab cannot have steps", run->key);
	else if (size > LIMIT_NAME_BYTES)
		log_error("step %s: its name and those of the enclosing steps exceed %d bytes",
			  path, LIMIT_NAME_BYTES);
	else if (step_name_is_valid(name))
		return once_run_add(run, span_str(path));
	return RUNBOOK_SCRIPT;
}

/* --on-crash rerun lets a run begin after a loss of data, but does not speak for its steps. */
static bool may_repeat_lost_step(const struct script *s, uint32_t step,
				 const struct step_arrival *arrival)
{
	if (arrival->assumption != ASSUMPTION_NONE)
		return false; /* the operator says which steps have run */
	return s->began_after_loss && store_loss_is_pending(s->run->store) &&
	       !runbook_is_done(&s->run->rules, step) && arrival->on_crash != STEP_CRASH_RERUN;
}

/* Prepare the details of a step that --assume-done has just made done. It is shown as skipped. */
static void note_assumption(struct step_connection *c)
{
	struct once_run *run = c->script->run;

	begin_attempt(c,
		      run->steps[c->step]->is_stored_waiting ? STEP_EVENT_WAIT : STEP_EVENT_MARK);
	(void)snprintf(once_run_end_event(run, c->step, STEP_DONE, 0)->remark, STEP_REMARK_BYTES,
		       "assumed done");
	c->change.log = NULL; /* keep the log of any earlier attempt, as `once mark` does */
	c->has_started = false;
}

/*
 * Handle a step's ENTER: ask core/runbook whether the step runs, is skipped or is refused, and
 * start storing that decision.
 */
static uint64_t arrive(struct step_connection *c)
{
	struct script *script = c->script;
	struct runbook *rules = &script->run->rules;
	/*
	 * In c->step and `step`, RUNBOOK_SCRIPT means no step. c->step is already set for a retry,
	 * and for the answer of a probe.
	 */
	uint32_t step = c->step != RUNBOOK_SCRIPT ? c->step : identify(c);
	const bool was_done = runbook_is_done(rules, step);
	bool needs_value = was_done && has_flag(&c->enter, STEP_WANTS_VALUE);
	enum store_result result = STORE_DONE;
	struct step_arrival arrival;
	struct step_record stored;
	struct runbook_decision decision;

	if (step == RUNBOOK_SCRIPT)
		return answer(c, EXIT_USAGE, 0); /* its name is invalid */
	/* At the first step, add the run to the index of unfinished runs, and warn about others. */
	if (!script->is_indexed) {
		result = abandoned_runs_report(&script->config, script->directory, c->enter.name);
		script->is_indexed = result == STORE_DONE;
		if (script->is_indexed)
			notify(c, RUN_BEGAN, step, SPAN_LITERAL(""));
	}
	/* A done step with --value replays its stored output, so read that into c->value. */
	if (result == STORE_DONE && needs_value)
		result = read_step(c, step, &stored);
	if (result != STORE_DONE)
		return fail_in_store(c, result);
	arrival = arrival_of(script->run, step, &c->enter);
	arrival.lacks_value = needs_value && !script->run->steps[step]->details.has_value;
	if (may_repeat_lost_step(script, step, &arrival)) {
		script->failure =
			store_loss_report(script->run->store, script->run->steps[step]->path);
		return answer(c, script->failure, 0);
	}
	/* If the connection already has this step, this is not its first arrival. */
	decision = c->step == step ? runbook_retry(rules, step, &arrival)
				   : runbook_arrive(rules, step, &arrival);
	/* A second step with the same name must not take the place of the first. */
	if (decision.reason != RUNBOOK_REACHED_TWICE)
		c->step = step;
	if (!was_done && runbook_is_done(rules, step))
		note_assumption(c);
	return decide(c, decision);
}

/* Poll the store until an operator has marked a manual step as done, or its time limit passes. */
static uint64_t await_mark(struct step_connection *c)
{
	struct runbook *rules = &c->script->run->rules;
	struct runbook_decision d = runbook_poll(rules, c->step);
	uint64_t now_ms = clock_now_ms(), waited_ms = now_ms - c->since_ms;
	const bool is_call_alive = true;
	struct step_record stored;
	enum store_result result;

	if (d.action != RUNBOOK_WAIT)
		return decide(c, d); /* the step has been marked, or the script cannot go on */
	if (cancel_code(c) != 0)
		return answer(c, cancel_code(c), 0);
	if (now_ms < c->due_ms)
		return c->due_ms - now_ms;
	result = read_step(c, c->step, &stored);
	/* An outage only delays the next poll, but any other failure ends the wait. */
	if (!note_outage(c->script, result) && result != STORE_DONE)
		return fail_in_store(c, result);
	if (result == STORE_DONE && stored.state == STEP_DONE) {
		/* The next runbook_poll sees the mark. */
		runbook_restore(rules, c->step, &stored, is_call_alive);
		return NOW;
	}
	/* If a failover has lost the record, or another process has the run, decide anew. */
	if (result == STORE_DONE && stored.state != STEP_WAITING)
		return move(c, PHASE_ARRIVING);
	if (c->enter.time_ms != 0 && waited_ms >= c->enter.time_ms) {
		notify(c, RUN_WAIT_TIMED_OUT, c->step, SPAN_LITERAL(""));
		return answer(c, EXIT_DEADLINE, 0);
	}
	/* Read the store less often as the wait gets longer. */
	c->due_ms = clock_now_ms() + num_min(POLL_MS + waited_ms / 10, POLL_MS_MAX);
	return POLL_MS;
}

/* --- RUNNING and ENDING */

/*
 * Return whether to store the step's log. The log of a step with inner steps is not stored: it
 * includes their output, and each inner step decides how much of its own output is stored.
 */
static bool keeps_log(const struct step_connection *c)
{
	if (c->script->config.discards_logs)
		return false;
	return !c->has_inner && !c->script->run->rules.steps[c->step].has_inner;
}

void step_connection_store_log(struct step_connection *c, struct span log)
{
	if (c->phase != PHASE_RUNNING || c->decision.action != RUNBOOK_START)
		return; /* the step's command is not running */
	if (!keeps_log(c) || clock_now_ms() < c->script->outage_until_ms)
		return;
	c->has_log = true;
	(void)note_outage(c->script, run_store_write_log(c->script->run, c->step, log));
}

/*
 * Detect a step that goes away without reporting the end of its command. The connection stays open
 * until the command is gone, even if the `once step` process was killed.
 */
static uint64_t await_end(struct step_connection *c)
{
	if (c->peer.fd >= 0)
		return LATER; /* the step is still connected */
	if (c->decision.action == RUNBOOK_PROBE)
		return move(c, PHASE_IDLE); /* a probe without an answer changes no record */
	if (c->leave_code != 0) /* it has left with a status instead of running its command */
		return end_unstarted(c, c->leave_code);
	c->request =
		(struct step_message){ .flags = STEP_IS_UNKNOWN, .text = SPAN_LITERAL("killed") };
	return move(c, PHASE_ENDING);
}

/*
 * Complete the latest event in the step's history. Its remark is the reason that the step has
 * reported, or else the last nonblank line in the log of a failed command.
 */
static void end_event(struct step_connection *c, enum step_state state)
{
	struct step_event *e = once_run_end_event(c->script->run, c->step, state, c->request.code);
	struct span last = SPAN_LITERAL(""), log = c->request.log, line;

	while (state != STEP_DONE && span_cut(&log, '\n', &line))
		if (span_trim(line).len > 0)
			last = span_trim(line);
	if (c->request.text.len > 0)
		last = c->request.text;
	(void)snprintf(e->remark, ERROR_BYTES, "%.*s", (int)last.len, last.data);
}

static enum step_outcome outcome_of(const struct step_connection *c)
{
	const struct step_message *end = &c->request;

	if (has_flag(end, STEP_IS_DONE))
		return STEP_SUCCEEDED;
	if (has_flag(end, STEP_IS_UNKNOWN))
		return STEP_CUT_SHORT;
	if (has_flag(end, STEP_HAS_FAILED))
		return STEP_REPORTED_FAILURE;
	return STEP_NOT_STARTED;
}

/*
 * Report the END of the step's command to core/runbook, and prepare the history, the value and the
 * log for storing. Return the decision.
 */
static struct runbook_decision end_attempt(struct step_connection *c)
{
	struct once_run *run = c->script->run;
	struct step_message *end = &c->request;
	struct runbook_decision d = runbook_end(&run->rules, c->step, outcome_of(c), end->code);

	if (!keeps_log(c))
		end->log.len = 0;
	end_event(c, once_run_record(run, c->step)->state);
	run->steps[c->step]->details.has_value = has_flag(end, STEP_HAS_VALUE);
	buf_reset(&c->value);
	buf_add(&c->value, end->value);
	/*
	 * NULL leaves the stored value or log unchanged. Store the log if it is not empty. Also
	 * store an empty one to erase what was stored while the command ran (has_log), if the step
	 * must no longer keep a log.
	 */
	c->change.value = has_flag(end, STEP_HAS_VALUE) || end->value.len > 0 ? &end->value : NULL;
	c->change.log = end->log.len > 0 || (c->has_log && !keeps_log(c)) ? &end->log : NULL;
	return d;
}

/* Record that the probe of --on-crash has found the step done, and return the decision. */
static struct runbook_decision end_probe(struct step_connection *c)
{
	once_run_begin_event(c->script->run, c->step, STEP_EVENT_MARK, c->peer.pid);
	c->request.text = SPAN_LITERAL("the probe found it done");
	end_event(c, STEP_DONE);
	c->script->run->steps[c->step]->details.has_value = false;
	return runbook_confirm(&c->script->run->rules, c->step);
}

/* Once the steps inside an ended command or probe have disconnected, start storing its result. */
static uint64_t conclude(struct step_connection *c)
{
	runbook_exit(&c->script->run->rules, c->step, c->inner_count > 0);
	if (c->inner_count > 0)
		return POLL_MS;
	c->has_ended = true;
	return decide(c, c->decision.action == RUNBOOK_PROBE ? end_probe(c) : end_attempt(c));
}

/* --- BINDING */

/*
 * Serve a request to bind or unbind an idempotency key (client/step/binding.h). A failed
 * STEP_UNBIND is never retried: if it had taken effect, the retry would cancel another use of the
 * key.
 */
static uint64_t bind_key(struct step_connection *c)
{
	/* The step whose command has made the request, or NULL if that command has ended. */
	const struct step_connection *user = step_connection_find(c->script, c->request.token);
	bool is_covered =
		user != NULL && bindings_cover(c->script->run, user->step, c->request.key);
	enum store_result result = STORE_DONE;
	enum exit_code code = EXIT_YES;

	if (is_covered)
		result = bindings_serve(&c->script->config, user->step, &c->request, &code);
	if (result != STORE_DONE && c->request.type == STEP_BIND)
		return fail_in_store(c, result);
	return answer(c, code, is_covered ? 0 : STEP_IS_UNBOUND);
}

/* Run the function of the connection's phase, and return its delay. */
static uint64_t advance_once(struct step_connection *c)
{
	bool awaits_answer = c->phase == PHASE_ARRIVING || c->phase == PHASE_WAITING ||
			     c->phase == PHASE_BINDING;

	/*
	 * Drop the request of a step that has gone, and refuse any request after the run has
	 * failed.
	 */
	if (awaits_answer && c->has_left)
		return move(c, PHASE_IDLE);
	if (awaits_answer && c->script->failure != EXIT_YES)
		return answer(c, c->script->failure, 0);
	switch (c->phase) {
	case PHASE_IDLE:
		break;
	case PHASE_ARRIVING:
		/*
		 * The step is judged only when all earlier failures of other steps have been
		 * noticed (is_settled). Until then, try again in 1 ms.
		 */
		return c->is_settled ? arrive(c) : 1;
	case PHASE_STORING:
		return store(c);
	case PHASE_WAITING:
		return await_mark(c);
	case PHASE_RUNNING:
		return await_end(c);
	case PHASE_ENDING:
		return conclude(c);
	case PHASE_BINDING:
		return bind_key(c);
	}
	return LATER;
}

uint64_t step_connection_advance(struct step_connection *c)
{
	uint64_t now_ms = clock_now_ms(), delay_ms = NOW;

	if (now_ms < c->script->outage_until_ms)
		return c->script->outage_until_ms - now_ms;
	if (c->script->writer != NULL && c->script->writer != c)
		return POLL_MS;
	while (delay_ms == NOW)
		delay_ms = advance_once(c);
	return delay_ms;
}
