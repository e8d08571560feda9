/*
 * The new content of a file, copied beside it.
 */
#ifndef TPC_COORD_FILE_COPY_H
#define TPC_COORD_FILE_COPY_H

#include <stdatomic.h>

#include "base/err.h"

/*
 * Makes `copy` of `source`, synced, with owner and mode for the place of `target`. Blocks; gives up
 * with -ECANCELED once *is_stopped is set, which may be NULL. The caller removes what it leaves.
 */
int file_copy(const char *source, const char *copy, const char *target,
	      const atomic_bool *is_stopped, struct err *err) __attribute__((warn_unused_result));

#endif
