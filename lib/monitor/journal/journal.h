/*
 * What --state keeps: all events, what was done for them, and the jobs (event_log.h). After a
 * restart, or kill -9, the monitor goes on with it.
 */
#ifndef MONITOR_JOURNAL_JOURNAL_H
#define MONITOR_JOURNAL_JOURNAL_H

#include "monitor/action/action_queue.h"
#include "monitor/event/job_tracker.h"
#include "monitor/event/subject_table.h"

struct state;

struct state_config {
	struct loop *loop;
	const char *folder;
	struct events *events;
	struct subjects *subjects;
	struct jobs *jobs;
	struct actions *const *actions; /* NULL ends them */
	events_fn *restored; /* each event from before a restart */
	events_fn *use; /* each event, once it is kept */
	loop_fn *on_kept; /* state_is_kept may have changed */
	void *arg; /* of all */
};

/* Restores what was known. 0 or a negative errno. */
int state_open(struct state **out, const struct state_config *config, struct err *err)
	__attribute__((warn_unused_result));

/* Not while the loop has background work. NULL is fine. */
void state_free(struct state *s);

/* For jobs.h. */
uint64_t state_keep_job(struct state *s, struct span line);
bool state_is_kept(const struct state *s, uint64_t position);

/* Whether nothing waits to be written. */
bool state_is_idle(const struct state *s);

/* Return whether the current state is durable: no write is pending, and the last one succeeded. */
bool state_is_saved(const struct state *s);

#endif
