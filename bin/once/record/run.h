/*
 * Holds in memory everything that `once` knows about one idempotency key (a run): the key's record,
 * the state machine of core/runbook, and the name and history of each step. Steps are identified by
 * the numbers that the state machine gives them. bin/once/record/run_store.h loads and stores this
 * data.
 */
#ifndef ONCE_RECORD_RUN_H
#define ONCE_RECORD_RUN_H

#include "base/limit.h"
#include "client/open/options.h"
#include "collections/map.h"
#include "bin/once/record/format.h"

#define ONCE_RUN_KIND "once" /* of the request record */
#define ONCE_STEP_PREFIX "holdfast/once-step/"

enum {
	/*
	 * Stands for the value of a variable that has differed between attempts. Each value may
	 * have been used for a part of the work, so storing either would let a later call skip work
	 * that was done for the other. This number is stored, and once_run_hash never returns it.
	 */
	SEVERAL_VALUES = 0,
	ONCE_NAME_BYTES = 2 * LIMIT_NAME_BYTES + 16 /* a key, the path of a step, and a label */
};

struct once_step {
	const char *path; /* NAME, or OUTER/NAME; empty for RUNBOOK_SCRIPT */
	struct step_details details;
	uint64_t revision; /* as last read or written; 0: it is not stored */
	bool is_stored_waiting; /* so an operator may mark it at any time */
};

struct once_run {
	const char *key;
	struct store *store;
	const struct store_options *options;
	const struct opt_texts *exemptions; /* the patterns of --diverge, or NULL */
	const struct opt_texts *assumed; /* the patterns of --assume-done, or NULL */
	bool has_inherited_patterns; /* some of them come from an enclosing call */
	struct request_record record; /* record.why explains every failure of the store */
	struct run_header header;
	struct runbook rules;
	struct once_step **steps; /* rules.count of them */
	struct arena texts; /* for the caller */
	struct arena arena; /* lasts as long as the steps */
	/* private */
	size_t steps_cap, rules_cap;
	struct map numbers; /* by path */
	struct kv_reply reply;
	uint64_t seen_revision; /* the store's revision in the latest reply about the steps */
};

/* Initialize a run without steps. The store is not contacted. The arguments must outlive it. */
void once_run_init(struct once_run *run, const struct store_options *options, struct store *s,
		   const char *key);
void once_run_release(struct once_run *run);

/* Return whether the run can have steps, which it cannot if its key contains a tab. */
bool once_run_allows_steps(const struct once_run *run);

/* Drop the header and all steps from memory. */
void once_run_clear(struct once_run *run);

/* Return the step with this path, or RUNBOOK_SCRIPT if there is none. */
uint32_t once_run_find(const struct once_run *run, struct span path);

/* Return the step with this path, adding it if necessary. */
uint32_t once_run_add(struct once_run *run, struct span path);

static inline const struct step_record *once_run_record(const struct once_run *run, uint32_t step)
{
	return &run->rules.steps[step].record;
}

/* Return the variable that a step has recorded under this name, or NULL. */
const struct step_variable *once_run_find_variable(const struct once_run *run, uint32_t step,
						   struct span name);

/* Return the recorded steps in the order of the script, followed by RUNBOOK_SCRIPT. */
const uint32_t *once_run_in_order(struct once_run *run);

/* Return whether a pattern of --diverge, such as '*', matches the key itself. */
bool once_run_exempts_key(const struct once_run *run);

/* Return whether --diverge exempts a variable. PWD also stands for the directory. */
bool once_run_exempts_variable(const struct once_run *run, struct span name);

/* Return a hash that is salted with the run's ID. It is neither 0 nor STEP_ANY_GROUP. */
uint64_t once_run_hash(const struct once_run *run, struct span text);

/* Format the ONCE_ID of a step. */
void once_run_step_id(const struct once_run *run, uint32_t step, char id[static REQUEST_ID_BYTES]);

/* Add an event of the process pid to the history of a step. */
void once_run_begin_event(struct once_run *run, uint32_t step, enum step_event_kind kind,
			  pid_t pid);

/* End the latest event of a step, and return it. */
struct step_event *once_run_end_event(struct once_run *run, uint32_t step, enum step_state state,
				      unsigned code);

#endif
