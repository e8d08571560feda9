/*
 * Runs one round of recovery (a "pass") and prints its results. `tpc-coord recover` runs a single
 * pass, and the daemon `tpc-coord recover --every` repeats it.
 *
 * A list of participants (allow_list.h) serves only transactions with --store. If the host has one,
 * a pass without --store therefore also recovers the configured store, provided that it is shared.
 */
#ifndef TPC_COORD_VERBS_RECOVERY_RECOVER_PASS_H
#define TPC_COORD_VERBS_RECOVERY_RECOVER_PASS_H

#include "daemon/config_file.h"
#include "bin/tpc-coord/recovery/resolve_in_doubt.h"

struct recover_config {
	uint64_t timeout_ms, every_ms; /* every_ms is 0 for a single pass */
	const char *log, *store;
	struct tls_options tls;
	struct daemon_options daemon;
	int is_json;
};

/* The input and the results of a pass. The results accumulate if it is run again. */
struct recover_pass {
	const struct recover_config *config;
	const struct log_directory *directory;
	int stop_fd; /* see struct resolve_in_doubt_options */
	struct out *out;
	struct resolve_in_doubt_state state;
	char *store; /* URL of the store that the latest pass used, or NULL; the caller frees it */
	uint64_t recovered[TRANSACTION_UNKNOWN + 1]; /* finished transactions, by outcome */
	struct buf freed_names; /* private: by the rollbacks of this pass, separated by spaces */
};

/* Run a pass, print a line for each of its transactions, and return its exit status. */
enum exit_code recover_run_pass(struct recover_pass *pass);

#endif
