/*
 * Tells a person at a terminal who holds the lock:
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
 * lock_wait. Once passed_ms, since the first wait, reaches a second, prints the holder on standard
 * error if that is a terminal.
 */
void lock_notice_wait(struct lock_notice *n, struct lock *l, uint64_t passed_ms,
		      uint64_t timeout_ms, struct err *err);

#endif
