/*
 * Gathers evidence about a silent sender from this monitor, other observers and the canary, and
 * passes it to core/detect/locate for a verdict.
 */
#ifndef MONITOR_HEARTBEAT_DIAGNOSIS_H
#define MONITOR_HEARTBEAT_DIAGNOSIS_H

#include "monitor/heartbeat/observers.h"
#include "monitor/probe/probe.h"
#include "net/tls/tls_options.h"

struct diagnosis;

struct diagnosis_config {
	struct loop *loop;
	struct monitor *monitor;
	struct probe_runner *runner; /* is given the canary */
	struct observers *observers; /* may be NULL */
	/* A monitor/probe/probe.h target that tests this monitor's own connectivity, or NULL. */
	const char *canary;
	struct tls_options canary_tls; /* the caller has validated these files */
	/*
	 * The number of observers, including this one, that must agree that a sender is down; 0 for
	 * a majority.
	 */
	uint32_t quorum;
	uint64_t detect_us; /* the monitor's detection time; also the canary's timeout */
};

/* Validate the canary of config. Return 0, or an error of probe_spec_open. */
int diagnosis_check(const struct diagnosis_config *config, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Create the diagnosis and attach it to the monitor. Everything that config points to must outlive
 * it. Return 0, or an error of diagnosis_check.
 */
int diagnosis_open(struct diagnosis **out, const struct diagnosis_config *config, struct err *err)
	__attribute__((warn_unused_result));

/* Adopt the canary_tls, quorum and detect_us of config, and ignore the rest. */
void diagnosis_reload(struct diagnosis *d, const struct diagnosis_config *config);

/* Free j, which may be NULL. */
void diagnosis_free(struct diagnosis *j);

#endif
