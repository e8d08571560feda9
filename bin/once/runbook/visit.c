/*
 * The function of each phase returns a delay: NOW if it has changed the phase, and LATER if only a
 * message can bring progress.
 */
#include "visit.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/num.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/once/shared/calendar.h"
#include "rollback.h"

#include "base/banned.h"

#define NOW 0
#define LATER UINT64_MAX

enum {
	OUTAGE_PAUSE_MS = 250,
	RETURN_WAIT_MS = 3000, /* parallel steps arrive in any order */
	POLL_MS = 50,
	POLL_MS_MAX = 2000
};

static bool has_flag(const struct step_message *m, enum step_message_flag flag)
{
	return (m->flags & flag) != 0;
}

static uint64_t move(struct visit *v, enum visit_phase phase)
{
	v->phase = phase;
	return NOW;
}

static uint64_t answer(struct visit *v, unsigned code, unsigned flags, struct span value)
{
	step_peer_send(&v->peer, &(struct step_message){ .type = STEP_RESULT,
							 .code = (uint8_t)code,
							 .flags = flags,
							 .value = value });
	return move(v, VISIT_IDLE);
}

static uint64_t refuse(struct visit *v, enum exit_code code)
{
	return answer(v, code, 0, SPAN_LITERAL(""));
}

/* Return whether the request is to be repeated after a pause. */
static bool is_outage(struct call *call, enum store_result result)
{
	bool is_down = result == STORE_UNAVAILABLE || result == STORE_UNKNOWN;

	if (is_down && call->outage_until_ms == 0)
		log_warning("waiting for the store: %s", call->book->run.why.text);
	call->outage_until_ms = is_down ? clock_now_ms() + OUTAGE_PAUSE_MS : 0;
	return is_down;
}

static uint64_t fail_in_store(struct visit *v, enum store_result result)
{
	if (is_outage(v->call, result))
		return OUTAGE_PAUSE_MS;
	return refuse(v, store_report(result, &v->call->book->run.why));
}

static bool may_rerun(const struct visit *v)
{
	return has_flag(&v->enter, STEP_MAY_RERUN) || v->step->has_steps;
}

static void report_doubt(const struct visit *v)
{
	struct once_target *t = v->call->config.target;

	log_error("step %s: its outcome is unknown (see %s); hint: if it %s, run: %s; "
		  "otherwise: %s",
		  v->step->path, once_target_hint(t, "show", v->step),
		  has_flag(&v->enter, STEP_MAY_FAIL) ? "succeeded" : "took effect",
		  once_target_mark_hint(t, v->step), once_target_hint(t, "forget", v->step));
}

/* --- A step that is done. */

static uint64_t deliver(struct visit *v, struct span value)
{
	struct once_target *t = v->call->config.target;
	struct step_record *r = &v->step->record;

	if (has_flag(&v->enter, STEP_WANTS_VALUE) && !r->has_value) {
		r->wants_value = true;
		log_error("step %s: it is done, but its value is too large or is not stored; "
			  "hint: to supply it, run: %s; to repeat the step: %s",
			  v->step->path, once_target_mark_hint(t, v->step),
			  once_target_hint(t, "forget", v->step));
		return refuse(v, EXIT_IO);
	}
	if (v->enter.undo.len > 0)
		rollback_register(v->call, v->step, &v->enter, value);
	return answer(v, r->code, STEP_IS_DONE, value);
}

static void show_replay(const struct visit *v)
{
	const struct display *d = v->call->config.display;
	const struct step_event *e = v->step->record.history;
	char age[NUM_TEXT_BYTES];

	calendar_age(e->start_ms + e->duration_ms, age);
	if (v->has_started)
		display_line(d, DISPLAY_OK, "%s: %s", v->step->path, e->remark);
	else if (v->call->lists_skipped && e->kind != STEP_EVENT_UNDO)
		display_line(d, DISPLAY_SKIPPED, "%s: done %s ago on %.*s%s%s", v->step->path, age,
			     once_host_length(e->where), e->where, e->remark[0] == '\0' ? "" : ": ",
			     e->remark);
}

