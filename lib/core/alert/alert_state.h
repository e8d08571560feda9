/*
 * The in-memory state of hbmon's alerting logic, which all modules of core/alert use, and the
 * functions that merge the records of all monitors into that state. This header is private to the
 * directory.
 *
 * These terms are used; hbmon-receivers(5) describes the behavior:
 *
 * - A subject is something that is monitored, such as a sender, a job or a probe.
 * - An incident is one failure of a subject, from its start until it is resolved.
 * - A record is what one monitor has written about an incident in the replicated store.
 * - A witness of an incident is a monitor that has observed the failure itself.
 * - The grace period is the time within which every monitor notices a failure or a recovery.
 *
 * Members that end in _ms are Unix times or durations. Members that end in _at are on the core's
 * clock, which is the monotonic clock plus an offset, so that it can express times before the boot.
 */
#ifndef CORE_ALERT_ALERT_STATE_H
#define CORE_ALERT_ALERT_STATE_H

#include "collections/tree.h"
#include "core/alert/alert.h"

#define ALERT_NEVER UINT64_MAX
#define ALERT_DAY_MS ((uint64_t)86400000)
#define ALERT_RETENTION_MS (30 * ALERT_DAY_MS) /* lifetime of an entry after its last change */
#define ALERT_HISTORY_MS 30000 /* between reviews of the history; no younger incident is removed */

/* A failure that this monitor observes, or has observed but could not yet record. */
struct alert_observed_failure {
	struct alert_failure failure; /* its strings point into text */
	uint64_t since_ms;
	uint64_t recovered_ms; /* 0 while it lasts */
	uint64_t delay_end_at; /* the end of the observation's delay */
	bool is_restored;
	bool is_update; /* its details have yet to replace those of the incident */
	bool is_recorded; /* it has opened or joined an incident */
	char text[];
};

/*
 * A subject, with its incidents of one kind. A subject that is both degraded and down has
 * two of these.
 */
struct alert_subject {
	struct alert_subject *next, **prev_next; /* in core.waiting, if needs_review */
	struct tree_node *node; /* in core.subjects; the key is the kind and the name */
	struct alert_incident *incidents;
	struct alert_observed_failure *observed; /* may be NULL */
	uint64_t failing_until_ms; /* when is_failing was last true, if it is false now */
	uint64_t up_since_ms; /* in the last observation */
	enum alert_kind kind;
	enum alert_health health;
	bool needs_review, is_acknowledged, is_paused, is_recovering;
	bool is_failing; /* in the last observation, even if maintenance masks that */
	bool is_retired; /* in the last observation */
	/* For a queue: the incident that must be finished first, during one survey. */
	uint64_t survey;
	const struct alert_incident *oldest;
};

/* The merged records of one incident. Each set has one bit per receiver. */
struct alert_incident {
	struct alert_incident *next, **prev_next; /* in core.active, if is_active */
	struct alert_incident *next_in_subject, **prev_in_subject;
	struct alert_subject *subject;
	uint64_t id, fact;
	uint64_t group, dependency_wait_ms; /* see struct alert_routing */
	char *dependencies; /* may be NULL */
	size_t dependencies_size;
	struct span *labels; /* copies of its current labels, and then of the former ones */
	size_t label_count;
	uint64_t updated_ms; /* when its details were last replaced, or 0 */
	uint64_t started_ms, ended_ms;
	uint64_t own_started_ms, own_recovered_ms; /* in this monitor's record */
	uint64_t started_at, seen_at, ended_at; /* ended_at is when the end became known here */
	uint64_t orphaned_at; /* since when no live monitor observes the failure; 0 if one does */
	uint64_t grace_at; /* the end of its grace period after a dependency's failure, or 0 */
	uint64_t merge_at; /* when an attempt without a result is certainly over; 0 if none */
	uint64_t complete_at; /* until then, entries that others have long had may be missing */
	uint64_t *sent_at; /* the last delivery to each receiver; NULL unless another may follow */
	uint64_t *failed_at; /* for each receiver, when its pending message last failed, or 0 */
	uint64_t cause_at; /* when its newest cause became known here */
	char *own_record; /* a copy while it is open, in case a step of the clock expires it */
	uint32_t own_record_size;
	uint16_t causes, acknowledged_causes;
	uint32_t generation;
	uint32_t selected; /* the receiver's route matches the incident */
	uint32_t owed; /* it has ended, and the receiver must learn about it */
	uint32_t attempted; /* a monitor has begun to send a firing message */
	uint32_t answered; /* the receiver has accepted or rejected a message */
	uint32_t ever_attempted; /* also according to records that have since been replaced */
	uint32_t never_accepted; /* the receiver has answered, but has accepted no firing message */
	uint32_t last_rejected; /* the latest message was rejected */
	uint32_t rejected_here; /* this monitor has had a rejection since the end or last reload */
	uint32_t unresolved; /* the last message may have been a firing one */
	uint32_t lacks_cause; /* it has a cause that the receiver has not accepted */
	uint32_t suppressed, deferred, held, waived; /* see alert_dependency.h */
	uint32_t refresh_due;
	enum alert_role role; /* of this monitor */
	uint8_t other_witness_count; /* other live monitors that observe the failure */
	uint8_t recovered_count; /* monitors that have observed the recovery */
	bool is_local, is_fact_unique, is_acknowledged, is_paused, is_warning;
	bool was_acknowledged, was_paused; /* in the record of a former witness */
	bool is_recovering; /* flap suppression delays, or has delayed, its end */
	bool is_own_acknowledged, is_own_paused, is_own_recovering; /* in this monitor's record */
	bool is_author; /* this monitor's record supplies the details */
	bool is_author_live; /* the monitor that supplies the details is live, and a witness */
	bool are_labels_checked; /* against the configuration, since the last merge */
	bool has_relabeled; /* this monitor has replaced its labels since the view last changed */
	bool has_many_writers; /* the records of absent monitors may soon be evicted */
	bool is_id_reused; /* a later failure was sent with the same ID */
	bool is_active; /* it is open, or may need a message */
	bool is_removable; /* at the last review of the history, and unchanged since */
	bool is_dirty; /* its records must be merged again */
};

