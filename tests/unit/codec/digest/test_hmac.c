/*
 * HMAC-SHA256 against the vectors of RFC 4231.
 */
#include "codec/digest/hmac.h"

#include "codec/hex.h"
#include "unit/unit.h"

/* Check the HMAC of text, added in two pieces. Do it twice to test reuse of the key. */
static void expect_sum(struct span key, struct span text, const char *wanted)
{
	uint8_t sum[HMAC_BYTES];
	char digits[2 * HMAC_BYTES];
	struct hmac *h = hmac_new(key);

	for (int i = 0; i < 2; i++) {
		hmac_add(h, span_of(text.data, text.len / 2));
		hmac_add(h, span_from(text, text.len / 2));
		hmac_end(h, sum);
		hex_encode(span_of(sum, sizeof(sum)), digits);
		assert_span(span_of(digits, sizeof(digits)), wanted);
	}
	hmac_free(h);
}

static void test_hmac__a_short_key_matches_rfc_4231(void **state)
{
	(void)state;
	expect_sum(SPAN_LITERAL("Jefe"), SPAN_LITERAL("what do ya want for nothing?"),
		   "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843");
}

static void test_hmac__a_key_longer_than_a_block_is_digested_first(void **state)
{
	char key[131];

	(void)state;
	memset(key, 0xaa, sizeof(key));
	expect_sum(span_of(key, sizeof(key)),
		   SPAN_LITERAL("Test Using Larger Than Block-Size Key - Hash Key First"),
		   "60e431591ee0b67f0d8a26aacbf5b77f8e0bc6213728c5140546040f0ee37f54");
}

static void test_hmac__equal_compares_every_byte(void **state)
{
	uint8_t a[4] = { 1, 2, 3, 4 }, b[4] = { 1, 2, 3, 5 };

	(void)state;
	assert_true(hmac_equal(a, b, 3));
	assert_false(hmac_equal(a, b, 4));
}

static void test_hmac__adding_a_null_span_has_no_effect(void **state)
{
	struct hmac *h = hmac_new(SPAN_LITERAL("key"));
	uint8_t with[HMAC_BYTES], without[HMAC_BYTES];

	(void)state;
	hmac_add(h, SPAN_LITERAL("text"));
	hmac_end(h, without);
	hmac_add(h, SPAN_LITERAL("te"));
	hmac_add(h, span_of(NULL, 0));
	hmac_add(h, SPAN_LITERAL("xt"));
	hmac_end(h, with);
	assert_memory_equal(with, without, HMAC_BYTES);
	hmac_free(h);
}

static void test_hmac__a_prepared_key_of_any_length_gives_the_same_code(void **state)
{
	uint8_t bytes[130], wanted[HMAC_BYTES], sum[HMAC_BYTES];
	struct hmac_key prepared;

	(void)state;
	memset(bytes, 0xa5, sizeof(bytes));
	for (size_t size = 0; size <= sizeof(bytes); size++) {
		struct hmac *h = hmac_new(span_of(bytes, size));

		hmac_add(h, SPAN_LITERAL("text"));
		hmac_end(h, wanted);
		hmac_set_key(h, SPAN_LITERAL("another key"));
		hmac_prepare(span_of(bytes, size), &prepared);
		hmac_use(h, &prepared);
		hmac_add(h, SPAN_LITERAL("text"));
		hmac_end(h, sum);
		assert_memory_equal(sum, wanted, sizeof(sum));
		hmac_free(h);
	}
}