static uint64_t replay(struct visit *v)
{
	struct buf value = BUF_INIT(STEP_MESSAGE_BYTES / 2);
	enum store_result result = STORE_DONE;
	uint64_t delay_ms = NOW;

	if (has_flag(&v->enter, STEP_WANTS_VALUE))
		result = runbook_read(v->call->book, v->step, &value, NULL);
	if (result != STORE_DONE)
		return fail_in_store(v, result);
	if (buf_error(&value) < 0)
		v->step->record.has_value = false;
	if (step_record_is_finished(&v->step->record)) {
		show_replay(v);
		*(v->has_started ? &v->call->ran : &v->call->skipped) += 1;
		delay_ms = deliver(v, buf_span(&value));
	}
	buf_release(&value);
	return delay_ms;
}

/* --- ADMITTING */

/* Set v->step, or refuse the name. */
static uint64_t identify(struct visit *v)
{
	const struct runbook_step *outer = v->scope->step;
	struct runbook *b = v->call->book;
	char path[LIMIT_NAME_BYTES + 1];
	int size = snprintf(path, sizeof(path), "%s%s%.*s", outer == NULL ? "" : outer->path,
			    outer == NULL ? "" : "/", (int)v->enter.name.len, v->enter.name.data);
	struct runbook_step *step;
	enum store_result result;

	if (!runbook_key_is_valid(b->key)) {
		log_error("%s: a run whose key contains a tab cannot have steps", b->key);
		return refuse(v, EXIT_USAGE);
	}
	if (size > LIMIT_NAME_BYTES) {
		log_error("step %s: its name and those of the enclosing steps exceed %d bytes",
			  path, LIMIT_NAME_BYTES);
		return refuse(v, EXIT_USAGE);
	}
	result = call_load(v->call, v->enter.name);
	if (result != STORE_DONE)
		return fail_in_store(v, result);
	step = runbook_add(b, span_str(path));
	if (!scope_reach(v->scope, b, step)) {
		log_error("step %s: the script has reached this name twice; hint: put the loop's "
			  "variable in the name%s; to repeat a failed command, use --retries",
			  path,
			  step_record_is_finished(&step->record)
				  ? "; the first iteration is done, and would run again under a "
				    "new name, so let it keep the old one in this run"
				  : "");
		return refuse(v, EXIT_KEY_REUSED);
	}
	v->step = step;
	v->scope->changed_ms = clock_now_ms();
	return NOW;
}

/* A record is bound to its command if that may have had an effect. Inner steps bind their own. */
static bool is_reused(const struct visit *v)
{
	const struct step_record *r = &v->step->record;
	bool is_bound =
		step_record_is_finished(r) || (r->state == STEP_CRASHED && !v->step->has_steps);

	return is_bound && r->print != 0 && r->print != v->enter.print;
}

/* During a rollback, once forget would skip the step's undo. */
static uint64_t refuse_reused(struct visit *v)
{
	bool may_repeat = !v->call->is_rolling_back;

	log_error("step %s: it has run with a different command or input; hint: restore these, and "
		  "read what changes, such as a date, in a step with --value%s%s",
		  v->step->path, may_repeat ? "; to run the step again: " : "",
		  may_repeat ? once_target_hint(v->call->config.target, "forget", v->step) : "");
	return refuse(v, EXIT_KEY_REUSED);
}

static bool is_barred(const struct visit *v)
{
	return v->call->is_rolling_back || v->scope->is_stopped || v->scope->is_closed;
}

static uint64_t refuse_barred(struct visit *v)
{
	const struct scope *s = v->scope;

	if (v->call->is_rolling_back)
		return refuse(v, EXIT_MIXED);
	if (s->is_stopped)
		log_error("step %s: not run, because %s%s has not succeeded%s", v->step->path,
			  s->stopped_at[0] == '\0' ? "another step" : "step ", s->stopped_at,
			  s->has_failure
				  ? "; hint: if a failure of that step is acceptable, give it "
				    "--may-fail"
				  : "");
	else
		log_error("step %s: not run, because its script has ended", v->step->path);
	return refuse(v, EXIT_MIXED);
}

