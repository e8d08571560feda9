/*
 * Renames a file over an existing file, in a way that also works on an SMB share. There, a plain
 * rename(2) deletes the target and fails if the target is open.
 */
#ifndef OS_FS_FILE_RENAME_H
#define OS_FS_FILE_RENAME_H

/*
 * Rename `from` over `to` within a directory. Return 0 or a negative errno.
 *
 * On SMB, this is not atomic: `to` is briefly missing, and a crash leaves its old version as
 * .holdfast-old-*.tmp, which may be the only copy. After an error, the old version is back in
 * place, or a warning has named it. If FUSE hides the share, an error may delete `to`, although
 * stat(2) shows it until it is closed.
 */
[[nodiscard]] int file_rename_over(int dir_fd, const char *from, const char *to);

/*
 * Like file_rename_over, but return -EEXIST if `to` exists. If the file system or a seccomp filter
 * rejects RENAME_NOREPLACE, as NFS does, `to` is replaced after all.
 */
[[nodiscard]] int file_rename_new(int dir_fd, const char *from, const char *to);

#endif
