/*
 * Serves the requests with which a tool inside a `once step` binds an idempotency key to the place,
 * such as a store or a log, that remembers the key. A retry of the step may then use the key only
 * in that place.
 *
 * A tool withdraws its request if its use of the key had no effect. Each binding therefore counts
 * its uses, so that such a withdrawal cannot release a key that another attempt has really used.
 */
#include "bin/once/runbook/bindings.h"

#include <stdio.h>
#include <string.h>

#include "os/clock.h"
#include "bin/once/record/run_store.h"

#include "base/banned.h"

/* Return the innermost of `step` and its outer steps whose ID is in key, or RUNBOOK_SCRIPT. */
static uint32_t find_owner(const struct once_run *run, uint32_t step, struct span key)
{
	char id[REQUEST_ID_BYTES];

	for (; step != RUNBOOK_SCRIPT; step = run->rules.steps[step].outer) {
		once_run_step_id(run, step, id);
		if (key.len > 0 && memmem(key.data, key.len, id, strlen(id)) != NULL)
			break;
	}
	return step;
}

bool bindings_cover(const struct once_run *run, uint32_t step, struct span key)
{
	return find_owner(run, step, key) != RUNBOOK_SCRIPT;
}

static bool has_outlived(const struct stored_binding *b, uint64_t kept_ms)
{
	return kept_ms != 0 && clock_wall_ms() >= b->since_ms + kept_ms;
}

/*
 * Count one use of a key, as the BIND message m requests, in its stored binding. If core/runbook
 * refuses the use, report why and return false.
 */
static bool add_use(const struct script_config *config, uint32_t step, const struct step_message *m,
		    struct stored_binding *stored)
{
	struct once_run *run = config->run;
	uint64_t place = once_run_hash(run, m->value); /* m->value identifies the store or log */
	struct runbook_decision decision;

	/* Check the lifetime that was stored at the first use, and the one that is stated now. */
	stored->binding.has_expired =
		has_outlived(stored, stored->kept_ms) || has_outlived(stored, m->time_ms);
	decision =
		runbook_bind(&run->rules, step, stored->uses == 0 ? NULL : &stored->binding, place);
	if (decision.action == RUNBOOK_STOP) {
		run_observer_notify(config->observer,
				    (struct run_progress){ .kind = RUN_DECIDED,
							   .step = step,
							   .decision = decision,
							   .text = span_str(stored->description) });
		return false;
	}
	if (decision.action == RUNBOOK_START) { /* the key is unbound, so bind it to this place */
		*stored = (struct stored_binding){
			.binding = { .place = place,
				     .releases = once_run_record(run, step)->releases },
			.since_ms = clock_wall_ms(),
			.kept_ms = m->time_ms,
		};
		(void)snprintf(stored->description, sizeof(stored->description), "%.*s",
			       (int)m->text.len, m->text.data);
	}
	stored->uses++;
	return true;
}

enum store_result bindings_serve(const struct script_config *config, uint32_t step,
				 const struct step_message *m, enum exit_code *code_out)
{
	struct once_run *run = config->run;
	uint32_t owner = find_owner(run, step, m->key);
	uint64_t hash = once_run_hash(run, m->key);
	struct stored_binding binding;
	enum store_result result;
	bool is_ours = false;

	result = run_store_read_binding(run, hash, &binding);
	if (result != STORE_DONE)
		return result;
	if (m->type == STEP_UNBIND) {
		binding.uses -= binding.uses > 0 ? 1 : 0;
	} else if (!add_use(config, owner, m, &binding)) {
		*code_out = EXIT_KEY_REUSED;
		return STORE_DONE;
	}
	result = run_store_write_binding(run, hash, &binding, &is_ours);
	if (!is_ours) /* the write has failed, or another process has taken over the run */
		*code_out = EXIT_LOST;
	return result;
}
