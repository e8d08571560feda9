/*
 * The server behind --metrics: a status page at /, and metrics at /metrics.
 */
#ifndef MONITOR_STATUS_STATUS_SERVER_H
#define MONITOR_STATUS_STATUS_SERVER_H

#include "base/err.h"
#include "monitor/action/dispatch.h"
#include "monitor/event/event_queue.h"
#include "monitor/event/subject_table.h"

struct status_server;

struct status_server_config {
	struct loop *loop;
	struct event_queue *events;
	const struct subject_table *subjects;
	struct journal *journal; /* replays earlier events for the timelines */
	const struct dispatch *dispatch;
};

struct status_server *status_server_new(const struct status_server_config *config);

/* The name is that of the monitor. 0 or a negative errno. */
int status_server_listen(struct status_server *w, const char *address, const char *name,
			 struct err *err) __attribute__((warn_unused_result));

/* After its events. NULL is fine. */
void status_server_free(struct status_server *w);

#endif
