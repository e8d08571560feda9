/*
 * Opens DIR, the directory of a file:DIR participant, and its subdirectories in such a way that an
 * operation cannot be led outside DIR. This matters because other users may be able to write to
 * DIR.
 *
 * Functions that return int return a negative errno on failure.
 */
#ifndef TPC_COORD_PARTICIPANT_FILE_FILE_ROOT_H
#define TPC_COORD_PARTICIPANT_FILE_FILE_ROOT_H

#include "base/arena.h"
#include "base/err.h"
#include "collections/tree.h"

/* The subdirectory that lists the changes of each prepared branch. */
#define FILE_ROOT_LISTS ".tpc"

/* The participant's directory, open for the duration of one operation. */
struct file_root {
	const char *path;
	int fd, lists_fd; /* of DIR and DIR/.tpc */
	const char *parent; /* the subdirectory that was opened last, relative to DIR; or NULL */
	int parent_fd;
	/* If set, planted directories are refused, except these (with a trailing slash). */
	const struct tree *accepted;
	struct arena arena;
};

/*
 * Open DIR, whose path must outlive the root. If DIR/.tpc cannot be opened, lists_fd is a negative
 * errno. Call file_root_close after a failure too.
 */
int file_root_open(struct file_root *root, const char *path, struct err *err);
void file_root_close(struct file_root *root);

/* Check that DIR/.tpc is open and that no other user can forge a list in it. */
int file_root_check_lists(const struct file_root *root, struct err *err);

/* Open DIR and check DIR/.tpc. Return -ENOENT if that is missing, and is not created. */
int file_root_open_trusted(struct file_root *root, const char *path, bool may_create,
			   struct err *err);

/* Open a directory below DIR. Return a descriptor that the root owns until the next call. */
int file_root_open_parent(struct file_root *root, struct span parent, struct err *err);

/*
 * Check that dir_fd is the directory whose identity (identity.h) a prepare has recorded, and not a
 * copy. Return 0, or -ESTALE with the remedies in err.
 */
[[nodiscard]] int file_root_check_original(int dir_fd, struct span identity, struct err *err);

#endif
