/*
 * once run: run the command, or replay its stored result. Also declares the shared options.
 */
#ifndef ONCE_RUN_H
#define ONCE_RUN_H

#include "cli/opt.h"
#include "client/open/options.h"
#include "client/recipes/request_record.h"

/* Prefix of this tool's records in the store; see request_record_init. */
#define ONCE_KIND "once"

struct once_options {
	struct store_options store;
	int is_json;
};

/* The options of once run. run_options in run.c describes each one. */
struct run_config {
	struct once_options common;
	/* --keep-for (0: forever), --wait, --lost-after, --max-out (bytes) and --retries. */
	uint64_t kept_ms, wait_ms, lost_ms, output_max, retries;
	const char *slot; /* NULL: none */
	const char *on_crash;
	/* --keep always, --no-wait, --no-store-wait and --quiet. */
	int keeps_all, never_waits, skips_store_wait, only_replays, is_quiet;
	const char *match; /* NULL: none */
	int status_fd; /* 0: none */
	int crash_at; /* for tests: an enum crash_point */
};

/*
 * Validate key and open the configured store, which the caller frees with store_free. On failure,
 * log the reason and return the exit status.
 */
enum exit_code once_open(const struct once_options *c, const char *key, struct store **out);

/*
 * Read the record that r was initialized for, including the command's stored output if wants_output
 * is set. key is used only in messages.
 *
 * Return EXIT_YES, even if there is no record; r->state is then REQUEST_NONE. On failure, log the
 * reason and return the exit status, which is EXIT_MALFORMED if the stored value is not a record.
 */
enum exit_code once_read_record(struct request_record *r, const char *key, bool wants_output);

extern const struct opt_verb run_verb;

#endif
