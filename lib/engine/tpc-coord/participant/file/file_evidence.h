/*
 * Checks that validators looked at their view (file_validate.h), and not at the live files:
 *
 * - Each validator must open a regular file in the view.
 * - Together they must open one of the files that are put, if there are any.
 * - Without a mount namespace they must open all of those, and nothing may be linked or deleted.
 *
 * A trusted validator is exempt from the first rule, and waives the others. The rules catch
 * mistakes; they do not prove that a file was checked.
 *
 * For each validator that is not trusted, call file_evidence_watch, file_evidence_collect while it
 * runs, file_evidence_check_validator and file_evidence_unwatch. Then call file_evidence_check_all.
 */
#ifndef ENGINE_TPC_COORD_PARTICIPANT_FILE_FILE_EVIDENCE_H
#define ENGINE_TPC_COORD_PARTICIPANT_FILE_FILE_EVIDENCE_H

#include <stdbool.h>

#include "base/arena.h"
#include "base/err.h"
#include "core/txn/file_changes.h"

struct file_evidence {
	bool lacks_namespace; /* set by the caller if a validator ran without a mount namespace */
	/* The other members are private. */
	const struct file_changes *changes;
	struct arena *arena;
	bool *is_read; /* for each change: a validator has opened the file */
	/* These describe the current view. */
	int inotify_fd, error, last_watch;
	int *watches; /* for each change: its watch descriptor, or 0 */
	bool *is_opened; /* for each watch descriptor */
	bool has_opened_any;
};

/* Start without evidence. The changes and the arena, which holds all memory, must outlive e. */
void file_evidence_init(struct file_evidence *e, const struct file_changes *changes,
			struct arena *arena);

/*
 * Watch a complete view, using one inotify watch for each regular file. Return 0 or a negative
 * errno. In both cases the caller calls file_evidence_unwatch.
 */
int file_evidence_watch(struct file_evidence *e, int view_fd, struct err *err)
	__attribute__((warn_unused_result));

/* Read the queued events, if a view is watched, so that the queue does not overflow. */
void file_evidence_collect(struct file_evidence *e);

/*
 * Record what the finished validator `command` has opened. Return 0, -EPERM if it opened nothing,
 * or another negative errno if events were lost.
 */
int file_evidence_check_validator(struct file_evidence *e, const char *command, struct err *err)
	__attribute__((warn_unused_result));

/* Stop watching the view, if there is one. */
void file_evidence_unwatch(struct file_evidence *e);

/* Return 0 if there are no validators or if together they satisfy the rules, or else -EPERM. */
int file_evidence_check_all(const struct file_evidence *e, struct err *err)
	__attribute__((warn_unused_result));

#endif
