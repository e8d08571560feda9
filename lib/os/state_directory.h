/*
 * Verifies that no other user can change a directory in which a process keeps its state.
 *
 * A user who can change that state could choose the commands that the process runs, or redirect
 * its writes. Root and the effective user are trusted. Once a directory has passed the check, only
 * they can change it, so its files can be opened by path.
 */
#ifndef OS_STATE_DIRECTORY_H
#define OS_STATE_DIRECTORY_H

#include "base/err.h"

enum state_directory_links {
	STATE_DIRECTORY_REFUSE_LINKS,
	STATE_DIRECTORY_ALLOW_LINKS /* those of trusted users; their targets are not checked */
};

/*
 * Check that the directory and everything in it belong to trusted users, and that no other user can
 * write to them. If the caller is root, also check that no other user can replace a component of
 * path. Return 0, -EACCES with a hint in err, or another negative errno such as -ENOENT.
 */
int state_directory_check(const char *path, enum state_directory_links links, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Check only that no other user can replace a component of path, or write to the last one unless it
 * is sticky. The path may name a file. The results are as above.
 */
int state_directory_check_path(const char *path, struct err *err)
	__attribute__((warn_unused_result));

#endif
