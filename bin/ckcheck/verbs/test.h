/*
 * ckcheck test: verifies gzip, zlib, zip and PNG files against their embedded checksums.
 */
#ifndef CKCHECK_VERBS_TEST_H
#define CKCHECK_VERBS_TEST_H

#include "cli/opt.h"

extern const struct opt_verb test_verb;

#endif
