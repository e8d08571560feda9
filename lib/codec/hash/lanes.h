/*
 * A template for the SIMD routines (kernels) that hash several messages at once, one in each lane
 * of a vector. It is compiled once for each instruction set. The including file defines:
 *
 *	LANES   the number of 32-bit words in a vector register: 4, 8 or 16
 *	KERNEL  the identifier of the struct lanes_kernel to generate
 *	NAME    the string for its name member
 */
#include <string.h>
#if LANES == 16
#include <immintrin.h>
#endif

#include "codec/accel/inline.h"
#include "codec/hash/lanes_kernel.h"

typedef uint32_t word __attribute__((vector_size(4 * LANES)));

/* Select elements of two vectors by index. GCC and clang have different builtins for this. */
#ifdef __clang__
#define CHOOSE(type, a, b, ...) __builtin_shufflevector(a, b, __VA_ARGS__)
#else
#define CHOOSE(type, a, b, ...) __builtin_shuffle(a, b, (type){ __VA_ARGS__ })
#endif

#define FOUR(f, j, s) f(j, s), f(j + 1, s), f(j + 2, s), f(j + 3, s)
#if LANES == 4
#define ALL(f, s) FOUR(f, 0, s)
#elif LANES == 8
#define ALL(f, s) FOUR(f, 0, s), FOUR(f, 4, s)
#else
#define ALL(f, s) FOUR(f, 0, s), FOUR(f, 4, s), FOUR(f, 8, s), FOUR(f, 12, s)
#endif

/*
 * Shuffle patterns that compile to one instruction. Each gives the source index of element j in two
 * concatenated vectors, and `half` is 0 or 1. WORDS_IN_TURN interleaves words within each 128-bit
 * part. SECOND_PARTS selects every second 128-bit part.
 */
#define WORDS_IN_TURN(j, half) ((j) / 4 * 4 + 2 * (half) + (j) % 4 / 2 + (j) % 2 * LANES)
#define SECOND_PARTS(j, half) ((j) / 4 * 8 + 4 * (half) + (j) % 4)

/* Replace each pair of rows that are `distance` apart with the two halves of their shuffle. */
#define MIX_ROWS(rows, distance, order) \
	_Pragma("GCC unroll 16") for (unsigned i = 0; i < LANES; i++) \
	{ \
		if ((i & (distance)) == 0) { \
			word a = (rows)[i], b = (rows)[i + (distance)]; \
\
			(rows)[i] = CHOOSE(word, a, b, ALL(order, 0)); \
			(rows)[i + (distance)] = CHOOSE(word, a, b, ALL(order, 1)); \
		} \
	}

/* Transpose a matrix of LANES by LANES words. */
INLINE void transpose(word rows[LANES])
{
	MIX_ROWS(rows, 2, WORDS_IN_TURN)
	MIX_ROWS(rows, 1, WORDS_IN_TURN)
#if LANES > 4
	MIX_ROWS(rows, 4, SECOND_PARTS)
#endif
#if LANES > 8
	MIX_ROWS(rows, 8, SECOND_PARTS)
#endif
}

#if LANES > 4
typedef uint8_t bytes __attribute__((vector_size(4 * LANES)));

/* Permute the bytes of each word in one instruction. The hex digits of `order` index the bytes. */
#define MOVED(j, order) \
	4 * (j) + ((order) >> 12), 4 * (j) + ((order) >> 8 & 3), 4 * (j) + ((order) >> 4 & 3), \
		4 * (j) + ((order) & 3)
#define MOVE_BYTES(x, order) ((word)CHOOSE(bytes, (bytes)(x), (bytes)(x), ALL(MOVED, order)))

INLINE word swap_bytes(word x)
{
	return MOVE_BYTES(x, 0x3210);
}
#else
INLINE word swap_bytes(word x)
{
	return ((x << 8 | x >> 24) & 0x00ff00ff) | ((x >> 8 | x << 24) & 0xff00ff00);
}
#endif

