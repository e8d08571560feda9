/*
 * The VPCLMULQDQ kernel of codec/crc/crc.
 */
#ifndef CODEC_CRC_CRC_FOLD_H
#define CODEC_CRC_CRC_FOLD_H

#include <stddef.h>
#include <stdint.h>

enum {
	CRC_FOLD_BYTES = 128 /* bytes per step */
};

/*
 * Folding constants. To move a 128-bit value n bits later in the input, its two halves are
 * multiplied by x^(n + 32) and x^(n - 32) modulo the polynomial. The constants are bit-reflected
 * and shifted left by one.
 */
struct crc_factors {
	uint64_t far[2]; /* for a distance of one step */
	uint64_t near[2]; /* for a distance of 128 bits */
};

/*
 * Fold `size` bytes, which continue the CRC `sum`, into 16 bytes. Processing those 16 bytes from a
 * zero register yields the same register as processing the input. size must be a nonzero multiple
 * of CRC_FOLD_BYTES, and cpu_has(CPU_VPCLMUL) must be true.
 */
void crc_fold(const struct crc_factors *f, uint32_t sum, const char *bytes, size_t size,
	      char result[static 16]);

#endif
