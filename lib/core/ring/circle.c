/*
 * Builds and searches the lookup table of a hash ring, which maps a hash to its arc of the circle
 * and to the nodes of that arc.
 *
 * The top bits of a hash select a bucket, which stores the next 16 bits of the end of each of its
 * arcs. A lookup falls back to binary search if these 16 bits equal those of the hash, or if the
 * bucket had no room for all its arcs.
 */
#include "core/ring/circle.h"

#ifdef __SSE2__
#include <emmintrin.h>
#endif

#include "base/assert.h"
#include "base/mem.h"
#include "base/splitmix.h"

#include "base/banned.h"

enum {
	PROBES = 21, /* gives a peak-to-mean load of about 1.1 with many nodes */
	BUCKET_BITS_MIN = 4,
	BUCKET_MEAN = 8, /* maximum mean number of arcs per bucket, so that few overflow */
	AHEAD = 24, /* prefetch distance; about as many loads as a CPU keeps in flight */
	END_BITS = 16
};

static_assert(sizeof(struct circle_bucket) == 64, "a bucket is a line of the cache");
static_assert(LIMIT_RING_NODES <= 1 << 16, "a bucket has 16 bits for an owner");

/* Store the nodes of the first point: the first c->width distinct active nodes on the circle. */
static void find_first_owners(const struct circle *c, const struct point *points,
			      const bool *takes_keys, uint32_t *nodes)
{
	uint32_t found = 0;

	for (size_t i = 0; i < c->count && found < c->width; i++)
		if (takes_keys[points[i].node] && !ring_is_among(nodes, found, points[i].node))
			nodes[found++] = points[i].node;
	assert(found == c->width);
}

/*
 * Derive a point's nodes from those of the next point, by moving `node` to the front if it is
 * active.
 */
static void find_owners(const struct circle *c, uint32_t node, bool takes_keys,
			const uint32_t *next, uint32_t *nodes)
{
	uint32_t found = 0;

	if (takes_keys)
		nodes[found++] = node;
	for (uint32_t i = 0; found < c->width; i++)
		if (next[i] != node || !takes_keys)
			nodes[found++] = next[i];
}

/* Return the 16 bits of hash that follow the bucket index. */
static uint16_t end_bits(const struct circle *c, uint64_t hash)
{
	return (uint16_t)(hash >> (c->shift - END_BITS));
}

/*
 * Build the index of buckets from the sorted arcs. Each bucket lists the arcs that end within its
 * range of hashes, as far as they fit.
 */
static void fill_buckets(struct circle *c)
{
	size_t last_bucket = (size_t)(UINT64_MAX >> c->shift), arc = 0;

	for (size_t b = 0; b <= last_bucket; b++) {
		struct circle_bucket *bucket = &c->buckets[b];

		bucket->first = (uint32_t)arc;
		for (unsigned i = 0; i < CIRCLE_BUCKET_ARCS; i++) {
			/* Unused entries name the next arc, which covers the rest of the range. */
			bool ends_in_bucket = arc < c->count && c->ends[arc] >> c->shift == b;

			bucket->ends[i] = ends_in_bucket ? end_bits(c, c->ends[arc]) : UINT16_MAX;
			bucket->owners[i] = (uint16_t)c->owners[arc * c->width];
			if (ends_in_bucket)
				arc++;
		}
		/* Skip the arcs that did not fit. A lookup finds them by binary search. */
		while (arc < c->count && c->ends[arc] >> c->shift == b)
			arc++;
	}
	/* This sentinel bounds the binary search in the last bucket. */
	c->buckets[last_bucket + 1].first = (uint32_t)c->count;
}

void circle_init(struct circle *c, const struct point *points, size_t count, const bool *takes_keys,
		 uint32_t width)
{
	unsigned bucket_bits = BUCKET_BITS_MIN;

	/* Use enough buckets that each has at most BUCKET_MEAN arcs on average. */
	while (((size_t)BUCKET_MEAN << bucket_bits) < count)
		bucket_bits++;
	*c = (struct circle){
		.count = count,
		.ends = mem_alloc_table(count + 1, sizeof(c->ends[0])),
		.owners = mem_alloc_table((count + 1) * width, sizeof(c->owners[0])),
		.width = width,
		.buckets = mem_alloc_table(((size_t)1 << bucket_bits) + 1, sizeof(c->buckets[0])),
		.shift = 64 - bucket_bits,
	};
	/* One extra arc covers the hashes above the last point, and wraps around to the first. */
	c->ends[count] = UINT64_MAX;
	find_first_owners(c, points, takes_keys, &c->owners[count * width]);
	/* Go backwards, because the nodes of an arc are derived from those of the next arc. */
	for (size_t p = count; p-- > 0;) {
		uint32_t *owners = &c->owners[p * width];
		const uint32_t *next_owners = owners + width;
		uint32_t node = points[p].node;

		c->ends[p] = points[p].at;
		find_owners(c, node, takes_keys[node], next_owners, owners);
	}
	fill_buckets(c);
}

