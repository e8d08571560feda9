/*
 * Arithmetic in GF(2^16) with the polynomial of PAR2, 0x1100B. Addition is XOR. Regions are rows of
 * 16-bit little-endian words.
 *
 * A kernel is the inner loop of encoding and repair for one instruction set; all give the same
 * bytes.
 */
#ifndef CORE_ERASURE_GF16_H
#define CORE_ERASURE_GF16_H

#include <stddef.h>
#include <stdint.h>

enum {
	GF16_POLYNOMIAL = 0x1100b
};

static inline uint16_t gf16_twice(uint16_t a)
{
	return (uint16_t)(a << 1 ^ (a >> 15) * GF16_POLYNOMIAL);
}

uint16_t gf16_multiply(uint16_t a, uint16_t b);
uint16_t gf16_power(uint16_t a, uint32_t exponent);

/* a is not 0. */
uint16_t gf16_inverse(uint16_t a);

/* Sums of products of regions, many at once, as each input is prepared for all outputs. */
struct gf16_sums {
	char *const *outputs;
	const char *const *inputs;
	size_t input_count;
	const uint16_t *factors; /* of input i in output o: factors[i * stride + o] */
	size_t stride;
	size_t size; /* bytes of each region, even */
};

struct gf16_kernel {
	const char *name;
	/*
	 * outputs[o] += the sum of factor * inputs[i], for o from first to end - 1. No output
	 * overlaps an input.
	 */
	void (*add)(const struct gf16_sums *sums, size_t first, size_t end);
};

/* The kernels that this processor can run, best first; ends with a NULL name. */
const struct gf16_kernel *gf16_kernels(void);

/* By the best kernel. */
void gf16_add(const struct gf16_sums *sums, size_t first, size_t end);

/* to += factor * from. */
void gf16_add_one(char *to, const char *from, size_t size, uint16_t factor);

void gf16_add_gfni(const struct gf16_sums *sums, size_t first, size_t end);
void gf16_add_avx2(const struct gf16_sums *sums, size_t first, size_t end);

#endif
