/*
 * ckcheck fetch: downloads or copies the files of a manifest.
 */
#ifndef CKCHECK_VERBS_FETCH_H
#define CKCHECK_VERBS_FETCH_H

#include "cli/opt.h"

extern const struct opt_verb fetch_verb;

#endif
