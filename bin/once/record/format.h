/*
 * Defines the records that `once` stores for a script with steps, and their binary formats: a
 * header for the run, a record for each step, and the bindings of idempotency keys
 * (client/step/binding.h). This module does no I/O.
 */
#ifndef ONCE_RECORD_FORMAT_H
#define ONCE_RECORD_FORMAT_H

#include "base/arena.h"
#include "client/recipes/request_record.h"
#include "core/runbook/runbook.h"

enum {
	STEP_HISTORY_MAX = 5,
	STEP_PROGRAM_BYTES = 64,
	STEP_REMARK_BYTES = 320,
	STEP_VARIABLES_MAX = 4096
};

/* Lower-case names, indexed by enum step_state. */
extern const char *const step_state_names[];

/* What a runbook adds to the request record of its run. */
struct run_header {
	uint64_t print; /* fingerprint of the first call's command */
	uint64_t base_print; /* the same without the directory of its program */
};

enum step_event_kind {
	STEP_EVENT_ATTEMPT,
	STEP_EVENT_WAIT,
	STEP_EVENT_MARK /* by an operator or a probe */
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

/* What is stored of a step besides the record that the rules need. */
struct step_details {
	bool wants_value, has_value;
	uint64_t attempts;
	uint64_t call; /* the attempt of the run that started the latest event */
	char program[STEP_PROGRAM_BYTES];
	struct step_event history[STEP_HISTORY_MAX]; /* latest first */
	uint8_t history_count; /* at least 1 in a stored step */
};

struct stored_binding {
	struct step_binding binding; /* has_expired is not stored */
	uint64_t uses; /* those that may have had an effect */
	uint64_t since_ms, kept_ms; /* Unix time of the first, and the key's lifetime; 0: forever */
	char description[STEP_REMARK_BYTES]; /* of the place */
};

/*
 * Each encoder appends the stored form. Each decoder returns 0, or -EBADMSG, after which its
 * results are undefined.
 */

void run_header_encode(const struct run_header *h, struct buf *out);
[[nodiscard]] int run_header_decode(struct span bytes, struct run_header *out);

/* Append the stored form of a step, with its history, to out. */
void step_encode(const struct step_record *r, const struct step_details *d, struct buf *out);

/* Decode the output of step_encode. The step's variables are allocated in the arena. */
[[nodiscard]] int step_decode(struct span bytes, struct arena *arena,
			      struct step_record *record_out, struct step_details *details_out);

void stored_binding_encode(const struct stored_binding *b, struct buf *out);
[[nodiscard]] int stored_binding_decode(struct span bytes, struct stored_binding *out);

#endif
