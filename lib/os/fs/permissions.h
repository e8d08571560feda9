/*
 * Reads and sets the owner, group, mode and POSIX access ACL of files. The main use is to give a
 * new file the permissions of the old file that it replaces.
 *
 * Set-user-ID, set-group-ID and sticky bits are never copied. Neither are file capabilities.
 */
#ifndef OS_FS_PERMISSIONS_H
#define OS_FS_PERMISSIONS_H

#include <sys/stat.h>

#include "base/err.h"

/*
 * Return whether the file `st` may have been planted: the directory is sticky, and the file belongs
 * neither to the caller nor to the directory's owner (the rule of fs.protected_regular).
 */
bool permissions_is_planted(int dir_fd, const struct stat *st);

/* Return whether the open file has an access ACL, or may have one that cannot be read. */
bool permissions_has_acl(int fd);

/* Like permissions_has_acl, for the file at a trusted path. It is not opened. */
bool permissions_path_has_acl(const char *path);

/* Remove the access ACL of an open file, if it has one. Return 0 or a negative errno. */
[[nodiscard]] int permissions_remove_acl(int fd);

/*
 * Return the plain mode of an open file whose mode is `mode`: the widest one that, without an ACL,
 * gives no user more access than the file does. If the ACL cannot be read, only the owner keeps
 * access. Use this for every mode that is passed on without its ACL.
 */
mode_t permissions_plain_mode(int fd, mode_t mode);

/*
 * Return the permission bits that open(2) would withhold from a new file in a directory: those that
 * its default ACL denies, or the umask `mask` if it has none. Use this when a private file gets its
 * final mode. dir_fd must not be an O_PATH descriptor. If the ACL cannot be read, only the owner
 * gets access.
 */
mode_t permissions_creation_mask(int dir_fd, mode_t mask);

/*
 * Give the private file `fd` the ACL of the trusted path `model`, or else `mode` and no ACL. The
 * model is not opened, because closing it would release its locks. Return 0 or a negative errno.
 */
int permissions_copy_mode(int fd, const char *model, mode_t mode);

/*
 * Set the mode of a new file that was created with mode 0600. A refusal is no error if the mount
 * has ignored that mode too, as FAT and SMB do. Return 0 or a negative errno.
 */
[[nodiscard]] int permissions_set_mode(int fd, mode_t mode);

/*
 * Like fchown(2), but return 0 or a negative errno. If the file already has that owner and group,
 * no call is made, because a seccomp filter may kill the process for it.
 */
int permissions_set_owner(int fd, uid_t uid, gid_t gid);

/* Give a file that owner and group, or else only the group. Return whether it has the group. */
bool permissions_try_owner(int fd, uid_t uid, gid_t gid);

/* Reduce the group bits of a mode to those that all other users have too. */
mode_t permissions_limit_group(mode_t mode);

/*
 * Give the new file `fd` the permissions of the regular file `name` in dir_fd, which is described
 * by `old`. If the caller cannot assign the old owner, the file stays the caller's. If the caller
 * cannot assign the old group, the new group gets no more access than other users. Return 0 or a
 * negative errno:
 *
 * -EACCES  the old file may have been planted, or it has an ACL and allow_acl is false
 * -EAGAIN  `name` no longer has the owner, group and mode of `old`
 */
[[nodiscard]] int permissions_inherit(int fd, int dir_fd, const char *name, const struct stat *old,
				      bool allow_acl, struct err *err);

/*
 * Check the result of permissions_inherit. Return 0, or -EPERM in either of these cases:
 *
 * - `fd` does not have the group of `old`, although that group has rights that other users lack.
 * - `fd` does not have the owner of `old`, and that user certainly cannot read it. This is never
 *   certain for root or for a file with an ACL. The check may wait for the user database.
 */
[[nodiscard]] int permissions_check_access(int fd, int dir_fd, const char *name,
					   const struct stat *old, struct err *err);

/*
 * Copy the user.* attributes and the SELinux label of the same file to `fd`, whose mode must still
 * allow writing. Copy as many as possible. Return 0, or set err and return a negative errno if any
 * attribute other than an ACL (system.*) is left behind.
 */
[[nodiscard]] int permissions_copy_attributes(int fd, int dir_fd, const char *name,
					      const struct stat *old, struct err *err);

#endif
