/*
 * Applies the requests that `hbmon set`, `hbmon ack` and `hbmon forget` send to a monitor. A
 * request consists of tab-separated words. The last word selects subjects by name, pattern, group
 * or zone (see maintenance_selects).
 *
 *	maintain  MILLISECONDS  SELECTOR	0 ends maintenance
 *	degrade   on|off        SELECTOR
 *	acknowledge             SELECTOR
 *	forget                  SELECTOR
 *
 * "degrade" affects only this monitor. The other requests are replicated to all monitors.
 */
#ifndef HBMON_STATUS_OPERATOR_REQUEST_H
#define HBMON_STATUS_OPERATOR_REQUEST_H

#include "bin/hbmon/alert/alerter.h"
#include "bin/hbmon/cluster/cluster_health.h"

struct operator_requests;

struct operator_requests_config {
	struct loop *loop;
	struct shared_state *shared;
	struct subject_table *subjects; /* already restored; its subject_prepare_fn gets set */
	const struct cluster_health *health;
	struct alerter *alerter; /* acknowledges the warnings of subjects that are not down */
};

/* Start applying the requests of this and the other monitors, including the stored ones. */
struct operator_requests *operator_requests_new(const struct operator_requests_config *config);

/* Free o, which may be NULL, after the loop has stopped and before the subject table. */
void operator_requests_free(struct operator_requests *o);

/* Apply maintenance again after a reload, which may have changed the labels of subjects. */
void operator_requests_refresh(struct operator_requests *o);

/*
 * Apply a request to each matching subject, and write their names, one per line. acknowledge skips
 * subjects without a failure, degrade those that are not up, and forget those that are declared, or
 * are neither down nor have left. Return false if the request is invalid or has had no effect.
 * maintain always has an effect, because it also covers later subjects.
 */
bool operator_requests_apply(struct operator_requests *o, struct span request, struct out *out);

/*
 * Write a line for each place that the latest request has not reached: "soon" if waiting may help
 * or else "later", a tab, and then the name of a monitor, or nothing for this monitor's disk.
 */
void operator_requests_write_pending(const struct operator_requests *o, struct out *out);

#endif
