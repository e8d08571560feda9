/*
 * The server behind --metrics: a status page at /, and metrics at /metrics.
 */
#ifndef MONITOR_STATUS_STATUS_SERVER_H
#define MONITOR_STATUS_STATUS_SERVER_H

#include "base/err.h"
#include "monitor/action/dispatch.h"
#include "monitor/event/event_queue.h"
#include "monitor/event/subject_table.h"

struct web;

struct web_config {
	struct loop *loop;
	struct events *events;
	const struct subjects *subjects;
	struct reactions *const *reactions; /* where they will be */
};

struct web *web_new(const struct web_config *config);

/* An event from before a restart, for the time lines. */
void web_restore(struct web *w, const struct event *e);

/* The name is that of the monitor. 0 or a negative errno. */
int web_listen(struct web *w, const char *address, const char *name, struct err *err)
	__attribute__((warn_unused_result));

/* After its events. NULL is fine. */
void web_free(struct web *w);

#endif
