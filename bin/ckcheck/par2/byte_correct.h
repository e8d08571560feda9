/*
 * Corrects a PAR2 slice in which exactly one byte is wrong, using only the slice's checksums. A
 * flipped bit therefore needs no recovery block.
 */
#ifndef CKCHECK_PAR2_BYTE_CORRECT_H
#define CKCHECK_PAR2_BYTE_CORRECT_H

#include <stdint.h>

#include "codec/manifest/par2.h"
#include "bin/ckcheck/scan/subtree.h"

struct damaged_slice {
	const char *path;
	const struct subtree *tree;
	uint64_t offset; /* of the slice in the file */
	uint64_t length; /* bytes that belong to the file; the rest is padding */
	uint64_t slice_size;
	const struct par2_slice *expected;
};

struct byte_correction {
	uint32_t at; /* offset in the slice */
	uint8_t value; /* the correct byte */
};

/*
 * Search for one byte whose replacement gives the slice its expected CRC-32 and MD5. Return false
 * if there is none, or if the slice cannot be read.
 */
bool byte_correct_find(const struct damaged_slice *slice, struct byte_correction *out);

/* Apply a correction to `bytes`, which holds `size` bytes of the slice from offset `at`. */
void byte_correct_apply(const struct byte_correction *c, uint64_t at, char *bytes, size_t size);

#endif
