/*
 * One `once step` process, as its run sees it, and the decisions about its step.
 *
 *	IDLE -> ADMITTING -> CLAIMING -> RUNNING -> ENDING -> STORING -> IDLE
 *	             |           '-----> WAITING -> ADMITTING		for --manual
 *	             '-> PROBING -> ENDING or ADMITTING			for --on-crash ask:
 *
 * A replay or a refusal leads back to IDLE. While the store is unavailable, a visit stays in its
 * phase, and between its requests the run forwards output and renews its lease.
 */
#ifndef ONCE_RUNBOOK_VISIT_H
#define ONCE_RUNBOOK_VISIT_H

#include "call.h"

enum visit_phase {
	VISIT_IDLE,
	VISIT_ADMITTING, /* ENTER has arrived */
	VISIT_CLAIMING, /* the start is being stored */
	VISIT_WAITING, /* for a mark */
	VISIT_PROBING,
	VISIT_RUNNING,
	VISIT_ENDING, /* the command has ended, but steps inside it may not have */
	VISIT_STORING
};

struct visit {
	struct visit *next, **prev_next;
	struct call *call;
	struct step_peer peer;
	struct scope *scope; /* the enclosing one */
	struct scope inner; /* of its current attempt */
	enum visit_phase phase;
	bool has_left; /* it has sent LEAVE, or has died */
	bool is_settled; /* every failure that preceded its ENTER has been noticed */
	bool was_signaled;
	struct runbook_step *step; /* NULL until its name is accepted */
	struct step_message enter, end;
	struct buf enter_bytes, end_bytes; /* the storage of these messages */
	/* Private to visit.c. */
	bool has_started; /* an attempt or a wait */
	bool is_stale; /* the record must be read again */
	bool has_log; /* the store may have one */
	uint64_t since_ms, due_ms; /* the start of a wait, and its next poll */
};

/* Store the live log of a running step, if the store is available. */
void visit_store_log(struct visit *v, struct span log);

/* Do what the phase allows now. Return the longest delay until the next call, in milliseconds. */
uint64_t visit_advance(struct visit *v);

#endif
