/*
 * The journal writes a monitor's events to disk, and then delivers them to its subscribers, chiefly
 * the queue that runs the hook. After a restart or a crash, it restores the state of all senders,
 * jobs and probes, and the hook runs that had not finished.
 *
 *	journal = journal_new(&config);
 *	journal_subscribe(journal, &subscriber);
 *	r = journal_open(journal, directory, &err);
 *
 * If journal_open is never called, nothing is stored and events are delivered immediately. If the
 * disk stalls or fails, events are delivered before they are durable.
 */
#ifndef HBMON_JOURNAL_JOURNAL_H
#define HBMON_JOURNAL_JOURNAL_H

#include "daemon/metrics.h"
#include "bin/hbmon/event/subject_table.h"
#include "bin/hbmon/journal/uptime.h"

struct journal;

enum {
	JOURNAL_SUBSCRIBERS_MAX = 16
};

struct journal_config {
	struct loop *loop;
	struct event_queue *events; /* the journal subscribes to this queue */
	struct subject_table *subjects;
	bool may_be_new; /* an empty directory is no reason for a warning */
};

/* Call each(each_arg, event) for the events that a subscriber needs in a checkpoint. */
typedef void journal_list_fn(void *arg, event_fn *each, void *each_arg);

/* Receives a line of history, or a period during which the monitor was stopped or suspended. */
typedef void journal_line_fn(void *arg, struct span line);
typedef void journal_gap_fn(void *arg, struct uptime_gap gap);

/* Every callback is optional. */
struct journal_subscriber {
	/* Receives each new event in order, once it is durable or the disk stalls or fails. */
	event_fn *on_event;
	/* Called when a write has finished, stalled or failed. */
	loop_fn *on_progress;
	/* Receives each stored event during journal_open. */
	event_fn *on_replay;
	/* Called at the end of a successful journal_open. */
	loop_fn *on_start;
	/* Lists the unfinished events, which must stay valid until the checkpoint is complete. */
	journal_list_fn *list_pending;
	/* Receives each gap in the monitor's uptime; the stored ones during journal_open. */
	journal_gap_fn *on_gap;
	/* Stores what else a checkpoint needs, with journal_store and journal_store_history. */
	loop_fn *on_checkpoint;
	/* Receives each stored line of history during journal_open. */
	journal_line_fn *on_history;
	void *arg;
};

/* Create a journal and subscribe it to the event queue. config is copied. */
struct journal *journal_new(const struct journal_config *config);

/*
 * Add a subscriber, up to JOURNAL_SUBSCRIBERS_MAX. The struct is copied; its arg must stay valid as
 * long as the loop runs or events are posted.
 */
void journal_subscribe(struct journal *j, const struct journal_subscriber *subscriber);

/*
 * Restore the subjects and subscribers from directory, and store all further events there.
 * The directory must exist, and the string must outlive the journal. Call this before any event is
 * posted. Return 0 or an error of event_log_open.
 */
[[nodiscard]] int journal_open(struct journal *j, const char *directory, struct err *err);

/* Store an event for the next start's on_replay, without delivering it to any subscriber now. */
void journal_store(struct journal *j, const struct event *e);

/* Store a line for the next start's on_history. arg is the journal. */
void journal_store_history(void *arg, struct span line);

/* Record that the monitor is still running. This also happens periodically. */
void journal_mark_uptime(struct journal *j);

/*
 * Return the last Unix time before this start at which the monitor is known to have run. If there
 * is none, return the time of this start.
 */
uint64_t journal_previous_run_ms(const struct journal *j);

/* Free the journal, which may be NULL. The loop must have no background work. */
void journal_free(struct journal *j);

/* Write the state anew if its file has been moved or has failed; see event_log_verify. */
void journal_verify(struct journal *j);

/* Return whether no write is pending. */
bool journal_is_idle(const struct journal *j);

/* Return false if a write is pending or the last one failed. */
bool journal_is_saved(const struct journal *j);

/* Return whether new events cannot be stored, because a write has failed. */
bool journal_has_failed(const struct journal *j);

/* Return whether the journal is being written anew, because its file was moved or removed. */
bool journal_has_moved(const struct journal *j);

/* Return whether new events are stored in reserved space, because the disk is full. */
bool journal_is_disk_full(const struct journal *j);

/* Write the duration of syncs, and whether the journal has failed. */
void journal_write_metrics(const struct journal *j, struct metrics_writer *w);

#endif
