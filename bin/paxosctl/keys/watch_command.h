/*
 * paxosctl watch --exec: a shell command for a change, which is over when this returns. What the
 * change is about is in its environment:
 *
 *	PAXOSCTL_TYPE		put or del
 *	PAXOSCTL_KEY		the key
 *	PAXOSCTL_REVISION	the revision of the change
 */
#ifndef PAXOSCTL_KEYS_WATCH_COMMAND_H
#define PAXOSCTL_KEYS_WATCH_COMMAND_H

#include "base/exit.h"
#include "client/store.h"

/*
 * `input` becomes the standard input of the command, from its start. Its exit status is put into
 * status_out, and said on stderr where it is none of success. EXIT_IO where none can be started. A
 * signal that asks for an end goes to the command first, and then ends this process.
 */
enum exit_code watch_command_run(const char *command, const struct kv_event *event, int input,
				 unsigned *status_out);

#endif
