/*
 * Implements two-phase commit for changes to the files in a directory, DIR. Prepare writes (stages)
 * each new file next to its target, and commit renames the staged file over the target.
 *
 * The state is kept in these files. ID identifies the directory's part of a transaction (the
 * branch), and "link" means a symbolic link.
 *
 *	DIR/.tpc/ID		the list of prepared changes; written last and removed last
 *	DIR/.tpc/ID+draft	that list during prepare, locked by the preparing process
 *	DIR/.tpc/ID+renamed	that list after the commit has renamed all files
 *	DIR/.tpc/.name		a link that distinguishes DIR from another directory at the
 *				same path, such as an empty mount point
 *	DIR/.tpc/.guard		locked while the lock of a file is created or replaced
 *	DIR/.tpc/.mixed-ID	a link that records that the commit found changes missing
 *	DIR/.tpc/.view-ID	a copy of the tree for validation commands (file_validate.h)
 *	DIR/.tpc/.calls		the state of `tpc-coord file-hook` (file_hook.h)
 *	SUBDIR/.tpc-HASH	a link that locks one file against other transactions
 *	SUBDIR/.tpc-HASH.new	the staged contents of that file, or a directory (file_mkdir.h)
 *
 * DIR/.tpc is never removed, and other users cannot use it. It is therefore created only by a call
 * that must record something, such as a prepare.
 *
 * All functions may block. They may run concurrently in several threads; operations on one
 * branch wait for each other.
 */
#ifndef TPC_COORD_PARTICIPANT_FILE_FILE_STAGE_H
#define TPC_COORD_PARTICIPANT_FILE_FILE_STAGE_H

#include <limits.h>

#include "base/err.h"
#include "base/span.h"
#include "core/txn/file_changes.h"
#include "core/txn/txn.h"
#include "bin/tpc-coord/participant/file/file_copy.h"

enum {
	FILE_STAGE_RETRY_MS = 50, /* interval between attempts to lock a file that is in use */
	/* The attempt after which to warn, because an abort at the deadline names no lock. */
	FILE_STAGE_WARNING_ATTEMPT = 20
};

struct file_stage {
	const char *dir, *id; /* the path from file_stage_init, and the branch ID */
	struct file_cancel cancel; /* required for prepare */
	struct file_sources *sources; /* required to prepare a put that has a source path */
	bool hides_credentials; /* remove HOLDFAST_USER from the environment of validators */
	bool is_manual; /* refuse a rollback if a commit has visibly begun */
};

/*
 * Resolve the participant's address to the absolute path that the other functions take as `dir`.
 * Return 0 or a negative errno.
 */
[[nodiscard]] int file_stage_init(const char *address, char dir[static PATH_MAX], struct err *err);

/*
 * Stage the changes durably, and run their validators. Return:
 * - TXN_DONE on success, with the identity of the directory as the text of err;
 * - TXN_READ_ONLY if there are neither changes nor validators;
 * - TXN_REFUSED on failure, with the reason in err;
 * - TXN_UNKNOWN if another transaction has locked a file. Nothing is left behind, and the caller
 *   may retry.
 */
enum txn_answer file_stage_prepare(const struct file_stage *s, const struct file_changes *changes,
				   struct err *err);

struct file_commit {
	const char *id;
	const char *directory; /* the evidence from the prepare; "" if unknown */
	bool is_first; /* first attempt, so a missing file cannot be due to an earlier commit */
	bool is_manual; /* despite is_first, accept changes that are already applied */
	bool may_have_rebooted; /* wait for missing file systems even on the first attempt */
	enum txn_answer answer;
	struct err err;
	struct file_changes changes; /* private, like the following fields */
	int error; /* 0, or the negative errno with which this attempt has failed */
	int missing_count; /* number of changes that could not be applied, because they are gone */
	int lock_fd; /* of the list, or a negative errno */
	bool is_marked_renamed;
};

/*
 * Commit a batch of branches, syncing each changed directory only once. The caller sets the fields
 * before `answer`. Files are replaced one by one, so a reader can see a partial commit. The
 * result of each branch is stored in its `answer`, with the reason in `err`:
 * - TXN_DONE on success, or if a later attempt finds the branch already committed;
 * - TXN_HEURISTIC_MIXED if a staged file is missing, unless an earlier attempt installed it;
 * - TXN_HEURISTIC_HAZARD if the first attempt finds no list;
 * - TXN_UNKNOWN after any other failure. The caller should retry.
 */
void file_stage_commit(const char *dir, struct file_commit *commits, size_t count);

/*
 * Discard a branch. Return TXN_DONE, even if it does not exist, or TXN_UNKNOWN with the reason in
 * err. A manual rollback returns TXN_HEURISTIC_HAZARD if it has discarded a branch whose commit may
 * have deleted files.
 */
enum txn_answer file_stage_rollback(const struct file_stage *s, struct err *err);

/*
 * Open DIR/.tpc, and check that no other user can write to it. Return a descriptor or a negative
 * errno, which is -ENOENT if it is missing and either may not or cannot be created.
 */
[[nodiscard]] int file_stage_open_lists(const char *dir, bool may_create, struct err *err);

/* Return 1 if the branch is prepared or partly committed, 0 if not, or a negative errno. */
[[nodiscard]] int file_stage_is_prepared(int lists_fd, const char *id);

typedef void file_stage_fn(void *arg, struct span id);

/*
 * Call fn with the ID of each prepared branch, and remove drafts that dead processes left. Return 0
 * or a negative errno. A missing directory has no branches.
 */
[[nodiscard]] int file_stage_list(const char *dir, file_stage_fn *fn, void *arg, struct err *err);

#endif
