/*
 * What the verbs of once share: their options, access to a run and its steps, and hints.
 */
#ifndef ONCE_SHARED_COMMON_H
#define ONCE_SHARED_COMMON_H

#include "base/limit.h"
#include "cli/row.h"
#include "client/open/options.h"
#include "client/recipes/runbook.h"

enum {
	ONCE_NAME_BYTES = 2 * LIMIT_NAME_BYTES + 16 /* a key, the path of a step, and a label */
};

/* The arguments of main, before the parser has rearranged them. */
extern char **once_command_line;

struct once_options {
	struct store_options store;
	int is_json;
};

/* A run. */
struct once_target {
	const char *key;
	const struct store_options *options;
	struct store *store;
	struct runbook book;
	struct arena texts; /* for hints */
};

/*
 * Validate key, and open the configured store. The arguments must outlive t. On failure, log the
 * reason and return the exit status. Otherwise, release t with once_target_close.
 */
enum exit_code once_target_open(struct once_target *t, const struct store_options *options,
				const char *key);
void once_target_close(struct once_target *t);

/* Initialize t for a store that stays the caller's. */
void once_target_init(struct once_target *t, const struct store_options *options, struct store *s,
		      const char *key);
void once_target_release(struct once_target *t);

/*
 * Read the record of the run, including the command's stored output if wants_output is set.
 *
 * Return EXIT_YES, even if there is no record; its state is then REQUEST_NONE. On failure, log the
 * reason and return the exit status, which is EXIT_MALFORMED if the stored value is not a record.
 */
enum exit_code once_target_read(struct once_target *t, bool wants_output);

/* Like once_target_read, but log a missing run and return EXIT_NO. */
enum exit_code once_target_find(struct once_target *t, bool wants_output);

/* Read the steps of a run that was found. Log any failure, and return the exit status. */
enum exit_code once_target_load(struct once_target *t);

/* Do the same, and select one step. Log a missing step and return EXIT_NO. */
enum exit_code once_target_find_step(struct once_target *t, const char *path,
				     struct runbook_step **out);

/*
 * Return the directory in which an unfinished runbook began, and warn if it is not the current one.
 * If none can be read, return the current one.
 */
const char *once_target_check_directory(struct once_target *t);

/* Log the failure of a change to the run, and return its status: EXIT_RETRY unless *is_ours. */
enum exit_code once_target_report(struct once_target *t, enum store_result result,
				  const bool *is_ours);

/* Store a step, and report a failure likewise. */
enum exit_code once_target_write(struct once_target *t, struct runbook_step *step,
				 struct runbook_change change);

/* Return "once VERB KEY [STEP]" for a hint, quoted and with any --store. step may be NULL. */
const char *once_target_hint(struct once_target *t, const char *verb,
			     const struct runbook_step *step);

/* Return the complete command that marks a step, likewise. */
const char *once_target_mark_hint(struct once_target *t, const struct runbook_step *step);

/* Return whether a command would appear in a message unchanged, so that it can be pasted. */
bool once_fits_hint(const struct buf *command);

/* Log "NAME: WHAT: REASON" for a negative errno, and return EXIT_IO. */
enum exit_code once_report_errno(const char *name, const char *what, int error);

/* Return the length of the host name in HOST:PID. */
int once_host_length(const char *where);

/* Add the fields host and pid of HOST:PID. */
void once_add_process(struct row *row, const char *where);

#endif
