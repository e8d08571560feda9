/*
 * The alerting logic of one hbmon monitor. It turns the failures that the monitor observes into
 * incidents, and decides which messages the monitor sends to each receiver (a configured
 * destination for alerts). hbmon-receivers(5) states the rules and the guarantees.
 *
 * This core keeps no queue of messages. Instead, it compares the state of each incident with what
 * each receiver is known to have been told, and sends what is missing. The incidents and the
 * deliveries are kept in a table that the monitors replicate, called the store here. For each key,
 * a monitor writes its own entry and reads the entries of all monitors. The core has no other
 * durable state.
 *
 * The core performs no I/O and reads no clock. After any call, the caller must call alert_tick at
 * the time that alert_due_ms returns.
 */
#ifndef CORE_ALERT_ALERT_H
#define CORE_ALERT_ALERT_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "core/alert/alert_record.h"

struct alert_core;

enum {
	ALERT_MONITORS_MAX = 16,
	ALERT_SKEW_MS = 5000, /* tolerated difference between the monitors' clocks and views */
	ALERT_RETRY_MS = 200, /* the first backoff */
	ALERT_RETRY_MS_MAX = 30000,
	ALERT_BATCH_MAX = 1000, /* incidents in one message */
	ALERT_LABELS_MAX = 8, /* sets of labels that are remembered for one incident */
	ALERT_GROUP_DELAY_MS_MAX = 15000 /* by which later incidents can extend a group wait */
};

struct alert_time {
	uint64_t now_ms; /* monotonic */
	uint64_t wall_ms; /* Unix time */
};

/* --- What the core needs from its caller. */

enum alert_table {
	ALERT_TABLE_INCIDENTS,
	ALERT_TABLE_CLAIMS
};

/* One monitor's entry for a key. It is valid until the next put. */
struct alert_entry {
	const char *monitor;
	bool is_own, is_live;
	struct span value;
};

struct alert_view {
	uint32_t count, live; /* configured and live monitors, including this one */
	bool is_settled; /* the entries of all reachable monitors have arrived */
};

/* What the configuration says about an incident. */
struct alert_routing {
	uint32_t receivers; /* a bit for each receiver that selects it */
	uint64_t group; /* only incidents with the same value share a message */
	struct span labels; /* the incident's labels, which the core only copies and compares */
	/*
	 * The subjects that its subject depends on, each as one byte of length and the name. They
	 * must not form a cycle. The core copies them.
	 */
	struct span dependencies;
	uint64_t dependency_wait_ms; /* the time needed to detect a failure of any of them, or 0 */
	bool is_warning; /* its severity is less than critical */
	bool is_unmonitored; /* this monitor does not watch its subject, so cannot see it recover */
};

/* What a message or a status report says about one incident. */
struct alert_summary {
	uint64_t id;
	struct span details; /* from the observation that opened or last updated it */
	/* The other alert_routing.labels that it has had since this monitor started. */
	const struct span *former_labels;
	size_t former_count;
	/* Unix time. ended_ms is 0 while it is open, and omits a delay by flap suppression. */
	uint64_t started_ms, ended_ms;
	/*
	 * A warning (any kind but ALERT_DOWN) stays open while its subject is down, so that no
	 * receiver hears of a recovery then. superseded_ms is the start of the outage that the
	 * warning has not outlasted, or 0. outages_ms is the length of those that it has.
	 */
	uint64_t superseded_ms, outages_ms;
	bool is_retired; /* it ended because the subject is no longer monitored */
	bool is_acknowledged;
};

struct alert_message {
	uint64_t id;
	bool is_resolved;
	/* Equal for repeated attempts, but different for a reminder and for a later recovery. */
	uint64_t round;
	const struct alert_summary *incidents;
	size_t count; /* at least 1 */
};

/* No callback may call the core. A receiver is its index in the last alert_set_receivers. */
struct alert_host {
	const char *name; /* of this monitor */
	size_t history_max; /* finished incidents to keep; see alert_history.h */
	void *arg;
	size_t (*get)(void *arg, enum alert_table table, struct span key,
		      struct alert_entry out[static ALERT_MONITORS_MAX]);
	/* Replace the own entry. Entries may reach the other monitors in any order. */
	void (*put)(void *arg, enum alert_table table, struct span key, struct span value,
		    uint64_t expires_ms);
	/* Remove all monitors' entries for an incident, from this monitor's replica only. */
	void (*forget)(void *arg, struct span key);
	/* Whether the incidents put so far would survive a crash, or are at all live monitors. */
	bool (*is_durable)(void *arg);
	bool (*is_replicated)(void *arg);
	struct alert_view (*view)(void *arg);
	struct alert_routing (*route)(void *arg, struct span details);
	/*
	 * Return the details with the labels that this monitor's configuration gives the subject,
	 * either in room or unchanged. If this is NULL, labels never change.
	 */
	struct span (*relabel)(void *arg, struct span details,
			       char room[static ALERT_DETAILS_BYTES]);
	/* This monitor has opened or relabeled an incident that no receiver selects. */
	void (*on_unrouted)(void *arg, struct span details);
	/* Start an attempt, and call alert_sent later. m is valid during the call. */
	void (*send)(void *arg, size_t receiver, const struct alert_message *m);
};

