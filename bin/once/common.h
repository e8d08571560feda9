/*
 * What all verbs of once share: their options, and access to the record of a run or step.
 */
#ifndef ONCE_COMMON_H
#define ONCE_COMMON_H

#include "base/limit.h"
#include "cli/row.h"
#include "client/open/options.h"
#include "client/recipes/runbook.h"

struct once_options {
	struct store_options store;
	int is_json;
};

/* A run, or one of its steps. */
struct once_target {
	const char *key;
	const char *path; /* of the step; NULL for the run */
	char name[2 * LIMIT_NAME_BYTES + 16]; /* for messages: "KEY" or "KEY: step PATH" */
	struct store *store;
	struct request_record record;
};

/*
 * Validate key and path, and open the configured store. key and path must outlive t. On failure,
 * log the reason and return the exit status. Otherwise, release t with once_target_close.
 */
enum exit_code once_target_open(struct once_target *t, const struct store_options *options,
				const char *key, const char *path);
void once_target_close(struct once_target *t);

/* Initialize t for a store that stays the caller's. Release it with request_record_release. */
void once_target_init(struct once_target *t, struct store *s, const char *key, const char *path);

/*
 * Read the record, including the command's stored output if wants_output is set.
 *
 * Return EXIT_YES, even if there is no record; its state is then REQUEST_NONE. On failure, log the
 * reason and return the exit status, which is EXIT_MALFORMED if the stored value is not a record.
 */
enum exit_code once_target_read(struct once_target *t, bool wants_output);

/* Like once_target_read, but log a missing record and return EXIT_NO. */
enum exit_code once_target_find(struct once_target *t, bool wants_output);

/* Log the failure of a change to the record, and return its status: EXIT_RETRY unless *is_ours. */
enum exit_code once_target_report(struct once_target *t, enum store_result result,
				  const bool *is_ours);

/* Add the fields host and pid, of the process that ran the command. */
void once_add_process(struct row *row, const struct request_record *r);

#endif