enum alert_action {
	ALERT_NOTHING,
	ALERT_RESOLVE,
	ALERT_FIRE,
	ALERT_REFRESH /* a firing message that is not recorded */
};

enum alert_phase {
	ALERT_IDLE,
	ALERT_CLAIMING, /* waiting for the exclusive right to send */
	ALERT_SYNCING, /* waiting until the record of the attempt is durable */
	ALERT_SENDING,
	ALERT_RELEASING /* waiting until the other monitors have the result */
};

struct alert_batch_item {
	uint64_t id;
	uint64_t stamps; /* for ALERT_RESOLVE: see alert_delivery.resolved_stamps */
	uint16_t causes;
};

/* One receiver. */
struct alert_queue {
	struct alert_route route;
	enum alert_phase phase;
	uint64_t phase_at; /* when the phase began */
	uint64_t ticket; /* of its claim; 0 while it is idle */
	enum alert_action action; /* of the batch */
	uint64_t round; /* see struct alert_message */
	struct alert_batch_item *batch;
	size_t batch_count, batch_cap;
	size_t batch_max; /* is lowered to find the incident that makes a message unacceptable */
	uint64_t failures; /* consecutive failed attempts */
	uint64_t stuck_attempts; /* failed attempts that count toward splitting; see fill_batch */
	uint64_t first_failure_at, retry_at, refresh_at;
	uint64_t rejected_at; /* of the last rejection; 0 after a later delivery */
	uint64_t accepted_ms; /* the latest delivery by any monitor */
	uint64_t tested_ms; /* of the last alert_confirm_receiver; 0 if none */
	uint64_t attempt_accepted_ms; /* accepted_ms when the last attempt began */
	/* While the receiver is failing, an accepted_ms after this shows that it works again. */
	uint64_t accepted_before_failure_ms;
	bool is_confirmed; /* this monitor's last attempt has succeeded */
	bool has_rejections; /* the first message about an open incident is still rejected */
	enum alert_health health;
	size_t pending;
};

struct alert_core {
	struct alert_host host;
	struct alert_view view;
	uint64_t now_at, wall_ms;
	uint64_t due_at; /* of the next tick */
	uint64_t earliest_tick_at; /* limits the share of the time that ticks take */
	uint64_t sweep_at, history_at;
	uint64_t grace_ms;
	uint64_t salt; /* of IDs; a hash of the names of all monitors */
	struct tree subjects;
	struct tree incidents; /* by their key in the store */
	struct alert_incident *active;
	struct alert_subject *waiting; /* subjects whose observed failure needs an incident */
	uint64_t survey;
	struct alert_queue queues[ALERT_RECEIVERS_MAX];
	size_t queue_count;
	uint64_t clock; /* see alert_claims.clock */
	uint32_t generation_floor; /* see alert_claims.generation_floor */
	bool have_claims_changed, is_stopped;
	bool is_reconfigured; /* the open incidents have yet to get a new configuration's labels */
};

/*
 * Return whether reminders and escalation are suspended.
 *
 * The removal of a subject also removes its maintenance and acknowledgement. They remain in force
 * for its incident, unless a monitor still observes the failure.
 */
