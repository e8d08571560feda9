/*
 * Gathers evidence about a silent sender from this monitor, other observers and the canary, and
 * passes it to core/detect/locate for a verdict.
 */
#ifndef ENGINE_HBMON_HEARTBEAT_DIAGNOSIS_H
#define ENGINE_HBMON_HEARTBEAT_DIAGNOSIS_H

#include "engine/hbmon/heartbeat/observers.h"
#include "engine/hbmon/probe/probe.h"

struct diagnosis;

struct diagnosis_config {
	struct loop *loop;
	struct monitor *monitor;
	struct probe_runner *runner; /* checks the canary */
	struct observers *observers; /* may be NULL */
	/*
	 * The number of observers, including this one, that must agree that a sender is down; 0 for
	 * a majority.
	 */
	uint32_t quorum;
	uint64_t detect_us; /* the monitor's detection time */
};

/* Create the diagnosis and attach it to the monitor. The parts in config must outlive it. */
struct diagnosis *diagnosis_new(const struct diagnosis_config *config);

/* Adopt a new quorum and detection time. */
void diagnosis_reload(struct diagnosis *d, uint32_t quorum, uint64_t detect_us);

/* Free j, which may be NULL. */
void diagnosis_free(struct diagnosis *j);

#endif
