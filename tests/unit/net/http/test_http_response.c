/*
 * Tests of the HTTP response parser. The result must not depend on how the input is split.
 */
#include "net/http/http_response.h"

#include "base/buf.h"
#include "unit/unit.h"

struct answer {
	const char *text, *body, *behind; /* behind is the input left after the response */
	enum http_parse_result result;
	unsigned status;
	bool is_kept;
};

static bool collect(void *arg, struct span piece)
{
	assert_true(piece.len > 0);
	buf_add(arg, piece);
	return true;
}

static void check(const struct answer *a, size_t step)
{
	struct span rest = span_str(a->text), piece;
	enum http_parse_result result;
	struct buf body = BUF_INIT(1024);
	struct http_response r;

	http_response_start(&r);
	do {
		piece = span_of(rest.data, rest.len < step ? rest.len : step);
		rest = span_from(rest, piece.len);
		result = http_response(&r, &piece, collect, &body);
	} while (result == HTTP_PARSE_MORE && rest.len > 0);
	if (result == HTTP_PARSE_MORE)
		result = http_response(&r, &piece, collect, &body);
	assert_int_equal(result, a->result);
	assert_int_equal(r.status, a->status);
	assert_int_equal(r.is_kept, a->is_kept);
	assert_span(buf_span(&body), a->body);
	if (result == HTTP_PARSE_DONE)
		assert_int_equal(piece.len + rest.len, strlen(a->behind));
	buf_release(&body);
}

static void check_all(const struct answer *answers, size_t count)
{
	for (size_t i = 0; i < count; i++)
		for (size_t step = 1; step <= strlen(answers[i].text); step++)
			check(&answers[i], step);
}

static void test_http_response__the_headers_determine_the_body_length(void **state)
{
	static const struct answer answers[] = {
		{ "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nabcHTTP", "abc", "HTTP",
		  HTTP_PARSE_DONE, 200, true },
		{ "HTTP/1.1 503 No\r\ncontent-length:0\r\nConnection: Close\r\n\r\n", "", "",
		  HTTP_PARSE_DONE, 503, false },
		{ "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3;x=y\r\nabc\r\n0B\r\n"
		  "defghijklmn\r\n0\r\nA: b\r\n\r\n",
		  "abcdefghijklmn", "", HTTP_PARSE_DONE, 200, true },
		{ "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 None\r\n\r\n", "", "", HTTP_PARSE_DONE,
		  204, true },
		{ "HTTP/1.0 200 OK\r\n\r\nto the end", "to the end", "", HTTP_PARSE_DONE, 200,
		  false },
	};

	(void)state;
	check_all(answers, ARRAY_COUNT(answers));
}

static void test_http_response__a_malformed_response_is_rejected(void **state)
{
	static const struct answer answers[] = {
		{ "SSH-2.0-OpenSSH_9.2\r\n", "", "", HTTP_PARSE_BAD, 0, false },
		{ "HTTP/1.1 2x0 OK\r\n", "", "", HTTP_PARSE_BAD, 0, false },
		{ "HTTP/1.1 200 OK\r\nno header\r\n", "", "", HTTP_PARSE_BAD, 0, false },
		{ "HTTP/1.1 200 OK\r\nContent-Length: -1\r\n", "", "", HTTP_PARSE_BAD, 0, false },
		{ "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\ncut", "cut", "", HTTP_PARSE_BAD, 200,
		  false },
		{ "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na", "a", "",
		  HTTP_PARSE_BAD, 200, false },
		{ "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n12345678901234567\r\n", "",
		  "", HTTP_PARSE_BAD, 200, false },
		{ "HTTP/1.1 101 Switching\r\nConnection: upgrade\r\nUpgrade: h2c\r\n\r\nPRI", "",
		  "", HTTP_PARSE_BAD, 0, false },
	};

	(void)state;
	check_all(answers, ARRAY_COUNT(answers));
}

static bool refuse(void *arg, struct span piece)
{
	(void)piece;
	++*(int *)arg;
	return false;
}

static void test_http_response__the_body_callback_can_abort_parsing(void **state)
{
	struct span text = SPAN_LITERAL("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nabc");
	struct http_response r;
	int pieces = 0;

	(void)state;
	http_response_start(&r);
	assert_int_equal(http_response(&r, &text, refuse, &pieces), HTTP_PARSE_BAD);
	assert_int_equal(pieces, 1);
}