#if LANES == 8 /* AVX2 needs three instructions for a general rotation */
#define ROTATE_16(x) MOVE_BYTES(x, 0x2301)
#define ROTATE_8(x) MOVE_BYTES(x, 0x1230)
#endif

/* A vector type for unaligned loads. */
typedef word loose_word __attribute__((aligned(1), may_alias));

/* Load the block at offset `at` of each message, so that block[w] holds word w of every lane. */
INLINE void load_block(const char *const *texts, size_t at, word block[static 16])
{
#pragma GCC unroll 4
	for (unsigned part = 0; part < 16; part += LANES) {
#pragma GCC unroll 16
		for (unsigned i = 0; i < LANES; i++)
			block[part + i] =
				*(const loose_word *)(const void *)(texts[i] + at + 4 * part);
		transpose(block + part);
	}
	/* The hardware prefetcher cannot track this many streams. */
#pragma GCC unroll 16
	for (unsigned i = 0; i < LANES; i++)
		__builtin_prefetch(texts[i] + at + 2 * LANES_BLOCK_BYTES);
}

/*
 * Transpose and store `count` (4 or 8) vectors that are `step` apart, so that the words of each
 * lane are contiguous in `to`.
 */
INLINE void store_lanes(const word *words, unsigned step, unsigned count, void *to)
{
	const unsigned kept = count < LANES ? count : LANES;

#pragma GCC unroll 2
	for (unsigned part = 0; part < count; part += LANES) {
		word rows[LANES];

#pragma GCC unroll 16
		for (unsigned i = 0; i < LANES; i++)
			rows[i] = words[(part + i % kept) * step];
		transpose(rows);
#pragma GCC unroll 16
		for (unsigned i = 0; i < LANES; i++)
			memcpy((char *)to + 4 * (i * count + part), &rows[i], 4 * kept);
	}
}

#define WORD word
#include "codec/hash/blake3_lanes.h"

static void hash_blake3(const struct blake3_texts *t, struct blake3_value *results)
{
	word v[16], block[16], low = { 0 }, high = { 0 };
	const char *texts[LANES];

	for (unsigned i = 0; i < LANES; i++) {
		texts[i] = t->texts + t->stride * i;
		low[i] = (uint32_t)(t->counter + (t->are_chunks ? i : 0));
		high[i] = (uint32_t)((t->counter + (t->are_chunks ? i : 0)) >> 32);
	}
#pragma GCC unroll 8
	for (unsigned i = 0; i < 8; i++)
		v[i] = (word){ 0 } + blake3_start[i];
	for (size_t at = 0; at < t->stride; at += LANES_BLOCK_BYTES) {
		bool is_last = at + LANES_BLOCK_BYTES == t->stride;
		uint32_t flags = !t->are_chunks ? BLAKE3_PARENT
						: (at == 0 ? BLAKE3_CHUNK_START : 0u) |
							  (is_last ? BLAKE3_CHUNK_END : 0u);

		load_block(texts, at, block);
#pragma GCC unroll 4
		for (unsigned i = 0; i < 4; i++)
			v[8 + i] = (word){ 0 } + blake3_start[i];
		v[12] = low;
		v[13] = high;
		v[14] = (word){ 0 } + LANES_BLOCK_BYTES;
		v[15] = (word){ 0 } + flags;
		blake3_mix(v, block);
	}
	store_lanes(v, 1, 8, results);
}

#include "codec/hash/sha256_lanes.h"

#define ROWS add_sha256
#define BLOCK sha256_block
#define WORDS 8
#define REGISTERS 1
#define BIG_ENDIAN_WORDS true
#include "codec/hash/lanes_rows.h"

#include "codec/hash/sha1_lanes.h"

#define ROWS add_sha1
#define BLOCK sha1_block
#define WORDS 5
#define REGISTERS 1
#define BIG_ENDIAN_WORDS true
#include "codec/hash/lanes_rows.h"

/* Each MD5 step depends on the previous one. Interleaving two registers hides that latency. */
#define MD5_REGISTERS 2
#ifdef __x86_64__
#define MD5_SETTLE(x) __asm__("" : "+v"(x))
#else
#define MD5_SETTLE(x) (void)0
#endif
#include "codec/hash/md5_lanes.h"

