/*
 * An override comes last in each hint, after the remedy that loses nothing.
 */
#include "explanation.h"

#include "codec/protocol/step_message.h"
#include "engine/once/calendar.h"
#include "os/log.h"
#include "hint.h"

#include "base/banned.h"

enum {
	PERMANENT_NAMED_MAX = 8
};

struct refusal {
	struct once_call *call;
	struct once_run *run;
	const struct run_progress *p;
	const char *name; /* "step PATH", or the key */
	uint32_t subject;
	const char *path; /* of the subject */
	bool is_end; /* a script or command has exited; otherwise, a step has arrived */
};

enum runbook_request explain_next_request(const struct once_call *call)
{
	return call->request == RUNBOOK_ROLL_BACK ? RUNBOOK_ROLL_BACK : RUNBOOK_RESUME;
}

static const char *diverge(const struct refusal *r, const char *exempt)
{
	return hint_for_call(r->call, explain_next_request(r->call), exempt);
}

static const char *forget(const struct refusal *r)
{
	return hint_for_verb(r->run, "forget", r->subject);
}

/* --- The script breaks a rule. */

static void reached_twice(const struct refusal *r)
{
	log_error_hint(
		LOG_TEXT("step %s: the script has reached this name twice", r->path),
		"put the loop's variable in the name%s; to repeat a failed command, use --retries",
		runbook_is_done(&r->run->rules, r->subject)
			? "; the first iteration is done, and would run again under a new name, "
			  "so let it keep the old one in this run"
			: "");
}

static void undo_not_main(const struct refusal *r)
{
	log_error_hint(
		LOG_TEXT("%s: only a top-level step without --parallel can have an undo command",
			 r->name),
		"give it to a step that encloses this one");
}

static void permanent_nested(const struct refusal *r)
{
	log_error_hint(LOG_TEXT("%s: only a top-level step can have --permanent", r->name),
		       "give it to the enclosing step");
}

static void follows_undeclared(const struct refusal *r)
{
	log_error_hint(LOG_TEXT("%s: it has an undo command, but the earlier step %s does not say "
				"what a rollback does with it",
				r->name, r->path),
		       "give each earlier step one of these: --undo : to repeat it after a "
		       "rollback, as a backup that an undo restores needs; --undo COMMAND to "
		       "reverse it; or --permanent to keep it and never repeat it");
}

static void follows_impermanent(const struct refusal *r)
{
	log_error_hint(
		LOG_TEXT("%s: it has --permanent, but the earlier step %s does not", r->name,
			 r->path),
		"give every earlier step --permanent; if no later step has an undo command, remove "
		"the option instead, and nothing is rolled back once this step is done");
}

static void overlaps(const struct refusal *r)
{
	log_error_hint(LOG_TEXT("%s: not run, because step %s is still running", r->name, r->path),
		       "wait for that step, or give both the same --parallel GROUP");
}

/* --- The call differs from the records. */

/* During a rollback, once forget would skip the step's undo. */
static void changed_command(const struct refusal *r)
{
	bool may_repeat =
		!r->run->rules.only_rolls_back && runbook_is_done(&r->run->rules, r->subject);

	log_error_hint(LOG_TEXT("%s: it has run with a different command or input", r->name),
		       "restore these, and read what changes, such as a date, in a step with "
		       "--value%s%s; to accept the difference, %s",
		       may_repeat ? "; to run the step again: " : "", may_repeat ? forget(r) : "",
		       diverge(r, r->path));
}

static void changed_undo(const struct refusal *r)
{
	if (r->run->rules.steps[r->subject].is_exempt)
		log_error_hint(
			LOG_TEXT("%s: its kind of undo cannot change during a rollback", r->name),
			"restore the option");
	else
		log_error_hint(
			LOG_TEXT("%s: its --undo or --permanent differs from an earlier call",
				 r->name),
			"restore it, and read what changes, such as the previous version, in a "
			"step with --value; only if the new one is right, %s",
			diverge(r, r->path));
}

static void changed_directory(const struct refusal *r)
{
	log_error_hint(LOG_TEXT("%s: its directory differs from an earlier call", r->name),
		       "go back to that directory, or create a temporary one in a step with "
		       "--value; only if the directory does not matter, %s",
		       diverge(r, "PWD="));
}

static void changed_variable(const struct refusal *r)
{
	const char *name = arena_copy(&r->run->texts, r->p->text);

	log_error_hint(LOG_TEXT("%s: $%s differs from an earlier call", r->name, name),
		       "restore its value, and read what changes, such as a date, in a step with "
		       "--value; only if the done steps do not depend on it, %s",
		       diverge(r, arena_join(&r->run->texts, name, "=", "")));
}

