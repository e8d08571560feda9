/*
 * Runs the shell command of paxosctl watch --exec. Its environment describes the change:
 *
 *	PAXOSCTL_TYPE		put or del
 *	PAXOSCTL_KEY		the key, truncated at its first NUL
 *	PAXOSCTL_REVISION	the revision of the change
 */
#ifndef PAXOSCTL_VERBS_KEYS_WATCH_COMMAND_H
#define PAXOSCTL_VERBS_KEYS_WATCH_COMMAND_H

#include "base/exit.h"
#include "client/store.h"

/*
 * Run command and wait for it. The descriptor input, which must be seekable, is rewound and becomes
 * its standard input. Store the exit status in *status_out. Return EXIT_YES, or EXIT_IO if the
 * command cannot be started.
 *
 * A termination signal is forwarded to the command, and terminates this process once the command
 * has exited.
 */
enum exit_code watch_command_run(const char *command, const struct kv_event *event, int input,
				 unsigned *status_out);

#endif
