/*
 * Marks a member's data directory as untrustworthy, for example because its store differs from that
 * of the majority. The member then refuses to start with that directory, even if no other member is
 * reachable to report the fault again.
 */
#ifndef ENGINE_PAXOSD_MEMBER_QUARANTINE_H
#define ENGINE_PAXOSD_MEMBER_QUARANTINE_H

#include "base/err.h"

/* Mark dir durably, with the reason for the operator. Return 0 or a negative errno. */
int quarantine_mark(const char *dir, const char *why, struct err *err)
	__attribute__((warn_unused_result));

/* Return 0 if dir is not marked, -EBADMSG if it is, or another negative errno. */
int quarantine_check(const char *dir, struct err *err) __attribute__((warn_unused_result));

#endif