static void unreached(const struct refusal *r)
{
	enum step_state state = once_run_record(r->run, r->subject)->state;

	log_error_hint(
		LOG_TEXT("%s: %sthe script has not come back to step %s (%s)", r->name,
			 r->is_end ? "" : "not run: ", r->path, step_state_names[state]),
		"%s; only if no work is lost without that step, %s",
		state == STEP_UNDONE
			? "check whether the rollback has left something that makes a test skip it"
			: "if a test or a list has changed, restore it, and for later runs make it "
			  "a step with --may-fail or --value",
		diverge(r, r->path));
}

static void lacks_value(const struct refusal *r)
{
	r->run->steps[r->subject]->details.wants_value = true; /* the script may have added it */
	log_error_hint(
		LOG_TEXT("%s: it is done, but its value is too large or is not stored", r->name),
		"to supply it, run: %s; %s: %s", hint_for_mark(r->run, r->subject),
		r->run->rules.only_rolls_back ? "or undo it by hand and run" : "to repeat the step",
		forget(r));
}

static void in_doubt(const struct refusal *r)
{
	bool has_timed_out = once_run_record(r->run, r->subject)->code == EXIT_DEADLINE;

	if ((r->p->flags & (STEP_MAY_RERUN | STEP_HAS_PROBE)) != 0)
		return;
	log_error_hint(
		LOG_TEXT("%s: its outcome is unknown (see %s)", r->name,
			 hint_for_verb(r->run, "show", r->subject)),
		"%safter any remote command has ended: if it %s, run: %s; otherwise: %s",
		has_timed_out
			? "a step that is safe to repeat can have --on-crash rerun; for any other, "
			: "",
		(r->p->flags & STEP_MAY_FAIL) != 0 ? "succeeded" : "took effect",
		hint_for_mark(r->run, r->subject), forget(r));
}

/* --- The script cannot go on. */

static void sibling_stopped(const struct refusal *r)
{
	bool has_failed = r->run->rules.steps[r->subject].attempt.has_failed;

	if (r->run->rules.only_rolls_back)
		return;
	log_error_hint(LOG_TEXT("%s: %s %s%s has not succeeded", r->name,
				r->is_end ? "the script went on, although" : "not run, because",
				r->subject == RUNBOOK_SCRIPT ? "another step" : "step ", r->path),
		       "%s",
		       has_failed ? "if a failure of that step is acceptable, give it --may-fail"
				  : "");
}

static void script_exited(const struct refusal *r)
{
	if (r->is_end)
		log_error_hint(
			LOG_TEXT("%s: the script exited before its steps had ended", r->name),
			"wait for steps that run in the background");
	else
		log_error("%s: not run, because its script has ended", r->name);
}

/* --- Rollbacks. */

static void blocked_by_doubt(const struct refusal *r)
{
	log_error_hint(
		LOG_TEXT("%s: not rolled back, because the outcome of step %s is unknown",
			 r->run->key, r->path),
		"after any remote command has ended: if it took effect, run: %s; otherwise: %s",
		hint_for_mark(r->run, r->subject), forget(r));
}

/* A rollback enters no step, so it cannot see a new option of an inner one. */
static void blocked_by_undeclared(const struct refusal *r)
{
	log_error_hint(LOG_TEXT("%s: not rolled back, because step %s is done and has no --undo",
				r->run->key, r->path),
		       "to roll back, %sundo it by hand and run: %s; then %s",
		       r->run->rules.steps[r->subject].outer == RUNBOOK_SCRIPT ? "give it one, or "
									       : "",
		       forget(r), hint_for_call(r->call, RUNBOOK_ROLL_BACK, NULL));
}

static void blocked_by_unreached(const struct refusal *r)
{
	uint32_t next = runbook_next_undo(&r->run->rules);

	log_error_hint(LOG_TEXT("%s: not rolled back, because the script has not reached the undo "
				"command of step %s",
				r->run->key, r->path),
		       "let the script come back to that step, or undo the latest step, %s, by "
		       "hand and run: %s",
		       r->run->steps[next]->path, hint_for_verb(r->run, "forget", next));
}

static void rollback_unfinished(const struct refusal *r)
{
	if (r->p->kind == RUN_FINISHED &&
	    once_run_record(r->run, r->subject)->state == STEP_UNDOING)
		log_error_hint(LOG_TEXT("%s: the undo command of step %s has not succeeded",
					r->run->key, r->path),
			       "if you undo that step by hand, run: %s", forget(r));
}

/* --- Keys. */

static void refused_key(const struct refusal *r)
{
	bool has_expired = r->p->decision.reason == RUNBOOK_KEY_EXPIRED;

	log_error_hint(LOG_TEXT("%s: an earlier attempt has used its key with %.*s, %s, so its "
				"work could be done twice",
				r->name, (int)r->p->text.len, r->p->text.data,
				has_expired ? "and the key may have expired there"
					    : "and the key is remembered only there"),
		       "%s%s: %s", has_expired ? "" : "resume the run with that; or ",
		       r->run->rules.only_rolls_back
			       ? "undo the step by hand, and run"
			       : arena_join(&r->run->texts, "if all its work is done, run: ",
					    hint_for_mark(r->run, r->subject),
					    "; to release the key and repeat all of it"),
		       forget(r));
}

