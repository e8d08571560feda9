/*
 * Tells which mount a file is on, whether that mount is local or an SMB share, and whether a
 * directory entry is itself a mount point. Even a regular file can be a mount point, as when a
 * container runtime mounts a single file into a container.
 */
#ifndef OS_FS_MOUNT_POINT_H
#define OS_FS_MOUNT_POINT_H

#include <stdint.h>

/* Get the ID that /proc/self/mountinfo has for the mount of fd. Return false if it is unknown. */
bool mount_point_id(int fd, uint64_t *id_out);

/*
 * Return whether the entry `name` of a directory is a mount point. A link is not followed, and an
 * entry that cannot be opened is not a mount point.
 */
bool mount_point_is_at(int dir_fd, const char *name);

/* Return whether fd is on a type of file system that is known to serve only this host. */
bool mount_point_is_local(int fd);

/* Return whether fd is on an SMB share, where locks can be lost and renames are not atomic. */
bool mount_point_is_smb(int fd);

#endif
