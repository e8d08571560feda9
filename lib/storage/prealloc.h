/*
 * Reserves disk blocks beyond the end of a file. The file can then still grow a little when the
 * disk is full, which a database needs in order to delete data.
 */
#ifndef STORAGE_PREALLOC_H
#define STORAGE_PREALLOC_H

#include <stdint.h>

#include "base/err.h"

/*
 * Replenish the file's spare blocks, and check that `bytes` can be written without exhausting them.
 * Return -ENOSPC if the disk is too full, and otherwise 0, even if the file does not exist or the
 * file system does not support reservations.
 */
[[nodiscard]] int prealloc_reserve(const char *path, uint64_t bytes, struct err *err);

/* Return whether the file's disk has proved to lack this many bytes for this process. */
bool prealloc_is_full(const char *path, uint64_t bytes);

/* Return the disk space of a file, with its spare blocks, or 0 after an error. */
uint64_t prealloc_allocated_bytes(const char *path);

/* Return by how much a file's length exceeds its disk space, or 0 after an error. */
uint64_t prealloc_hole_bytes(const char *path);

#endif
