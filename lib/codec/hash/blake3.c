/*
 * Computes BLAKE3 incrementally, or from parts that were hashed separately.
 *
 * BLAKE3 is a binary hash tree whose leaves are 1024-byte chunks. Complete chunks are hashed in
 * parallel in SIMD lanes.
 */
#include "codec/hash/blake3.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "codec/hash/lanes_kernel.h"

#define WORD uint32_t
#include "codec/hash/blake3_lanes.h"

#include "base/banned.h"

enum {
	BLOCK_BYTES = 64,
	BLAKE3_CHUNK_BYTES = 1024,
	BLAKE3_GROUP =
		BLAKE3_PART_BYTES_MIN / 1024, /* chunks per batch; a multiple of every lane count */
	SUBTREE_MAX = BLAKE3_PART_BYTES_MAX / 1024, /* in chunks */
	DEPTH_MAX = 54, /* 2^54 chunks are 2^64 bytes */
	SIMD_INPUTS_MIN = 3 /* fewer inputs are hashed one at a time */
};

/* A stack of the chaining values of subtrees that have no right sibling yet. */
struct blake3_tree {
	struct blake3_value stack[DEPTH_MAX + 1];
	unsigned depth;
	uint64_t chunks; /* number of chunks that the stack covers */
};

struct blake3 {
	const struct lanes_kernel *kernel;
	struct blake3_tree tree;
	size_t used; /* bytes in the buffer */
	char buffer[BLAKE3_GROUP * BLAKE3_CHUNK_BYTES];
};

/*
 * BLAKE3's compression function: return the chaining value that results from adding one block of
 * `size` bytes to `value`. v is the initial state of section 2.2 of the specification.
 */
static struct blake3_value mix(const uint32_t value[8], const uint32_t block[16], uint64_t counter,
			       uint32_t size, uint32_t flags)
{
	uint32_t v[16];
	struct blake3_value result;

	memcpy(v, value, 8 * sizeof(v[0]));
	memcpy(v + 8, blake3_start, 4 * sizeof(v[0]));
	v[12] = (uint32_t)counter;
	v[13] = (uint32_t)(counter >> 32);
	v[14] = size;
	v[15] = flags;
	blake3_mix(v, block);
	memcpy(result.words, v, sizeof(result.words));
	return result;
}

/*
 * Hash a chunk of at most 1024 bytes. root is BLAKE3_ROOT if it is the only chunk, and otherwise 0.
 */
static struct blake3_value hash_chunk(struct span chunk, uint64_t counter, uint32_t root)
{
	struct blake3_value value;
	uint32_t flags = BLAKE3_CHUNK_START, block[16];

	memcpy(value.words, blake3_start, sizeof(value.words));
	for (; chunk.len > BLOCK_BYTES; chunk = span_from(chunk, BLOCK_BYTES)) {
		memcpy(block, chunk.data, sizeof(block));
		value = mix(value.words, block, counter, BLOCK_BYTES, flags);
		flags = 0; /* only the first block has BLAKE3_CHUNK_START */
	}
	/* The last block, which may be full or empty, is padded with zeros. */
	memset(block, 0, sizeof(block));
	if (chunk.len > 0)
		memcpy(block, chunk.data, chunk.len);
	return mix(value.words, block, counter, (uint32_t)chunk.len,
		   flags | BLAKE3_CHUNK_END | root);
}

static struct blake3_value join(const struct blake3_value *left, const struct blake3_value *right,
				uint32_t root)
{
	uint32_t block[16];

	memcpy(block, left->words, sizeof(left->words));
	memcpy(block + 8, right->words, sizeof(right->words));
	return mix(blake3_start, block, 0, BLOCK_BYTES, BLAKE3_PARENT | root);
}

/* Push a subtree of `chunks` chunks (a power of two), and merge subtrees of equal size. */
static void push(struct blake3_tree *t, struct blake3_value value, uint64_t chunks)
{
	t->chunks += chunks;
	for (uint64_t trees = t->chunks / chunks; (trees & 1) == 0; trees >>= 1)
		value = join(&t->stack[--t->depth], &value, 0);
	t->stack[t->depth++] = value;
}

/*
 * Hash `count` consecutive inputs. The count is rounded up to a multiple of the lane count, so both
 * the inputs and `values` must have space for that many.
 */
static void hash_all(const struct lanes_kernel *kernel, struct blake3_texts texts, size_t count,
		     struct blake3_value *values)
{
	unsigned lanes = kernel->lanes;

	for (size_t i = 0; i < count; i += lanes) {
		kernel->blake3(&texts, values + i);
		texts.texts += texts.stride * lanes;
		texts.counter += texts.are_chunks ? lanes : 0;
	}
}

/*
 * Hash a subtree that does not include the final chunk. count is a power of two from BLAKE3_GROUP
 * to SUBTREE_MAX, and counter is the index of the first chunk.
 */
