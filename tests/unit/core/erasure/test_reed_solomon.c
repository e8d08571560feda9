/*
 * Tests for GF(2^16) and the PAR2 Reed-Solomon code: known constants, field axioms, each kernel
 * against scalar multiplication, and matrix inversion.
 */
#include "core/erasure/reed_solomon.h"

#include "core/erasure/gf16.h"

#include "unit/unit.h"

enum {
	WORDS = 410, /* larger than any kernel's tile */
	INPUTS = 35,
	OUTPUTS = 140,
	LOST = 12
};

static void fill(void *bytes, size_t size, uint64_t *seed)
{
	for (uint8_t *at = bytes; size > 0; size--)
		*at++ = (uint8_t)unit_random(seed);
}

static void test_gf16__multiplication_satisfies_the_field_axioms(void **state)
{
	uint64_t seed = 1;

	(void)state;
	assert_int_equal(gf16_multiply(0x8000, 2), 0x100b);
	for (unsigned i = 0; i < 10000; i++) {
		uint16_t a = (uint16_t)unit_random(&seed), b = (uint16_t)unit_random(&seed);
		uint16_t c = (uint16_t)unit_random(&seed);

		assert_int_equal(gf16_multiply(a, b), gf16_multiply(b, a));
		assert_int_equal(gf16_multiply(a, b ^ c),
				 gf16_multiply(a, b) ^ gf16_multiply(a, c));
		if (a != 0)
			assert_int_equal(gf16_multiply(a, gf16_inverse(a)), 1);
	}
}

/* Cover many region sizes, and more regions than a kernel processes in one pass. */
static void test_gf16__each_kernel_matches_scalar_multiplication(void **state)
{
	static uint16_t in[INPUTS][WORDS], out[OUTPUTS][WORDS], before[OUTPUTS][WORDS];
	static uint16_t factors[INPUTS][OUTPUTS];
	const char *inputs[INPUTS];
	char *outputs[OUTPUTS];
	struct gf16_sums sums = {
		.outputs = outputs, .inputs = inputs, .factors = factors[0], .stride = OUTPUTS
	};
	uint64_t seed = 2;

	(void)state;
	for (size_t i = 0; i < INPUTS; i++)
		inputs[i] = (char *)in[i];
	for (size_t o = 0; o < OUTPUTS; o++)
		outputs[o] = (char *)out[o];
	for (const struct gf16_kernel *k = gf16_kernels(); k->name != NULL; k++) {
		for (size_t count = 0; count <= WORDS; count += count < 80 ? 1 : 22) {
			size_t first = count % 3, end = first + unit_random(&seed) % (OUTPUTS - 2);

			if (count == WORDS)
				end = OUTPUTS;
			sums.size = count * 2;
			sums.input_count =
				count == WORDS ? INPUTS : 1 + unit_random(&seed) % INPUTS;
			fill(in, sizeof(in), &seed);
			fill(factors, sizeof(factors), &seed);
			fill(out, sizeof(out), &seed);
			memcpy(before, out, sizeof(out));
			k->add(&sums, first, end);
			for (size_t o = 0; o < OUTPUTS; o++)
				for (size_t w = 0; w < count && o >= first && o < end; w++)
					for (size_t i = 0; i < sums.input_count; i++)
						before[o][w] ^=
							gf16_multiply(factors[i][o], in[i][w]);
			assert_memory_equal(out, before, sizeof(out));
		}
	}
}

static void test_reed_solomon__constants_match_par2(void **state)
{
	static const uint16_t known[] = {
		2, 4, 16, 128, 256, 2048, 8192, 16384, 4107, 32856, 17132
	};
	static uint16_t constants[REED_SOLOMON_SLICES];

	(void)state;
	reed_solomon_constants(constants, REED_SOLOMON_SLICES);
	assert_memory_equal(constants, known, sizeof(known));
}

static void test_reed_solomon__factors_are_powers_with_any_gaps_in_the_exponents(void **state)
{
	uint16_t exponents[700], factors[700];
	uint64_t seed = 3;

	(void)state;
	for (size_t count = 1; count <= 700; count += 3) {
		const uint16_t constant = (uint16_t)unit_random(&seed);

		exponents[0] = (uint16_t)unit_below(&seed, 3);
		for (size_t i = 1; i < count; i++)
			exponents[i] = (uint16_t)(exponents[i - 1] +
						  (unit_below(&seed, 200) == 0 ? 5 : 1));
		reed_solomon_factors(constant, exponents, count, factors);
		for (size_t i = 0; i < count; i++)
			assert_int_equal(factors[i], gf16_power(constant, exponents[i]));
	}
}

static void test_reed_solomon__a_matrix_times_its_inverse_is_the_identity(void **state)
{
	uint16_t constants[LOST * 7], lost[LOST], exponents[LOST];
	uint16_t matrix[LOST * LOST], inverse[LOST * LOST];

	(void)state;
	reed_solomon_constants(constants, LOST * 7);
	for (size_t i = 0; i < LOST; i++) {
		lost[i] = constants[i * 7];
		exponents[i] = (uint16_t)(i < 5 ? i : i * 100);
	}
	reed_solomon_matrix(lost, exponents, LOST, matrix);
	memcpy(inverse, matrix, sizeof(matrix));
	assert_int_equal(reed_solomon_invert(inverse, LOST), LOST);
	for (size_t r = 0; r < LOST; r++) {
		for (size_t c = 0; c < LOST; c++) {
			uint16_t sum = 0;

			for (size_t i = 0; i < LOST; i++)
				sum ^= gf16_multiply(matrix[r * LOST + i], inverse[i * LOST + c]);
			assert_int_equal(sum, r == c);
		}
	}
}

static void test_reed_solomon__columns_are_exchanged_where_a_pivot_is_zero(void **state)
{
	uint16_t matrix[] = { 0, 0, 3, 1, 0, 0, 0, 1, 0 };
	const uint16_t wanted[] = { 0, 1, 0, 0, 0, 1, gf16_inverse(3), 0, 0 };

	(void)state;
	assert_int_equal(reed_solomon_invert(matrix, 3), 3);
	assert_memory_equal(matrix, wanted, sizeof(wanted));
}

static void test_reed_solomon__a_dependent_row_is_reported(void **state)
{
	uint16_t matrix[] = { 1, 2, 3, 5, 6, 7, 0x1 ^ 0x5, 0x2 ^ 0x6, 0x3 ^ 0x7 };

	(void)state;
	assert_int_equal(reed_solomon_invert(matrix, 3), 2);
}
