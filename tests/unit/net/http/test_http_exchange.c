/*
 * Tests the limit on the size of a response body.
 */
#include "net/http/http_exchange.h"

#include "unit/unit.h"

static void test_http_exchange__the_response_size_is_limited(void **state)
{
	struct http_exchange x = { .body = BUF_INIT(4) };

	(void)state;
	assert_true(http_exchange_add(&x, SPAN_LITERAL("abcd")));
	assert_false(http_exchange_add(&x, SPAN_LITERAL("e")));
	buf_release(&x.body);
}
