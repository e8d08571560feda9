/*
 * ckcheck sum: files in, a manifest out.
 */
#ifndef CKCHECK_SUM_H
#define CKCHECK_SUM_H

#include <stdint.h>

#include "cli/opt.h"
#include "integrity/scan/walk.h"

struct sum_config {
	const char *algorithm; /* of digest_names, or what checksum_parse takes; NULL: the usual */
	int is_recursive;
	int follows_links;
	int format; /* index of sum_formats */
	int is_zero;
	int is_json;
	const char *directory; /* where names start; NULL: the current folder */
	const char *output; /* file, or NULL for stdout */
	uint64_t jobs; /* 0: as many as processors */
	int progress; /* enum progress_mode */
	int reading; /* enum hash_reading */
	struct walk_limits limits;
	const char *hmac; /* file with a key, or NULL */
	uint64_t size_max; /* of a file on a web server */
};

/* Whose form the lines have: the choices of an option. */
extern const char *const sum_formats[];

enum {
	SUM_FORMAT_TAG = 1 /* index of "tag" */
};

opt_run sum_run;

/* Why this is no algorithm; NULL: it is one. */
const char *sum_algorithm_fault(const char *text);

#endif
