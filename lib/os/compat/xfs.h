/*
 * The request that returns the UUID of an XFS volume to any user: version 4 of
 * ioctl_xfs_fsgeometry(2). The headers of Linux lack it, and FS_IOC_GETFSUUID needs Linux 6.9.
 */
#ifndef OS_COMPAT_XFS_H
#define OS_COMPAT_XFS_H

#include <stdint.h>
#include <sys/ioctl.h>

struct xfs_geometry {
	uint64_t unused_before[8];
	uint8_t uuid[16];
	uint64_t unused_after[4];
};

#define XFS_GET_GEOMETRY _IOR('X', 124, struct xfs_geometry)

#endif
