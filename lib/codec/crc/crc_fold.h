/*
 * The part of codec/crc/crc that needs a processor with VPCLMULQDQ.
 */
#ifndef CODEC_CRC_CRC_FOLD_H
#define CODEC_CRC_CRC_FOLD_H

#include <stddef.h>
#include <stdint.h>

enum {
	CRC_FOLD_BYTES = 128 /* a step */
};

/*
 * By these two 64-bit halves are multiplied to stand for the same further behind: x^(n + 32) and
 * x^(n - 32) modulo the polynomial, reflected and one bit further up, for n bits.
 */
struct crc_factors {
	uint64_t far[2]; /* a step */
	uint64_t near[2]; /* 128 bits */
};

/*
 * 16 bytes that have the same register behind them, begun with 0, as `size` bytes behind `sum`.
 * size is a multiple of CRC_FOLD_BYTES, and not 0.
 */
void crc_fold(const struct crc_factors *f, uint32_t sum, const char *bytes, size_t size,
	      char result[static 16]);

#endif
