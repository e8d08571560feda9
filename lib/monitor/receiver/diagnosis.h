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

/* Create the diagnosis and attach it to the monitor. Return -EINVAL if the canary is invalid. */
int diagnosis_open(struct diagnosis **out, const struct diagnosis_config *config, struct err *err)
	__attribute__((warn_unused_result));

/* After the loop, since the canary may still be looked at. NULL is fine. */
void diagnosis_free(struct diagnosis *j);

#endif
