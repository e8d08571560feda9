/*
 * One attempt of a run or of a step, as the steps directly inside it see it. A scope decides
 * whether another step may start, and whether its script has come back to where the last attempt
 * stopped. This module does no I/O.
 */
#ifndef ONCE_RUNBOOK_SCOPE_H
#define ONCE_RUNBOOK_SCOPE_H

#include "base/limit.h"
#include "client/recipes/runbook.h"

struct scope {
	uint64_t id; /* for struct run_address */
	struct runbook_step *step; /* NULL for the run */
	bool has_steps; /* one has connected */
	size_t active; /* steps that have not ended yet */
	uint64_t changed_ms; /* when one last arrived or ended, on clock_now_ms */
	bool is_closed; /* its script has exited */
	bool has_stragglers; /* a step was active after that */
	bool is_stopped; /* a step has failed, was refused, or has died */
	char stopped_at[LIMIT_NAME_BYTES + 1]; /* the first such step; empty if it had no name */
	bool has_failure; /* the command of a step has failed by itself */
	/* private */
	struct map reached; /* paths */
	bool is_surveyed;
	struct runbook_step *first_unfinished, *latest; /* before this attempt; or NULL */
	size_t due_index; /* the script has reached all due steps before this one */
};

void scope_init(struct scope *s, uint64_t id, struct runbook_step *step);
void scope_release(struct scope *s);

/* Record that the script has reached a step. Return false if it has done so before. */
bool scope_reach(struct scope *s, const struct runbook *b, const struct runbook_step *step);
bool scope_has_reached(const struct scope *s, const struct runbook_step *step);

/* Record that a step has not succeeded, so that no other starts. */
void scope_stop(struct scope *s, struct span name);

/* Record that the script has exited. */
void scope_close(struct scope *s);

/* Return the step that the script must reach before `step` may start, or NULL. */
const struct runbook_step *scope_awaited(struct scope *s, const struct runbook *b,
					 const struct runbook_step *step);

/* Return a step that the script should have reached before it exited with status 0, or NULL. */
const struct runbook_step *scope_missed(struct scope *s, const struct runbook *b);

#endif
