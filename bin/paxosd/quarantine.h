/*
 * Marks the data directory of a member whose store differs from that of the others, so that the
 * member never serves again, even after a restart.
 */
#ifndef PAXOSD_QUARANTINE_H
#define PAXOSD_QUARANTINE_H

#include "base/err.h"

/* Mark dir durably. Return 0 or a negative errno. */
int quarantine_mark(const char *dir, struct err *err) __attribute__((warn_unused_result));

/* Return -EBADMSG if dir is marked, and 0 otherwise. */
int quarantine_check(const char *dir, struct err *err) __attribute__((warn_unused_result));

#endif
