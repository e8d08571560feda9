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

struct run_config {
	struct once_options common;
	uint64_t kept_ms, wait_ms, lost_ms, output_max, retries;
	const char *slot; /* NULL: none */
	const char *on_crash;
	int keeps_all, never_waits, skips_store_wait, is_quiet;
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
 * Read the record of key into r. On failure, log the reason and return the exit status, which is
 * EXIT_MALFORMED if the stored value is not a record.
 */
enum exit_code once_read_record(struct request_record *r, const char *key, bool wants_output);

extern const struct opt_verb run_verb;

#endif
