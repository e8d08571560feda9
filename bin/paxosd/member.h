/*
 * Runs one member: its data directory, replica, peer links, API and HTTP server share one loop.
 */
#ifndef PAXOSD_MEMBER_H
#define PAXOSD_MEMBER_H

#include "daemon/log.h"
#include "settings.h"

/*
 * Run the member until SIGTERM, SIGINT or its removal from the cluster, and return the exit status.
 * Errors are logged. A storage failure or a corrupt store exits the process directly.
 */
enum exit_code member_run(const struct settings *settings, const struct daemon_log *log);

#endif
