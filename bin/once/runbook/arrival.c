/*
 * Hashes the command, directory and environment variables that a `once step` reports when the
 * script reaches it. core/runbook compares these salted hashes with the stored ones, to detect that
 * a step has changed.
 *
 * Even the name of a variable is hashed, because what looks like $NAME in a command may really be
 * part of a password.
 */
#include "bin/once/runbook/arrival.h"

#include "base/num.h"
#include "bin/once/record/assumption.h"
#include "bin/once/variables/variables.h"

#include "base/banned.h"

/* Hash one variable of a step. A value that only --diverge allows must not match in later calls. */
static struct step_variable hash_variable(const struct once_run *run, uint32_t step,
					  struct span variable)
{
	struct span name = command_variable_name(variable);
	const struct step_variable *old = once_run_find_variable(run, step, name);
	struct step_variable now = { .name = once_run_hash(run, name),
				     .value = once_run_hash(run, variable),
				     .is_exempt = once_run_exempts_variable(run, name) };

	if (now.is_exempt && old != NULL && old->value != now.value)
		now.value = SEVERAL_VALUES;
	return now;
}

/* Hash the variables in `list`, each of which ends with a NUL, into the step's definition. */
static void add_variables(struct once_run *run, uint32_t step, struct span list,
			  struct step_definition *d)
{
	struct step_variable *variables;
	struct span variable;

	for (size_t i = 0; i < list.len && d->variable_count < STEP_VARIABLES_MAX; i++)
		d->variable_count += list.data[i] == '\0';
	if (d->variable_count == 0)
		return;
	d->variables = variables =
		arena_zalloc(&run->arena, d->variable_count, sizeof(variables[0]));
	for (uint32_t i = 0; i < d->variable_count && span_cut(&list, '\0', &variable); i++)
		variables[i] = hash_variable(run, step, variable);
}

/* Return the policy of --on-crash that the flags of a STEP_ENTER message stand for. */
static enum step_crash_policy crash_policy_of(const struct step_message *enter)
{
	if ((enter->flags & STEP_MAY_RERUN) != 0)
		return STEP_CRASH_RERUN;
	return (enter->flags & STEP_HAS_PROBE) != 0 ? STEP_CRASH_PROBE : STEP_CRASH_REFUSE;
}

struct step_arrival arrival_of(struct once_run *run, uint32_t step,
			       const struct step_message *enter)
{
	char digits[NUM_TEXT_BYTES] = "";
	struct span fingerprint = span_of(digits, num_put(enter->print, digits));
	struct step_arrival a = {
		.definition = { .command = once_run_hash(run, fingerprint),
				.directory = once_run_hash(run, enter->directory),
				.group = enter->group.len == 0 ? 0
							       : once_run_hash(run, enter->group) },
		.assumption = assumption_of(run, step),
		.on_crash = crash_policy_of(enter),
		.is_manual = (enter->flags & STEP_IS_MANUAL) != 0,
		.may_fail = (enter->flags & STEP_MAY_FAIL) != 0,
		/* --diverge PWD= allows another working directory. */
		.is_directory_exempt = once_run_exempts_variable(run, SPAN_LITERAL("PWD")),
	};

	add_variables(run, step, enter->variables, &a.definition);
	return a;
}

struct span arrival_variable_name(const struct step_message *enter, uint32_t index)
{
	struct span list = enter->variables, variable = SPAN_LITERAL("");

	for (uint32_t i = 0; i <= index; i++)
		(void)span_cut(&list, '\0', &variable); /* the index is valid */
	return command_variable_name(variable);
}
