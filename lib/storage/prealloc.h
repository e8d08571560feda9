/*
 * Reserves disk blocks behind the end of a file for later writes. So a file can still grow a little
 * on a full disk, which is needed to delete something.
 */
#ifndef STORAGE_PREALLOC_H
#define STORAGE_PREALLOC_H

#include <stdint.h>

#include "base/err.h"

/*
 * Whether the file can take so many bytes and still have its spare blocks, which it gets here.
 * -ENOSPC where the disk does not give them; 0 where there is no such file, or the file system
 * knows nothing of this.
 */
int prealloc_reserve(const char *path, uint64_t bytes, struct err *err)
	__attribute__((warn_unused_result));

#endif
