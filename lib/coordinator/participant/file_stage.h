/*
 * Changes of files in two steps, without an event loop: a new file is written beside the one that
 * it will replace, and renamed on commit.
 *
 *	DIR/.tpc/ID		what is prepared: written last, and removed last
 *	DIR/.tpc/ID+draft	while it is being prepared, locked by its process
 *	DIR/.tpc/ID+renamed	once all its files have their new names
 *	DIR/.tpc/.name		a link that tells this folder from another one at its place, such
 *				as the empty one of a disk that is not mounted
 *	FOLDER/.tpc-HASH	the new content of a file of that folder; it also keeps other
 *				transactions from the same file
 *
 * All functions may block, and may run in several threads for different ids.
 */
#ifndef COORDINATOR_PARTICIPANT_FILE_STAGE_H
#define COORDINATOR_PARTICIPANT_FILE_STAGE_H

#include <limits.h>
#include <stdatomic.h>

#include "base/err.h"
#include "base/span.h"
#include "core/txn/file_changes.h"
#include "core/txn/txn.h"

struct file_stage {
	const char *dir, *id;
	const atomic_bool *is_stopped; /* prepare gives up; or NULL */
};

/*
 * Resolve the participant's address to the absolute path that the other functions take as `dir`,
 * and create DIR/.tpc if possible. Return 0 or a negative errno.
 */
int file_stage_init(const char *address, char dir[static PATH_MAX], struct err *err)
	__attribute__((warn_unused_result));

/*
 * TXN_DONE, TXN_READ_ONLY where there are no changes, or TXN_REFUSED; err says why. TXN_UNKNOWN:
 * another transaction changes a file, so it may be tried again; nothing is left behind. With
 * TXN_DONE err has the name of the folder.
 */
enum txn_answer file_stage_prepare(const struct file_stage *s, struct span work, struct err *err);

struct file_commit {
	const char *id;
	const char *directory; /* its name when this was prepared; "": not known */
	bool is_first; /* what is missing was not committed earlier, but taken away by somebody */
	enum txn_answer answer;
	struct err err;
	struct file_changes changes; /* private, as what follows */
	int gone; /* changes that were not there; or a negative errno */
	bool is_marked;
};

/* Commits many together: a folder that they change is synced once. */
void file_stage_commit(const char *dir, struct file_commit *commits, size_t count);

enum txn_answer file_stage_rollback(const struct file_stage *s, struct err *err);

/* Calls for each id that is prepared. */
typedef void file_stage_fn(void *arg, struct span id);
int file_stage_list(const char *dir, file_stage_fn *fn, void *arg, struct err *err)
	__attribute__((warn_unused_result));

#endif
