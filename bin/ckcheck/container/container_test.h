/*
 * Implements `ckcheck test`, which verifies the checksums embedded in container files such as gzip,
 * zip and PNG files.
 */
#ifndef CKCHECK_CONTAINER_CONTAINER_TEST_H
#define CKCHECK_CONTAINER_CONTAINER_TEST_H

#include "cli/opt.h"
#include "bin/ckcheck/check/verify.h"

/*
 * Test the operands, and write their verdicts to out. The default is standard input, or "." with
 * is_recursive. Log any error, and return the exit status.
 */
enum exit_code container_test_files(const struct verify_config *config,
				    struct opt_operands operands, struct out *out);

#endif
