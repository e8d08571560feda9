/*
 * Verifies one file against a digest from the command line, for check --expect.
 */
#ifndef CKCHECK_SINGLE_CHECK_ONE_H
#define CKCHECK_SINGLE_CHECK_ONE_H

#include "bin/ckcheck/check/verify.h"

/* Write the verdict for `path`, which may be "-", and return its exit status. Log any error. */
enum exit_code check_one_file(const struct verify_config *config, const char *digest,
			      const char *path, struct out *out);

#endif
