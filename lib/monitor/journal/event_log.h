/*
 * What a monitor knows, in a folder, so that it still knows it after a restart or kill -9; and its
 * past, for reports. Lines are written and synced by another thread.
 *
 *	DIR/events		the latest lines, behind a summary of what was before
 *	DIR/events.1, .2, ...	older ones, of which EVENT_LOG_FILES_MAX are kept
 *
 * A line starts with its CRC-32C. A monitor that was killed in the middle of a line leaves half of
 * one: it counts as never written.
 */
#ifndef MONITOR_JOURNAL_EVENT_LOG_H
#define MONITOR_JOURNAL_EVENT_LOG_H

#include "base/err.h"
#include "base/span.h"
#include "net/loop.h"

struct event_log;

enum {
	EVENT_LOG_FILE_BYTES = 16 << 20,
	EVENT_LOG_FILES_MAX = 32,
	EVENT_LOG_RETRY_MS = 10000,
	EVENT_LOG_STALL_MS = 1000 /* the disk is slow then, and nobody waits for it */
};

/* Each line that was kept, without its sum. */
typedef void event_log_fn(void *arg, struct span line);

struct event_log_config {
	struct loop *loop;
	const char *directory; /* is there; stays the caller's */
	uint64_t file_bytes; /* a new file is begun then; 0: EVENT_LOG_FILE_BYTES */
	uint64_t retry_ms; /* after a failure of the disk; 0: EVENT_LOG_RETRY_MS */
	event_log_fn *load; /* called at the start for all lines of the latest file */
	loop_fn *write_checkpoint; /* adds the lines that make up for all before them */
	loop_fn *on_progress; /* event_log_is_durable may have changed */
	void *arg; /* of all */
};

/* 0 or a negative errno: -EBUSY where another monitor uses the folder. */
int event_log_open(struct event_log **out, const struct event_log_config *config, struct err *err)
	__attribute__((warn_unused_result));

/* Not while the loop has background work. NULL is fine. */
void event_log_free(struct event_log *l);

/* Adds a line, without a newline in it, and returns its position. */
uint64_t event_log_append(struct event_log *l, struct span line);

/* Whether the line at this position, and all before it, are on the disk. */
bool event_log_is_durable(const struct event_log *l, uint64_t position);

/* The disk has failed, or takes too long: whoever can go on without it does. */
bool event_log_is_stalled(const struct event_log *l);

/* Whether nothing waits to be written, or nothing can be. */
bool event_log_is_idle(const struct event_log *l);

/* All lines of all files, oldest first; summaries repeat what was there. 0 or a negative errno. */
int event_log_read(const char *directory, event_log_fn *each, void *arg, struct err *err)
	__attribute__((warn_unused_result));

#endif
