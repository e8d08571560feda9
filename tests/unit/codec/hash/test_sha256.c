/*
 * Tests of the portable and the hardware-accelerated SHA-256 against libcrypto.
 */
#include "codec/hash/sha256.h"

#include <openssl/sha.h>

#include "unit/unit.h"

enum {
	BYTES = 300
};

static void test_sha256__matches_libcrypto_for_every_length_and_split(void **state)
{
	sha256_fn *const kernels[] = { sha256_portable, sha256_kernel() };
	uint64_t random = unit_seed(256);
	uint8_t text[BYTES], wanted[SHA256_BYTES], sum[SHA256_BYTES];

	(void)state;
	for (size_t i = 0; i < BYTES; i++)
		text[i] = (uint8_t)unit_below(&random, 256);
	for (size_t size = 0; size <= BYTES; size++) {
		size_t cut = (size_t)unit_below(&random, size + 1);

		SHA256(text, size, wanted);
		for (size_t k = 0; k < 2; k++) {
			struct sha256 s = sha256_start(kernels[k]);

			sha256_add(&s, span_of(text, cut));
			sha256_add(&s, span_of(text + cut, size - cut));
			sha256_end(&s, sum);
			assert_memory_equal(sum, wanted, sizeof(sum));
		}
	}
}
