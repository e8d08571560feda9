/*
 * Lets the flushes of a host tell each other about the write errors of a file system. The kernel
 * reports such an error only to the first syncfs(2) that follows, which may be another run's.
 *
 * A descriptor that stays open during the run would reveal every error, but would make umount fail.
 * With one in a private mount, umount would succeed without writing the data or freeing the device.
 * The kernel has no counter of these errors that covers all types of file systems.
 *
 * Each user has a record of their own, and also believes root's count of errors. A record that
 * cannot be written is skipped. Devices are numbered as by flush_table_device.
 */
#ifndef PROCESS_FLUSH_FLUSH_ERRORS_H
#define PROCESS_FLUSH_FLUSH_ERRORS_H

#include <stdint.h>

/* Return a number that grows whenever a flush of the device finds an error. */
uint64_t flush_errors_count(uint64_t device);
void flush_errors_add(uint64_t device);

/* Return whether the device kept failing in this user's latest flush. */
bool flush_errors_is_dead(uint64_t device);
void flush_errors_set_dead(uint64_t device, bool is_dead);

#endif
