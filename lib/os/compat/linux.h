/*
 * Defines the interfaces of later kernels that the headers of glibc 2.28 and Linux 4.18 lack.
 * Callers must handle a kernel without them. The numbers are the same on x86-64 and arm64.
 */
#ifndef OS_COMPAT_LINUX_H
#define OS_COMPAT_LINUX_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#ifndef SYS_pidfd_open
#define SYS_pidfd_open 434
#endif
#if !__GLIBC_PREREQ(2, 34)
#define close_range(first, last, flags) ((int)syscall(436, first, last, flags))
#endif
#ifndef CLOSE_RANGE_CLOEXEC
#define CLOSE_RANGE_CLOEXEC (1U << 2)
#endif
#ifndef SO_NETNS_COOKIE
#define SO_NETNS_COOKIE 71
#endif
#ifndef STATX_MNT_ID
#define STATX_MNT_ID 0x1000U
#define STATX_ATTR_MOUNT_ROOT 0x2000
#endif

/* Return stx_mnt_id, which follows stx_dev_minor and has no name in older headers. */
static inline uint64_t statx_mount_id(const struct statx *stx)
{
	uint64_t id;

	memcpy(&id, (const char *)stx + offsetof(struct statx, stx_dev_minor) + 4, sizeof(id));
	return id;
}

#endif
