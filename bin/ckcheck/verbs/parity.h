/*
 * ckcheck parity: writes RAID 5 or RAID 6 parity over files on different disks.
 */
#ifndef CKCHECK_VERBS_PARITY_H
#define CKCHECK_VERBS_PARITY_H

#include "cli/opt.h"

extern const struct opt_verb parity_verb;

#endif
