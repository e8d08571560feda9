/*
 * Which files are on spinning disks. Such a disk gives two readers far less than one, since its
 * head moves between their files: so each has a lock for the one who reads.
 *
 * It is what the kernel calls rotational, less the disks of virtual machines, which say so of
 * themselves whatever is behind them. A volume is what its first member is. File systems without a
 * block device of their own (NFS, Btrfs, ZFS) are on none.
 */
#ifndef INTEGRITY_SCAN_DISKS_H
#define INTEGRITY_SCAN_DISKS_H

#include <pthread.h>
#include <sys/stat.h>

#define DISKS_DIRECTORY "/sys/dev/block"

struct disks;

/* folder describes devices as DISKS_DIRECTORY does; it is not copied. */
struct disks *disks_new(const char *directory);
void disks_free(struct disks *d); /* NULL is fine */

/*
 * The lock of the spinning disk with this file, the same for all its partitions; NULL where it is
 * on none, or d is NULL. For any thread.
 */
pthread_mutex_t *disks_lock_of(struct disks *d, const struct stat *st);

#endif
