/*
 * Sends alerts about incidents to the receivers in hbmon.conf, such as mail or a webhook.
 * core/alert decides what to send and when. This module connects it to the monitor's events, to the
 * state that the monitors share, and to the receivers. See hbmon-receivers(5).
 *
 * Receivers are monitored too: if the deliveries to a receiver fail, the monitor reports that
 * receiver as down, in an event of the type SUBJECT_RECEIVER.
 */
#ifndef HBMON_ALERT_ALERTER_H
#define HBMON_ALERT_ALERTER_H

#include "daemon/config_sections.h"
#include "daemon/metrics.h"
#include "bin/hbmon/cluster/shared_state.h"
#include "bin/hbmon/event/incident.h"

struct alerter;
struct child_loop;
struct receiver;

enum {
	ALERTER_SUSPECT_MS = 60000, /* the default of suspect_ms */
	ALERTER_HISTORY_MAX = 1000 /* ended incidents that are kept and reported */
};

struct alerter_config {
	uint64_t suspect_ms; /* a subject that is suspect for this long has an incident */
	uint64_t detect_ms;
};

/* The parts of the monitor that the alerter connects to. */
struct alerter_context {
	struct loop *loop;
	struct child_loop *children;
	struct event_queue *events;
	struct subject_table *subjects;
	struct shared_state *shared;
	const char *page_url; /* as in struct notification; borrowed, and may change */
	loop_fn *on_idle; /* required; called whenever the last attempt may have ended */
	void *arg;
};

/* Validate receivers and dependencies. Return 0, or -EINVAL with the file and line in err. */
[[nodiscard]] int alerter_check(const struct config_sections *sections, struct err *err);

/*
 * Create an alerter with the incidents of the shared state. Configure it with alerter_prepare and
 * alerter_adopt after the subjects have been restored, and before the loop runs.
 */
struct alerter *alerter_new(const struct alerter_context *context);

/*
 * Open the receivers of a configuration without using them yet. Return 0, or -EINVAL with the file
 * and line in err. The caller may abandon the configuration afterwards.
 */
[[nodiscard]] int alerter_prepare(struct alerter *a, const struct config_sections *sections,
				  struct err *err);

/*
 * Adopt the configuration that alerter_prepare has just accepted. Running attempts continue,
 * unless their receiver was removed.
 */
void alerter_adopt(struct alerter *a, const struct alerter_config *config);

/* Return the configured receiver with this index, or NULL after the last. It is borrowed. */
struct receiver *alerter_receiver(const struct alerter *a, size_t index);

/* Report that a receiver has accepted a test message, which ends its failure. */
void alerter_confirm(struct alerter *a, const struct receiver *r);

/*
 * Acknowledge the subject's degraded and suspect incidents, and store the position of that in the
 * shared state. Return false if it has none, or is known to be down.
 */
bool alerter_acknowledge(struct alerter *a, const struct subject *s, uint64_t *position_out);

/* Start no further attempts and delete the silences, at shutdown. */
void alerter_stop(struct alerter *a);

/* Return whether no attempt is running or about to start, and no silence is being changed. */
bool alerter_is_idle(const struct alerter *a);

/* Return the number of incidents that receivers have yet to be told about, summed by receiver. */
size_t alerter_pending_count(const struct alerter *a);

/* Abort all attempts and free a, which may be NULL. Free the event queue first. */
void alerter_free(struct alerter *a);

/* Call each for the open incidents and the latest ended ones of 30 days, newest first. */
void alerter_each_incident(const struct alerter *a, incident_fn *each, void *arg);

/* Write the open incidents, and each receiver's attempts and backlog. */
void alerter_write_metrics(const struct alerter *a, struct metrics_writer *w);

#endif
