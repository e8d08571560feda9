/*
 * Implements the GF(2^16) arithmetic of PAR2 in portable C, and lists the implementations (kernels)
 * of buffer multiplication that the processor supports.
 *
 * Products of single elements are rare and use shift-and-add. To multiply a whole buffer by a
 * factor, the code builds lookup tables for that factor. This works because the product of a 16-bit
 * word is the XOR of the products of its two bytes.
 */
#include "core/erasure/gf16.h"

#include <string.h>

#include "base/assert.h"
#include "codec/accel/cpu.h"

#include "base/banned.h"

enum {
	ORDER = 65535 /* order of the multiplicative group */
};

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "words are loaded as they lie in memory");

uint16_t gf16_multiply(uint16_t a, uint16_t b)
{
	uint16_t product = 0;

	/* Add a * 2^bit for each set bit of b. The mask, 0 - 1 or 0 - 0, avoids a branch. */
	for (unsigned bit = 0; bit < 16; bit++, a = gf16_twice(a))
		product ^= (uint16_t)(a & (0 - ((uint32_t)b >> bit & 1)));
	return product;
}

uint16_t gf16_power(uint16_t a, uint32_t exponent)
{
	uint16_t result = 1;

	for (; exponent > 0; exponent >>= 1) {
		if ((exponent & 1) != 0)
			result = gf16_multiply(result, a);
		a = gf16_multiply(a, a);
	}
	return result;
}

uint16_t gf16_inverse(uint16_t a)
{
	assert(a != 0);
	return gf16_power(a, ORDER - 1);
}

/* Tabulate factor times every value of a word's low byte and of its high byte. */
static void fill_tables(uint16_t factor, uint16_t low[256], uint16_t high[256])
{
	low[0] = high[0] = 0;
	for (unsigned bit = 1; bit < 256; bit <<= 1, factor = gf16_twice(factor))
		for (unsigned i = 0; i < bit; i++)
			low[bit + i] = (uint16_t)(low[i] ^ factor);
	for (unsigned bit = 1; bit < 256; bit <<= 1, factor = gf16_twice(factor))
		for (unsigned i = 0; i < bit; i++)
			high[bit + i] = (uint16_t)(high[i] ^ factor);
}

/* The portable kernel: add every input, times its factor, to the outputs from first to end - 1. */
static void add_generic(const struct gf16_sums *sums, size_t first, size_t end)
{
	uint16_t low[256], high[256];

	assert(sums->size % 2 == 0);
	for (size_t i = 0; i < sums->input_count; i++) {
		const uint8_t *in = (const uint8_t *)sums->inputs[i];

		for (size_t o = first; o < end; o++) {
			uint8_t *out = (uint8_t *)sums->outputs[o];

			fill_tables(sums->factors[i * sums->stride + o], low, high);
			for (size_t at = 0; at < sums->size; at += 2) {
				uint16_t word = low[in[at]] ^ high[in[at + 1]];

				out[at] ^= (uint8_t)word;
				out[at + 1] ^= (uint8_t)(word >> 8);
			}
		}
	}
}

const struct gf16_kernel *gf16_kernels(void)
{
	static const struct gf16_kernel all[] = {
#ifdef __x86_64__
		{ "gfni", gf16_add_gfni },  { "toom-avx2", gf16_add_toom_avx2 },
		{ "avx2", gf16_add_avx2 },
#endif
		{ "generic", add_generic }, { NULL, NULL },
	};
#ifdef __x86_64__
	const size_t first_avx2_index = 1, generic_index = 3;

	if (cpu_has(CPU_GFNI))
		return all;
	return cpu_has(CPU_AVX2) ? all + first_avx2_index : all + generic_index;
#else
	return all;
#endif
}

void gf16_add(const struct gf16_sums *sums, size_t first, size_t end)
{
	gf16_kernels()->add(sums, first, end);
}

void gf16_add_one(char *to, const char *from, size_t size, uint16_t factor)
{
	const struct gf16_sums sums = { .outputs = &to,
					.inputs = &from,
					.input_count = 1,
					.factors = &factor,
					.stride = 1,
					.size = size };

	gf16_add(&sums, 0, 1);
}
