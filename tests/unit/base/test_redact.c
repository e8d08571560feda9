/*
 * Passwords in URLs are hidden, and other text is left alone.
 */
#include "base/redact.h"

#include <stdio.h>
#include <time.h>

#include "unit/unit.h"

static void assert_redacted(const char *text, const char *expected)
{
	char copy[200];

	(void)snprintf(copy, sizeof(copy), "%s", text);
	redact_urls(copy);
	assert_string_equal(copy, expected);
}

static void test_redact__hides_passwords_with_any_characters(void **state)
{
	static const char *const passwords[] = { "secret",  "se/cret", "se@cret",  "s@e/cret",
						 "se cret", "se:cret", "se?c#ret", "se%zz",
						 "12345",   "12,345",  "[secret]", "/secret" };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(passwords); i++) {
		char text[200];

		(void)snprintf(text, sizeof(text), "store http://me:%s@db:1/x: down", passwords[i]);
		assert_redacted(text, "store http://***@db:1/x: down");
		(void)snprintf(text, sizeof(text), "store redis://me:%s@db: down", passwords[i]);
		assert_redacted(text, "store redis://me:***@db: down");
		(void)snprintf(text, sizeof(text), "me:%s@db", passwords[i]);
		assert_string_equal(redact_address(span_str(text)).text, "me:***@db");
	}
	assert_redacted("http://a:1,http://me:secret@b:2", "http://a:1,http://***@b:2");
	assert_redacted("at me:secret@db:1: down", "at me:***@db:1: down");
	assert_redacted("redis://:x@db", "redis://:*@db");
}

static void test_redact__hides_passwords_in_queries(void **state)
{
	(void)state;
	assert_redacted("postgres://db/x?password=secret", "postgres://db/x?password=***");
	assert_redacted("postgres://db/x?user=me&password=s@c?t&sslpassword=secret&port=1 is down",
			"postgres://db/x?user=me&password=***&sslpassword=***&port=1 is down");
	assert_redacted("postgres://db?password=", "postgres://db?password=");
	assert_redacted("redis://db?password_file=/etc/x", "redis://db?password_file=/etc/x");
}

static void test_redact__hides_the_user_of_an_http_url(void **state)
{
	(void)state;
	assert_redacted("HTTPS://token@h.org/a@b, http://to@ken:@h:1",
			"HTTPS://***@b, http://***@h:1");
	assert_redacted("https://to/ken@h/a https://t.O1/k/n:x@h", "https://***@h/a https://***@h");
	assert_redacted("http:///token@h redis://to/ken@h", "http://***@h redis://***@h");
	assert_redacted("http://u:12/secret@127.0.0.1:1/f", "http://***@127.0.0.1:1/f");
	assert_redacted("http://abc.def/x@h http://1.2/x@h", "http://***@h http://***@h");
	assert_redacted("https://t@ok/en@h", "https://***@h");
	assert_redacted("https://token:x-oauth-basic@h", "https://***@h");
	assert_string_equal(redact_address(span_str("http://token@db:1")).text, "http://***@db:1");
}

static void test_redact__hides_a_password_that_starts_like_a_port(void **state)
{
	(void)state;
	assert_redacted("postgres://app:1234/x@db/shop", "postgres://app:***@db/shop");
	assert_redacted("ftp://me:12/c@d@host: down, me@b", "ftp://me:***@host: down, me@b");
	assert_redacted("ftp://a:1/x,ftp://me:12/cd@b:2", "ftp://a:1/x,ftp://me:***@b:2");
}

static void test_redact__leaves_other_text_alone(void **state)
{
	static const char *const texts[] = { "",
					     "@",
					     "http://",
					     "http://localhost:8080/icon@2x.png",
					     "http://[::1]:80/a@b",
					     "http://10.0.0.1/a@b",
					     "postgres://me@db:1",
					     "postgres://db:5432/x?user=me@corp",
					     "ftp://localhost:21/a@b",
					     "ftp://me@10.0.0.1:21/a@b",
					     "https://db?to=me@example.org",
					     "http://db:2379: user me@example.org is unknown",
					     "photos/12:30@2x.png: no such file",
					     "local:/home/me@example.org/store",
					     "unix:@abstract" };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
		assert_redacted(texts[i], texts[i]);
	assert_string_equal(redact_address(span_str("")).text, "");
}

/* The access tokens that cloud databases accept as passwords have up to a few kilobytes. */
static void test_redact__detects_a_long_password(void **state)
{
	char url[8192];

	(void)state;
	(void)snprintf(url, sizeof(url), "postgres://app:%08000d@db/app", 0);
	assert_true(redact_has_password(url));
	(void)snprintf(url, sizeof(url), "postgres://app@db/app?options=%08000d&password=x", 0);
	assert_true(redact_has_password(url));
	(void)snprintf(url, sizeof(url), "postgres://app@db/app?options=%08000d", 0);
	assert_false(redact_has_password(url));
}

static void test_redact__no_cut_shows_a_part_of_a_password(void **state)
{
	static const char *const addresses[] = { "postgres://u:9876543@db/x", "u:9876543@db:5432",
						 "https://9876543@host/", "redis://9876543@cache",
						 "postgres://db/x?password=9876543" };
	char text[64];

	(void)state;
	for (size_t i = 0; i < sizeof(addresses) / sizeof(addresses[0]); i++)
		for (size_t size = 16; size <= sizeof(text); size++) {
			const bool is_complete =
				redact_format(text, size, "cannot use %s", addresses[i]);

			assert_true(is_complete == (size > strlen(addresses[i]) + 11));
			assert_null(strchr(text, '9'));
			assert_true(span_starts(span_str(text), SPAN_LITERAL("cannot use")));
		}
}

static void test_redact__hides_each_password_with_a_space_in_a_list_in_a_log(void **)
{
	struct buf log = BUF_INIT(200);

	buf_add_str(&log, "amqp://u:se cret@a,amqp://u:se cret@b failed; tell me@c\n");
	redact_log(&log);
	assert_null(strstr(log.data, "se"));
	assert_null(strstr(log.data, "cret"));
	assert_non_null(strstr(log.data, "@b failed; tell me@c\n"));
	buf_release(&log);
}

/* Return the processor time that redact_log takes for a long list of URLs. */
static clock_t time_of_list(char separator)
{
	struct buf log = BUF_INIT(SIZE_MAX / 2);
	clock_t used;

	for (unsigned i = 0; i < 60000; i++)
		buf_addf(&log, "s3://b/%u%c", i, separator);
	used = clock();
	redact_log(&log);
	used = clock() - used;
	buf_release(&log);
	return used;
}

static void test_redact__a_list_in_a_log_takes_no_longer_without_spaces(void **)
{
#ifdef SANITIZED
	skip(); /* a sanitizer's strstr measures the whole string in each call */
#endif
	assert_true(time_of_list(',') < 10 * time_of_list(' ') + CLOCKS_PER_SEC / 10);
}
