/*
 * The verbs of rpc, each in a file of its name.
 */
#ifndef RPC_VERBS_H
#define RPC_VERBS_H

#include "cli/opt.h"

extern const struct opt_verb call_verb, drain_verb, list_verb, map_verb, ping_verb, serve_verb,
	stat_verb;

#endif
