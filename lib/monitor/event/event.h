/*
 * A monitor event: a state change of a sender or job, or the result of an action.
 *
 * States and causes are enums, and become text only in output, hook environments and the journal.
 * All three take the names and order of the fields from event_fields, so a new field needs a member
 * here and a row in that table.
 */
#ifndef MONITOR_EVENT_EVENT_H
#define MONITOR_EVENT_EVENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "cli/row.h"
#include "core/detect/suppression.h"
#include "monitor/event/event_cause.h"
#include "os/clock.h"

enum event_kind {
	EVENT_STATE_CHANGE, /* of a sender or job */
	/* The result of one attempt at an action. */
	EVENT_HOOK,
	EVENT_WEBHOOK,
	EVENT_ESCALATE,
	EVENT_RESTART,
	EVENT_DROPPED /* events were omitted from standard output; number is their count */
} __attribute__((packed));

struct event {
	uint64_t time_ms; /* since 1970 */
	const char *name;
	enum event_kind kind;
	uint8_t step; /* of EVENT_ESCALATE, starting at 1; otherwise 0 */
	enum peer_state state; /* of EVENT_STATE_CHANGE; otherwise PEER_UNKNOWN */
	enum peer_state previous; /* for an action result, the state that triggered the action */
	struct event_cause cause;
	uint64_t silent_ms;
	uint64_t number; /* of the event, or of the change for which a hook has run */
	const char *address;
	struct span output; /* len 0: there is none */
	const char *blame; /* what has failed: see hbmon(1) */
	enum suppression_condition condition;
	uint64_t incarnation; /* of the process; 0: none */
	uint64_t token; /* fencing token of the lock that the process ran under, or 0 */
	/* Not for output, but kept in the journal. */
	enum peer_state announced; /* the state that was last announced */
	uint64_t maintenance_until_ms; /* since 1970; 0: none; UINT64_MAX: until it is ended */
	uint64_t since_ms; /* when the state began, since 1970 */
	uint64_t up_since_ms; /* of a suspect one: since when it was up */
	struct event_cause reason; /* why the state began; later events may have another cause */
	uint64_t incident; /* the number of the event with which the failure began; 0: none */
	uint64_t interval_us; /* between heartbeats */
	bool is_job;
	bool is_announced; /* to hooks and others that cannot take back what they do */
	bool announced_degraded;
	bool has_hidden_failure; /* see struct suppression */
	bool is_acknowledged; /* somebody takes care of its failure */
	bool is_done; /* of a hook: it is not to be repeated */
	uint32_t references; /* private */
};

enum event_field_type {
	EVENT_FIELD_TIME,
	EVENT_FIELD_TEXT, /* NULL: "-" */
	EVENT_FIELD_NUMBER,
	EVENT_FIELD_FLAG, /* 0 or 1 */
	EVENT_FIELD_BYTES,
	EVENT_FIELD_ENUM, /* a one-byte enum */
	EVENT_FIELD_STATE, /* kind, step and state, which share one column */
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
	const char *const *names; /* of the values of an EVENT_FIELD_ENUM */
	size_t name_count;
	bool is_hidden; /* from output */
};

/* In the order of output; the last one has no name. */
extern const struct event_field event_fields[];

/* Return the value of a field that is not text or bytes. States and causes are encoded opaquely. */
uint64_t event_field_number(const struct event *e, const struct event_field *f);

/*
 * Return a field as it appears in output, formatted in buffer if necessary. The result is followed
 * by a NUL, except for the output field of an event that event_copy did not create.
 */
struct span event_field_text(const struct event *e, const struct event_field *f,
			     char buffer[static EVENT_TEXT_BYTES]);

/* Return the name of an action, such as "hook" or "escalate:2". May use the buffer. */
const char *event_kind_text(enum event_kind kind, uint8_t step,
			    char buffer[static EVENT_TEXT_BYTES]);

/* A copy with all its texts, for one user. */
struct event *event_copy(const struct event *e);

/* One more user, or one less: the last one frees it. */
struct event *event_retain(struct event *e);
void event_release(struct event *e);

/*
 * All but its name as a small piece of memory (mem_free it), for the last event of each sender; and
 * the event again, whose texts are views of the piece.
 */
char *event_pack(const struct event *e);
struct event event_unpack(const char *packed, const char *name);

/* A line, or an object, for readers. */
void event_write(const struct event *e, struct out *out, enum row_form form);

/* --- For files: all fields as one line, without its newline. */

/*
 * Which field each column has. Another version of hbmon may have others: those that are not known
 * here are skipped, and those that are missing are empty.
 */
struct event_columns {
	size_t count;
	const struct event_field *fields[EVENT_FIELDS_MAX]; /* NULL: not known */
};

void event_save_columns(struct out *out);
bool event_load_columns(struct span line, struct event_columns *out);

void event_save(const struct event *e, struct out *out);

/* Parse a line from event_save. Return NULL if it is malformed or has no name or valid state. */
struct event *event_load(struct span line, const struct event_columns *columns);

#endif
