/*
 * An unnamed temporary file that stays in memory while it is small. Most commands print little, and
 * a file on a disk costs more to create than such output costs to handle.
 */
#ifndef OS_FS_SPILL_FILE_H
#define OS_FS_SPILL_FILE_H

#include <stddef.h>

static constexpr size_t SPILL_FILE_MEMORY_BYTES = 1 << 16;

/* Create an empty file. Return its descriptor, or a negative errno. */
[[nodiscard]] int spill_file_open(void);

/*
 * Prepare for appending `size` bytes to fd. If they make a file of spill_file_open outgrow
 * SPILL_FILE_MEMORY_BYTES, replace it with a copy in TMPDIR under the same descriptor. Leave other
 * files alone. Return 0, or a negative errno if the copy fails, and the file stays in memory.
 */
[[nodiscard]] int spill_file_prepare(int fd, size_t size);

#endif
