/*
 * Multiplies arrays of 16-bit words by constants in GF(2^16), for PAR2, using AVX2 and the
 * Toom-Cook method that gf16_toom.h describes.
 *
 * On x86-64 the Makefile compiles every *_avx2.c for that instruction set. Call this code only if
 * the processor supports it.
 *
 * The arrays are processed in short pieces (steps). The method evaluates each input at seven
 * points. The innermost loops work on one point at a time, so that the values of all inputs at that
 * point stay in the L1 cache while every output uses them.
 */
#include "core/erasure/gf16.h"

#ifdef __AVX2__

#include <immintrin.h>
#include <string.h>

#include "base/assert.h"
#include "core/erasure/gf16_toom.h"

typedef __m256i vector;

enum {
	STEP = 512, /* bytes of a region per step */
	VECTORS = STEP / 2 / sizeof(vector), /* registers that hold one byte per word of a step */
	CACHE_LINE = 64
};

/* The values at one point of the words of a step: in the low nibbles, or in both for a pair. */
struct plane {
	vector v[VECTORS];
};

struct workspace {
	struct gf16_toom tables;
	struct gf16_toom_factors factors;
	/* The extra planes keep the points from competing for the same cache sets. */
	struct plane inputs[GF16_TOOM_POINTS][GF16_TOOM_INPUTS + 1];
	struct plane sums[GF16_TOOM_POINTS][GF16_TOOM_PAIRS + 1];
};

static vector load_vector(const char *from)
{
	vector v;

	memcpy(&v, from, sizeof(v));
	return v;
}

static vector table_at(const uint8_t *table)
{
	return _mm256_broadcastsi128_si256(_mm_loadu_si128((const void *)table));
}

static void add_to(char *to, vector v)
{
	v ^= load_vector(to);
	memcpy(to, &v, sizeof(v));
}

/* Return the low nibbles of the bytes for a shift of 0, or the high nibbles for a shift of 4. */
static vector nibbles_of(vector bytes, uint8_t shift)
{
	return _mm256_srli_epi16(bytes, shift) & _mm256_set1_epi8(15);
}

static vector map_nibbles(const uint8_t *table, vector nibbles)
{
	return _mm256_shuffle_epi8(table_at(table), nibbles);
}

static void prefetch_step(const char *step)
{
#pragma GCC unroll 8
	for (unsigned line = 0; line < STEP; line += CACHE_LINE)
		__builtin_prefetch(step + line, 0, 2);
}

/* Evaluate the words of one step at `from` at all points, and store the values in w->inputs. */
static void evaluate_step(struct workspace *w, size_t input, const char *from)
{
	static const uint8_t order[16] = { 0, 2, 4, 6, 8, 10, 12, 14, 1, 3, 5, 7, 9, 11, 13, 15 };

	for (unsigned v = 0; v < VECTORS; v++, from += 2 * sizeof(vector)) {
		/* Separate the low bytes of 32 words from their high bytes. */
		vector a = _mm256_shuffle_epi8(load_vector(from), table_at(order));
		vector b = _mm256_shuffle_epi8(load_vector(from + sizeof(vector)), table_at(order));
		vector low = _mm256_unpacklo_epi64(a, b), high = _mm256_unpackhi_epi64(a, b);

#pragma GCC unroll 4
		for (unsigned point = 0; point < GF16_TOOM_POINTS; point += 2) {
			/*
			 * Sum what each of a word's four nibbles contributes. One lookup serves two
			 * points: this one in the low nibble, the next in the high.
			 */
			uint8_t(*t)[16] = w->tables.evaluation[point / 2];
			vector two_points = map_nibbles(t[0], nibbles_of(low, 0)) ^
					    map_nibbles(t[1], nibbles_of(low, 4)) ^
					    map_nibbles(t[2], nibbles_of(high, 0)) ^
					    map_nibbles(t[3], nibbles_of(high, 4));

			w->inputs[point][input].v[v] = nibbles_of(two_points, 0);
			if (point + 1 < GF16_TOOM_POINTS)
				w->inputs[point + 1][input].v[v] = nibbles_of(two_points, 4);
		}
	}
}

/*
 * Multiply the values of all inputs at one point by their factors for a pair of outputs, and store
 * the sums in w->sums. Each lookup yields both products, one in each nibble. The inputs are taken
 * two at a time; an odd input_count is padded with an input of zeros.
 */
static void multiply_pair(struct workspace *w, unsigned point, size_t pair, size_t input_count)
{
	const uint8_t *products = (const uint8_t *)w->tables.products;
	const uint16_t *row_offsets = w->factors.rows[point][pair];
	const struct plane *in = w->inputs[point];
	vector sum[VECTORS] = { 0 };

	for (size_t i = 0; i < input_count; i += 2) {
#pragma GCC unroll 8
		for (unsigned v = 0; v < VECTORS; v++)
			sum[v] ^= map_nibbles(products + row_offsets[i], in[i].v[v]) ^
				  map_nibbles(products + row_offsets[i + 1], in[i + 1].v[v]);
	}
#pragma GCC unroll 8
	for (unsigned v = 0; v < VECTORS; v++)
		w->sums[point][pair].v[v] = sum[v];
}

