/*
 * Tests for key hashes against the vectors in the tests of libmemcached and twemproxy, and against
 * libhashkit 1.1.4 for bytes of 0x80 and above.
 */
#include "core/ring/key_hash.h"

#include "unit/unit.h"

static void test_key_hash__hashes_match_libmemcached_and_twemproxy(void **state)
{
	static const struct {
		enum ring_hash hash;
		uint32_t value;
	} cases[] = {
		{ RING_HASH_ONE_AT_A_TIME, 2297466611 }, { RING_HASH_MD5, 3195025439 },
		{ RING_HASH_CRC16, 3662830516 },         { RING_HASH_CRC32_MIDDLE, 10542 },
		{ RING_HASH_CRC32, 2838417488 },         { RING_HASH_FNV1_32, 67176023 },
		{ RING_HASH_FNV1A_32, 280767167 },       { RING_HASH_FNV1_64, 473199127 },
		{ RING_HASH_FNV1A_64, 1488911807 },      { RING_HASH_JENKINS, 1442444624 },
		{ RING_HASH_MURMUR, 4142305122 },        { RING_HASH_HSIEH, 3738850110 },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++)
		assert_int_equal(key_hash32(cases[i].hash, SPAN_LITERAL("apple")), cases[i].value);
}

/* These are libmemcached's vectors for key lengths of 0, 2 and 3 modulo 4. */
static void test_key_hash__hsieh_handles_trailing_bytes(void **state)
{
	(void)state;
	assert_int_equal(key_hash32(RING_HASH_HSIEH, SPAN_LITERAL("beat")), 3636226060);
	assert_int_equal(key_hash32(RING_HASH_HSIEH, SPAN_LITERAL("carrot")), 3821074029);
	assert_int_equal(key_hash32(RING_HASH_HSIEH, SPAN_LITERAL("ick")), 409795758);
}

static void test_key_hash__bytes_from_0x80_on_are_signed_as_in_libhashkit(void **state)
{
	static const struct {
		enum ring_hash hash;
		uint32_t value;
	} cases[] = {
		{ RING_HASH_ONE_AT_A_TIME, 3755425281 }, { RING_HASH_FNV1_64, 1726715313 },
		{ RING_HASH_FNV1A_64, 2173076345 },      { RING_HASH_FNV1_32, 385458417 },
		{ RING_HASH_FNV1A_32, 2726363193 },      { RING_HASH_MURMUR, 2097022806 },
		{ RING_HASH_JENKINS, 3454476481 },       { RING_HASH_CRC32_MIDDLE, 4189 },
	};
	struct span key = span_of("caf\xc3\xa9 \xff\x80 sixteen+", 17);

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++)
		assert_int_equal(key_hash32(cases[i].hash, key), cases[i].value);
}

/* This matches HAProxy's `hash-type consistent none`. */
static void test_key_hash__a_number_is_its_own_hash(void **state)
{
	static const struct {
		const char *key;
		uint32_t value;
	} cases[] = {
		{ "", 0 },
		{ "12345", 12345 },
		{ "+7 apples", 7 },
		{ "-1", UINT32_MAX },
		{ "x1", 0 },
		{ "4294967298", 2 },
		{ "9223372036854775807", UINT32_MAX },
		{ "99999999999999999999", UINT32_MAX },
		{ "-99999999999999999999", 0 },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++)
		assert_int_equal(key_hash32(RING_HASH_NUMBER, span_str(cases[i].key)),
				 cases[i].value);
}

static void test_key_hash__batches_agree_with_single_keys(void **state)
{
	static const char text[] =
		"a key of some length, \xff\x80 and more of it, up to two blocks "
		"of MD5 and a few bytes behind them, so that no path is left out";
	struct span keys[sizeof(text)];
	uint64_t hashes[sizeof(text)];

	(void)state;
	for (size_t i = 0; i < sizeof(text); i++)
		keys[i] = span_of(text, i);
	for (int hash = RING_HASH_MD5; hash <= RING_HASH_NUMBER; hash++) {
		unsigned shift = 64 - key_hash_bits((enum ring_hash)hash);

		key_hash_batch((enum ring_hash)hash, 0, keys, sizeof(text), hashes);
		for (size_t i = 0; i < sizeof(text); i++)
			assert_int_equal(hashes[i] >> shift,
					 key_hash32((enum ring_hash)hash, keys[i]));
	}
}
