/*
 * Defines the events with which `once` reports the progress of a script, for example
 * that a step has started, has ended or was skipped. bin/once turns these events into messages.
 */
#ifndef ONCE_RUNBOOK_PROGRESS_H
#define ONCE_RUNBOOK_PROGRESS_H

#include "bin/once/record/run.h"

/* Each kind lists the members that it uses. */
enum run_progress_kind {
	RUN_HAS_STEPS, /* the first step has connected; this precedes its messages */
	RUN_BEGAN, /* the first step has arrived */
	RUN_FOUND_ABANDONED, /* other: a stopped and unfinished run of the same script */
	RUN_DECIDED, /* step, decision, flags, has_time_limit, text: what differs */
	RUN_ENDED_EVENT, /* step, text: why its command has ended, if not by itself */
	RUN_SKIPPED, /* step */
	RUN_WAIT_TIMED_OUT, /* step */
	RUN_SAW_MISUSE, /* text: the name of a step that has left with a usage error */
	RUN_FINISHED /* decision; the state of the run is stored */
};

struct run_progress {
	enum run_progress_kind kind;
	uint32_t step;
	struct runbook_decision decision;
	unsigned flags; /* of the step's STEP_ENTER */
	bool has_time_limit; /* the step has --time-limit */
	struct span text;
	struct once_run *other;
};

/* Return the exit status of a call or step that is stopped for this reason. */
enum exit_code run_reason_status(enum runbook_reason reason);

struct run_observer {
	void (*notify)(void *arg, const struct run_progress *progress);
	void *arg;
};

static inline void run_observer_notify(const struct run_observer *o, struct run_progress progress)
{
	o->notify(o->arg, &progress);
}

#endif