/*
 * Turn one output's sums at the seven points back into words, and add them to the step at `to`.
 * `output` is counted from the start of the batch.
 */
static void interpolate_step(const struct workspace *w, size_t output, char *to)
{
	/* Two outputs share their sums: the even one has the low nibbles, the odd one the high. */
	const vector shift = _mm256_set1_epi32(output % 2 == 0 ? 0 : 4);

	for (unsigned v = 0; v < VECTORS; v++, to += 2 * sizeof(vector)) {
		vector low = { 0 }, high = { 0 };

#pragma GCC unroll 7
		for (unsigned point = 0; point < GF16_TOOM_POINTS; point++) {
			vector both = w->sums[point][output / 2].v[v];
			vector values = nibbles_of(_mm256_srlv_epi32(both, shift), 0);

			low ^= map_nibbles(w->tables.interpolation[point][0], values);
			high ^= map_nibbles(w->tables.interpolation[point][1], values);
		}
		/* Interleave the low and high bytes into words. */
		add_to(to, _mm256_unpacklo_epi8(low, high));
		add_to(to + sizeof(vector), _mm256_unpackhi_epi8(low, high));
	}
}

/*
 * Multiply all inputs of a step into all outputs. Meanwhile, fetch this step of the outputs and the
 * next step of the inputs, since there are too many regions for the hardware prefetcher.
 */
static void multiply_all(struct workspace *w, const struct gf16_sums *sums, size_t at, size_t first,
			 size_t end)
{
	size_t output = first, input = sums->size - at > STEP ? 0 : sums->input_count;

	for (unsigned point = 0; point < GF16_TOOM_POINTS; point++) {
		for (size_t pair = 0; first + 2 * pair < end; pair++) {
			if (output < end)
				prefetch_step(sums->outputs[output++] + at);
			else if (input < sums->input_count)
				prefetch_step(sums->inputs[input++] + at + STEP);
			multiply_pair(w, point, pair, sums->input_count);
		}
	}
}

/*
 * Add the products of all inputs to the outputs from first to end - 1, for the step at offset `at`.
 * A partial last step is copied through `padded`, because the helpers access whole steps.
 */
static void process_step(struct workspace *w, const struct gf16_sums *sums, size_t at, size_t first,
			 size_t end)
{
	size_t left = sums->size - at;
	char padded[STEP];

	if (left < STEP)
		memset(padded, 0, STEP);
	for (size_t i = 0; i < sums->input_count; i++) {
		const char *in = sums->inputs[i] + at;

		if (left < STEP) {
			memcpy(padded, in, left);
			in = padded;
		}
		evaluate_step(w, i, in);
	}
	multiply_all(w, sums, at, first, end);
	for (size_t o = first; o < end; o++) {
		char *out = sums->outputs[o] + at;

		if (left < STEP) {
			memcpy(padded, out, left);
			interpolate_step(w, o - first, padded);
			memcpy(out, padded, left);
		} else {
			interpolate_step(w, o - first, out);
		}
	}
}

/* Process a batch that fits in the workspace. */
static void process_batch(struct workspace *w, const struct gf16_sums *sums, size_t first,
			  size_t end)
{
	gf16_toom_convert(&w->tables, sums, first, end, &w->factors);
	for (unsigned point = 0; point < GF16_TOOM_POINTS; point++)
		memset(&w->inputs[point][sums->input_count], 0, sizeof(struct plane));
	for (size_t at = 0; at < sums->size; at += STEP)
		process_step(w, sums, at, first, end);
}

/*
 * Divide the inputs, and the outputs from first to end - 1, into batches that fit in the workspace,
 * and process each.
 */
static void add_batches(const struct gf16_sums *sums, size_t first, size_t end)
{
	const size_t outputs_max = 2 * GF16_TOOM_PAIRS;
	struct gf16_sums batch = *sums;
	struct workspace w;

	gf16_toom_init(&w.tables);
	for (size_t i = 0; i < sums->input_count; i += GF16_TOOM_INPUTS) {
		size_t left = sums->input_count - i;

		batch.inputs = sums->inputs + i;
		batch.input_count = left < GF16_TOOM_INPUTS ? left : GF16_TOOM_INPUTS;
		batch.factors = sums->factors + i * sums->stride;
		for (size_t o = first; o < end; o += outputs_max)
			process_batch(&w, &batch, o, end - o < outputs_max ? end : o + outputs_max);
	}
}

void gf16_add_toom_avx2(const struct gf16_sums *sums, size_t first, size_t end)
{
	assert(sums->size % 2 == 0);
	if (gf16_toom_is_faster(sums, end - first))
		add_batches(sums, first, end);
	else
		gf16_add_avx2(sums, first, end);
}

#endif

#include "base/banned.h"
