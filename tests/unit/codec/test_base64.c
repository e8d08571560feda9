/*
 * Tests of base64: the RFC 4648 vectors, round trips at every length, and error offsets that match
 * Go's decoder.
 */
#include "codec/base64.h"

#include <errno.h>
#include <stdint.h>
#include <string.h>

#include "unit/unit.h"

static void test_base64__matches_the_rfc_4648_vectors(void **state)
{
	static const char *vectors[][2] = {
		{ "", "" },
		{ "f", "Zg==" },
		{ "fo", "Zm8=" },
		{ "foo", "Zm9v" },
		{ "foob", "Zm9vYg==" },
		{ "fooba", "Zm9vYmE=" },
		{ "foobar", "Zm9vYmFy" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(vectors); i++) {
		struct span plain = span_str(vectors[i][0]);
		char text[16] = "", bytes[16];
		size_t size;

		base64_encode(plain, text);
		assert_string_equal(text, vectors[i][1]);
		assert_int_equal(strlen(text), base64_size(plain.len));
		assert_int_equal(base64_decode(span_str(text), bytes, &size, NULL), 0);
		assert_true(span_equal(span_of(bytes, size), plain));
	}
}

static void test_base64__every_length_round_trips(void **state)
{
	uint8_t bytes[300], back[302];
	char text[404];

	(void)state;
	for (size_t i = 0; i < sizeof(bytes); i++)
		bytes[i] = (uint8_t)(i * 7);
	for (size_t size = 0; size <= sizeof(bytes); size++) {
		size_t got = 0;

		base64_encode(span_of(bytes, size), text);
		assert_int_equal(base64_decode(span_of(text, base64_size(size)), back, &got, NULL),
				 0);
		assert_int_equal(got, size);
		assert_memory_equal(back, bytes, size);
	}
}

/* The expected offsets were observed with etcd 3.4.23. */
static void test_base64__error_offsets_match_go(void **state)
{
	static const struct {
		const char *text;
		size_t bad;
	} faults[] = {
		{ "Zm9", 0 },   { "Zm9v_-", 4 },       { "Zm9v!", 4 },   { "Zm9vYg==x", 8 },
		{ "Zm9vY", 4 }, { "Zm9vY===", 5 },     { "Zm9vYg=", 7 }, { "Zm9vYg=a", 6 },
		{ "=", 0 },     { "Zm9vYg==Zg==", 8 },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(faults); i++) {
		char bytes[16];
		size_t size, bad = 99;

		assert_int_equal(base64_decode(span_str(faults[i].text), bytes, &size, &bad),
				 -EINVAL);
		assert_int_equal(bad, faults[i].bad);
	}
}

static void test_base64__line_ends_are_skipped(void **state)
{
	char bytes[16];
	size_t size;

	(void)state;
	assert_int_equal(base64_decode(SPAN_LITERAL("\nZm9v\r\nY\nmE\n=\n\n"), bytes, &size, NULL),
			 0);
	assert_true(unit_same(span_of(bytes, size), SPAN_LITERAL("fooba")));
}
