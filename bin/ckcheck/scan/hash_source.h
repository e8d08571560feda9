/*
 * Low-level input for hashing: opens files safely, reads them with or without the page cache, and
 * detects concurrent changes.
 */
#ifndef CKCHECK_SCAN_HASH_SOURCE_H
#define CKCHECK_SCAN_HASH_SOURCE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include "base/err.h"

struct hash_job;

enum hash_cache_mode {
	HASH_CACHED, /* read through the page cache */
	HASH_FROM_DISK, /* bypass the page cache, which may differ from the disk */
	HASH_NO_CACHE, /* evict what the read adds to the page cache (best effort) */
	/*
	 * Write the file back and evict it, and then read through the page cache. Unlike
	 * HASH_FROM_DISK, this keeps readahead and works on every file system, but is best effort.
	 */
	HASH_EVICT_FIRST
};

/* Return whether files are read through the page cache, with readahead. */
static inline bool hash_cache_mode_is_buffered(enum hash_cache_mode reading)
{
	return reading == HASH_CACHED || reading == HASH_EVICT_FIRST;
}

/* Drop a regular file from the page cache, which may differ from the disk. Errors are ignored. */
void hash_source_evict(int fd);

/* With HASH_EVICT_FIRST, evict the job's regular file `fd`, unless that has been done. */
void hash_source_evict_once(struct hash_job *job, int fd, enum hash_cache_mode reading);

/*
 * Prepare fd, whose status is st, for the given cache mode. Return 0, or -EOPNOTSUPP if the mode is
 * HASH_FROM_DISK and fd is standard input, is not on a disk or does not support direct I/O.
 */
[[nodiscard]] int hash_source_begin(int fd, enum hash_cache_mode reading, const struct stat *st,
				    struct err *err);

/*
 * Read `size` bytes, or fewer only at end of file. Return the count or a negative errno. `to` and
 * `offset` must be aligned to 4096 bytes, and `to` must have room for `size` rounded up to that.
 */
[[nodiscard]] int64_t hash_source_read(int fd, enum hash_cache_mode reading, char *to, size_t size,
				       uint64_t offset);

/* Return whether the job reads standard input. */
bool hash_source_is_stdin(const struct hash_job *job);

/* Ask the kernel to read the start of a regular file into the page cache, without waiting. */
void hash_source_prefetch(struct hash_job *job, enum hash_cache_mode reading);

/*
 * Open the job's file with the flags that its source requires. Return a descriptor, or a negative
 * errno with job->err set. The type of a HASH_LISTED file is checked first, because opening a
 * device can have side effects and opening a FIFO can block.
 */
[[nodiscard]] int hash_source_open(struct hash_job *job);

/* Close a descriptor from hash_source_open. Standard input stays open. */
void hash_source_close(int fd);

/* Like hash_source_open, but open only a regular file, store its status, and leave job->err. */
[[nodiscard]] int hash_source_open_regular(const struct hash_job *job, struct stat *st);

/* What a thread has done so far. A count is 0 if the kernel does not keep it. */
struct hash_usage {
	uint64_t disk_bytes; /* read from a disk */
	uint64_t waits; /* the number of times that it has blocked */
};

struct hash_usage hash_source_usage(void);

/* Set job->algs for a file of this size, if job->chooses_digest is set. */
void hash_source_choose_digest(struct hash_job *job, const struct stat *st);

/* Record the file's device, inode and access in the job, and has_writer if that is requested. */
void hash_source_set_identity(struct hash_job *job, int fd, const struct stat *st);

/*
 * Return 0 if the job may read a file of this type, or else -EINVAL with job->err set. For example,
 * a FIFO that is listed in a manifest is rejected because it could block forever.
 */
[[nodiscard]] int hash_source_check(struct hash_job *job, const struct stat *st);

/*
 * Return whether a regular file was replaced or modified between the two stat calls, or whether
 * `size`, the number of bytes read, differs from its length. Always false for other file types.
 */
bool hash_source_has_changed(const struct stat *before, const struct stat *after, uint64_t size);

#endif
