/*
 * Reports the results when `rpc fleet` has finished: prints the summary, chooses the exit status,
 * and writes the list of hosts to retry.
 */
#ifndef RPC_FLEET_FLEET_SUMMARY_H
#define RPC_FLEET_FLEET_SUMMARY_H

#include "bin/rpc/fleet/fleet_run.h"

/*
 * Write the summary of a finished run to standard error. Unless has_retry_file is set, it names
 * every host that has not succeeded.
 */
void fleet_summary_print(const struct fleet_run_config *run, enum fleet_stop stop,
			 bool has_retry_file);

/* Return the exit status for the outcomes of the hosts. It is 0 only if all of them succeeded. */
enum exit_code fleet_summary_status(const struct fleet_run_config *run);

/*
 * Atomically replace path with a hosts file of the hosts that have not succeeded. An unknown host
 * is commented out unless a key protects it. Return 0 or a negative errno.
 */
[[nodiscard]] int fleet_summary_write_retry_file(const struct fleet_run_config *run,
						 const char *path, struct err *err);

#endif