static void test_http_response__endless_headers_are_rejected(void **state)
{
	enum http_parse_result result = HTTP_PARSE_MORE;
	struct span piece = SPAN_LITERAL("HTTP/1.1 200 OK\r\n");
	struct http_response r;
	size_t lines = 0;

	(void)state;
	http_response_start(&r);
	for (; result == HTTP_PARSE_MORE && lines < 100000; lines++) {
		result = http_response(&r, &piece, collect, NULL);
		piece = SPAN_LITERAL("X: 0123456789012345678901234567890123456789\r\n");
	}
	assert_int_equal(result, HTTP_PARSE_BAD);
}

static void test_http_response__at_most_one_encoding_is_accepted(void **state)
{
	static const struct answer answers[] = {
		{ "HTTP/1.1 200 OK\r\nContent-Encoding: identity, gzip\r\nVary: a, b\r\n"
		  "Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n",
		  "a", "", HTTP_PARSE_DONE, 200, true },
		{ "HTTP/1.1 200 OK\r\nContent-Encoding: gzip,br\r\n\r\n", "", "", HTTP_PARSE_BAD, 0,
		  false },
		{ "HTTP/1.1 200 OK\r\ncontent-encoding: gzip\r\nEmpty:\r\n"
		  "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n",
		  "", "", HTTP_PARSE_BAD, 0, false },
	};

	(void)state;
	check_all(answers, ARRAY_COUNT(answers));
}

static bool discard(void *arg, struct span piece)
{
	(void)arg, (void)piece;
	return true;
}

/* Return the result after the start of a chunked body and 4 MiB of the repeated text. */
static enum http_parse_result repeat(const char *start, const char *repeated)
{
	struct span piece = SPAN_LITERAL("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n");
	enum http_parse_result result;
	struct http_response r;

	http_response_start(&r);
	result = http_response(&r, &piece, discard, NULL);
	piece = span_str(start);
	for (size_t size = 0; result == HTTP_PARSE_MORE && size < 4 << 20;) {
		size += piece.len;
		result = http_response(&r, &piece, discard, NULL);
		piece = span_str(repeated);
	}
	return result;
}

static void test_http_response__only_the_body_may_be_endless(void **state)
{
	char padded[1024];

	(void)state;
	(void)snprintf(padded, sizeof(padded), "1;%01000d\r\na\r\n", 0);
	assert_int_equal(repeat("1\r\na\r\n", "1\r\na\r\n"), HTTP_PARSE_MORE);
	assert_int_equal(repeat(padded, padded), HTTP_PARSE_BAD);
	assert_int_equal(repeat("1;", "extension"), HTTP_PARSE_BAD);
	assert_int_equal(repeat("0\r\n", "Trailer: a\r\n"), HTTP_PARSE_BAD);
}

/* Return the date of a response that arrives byte by byte. */
static uint64_t date_of(const char *text)
{
	struct http_response r;

	http_response_start(&r);
	for (; *text != '\0'; text++) {
		struct span piece = span_of(text, 1);

		assert_int_not_equal(http_response(&r, &piece, discard, NULL), HTTP_PARSE_BAD);
	}
	return http_response_date_s(&r);
}

#define STATUS_LINE "HTTP/1.1 200 OK\r\n"
#define DATE "Sun, 06 Nov 1994 08:49:37 GMT\r\n"

static void test_http_response__the_date_comes_from_the_final_header(void **state)
{
	(void)state;
	assert_int_equal(date_of(STATUS_LINE "Date: " DATE "\r\n"), 784111777);
	assert_int_equal(date_of(STATUS_LINE "A:\r\ndate: " DATE "B: c\r\n\r\n"), 784111777);
	assert_int_equal(date_of(STATUS_LINE "X-Date: " DATE "\r\n"), 0);
	assert_int_equal(date_of(STATUS_LINE "Date: Sun, 06 Nov 1994 08:49:37 GMT+1\r\n\r\n"), 0);
	assert_int_equal(date_of(STATUS_LINE "Date: Sun, 06 Nov 1960 08:49:37 GMT\r\n\r\n"), 0);
	assert_int_equal(date_of("HTTP/1.1 100 Continue\r\nDate: " DATE "\r\n" STATUS_LINE "\r\n"),
			 0);
}
