/*
 * Implements `tpc-coord file-hook`, the receiving side of a remote-file: participant. It prepares,
 * commits and rolls back the changes that a coordinator on another host makes to one directory.
 *
 * Each call is a separate process, and calls can arrive late, twice or out of order. The processes
 * therefore coordinate through these files in DIR/.tpc/.calls, where ID identifies this
 * directory's part of a transaction (the branch):
 *
 *	ID		locked for the duration of a call
 *	ID+identity	a symbolic link whose target is the identity (identity.h) of the directory
 *			in which the branch was prepared; a copy of DIR does not match it
 *	ID+aborted	a rollback has arrived, so a prepare stops or is refused
 *	ID+committed	the commit has begun; if the list of prepared changes is gone,
 *			the commit has also finished
 *	ID+mixed	the commit found that some staged changes were missing, or a rollback has
 *			discarded the rest of a commit that had begun
 *
 * These files are deleted once they are 30 days old and the retention period of the transaction is
 * over. All functions block.
 */
#ifndef TPC_COORD_PARTICIPANT_FILE_FILE_HOOK_H
#define TPC_COORD_PARTICIPANT_FILE_FILE_HOOK_H

#include <stddef.h>

#include "base/err.h"
#include "base/span.h"
#include "core/txn/file_changes.h"
#include "core/txn/txn.h"

struct file_hook {
	const char *dir;
	const char *id; /* must satisfy branch_id_read */
	const char *const *validators; /* at most FILE_VALIDATORS_MAX */
	size_t validator_count;
	const char *const *unchecked; /* at most FILE_UNCHECKED_MAX patterns */
	size_t unchecked_count;
	const char *const *allowed; /* restricted options that the caller may use, as NAME=VALUE */
	size_t allowed_count;
};

/*
 * Prepare the changes in an untrusted bundle (core/txn/file_bundle.h). Return TXN_DONE,
 * TXN_READ_ONLY, or TXN_REFUSED with the reason in err. TXN_UNKNOWN is a failure after which the
 * changes of an earlier call are still prepared, so that a rollback is needed.
 */
enum txn_answer file_hook_prepare(const struct file_hook *hook, struct span bundle,
				  struct err *err);

/*
 * Commit or roll back the branch. Return TXN_DONE, or with the reason in err either a heuristic
 * outcome or TXN_UNKNOWN, after which the caller should retry.
 */
enum txn_answer file_hook_commit(const struct file_hook *hook, struct err *err);
enum txn_answer file_hook_rollback(const struct file_hook *hook, struct err *err);

#endif
