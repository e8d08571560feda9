/*
 * Writes events to standard output, one per line, without blocking. If the reader is too slow,
 * events that do not fit in the queue are dropped, and a later event reports their count.
 */
#ifndef HBMON_STATUS_EVENT_OUTPUT_H
#define HBMON_STATUS_EVENT_OUTPUT_H

#include "bin/hbmon/event/event_queue.h"

enum {
	EVENT_OUTPUT_BYTES_MAX = 1 << 20 /* queue size; about 8000 events */
};

struct event_output;

struct event_output_config {
	struct loop *loop;
	struct event_queue *events;
	int fd; /* where the events are written; owned by the caller */
	enum row_form form;
	loop_fn *on_error; /* called after a write error, which has been logged */
	loop_fn *on_idle; /* called when the queue has drained */
	void *arg;
};

/* Create the output and subscribe it to the event queue. config is copied. */
struct event_output *event_output_new(const struct event_output_config *config);

/* Free the output, which may be NULL. The loop must have no background work. */
void event_output_free(struct event_output *output);

/* Return whether all events have been written, or writing has failed. */
bool event_output_is_idle(const struct event_output *output);

/*
 * Call before exiting. If lines are still queued, log an error and return false. An earlier write
 * error does not count: on_error has reported it.
 */
bool event_output_check_written(const struct event_output *output);

#endif
