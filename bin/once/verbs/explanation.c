/*
 * Writes the error message for each reason for which core/runbook refuses to run a step or to
 * finish a script. Each message gives the cause, and a hint with remedies.
 *
 * A hint lists the safe remedy first, and a way to override the check, such as --diverge, last.
 */
#include "bin/once/verbs/explanation.h"

#include "base/array.h"
#include "base/shell_quote.h"
#include "codec/protocol/step_message.h"
#include "os/log.h"
#include "bin/once/verbs/hint.h"

#include "base/banned.h"

struct refusal {
	struct once_call *call;
	struct once_run *run;
	const struct run_progress *p;
	const char *name; /* "step PATH", or the key */
	uint32_t subject;
	const char *path; /* of the subject */
	bool is_end; /* a script or command has exited; otherwise, a step has arrived */
};

static const char *diverge_hint(const struct refusal *r, const char *exempt)
{
	return hint_for_call(r->call, exempt);
}

static const char *forget_hint(const struct refusal *r)
{
	return hint_for_forget(r->run, r->subject);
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

static void overlaps(const struct refusal *r)
{
	log_error_hint(LOG_TEXT("%s: not run, because step %s is still running", r->name, r->path),
		       "wait for that step, or give both the same --parallel GROUP");
}

/* --- The call differs from the records. */

static void changed_command(const struct refusal *r)
{
	bool may_repeat = runbook_is_done(&r->run->rules, r->subject);

	log_error_hint(LOG_TEXT("%s: it has run with a different command or input", r->name),
		       "restore these, and read what changes, such as a date, in a step with "
		       "--value%s%s; to accept the difference, %s",
		       may_repeat ? "; to run the step again: " : "",
		       may_repeat ? forget_hint(r) : "", diverge_hint(r, r->path));
}

static void changed_directory(const struct refusal *r)
{
	log_error_hint(LOG_TEXT("%s: its directory differs from an earlier call", r->name),
		       "go back to that directory, or create a temporary one in a step with "
		       "--value; only if the directory does not matter, %s",
		       diverge_hint(r, "PWD="));
}

/* Explain that a variable, whose name is r->p->text, differs from the step's earlier calls. */
static void changed_variable(const struct refusal *r)
{
	const char *name = arena_copy(&r->run->texts, r->p->text);
	const char *override = diverge_hint(r, arena_join(&r->run->texts, name, "=", ""));
	const struct step_variable *old = once_run_find_variable(r->run, r->subject, r->p->text);

	/* Earlier calls have already used --diverge, so there is no value to restore. */
	if (old != NULL && old->value == SEVERAL_VALUES) {
		log_error_hint(LOG_TEXT("%s: it has run with several values of $%s", r->name, name),
			       "no value matches; only if the done steps do not depend on it, %s",
			       override);
		return;
	}
	log_error_hint(LOG_TEXT("%s: $%s differs from an earlier call", r->name, name),
		       "restore its value, and read what changes, such as a date, in a step with "
		       "--value; only if the done steps do not depend on it, %s",
		       override);
}

static void unreached(const struct refusal *r)
{
	enum step_state state = once_run_record(r->run, r->subject)->state;

	log_error_hint(
		LOG_TEXT("%s: %sthe script has not come back to step %s (%s)", r->name,
			 r->is_end ? "" : "not run: ", r->path, step_state_names[state]),
		"if a test or a list has changed, restore it, and for later runs make it a step "
		"with --may-fail or --value; only if no work is lost without that step, %s",
		diverge_hint(r, r->path));
}

static void lacks_value(const struct refusal *r)
{
	r->run->steps[r->subject]->details.wants_value = true; /* the script may have added it */
	log_error_hint(
		LOG_TEXT("%s: it is done, but its value is too large, may be incomplete or is "
			 "not stored (see %s)",
			 r->name, hint_for_verb(r->run, "show", r->subject)),
		"to supply it, run: %s; to repeat the step: %s", hint_for_mark(r->run, r->subject),
		forget_hint(r));
}

/* Return the start of the hint for a step in doubt, which may suggest --on-crash for that step. */
static const char *policy_advice(const struct refusal *r, unsigned code)
{
	const struct command_options *o = r->call->options;

	if (command_options_allow_rerun(o) || command_options_have_probe(o))
		return arena_join(&r->run->texts,
				  "the run's --on-crash does not apply to steps; add it to step ",
				  r->path, " in the script if it suits that step; or, ");
	if (code == EXIT_DEADLINE)
		return "a step that is safe to repeat can have --on-crash rerun; for any other, ";
	return "";
}

/*
 * Explain that a step's outcome is unknown, and how the operator can resolve that.
 *
 * A step with --may-fail is a test, so the hint asks whether it "succeeded" instead of "took
 * effect".
 */
static void in_doubt(const struct refusal *r)
{
	unsigned code = once_run_record(r->run, r->subject)->code;

	if ((r->p->flags & (STEP_MAY_RERUN | STEP_HAS_PROBE)) != 0)
		return; /* --on-crash lets the next attempt resolve it */
	hint_explain_status(code, r->p->has_time_limit);
	log_error_hint(LOG_TEXT("%s: its outcome is unknown (see %s)", r->name,
				hint_for_verb(r->run, "show", r->subject)),
		       "%safter any remote command has ended: if it %s, run: %s; otherwise, "
		       "reverse any partial work and run: %s; then %s",
		       policy_advice(r, code),
		       (r->p->flags & STEP_MAY_FAIL) != 0 ? "succeeded" : "took effect",
		       hint_for_mark(r->run, r->subject), forget_hint(r),
		       hint_for_repetition(r->call));
}

/* --- The script cannot go on. */

static void sibling_stopped(const struct refusal *r)
{
	bool has_failed = r->run->rules.steps[r->subject].attempt.has_failed;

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

static void unnamed(const struct refusal *r)
{
	log_error_hint(LOG_TEXT("%s: not run, because no --assume-done names it", r->name),
		       "if it has taken effect, add --assume-done %s",
		       HINT_WORD(arena_join(&r->run->texts, r->run->key, "/", r->path)));
}

/* --- Keys. */

static void refused_key(const struct refusal *r)
{
	bool has_expired = r->p->decision.reason == RUNBOOK_KEY_EXPIRED;

	log_error_hint(
		LOG_TEXT("%s: an earlier attempt has used its key with %.*s, %s, so its "
			 "work could be done twice",
			 r->name, (int)r->p->text.len, r->p->text.data,
			 has_expired ? "and the key may have expired there"
				     : "and the key is remembered only there"),
		"%sif all its work is done, run: %s; to release the key and repeat all of it: %s",
		has_expired ? "" : "resume the run with that; or ",
		hint_for_mark(r->run, r->subject), forget_hint(r));
}

void explain_decision(struct once_call *call, const struct run_progress *p)
{
	static void (*const explanations[])(const struct refusal *) = {
		[RUNBOOK_REACHED_TWICE] = reached_twice,
		[RUNBOOK_OVERLAPS] = overlaps,
		[RUNBOOK_CHANGED_COMMAND] = changed_command,
		[RUNBOOK_CHANGED_DIRECTORY] = changed_directory,
		[RUNBOOK_CHANGED_VARIABLE] = changed_variable,
		[RUNBOOK_UNREACHED] = unreached,
		[RUNBOOK_LACKS_VALUE] = lacks_value,
		[RUNBOOK_IN_DOUBT] = in_doubt,
		[RUNBOOK_SIBLING_STOPPED] = sibling_stopped,
		[RUNBOOK_SCRIPT_EXITED] = script_exited,
		[RUNBOOK_UNNAMED] = unnamed,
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

	/* A reason without an entry needs no message. */
	if (p->decision.reason < ARRAY_COUNT(explanations) &&
	    explanations[p->decision.reason] != NULL)
		explanations[p->decision.reason](&r);
}
