/*
 * ckcheck test: files that carry checksums of what is in them, unpacked and compared.
 */
#ifndef CKCHECK_TEST_H
#define CKCHECK_TEST_H

#include <stdint.h>

#include "cli/opt.h"
#include "integrity/scan/walk.h"

struct test_config {
	int is_recursive;
	struct walk_limits limits;
	int is_quiet; /* no OK lines */
	int is_status; /* no lines at all */
	int is_zero;
	int is_json;
	uint64_t jobs; /* 0: as many as processors */
	int progress; /* enum progress_mode */
};

opt_run test_run;

#endif