void explain_decision(struct once_call *call, const struct run_progress *p)
{
	static void (*const explanations[])(const struct refusal *) = {
		[RUNBOOK_REACHED_TWICE] = reached_twice,
		[RUNBOOK_UNDO_NOT_MAIN] = undo_not_main,
		[RUNBOOK_PERMANENT_NESTED] = permanent_nested,
		[RUNBOOK_FOLLOWS_UNDECLARED] = follows_undeclared,
		[RUNBOOK_FOLLOWS_IMPERMANENT] = follows_impermanent,
		[RUNBOOK_OVERLAPS] = overlaps,
		[RUNBOOK_CHANGED_COMMAND] = changed_command,
		[RUNBOOK_CHANGED_UNDO] = changed_undo,
		[RUNBOOK_CHANGED_DIRECTORY] = changed_directory,
		[RUNBOOK_CHANGED_VARIABLE] = changed_variable,
		[RUNBOOK_UNREACHED] = unreached,
		[RUNBOOK_LACKS_VALUE] = lacks_value,
		[RUNBOOK_IN_DOUBT] = in_doubt,
		[RUNBOOK_SIBLING_STOPPED] = sibling_stopped,
		[RUNBOOK_SCRIPT_EXITED] = script_exited,
		[RUNBOOK_BLOCKED_BY_DOUBT] = blocked_by_doubt,
		[RUNBOOK_BLOCKED_BY_UNDECLARED] = blocked_by_undeclared,
		[RUNBOOK_BLOCKED_BY_UNREACHED] = blocked_by_unreached,
		[RUNBOOK_ROLLBACK_UNFINISHED] = rollback_unfinished,
		[RUNBOOK_KEY_ELSEWHERE] = refused_key,
		[RUNBOOK_KEY_EXPIRED] = refused_key,
	};
	struct once_run *run = &call->run;
	const struct refusal r = {
		.call = call,
		.run = run,
		.p = p,
		.name = p->step == RUNBOOK_SCRIPT
				? run->key
				: arena_join(&run->texts, "step ", run->steps[p->step]->path, ""),
		.subject = p->decision.subject,
		.path = run->steps[p->decision.subject]->path,
		.is_end = run->rules.steps[p->step].attempt.has_exited,
	};

	if (p->decision.reason < sizeof(explanations) / sizeof(explanations[0]) &&
	    explanations[p->decision.reason] != NULL)
		explanations[p->decision.reason](&r);
}

/* --- Closed runs. */

static void add_remains(struct once_run *run, struct buf *text)
{
	uint32_t unfinished = runbook_current(&run->rules);
	char age[NUM_TEXT_BYTES];
	size_t count = 0;

	if (once_run_record(run, unfinished)->state == STEP_FAILED)
		buf_addf(text, ", except for any work of the failed step %s",
			 run->steps[unfinished]->path);
	for (const uint32_t *step = once_run_in_order(run); *step != RUNBOOK_SCRIPT; step++) {
		const struct step_event *e = run->steps[*step]->details.history;

		if (runbook_is_done(&run->rules, *step) &&
		    !runbook_is_covered(&run->rules, *step) && count++ < PERMANENT_NAMED_MAX)
			buf_addf(text, "%s%s (%s ago)",
				 count > 1 ? ", "
					   : "; a new key would repeat these permanent steps: ",
				 run->steps[*step]->path,
				 calendar_age(e->start_ms + e->duration_ms, age));
	}
	if (count > PERMANENT_NAMED_MAX)
		buf_addf(text, " and %zu more", count - PERMANENT_NAMED_MAX);
}

void explain_closed_run(struct once_call *call)
{
	struct buf text = BUF_INIT(LIMIT_RECORD_BYTES);
	struct once_run *run = &call->run;

	if (run->record.state == REQUEST_DONE) {
		log_error_hint(LOG_TEXT("%s: cannot roll back a run that is done", run->key),
			       "go back with a new run, under another key");
	} else if (run->record.state != REQUEST_UNDONE) {
		log_error_hint(
			LOG_TEXT("%s: cannot roll back: no steps are recorded under this key",
				 run->key),
			"%s", hint_for_verb(run, "list", RUNBOOK_SCRIPT));
	} else {
		buf_add_str(&text, call->result == ONCE_CLOSED ? "nothing ran: it was rolled back"
							       : "rolled back");
		add_remains(run, &text);
		log_error_hint(LOG_TEXT("%s: %s", run->key, text.data), "to try again, %s",
			       hint_for_call(call, RUNBOOK_AGAIN, NULL));
	}
	buf_release(&text);
}
