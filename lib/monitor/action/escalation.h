/*
 * Schedules escalation steps and restarts while a sender or job is down.
 *
 * Each step is queued once the failure has lasted for its delay. The restart command is queued
 * repeatedly, with exponential backoff, for senders only. Both stop when the failure ends or is
 * acknowledged, and pause during maintenance. Steps also wait while flap suppression hides the
 * failure.
 */
#ifndef MONITOR_ACTION_ESCALATION_H
#define MONITOR_ACTION_ESCALATION_H

#include "monitor/action/action_queue.h"

struct escalation;

enum {
	ESCALATION_STEPS_MAX = 8,
	ESCALATION_RESTART_MS = 10000, /* initial backoff; doubles after each restart */
	ESCALATION_RESTART_MS_MAX = 600000
};

struct escalation_step {
	uint64_t after_ms; /* delay from the start of the failure; at most 30 days */
	struct span command;
};

/*
 * Parse a list such as "0s:COMMAND,10m:COMMAND", whose delays must not decrease. The commands may
 * contain commas, and point into text. Return the number of steps, or 0 if text is invalid or has
 * more than ESCALATION_STEPS_MAX.
 */
size_t escalation_parse(struct span text, struct escalation_step steps[ESCALATION_STEPS_MAX]);

struct escalation_config {
	struct loop *loop;
	struct journal *journal; /* the escalation subscribes to it */
	const struct subject_table *subjects;
};

/* The caller owns the action queues, which must have is_manual set. */
struct escalation_policy {
	uint64_t after_ms[ESCALATION_STEPS_MAX];
	struct action_queue *steps[ESCALATION_STEPS_MAX];
	size_t step_count;
	struct action_queue *restart; /* NULL to disable restarts */
};

/* Create a scheduler without steps, and subscribe it to the journal. config is copied. */
struct escalation *escalation_new(const struct escalation_config *config);

/*
 * Apply a policy, which is copied, to current and future failures. Steps are identified by their
 * position, and a step that was queued for a failure is not queued for it again.
 */
void escalation_set_policy(struct escalation *s, const struct escalation_policy *policy);

/* Free the scheduler, which may be NULL. */
void escalation_free(struct escalation *s);

#endif
