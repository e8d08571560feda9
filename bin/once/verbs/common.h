/*
 * Declares the options that the verbs of `once` share, and the helpers with which they open the
 * store and load the record and steps of an idempotency key.
 */
#ifndef ONCE_VERBS_COMMON_H
#define ONCE_VERBS_COMMON_H

#include <stddef.h>

#include "base/assert.h"
#include "cli/row.h"
#include "bin/once/record/run_store.h"

struct once_options {
	struct store_options store;
	int is_json;
};

static_assert(offsetof(struct once_options, store) == 0, "shared options use its offsets");

/* Unless they return EXIT_YES, these functions log the reason. */

/* Validate key, and open the configured store. The arguments must outlive the run. */
enum exit_code once_open(struct once_run *run, const struct store_options *options,
			 const char *key);
void once_close(struct once_run *run);

/* Like run_store_read, but return EXIT_NO for a missing run. */
enum exit_code once_find(struct once_run *run, bool wants_output);

/* Like once_find, but let a missing key stand for its newest slot, which replaces run->key. */
enum exit_code once_find_newest(struct once_run *run, bool wants_output);

/* Log that the key does not exist, with a hint unless that is empty. Return EXIT_NO. */
enum exit_code once_report_missing(struct once_run *run, const char *hint);

/* Return whether prefix ends with a slash, and keys under it can be listed. This logs nothing. */
bool once_is_batch(struct store *store, const char *prefix);

/* Read the steps of a run that was found. */
enum exit_code once_load(struct once_run *run);

/* Do the same, and select one step. Return EXIT_NO for a missing step. */
enum exit_code once_find_step(struct once_run *run, const char *path, uint32_t *out);

/*
 * Return the lifetime of a result, for kept_s of struct once_call. kept_ms is that of --keep-for,
 * or UINT64_MAX. slot_ms is the length of the period of --slot, or 0.
 */
uint64_t once_lifetime_s(uint64_t kept_ms, uint64_t slot_ms);

/* Write stored text to standard error. Return false on an error, unless the reader has left. */
bool once_forward_errors(struct span text);

/* Return the length of the host name in HOST:PID. */
int once_host_length(const char *where);

/* Add the fields host and pid of HOST:PID. */
void once_add_process(struct row *row, const char *where);

#endif