/*
 * Return the index of the first entry that is at least end, or CIRCLE_BUCKET_ARCS if there is none.
 */
static unsigned find_end(const struct circle_bucket *bucket, uint16_t end)
{
#ifdef __SSE2__
	__m128i wanted = _mm_set1_epi16((short)end), zero = _mm_setzero_si128();
	/*
	 * Load the 15 ends. The 16th lane holds an owner rather than an end, which is harmless
	 * because its bit is always set below.
	 */
	__m128i low = _mm_load_si128((const void *)bucket->ends);
	__m128i high = _mm_load_si128((const void *)(bucket->ends + 8));
	/* A saturating subtraction yields 0 exactly where the entry is at least end. */
	__m128i in_low = _mm_cmpeq_epi16(_mm_subs_epu16(wanted, low), zero);
	__m128i in_high = _mm_cmpeq_epi16(_mm_subs_epu16(wanted, high), zero);
	/* Bit i is set if entry i matches, so the lowest set bit is the result. */
	unsigned found = (unsigned)_mm_movemask_epi8(_mm_packs_epi16(in_low, in_high));

	return (unsigned)__builtin_ctz(found | 1 << CIRCLE_BUCKET_ARCS);
#else
	unsigned i = 0;

	while (i < CIRCLE_BUCKET_ARCS && bucket->ends[i] < end)
		i++;
	return i;
#endif
}

/*
 * Return the index of the hash's arc in its bucket, or CIRCLE_BUCKET_ARCS if 16 bits cannot
 * determine it.
 */
static unsigned find_in_bucket(const struct circle *c, const struct circle_bucket *bucket,
			       uint64_t hash)
{
	uint16_t end = end_bits(c, hash);
	unsigned i = find_end(bucket, end);

	if (i < CIRCLE_BUCKET_ARCS && bucket->ends[i] == end)
		return CIRCLE_BUCKET_ARCS; /* only the lower bits can break this tie */
	return i;
}

/* Find the hash's arc by comparing all 64 bits with the arcs of its bucket. */
static size_t find_by_bisection(const struct circle *c, uint64_t hash)
{
	const struct circle_bucket *bucket = &c->buckets[hash >> c->shift];
	size_t low = bucket[0].first, high = bucket[1].first;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (c->ends[middle] < hash)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

size_t circle_search(const struct circle *c, uint64_t hash)
{
	const struct circle_bucket *bucket = &c->buckets[hash >> c->shift];
	unsigned place = find_in_bucket(c, bucket, hash);

	return place == CIRCLE_BUCKET_ARCS ? find_by_bisection(c, hash) : bucket->first + place;
}

void circle_owners(const struct circle *c, const uint64_t *hashes, size_t count, uint32_t *nodes)
{
	for (size_t i = 0; i < count && i < AHEAD; i++)
		__builtin_prefetch(&c->buckets[hashes[i] >> c->shift]);
	for (size_t i = 0; i < count; i++) {
		const struct circle_bucket *bucket = &c->buckets[hashes[i] >> c->shift];
		unsigned place = find_in_bucket(c, bucket, hashes[i]);

		if (i + AHEAD < count)
			__builtin_prefetch(&c->buckets[hashes[i + AHEAD] >> c->shift]);
		nodes[i] = place == CIRCLE_BUCKET_ARCS ? c->owners[find_by_bisection(c, hashes[i])]
						       : bucket->owners[place];
	}
}

uint32_t circle_probe(const struct circle *c, uint64_t hash, const uint32_t *nodes, uint32_t found)
{
	uint64_t least_distance = UINT64_MAX;
	uint32_t nearest_owner = 0;

	for (unsigned i = 0; i < PROBES; i++) {
		uint64_t probe = splitmix_next(&hash), distance;
		size_t arc = circle_find(c, probe);

		/* Skip excluded owners. Arc c->count has no point, and wraps around to arc 0. */
		while (arc == c->count || ring_is_among(nodes, found, c->owners[arc]))
			arc = arc == c->count ? 0 : arc + 1;
		distance = c->ends[arc] - probe;
		if (distance <= least_distance) {
			least_distance = distance;
			nearest_owner = c->owners[arc];
		}
	}
	return nearest_owner;
}

void circle_init_equal(struct circle *c, unsigned bits, uint32_t *owners, uint32_t width)
{
	*c = (struct circle){ .count = ((size_t)1 << bits) - 1,
			      .owners = owners,
			      .width = width,
			      .shift = 64 - bits };
}

void circle_release(struct circle *c)
{
	mem_free(c->ends);
	mem_free(c->owners);
	mem_free(c->buckets);
	*c = (struct circle){ .count = 0 };
}
