/*
 * Serves the `once step` commands of a script while that script executes. This code runs in the
 * `once` process that has started the script (the run). The steps send their requests to the run,
 * because only the run has a connection to the store and a lease.
 *
 *	script_open(&s, config);
 *	if (script_begin(&s))
 *		...start the script; call script_serve while it runs, script_drain after it exits...
 *	code = script_finish(&s, code, is_final);
 *	...store the state of the run...
 */
#ifndef ONCE_RUNBOOK_SCRIPT_H
#define ONCE_RUNBOOK_SCRIPT_H

#include "bin/once/runbook/progress.h"
#include "bin/once/runbook/server.h"

struct script_config {
	struct once_run *run; /* this process must have claimed the run's record */
	const struct run_observer *observer;
	char *const *argv;
	const char *base_key; /* the key without the period of --slot; NULL: there is no --slot */
	uint64_t print, base_print; /* fingerprints of the command; see struct run_header */
	uint64_t grace_ms; /* from SIGTERM to SIGKILL, for the commands of steps */
	bool skips_flush; /* --no-sync, which the steps inherit */
	bool discards_logs; /* --max-out 0, which also keeps the logs of steps out of the store */
};

struct script {
	struct script_config config;
	struct once_run *run;
	struct step_server server;
	bool is_loaded; /* the recorded steps could be read */
	bool has_steps; /* at least one step has connected */
	bool is_finished; /* the script's exit status finishes the run, and every step is done */
	struct runbook_decision verdict; /* whether the run is done; set by script_finish */
	/* The number of Ctrl-Cs, which the caller counts. The second ends a wait for the store. */
	unsigned ctrl_c_count;
	bool has_given_up; /* Ctrl-C has ended such a wait, so do not contact the store again */
	/* The rest is shared only with attempts.c, connection.c and phases.c. */
	struct step_connection *connections;
	/*
	 * The connection whose decision is being stored, or NULL. All other connections wait for
	 * it.
	 */
	struct step_connection *writer;
	size_t inner_count; /* the number of top-level steps that are connected */
	uint64_t last_token;
	bool is_indexed;
	bool began_after_loss; /* the store may have forgotten steps that are done */
	const char *directory; /* the working directory in which the run began */
	/*
	 * If not EXIT_YES, no step may start: reading or storing steps has failed, or a step has
	 * another protocol version.
	 */
	enum exit_code failure;
	/* When to retry the store after it was unavailable; 0 while the store is available. */
	uint64_t outage_until_ms;
};

/* Return whether the latest request for a step found the store unavailable. */
static inline bool script_has_outage(const struct script *s)
{
	return s->outage_until_ms != 0;
}

/* Start listening for steps. The store is not contacted. s must not move in memory afterwards. */
void script_open(struct script *s, struct script_config config);

/* Load the recorded steps from the store, and return whether the script can start. */
bool script_begin(struct script *s);

/*
 * Handle the pending messages of the steps, and advance each connection as far as possible. Call
 * this again when s->server.event_fd is readable, or after the returned number of milliseconds.
 */
uint64_t script_serve(struct script *s);

/*
 * Serve the steps that are still connected after the script has exited, and return whether any
 * remain. With must_stop, send them SIGTERM.
 */
bool script_drain(struct script *s, bool must_stop);

/*
 * Stop listening, and disconnect any remaining steps, which then terminate their commands. Set
 * s->is_finished, and return the exit status for `once`, which is normally `code`, the script's
 * exit status.
 *
 * is_final means that `code` would finish the run: it is 0, or the STATUS of --keep STATUS. If the
 * run still cannot finish, because a step is not done or the store has failed, return the status
 * for that reason instead.
 */
unsigned script_finish(struct script *s, unsigned code, bool is_final);

#endif
