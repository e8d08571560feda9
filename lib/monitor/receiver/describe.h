/*
 * What a monitor knows of a sender or a job, as the event of its last change.
 */
#ifndef MONITOR_RECEIVER_DESCRIBE_H
#define MONITOR_RECEIVER_DESCRIBE_H

#include "monitor/event/event.h"
#include "monitor/event/job_tracker.h"
#include "monitor/receiver/monitor.h"

enum {
	DESCRIBE_BLAME_BYTES = 2 * HEARTBEAT_NAME_BYTES + 16
};

/* The event is valid as long as this and what it describes. */
struct description {
	struct event event;
	/* private */
	char address[ADDRESS_TEXT_BYTES], blame[DESCRIBE_BLAME_BYTES];
};

/* now_us: until when it has been silent. */
const struct event *describe_sender(struct description *d, const struct sender *s, uint64_t now_us);
const struct event *describe_job(struct description *d, const struct job_entry *e);

#endif
