/*
 * Arithmetic in the Galois field GF(2^16) with the polynomial 0x1100B, which ckcheck needs for PAR2
 * recovery data. Addition is XOR. A region is an array of 16-bit little-endian field elements.
 *
 * A kernel is an implementation of the inner loop of encoding and repair, which multiplies and adds
 * whole regions, for one instruction set. All kernels produce identical results.
 */
#ifndef CORE_ERASURE_GF16_H
#define CORE_ERASURE_GF16_H

#include <stddef.h>
#include <stdint.h>

enum {
	GF16_POLYNOMIAL = 0x1100b
};

/* Multiply a by the field element 2. */
static inline uint16_t gf16_twice(uint16_t a)
{
	return (uint16_t)(a << 1 ^ (a >> 15) * GF16_POLYNOMIAL);
}

/* Return the product of a and b. */
uint16_t gf16_multiply(uint16_t a, uint16_t b);

/* Return a raised to the power `exponent`. */
uint16_t gf16_power(uint16_t a, uint32_t exponent);

/* Return the multiplicative inverse of a, which must not be 0. */
uint16_t gf16_inverse(uint16_t a);

/*
 * A batch of multiply-accumulate operations on regions. Batching is faster because each input is
 * preprocessed once for many outputs.
 */
struct gf16_sums {
	char *const *outputs;
	const char *const *inputs;
	size_t input_count;
	const uint16_t *factors; /* input i is multiplied by factors[i * stride + o] for output o */
	size_t stride;
	size_t size; /* size of each region in bytes; must be even */
};

struct gf16_kernel {
	const char *name;
	/*
	 * For each o from first to end - 1, add the sum of factor * inputs[i] over all i to
	 * outputs[o]. Outputs must not overlap inputs.
	 */
	void (*add)(const struct gf16_sums *sums, size_t first, size_t end);
};

/* Return the kernels that this processor supports, fastest first. A NULL name ends the array. */
const struct gf16_kernel *gf16_kernels(void);

/* Call the `add` function of the fastest kernel. */
void gf16_add(const struct gf16_sums *sums, size_t first, size_t end);

/* Compute to += factor * from for regions of size bytes. size must be even. */
void gf16_add_one(char *to, const char *from, size_t size, uint16_t factor);

/* Kernels for specific instruction sets. Call them only through gf16_kernels. */
void gf16_add_gfni(const struct gf16_sums *sums, size_t first, size_t end);
void gf16_add_toom_avx2(const struct gf16_sums *sums, size_t first, size_t end);
void gf16_add_avx2(const struct gf16_sums *sums, size_t first, size_t end);

#endif
