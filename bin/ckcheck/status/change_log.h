/*
 * Maintains an archive's change log, STATE.log, next to the state file. This text file has a row
 * for each change and repair that `ckcheck update` or `scrub` records, and for the first time that
 * a file fails verification. See FILES in ckcheck-maintain(1).
 *
 * Rows are collected in memory and written only after the state file has been saved, so a run whose
 * changes are not saved logs nothing. Only `scrub --restore` logs its repairs before it saves.
 */
#ifndef CKCHECK_STATUS_CHANGE_LOG_H
#define CKCHECK_STATUS_CHANGE_LOG_H

#include "os/clock.h"
#include "bin/ckcheck/lines/manifest_edit.h"

struct change_log;

/* Start collecting for lines that have just been loaded. `lines` must outlive the result. */
struct change_log *change_log_new(const struct manifest_edit *lines);
void change_log_free(struct change_log *log);

/*
 * Collect a row of the output if its verdict is a change or a repair, and otherwise do nothing.
 * `from` is the former path of a moved file, or NULL.
 */
void change_log_add(struct change_log *log, const char *verdict, const char *path,
		    const char *from);

/* Let change_log_save write the CHANGED and ACCEPTED rows, which it holds back until this call. */
void change_log_allow_edits(struct change_log *log);

/* Drop the collected rows, because their changes will not be recorded. */
void change_log_discard_changes(struct change_log *log);

/*
 * Write the collected rows, and one for each file whose condition has become a failure. Call this
 * after saving the state. Return EXIT_YES, or log the error and return its exit status; later calls
 * then do nothing.
 */
enum exit_code change_log_save(struct change_log *log);

/*
 * Return 1 if the last saved row about `name`, ignoring NEW, says that an update has replaced or
 * removed its checksum, and copy that row's time. Otherwise return 0 or a negative errno.
 */
[[nodiscard]] int change_log_find_change(const struct change_log *log, const char *name,
					 char time[static CLOCK_TEXT_BYTES], struct err *err);

/*
 * Return whether the last row about `path` in the text of a log, ignoring NEW, says that an update
 * has replaced or removed its checksum. Copy that row's time. `path` must be escaped as in a row.
 */
bool change_log_ends_with_change(struct span rest, struct span path,
				 char time[static CLOCK_TEXT_BYTES]);

#endif
