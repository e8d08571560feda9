/*
 * Provides one mutex per rotational disk, so that only one thread reads from it at a time.
 * Concurrent readers make the head seek between files, which sharply reduces throughput.
 *
 * A disk counts as rotational if the kernel reports it so, except for virtual disks, which claim to
 * be rotational regardless of their backing store. A logical volume is classified by its first
 * member. File systems without their own block device (NFS, Btrfs, ZFS) get no mutex.
 */
#ifndef CKCHECK_SCAN_DISKS_H
#define CKCHECK_SCAN_DISKS_H

#include <pthread.h>
#include <sys/stat.h>

#define DISKS_DIRECTORY "/sys/dev/block"

struct disks;

/* Create an empty table. `directory` is normally DISKS_DIRECTORY, and must outlive the table. */
struct disks *disks_new(const char *directory);
void disks_free(struct disks *d); /* accepts NULL */

/*
 * Return the mutex of the rotational disk that holds this file; all partitions of a disk share one.
 * Return NULL if the file is not on such a disk, if it is neither a regular file nor a block
 * device, or if `d` is NULL. The mutex is not locked, and belongs to `d`. This function is
 * thread-safe.
 */
pthread_mutex_t *disks_lock_of(struct disks *d, const struct stat *st);

#endif
