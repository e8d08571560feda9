/*
 * Reads the little-endian integers of third-party file formats.
 */
#ifndef CODEC_LITTLE_ENDIAN_H
#define CODEC_LITTLE_ENDIAN_H

#include <stdint.h>

/* Return the unsigned integer in the `size` bytes (at most eight) that start at `at`. */
static inline uint64_t little_endian_read(const char *at, unsigned size)
{
	uint64_t value = 0;

	while (size-- > 0)
		value = value << 8 | (uint8_t)at[size];
	return value;
}

#endif
