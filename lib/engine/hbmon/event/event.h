/*
 * A monitor event: a state change of a sender or job, or the result of an action.
 *
 * States and causes are enums, and become text only in output, hook environments and the journal.
 * All three take the names and order of the fields from event_fields, so a new field needs a member
 * here and a row in that table.
 */
#ifndef ENGINE_HBMON_EVENT_EVENT_H
#define ENGINE_HBMON_EVENT_EVENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "cli/row.h"
#include "core/detect/suppression.h"
#include "engine/hbmon/event/event_cause.h"
#include "os/clock.h"

enum event_kind {
	EVENT_STATE_CHANGE, /* of a sender or job */
	EVENT_HOOK, /* the result of one attempt at a hook */
	EVENT_DROPPED /* events were omitted from standard output; number is their count */
} __attribute__((packed));

/* What an event is about. Subjects of different types may have the same name. */
enum subject_type {
	SUBJECT_SENDER,
	SUBJECT_JOB,
	SUBJECT_PROBE,
	SUBJECT_MONITOR, /* this or another monitor */
	SUBJECT_QUORUM, /* named after a monitor; down while that monitor has no quorum */
	SUBJECT_RECEIVER /* a destination of alerts; down while deliveries fail */
} __attribute__((packed));

enum {
	SUBJECT_TYPES = SUBJECT_RECEIVER + 1
};

/* The name of each type in output. */
extern const char *const subject_type_names[];

struct event {
	uint64_t time_ms; /* Unix time */
	const char *name;
	enum event_kind kind;
	enum peer_state state; /* of EVENT_STATE_CHANGE; otherwise PEER_UNKNOWN */
	enum peer_state previous; /* for an action result, the state that triggered the action */
	struct event_cause cause;
	uint64_t silent_ms; /* time since the sender was last heard */
	uint64_t number; /* sequence number; in an action result, that of the triggering event */
	const char *address; /* the sender's address; "-" or NULL if unknown */
	struct span output; /* output of a job or an action; empty if there is none */
	const char *blame; /* the component that has failed; see hbmon-watch(1) */
	enum suppression_condition condition;
	uint64_t incarnation; /* identifies the process or job run; 0 if unknown */
	uint64_t token; /* fencing token of the lock that the process ran under, or 0 */
	enum subject_type type;
	/* Not for output, but kept in the journal. */
	enum peer_state announced; /* the state that was last announced */
	uint64_t maintenance_until_ms; /* Unix time; 0 for none, UINT64_MAX for indefinite */
	uint64_t since_ms; /* Unix time at which the state began */
	uint64_t up_since_ms; /* if suspect, when the preceding up state began */
	struct event_cause reason; /* why the state began; later events may have another cause */
	uint64_t incident; /* number of the event that began the failure, or 0 */
	uint64_t interval_us; /* the sender's heartbeat interval */
	uint64_t warnings; /* of a degraded probe: the reported set of enum probe_warning */
	bool is_announced; /* this event triggers hooks */
	bool announced_degraded;
	bool has_hidden_failure; /* see struct suppression */
	bool is_acknowledged; /* an operator has acknowledged the failure */
	bool is_declared; /* set only for a sender that has left: it is expected back */
	bool is_done; /* in an action result: the action will not be retried */
	uint32_t references; /* private */
};

enum event_field_type {
	EVENT_FIELD_TIME,
	EVENT_FIELD_TEXT, /* NULL is written as "-" */
	EVENT_FIELD_NUMBER,
	EVENT_FIELD_FLAG, /* 0 or 1 */
	EVENT_FIELD_BYTES,
	EVENT_FIELD_ENUM, /* a one-byte enum */
	EVENT_FIELD_STATE, /* kind and state, which share one column */
	EVENT_FIELD_CAUSE
};

enum {
	EVENT_FIELDS_MAX = 32,
	EVENT_TEXT_BYTES =
		CLOCK_TEXT_BYTES /* enough for a formatted time, number, state or cause */
};

struct event_field {
	const char *name;
	enum event_field_type type;
	size_t offset;
	const char *const *names; /* value names for an EVENT_FIELD_ENUM */
	size_t name_count;
	bool is_hidden; /* stored in the journal, but omitted from output */
};

/* The fields in output order, terminated by an entry with a NULL name. */
extern const struct event_field event_fields[];

/* Return the value of a field that is not text or bytes. States and causes are encoded opaquely. */
uint64_t event_field_number(const struct event *e, const struct event_field *f);

/*
 * Return a field as it appears in output, formatted in buffer if necessary. The result is followed
 * by a NUL, except for the output field of an event that event_copy did not create.
 */
struct span event_field_text(const struct event *e, const struct event_field *f,
			     char buffer[static EVENT_TEXT_BYTES]);

/* Return whether a text field has a value. NULL, "" and "-" stand for none. */
bool event_has_value(const char *text);

/* Return whether the subject is suspect only because this monitor is unable to observe it. */
static inline bool event_lacks_evidence(const struct event *e)
{
	return e->state == PEER_SUSPECT &&
	       (e->reason.kind == CAUSE_ISOLATED ||
		(e->blame != NULL && span_starts(span_str(e->blame), SPAN_LITERAL("observer:"))));
}

/* Return a deep copy with a reference count of 1. */
struct event *event_copy(const struct event *e);

/* Add a reference to an event that event_copy or event_load created, and return the event. */
struct event *event_retain(struct event *e);

/* Drop a reference, and free the event if it was the last. */
void event_release(struct event *e);

/*
 * Encode all fields except the name compactly, for storing each sender's last event in memory. The
 * caller frees the result with mem_free.
 */
char *event_pack(const struct event *e);

/*
 * Decode the result of event_pack. The event borrows name, and its other strings point into packed.
 */
struct event event_unpack(const char *packed, const char *name);

/* Write the visible fields as one row in the given format. */
void event_write(const struct event *e, struct out *out, enum row_form form);

/* --- The journal format: all fields on one tab-separated line, without the newline. */

/* Write all fields of the event, including the hidden ones. */
void event_save(const struct event *e, struct out *out);

/*
 * Parse a line from event_save into a new event, which the caller frees with event_release. Return
 * NULL if it is malformed.
 */
struct event *event_load(struct span line);

#endif
