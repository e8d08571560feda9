/*
 * The records of once(1): runs, and the steps that belong to them. A run that has steps is a
 * runbook. Both are request records (client/recipes/request_record.h):
 *
 *	kind "once", key KEY			the run
 *	kind "once-step", key KEY<tab>PATH	a step; the PATH of a nested step is OUTER/INNER
 *
 * A step never expires by itself. When its run is done, it is attached to the lease of the run's
 * record, so both expire together. A crash just before that leaves steps without a run, so delete
 * the steps before claiming a run that has no record.
 */
#ifndef CLIENT_RECIPES_RUNBOOK_H
#define CLIENT_RECIPES_RUNBOOK_H

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "client/recipes/request_record.h"

#define RUNBOOK_RUN_KIND "once"

/* Return whether a run with this key can have steps, which it cannot if the key contains a tab. */
bool runbook_key_is_valid(const char *key);

/*
 * Initialize the record of the run `key` if path is NULL, and otherwise that of its step. Reading
 * the record also sets r->has_steps. Release r with request_record_release.
 */
void runbook_record_init(struct request_record *r, struct store *s, const char *key,
			 const char *path);

/* A step in a list. Of its record, only the fields that describe the request are set. */
struct runbook_step {
	const char *path;
	struct request_record record;
};

/*
 * List the steps of a run in the order in which they were first reached. The result is allocated in
 * the arena.
 */
enum store_result runbook_list(struct store *s, const char *key, struct arena *arena,
			       struct runbook_step **out, size_t *count_out, struct err *err);

/*
 * The following functions change all steps of the run `key`, whose record has been read or written
 * through `run`. They work in batches, and stop with *is_ours set to false if that record has
 * changed. A failure is explained in run->why.
 */

/* Attach the steps to a lease, or detach them from any if it is 0. */
enum store_result runbook_set_lease(struct request_record *run, struct store *s, const char *key,
				    uint64_t lease, bool *is_ours);

/* Delete the steps of a run that has no record. */
enum store_result runbook_delete_steps(struct request_record *run, struct store *s, const char *key,
				       bool *is_ours);

#endif
