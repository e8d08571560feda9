/*
 * A template for the MD5 compression function (RFC 1321). It is compiled either for scalars or for
 * SIMD vectors, which hash a separate message in each lane (element). The including file defines:
 *
 *	WORD           a GCC vector of 32-bit words, or uint32_t
 *	MD5_REGISTERS  the number of WORDs to interleave
 *	MD5_SETTLE     a barrier that keeps the compiler from deferring additions to its argument
 */
#include <stdint.h>

#include "codec/accel/inline.h"

/* RFC 1321 3.4: floor(2^32 * abs(sin(i + 1))). */
static const uint32_t md5_sines[64] = {
	0xd76aa478, 0xe8c7b756, 0x242070db, 0xc1bdceee, 0xf57c0faf, 0x4787c62a, 0xa8304613,
	0xfd469501, 0x698098d8, 0x8b44f7af, 0xffff5bb1, 0x895cd7be, 0x6b901122, 0xfd987193,
	0xa679438e, 0x49b40821, 0xf61e2562, 0xc040b340, 0x265e5a51, 0xe9b6c7aa, 0xd62f105d,
	0x02441453, 0xd8a1e681, 0xe7d3fbc8, 0x21e1cde6, 0xc33707d6, 0xf4d50d87, 0x455a14ed,
	0xa9e3e905, 0xfcefa3f8, 0x676f02d9, 0x8d2a4c8a, 0xfffa3942, 0x8771f681, 0x6d9d6122,
	0xfde5380c, 0xa4beea44, 0x4bdecfa9, 0xf6bb4b60, 0xbebfbc70, 0x289b7ec6, 0xeaa127fa,
	0xd4ef3085, 0x04881d05, 0xd9d4d039, 0xe6db99e5, 0x1fa27cf8, 0xc4ac5665, 0xf4292244,
	0x432aff97, 0xab9423a7, 0xfc93a039, 0x655b59c3, 0x8f0ccc92, 0xffeff47d, 0x85845dd1,
	0x6fa87e4f, 0xfe2ce6e0, 0xa3014314, 0x4e0811a1, 0xf7537e82, 0xbd3af235, 0x2ad7d2bb,
	0xeb86d391,
};

/*
 * These are macros because WORD depends on the including file and shift counts must be constant.
 * Each step depends on the b of the previous step, so the terms that do not involve b are added
 * first.
 */
#define MD5_EACH _Pragma("GCC unroll 2") for (unsigned r = 0; r < MD5_REGISTERS; r++)
#define MD5_STEP(f, a, b, c, d, w, shift, i) \
	MD5_EACH \
	{ \
		a[r] += block[(w) % 16 * MD5_REGISTERS + r] + sines[i]; \
		MD5_SETTLE(a[r]); \
		a[r] += f(b[r], c[r], d[r]); \
		a[r] = (a[r] << (shift) | a[r] >> (32 - (shift))) + b[r]; \
	}
#define MD5_F(b, c, d) ((d) ^ ((b) & ((c) ^ (d))))
#define MD5_G(b, c, d) ((c) ^ ((d) & ((b) ^ (c))))
#define MD5_H(b, c, d) ((b) ^ (c) ^ (d))
#define MD5_I(b, c, d) ((c) ^ ((b) | ~(d)))

/* Compress a block into state. Word w of register r is at index w * MD5_REGISTERS + r. */
INLINE void md5_block(WORD *state, const WORD *block)
{
	WORD a[MD5_REGISTERS], b[MD5_REGISTERS], c[MD5_REGISTERS], d[MD5_REGISTERS];
	const uint32_t *sines = md5_sines;

	MD5_EACH
	{
		a[r] = state[r];
		b[r] = state[MD5_REGISTERS + r];
		c[r] = state[2 * MD5_REGISTERS + r];
		d[r] = state[3 * MD5_REGISTERS + r];
	}
	if (sizeof(WORD) > 4) /* vectors load constants faster from memory than as immediates */
		__asm__ volatile("" : "+r"(sines));

#pragma GCC unroll 16
	for (unsigned i = 0; i < 16; i += 4) {
		MD5_STEP(MD5_F, a, b, c, d, i, 7, i)
		MD5_STEP(MD5_F, d, a, b, c, i + 1, 12, i + 1)
		MD5_STEP(MD5_F, c, d, a, b, i + 2, 17, i + 2)
		MD5_STEP(MD5_F, b, c, d, a, i + 3, 22, i + 3)
	}
#pragma GCC unroll 16
	for (unsigned i = 16; i < 32; i += 4) {
		MD5_STEP(MD5_G, a, b, c, d, 5 * i + 1, 5, i)
		MD5_STEP(MD5_G, d, a, b, c, 5 * i + 6, 9, i + 1)
		MD5_STEP(MD5_G, c, d, a, b, 5 * i + 11, 14, i + 2)
		MD5_STEP(MD5_G, b, c, d, a, 5 * i + 16, 20, i + 3)
	}
#pragma GCC unroll 16
	for (unsigned i = 32; i < 48; i += 4) {
		MD5_STEP(MD5_H, a, b, c, d, 3 * i + 5, 4, i)
		MD5_STEP(MD5_H, d, a, b, c, 3 * i + 8, 11, i + 1)
		MD5_STEP(MD5_H, c, d, a, b, 3 * i + 11, 16, i + 2)
		MD5_STEP(MD5_H, b, c, d, a, 3 * i + 14, 23, i + 3)
	}
#pragma GCC unroll 16
	for (unsigned i = 48; i < 64; i += 4) {
		MD5_STEP(MD5_I, a, b, c, d, 7 * i, 6, i)
		MD5_STEP(MD5_I, d, a, b, c, 7 * i + 7, 10, i + 1)
		MD5_STEP(MD5_I, c, d, a, b, 7 * i + 14, 15, i + 2)
		MD5_STEP(MD5_I, b, c, d, a, 7 * i + 21, 21, i + 3)
	}
	MD5_EACH
	{
		state[r] += a[r];
		state[MD5_REGISTERS + r] += b[r];
		state[2 * MD5_REGISTERS + r] += c[r];
		state[3 * MD5_REGISTERS + r] += d[r];
	}
}

#undef MD5_EACH
#undef MD5_STEP
#undef MD5_F
#undef MD5_G
#undef MD5_H
#undef MD5_I