static inline bool alert_incident_is_muted(const struct alert_incident *incident)
{
	bool is_unobserved =
		incident->subject->health == ALERT_HEALTHY && incident->other_witness_count == 0;

	if (is_unobserved && (incident->was_acknowledged || incident->was_paused))
		return true;
	return incident->is_acknowledged || incident->is_paused || incident->is_recovering ||
	       incident->subject->is_acknowledged || incident->subject->is_paused;
}

/* Return whether an incident ended so long ago that the records of its deliveries may expire. */
static inline bool alert_incident_is_expiring(const struct alert_core *c,
					      const struct alert_incident *incident)
{
	return incident->ended_ms != 0 &&
	       c->wall_ms > incident->ended_ms + ALERT_RETENTION_MS - ALERT_DAY_MS;
}

/* Return whether the time has come. If it has not, make sure that there is a tick then. */
bool alert_state_is_time(struct alert_core *c, uint64_t at);

/* Return the subject, or NULL if there is none. */
struct alert_subject *alert_state_find_subject(const struct alert_core *c, enum alert_kind kind,
					       struct span name);

/* Return the subject, which is created if necessary. */
struct alert_subject *alert_state_add_subject(struct alert_core *c, enum alert_kind kind,
					      struct span name);

/* Return the name of a subject. */
struct span alert_subject_name(const struct alert_subject *subject);

/* Have the next tick look at a subject that has an observed failure. */
void alert_state_schedule_review(struct alert_core *c, struct alert_subject *subject);

/* Undo alert_state_schedule_review, and free the subject if it holds no information. */
void alert_state_finish_review(struct alert_core *c, struct alert_subject *subject);

/* Return the incident with this ID, or NULL. */
struct alert_incident *alert_state_find(const struct alert_core *c, uint64_t id);

/* Return the incident that a record describes, which is created if necessary. */
struct alert_incident *alert_state_add(struct alert_core *c, uint64_t id,
				       const struct alert_record *r);

/* Have the next tick merge the records of an incident again. */
void alert_state_mark_dirty(struct alert_core *c, struct alert_incident *incident);

/* Merge the records of an incident. Return false if it has none left. */
bool alert_state_merge(struct alert_core *c, struct alert_incident *incident);

/* Free the memory of an incident, without unlinking it. */
void alert_state_free_incident(struct alert_incident *incident);

/* Unlink an incident, and free it. */
void alert_state_remove(struct alert_core *c, struct alert_incident *incident);

/* Free an incident, and remove its records from this monitor's replica. */
void alert_state_forget(struct alert_core *c, struct alert_incident *incident);

/* Return whether all monitors that have a record of an incident are live. */
bool alert_state_are_writers_live(const struct alert_core *c,
				  const struct alert_incident *incident);

/*
 * Describe an incident, with its latest details. They are valid until the next
 * put. Return false if it has no records.
 */
bool alert_state_describe(const struct alert_core *c, const struct alert_incident *incident,
			  struct alert_summary *out);

/* Return the sum of all monitors' stamps for a receiver, and the latest sent_ms. */
struct alert_delivery alert_state_total(const struct alert_core *c,
					const struct alert_incident *incident,
					const struct alert_route *route);

/*
 * Read this monitor's record of an incident, or derive an empty one from another monitor's. Its
 * strings are valid until the next put. Return false if the incident has no records.
 */
bool alert_state_load(const struct alert_core *c, const struct alert_incident *incident,
		      struct alert_record *out);

/* Write this monitor's record of an incident, and merge the records again. */
void alert_state_store(struct alert_core *c, struct alert_incident *incident,
		       const struct alert_record *r);

/* Write the causes that this monitor acknowledges for an incident. */
void alert_state_acknowledge(struct alert_core *c, struct alert_incident *incident,
			     uint16_t causes);

/* Add the attempts in the current records of an incident to its ever_attempted. */
void alert_state_note_attempts(const struct alert_core *c, struct alert_incident *incident);

/*
 * Record as this monitor's own the attempts that have vanished from the merged records, so that a
 * recovery follows them. A monitor that has lost its disk may overwrite its earlier record.
 */
void alert_state_restore_attempts(struct alert_core *c, struct alert_incident *incident);

/* Write this monitor's record of an open incident again, even if it has expired. */
void alert_state_revive(struct alert_core *c, struct alert_incident *incident);

/* Create the subject's next incident from r, whose generation this sets. */
struct alert_incident *alert_state_open(struct alert_core *c, const struct alert_subject *subject,
					struct alert_record *r);

#endif
