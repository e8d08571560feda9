/*
 * The verbs of tpc-coord, and the options that they share.
 */
#ifndef TPC_COORD_VERBS_VERBS_H
#define TPC_COORD_VERBS_VERBS_H

#include "cli/opt.h"
#include "net/tls/tls_options.h"

enum {
	LOCK_TIMEOUT_DEFAULT_MS = 5000
};

/* The shared options are macros because static initializers cannot call functions. */
#define LOG_OPTION(config) \
	OPT_TEXT("log", 0, config, log, "DIR", "directory of the decision logs", \
		 .hint = OPT_HINT_DIR)

/*
 * A store adds latency, so it must be requested explicitly. HOLDFAST_STORE and the configuration
 * file do not enable it; their store only records the owner of a name (name_claim.h), and is
 * searched by recovery (recovery/recover_pass.h).
 */
#define STORE_OPTION(config, reloadable) \
	OPT_TEXT("store", 's', config, store, "URL", \
		 "keep decisions in postgres://..., redis://... or a cluster", \
		 .validate = decision_store_url_validate, .is_reloadable = reloadable)

/* For the verbs that work on either the logs or a store; see store_query_check_source. */
#define STORE_SOURCE_OPTION(config) \
	OPT_TEXT("store", 's', config, store, "URL", \
		 "use the transactions of all hosts in this store instead of the logs", \
		 .validate = decision_store_url_validate)

#define LOCK_TIMEOUT_OPTION(config) \
	OPT_SECONDS("lock-timeout", 0, config, lock_timeout_ms, "TIME", 0, INT32_MAX, \
		    "abort after waiting this long for a database lock; 0: no limit " \
		    "(default: 5s)")

#define JOBS_OPTION(config) \
	OPT_NUMBER("jobs", 0, config, jobs, "N", 1, TXN_BRANCHES_MAX, \
		   "how many members of a list work at a time (default: 64)")

#define RETAIN_OPTION(config) \
	OPT_DURATION("keep-for", 0, config, retain_ms, "TIME", 1000, TXN_RETAIN_MS_MAX, \
		     "keep names and commit decisions for this long (default: 30d)", \
		     .is_reloadable = true)

extern const struct opt_verb run_verb, serve_verb, begin_verb, exec_verb, commit_verb, abort_verb,
	recover_verb, list_verb, outcome_verb, resolve_verb, forget_verb, orphans_verb, check_verb,
	dump_verb, file_hook_verb;

#endif
