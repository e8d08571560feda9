/*
 * Opening and reading what is to be hashed, and whether it changed meanwhile.
 */
#ifndef INTEGRITY_SCAN_HASH_SOURCE_H
#define INTEGRITY_SCAN_HASH_SOURCE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include "base/err.h"

struct hash_job;

enum hash_cache_mode {
	HASH_CACHED,
	HASH_FROM_DISK, /* past the page cache, which may have what the disk has not */
	HASH_NO_CACHE /* leave nothing in the page cache that was not there */
};

/* Prepares a file for this way of reading; an error, with its text, where it has no such way. */
int hash_source_begin(int fd, enum hash_cache_mode reading, const struct stat *st, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Reads size bytes, fewer only at the end of the file. `to` is aligned to 4096 bytes and has room
 * for a multiple of them; so is offset.
 */
int64_t hash_source_read(int fd, enum hash_cache_mode reading, char *to, size_t size,
			 uint64_t offset) __attribute__((warn_unused_result));

/* Whether it is standard input. */
bool hash_source_is_stdin(const struct hash_job *job);

/* Has the kernel read the start of a regular file into its cache, and does not wait for that. */
void hash_source_prefetch(const struct hash_job *job);

/*
 * Opens it as its kind needs. What a manifest names is looked at first: to open a device can
 * have effects, and to open a pipe can block. Close it with hash_source_close.
 */
int hash_source_open(struct hash_job *job) __attribute__((warn_unused_result));
void hash_source_close(int fd);

/* The same for what was just seen to be a regular file; a negative errno has no text. */
int hash_source_open_regular(const struct hash_job *job) __attribute__((warn_unused_result));

/* How much this thread has had read from disks; 0 where the kernel does not count it. */
uint64_t hash_source_disk_bytes(void);

/* Notes in the job which file is read. */
void hash_source_set_identity(struct hash_job *job, const struct stat *st);

/* 0 where such a thing may be read: a pipe that a manifest names could block for ever. */
int hash_source_check(struct hash_job *job, const struct stat *st)
	__attribute__((warn_unused_result));

/* Whether a file is another one than before, or was not read to its end. */
bool hash_source_has_changed(const struct stat *before, const struct stat *after, uint64_t size);

#endif
