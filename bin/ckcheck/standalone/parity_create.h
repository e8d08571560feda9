/*
 * Implements `ckcheck parity`, which writes one (RAID 5) or two (RAID 6) parity files for the files
 * that the user names.
 */
#ifndef CKCHECK_STANDALONE_PARITY_CREATE_H
#define CKCHECK_STANDALONE_PARITY_CREATE_H

#include "cli/opt.h"

struct parity_config {
	struct opt_texts outputs; /* one or two paths */
	const char *directory; /* base directory; NULL: the current directory */
	int is_replacing, is_json;
	uint64_t jobs; /* 0: one per processor */
	int progress; /* enum progress_mode */
};

/*
 * Write the parity of the operands. With is_json, list the parity files on out. Log any error, and
 * return the exit status.
 */
enum exit_code parity_create(const struct parity_config *config, struct opt_operands operands,
			     struct out *out);

#endif
