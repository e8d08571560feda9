/*
 * What `check` and `list` say of a PAR2 set.
 */
#ifndef CKCHECK_PAR2_CHECK_H
#define CKCHECK_PAR2_CHECK_H

#include "cli/opt.h"
#include "integrity/manifest/verify.h"
#include "integrity/parity/blocks.h"

/* Opens a set; a message and a code other than EXIT_YES where that fails. */
enum exit_code par2_open(struct volumes *v, const char *path, const char *folder,
			 struct progress *progress);

/* `check x.par2`: a verdict for each file, and whether a repair is possible. */
enum exit_code par2_check(const struct check_config *config, const char *path,
			  struct progress *progress, struct out *out);

/* Return whether a file differs from the set and may have been edited since the set was written. */
bool par2_is_newer(const struct blocks *b, size_t file);

/* Report that the set at `path` has no usable recovery block. */
void par2_log_no_recovery(const char *path);

/* The verdict on a file that has this state, where the user wants to see it. */
void par2_write_verdict(const struct check_config *config, struct out *out, enum file_state state,
			const char *path);

#endif
