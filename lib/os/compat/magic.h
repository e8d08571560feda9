/*
 * The values of f_type in statfs(2), including that of ZFS, which is not part of Linux.
 */
#ifndef OS_COMPAT_MAGIC_H
#define OS_COMPAT_MAGIC_H

#include <linux/magic.h>

#define ZFS_SUPER_MAGIC 0x2fc12fc1

#endif
