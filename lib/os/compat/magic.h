/*
 * The values of f_type in statfs(2), including that of ZFS, which is not part of Linux.
 */
#ifndef OS_COMPAT_MAGIC_H
#define OS_COMPAT_MAGIC_H

#include <linux/magic.h>

#define ZFS_SUPER_MAGIC 0x2fc12fc1

#ifndef CIFS_SUPER_MAGIC /* before Linux 5.17 */
#define CIFS_SUPER_MAGIC 0xff534d42
#define SMB2_SUPER_MAGIC 0xfe534d42
#endif

#ifndef FUSE_SUPER_MAGIC /* before Linux 5.17 */
#define FUSE_SUPER_MAGIC 0x65735546
#endif

#endif
