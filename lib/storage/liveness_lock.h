/*
 * Shows all processes of the host whether a process is alive: while it lives, it holds a lock on
 * one byte of a file. The lock belongs to the open descriptor, so the kernel drops it when the last
 * process that shares the descriptor has ended, however it ended.
 */
#ifndef STORAGE_LIVENESS_LOCK_H
#define STORAGE_LIVENESS_LOCK_H

#include <stdbool.h>
#include <stdint.h>

struct liveness_lock {
	int fd;
	uint64_t file; /* its inode; holders of locks in another file are not seen */
};

/* Takes the descriptor; -1: none. */
void liveness_lock_init(struct liveness_lock *l, int fd);
void liveness_lock_release(struct liveness_lock *l);

/* Locks a byte, from 0 to INT64_MAX, until all processes that share the descriptor have ended. */
int liveness_lock_hold(const struct liveness_lock *l, uint64_t number)
	__attribute__((warn_unused_result));

/* Waits until the byte is free, in the order of arrival. -EBUSY when the time is over. */
int liveness_lock_hold_within(const struct liveness_lock *l, uint64_t number, uint64_t timeout_ms)
	__attribute__((warn_unused_result));

/* Unlocks it earlier. */
void liveness_lock_drop(const struct liveness_lock *l, uint64_t number);

/* Whether the byte is free; false if that is not known. */
bool liveness_lock_is_free(const struct liveness_lock *l, uint64_t file, uint64_t number);

/*
 * Waits until the byte is free, or the time is over; may return earlier. Locks of other bytes wake
 * no waiter, so a thousand may wait. True: wake_fd can be read (-1: there is none).
 */
bool liveness_lock_wait(const struct liveness_lock *l, uint64_t number, uint64_t timeout_ms,
			int wake_fd);

#endif
