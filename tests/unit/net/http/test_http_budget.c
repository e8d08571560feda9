/*
 * Tests of the HTTP server's accounting of connections and memory per client address.
 */
#include "net/http/http_budget.h"

#include "net/limit.h"
#include "unit/unit.h"

static struct http_source *enter(struct http_budget *b, const char *from)
{
	struct address address;

	assert_true(address_parse(span_str(from), &address));
	return http_budget_enter(b, &address);
}

static void test_http_budget__the_ports_and_addresses_of_a_host_share_a_budget(void **state)
{
	struct http_budget b = { .bytes = { 0 } };
	struct http_source *four = enter(&b, "10.0.0.1:1"), *six = enter(&b, "[2001:db8::1]:1");

	(void)state;
	assert_ptr_equal(enter(&b, "10.0.0.1:2"), four);
	assert_ptr_equal(enter(&b, "[::ffff:10.0.0.1]:2"), four);
	assert_ptr_equal(enter(&b, "[2001:db8::ffff:ffff]:2"), six);
	assert_ptr_not_equal(four, six);
	assert_int_equal(four->connections, 3);
	assert_null(enter(&b, "127.0.0.1:1"));
	assert_null(enter(&b, "[::1]:1"));
	assert_null(enter(&b, "[::ffff:127.0.0.1]:1"));
	for (int i = 0; i < 3; i++)
		http_budget_leave(&b, four);
	for (int i = 0; i < 2; i++)
		http_budget_leave(&b, six);
	for (size_t i = 0; i < HTTP_SOURCE_CHAINS; i++)
		assert_null(b.chains[i]);
}

static void test_http_budget__a_remote_host_gets_half_the_budget_and_loopback_all(void **state)
{
	const uint64_t most = LIMIT_HTTP_REQUESTS_BYTES;
	struct http_budget b = { .bytes = { 0 } };
	struct http_source *other = enter(&b, "10.0.0.1:1");
	uint64_t of_other = 0, of_this = 0;

	(void)state;
	http_budget_hold(&b, other, HTTP_REQUESTS, &of_other, most / 2);
	assert_false(http_source_is_over(other, HTTP_REQUESTS));
	http_budget_hold(&b, other, HTTP_REQUESTS, &of_other, most / 2 + 1);
	assert_true(http_source_is_over(other, HTTP_REQUESTS));
	assert_false(http_source_is_over(other, HTTP_ANSWERS));
	http_budget_hold(&b, NULL, HTTP_REQUESTS, &of_this, most / 2);
	assert_true(http_budget_is_over(&b, HTTP_REQUESTS));
	assert_false(http_source_is_over(NULL, HTTP_REQUESTS));
	http_budget_hold(&b, other, HTTP_REQUESTS, &of_other, 0);
	http_budget_hold(&b, NULL, HTTP_REQUESTS, &of_this, most);
	assert_false(http_budget_is_over(&b, HTTP_REQUESTS));
	assert_false(http_source_is_over(other, HTTP_REQUESTS));
	http_budget_leave(&b, other);
}