/* Let the step run its command or its probe. */
static uint64_t hand_over(struct visit *v, enum step_message_type type)
{
	char key[ONCE_NAME_BYTES];

	assert(v->inner.active == 0);
	scope_release(&v->inner);
	scope_init(&v->inner, ++v->call->scope_count, v->step);
	(void)snprintf(key, sizeof(key), "%s/%s", v->call->book->key, v->step->path);
	step_peer_send(&v->peer,
		       &(struct step_message){ .type = type,
					       .name = span_str(key),
					       .text = span_str(v->step->record.id),
					       .attempt = v->step->record.attempts,
					       .scope = v->inner.id,
					       .time_ms = v->call->config.script->run.grace_ms });
	return move(v, type == STEP_START ? VISIT_RUNNING : VISIT_PROBING);
}

static uint64_t begin(struct visit *v)
{
	bool is_manual = has_flag(&v->enter, STEP_IS_MANUAL);
	struct step_record *r = &v->step->record;

	if (!is_manual || r->state != STEP_WAITING)
		runbook_begin_event(v->call->book, v->step,
				    is_manual ? STEP_EVENT_WAIT : STEP_EVENT_ATTEMPT, v->peer.pid);
	r->print = v->enter.print;
	r->wants_value = has_flag(&v->enter, STEP_WANTS_VALUE);
	(void)snprintf(r->program, sizeof(r->program), "%.*s", (int)v->enter.program.len,
		       v->enter.program.data);
	return move(v, VISIT_CLAIMING);
}

/*
 * Hold a step back. A step that runs beside it may yet lead to the awaited one. Due steps keep
 * their order only in a sequential script, because parallel branches may be independent.
 */
static uint64_t await_return(struct visit *v, const struct runbook_step *awaited)
{
	bool is_repetition = v->step->record.is_due && awaited->record.is_due;

	for (const struct visit *other = v->call->visits; other != NULL; other = other->next) {
		if (other == v || other->scope != v->scope)
			continue;
		if (is_repetition && other->phase != VISIT_IDLE)
			return begin(v);
		if (other->has_started)
			return POLL_MS;
	}
	if (clock_now_ms() < v->scope->changed_ms + RETURN_WAIT_MS)
		return POLL_MS;
	call_report_divergence(
		v->call, arena_join(&v->call->arena, "step ", v->step->path, ": not run"), awaited);
	scope_stop(v->scope, span_str(v->step->path));
	return refuse(v, EXIT_MIXED);
}

static uint64_t decide(struct visit *v)
{
	const struct step_record *r = &v->step->record;
	bool is_in_doubt = r->state == STEP_CRASHED || r->state == STEP_RUNNING;
	const struct runbook_step *awaited;

	if (is_reused(v))
		return refuse_reused(v);
	if (step_record_is_finished(r) && (r->code == 0 || has_flag(&v->enter, STEP_MAY_FAIL)))
		return replay(v);
	if (is_barred(v) && !v->has_started)
		return refuse_barred(v);
	if (is_in_doubt && !may_rerun(v) && has_flag(&v->enter, STEP_HAS_PROBE))
		return hand_over(v, STEP_PROBE);
	if (is_in_doubt && !may_rerun(v)) {
		report_doubt(v);
		return refuse(v, EXIT_UNKNOWN);
	}
	awaited = scope_awaited(v->scope, v->call->book, v->step);
	if (awaited != NULL && !v->call->config.may_diverge)
		return await_return(v, awaited);
	return begin(v);
}

static uint64_t admit(struct visit *v)
{
	enum store_result result;

	if (v->has_left)
		return move(v, VISIT_IDLE);
	if (v->step == NULL)
		return identify(v);
	result = v->is_stale ? runbook_read(v->call->book, v->step, NULL, NULL) : STORE_DONE;
	if (result != STORE_DONE)
		return fail_in_store(v, result);
	v->is_stale = false;
	return decide(v);
}

/* --- CLAIMING and WAITING */

