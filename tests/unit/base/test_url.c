/*
 * Tests of the URL parser.
 */
#include "base/url.h"

#include "unit/unit.h"

static void test_url__a_url_is_split_into_its_parts(void **state)
{
	static const struct {
		const char *text;
		enum url_scheme scheme;
		const char *parts; /* "-" is an absent part */
	} cases[] = {
		{ "HtTpS://u:p:@q@h:1/a@b?c?#d", URL_HTTPS, "u|p:@q|h:1|/a@b|c?|d|" },
		{ "http://h?a@b/c", URL_HTTP, "-|-|h||a@b/c|-|" },
		{ "redis://:@a:1,[::1]:2/0?", URL_REDIS, "||a:1,[::1]:2|/0||-|" },
		{ "postgresql://u:p?#@h?user=a@b", URL_POSTGRES, "u|p?#|h||user=a@b|-|" },
		{ "httpx://u@", URL_OTHER, "u|-|||-|-|" },
		{ "h:1/http://a", URL_NO_SCHEME, "-|-|h:1|/http://a|-|-|" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		struct url u = url_split(span_str(cases[i].text));
		const struct span parts[] = { u.user, u.password, u.authority,
					      u.path, u.query,    u.fragment };
		struct buf joined = BUF_INIT(100);

		for (size_t j = 0; j < ARRAY_COUNT(parts); j++) {
			buf_add(&joined, parts[j].data == NULL ? SPAN_LITERAL("-") : parts[j]);
			buf_add_char(&joined, '|');
		}
		assert_int_equal(u.scheme, cases[i].scheme);
		assert_string_equal(joined.data, cases[i].parts);
		buf_release(&joined);
	}
}

static void test_url__the_host_and_port_are_validated(void **state)
{
	struct span text, wrong = span_str("h:1 http:/h http:// http://u@ http://h: http://h:0 "
					   "http://h:65536 http://::1 http://[::1 http://[::1]1 "
					   "http://[h] http://a,b http://a\\b http://h/\n");
	struct url url;

	(void)state;
	while (span_cut(&wrong, ' ', &text))
		assert_non_null(url_parse(text, &url));
	assert_null(url_parse(span_str("http://[::1]:8"), &url));
	assert_true(span_equal(url.host.name, SPAN_LITERAL("::1")));
	assert_int_equal(url_port(&url), 8);
	assert_null(url_parse(span_str("https://a-b.example"), &url));
	assert_int_equal(url_port(&url), 443);
}

static void test_url__a_malformed_escape_is_copied_and_reported(void **state)
{
	struct buf out = BUF_INIT(100);

	(void)state;
	assert_true(url_decode(span_str("%2f+%2F"), &out));
	assert_true(url_decode_form(span_str("+%2B+"), &out));
	assert_false(url_decode(span_str("%zz%4"), &out));
	assert_string_equal(out.data, "/+/ + %zz%4");
	buf_release(&out);
}
