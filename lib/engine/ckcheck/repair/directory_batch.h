/*
 * Creates directories for fetched or restored files, and makes many new directories durable with a
 * single sync.
 *
 * The caller must not report a file in a new directory as durable until directory_batch_sync has
 * succeeded.
 */
#ifndef ENGINE_CKCHECK_REPAIR_DIRECTORY_BATCH_H
#define ENGINE_CKCHECK_REPAIR_DIRECTORY_BATCH_H

#include <sys/stat.h>

#include "engine/ckcheck/scan/subtree.h"

struct directory_batch;

struct directory_batch *directory_batch_new(void);
void directory_batch_free(struct directory_batch *b); /* accepts NULL; does not sync */

/*
 * Create a directory, and return as subtree_make_directory does, or the error of a sync. If `b` is
 * NULL, the name is made durable at once. Thread-safe.
 */
int directory_batch_create(struct directory_batch *b, const struct subtree *tree, const char *path,
			   mode_t mode) __attribute__((warn_unused_result));

/*
 * Make the names of all directories durable, while no thread creates one. Return 0 or a negative
 * errno. Do not retry after an error.
 */
int directory_batch_sync(struct directory_batch *b) __attribute__((warn_unused_result));

#endif
