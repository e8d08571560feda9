/*
 * The HTTP server for --metrics, which serves a status page at / and metrics at /metrics. It does
 * not authenticate clients.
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

/* Create the server and subscribe it to the events. Call this before journal_open. */
struct status_server *status_server_new(const struct status_server_config *config);

/*
 * Start listening at address, which is HOST:PORT. name is the monitor's name, and is copied. Return
 * 0 or a negative errno.
 */
int status_server_listen(struct status_server *w, const char *address, const char *name,
			 struct err *err) __attribute__((warn_unused_result));

/* Free the server, which may be NULL. Free the event queue first. */
void status_server_free(struct status_server *w);

#endif
