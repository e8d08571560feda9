/*
 * Tests of the built-in SHA-1 against libcrypto.
 */
#include "codec/hash/sha1.h"

#include "codec/digest/digest.h"
#include "codec/hex.h"

#include "unit/unit.h"

static void test_sha1__matches_libcrypto(void **state)
{
	char text[200];
	struct digest *d;

	(void)state;
	for (size_t i = 0; i < sizeof(text); i++)
		text[i] = (char)(i * 37);
	assert_int_equal(digest_open(&d, DIGEST_SHA1, NULL), 0);
	for (size_t size = 0; size <= sizeof(text); size++) {
		uint8_t wanted[LIMIT_DIGEST_BYTES], have[20];
		uint32_t words[5];

		digest_add(d, span_of(text, size));
		assert_int_equal(digest_end(d, wanted), 0);
		sha1(span_of(text, size), words);
		for (unsigned i = 0; i < 20; i++)
			have[i] = (uint8_t)(words[i / 4] >> (24 - 8 * (i % 4)));
		assert_memory_equal(have, wanted, 20);
	}
	digest_free(d);
}
