/*
 * Runs a validator, a user's command that must approve the changes of a file: participant before
 * they are committed. The validator runs in a "view": a private copy of the participant's directory
 * to which the staged changes have been applied.
 *
 * The view shares no file with the directory, so a command that writes to it changes neither live
 * nor staged files. Symbolic links that lead into the directory are redirected into the view. If
 * this process may create a mount namespace, the command also finds the view at the directory's own
 * path, so that absolute paths refer to the new files. file_evidence.h checks that the command
 * did use the view.
 */
#ifndef TPC_COORD_PARTICIPANT_FILE_FILE_VALIDATE_H
#define TPC_COORD_PARTICIPANT_FILE_FILE_VALIDATE_H

#include "base/err.h"
#include "bin/tpc-coord/participant/file/file_copy.h"
#include "bin/tpc-coord/participant/file/file_evidence.h"

struct file_view {
	const char *dir; /* the absolute path of the directory, without symbolic links */
	int dir_fd;
	const struct file_cancel *cancel;
	struct file_evidence *evidence; /* shared by the views of one prepare */
	int fd; /* private: the top of the copy */
};

/*
 * Copy the directory into the new private directory `name` in parent_fd. The caller sets the public
 * fields first. Devices, pipes, sockets and names that begin with ".tpc" are omitted, and an
 * unreadable entry becomes an empty one with mode 000. Return 0 or a negative errno. In both cases
 * the caller calls file_view_close and removes `name`.
 */
[[nodiscard]] int file_view_create(struct file_view *view, int parent_fd, const char *name,
				   struct err *err);

/*
 * Replace `path` in the view with a copy of the entry `from` in from_fd, or delete it if `from` is
 * NULL. Return 0 or a negative errno.
 */
[[nodiscard]] int file_view_replace(const struct file_view *view, const char *path, int from_fd,
				    const char *from, struct err *err);

/* Close the descriptor of the view. */
void file_view_close(struct file_view *view);

/*
 * Run a validator in the view, and wait until it exits or is canceled. If it fails, return a
 * negative errno with the end of its output in err. Otherwise return 0, or an error of
 * file_evidence_watch or file_evidence_check_validator.
 */
[[nodiscard]] int file_validate(const struct file_view *view, const char *command,
				bool hides_credentials, struct err *err);

#endif
