/*
 * paxosd --dev N: runs a whole cluster on this host, with one process per member.
 */
#ifndef PAXOSD_MEMBER_DEV_H
#define PAXOSD_MEMBER_DEV_H

#include "daemon/config_file.h"
#include "daemon/log.h"
#include "os/out.h"
#include "bin/paxosd/member/config.h"

/*
 * Run the cluster until SIGTERM, SIGINT or SIGHUP (unless ignored), and return the exit status.
 * When clients can connect, print each member's name, client URL and process ID to out. A member
 * that dies is restarted, and all members exit with this process. Without --data, the data is kept
 * in a temporary directory, which is deleted on return.
 */
enum exit_code dev_run(struct daemon_settings *source, struct daemon_log *log, struct out *out);

#endif
