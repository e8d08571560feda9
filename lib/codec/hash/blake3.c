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
	WORTH_A_KERNEL = 3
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
	size_t used; /* bytes buffered in rest */
	char rest[BLAKE3_GROUP * BLAKE3_CHUNK_BYTES];
};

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
		flags = 0;
	}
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

	hash_all(kernel, (struct blake3_texts){ chunks, BLAKE3_CHUNK_BYTES, true, counter }, count,
		 values);
	for (; count / 2 >= WORTH_A_KERNEL; count /= 2)
		hash_all(kernel,
			 (struct blake3_texts){ (const char *)values, BLOCK_BYTES, false, 0 },
			 count / 2, values);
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
	while (bytes.len > 0) {
		size_t part = sizeof(b->rest) - b->used;

		if (b->used == 0 && bytes.len > sizeof(b->rest)) {
			push_group(b, bytes.data);
			bytes = span_from(bytes, sizeof(b->rest));
		} else if (part == 0) {
			push_group(b, b->rest);
			b->used = 0;
		} else {
			part = part < bytes.len ? part : bytes.len;
			memcpy(b->rest + b->used, bytes.data, part);
			b->used += part;
			bytes = span_from(bytes, part);
		}
	}
}

void blake3_end(struct blake3 *b, uint8_t result[static BLAKE3_BYTES])
{
	size_t whole = b->used == 0 ? 0 : (b->used - 1) / BLAKE3_CHUNK_BYTES;
	struct span last =
		span_of(b->rest + whole * BLAKE3_CHUNK_BYTES, b->used - whole * BLAKE3_CHUNK_BYTES);
	struct blake3_value values[BLAKE3_GROUP], value;

	if (whole >= WORTH_A_KERNEL)
		hash_all(b->kernel,
			 (struct blake3_texts){ b->rest, BLAKE3_CHUNK_BYTES, true, b->tree.chunks },
			 whole, values);
	for (size_t i = 0; i < whole; i++)
		push(&b->tree,
		     whole >= WORTH_A_KERNEL ? values[i]
					     : hash_chunk(span_of(b->rest + i * BLAKE3_CHUNK_BYTES,
								  BLAKE3_CHUNK_BYTES),
							  b->tree.chunks, 0),
		     1);
	value = hash_chunk(last, b->tree.chunks, b->tree.depth == 0 ? BLAKE3_ROOT : 0u);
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
