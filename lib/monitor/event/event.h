/*
 * What a monitor tells: that the state of a sender or job has changed, mostly. Its fields are in
 * one table, from which output, hooks and all others have their names and order; a new field is a
 * member here and a row there.
 */
#ifndef MONITOR_EVENT_EVENT_H
#define MONITOR_EVENT_EVENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "cli/row.h"

struct event {
	uint64_t time_ms; /* since 1970 */
	const char *name, *state, *previous, *cause;
	uint64_t silent_ms;
	uint64_t number; /* of the event, or of the change for which a hook has run */
	const char *address;
	struct span output; /* len 0: there is none */
	const char *blame; /* what has failed: see hbmon(1) */
	const char *condition; /* over its state: see core/detect/suppression */
	uint64_t incarnation; /* of the process; 0: none */
	uint64_t token; /* fencing token of the lock that the process ran under, or 0 */
	/* Not for output, but kept in the journal. */
	const char *announced; /* the last state that was */
	uint64_t maintenance_until_ms; /* since 1970; 0: none; UINT64_MAX: until it is ended */
	uint64_t since_ms; /* when the state began, since 1970 */
	uint64_t up_since_ms; /* of a suspect one: since when it was up */
	const char *reason; /* the cause of the state, where that of the event is another one */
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
	EVENT_FIELD_BYTES
};

enum {
	EVENT_FIELDS_MAX = 32
};

struct event_field {
	const char *name;
	enum event_field_type kind;
	size_t offset;
	bool is_hidden; /* from output */
};

/* In the order of output; the last one has no name. */
extern const struct event_field event_fields[];

/* The value of one field: of a number, time or flag, or of a text or bytes. */
uint64_t event_field_number(const struct event *e, const struct event_field *f);
struct span event_bytes(const struct event *e, const struct event_field *f);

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

/* A copy, or NULL where it is no event. */
struct event *event_load(struct span line, const struct event_columns *columns);

#endif
