/*
 * What --state keeps: all events, what was done for them, and the jobs (event_log.h). After a
 * restart, or kill -9, the monitor goes on with it.
 */
#ifndef MONITOR_JOURNAL_JOURNAL_H
#define MONITOR_JOURNAL_JOURNAL_H

#include "monitor/action/action_queue.h"
#include "monitor/event/job_tracker.h"
#include "monitor/event/subject_table.h"

struct journal;

struct journal_config {
	struct loop *loop;
	const char *directory;
	struct event_queue *events;
	struct subject_table *subjects;
	struct job_tracker *jobs;
	struct action_queue *const *actions; /* NULL ends them */
	event_fn *restored; /* each event from before a restart */
	event_fn *use; /* each event, once it is kept */
	loop_fn *on_progress; /* journal_is_durable may have changed */
	void *arg; /* of all */
};

/* Restores what was known. 0 or a negative errno. */
int journal_open(struct journal **out, const struct journal_config *config, struct err *err)
	__attribute__((warn_unused_result));

/* Not while the loop has background work. NULL is fine. */
void journal_free(struct journal *s);

/* For jobs.h. */
uint64_t journal_save_job(struct journal *s, struct span line);
bool journal_is_durable(const struct journal *s, uint64_t position);

/* Whether nothing waits to be written. */
bool journal_is_idle(const struct journal *s);

/* Return whether the current state is durable: no write is pending, and the last one succeeded. */
bool journal_is_saved(const struct journal *s);

#endif