#define ROWS add_md5
#define BLOCK md5_block
#define WORDS 4
#define REGISTERS MD5_REGISTERS
#define BIG_ENDIAN_WORDS false
#include "codec/hash/lanes_rows.h"

enum {
	MD5_LANES = LANES * MD5_REGISTERS
};

#if LANES == 16
/* Load and pad short keys. The masked load does not access memory past the end of a key. */
INLINE void load_keys(const struct span *keys, word block[static 16 * MD5_REGISTERS])
{
	static const uint8_t padding[2 * LANES_BLOCK_BYTES] = { [LANES_BLOCK_BYTES] = 0x80 };

#pragma GCC unroll 2
	for (unsigned r = 0; r < MD5_REGISTERS; r++, keys += LANES) {
		word rows[LANES];

#pragma GCC unroll 16
		for (unsigned i = 0; i < LANES; i++) {
			size_t len = keys[i].len;
			__m512i row = _mm512_loadu_si512(padding + LANES_BLOCK_BYTES - len);

			row = _mm512_mask_loadu_epi8(row, ((uint64_t)1 << len) - 1, keys[i].data);
			rows[i] = (word)_mm512_mask_set1_epi32(row, 1 << 14, (int)len * 8);
		}
		transpose(rows);
#pragma GCC unroll 16
		for (unsigned i = 0; i < LANES; i++)
			block[i * MD5_REGISTERS + r] = rows[i];
	}
}
#else
/* Store one padded key in a lane. The caller has zeroed the rows from `rows` on. */
static inline void load_key(uint32_t words[16][MD5_LANES], unsigned lane, struct span key,
			    unsigned rows)
{
	size_t whole = key.len / 4, left = key.len % 4;
	uint32_t last = 0;

	for (size_t i = 0; i < whole; i++)
		memcpy(&words[i][lane], key.data + 4 * i, 4);
	if (left > 0)
		memcpy(&last, key.data + 4 * whole, left);
	words[whole][lane] = last | (uint32_t)0x80 << (8 * left);
	for (size_t i = whole + 1; i < rows; i++)
		words[i][lane] = 0;
	words[14][lane] = (uint32_t)key.len * 8;
}

INLINE void load_keys(const struct span *keys, word block[static 16 * MD5_REGISTERS])
{
	uint32_t words[16][MD5_LANES];
	size_t longest = 0;
	unsigned rows;

	for (unsigned lane = 0; lane < MD5_LANES; lane++)
		longest = keys[lane].len > longest ? keys[lane].len : longest;
	rows = (unsigned)longest / 4 + 1;
	for (unsigned i = rows; i < 16; i++)
		memset(words[i], 0, sizeof(words[i]));
	for (unsigned lane = 0; lane < MD5_LANES; lane++)
		load_key(words, lane, keys[lane], rows);
	memcpy(block, words, sizeof(words));
}
#endif

static void hash_md5_short(const struct span *keys, struct md5 *results)
{
	static const uint32_t start[4] = { 0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476 };
	word block[16 * MD5_REGISTERS], state[4 * MD5_REGISTERS];

	load_keys(keys, block);
#pragma GCC unroll 8
	for (unsigned i = 0; i < 4 * MD5_REGISTERS; i++)
		state[i] = (word){ 0 } + start[i / MD5_REGISTERS];
	md5_block(state, block);
#pragma GCC unroll 2
	for (unsigned r = 0; r < MD5_REGISTERS; r++)
		store_lanes(state + r, MD5_REGISTERS, 4, results + r * LANES);
}

const struct lanes_kernel KERNEL = {
	.name = NAME,
	.lanes = LANES,
	.md5_lanes = MD5_LANES,
	.sha256 = add_sha256,
	.sha1 = add_sha1,
	.md5 = add_md5,
	.md5_short = hash_md5_short,
	.blake3 = hash_blake3,
};
