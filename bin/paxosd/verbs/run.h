/*
 * paxosd run: loads and validates the settings, then runs a member or a development cluster.
 */
#ifndef PAXOSD_VERBS_RUN_H
#define PAXOSD_VERBS_RUN_H

#include "cli/opt.h"
#include "bin/paxosd/member/config.h"

/* Run the verb, whose config is a struct paxosd_config that holds the command line. */
enum exit_code run(const struct opt_verb *verb, struct opt_operands operands, struct out *out);

#endif
