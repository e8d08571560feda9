/*
 * The bodies of the tasks that use the store. Each call is one process, which checks its results
 * against what the other processes rely on.
 */
#ifndef SIM_KUBERNETES_CLIENT_H
#define SIM_KUBERNETES_CLIENT_H

#include <stdint.h>

#include "client/recipes/lock.h"
#include "sim/kubernetes/task.h"

extern struct clients {
	uint64_t calm_ms; /* a lock that is acquired after this time must not be lost */
	uint64_t served_ms[TASKS_MAX]; /* when each task last completed its work */
	uint64_t stop_ms; /* when client_serve releases its lock */
	size_t serving; /* how many calls of client_serve have acquired their lock */
} clients;

/* Wait for a lock of a random kind, hold it, and release or detach it. */
void client_lock(void);

/* Wait for the lock that a whole crowd wants, and then stay idle. */
void client_join_crowd(void);

/*
 * Wait for a lock, hold it until clients.stop_ms, release it, and then stay idle. Each renewal must
 * succeed before dlock would signal its command, and the release must succeed too.
 */
void client_serve(struct lock_options options);

/* Make the store large, and then take and release a lock without pause, forever. */
void client_churn(void);

/* Make some writes, which reveal how often the earlier ones took effect. For one task only. */
void client_write(void);

#endif
