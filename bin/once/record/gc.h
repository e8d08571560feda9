/*
 * Deletes the stored records of runs, and selects the records that are old enough for `once gc` to
 * delete. Both functions log any failure of the store, and return an exit status.
 */
#ifndef ONCE_RECORD_GC_H
#define ONCE_RECORD_GC_H

#include "bin/once/record/run.h"

enum {
	/*
	 * Without --older, a run that has no final result and no lifetime is old after this long.
	 */
	GC_AGE_S = 30 * 86400
};

struct gc_policy {
	uint64_t older_ms; /* minimum age of the records to delete; UINT64_MAX: not set */
	int takes_crashed; /* also delete crashed runs and unfinished runbooks */
};

typedef void gc_run_fn(void *arg, struct once_run *run);

struct gc_request {
	const struct store_options *store;
	const char *prefix; /* of the keys to consider */
	struct gc_policy policy;
	gc_run_fn *on_deleted;
	gc_run_fn *on_unfinished; /* for an old runbook that is kept */
	void *arg;
};

/* Open the store, and delete the runs that the policy selects. */
enum exit_code gc_collect(const struct gc_request *gc);

/*
 * Delete a run and its steps. *is_ours is false if the record has changed since it was read. A
 * failure to delete the steps is only a warning.
 */
enum exit_code gc_delete_run(struct once_run *run, bool *is_ours);

#endif
