/*
 * Reserves disk blocks beyond the end of a file. The file can then still grow a little when the
 * disk is full, which a database needs in order to delete data.
 *
 * A local: store (storage/rows.h) must copy its WAL into the database before it can free any space.
 * Its invariant is that the WAL's spare blocks can pay for that copy on a full disk, so the growth
 * that awaits a checkpoint must stay below PREALLOC_SPARE_BYTES. These rules maintain it:
 *
 * - A checkpoint follows each commit that makes the WAL long. It is delayed only while the database
 *   would need few new blocks, for its end and for its holes together.
 * - A small write is refused once the spare blocks cannot be replenished. It counts twice, because
 *   it takes spare blocks in the WAL, and then blocks in the database.
 * - A larger write, or a write to a WAL whose checkpoint is overdue, needs free space on the disk.
 *   Only prealloc_is_full judges that.
 *
 * The space of the last rule is not reserved. If another program takes it before the checkpoint, as
 * while a reader holds that up, the store can shrink only after some other file has been deleted.
 */
#ifndef STORAGE_PREALLOC_H
#define STORAGE_PREALLOC_H

#include <stdint.h>

#include "base/err.h"

constexpr uint64_t PREALLOC_SPARE_BYTES = 512 << 10; /* enough for about 100 small transactions */
constexpr uint64_t PREALLOC_SMALL_WRITE_BYTES = 128 << 10;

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
