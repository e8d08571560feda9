/*
 * Queues the restart command, with exponential backoff, while a sender is down. Restarts stop when
 * the failure ends or is acknowledged, and pause during maintenance.
 */
#ifndef MONITOR_ACTION_RESTARTER_H
#define MONITOR_ACTION_RESTARTER_H

#include "monitor/action/action_queue.h"

struct restarter;

struct restarter_config {
	struct loop *loop;
	struct journal *journal; /* the restarter subscribes to it */
	const struct subject_table *subjects;
};

/* Create a restarter without a queue, and subscribe it to the journal. config is copied. */
struct restarter *restarter_new(const struct restarter_config *config);

/*
 * Use this queue for current and future failures, or disable restarts if it is NULL. The queue is
 * borrowed, and must have is_manual set.
 */
void restarter_set_queue(struct restarter *r, struct action_queue *queue);

/* Free the restarter, which may be NULL. */
void restarter_free(struct restarter *r);

#endif
