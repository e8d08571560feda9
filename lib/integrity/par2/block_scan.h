/*
 * Slices at any place of a file: behind inserted bytes, or in a file that has another name. The
 * window's CRC-32 is carried on byte by byte; where it is that of a slice, the MD5 decides.
 */
#ifndef INTEGRITY_PAR2_BLOCK_SCAN_H
#define INTEGRITY_PAR2_BLOCK_SCAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cli/progress.h"
#include "codec/manifest/par2.h"

struct block_scan;

/* Looks for slices of this size; the slices stay the caller's. */
struct block_scan *block_scan_new(uint64_t slice_size, struct progress *progress);
void block_scan_free(struct block_scan *s); /* NULL is fine */
void block_scan_add(struct block_scan *s, const struct par2_slice *slice, size_t number);

/* A slice was found; it is not looked for again. */
typedef void block_scan_found_fn(void *context, size_t number, uint64_t offset);

/*
 * Finds slices that start in path from `from` to `end` - 1; behind the end of the file are zeros.
 * 0 or a negative errno.
 */
int block_scan_file(struct block_scan *s, const char *path, uint64_t from, uint64_t end,
		    block_scan_found_fn *found, void *context) __attribute__((warn_unused_result));

#endif
