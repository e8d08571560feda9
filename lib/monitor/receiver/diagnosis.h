/*
 * Gathers evidence about a silent sender from this monitor, other observers and the canary, and
 * passes it to core/detect/locate for a verdict.
 */
#ifndef MONITOR_RECEIVER_DIAGNOSIS_H
#define MONITOR_RECEIVER_DIAGNOSIS_H

#include "monitor/receiver/inventory.h"
#include "monitor/receiver/observers.h"

struct diagnosis;

struct diagnosis_config {
	struct loop *loop;
	struct monitor *monitor;
	struct observers *observers; /* may be NULL */
	const struct inventory *inventory;
	const char *canary; /* a target for monitor/probe.h, or NULL */
	uint32_t quorum; /* 0 for a majority of all observers, including this one */
	uint64_t detect_us;
};

/* Create the diagnosis and attach it to the monitor. Return -EINVAL if the canary is invalid. */
int diagnosis_open(struct diagnosis **out, const struct diagnosis_config *config, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Free j, which may be NULL. Call this after the loop has stopped: a canary check may be running.
 */
void diagnosis_free(struct diagnosis *j);

#endif
