/*
 * A mark in the data folder of a member whose store differs from that of the others: it must not
 * serve again, however often it is started.
 */
#ifndef PAXOSD_QUARANTINE_H
#define PAXOSD_QUARANTINE_H

#include "base/err.h"

int quarantine_mark(const char *dir, struct err *err) __attribute__((warn_unused_result));

/* -EBADMSG where the folder has the mark. */
int quarantine_check(const char *dir, struct err *err) __attribute__((warn_unused_result));

#endif
