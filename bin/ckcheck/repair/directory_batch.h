/*
 * Makes the paths of the directories that receive fetched or restored files durable, many of them
 * with a single sync.
 *
 * The caller must not report a file in such a directory as durable until directory_batch_sync has
 * succeeded.
 */
#ifndef CKCHECK_REPAIR_DIRECTORY_BATCH_H
#define CKCHECK_REPAIR_DIRECTORY_BATCH_H

struct directory_batch;

struct directory_batch *directory_batch_new(void);
void directory_batch_free(struct directory_batch *b); /* accepts NULL; does not sync */

/*
 * Add a directory that is open for reading, even if it existed: a killed run may have created it.
 * If `b` is NULL, its path is made durable at once. Return 0 or a negative errno. Thread-safe.
 */
[[nodiscard]] int directory_batch_add(struct directory_batch *b, int fd);

/*
 * Make the path of a directory durable at once, but not its contents. This syncs the parent of each
 * directory on the path, unless `b` has done so before. dir_fd may have O_PATH. Return 0 or a
 * negative errno. Thread-safe.
 */
[[nodiscard]] int directory_batch_sync_path(struct directory_batch *b, int dir_fd);

/*
 * Make the paths of all directories durable, while no thread adds one. Return 0 or a negative
 * errno. Do not retry after an error.
 */
[[nodiscard]] int directory_batch_sync(struct directory_batch *b);

#endif
