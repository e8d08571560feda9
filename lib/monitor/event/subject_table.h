/*
 * All that has a state, senders and jobs: the last event of each, and the conditions that lie over
 * its state (core/detect/suppression). From here all their events go out, with a word on whether
 * they are to be announced.
 */
#ifndef MONITOR_EVENT_SUBJECT_TABLE_H
#define MONITOR_EVENT_SUBJECT_TABLE_H

#include "codec/protocol/heartbeat.h"
#include "core/detect/suppression.h"
#include "monitor/event/event_queue.h"

struct subject_table;

/* There are many: see subject_last_event and subject_name. */
struct subject {
	struct suppression suppression;
	/* private */
	char *last; /* see event_pack */
	struct subject_table *owner;
	struct loop_timer *timer; /* NULL: its condition never ended by itself */
	/* not private */
	enum peer_state state; /* as in the last event */
	char key[]; /* see subject_key */
};

/* Its last event, whose texts are valid until the next one. */
struct event subject_last_event(const struct subject *s);

static inline const char *subject_name(const struct subject *s)
{
	return s->key + 1;
}

static inline bool subject_is_job(const struct subject *s)
{
	return s->key[0] == 'j';
}

struct subject_table_config {
	struct loop *loop;
	struct event_queue *events;
	uint64_t half_life_ms; /* of the flap penalty; 0 disables flap suppression */
	uint64_t repeat_ms; /* a failure is announced again as long as it lasts; 0: it is not */
};

struct subject_table *subject_table_new(const struct subject_table_config *config);

/* NULL is fine. */
void subject_table_free(struct subject_table *s);

/* Record a state change of a sender or job, and post it to the event queue. */
void subject_table_update(struct subject_table *s, const struct event *change);

/* Apply a state change that was read from the journal. No event is posted. */
void subject_table_restore(struct subject_table *s, const struct event *e);

/* Sets the timers of all that were restored. */
void subject_table_start(struct subject_table *s);

/* A job and a sender may have the same name, but not the same key. */
struct span subject_key(struct span name, bool is_job, char key[static HEARTBEAT_NAME_BYTES + 1]);

/* NULL: not heard of. */
struct subject *subject_table_find(const struct subject_table *s, struct span name, bool is_job);

typedef void subject_fn(void *arg, struct subject *subject);

/* In the order of their first event, without those that were forgotten. */
void subject_table_each(const struct subject_table *s, subject_fn *each, void *arg);

/* --- What people say of it. Each makes an event. */

/* Nothing is announced for so long; 0: from now on it is, UINT64_MAX: until that is said. */
void subject_set_maintenance(struct subject *s, uint64_t for_ms);

/* It is up, but something is wrong; or not any more. */
void subject_set_degraded(struct subject *s, bool is_degraded);

/* Somebody takes care of its failure: false where there is none. */
bool subject_acknowledge(struct subject *s);

/* It will not come back: its state is unknown until it does. False where it lives. */
bool subject_forget(struct subject *s);

#endif