/* Create a core without receivers. host is copied, but its name is borrowed. */
struct alert_core *alert_new(const struct alert_host *host);

/* Free the core, which may be NULL. */
void alert_free(struct alert_core *c);

/* --- Configuration. */

struct alert_route {
	uint64_t key; /* identifies the receiver on all monitors */
	uint64_t after_ms, repeat_ms, group_wait_ms, refresh_ms, timeout_ms;
};

/*
 * Replace the receivers, of which there are at most ALERT_RECEIVERS_MAX. A receiver whose key
 * remains keeps its running attempt. Do not call alert_sent for an attempt of a removed receiver.
 * Open incidents that were rejected are sent again, and those that this monitor observes get the
 * labels of its configuration.
 */
void alert_set_receivers(struct alert_core *c, const struct alert_route *routes, size_t count);

/* Declare a receiver that was just added to be failing, unless it got a message after since_ms. */
void alert_restore_failure(struct alert_core *c, size_t receiver, uint64_t since_ms);

/* Tell all monitors that a receiver has accepted a message that did not come from the core. */
void alert_confirm_receiver(struct alert_core *c, size_t receiver, struct alert_time t);

/*
 * Set the time within which every monitor notices a failure or a recovery. The core waits this long
 * before it concludes anything from the absence of news.
 */
void alert_set_grace_period(struct alert_core *c, uint64_t grace_ms);

/* --- Inputs. */

enum alert_health {
	ALERT_HEALTHY, /* resolves an incident */
	ALERT_UNDECIDED, /* neither opens nor resolves one */
	ALERT_FAILING /* opens one */
};

/* The current state of one subject with respect to one kind of incident. */
struct alert_observation {
	/* Unless it is failing, only kind and subject are used, and the details of an update. */
	struct alert_failure failure;
	enum alert_health health;
	uint64_t since_ms; /* Unix time at which the failure began; see also is_restored */
	uint64_t up_since_ms; /* Unix time at which a healthy subject recovered; 0 if unknown */
	uint64_t delay_ms; /* the failure counts only if it lasts this much longer */
	bool is_retired; /* it is healthy only because it is no longer monitored */
	bool is_restored; /* it was made at since_ms, and says nothing about later failures */
	bool is_update; /* its details replace those of an incident that is already open */
	bool is_acknowledged;
	bool is_paused; /* in maintenance, which suspends reminders and escalation */
	bool is_masked; /* it is undecided only because maintenance masks its failure */
	bool is_recovering; /* it is undecided only because flap suppression delays its recovery */
};

/* Record an observation, which is copied. A subject is healthy until it is observed otherwise. */
void alert_observe(struct alert_core *c, const struct alert_observation *o, struct alert_time t);

/*
 * Acknowledge a subject's open degraded and suspect incidents on all monitors, until they end or
 * get a new cause. Return false if there is none, or if the subject is known to be down.
 */
bool alert_acknowledge_warnings(struct alert_core *c, struct span subject, struct alert_time t);

/* Report an entry of ALERT_TABLE_INCIDENTS that was restored or has arrived. */
void alert_notice(struct alert_core *c, struct span key, struct span value);

/* Report that the view, or the set of live monitors, has changed. */
void alert_notice_view(struct alert_core *c);

/* Report that an entry of ALERT_TABLE_CLAIMS has arrived, or that more puts are durable. */
void alert_wake(struct alert_core *c);

enum alert_result {
	ALERT_DELIVERED,
	ALERT_FAILED, /* the message may or may not have arrived */
	ALERT_REJECTED /* the receiver calls the message invalid; it is retried slowly */
};

/* Report the end of a receiver's attempt. */
void alert_sent(struct alert_core *c, size_t receiver, enum alert_result result,
		struct alert_time t);

/* After alert_sent has reported a failure, do not retry for at least delay_ms. */
void alert_postpone(struct alert_core *c, size_t receiver, uint64_t delay_ms);

/* Do all work that is due. This takes time proportional to the unfinished incidents. */
void alert_tick(struct alert_core *c, struct alert_time t);

/* Return the monotonic time at which alert_tick must be called. It may be in the past. */
uint64_t alert_due_ms(const struct alert_core *c);

/* Withdraw this monitor's claims, and start no further attempts. */
void alert_stop(struct alert_core *c);

/* --- Results. */

struct alert_receiver_status {
	/* Failing after a rejection or some time of failed attempts, until a delivery. */
	enum alert_health health;
	size_t pending; /* incidents for which a message is ready */
	bool is_busy; /* an attempt is about to start, is running, or is being recorded */
};

/* Return the status of a receiver as of the last alert_tick. */
struct alert_receiver_status alert_receiver_status(const struct alert_core *c, size_t receiver);

typedef void alert_summary_fn(void *arg, const struct alert_summary *summary);

/*
 * Call each for all open incidents and the newest ended_max ended ones, newest first. The callback
 * must not change the store.
 */
void alert_each(const struct alert_core *c, size_t ended_max, alert_summary_fn *each, void *arg);

/* Call each for a receiver's open incidents that are acknowledged or in maintenance. */
void alert_each_silenced(const struct alert_core *c, size_t receiver,
			 void (*each)(void *arg, uint64_t id), void *arg);

#endif
