/*
 * The record of one step of a runbook, and its format in a store. This module does no I/O.
 */
#ifndef CLIENT_RECIPES_STEP_RECORD_H
#define CLIENT_RECIPES_STEP_RECORD_H

#include "client/recipes/request_record.h"

enum {
	STEP_HISTORY_MAX = 5,
	STEP_PROGRAM_BYTES = 64,
	STEP_REMARK_BYTES = 320
};

enum step_state {
	STEP_NONE, /* there is no record */
	STEP_RUNNING,
	STEP_CRASHED, /* its outcome is unknown */
	STEP_FAILED,
	STEP_DONE,
	STEP_WAITING, /* for an operator to mark it as done */
	STEP_PENDING, /* an operator has asked for it to run again */
	STEP_UNDOING, /* a rollback must undo it, and first all steps that finished after it */
	STEP_UNDONE
};

/* Lower-case names, indexed by enum step_state. */
extern const char *const step_state_names[];

enum step_event_kind {
	STEP_EVENT_ATTEMPT,
	STEP_EVENT_WAIT,
	STEP_EVENT_MARK, /* by an operator or a probe */
	STEP_EVENT_UNDO
};

/* An entry in the history of a step. */
struct step_event {
	enum step_event_kind kind;
	enum step_state state; /* RUNNING or WAITING until it has ended */
	uint8_t code; /* exit status; 0 for a crash whose end nothing has seen */
	uint64_t start_ms, duration_ms; /* start_ms is Unix time */
	char where[REQUEST_WHERE_BYTES];
	char remark[STEP_REMARK_BYTES]; /* the error, or the note of a mark */
};

struct step_record {
	enum step_state state;
	uint8_t code; /* exit status, once it has failed or is done */
	bool is_void; /* it was reset along with another step, and counts as never reached */
	bool is_due; /* a partial rollback has made it void, so the script must reach it again */
	/* Only at the top level: an operator has forgotten it, or a part of it, that was done. */
	bool is_repeated;
	bool wants_value, has_value;
	uint64_t print; /* fingerprint of the command; 0: any */
	uint64_t attempts;
	uint64_t call; /* the attempt of the run that started the latest event */
	/* Values of the run's counter of events: when it was first reached, and last changed. */
	uint64_t position, sequence;
	char id[REQUEST_ID_BYTES];
	char program[STEP_PROGRAM_BYTES];
	struct step_event history[STEP_HISTORY_MAX]; /* latest first */
	uint8_t history_count; /* at least 1 in a stored record */
};

/* Return whether the step has been reached, but is not done. */
bool step_record_is_unfinished(const struct step_record *r);

/* Return whether its latest attempt was interrupted in any way, and so may have taken effect. */
bool step_record_was_cut_short(const struct step_record *r);

/* Return whether the step is done, and has not been undone yet. */
static inline bool step_record_is_finished(const struct step_record *r)
{
	return r->state == STEP_DONE || r->state == STEP_UNDOING;
}

/* Append the stored form of r. */
void step_record_encode(const struct step_record *r, struct buf *out);

/* Return 0, or -EBADMSG, after which *out is undefined. */
int step_record_decode(struct span bytes, struct step_record *out)
	__attribute__((warn_unused_result));

#endif
