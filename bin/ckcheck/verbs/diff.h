/*
 * ckcheck diff: compares two manifests without reading the listed files, or compares the contents
 * of two directories.
 */
#ifndef CKCHECK_VERBS_DIFF_H
#define CKCHECK_VERBS_DIFF_H

#include "cli/opt.h"

extern const struct opt_verb diff_verb;

#endif
