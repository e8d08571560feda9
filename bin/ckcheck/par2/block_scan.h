/*
 * Searches a file for PAR2 slices at arbitrary offsets, such as after inserted bytes or in a
 * renamed file. A rolling CRC-32 slides over the file one byte at a time, and each CRC match is
 * confirmed with MD5.
 */
#ifndef CKCHECK_PAR2_BLOCK_SCAN_H
#define CKCHECK_PAR2_BLOCK_SCAN_H

#include <stddef.h>
#include <stdint.h>

#include "cli/progress.h"
#include "codec/manifest/par2.h"
#include "bin/ckcheck/scan/subtree.h"

struct block_scan;

/* Create a scanner for slices of slice_size bytes. `progress` may be NULL. */
struct block_scan *block_scan_new(uint64_t slice_size, const struct subtree *tree,
				  struct progress *progress);
void block_scan_free(struct block_scan *s); /* accepts NULL */

/* Add a slice to search for; it must outlive the scanner. `number` is passed to the callback. */
void block_scan_add(struct block_scan *s, const struct par2_slice *slice, size_t number);

/* Called when a slice is found at `offset`. That slice is not searched for again. */
typedef void block_scan_found_fn(void *context, size_t number, uint64_t offset);

/*
 * Search `path` for slices that start at offsets in [from, end). The file is treated as padded with
 * zeros. After a match, the search resumes at the end of that slice, so a slice that overlaps it is
 * missed. Return 0 or a negative errno.
 */
[[nodiscard]] int block_scan_file(struct block_scan *s, const char *path, uint64_t from,
				  uint64_t end, block_scan_found_fn *found, void *context);

#endif