static struct blake3_value hash_subtree(const struct lanes_kernel *kernel, const char *chunks,
					size_t count, uint64_t counter)
{
	struct blake3_value values[SUBTREE_MAX];

	hash_all(kernel,
		 (struct blake3_texts){ .texts = chunks,
					.stride = BLAKE3_CHUNK_BYTES,
					.are_chunks = true,
					.counter = counter },
		 count, values);
	/* Each level hashes pairs of values into their parents, in place. Wide levels use SIMD. */
	for (; count / 2 >= SIMD_INPUTS_MIN; count /= 2)
		hash_all(kernel,
			 (struct blake3_texts){ .texts = (const char *)values,
						.stride = BLOCK_BYTES,
						.are_chunks = false,
						.counter = 0 },
			 count / 2, values);
	/* The top levels are too narrow for SIMD. */
	for (; count > 1; count /= 2)
		for (size_t i = 0; i < count / 2; i++)
			values[i] = join(&values[2 * i], &values[2 * i + 1], 0);
	return values[0];
}

static void push_group(struct blake3 *b, const char *chunks)
{
	push(&b->tree, hash_subtree(b->kernel, chunks, BLAKE3_GROUP, b->tree.chunks), BLAKE3_GROUP);
}

struct blake3_value blake3_part(struct span bytes, uint64_t offset)
{
	assert(bytes.len >= BLAKE3_PART_BYTES_MIN && bytes.len <= BLAKE3_PART_BYTES_MAX);
	assert((bytes.len & (bytes.len - 1)) == 0);
	assert(offset % bytes.len == 0);
	return hash_subtree(lanes_kernel(0), bytes.data, bytes.len / BLAKE3_CHUNK_BYTES,
			    offset / BLAKE3_CHUNK_BYTES);
}

void blake3_add_part(struct blake3 *b, struct blake3_value part, size_t size)
{
	assert(b->used == 0);
	push(&b->tree, part, size / BLAKE3_CHUNK_BYTES);
}

void blake3_add(struct blake3 *b, struct span bytes)
{
	/*
	 * The buffer holds one group of chunks. A group is hashed only once more input follows,
	 * because the last chunk of the message is left to blake3_end.
	 */
	while (bytes.len > 0) {
		size_t room = sizeof(b->buffer) - b->used;

		if (b->used == 0 && bytes.len > sizeof(b->buffer)) {
			push_group(b, bytes.data); /* a whole group, without copying */
			bytes = span_from(bytes, sizeof(b->buffer));
		} else if (room == 0) { /* the buffer is full */
			push_group(b, b->buffer);
			b->used = 0;
		} else {
			room = room < bytes.len ? room : bytes.len;
			memcpy(b->buffer + b->used, bytes.data, room);
			b->used += room;
			bytes = span_from(bytes, room);
		}
	}
}

void blake3_end(struct blake3 *b, uint8_t result[static BLAKE3_BYTES])
{
	/* The buffered chunks before the last one, which may be full, partial or empty. */
	size_t leading_chunks = b->used == 0 ? 0 : (b->used - 1) / BLAKE3_CHUNK_BYTES;
	struct span last_chunk = span_of(b->buffer + leading_chunks * BLAKE3_CHUNK_BYTES,
					 b->used - leading_chunks * BLAKE3_CHUNK_BYTES);
	struct blake3_value values[BLAKE3_GROUP], value;

	/* Add the leading chunks to the tree: hashed all at once with SIMD, or else one by one. */
	if (leading_chunks >= SIMD_INPUTS_MIN)
		hash_all(b->kernel,
			 (struct blake3_texts){ .texts = b->buffer,
						.stride = BLAKE3_CHUNK_BYTES,
						.are_chunks = true,
						.counter = b->tree.chunks },
			 leading_chunks, values);
	for (size_t i = 0; i < leading_chunks; i++)
		push(&b->tree,
		     leading_chunks >= SIMD_INPUTS_MIN
			     ? values[i]
			     : hash_chunk(span_of(b->buffer + i * BLAKE3_CHUNK_BYTES,
						  BLAKE3_CHUNK_BYTES),
					  b->tree.chunks, /* root */ 0),
		     /* chunks */ 1);
	/*
	 * Join the last chunk with the stacked subtrees, from right to left. The final step, which
	 * leaves the stack empty, yields the root.
	 */
	value = hash_chunk(last_chunk, b->tree.chunks, b->tree.depth == 0 ? BLAKE3_ROOT : 0u);
	while (b->tree.depth > 0) {
		b->tree.depth--;
		value = join(&b->tree.stack[b->tree.depth], &value,
			     b->tree.depth == 0 ? BLAKE3_ROOT : 0u);
	}
	memcpy(result, value.words, BLAKE3_BYTES);
	blake3_reset(b);
}

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "words are loaded as they lie in memory");

void blake3_reset(struct blake3 *b)
{
	b->tree.depth = 0;
	b->tree.chunks = 0;
	b->used = 0;
}

struct blake3 *blake3_new_with(const struct lanes_kernel *kernel)
{
	struct blake3 *b = mem_zalloc(1, sizeof(*b));

	b->kernel = kernel;
	return b;
}

struct blake3 *blake3_new(void)
{
	return blake3_new_with(lanes_kernel(0));
}

void blake3_free(struct blake3 *b)
{
	mem_free(b);
}
