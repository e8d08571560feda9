/*
 * Reports the holder of a lock to a user who is waiting at a terminal:
 *
 *	struct lock_notice notice = { 0 };
 *	while (l.state == LOCK_WAITING)
 *		lock_notice_wait(&notice, &l, passed_ms, UINT64_MAX, &err);
 */
#ifndef CLIENT_RECIPES_LOCK_NOTICE_H
#define CLIENT_RECIPES_LOCK_NOTICE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "client/recipes/lock.h"

struct lock_notice {
	bool is_over; /* private */
};

/*
 * Call lock_wait with timeout_ms, shortened if the notice is due sooner. passed_ms is the time
 * since waiting began. The first call in which it is at least one second prints the holder on
 * standard error, if that is a terminal.
 */
void lock_notice_wait(struct lock_notice *n, struct lock *l, uint64_t passed_ms,
		      uint64_t timeout_ms, struct err *err);

#endif
