/*
 * A batch hashes keys that fit in one block in SIMD lanes, and longer keys with scalar code. Short
 * keys are gathered across long ones, so that one long key does not slow down its neighbors.
 */
#include "codec/hash/md5.h"

#include <string.h>

#include "base/assert.h"
#include "codec/hash/hash_block.h"
#include "codec/hash/lanes_kernel.h"

#define WORD uint32_t
#define MD5_REGISTERS 1
#define MD5_SETTLE(x) __asm__("" : "+r"(x))
#include "codec/hash/md5_lanes.h"

#include "base/banned.h"

/* The initial state (RFC 1321, section 3.3). C cannot initialize an array from another array. */
#define MD5_START { 0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476 }

enum {
	WORTH_A_KERNEL = 4
};

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "words are loaded as they lie in memory");

void md5_add_blocks(uint32_t state[static 4], const uint8_t *blocks, size_t count)
{
	for (; count > 0; count--, blocks += HASH_BLOCK_BYTES) {
		uint32_t words[16];

		memcpy(words, blocks, sizeof(words));
		md5_block(state, words);
	}
}

struct md5 md5(struct span bytes)
{
	struct md5 result = { .words = MD5_START };
	size_t whole = bytes.len / HASH_BLOCK_BYTES;
	struct span rest = span_from(bytes, whole * HASH_BLOCK_BYTES);
	uint8_t last[2 * HASH_BLOCK_BYTES];
	size_t last_count = hash_block_last(rest, bytes.len, false, last);

	if (whole > 0)
		md5_add_blocks(result.words, (const uint8_t *)bytes.data, whole);
	md5_add_blocks(result.words, last, last_count);
	return result;
}

/* Short keys collected for the next kernel call. */
struct gathered {
	struct span keys[LANES_MAX];
	size_t indexes[LANES_MAX];
	unsigned count;
};

static void hash_gathered(const struct lanes_kernel *kernel, struct gathered *g,
			  struct md5 *results)
{
	struct md5 lanes[LANES_MAX];

	if (g->count < WORTH_A_KERNEL) {
		for (unsigned i = 0; i < g->count; i++)
			results[g->indexes[i]] = md5(g->keys[i]);
	} else {
		for (unsigned i = g->count; i < kernel->md5_lanes; i++)
			g->keys[i] = span_of("", 0);
		kernel->md5_short(g->keys, lanes);
		for (unsigned i = 0; i < g->count; i++)
			results[g->indexes[i]] = lanes[i];
	}
	g->count = 0;
}

static bool are_short(const struct span *keys, size_t count)
{
	size_t i = 0;

	while (i < count && keys[i].len <= MD5_SHORT_BYTES)
		i++;
	return i == count;
}

void md5_batch_with(const struct lanes_kernel *kernel, const struct span *keys, size_t count,
		    struct md5 *results)
{
	const size_t lanes = kernel->md5_lanes;
	struct gathered g;
	size_t i = 0;

	assert(lanes <= LANES_MAX);
	for (; count - i >= lanes && are_short(keys + i, lanes); i += lanes)
		kernel->md5_short(keys + i, results + i);
	for (g.count = 0; i < count; i++) {
		if (keys[i].len > MD5_SHORT_BYTES) {
			results[i] = md5(keys[i]);
			continue;
		}
		g.keys[g.count] = keys[i];
		g.indexes[g.count++] = i;
		if (g.count == kernel->md5_lanes)
			hash_gathered(kernel, &g, results);
	}
	hash_gathered(kernel, &g, results);
}

void md5_rows_begin(struct md5 states[static MD5_ROWS])
{
	for (unsigned i = 0; i < MD5_ROWS; i++)
		states[i] = (struct md5){ .words = MD5_START };
}

void md5_rows_add(struct md5 states[static MD5_ROWS], const char *const *rows, size_t size)
{
	const struct lanes_kernel *kernel = lanes_kernel(0);
	struct lanes_state lanes[MD5_ROWS];

	assert(size % HASH_BLOCK_BYTES == 0);
	for (unsigned i = 0; i < MD5_ROWS; i++)
		memcpy(lanes[i].words, states[i].words, sizeof(states[i].words));
	for (unsigned i = 0; i < MD5_ROWS; i += kernel->md5_lanes)
		kernel->md5(lanes + i, rows + i, size / HASH_BLOCK_BYTES);
	for (unsigned i = 0; i < MD5_ROWS; i++)
		memcpy(states[i].words, lanes[i].words, sizeof(states[i].words));
}

void md5_rows_end(struct md5 states[static MD5_ROWS], const char *const *rows, size_t size,
		  uint64_t size_all)
{
	uint8_t last[MD5_ROWS][2 * HASH_BLOCK_BYTES];
	const char *last_rows[MD5_ROWS];
	size_t left = size % HASH_BLOCK_BYTES, count = 0;

	md5_rows_add(states, rows, size - left);
	for (unsigned i = 0; i < MD5_ROWS; i++) {
		count = hash_block_last(span_of(rows[i] + size - left, left), size_all, false,
					last[i]);
		last_rows[i] = (const char *)last[i];
	}
	md5_rows_add(states, last_rows, count * HASH_BLOCK_BYTES);
}

void md5_batch(const struct span *keys, size_t count, struct md5 *results)
{
	md5_batch_with(lanes_kernel(0), keys, count, results);
}
