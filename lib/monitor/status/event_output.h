/*
 * Events on standard output, one a line. Whoever does not read holds nothing up: what does not fit
 * into the queue is dropped, and an event says how many that were.
 */
#ifndef MONITOR_STATUS_EVENT_OUTPUT_H
#define MONITOR_STATUS_EVENT_OUTPUT_H

#include "monitor/event/event_queue.h"

enum {
	EVENT_OUTPUT_BYTES_MAX = 1 << 20 /* that wait for a reader: some 8000 events */
};

struct event_output;

struct event_output_config {
	struct loop *loop;
	struct event_queue *events;
	int fd;
	enum row_form form;
	loop_fn *on_error; /* nobody would hear of a failure any more: it was told why */
	loop_fn *on_idle; /* all is written */
	void *arg;
};

struct event_output *event_output_new(const struct event_output_config *config);

/* Not while the loop has background work. NULL is fine. */
void event_output_free(struct event_output *l);

/* Whether all is written, or nothing more can be. */
bool event_output_is_idle(const struct event_output *l);

/* Call before exiting. If lines are still queued, log an error and return false. */
bool event_output_check_written(const struct event_output *l);

#endif
