/*
 * once run: run the command, or replay its stored result. Also declares the shared options.
 */
#ifndef ONCE_RUN_H
#define ONCE_RUN_H

#include "cli/opt.h"
#include "client/open/options.h"
#include "client/recipes/request_record.h"

/* Of its records in the store. */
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
	const char *match; /* NULL: nothing */
	int status_fd; /* 0: none */
	int crash_at; /* for tests: an enum crash_point */
};

/* The store of the options; says on stderr why not, or that the key is none. */
enum exit_code once_open(const struct once_options *c, const char *key, struct store **out);

/* Reads the record of a key; says on stderr why not. */
enum exit_code once_read_record(struct request_record *r, const char *key, bool wants_output);

extern const struct opt_verb run_verb;

#endif
