/*
 * ckcheck parity: one or two files of parity over files of equal role, as RAID 5 and 6 have it over
 * disks.
 */
#ifndef CKCHECK_PARITY_H
#define CKCHECK_PARITY_H

#include <stdint.h>

#include "cli/opt.h"

struct parity_config {
	struct opt_texts outputs; /* one or two */
	const char *directory; /* where names start; NULL: the current folder */
	int is_replacing, is_json;
	uint64_t jobs; /* 0: as many as processors */
	int progress; /* enum progress_mode */
};

opt_run parity_run;

#endif
