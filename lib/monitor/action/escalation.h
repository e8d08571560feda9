/*
 * What is done while a sender or job is down: a command for each step, when the failure has lasted
 * for so long, and one that starts the sender again. It ends when the failure does, and when
 * somebody takes care of it; in maintenance it waits.
 */
#ifndef MONITOR_ACTION_ESCALATION_H
#define MONITOR_ACTION_ESCALATION_H

#include "monitor/action/action_queue.h"

struct escalation;

enum {
	ESCALATION_STEPS_MAX = 8,
	ESCALATION_RESTART_MS = 10000, /* between two attempts; each time twice as long */
	ESCALATION_RESTART_MS_MAX = 600000
};

struct escalation_step {
	uint64_t after_ms;
	struct span command;
};

/* Reads "0s:COMMAND,10m:COMMAND"; a command may have commas. The number of steps, or 0. */
size_t escalation_parse(struct span text, struct escalation_step steps[ESCALATION_STEPS_MAX]);

/* The queues of its steps: the caller's. */
struct escalation_config {
	struct loop *loop;
	struct journal *journal; /* the escalation subscribes to it */
	const struct subject_table *subjects;
	uint64_t after_ms[ESCALATION_STEPS_MAX];
	struct action_queue *steps[ESCALATION_STEPS_MAX];
	size_t step_count;
	struct action_queue *restart; /* NULL: none */
};

struct escalation *escalation_new(const struct escalation_config *config);

/* NULL is fine. */
void escalation_free(struct escalation *s);

#endif
