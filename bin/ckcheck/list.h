/*
 * ckcheck list: prints the files of PAR2 sets as an MD5 manifest.
 */
#ifndef CKCHECK_LIST_H
#define CKCHECK_LIST_H

#include "cli/opt.h"

extern const struct opt_verb list_verb;

#endif
