/*
 * The life of one member: folder, replica, peers, API and HTTP on one loop, until a signal.
 */
#ifndef PAXOSD_MEMBER_H
#define PAXOSD_MEMBER_H

#include "daemon/log.h"
#include "plan.h"

/* Runs until SIGTERM or SIGINT; says what goes wrong. */
enum exit_code member_run(const struct plan *plan, const struct daemon_log *journal);

#endif
