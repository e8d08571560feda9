/*
 * The life of one member: folder, replica, peers, API and HTTP on one loop, until a signal.
 */
#ifndef PAXOSD_MEMBER_H
#define PAXOSD_MEMBER_H

#include "daemon/log.h"
#include "settings.h"

/* Runs until SIGTERM or SIGINT; says what goes wrong. */
enum exit_code member_run(const struct settings *settings, const struct daemon_log *log);

#endif
