/*
 * The table of everything that a monitor watches. These subjects are senders, jobs, probes,
 * monitors, the quorum and alert receivers. The table holds each subject's last event, and whether
 * the subject is in maintenance, flapping or degraded (core/detect/suppression).
 *
 * Every state change passes through this table, which posts the change to the event queue. The
 * table also decides whether the change is announced, that is, whether it triggers hooks and
 * alerts.
 */
#ifndef HBMON_EVENT_SUBJECT_TABLE_H
#define HBMON_EVENT_SUBJECT_TABLE_H

#include "codec/protocol/heartbeat.h"
#include "core/detect/suppression.h"
#include "bin/hbmon/event/event_queue.h"

struct config_sections;
struct subject_table;

/*
 * One sender, job, probe, monitor, quorum or alert receiver (see enum subject_type), stored
 * compactly. Use subject_last_event and subject_name to read it.
 */
struct subject {
	struct suppression suppression;
	/* private */
	char *last; /* the last event, encoded by event_pack */
	struct subject_table *owner;
	struct loop_timer *timer; /* created on first use */
	/* public */
	enum peer_state state; /* the state in the last event */
	char key[]; /* see subject_key */
};

/* Return the subject's last event. Its strings are valid until the subject's next event. */
struct event subject_last_event(const struct subject *s);

static inline const char *subject_name(const struct subject *s)
{
	return s->key + 1;
}

static inline enum subject_type subject_type(const struct subject *s)
{
	return (enum subject_type)(s->key[0] - 'a');
}

struct subject_table_config {
	struct loop *loop;
	struct event_queue *events;
	uint64_t half_life_ms; /* half-life of the flap penalty; 0 disables flap suppression */
};

/* Create an empty table. config is copied. */
struct subject_table *subject_table_new(const struct subject_table_config *config);

/* Free the table, which may be NULL, and all its subjects. */
void subject_table_free(struct subject_table *s);

/* Change the half-life of the flap penalty, for existing subjects too. */
void subject_table_set_half_life(struct subject_table *s, uint64_t half_life_ms);

/* Use these sections, which are borrowed, for the labels of subjects (see subject_labels.h). */
void subject_table_set_sections(struct subject_table *s, const struct config_sections *sections);

/* Return the sections, or NULL if none have been set. */
const struct config_sections *subject_table_sections(const struct subject_table *s);

/* Return the sections of the subject's table, or NULL if none have been set. */
const struct config_sections *subject_sections(const struct subject *s);

/*
 * Prepare for a state change, just before it is posted. s->suppression and the last event are still
 * the previous ones. is_new says that the subject was unknown or forgotten. The callback may set
 * e->is_acknowledged, and returns how long a new subject is in maintenance, in milliseconds.
 */
typedef uint64_t subject_prepare_fn(void *arg, struct subject *s, struct event *e, bool is_new);

/* Set the table's one subject_prepare_fn, or remove it with NULL. */
void subject_table_set_prepare(struct subject_table *s, subject_prepare_fn *prepare, void *arg);

/* Record a state change of a subject, and post it to the event queue. */
void subject_table_update(struct subject_table *s, const struct event *change);

/* Apply a state change that was read from the journal. No event is posted. */
void subject_table_restore(struct subject_table *s, const struct event *e);

/* Start the timers of the restored subjects. Call this after the last subject_table_restore. */
void subject_table_start(struct subject_table *s);

/*
 * Build a lookup key in key and return it. name must not exceed HEARTBEAT_NAME_BYTES. Subjects of
 * different types get different keys.
 */
struct span subject_key(struct span name, enum subject_type type,
			char key[static HEARTBEAT_NAME_BYTES + 1]);

/*
 * Return the subject, or NULL if it is unknown. A forgotten subject is returned too, in the state
 * PEER_UNKNOWN. Subjects are valid until the table is freed, except that forgotten senders are
 * removed periodically.
 */
struct subject *subject_table_find(const struct subject_table *s, struct span name,
				   enum subject_type type);

typedef void subject_fn(void *arg, struct subject *subject);

/* Call each for every subject that has not been forgotten, in the order of their first events. */
void subject_table_each(const struct subject_table *s, subject_fn *each, void *arg);

/* Free the forgotten subjects of one type. */
void subject_table_remove_forgotten(struct subject_table *s, enum subject_type type);

/* --- Operator requests. Each posts an event, unless it returns false. */

/*
 * Suppress announcements for for_ms. 0 ends the maintenance, and the event is then posted later,
 * from a timer.
 */
void subject_set_maintenance(struct subject *s, uint64_t for_ms);

/* Return the remaining time of the subject's maintenance in milliseconds, or 0. */
uint64_t subject_maintenance_ms(const struct subject *s);

/* Set or clear the degraded condition. Return false, and do nothing, unless the subject is up. */
bool subject_set_degraded(struct subject *s, bool is_degraded);

/*
 * Set the degraded condition, with a cause and an explanation for the event's output field. Except
 * for CAUSE_DUPLICATE, the event is announced even if the subject is degraded already.
 * warnings is as in struct event. Return false, and do nothing, unless the subject is up.
 */
bool subject_degrade(struct subject *s, struct event_cause cause, unsigned warnings,
		     struct span output);

/* Acknowledge the current failure. Return false if the subject is not down. */
bool subject_acknowledge(struct subject *s);

/* Withdraw the acknowledgment of the current failure. Return false if there is none. */
bool subject_unacknowledge(struct subject *s);

/* Hide the subject until its next state change. Return false unless it is down or has left. */
bool subject_forget(struct subject *s);

/* Forget a subject in any state, because it is no longer monitored. */
void subject_retire(struct subject *s);

#endif
