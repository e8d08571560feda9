/*
 * Collects what a monitor and others know of a silent sender, for core/detect/locate to decide.
 */
#ifndef MONITOR_RECEIVER_DIAGNOSIS_H
#define MONITOR_RECEIVER_DIAGNOSIS_H

#include "monitor/receiver/inventory.h"
#include "monitor/receiver/observers.h"

struct diagnosis;

struct diagnosis_config {
	struct loop *loop;
	struct monitor *monitor;
	struct observers *observers; /* NULL: none */
	const struct inventory *inventory;
	const char *canary; /* see monitor/probe.h; NULL: none */
	uint32_t quorum; /* 0: more than half of all observers, with this one */
	uint64_t detect_us;
};

/* -EINVAL for a canary that is none. */
int diagnosis_open(struct diagnosis **out, const struct diagnosis_config *config, struct err *err)
	__attribute__((warn_unused_result));

/* After the loop, since the canary may still be looked at. NULL is fine. */
void diagnosis_free(struct diagnosis *j);

/* To be called again and again while the sender is suspect. */
void diagnosis_investigate(struct diagnosis *j, struct sender *s);

/* Its time is over. */
struct locate_verdict diagnosis_decide(struct diagnosis *j, const struct sender *s,
				       uint64_t now_us);

#endif
