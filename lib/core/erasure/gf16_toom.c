/*
 * Builds the lookup tables for Toom-Cook multiplication in GF(2^16).
 *
 * The method evaluates polynomials at fixed points and interpolates the results. Both operations
 * are linear in the bits of their argument, so each table entry is the XOR of the results for its
 * single bits.
 */
#include "core/erasure/gf16_toom.h"

#include "base/assert.h"

#include "base/banned.h"

enum {
	GF4_POLYNOMIAL = 0x13,
	/* The smallest batch for which this method was measured to be faster. */
	INPUTS_MIN = 8,
	OUTPUTS_MIN = 6,
	SIZE_MIN = 256
};

/* For each bit of a word, the values of its polynomial. Nibble p is the value at the point p. */
static const uint32_t values_of_bits[4][4] = {
	{ 0x1111111, 0x6543210, 0x7235410, 0x1acf810 },
	{ 0x5dae822, 0xe51d812, 0x1bb8822, 0x61ab320 },
	{ 0x2dc9876, 0xcc58370, 0x88a0314, 0x671cd22 },
	{ 0xe2f5dbe, 0xd1f684a, 0x859a340, 0xa9447ba },
};

/* For each point, its Lagrange polynomial at x = 2, multiplied by each bit of a nibble. */
static const uint32_t words_of_bits[GF16_TOOM_POINTS][4] = {
	{ 0x7453, 0x4f22, 0x754e, 0x5420 }, { 0x742a, 0x4b88, 0x13ea, 0x962f },
	{ 0xb8c1, 0xcbf3, 0xc70b, 0x76bb }, { 0xafe3, 0x3e8c, 0x41ae, 0xf4f6 },
	{ 0xdde5, 0x2afc, 0x9dc5, 0xc986 }, { 0xcad5, 0xde17, 0x0da8, 0xac90 },
	{ 0x006a, 0x0524, 0x7128, 0x39bc },
};

/* Tabulate a linear function of a nibble, given the images of its four bits. */
static void tabulate(const uint32_t of_bits[4], uint32_t table[16])
{
	table[0] = 0;
	for (unsigned bit = 0; bit < 4; bit++)
		for (unsigned i = 0; i < 1u << bit; i++)
			table[(1u << bit) + i] = table[i] ^ of_bits[bit];
}

/*
 * Tabulate multiplication in GF(16) by two factors at once: products[a | b << 4][i] has a * i in
 * its low nibble, and b * i in its high nibble.
 */
static void fill_products(uint8_t products[256][16])
{
	uint8_t single[16][16]; /* single[a][i] = a * i */

	for (unsigned a = 0; a < 16; a++) {
		uint32_t of_bits[4] = { a }, table[16];

		/*
		 * of_bits[bit] = a * 2^bit. Double the previous value. If its top bit (>> 3) was
		 * set, reduce the result by the field's polynomial.
		 */
		for (unsigned bit = 1; bit < 4; bit++)
			of_bits[bit] =
				of_bits[bit - 1] << 1 ^ (of_bits[bit - 1] >> 3) * GF4_POLYNOMIAL;
		tabulate(of_bits, table); /* table[i] = the XOR of of_bits for the bits of i */
		for (unsigned i = 0; i < 16; i++)
			single[a][i] = (uint8_t)table[i];
	}
	for (unsigned both = 0; both < 256; both++)
		for (unsigned i = 0; i < 16; i++)
			products[both][i] =
				(uint8_t)(single[both & 15][i] | single[both >> 4][i] << 4);
}

/* Move each nibble into a byte of its own. */
static uint64_t spread(uint64_t nibbles)
{
	nibbles = (nibbles | nibbles << 16) & 0x0000ffff0000ffff;
	nibbles = (nibbles | nibbles << 8) & 0x00ff00ff00ff00ff;
	return (nibbles | nibbles << 4) & 0x0f0f0f0f0f0f0f0f;
}

static uint64_t values_of(const struct gf16_toom *t, uint16_t word)
{
	return t->values[0][word & 15] ^ t->values[1][word >> 4 & 15] ^
	       t->values[2][word >> 8 & 15] ^ t->values[3][word >> 12];
}

bool gf16_toom_is_faster(const struct gf16_sums *sums, size_t output_count)
{
	return sums->input_count >= INPUTS_MIN && output_count >= OUTPUTS_MIN &&
	       sums->size >= SIZE_MIN;
}

void gf16_toom_init(struct gf16_toom *t)
{
	uint32_t table[16];

	fill_products(t->products);
	/*
	 * Evaluation: table[i] is what nibble n of a word, if it equals i, contributes to the
	 * values at the seven points, one nibble per point. Store that once with a byte per point
	 * (values), and once with two points per byte (evaluation).
	 */
	for (unsigned n = 0; n < 4; n++) {
		tabulate(values_of_bits[n], table);
		for (unsigned i = 0; i < 16; i++) {
			t->values[n][i] = spread(table[i]);
			for (unsigned j = 0; j < 4; j++)
				t->evaluation[j][n][i] = (uint8_t)(table[i] >> 8 * j);
		}
	}
	/*
	 * Interpolation: table[i] is what the value i at this point contributes to the word. Store
	 * its low and high byte separately.
	 */
	for (unsigned point = 0; point < GF16_TOOM_POINTS; point++) {
		tabulate(words_of_bits[point], table);
		for (unsigned i = 0; i < 16; i++) {
			t->interpolation[point][0][i] = (uint8_t)table[i];
			t->interpolation[point][1][i] = (uint8_t)(table[i] >> 8);
		}
	}
}

void gf16_toom_convert(const struct gf16_toom *t, const struct gf16_sums *sums, size_t first,
		       size_t end, struct gf16_toom_factors *out)
{
	assert(sums->input_count <= GF16_TOOM_INPUTS);
	assert(end - first <= 2 * GF16_TOOM_PAIRS);
	for (size_t o = first, pair = 0; o < end; o += 2, pair++) {
		/*
		 * For each input, byte p holds the values at point p of its factors for two
		 * outputs: o in the low nibble, and o + 1 in the high nibble.
		 */
		uint64_t both[GF16_TOOM_INPUTS] = { 0 };

		for (size_t i = 0; i < sums->input_count; i++) {
			const uint16_t *factors = sums->factors + i * sums->stride + o;

			both[i] = values_of(t, factors[0]);
			if (o + 1 < end)
				both[i] |= values_of(t, factors[1]) << 4;
		}
		/* Each byte selects a 16-byte row of t->products. Store that row's offset. */
		for (unsigned point = 0; point < GF16_TOOM_POINTS; point++)
			for (size_t i = 0; i < GF16_TOOM_INPUTS; i++)
				out->rows[point][pair][i] =
					(uint16_t)(((both[i] >> (8 * point)) & 255) << 4);
	}
}
