/*
 * Monitors the monitors themselves: the other monitors of the cluster, this monitor's quorum, and
 * its own faults. Each is reported through the same events as a sender or job.
 *
 * Another monitor (type SUBJECT_MONITOR) is down if it stays out of contact, and degraded if its
 * --observers list differs from this monitor's. If too many monitors are out of contact, the quorum
 * (type SUBJECT_QUORUM) is down. The health of those monitors is then unknown, because this monitor
 * may be the one that is cut off.
 *
 * This monitor reports itself as degraded while it has a fault, such as a failed disk. In a
 * cluster, each monitor is reported as up once, at the first contact. A healthy monitor that runs
 * alone reports nothing about itself.
 */
#ifndef HBMON_CLUSTER_CLUSTER_HEALTH_H
#define HBMON_CLUSTER_CLUSTER_HEALTH_H

#include "daemon/metrics.h"
#include "bin/hbmon/cluster/shared_state.h"
#include "bin/hbmon/event/subject_table.h"

struct cluster_health;

struct cluster_health_config {
	struct loop *loop;
	struct shared_state *shared;
	struct subject_table *subjects; /* already restored from the journal */
	const char *observers; /* as given to shared_state_open; must outlive the result */
};

/* Start watching, and retire the restored subjects of monitors that are no longer listed. */
struct cluster_health *cluster_health_new(const struct cluster_health_config *config);

/* Free h, which may be NULL, after the loop has stopped. */
void cluster_health_free(struct cluster_health *h);

/* The faults of this monitor itself. */
struct cluster_health_faults {
	bool has_disk_failed;
	bool is_disk_full; /* the monitor is using up its reserved space */
	const char *reload_error; /* NULL if there is none */
	const char *canary_error; /* NULL or empty if there is none */
	bool is_canary_unproven; /* it has not responded since this monitor started */
	const char *hook_subject; /* a subject whose hook counts as failed, or NULL */
	struct event_cause hook_cause;
};

/* Replace this monitor's faults. They are reported later, so this may be called at any time. */
void cluster_health_set_faults(struct cluster_health *h, struct cluster_health_faults faults);

/* Return the name of the monitor on a link, or its address if it has no name of its own. */
const char *cluster_health_name(const struct cluster_health *h, uint32_t link);

typedef void cluster_health_monitor_fn(void *arg, const char *name, bool is_live);

/* Call each for every other monitor. The names are valid until control returns to the loop. */
void cluster_health_each(const struct cluster_health *h, cluster_health_monitor_fn *each,
			 void *arg);

/* Write the number of monitors, the quorum, and the size of the shared state. */
void cluster_health_write_metrics(const struct cluster_health *h, struct metrics_writer *w);

#endif
