/*
 * One attempt of a run, in which it serves the steps of its script. The run owns the only
 * connection to the store and the only lease.
 *
 *	call_open(&call, config);
 *	...run the script; call visits_serve while it runs, and visits_finish after its exit...
 *	visits_close(&call);
 *	...call_is_complete, or rollback_run; store the state of the run...
 *	call_report(&call);
 *	call_release(&call);
 */
#ifndef ONCE_RUNBOOK_CALL_H
#define ONCE_RUNBOOK_CALL_H

#include "bin/once/shared/common.h"
#include "display.h"
#include "scope.h"
#include "server.h"

struct call_config {
	struct once_target *target; /* whose run is claimed */
	struct display *display;
	struct command *script;
	const char *base_key; /* the key without its slot; NULL: there is no --slot */
	bool may_diverge;
};

struct call {
	struct call_config config;
	struct runbook *book;
	struct step_server server;
	struct scope top;
	uint64_t scope_count;
	struct visit *visits; /* see visits.h */
	struct undo *undos; /* see rollback.h */
	struct arena arena; /* for the undos, and for messages */
	bool is_loaded;
	bool is_rolling_back; /* an earlier call has begun a rollback, so no step starts */
	bool lists_skipped; /* there are few enough to give each a line */
	bool has_hint; /* a message has said what to do instead of repeating the call */
	bool has_refusal; /* a step was refused for the way in which the script calls it */
	size_t ran, skipped;
	uint64_t outage_until_ms; /* the next request to an unavailable store; 0: it is available */
};

/* Begin to listen. The store is not contacted. call must not move afterwards. */
void call_open(struct call *call, struct call_config config);
void call_release(struct call *call); /* a zeroed call is allowed */

/* Read the steps and announce the run, unless that is done. first_step may be empty. */
enum store_result call_load(struct call *call, struct span first_step);

/* Log that the script has missed a step. `what` is the subject and the consequence. */
void call_report_divergence(struct call *call, const char *what, const struct runbook_step *missed);

/*
 * Return whether the script of a scope, which has exited as if it were done, has done all its
 * steps. Otherwise, log why not.
 */
bool call_is_complete(struct call *call, struct scope *scope);

/* Show how the latest event of a step has ended. reason may be empty. */
void call_show_end(const struct call *call, const struct runbook_step *step, struct span reason);

/* Set the remark of that event to the reason, or else to the last line of the log. */
void call_note_error(struct runbook_step *step, struct span reason, struct span log);

/* Print the last lines, once the state of the run is stored. */
void call_report(struct call *call);

#endif
