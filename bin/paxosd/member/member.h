/*
 * Runs one paxosd member: opens its data directory, and then runs its replica, its connections to
 * the other members, its API and its HTTP server on one event loop.
 */
#ifndef PAXOSD_MEMBER_MEMBER_H
#define PAXOSD_MEMBER_MEMBER_H

#include "daemon/config_file.h"
#include "daemon/log.h"
#include "bin/paxosd/member/settings.h"

/*
 * Run the member until SIGTERM, SIGINT or its removal from the cluster, and return the exit status.
 * Removal gives EXIT_DENIED. Errors are logged. SIGHUP reloads source and updates settings.
 *
 * The process exits without returning in these cases:
 * - a storage failure (EXIT_IO);
 * - the store differs from that of the majority (EXIT_MALFORMED);
 * - a peer reports that this member has lost its data directory (EXIT_DENIED);
 * - a second SIGTERM or SIGINT arrives, or a background job such as a name lookup is still running
 *   after shutdown (the status that would have been returned).
 */
enum exit_code member_run(struct settings *settings, struct daemon_settings *source,
			  struct daemon_log *log);

#endif
