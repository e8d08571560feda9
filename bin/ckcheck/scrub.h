/*
 * ckcheck scrub: verifies part of a manifest on each run, least recently verified first.
 */
#ifndef CKCHECK_SCRUB_H
#define CKCHECK_SCRUB_H

#include "cli/opt.h"

extern const struct opt_verb scrub_verb;

#endif
