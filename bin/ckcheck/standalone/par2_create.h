/*
 * Creates a PAR2 set for the files that the user names.
 */
#ifndef CKCHECK_STANDALONE_PAR2_CREATE_H
#define CKCHECK_STANDALONE_PAR2_CREATE_H

#include "cli/opt.h"
#include "bin/ckcheck/scan/walk.h"

struct protect_config {
	const char *output; /* NULL: the operand with ".par2" appended */
	const char *directory; /* base directory; NULL: the directory of the output */
	int is_recursive, is_json;
	uint64_t redundancy; /* percent */
	uint64_t block_size; /* bytes; 0: derived from the total size */
	uint64_t jobs; /* 0: one per processor */
	int progress; /* enum progress_mode */
	struct walk_limits limits;
};

/*
 * Write a set that protects the operands. With is_json, list its files on out. Log any error, and
 * return the exit status.
 */
enum exit_code par2_create(const struct protect_config *config, struct opt_operands operands,
			   struct out *out);

#endif
