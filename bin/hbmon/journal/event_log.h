/*
 * An append-only, rotated log of text lines, which lets a monitor recover its state after a crash
 * and keeps history for reports. A background thread writes and syncs the lines.
 *
 *	DIR/events		the current file: a checkpoint, followed by newer lines
 *	DIR/events.1, .2, ...	rotated files, up to the size of EVENT_LOG_FILES_MAX full ones
 *
 * A checkpoint is a group of lines that holds the complete state, so recovery needs only the
 * current file.
 *
 * Each line starts with its CRC-32C. A partial last line, left by a crash, is discarded. Other
 * corrupt lines are skipped with a warning, and empty lines are skipped silently. Each file starts
 * with the line "format N", and a file of another format is refused. Files of format 1 had no such
 * line.
 *
 * Spare disk blocks are preallocated beyond the end of the current file, so the file can still grow
 * a little when the disk is full.
 */
#ifndef HBMON_JOURNAL_EVENT_LOG_H
#define HBMON_JOURNAL_EVENT_LOG_H

#include "base/err.h"
#include "base/span.h"
#include "daemon/metrics.h"
#include "net/loop.h"

struct event_log;

enum {
	EVENT_LOG_DAMAGED = 1, /* a result of event_log_read */
	EVENT_LOG_FILE_BYTES = 16 << 20,
	EVENT_LOG_FILES_MAX = 32,
	EVENT_LOG_RETRY_MS = 10000,
	EVENT_LOG_STALL_MS = 1000 /* a write that takes longer counts as stalled */
};

/* Receives a stored line, without its checksum and newline. */
typedef void event_log_fn(void *arg, struct span line);

struct event_log_config {
	struct loop *loop;
	const char *directory; /* must exist; the string must outlive the log */
	uint64_t file_bytes; /* rotation threshold; 0 for EVENT_LOG_FILE_BYTES */
	uint64_t retry_ms; /* delay after a write error; 0 for EVENT_LOG_RETRY_MS */
	bool has_no_history; /* rotated files are not kept */
	bool is_subdirectory; /* the directory is created again if it vanishes */
	bool may_be_new; /* an empty log is no reason for a warning */
	event_log_fn *load; /* receives each line of the current file during open */
	loop_fn *write_checkpoint; /* appends lines that supersede all earlier ones */
	loop_fn *on_progress; /* called when event_log_is_durable may have changed */
	void *arg; /* passed to all callbacks */
	struct metrics_histogram *syncs; /* receives the duration of each sync; may be NULL */
};

/*
 * Lock the directory, load the current file, and open it for appending. Return 0 or a negative
 * errno, which is -EBUSY if another monitor holds the lock.
 */
[[nodiscard]] int event_log_open(struct event_log **out, const struct event_log_config *config,
				 struct err *err);

/* Free the log, which may be NULL. The loop must have no background work. */
void event_log_free(struct event_log *l);

/*
 * Queue a line, which must not contain a newline, and return its position. After a write error or a
 * queue overflow, lines are discarded until the log starts a new file with a checkpoint, which it
 * attempts every retry_ms.
 */
uint64_t event_log_append(struct event_log *l, struct span line);

/*
 * Check in the background that the current file still has its name, as every write does. If it has
 * not, or if writing has failed, start a new file with a checkpoint now.
 */
void event_log_verify(struct event_log *l);

/* Return whether the line at this position, and all earlier lines, are on disk. */
bool event_log_is_durable(const struct event_log *l, uint64_t position);

/* Return whether the disk has failed or is slow. Callers that can should proceed without it. */
bool event_log_is_stalled(const struct event_log *l);

/* Return whether lines are being discarded, or may be lost, because a write has failed. */
bool event_log_has_failed(const struct event_log *l);

/* Return whether a new file is being started because the old one was moved or removed. */
bool event_log_has_moved(const struct event_log *l);

/* Return whether the log is using up its spare blocks. It checks again every retry_ms. */
bool event_log_is_disk_full(const struct event_log *l);

/* Return whether all lines have been written, or writing has failed. */
bool event_log_is_idle(const struct event_log *l);

/*
 * Call each for every line of every file, oldest first. Checkpoints repeat earlier lines. Return 0,
 * EVENT_LOG_DAMAGED if corrupt lines were skipped, or a negative errno.
 *
 * A monitor may write and rotate the log meanwhile. Only lines that it writes or expires during the
 * call can be missed.
 */
[[nodiscard]] int event_log_read(const char *directory, event_log_fn *each, void *arg,
				 struct err *err);

#endif
