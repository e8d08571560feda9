/*
 * A run of once(1) and its steps in a store. A run that has steps is a runbook. The run itself is a
 * request record of the kind "once" (client/recipes/request_record.h). The other keys are:
 *
 *	holdfast/once-step/KEY<tab>PATH		a step's record; a nested PATH is OUTER/INNER
 *	holdfast/once-step-value/KEY<tab>PATH	its value
 *	holdfast/once-step-log/KEY<tab>PATH	the end of its log, unless that is empty
 *	holdfast/once-open/KEY			"FAMILY DIRECTORY", while the run is unfinished
 *
 * A step needs no lease: it is running only as long as the attempt of the run that started it.
 *
 * When a run has finished, its steps are attached to the lease of its record, so that all expire
 * together. A crash just before that leaves steps without a run, so delete the steps before
 * claiming a run that has no record.
 *
 * Every result other than STORE_DONE is explained in run.why.
 */
#ifndef CLIENT_RECIPES_RUNBOOK_H
#define CLIENT_RECIPES_RUNBOOK_H

#include "base/arena.h"
#include "client/recipes/step_record.h"
#include "collections/map.h"

#define RUNBOOK_RUN_KIND "once"

struct runbook_step {
	const char *path;
	struct runbook_step *outer; /* the enclosing step, or NULL */
	bool has_steps;
	uint64_t revision; /* of the record, as last read or written; 0: it is not stored */
	struct step_record record;
};

struct runbook {
	struct store *store;
	const char *key;
	struct request_record run;
	struct runbook_step **steps; /* in the order in which they were first reached */
	size_t count;
	/* private */
	size_t cap;
	uint64_t sequence; /* the highest of any step */
	struct map indexes; /* by path */
	struct arena arena;
	struct kv_reply reply;
};

/* Return whether a run with this key can have steps, which it cannot if the key contains a tab. */
bool runbook_key_is_valid(const char *key);

/* Initialize b without contacting the store. s and key must outlive b. */
void runbook_init(struct runbook *b, struct store *s, const char *key);
void runbook_release(struct runbook *b);

/* --- Steps in memory. */

/* Return the step with this path. If there is none, return NULL, or add it as STEP_NONE. */
struct runbook_step *runbook_find(const struct runbook *b, struct span path);
struct runbook_step *runbook_add(struct runbook *b, struct span path);

/* Return whether a step is `outer`, or is inside it at any depth. */
bool runbook_is_within(const struct runbook_step *step, const struct runbook_step *outer);

/* Return whether a step is inside a finished one, so that its own state no longer matters. */
bool runbook_is_covered(const struct runbook_step *step);

/* Return the step at which the run stands: the next to undo, the first unfinished one, or NULL. */
struct runbook_step *runbook_current(const struct runbook *b);

/* Return the step that a rollback must undo next, or NULL if none is in progress. */
struct runbook_step *runbook_next_undo(const struct runbook *b);

/* Add an event of the process pid to the history of a step, and set the step's state. */
void runbook_begin_event(struct runbook *b, struct runbook_step *step, enum step_event_kind kind,
			 pid_t pid);

/* End that event. Unless it is an undo, the step gets its state and exit status too. */
void runbook_end_event(struct runbook *b, struct runbook_step *step, enum step_state state,
		       unsigned code);

/* --- Steps in the store. b->run must have been read or claimed. */

/* Read all steps, which invalidates earlier ones. A malformed record gives STORE_REFUSED. */
enum store_result runbook_load(struct runbook *b);

/*
 * Read a step again, and append its value and its log to the buffers that are not NULL. If the
 * requested value is missing, has_value is cleared.
 */
enum store_result runbook_read(struct runbook *b, struct runbook_step *step, struct buf *value,
			       struct buf *log);

struct runbook_change {
	const struct span *value, *log; /* NULL: unchanged; a zeroed span: deleted */
	bool ignores_run; /* write even if the record of the run has changed */
	bool ignores_step; /* write even if the record of the step has changed */
};

enum runbook_outcome {
	RUNBOOK_WRITTEN,
	RUNBOOK_STEP_CHANGED,
	RUNBOOK_RUN_CHANGED
};

/* Store the record of a step. After STORE_UNKNOWN, the same call may be repeated. */
enum store_result runbook_write(struct runbook *b, struct runbook_step *step,
				struct runbook_change change, enum runbook_outcome *out);

/* Store only the log of a step, if its record is unchanged. */
enum store_result runbook_write_log(struct runbook *b, const struct runbook_step *step,
				    struct span log);

/* The next three functions stop with *is_ours set to false if another process has interfered. */

/*
 * Store that a step is undone. The steps inside it become void too, and so do all unfinished steps
 * that are not repeated. If the rollback is partial, all of these are due; otherwise no step is.
 */
enum store_result runbook_finish_undo(struct runbook *b, struct runbook_step *step, bool *is_ours);

/* Attach all steps to a lease, or detach them from any if it is 0. */
enum store_result runbook_set_lease(struct runbook *b, uint64_t lease, bool *is_ours);

/* Delete the steps of a run that has no record. */
enum store_result runbook_delete_steps(struct runbook *b, bool *is_ours);

/* --- The index of unfinished runbooks. */

/*
 * Add the run to the index. family identifies its script. Append the keys of the other runs of that
 * family to `others`, each followed by a NUL. Only the first 1,000 entries are searched.
 */
enum store_result runbook_index_add(struct runbook *b, uint64_t family, const char *directory,
				    struct buf *others);

/* Append the directory of the run to out, if the run is in the index. */
enum store_result runbook_index_directory(struct runbook *b, struct buf *out);

/* Remove the run from the index, if its record is unchanged. */
enum store_result runbook_index_remove(struct runbook *b);

#endif
