/*
 * The verbs of rpc. list, ping, stat and drain are in admin.c, and the verbs for jobs in
 * jobs.c. Each of the others has its own file.
 */
#ifndef RPC_VERBS_VERBS_H
#define RPC_VERBS_VERBS_H

#include "cli/opt.h"

extern const struct opt_verb attach_verb, call_verb, cancel_verb, drain_verb, fleet_verb, jobs_verb,
	rerun_verb, resolve_verb, list_verb, ping_verb, serve_verb, stat_verb;

#endif
