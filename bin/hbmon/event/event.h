/*
 * Defines the events of a monitor. An event reports a state change of a subject (something that is
 * monitored, such as a sender, job or probe), or the result of running the hook.
 *
 * States and causes are enums in memory. They become text in three places: the monitor's output,
 * the hook's environment and the journal. All three take the names and the order of the fields from
 * the table event_fields, so a new field needs both a member in struct event and a row in that
 * table.
 */
#ifndef HBMON_EVENT_EVENT_H
#define HBMON_EVENT_EVENT_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "cli/row.h"
#include "core/detect/suppression.h"
#include "os/clock.h"
#include "bin/hbmon/event/event_cause.h"

enum event_kind {
	EVENT_STATE_CHANGE, /* a subject has changed its state */
	EVENT_HOOK, /* the result of one attempt to run the hook */
	EVENT_DROPPED /* events were omitted from standard output; number is their count */
} __attribute__((packed));

/*
 * The type of the subject that an event is about. Subjects of different types may have the same
 * name.
 */
enum subject_type {
	SUBJECT_SENDER,
	SUBJECT_JOB,
	SUBJECT_PROBE,
	SUBJECT_MONITOR, /* this or another monitor */
	SUBJECT_QUORUM, /* named after a monitor; down while that monitor has no quorum */
	SUBJECT_RECEIVER /* a destination of alerts; down while deliveries to it fail */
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
	enum peer_state state; /* the new state; PEER_UNKNOWN unless EVENT_STATE_CHANGE */
	enum peer_state previous; /* the old state; in EVENT_HOOK, the triggering state */
	struct event_cause cause;
	uint64_t silent_ms; /* time since the sender was last heard */
	uint64_t number; /* sequence number; in EVENT_HOOK, that of the triggering event */
	const char *address; /* the sender's address; "-" or NULL if unknown */
	struct span output; /* output of a job or hook, or an explanation; may be empty */
	const char *blame; /* the component that has failed; see hbmon-watch(1) */
	enum suppression_condition condition;
	uint64_t incarnation; /* identifies the process or job run; 0 if unknown */
	uint64_t token; /* fencing token of the lock that the process ran under, or 0 */
	enum subject_type type;
	/*
	 * The remaining fields are not printed. Except for references, they are stored in the
	 * journal. To announce a change means to pass it on to the hook and to alerts.
	 */
	enum peer_state announced; /* the state that was last announced */
	uint64_t maintenance_until_ms; /* Unix time; 0: no maintenance; UINT64_MAX: indefinite */
	uint64_t since_ms; /* Unix time at which the state began */
	uint64_t up_since_ms; /* for a suspect subject: when its preceding up state began */
	struct event_cause reason; /* why the state began; later events may have another cause */
	uint64_t incident; /* number of the event that began the failure, or 0 */
	uint64_t interval_us; /* the sender's heartbeat interval */
	uint64_t warnings; /* while degraded: bits of enum probe_warning, or DUPLICATES_WARNING */
	bool is_announced; /* this event is announced, so it triggers the hook */
	bool announced_degraded;
	bool has_hidden_failure; /* maintenance or flapping hides a failure or warning */
	bool is_acknowledged; /* an operator has acknowledged the failure */
	bool is_declared; /* the sender has left, and is expected to return */
	bool is_done; /* in EVENT_HOOK: the hook will not be retried */
	uint32_t references; /* private */
};

enum event_field_type {
	EVENT_FIELD_TIME,
	EVENT_FIELD_TEXT, /* NULL is written as "-" */
	EVENT_FIELD_NUMBER,
	EVENT_FIELD_FLAG, /* 0 or 1 */
	EVENT_FIELD_BYTES,
	EVENT_FIELD_ENUM, /* a one-byte enum */
	EVENT_FIELD_STATE, /* the members kind and state, which share one column */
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

/*
 * Return the value of a field as a number. The field must not hold text or bytes. For a state or a
 * cause, the number is an opaque encoding.
 */
uint64_t event_field_number(const struct event *e, const struct event_field *f);

/*
 * Return a field's text as it appears in output, using buffer if the text must be formatted. The
 * result is followed by a NUL. The exception is e->output, which may lack the NUL unless event_copy
 * has created the event.
 */
struct span event_field_text(const struct event *e, const struct event_field *f,
			     char buffer[static EVENT_TEXT_BYTES]);

/* Return whether a text field has a value. NULL, "" and "-" all mean that it has none. */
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
 * Encode all fields except the name compactly, so that each subject's last event takes little
 * memory. The caller frees the result with mem_free.
 */
char *event_pack(const struct event *e);

/*
 * Decode the result of event_pack. The event borrows name, and its other strings point into packed.
 */
struct event event_unpack(const char *packed, const char *name);

/* Write the fields that are not hidden as one row of output in the given format. */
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
