/*
 * Events on standard output, one a line. Whoever does not read holds nothing up: what does not fit
 * into the queue is dropped, and an event says how many that were.
 */
#ifndef MONITOR_STATUS_EVENT_OUTPUT_H
#define MONITOR_STATUS_EVENT_OUTPUT_H

#include "monitor/event/event_queue.h"

enum {
	LINES_BYTES_MAX = 1 << 20 /* that wait for a reader: some 8000 events */
};

struct lines;

struct lines_config {
	struct loop *loop;
	struct events *events;
	int fd;
	enum row_form form;
	loop_fn *on_error; /* nobody would hear of a failure any more: it was told why */
	loop_fn *on_idle; /* all is written */
	void *arg;
};

struct lines *lines_new(const struct lines_config *config);

/* Not while the loop has background work. NULL is fine. */
void lines_free(struct lines *l);

/* Whether all is written, or nothing more can be. */
bool lines_are_idle(const struct lines *l);

/* Call before exiting. If lines are still queued, log an error and return false. */
bool lines_check_written(const struct lines *l);

#endif
