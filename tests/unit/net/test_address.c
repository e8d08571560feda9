/*
 * Tests of parsing, formatting and resolving addresses.
 */
#include "net/address.h"

#include <errno.h>

#include "unit/unit.h"

static void expect_text(const char *given, const char *wanted, bool is_loopback)
{
	struct address_list list = { .count = 0 };
	char text[ADDRESS_TEXT_BYTES];
	struct address parsed;

	assert_int_equal(address_resolve(span_str(given), &list, NULL), 0);
	assert_int_equal(list.count, 1);
	assert_string_equal(address_text(&list.all[0], text), wanted);
	assert_int_equal(address_is_loopback(&list.all[0]), is_loopback);
	assert_true(address_parse(span_str(given), &parsed));
	assert_true(address_equal(&parsed, &list.all[0]));
}

static void test_address__a_numeric_address_round_trips(void **state)
{
	(void)state;
	expect_text("127.0.0.1:2379", "127.0.0.1:2379", true);
	expect_text("127.8.9.1:1", "127.8.9.1:1", true);
	expect_text("10.0.0.1:65535", "10.0.0.1:65535", false);
	expect_text("[::1]:80", "[::1]:80", true);
	expect_text("[2001:db8::1]:80", "[2001:db8::1]:80", false);
	expect_text("[::ffff:10.0.0.1]:80", "10.0.0.1:80", false);
}

static void test_address__an_invalid_address_is_rejected_with_a_reason(void **state)
{
	static const char *const wrong[] = { "",           ":80",         "127.0.0.1",
					     "127.0.0.1:", "127.0.0.1:x", "127.0.0.1:65536",
					     "::1:80",     "[]:80" };
	struct address_list list = { .count = 0 };
	struct err err;

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(wrong); i++) {
		err.text[0] = '\0';
		assert_int_equal(address_resolve(span_str(wrong[i]), &list, &err), -EINVAL);
		assert_true(strlen(err.text) > 0);
	}
	assert_int_equal(list.count, 0);
}

static void test_address__a_list_is_bounded_and_has_no_duplicates(void **state)
{
	struct address_list list = { .count = 0 };
	char text[ADDRESS_TEXT_BYTES];

	(void)state;
	for (int i = 0; i < 3 * ADDRESS_LIST_MAX; i++) {
		(void)snprintf(text, sizeof(text), "10.0.0.%d:80", i / 2);
		assert_int_equal(address_resolve(span_str(text), &list, NULL), 0);
		assert_int_equal(list.count,
				 i / 2 < ADDRESS_LIST_MAX ? i / 2 + 1 : ADDRESS_LIST_MAX);
	}
}

static void test_address__the_wildcard_address_is_recognized(void **state)
{
	struct address_list list = { .count = 0 };
	struct address one;

	(void)state;
	assert_int_equal(address_resolve(SPAN_LITERAL("*:80"), &list, NULL), 0);
	assert_int_equal(list.count, 1);
	assert_true(address_is_any(&list.all[0]));
	assert_true(address_parse(SPAN_LITERAL("0.0.0.0:80"), &one) && address_is_any(&one));
	assert_true(address_parse(SPAN_LITERAL("127.0.0.1:80"), &one) && !address_is_any(&one));
}

static void test_address__a_url_list_needs_only_one_resolvable_entry(void **state)
{
	struct address_list list = { .count = 0 };
	struct err err;

	(void)state;
	assert_int_equal(address_resolve_urls(SPAN_LITERAL("http://10.0.0.1:1,nonsense,10.0.0.2:2"),
					      &list, &err),
			 0);
	assert_int_equal(list.count, 2);
	list.count = 0;
	assert_int_equal(address_resolve_urls(SPAN_LITERAL("http://nonsense"), &list, &err),
			 -EINVAL);
	assert_int_equal(address_resolve_urls(SPAN_LITERAL(""), &list, NULL), -EINVAL);
}
