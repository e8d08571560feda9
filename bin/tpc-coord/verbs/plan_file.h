/*
 * Loads the plan of a transaction, together with the files that the plan names: lists of
 * participants, and files of work such as SQL.
 */
#ifndef TPC_COORD_VERBS_PLAN_FILE_H
#define TPC_COORD_VERBS_PLAN_FILE_H

#include "base/exit.h"
#include "core/txn/plan.h"
#include "bin/tpc-coord/participant/file/file_sources.h"

/*
 * Read the plan at `path` ("-" is standard input), read its work files, expand its lists, and check
 * its addresses. Relative names are resolved against the working directory. The plan points to
 * `path` and into the arena. Return EXIT_YES, or log the reason and return the exit status.
 */
enum exit_code plan_file_load(const char *path, struct arena *arena, struct txn_plan *plan_out);

/*
 * Append a file ("-" is standard input) to `contents` like file_read, but without following another
 * user's symbolic link (os/fs/safe_path.h), because the contents are passed on to participants.
 * Return -EALREADY if an earlier call has consumed standard input, and path is a name for it.
 */
[[nodiscard]] int plan_file_read(const char *path, struct buf *contents, struct err *err);

/* Like plan_file_read, but return -EBADMSG for piped text whose last line has no newline. */
[[nodiscard]] int plan_file_read_lines(const char *path, struct buf *contents, struct err *err);

/* Return the exit status for an error of plan_file_read. */
enum exit_code plan_file_exit_code(int error);

/*
 * Mix the contents of the files that the plan's put lines read into *hash. Record them in
 * `sources`, so that participants accept no other contents. Return 0 or a negative errno.
 */
[[nodiscard]] int plan_file_hash_sources(const struct txn_plan *plan, struct file_sources *sources,
					 uint64_t *hash, struct err *err);

#endif
