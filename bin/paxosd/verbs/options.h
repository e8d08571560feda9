/*
 * The command-line options of paxosd. Most of them can also be set in paxosd.conf(5).
 */
#ifndef PAXOSD_VERBS_OPTIONS_H
#define PAXOSD_VERBS_OPTIONS_H

#include "cli/opt.h"

/* The offsets refer to struct paxosd_config. */
extern const struct opt run_options[];

/* The headings of run_options in --help. */
extern const struct opt_group run_option_groups[];

#endif
