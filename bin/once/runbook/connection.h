/*
 * Tracks one client connection in the run, the `once` process that has started a script. The client
 * is a `once step` command, or a tool that binds an idempotency key (client/step/binding.h).
 *
 * The run passes each request to core/runbook, stores the resulting decision, and only then
 * replies. Meanwhile, the connection goes through these phases:
 *
 *	IDLE -> ARRIVING -> STORING -> IDLE, WAITING or RUNNING		the script reaches a step
 *	RUNNING -> ENDING -> STORING					the step's command ends
 *
 * While the store is unavailable, a connection stays in its phase. Between its retries of the
 * store, the run still forwards output and renews its lease. connection.c receives the messages,
 * and phases.c acts on them.
 */
#ifndef ONCE_RUNBOOK_CONNECTION_H
#define ONCE_RUNBOOK_CONNECTION_H

#include "bin/once/record/run_store.h"
#include "bin/once/runbook/script.h"

enum step_phase {
	PHASE_IDLE,
	PHASE_ARRIVING,
	PHASE_STORING, /* the changes that `decision` depends on */
	PHASE_WAITING, /* for a mark */
	PHASE_RUNNING, /* the command or probe of `decision` */
	PHASE_ENDING, /* the command has ended, but steps inside it may not have */
	PHASE_BINDING
};

struct step_connection {
	struct step_connection *next, **prev_next;
	struct script *script;
	struct step_peer peer;
	enum step_phase phase;
	bool is_step; /* it has sent HELLO */
	bool has_left; /* it has sent LEAVE, or has died */
	uint8_t leave_code; /* the status in its LEAVE, or 0 */
	bool is_settled; /* every failure that preceded its ENTER has been noticed */
	bool was_signaled;
	struct step_connection *outer; /* of the enclosing step, or NULL */
	size_t inner_count; /* connected steps directly inside its command */
	bool has_inner; /* an inner step has connected */
	uint64_t token; /* identifies its command in the messages of inner steps */
	uint32_t step; /* RUNBOOK_SCRIPT until it has arrived */
	struct step_message enter, request; /* request: the latest END, BIND or UNBIND */
	struct buf enter_bytes, request_bytes; /* the storage of these messages */
	/* Private to phases.c. */
	struct runbook_decision decision;
	bool has_ended; /* its attempt or probe has ended with `request` */
	struct step_change change;
	struct buf value;
	bool has_started; /* an attempt or a wait */
	bool has_log; /* a live log may be stored */
	uint64_t since_ms, due_ms; /* the start of a wait, and its next poll */
};

/* Add an accepted peer to the script. Connections must be freed before those that enclose them. */
struct step_connection *step_connection_new(struct script *s, const struct step_peer *peer);
void step_connection_free(struct step_connection *c);

/* Read all messages that have arrived. */
void step_connection_receive(struct step_connection *c);

/* Record that the step has gone without success, unless it has left already. */
void step_connection_leave(struct step_connection *c);

/* Return the connection whose current command has this token, or NULL. */
struct step_connection *step_connection_find(const struct script *s, uint64_t token);

/* Store the live log of a running step, if the store is available. */
void step_connection_store_log(struct step_connection *c, struct span log);

/* Do what the phase allows now. Return the longest delay until the next call, in milliseconds. */
uint64_t step_connection_advance(struct step_connection *c);

#endif
