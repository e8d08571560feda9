/*
 * Tests of the URLs, redirects and response tests of probes.
 */
#include "bin/hbmon/probe/probe_http.h"

#include <errno.h>

#include "codec/regex.h"
#include "unit/unit.h"

static struct url url_of(const char *text)
{
	struct url url;

	assert_null(probe_url_parse(span_str(text), &url));
	return url;
}

static void test_probe_url__malformed_urls_are_refused(void **state)
{
	static const char *const urls[] = { "ssh://a",    "http://",        "http://a:0",
					    "http://a:",  "http://a:65536", "http://::1/",
					    "http://[]/", "http://a b/",    "http://a/\r\nX: 1",
					    "tcp://a",    "tcp://a:1/",     "tcp://me@a:1",
					    "icmp://a:1" };
	struct url url;

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(urls); i++)
		assert_non_null(probe_url_parse(span_str(urls[i]), &url));
	assert_int_equal(url_of("tcp://[::1]:22").host.port, 22);
	url = url_of("smtp://a");
	assert_int_equal(url_port(&url), 25);
}

static void test_probe_url__a_location_is_resolved_against_its_base(void **state)
{
	static const char *const cases[][2] = {
		{ "https://x/y", "https://x/y" },  { "//x", "http://x" },
		{ "/y", "http://h:81/y" },         { "y?z:1", "http://h:81/a/b/y?z:1" },
		{ "./y", "http://h:81/a/b/y" },    { "..", "http://h:81/a/" },
		{ "../../../y", "http://h:81/y" }, { "?z", "http://h:81/a/b/c?z" },
		{ "#z", "http://h:81/a/b/c?q#z" },
	};
	struct url base = url_of("http://me:secret@h:81/a/b/c?q");
	struct buf text = BUF_INIT(PROBE_URL_BYTES);

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		buf_reset(&text);
		probe_url_resolve(&base, span_str(cases[i][0]), &text);
		assert_string_equal(text.data, cases[i][1]);
	}
	buf_release(&text);
}

static bool is_trusted(const char *target, const char *other)
{
	struct url a = url_of(target), b = url_of(other);

	return probe_url_is_trusted(&a, &b);
}

static void test_probe_url__credentials_stay_with_their_origin(void **state)
{
	(void)state;
	assert_true(is_trusted("https://a/x", "https://A:443/y"));
	assert_true(is_trusted("http://a", "https://a"));
	assert_false(is_trusted("https://a", "http://a"));
	assert_false(is_trusted("https://a", "http://a:443"));
	assert_false(is_trusted("http://a", "https://a:8443"));
	assert_false(is_trusted("https://a", "https://a.b"));
	assert_false(is_trusted("https://a", "https://a@b"));
}

static void test_probe_http__a_list_of_statuses_has_numbers_and_ranges(void **state)
{
	static const char *const malformed[] = { "", "200,", "2xx", "299-200", "200-", "100" };

	(void)state;
	assert_int_equal(probe_http_status_is_listed("200, 401-403", 403), 1);
	assert_int_equal(probe_http_status_is_listed("200, 401-403", 404), 0);
	for (size_t i = 0; i < ARRAY_COUNT(malformed); i++)
		assert_int_equal(probe_http_status_is_listed(malformed[i], 200), -EINVAL);
}

static bool matches(const char *pattern, struct span text)
{
	int r;

	assert_int_equal(regex_check(pattern, NULL), 0);
	r = regex_search(pattern, &(struct regex_text){ .bytes = text }, NULL);
	assert_true(r >= 0);
	return r == 1;
}

static void test_probe_http__a_pattern_searches_the_body_as_one_text(void **state)
{
	(void)state;
	assert_true(matches("^ok$", SPAN_LITERAL("a\nok\r\nb")));
	assert_true(matches("x|ok$", SPAN_LITERAL("\xff\0ok")));
	assert_true(matches("ok", SPAN_LITERAL("\xff ok")));
	assert_true(matches("^$", SPAN_LITERAL("")));
	assert_false(matches("^ok$", SPAN_LITERAL("not ok\n")));
	assert_false(matches("a.b", SPAN_LITERAL("a\nb")));
	assert_int_equal(regex_check(":)|ok", NULL), -EINVAL);
	assert_int_equal(regex_check("(a)\\1", NULL), -EINVAL);
}

static int search_truncated(const char *pattern)
{
	struct regex_text text = { .bytes = SPAN_LITERAL("a: ok\nb: fine"), .is_truncated = true };

	return regex_search(pattern, &text, NULL);
}

static void test_probe_http__a_match_in_a_truncated_body_must_be_certain(void **state)
{
	(void)state;
	assert_int_equal(search_truncated("ok$"), 1);
	assert_int_equal(search_truncated("b: .*"), 1);
	assert_int_equal(search_truncated("(?s)a.*?ok"), 1);
	assert_int_equal(search_truncated("(?s)\\A(?=.*b)(?=.*ok)"), 1);
	assert_int_equal(search_truncated("^a(?!.*error)"), 1);
	assert_int_equal(search_truncated("error"), 0);
	assert_int_equal(search_truncated("(?s)\\A(?!.*error)"), -EMSGSIZE);
	assert_int_equal(search_truncated("\\A[^!]*\\z"), -EMSGSIZE);
	assert_int_equal(search_truncated("fine$"), -EMSGSIZE);
	assert_int_equal(search_truncated("fine\\b"), -EMSGSIZE);
	assert_int_equal(search_truncated("b(?>.*)(?<!x)"), -EMSGSIZE);
}
