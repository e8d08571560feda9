/*
 * `protect`: makes a PAR2 set, by which damaged and lost files can be restored.
 */
#ifndef CKCHECK_PROTECT_H
#define CKCHECK_PROTECT_H

#include <stdint.h>

#include "cli/opt.h"
#include "integrity/scan/walk.h"

struct protect_config {
	const char *output; /* NULL: the operand with .par2 behind it */
	const char *directory; /* where names start; NULL: the folder of the output */
	int is_recursive, is_json;
	uint64_t redundancy; /* per cent */
	uint64_t block_size; /* 0: chosen by the size of the data */
	uint64_t jobs; /* 0: as many as processors */
	int progress; /* enum progress_mode */
	struct walk_limits limits;
};

opt_run protect_run;

#endif
