/*
 * paxosd --dev N: a whole cluster on this host, a process for each member.
 */
#ifndef PAXOSD_DEV_H
#define PAXOSD_DEV_H

#include "daemon/log.h"
#include "os/out.h"
#include "run.h"

/*
 * Prints a line for each member when clients can connect: its name, the URL for clients and the
 * process. A member that dies is started again, so that one may kill them to see what happens; all
 * of them end with this process.
 */
enum exit_code dev_run(const struct run_config *config, const struct daemon_log *log,
		       struct out *out);

#endif
