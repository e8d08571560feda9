/*
 * Makes many new files durable at once, for `ckcheck fetch` and `scrub --from`. The whole batch
 * takes two rounds of syncs: one for the data, and one for the names. A file gets its name only
 * after its data is durable. Unlike file_replace_commit (os/fs/file.h), this never replaces an
 * existing file.
 */
#ifndef CKCHECK_REPAIR_FILE_BATCH_H
#define CKCHECK_REPAIR_FILE_BATCH_H

#include <stddef.h>

#include "os/fs/file.h"

struct file_batch_item {
	const struct file_replace *file; /* completely written; the caller releases it */
	int error; /* result: 0 if its data and name are durable, or a negative errno */
};

/* Raise the limit on descriptors, and return how many files a batch may keep open, at least 1. */
size_t file_batch_reserve(void);

/* Return whether a file can be part of a batch. That requires a file system with O_TMPFILE. */
bool file_batch_accepts(const struct file_replace *file);

/*
 * Start a private file in the directory of an accepted one, which is faster than
 * file_replace_open_at. Only file_batch_commit can commit it. Return 0 or a negative errno, and
 * call file_replace_release in either case.
 */
[[nodiscard]] int file_batch_open_beside(struct file_replace *f, const struct file_replace *sibling,
					 const char *name, struct err *err);

/* Return whether to sync `count` files on the file system of fd all at once. */
bool file_batch_prefers_syncfs(int fd, size_t count);

/* Sync the whole file system of fd. Return 0 or a negative errno. */
[[nodiscard]] int file_batch_syncfs(int fd);

/*
 * Commit files that are all on one file system, and set each item's error. It is -EEXIST if the
 * name is taken. After another error, the name is either absent or leads to the complete file.
 */
void file_batch_commit(struct file_batch_item *items, size_t count);

#endif