static uint64_t claim(struct visit *v)
{
	const struct span nothing = { 0 }, *old = v->step->revision == 0 ? NULL : &nothing;
	const struct display *d = v->call->config.display;
	const struct step_record *r = &v->step->record;
	enum runbook_outcome outcome;
	enum store_result result =
		runbook_write(v->call->book, v->step,
			      (struct runbook_change){ .value = old, .log = old }, &outcome);

	if (result != STORE_DONE)
		return fail_in_store(v, result);
	v->call->outage_until_ms = 0;
	if (outcome == RUNBOOK_RUN_CHANGED) {
		log_error("step %s: not run: its run was taken over or deleted", v->step->path);
		return refuse(v, EXIT_LOST);
	}
	v->is_stale = outcome == RUNBOOK_STEP_CHANGED;
	if (v->is_stale)
		return move(v, VISIT_ADMITTING);
	v->has_started = true;
	v->since_ms = clock_now_ms();
	if (r->state == STEP_WAITING) {
		display_line(d, DISPLAY_START, "%s: waiting", v->step->path);
		display_line(d, DISPLAY_HINT, "%s",
			     once_target_mark_hint(v->call->config.target, v->step));
		return move(v, VISIT_WAITING);
	}
	if (r->attempts == 1)
		display_line(d, DISPLAY_START, "%s", v->step->path);
	else
		display_line(d, DISPLAY_START, "%s (attempt %" PRIu64 ")", v->step->path,
			     r->attempts);
	return hand_over(v, STEP_START);
}

static uint64_t await_mark(struct visit *v)
{
	uint64_t now_ms = clock_now_ms(), waited_ms = now_ms - v->since_ms;
	enum store_result result;

	if (v->has_left)
		return move(v, VISIT_IDLE);
	if (is_barred(v))
		return refuse_barred(v);
	if (now_ms < v->due_ms)
		return v->due_ms - now_ms;
	result = runbook_read(v->call->book, v->step, NULL, NULL);
	if (!is_outage(v->call, result) && result != STORE_DONE)
		return fail_in_store(v, result);
	if (v->step->record.state != STEP_WAITING)
		return move(v, VISIT_ADMITTING);
	if (v->enter.time_ms != 0 && waited_ms >= v->enter.time_ms) {
		log_error("step %s: not marked as done within its time limit; hint: %s",
			  v->step->path, once_target_mark_hint(v->call->config.target, v->step));
		return refuse(v, EXIT_DEADLINE);
	}
	v->due_ms = clock_now_ms() + num_min(POLL_MS + waited_ms / 10, POLL_MS_MAX);
	return POLL_MS;
}

/* --- RUNNING, ENDING and STORING */

/* The log of a step includes those of the steps inside it, which decide what is stored of them. */
static bool keeps_log(const struct visit *v)
{
	return !v->inner.has_steps && !v->step->has_steps;
}

void visit_store_log(struct visit *v, struct span log)
{
	if (v->phase != VISIT_RUNNING || !keeps_log(v) || clock_now_ms() < v->call->outage_until_ms)
		return;
	v->has_log = true;
	(void)is_outage(v->call, runbook_write_log(v->call->book, v->step, log));
}

/* The connection stays open until the command is gone, even if its step was killed. */
static uint64_t await_end(struct visit *v)
{
	if (v->peer.fd >= 0)
		return LATER;
	if (v->phase == VISIT_PROBING)
		return move(v, VISIT_IDLE);
	if (v->end.type == STEP_LEAVE)
		v->end.text = SPAN_LITERAL("interrupted before its start");
	else
		v->end = (struct step_message){ .flags = STEP_IS_UNKNOWN,
						.text = SPAN_LITERAL("killed") };
	return move(v, VISIT_ENDING);
}

/* A step whose script has stopped has not failed by itself, unless one of the inner steps has. */
static void judge_inner_steps(struct visit *v)
{
	struct step_message *end = &v->end;

	if (has_flag(end, STEP_IS_DONE) && !call_is_complete(v->call, &v->inner)) {
		end->flags &= ~(unsigned)STEP_IS_DONE;
		end->flags |= v->inner.has_failure ? STEP_HAS_FAILED : 0U;
		end->code = end->code == 0 ? EXIT_MIXED : end->code;
	}
	if (v->inner.is_stopped && !v->inner.has_failure)
		end->flags &= ~(unsigned)STEP_HAS_FAILED;
	if (!keeps_log(v))
		end->log.len = 0;
}

