/*
 * File descriptors: the only home of open, read, write, fsync and close. EINTR, short reads and
 * short writes end here. Everything returns 0 or a count, or a negative errno.
 */
#ifndef OS_FD_H
#define OS_FD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/uio.h>

#include "base/span.h"

/*
 * Makes sure that descriptors 0 to 2 exist, so that no file that is opened later gets one of these
 * numbers and the answer is not written into it. One that was closed stays as useless as it was:
 * reading or writing it is an error.
 */
int fd_guard_standard(void);

/*
 * open(2) with O_CLOEXEC. Even with O_NONBLOCK it waits for a regular file that a file server holds
 * a lease of; the kernel ends that after 45 s by default.
 */
int fd_open(const char *path, int flags, unsigned mode) __attribute__((warn_unused_result));

/* Like fd_open, but a relative path starts at the directory dir_fd. */
int fd_open_at(int dir_fd, const char *path, int flags, unsigned mode)
	__attribute__((warn_unused_result));

/* fstat(2), but faster: glibc 2.36 calls fstatat, which has the kernel look up an empty path. */
int fd_stat(int fd, struct stat *st) __attribute__((warn_unused_result));

/* Whether the file at path is the one that is open here, and not another one since. */
bool fd_is_at(int fd, const char *path);

/*
 * Up to size bytes; 0 is the end. Standard input is waited for also where another process that
 * shares it made it non-blocking; other non-blocking descriptors give -EAGAIN.
 */
int64_t fd_read(int fd, void *bytes, size_t size) __attribute__((warn_unused_result));

/* Reads until size bytes are there or the input ends; returns how many. */
int64_t fd_read_full(int fd, void *bytes, size_t size) __attribute__((warn_unused_result));

/* All of it, or an error. Waits for a slow reader, also where the descriptor is non-blocking. */
int fd_write(int fd, struct span bytes) __attribute__((warn_unused_result));

/* What a non-blocking descriptor takes now: a number of bytes, 0 where there is no room. */
int64_t fd_write_some(int fd, struct span bytes) __attribute__((warn_unused_result));

/*
 * fsync(2). A failure is final: the kernel may have dropped the pages, so never retry and believe.
 */
int fd_sync(int fd) __attribute__((warn_unused_result));

/* The same for the bytes alone: times and other metadata may wait (fdatasync). */
int fd_sync_data(int fd) __attribute__((warn_unused_result));

/*
 * Has a part of a large file written out and waits for it, so that no sync, of this file or of
 * another, stands behind all of it. Promises nothing; but a failure told here is told only once.
 */
int fd_write_out(int fd, uint64_t offset, uint64_t size) __attribute__((warn_unused_result));

/* Reads at an offset until size bytes are there or the file ends; returns how many. */
int64_t fd_read_at(int fd, void *bytes, size_t size, uint64_t offset)
	__attribute__((warn_unused_result));

/* One read of at most size bytes at an offset, for O_DIRECT, which ends where the file does. */
int64_t fd_read_some_at(int fd, void *bytes, size_t size, uint64_t offset)
	__attribute__((warn_unused_result));

/*
 * What the page cache has of it now, from the offset on: a number of bytes. -EOPNOTSUPP where the
 * file system cannot say.
 */
int64_t fd_read_cached_at(int fd, void *bytes, size_t size, uint64_t offset)
	__attribute__((warn_unused_result));

/* All of it at an offset, or an error; the file's own position stays. */
int fd_write_at(int fd, struct span bytes, uint64_t offset) __attribute__((warn_unused_result));

/* The same of many pieces, one behind the other; uses the pieces up. */
int fd_write_pieces_at(int fd, struct iovec *pieces, size_t count, uint64_t offset)
	__attribute__((warn_unused_result));

/* -ESTALE where its file was removed: what is written there is lost with the last descriptor. */
int fd_check_name(int fd) __attribute__((warn_unused_result));

/* Closes; never retried. -1 is fine and does nothing. */
int fd_close(int fd);

/*
 * Keeps a descriptor of the caller from the commands that this process starts: 0 to 2 are theirs,
 * so of these it is a copy. Gives back the number to use.
 */
int fd_keep_private(int fd) __attribute__((warn_unused_result));

/* Closes all from 3 on but these: what a process that stays has from its parent. */
void fd_close_others(const int *kept, size_t count);

/* Test hook: the count-th write or sync from here on (1 is the next) fails with ENOSPC; 0: none. */
void fd_test_fail_after(uint64_t count);

#endif
