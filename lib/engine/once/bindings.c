/*
 * Serves the requests with which a tool inside a `once step` binds an idempotency key to the place,
 * such as a store or a log, that remembers the key. A retry of the step may then use the key only
 * in that place.
 *
 * A tool withdraws its request if its use of the key had no effect. Each binding therefore counts
 * its uses, so that such a withdrawal cannot release a key that another attempt has really used.
 */
#include "engine/once/bindings.h"

#include <stdio.h>
#include <string.h>

#include "engine/once/run_store.h"
#include "os/clock.h"

#include "base/banned.h"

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

static bool has_outlived(const struct stored_binding *b, uint64_t kept_ms)
{
	return kept_ms != 0 && clock_wall_ms() >= b->since_ms + kept_ms;
}

/* Count a use in *b, or report why it is refused and return false. */
static bool add_use(const struct script_config *config, uint32_t step, const struct step_message *m,
		    struct stored_binding *b)
{
	struct once_run *run = config->run;
	uint64_t place = once_run_hash(run, m->value);
	struct runbook_decision d;

	b->binding.has_expired = has_outlived(b, b->kept_ms) || has_outlived(b, m->time_ms);
	d = runbook_bind(&run->rules, step, b->uses == 0 ? NULL : &b->binding, place);
	if (d.action == RUNBOOK_STOP) {
		run_observer_notify(config->observer,
				    (struct run_progress){ .kind = RUN_DECIDED,
							   .step = step,
							   .decision = d,
							   .text = span_str(b->description) });
		return false;
	}
	if (d.action == RUNBOOK_START) {
		*b = (struct stored_binding){
			.binding = { .place = place,
				     .releases = once_run_record(run, step)->releases },
			.since_ms = clock_wall_ms(),
			.kept_ms = m->time_ms,
		};
		(void)snprintf(b->description, sizeof(b->description), "%.*s", (int)m->text.len,
			       m->text.data);
	}
	b->uses++;
	return true;
}

enum store_result bindings_serve(const struct script_config *config, uint32_t step,
				 const struct step_message *m, enum exit_code *code_out)
{
	struct once_run *run = config->run;
	uint32_t owner = find_owner(run, step, m->key);
	uint64_t hash = once_run_hash(run, m->key);
	struct stored_binding b;
	enum store_result result;
	bool is_ours = false;

	if (owner == RUNBOOK_SCRIPT)
		return STORE_DONE;
	result = run_store_read_binding(run, hash, &b);
	if (result != STORE_DONE)
		return result;
	if (m->type == STEP_UNBIND) {
		b.uses -= b.uses > 0;
	} else if (!add_use(config, owner, m, &b)) {
		*code_out = EXIT_KEY_REUSED;
		return STORE_DONE;
	}
	result = run_store_write_binding(run, hash, &b, &is_ours);
	if (!is_ours)
		*code_out = EXIT_LOST;
	return result;
}