static uint64_t conclude(struct visit *v)
{
	struct step_message *end = &v->end;

	scope_close(&v->inner);
	if (v->inner.active > 0)
		return POLL_MS;
	if (v->step->record.state == STEP_CRASHED) {
		runbook_begin_event(v->call->book, v->step, STEP_EVENT_MARK, v->peer.pid);
		end->text = SPAN_LITERAL("the probe found it done");
	}
	judge_inner_steps(v);
	runbook_end_event(v->call->book, v->step,
			  has_flag(end, STEP_IS_DONE)      ? STEP_DONE
			  : has_flag(end, STEP_IS_UNKNOWN) ? STEP_CRASHED
							   : STEP_FAILED,
			  end->code);
	v->step->record.has_value = has_flag(end, STEP_HAS_VALUE);
	call_note_error(v->step, end->text, end->log);
	return move(v, VISIT_STORING);
}

/*
 * A result is true even if the run has been taken over, provided that the step is unchanged. If the
 * run is still ours, it also replaces a mark, and a claim that a failover has lost.
 */
static enum store_result write_result(struct visit *v, enum runbook_outcome *outcome)
{
	bool replaces_log = v->end.log.len > 0 || (v->has_log && !keeps_log(v));
	struct runbook_change change = { .value = v->step->record.has_value ? &v->end.value : NULL,
					 .log = replaces_log ? &v->end.log : NULL,
					 .ignores_run = true };
	enum store_result result = runbook_write(v->call->book, v->step, change, outcome);

	if (result == STORE_DONE && *outcome == RUNBOOK_STEP_CHANGED) {
		change = (struct runbook_change){ .value = &v->end.value,
						  .log = change.log,
						  .ignores_step = true };
		result = runbook_write(v->call->book, v->step, change, outcome);
	}
	return result;
}

static uint64_t store(struct visit *v)
{
	struct step_record *r = &v->step->record;
	enum runbook_outcome outcome;
	enum store_result result = write_result(v, &outcome);

	if (is_outage(v->call, result))
		return OUTAGE_PAUSE_MS;
	if (result != STORE_DONE || outcome != RUNBOOK_WRITTEN) {
		log_error("step %s: exited with status %u, but the result could not be stored: %s",
			  v->step->path, r->code,
			  result == STORE_DONE ? "its run was taken over or deleted"
					       : v->call->book->run.why.text);
		r->state = STEP_CRASHED;
		return refuse(v, EXIT_UNKNOWN);
	}
	call_show_end(v->call, v->step, v->end.text);
	if (r->state == STEP_DONE) {
		v->call->ran++;
		return deliver(v, v->end.value);
	}
	if (r->state == STEP_CRASHED && !may_rerun(v)) {
		v->end.flags &= ~(unsigned)STEP_MAY_RETRY;
		if (!has_flag(&v->enter, STEP_HAS_PROBE))
			report_doubt(v);
	}
	return answer(v, r->code, v->end.flags, SPAN_LITERAL(""));
}

static uint64_t advance_once(struct visit *v)
{
	switch (v->phase) {
	case VISIT_IDLE:
		break;
	case VISIT_ADMITTING:
		return v->is_settled ? admit(v) : 1;
	case VISIT_CLAIMING:
		return claim(v);
	case VISIT_WAITING:
		return await_mark(v);
	case VISIT_PROBING:
	case VISIT_RUNNING:
		return await_end(v);
	case VISIT_ENDING:
		return conclude(v);
	case VISIT_STORING:
		return store(v);
	}
	return LATER;
}

uint64_t visit_advance(struct visit *v)
{
	uint64_t now_ms = clock_now_ms(), delay_ms = NOW;

	if (now_ms < v->call->outage_until_ms)
		return v->call->outage_until_ms - now_ms;
	while (delay_ms == NOW)
		delay_ms = advance_once(v);
	return delay_ms;
}
