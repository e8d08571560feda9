/*
 * Tests of range requests that are too large to serve in one event loop iteration.
 */
#include "api/api.h"

#include "unit/unit.h"

#include "unit/api_ask.h"

enum {
	LARGE_KEYS = 20
};

/* Append the expected response for all large keys, as of revision 21, with the given header. */
static void add_all_large(struct buf *wanted, const char *header)
{
	buf_addf(wanted, "{%s,\"kvs\":[", header);
	for (int i = 0; i < LARGE_KEYS; i++) {
		buf_addf(wanted,
			 "%s{\"key\":\"YWF%c\",\"create_revision\":\"%d\","
			 "\"mod_revision\":\"%d\",\"version\":\"1\",\"value\":\"",
			 i == 0 ? "" : ",", 'a' + i, i + 2, i + 2);
		for (int j = 0; j < 50000; j++)
			buf_add_str(wanted, "YWFhYWFh");
		buf_add_str(wanted, "\"}");
	}
	buf_addf(wanted, "],\"count\":\"%d\"}", LARGE_KEYS);
}

/* Run the event loop until a response is complete. */
static void turn_until_answered(void)
{
	for (int i = 0; i < 1000 && !host.is_ended; i++)
		host_turn();
	assert_true(host.is_ended);
}

static const char all_keys[] = "{\"key\":\"AA==\",\"range_end\":\"AA==\"}";

static void test_api_range__other_requests_are_served_during_a_large_range(void **state)
{
	struct http_request large = request_of("POST", "/v3/kv/range", all_keys);
	struct buf wanted = BUF_INIT(16 << 20);

	(void)state;
	open_api();
	for (int i = 0; i < LARGE_KEYS; i++)
		put_large(i);
	send(&large);
	assert_false(host.is_ended);
	host_turn();
	assert_false(host.is_ended);
	/* A key that the range has not reached yet. */
	ask("/v3/kv/put", "{\"key\":\"YWFs\"}", 200, "{" HEADER("22") "}");
	ask("/v3/kv/range", "{\"key\":\"YWFs\"}", 200,
	    "{" HEADER("22") ",\"kvs\":[{\"key\":\"YWFs\",\"create_revision\":\"20\","
			     "\"mod_revision\":\"22\",\"version\":\"2\"}],\"count\":\"1\"}");
	host.is_ended = false;
	turn_until_answered();
	assert_int_equal(host.status, 200);
	add_all_large(&wanted, HEADER("21"));
	expect_said(wanted.data);
	buf_release(&wanted);
	close_api();
}

/* Add two revisions that leave the keys unchanged, then compact up to revision. */
static void forget_before(const char *revision)
{
	char body[64];

	(void)snprintf(body, sizeof(body), "{\"revision\":%s}", revision);
	change("/v3/kv/put", "{\"key\":\"Yg==\"}");
	change("/v3/kv/deleterange", "{\"key\":\"Yg==\"}");
	change("/v3/kv/compaction", body);
}

/* The keys were written in order and have equal values, so both sort targets give key order. */
static void test_api_range__a_sorted_large_range_is_also_read_incrementally(void **state)
{
	static const char *const bodies[] = {
		"{\"key\":\"AA==\",\"range_end\":\"AA==\",\"sort_target\":\"MOD\"}",
		"{\"key\":\"AA==\",\"range_end\":\"AA==\",\"sort_target\":\"VALUE\"}",
	};
	struct buf wanted = BUF_INIT(16 << 20);

	(void)state;
	open_api();
	for (int i = 0; i < LARGE_KEYS; i++)
		put_large(i);
	add_all_large(&wanted, HEADER("21"));
	for (size_t i = 0; i < sizeof(bodies) / sizeof(bodies[0]); i++) {
		struct http_request large = request_of("POST", "/v3/kv/range", bodies[i]);

		host.is_ended = false;
		host.kept_max = 0;
		send(&large);
		assert_false(host.is_ended);
		host_turn();
		assert_false(host.is_ended);
		turn_until_answered();
		assert_int_equal(host.status, 200);
		expect_said(wanted.data);
		assert_true(host.kept_max > 0 && host.kept_max < 16 << 20);
	}
	buf_release(&wanted);
	close_api();
}

static void test_api_range__the_last_retry_after_a_compaction_is_bounded(void **state)
{
	struct http_request request = request_of(
		"POST", "/v3/kv/range",
		"{\"key\":\"AA==\",\"range_end\":\"AA==\",\"sort_target\":\"VALUE\",\"limit\":1}");
	struct buf body = BUF_INIT(4 << 20);

	(void)state;
	open_api();
	for (int i = 0; i < 26; i++) {
		buf_reset(&body);
		buf_addf(&body, "{\"key\":\"YWF%c\",\"value\":\"", 'a' + i);
		for (int j = 0; j < 170000; j++)
			buf_add_str(&body, "YWFhYWFh");
		buf_add_str(&body, "\"}");
		change("/v3/kv/put", body.data);
	}
	send(&request);
	forget_before("29");
	forget_before("31");
	assert_false(host.is_ended);
	forget_before("33");
	assert_non_null(strstr(host.said.data, "too much at once"));
	buf_release(&body);
	close_api();
}

static void test_api_range__a_large_range_restarts_after_a_compaction(void **state)
{
	static const char past[] = "{\"key\":\"AA==\",\"range_end\":\"AA==\",\"revision\":21}";
	struct http_request now = request_of("POST", "/v3/kv/range", all_keys),
			    then = request_of("POST", "/v3/kv/range", past);
	struct buf wanted = BUF_INIT(16 << 20);

	(void)state;
	open_api();
	for (int i = 0; i < LARGE_KEYS; i++)
		put_large(i);
	send(&then);
	assert_false(host.is_ended);
	forget_before("23");
	assert_true(host.is_ended);
	expect_said(ERROR("etcdserver: mvcc: required revision has been compacted", "11"));
	send(&now);
	forget_before("25");
	assert_false(host.is_ended);
	forget_before("27"); /* the third attempt does not yield */
	assert_true(host.is_ended);
	add_all_large(&wanted, HEADER("27"));
	expect_said(wanted.data);
	buf_release(&wanted);
	close_api();
}

static void test_api_range__a_large_range_is_cancelled_on_disconnect(void **state)
{
	struct http_request first = request_of("POST", "/v3/kv/range", all_keys), second = first;

	(void)state;
	open_api();
	for (int i = 0; i < LARGE_KEYS; i++)
		put_large(i);
	send(&first);
	send(&second);
	host_turn();
	first.on_gone(&first);
	turn_until_answered();
	assert_int_equal(host.status, 200);
	close_api();
}

/* Start a range request whose client stops reading partway through the response. */
static void send_half(struct http_request *request)
{
	open_api();
	for (int i = 0; i < LARGE_KEYS; i++)
		put_large(i);
	host.queued_bytes = 1;
	send(request);
	for (int i = 0; i < 1000; i++)
		host_turn();
	assert_false(host.is_ended);
	assert_in_range(host.said.size, 4 << 20, 5 << 20);
}

static void test_api_range__a_very_large_range_is_paced_by_the_client(void **state)
{
	struct http_request request = request_of("POST", "/v3/kv/range", all_keys);
	struct buf wanted = BUF_INIT(16 << 20);
	size_t before;

	(void)state;
	send_half(&request);
	before = host.said.size;
	request.on_drained(&request);
	for (int i = 0; i < 1000; i++)
		host_turn();
	assert_in_range(host.said.size - before, 1, 1 << 20);
	host.queued_bytes = 0;
	request.on_drained(&request);
	turn_until_answered();
	add_all_large(&wanted, HEADER("21"));
	expect_said(wanted.data);
	buf_release(&wanted);
	close_api();
}

static void test_api_range__a_compaction_aborts_a_partly_sent_response(void **state)
{
	struct http_request request = request_of("POST", "/v3/kv/range", all_keys);

	(void)state;
	send_half(&request);
	forget_before("23");
	host.queued_bytes = 0;
	request.on_drained(&request);
	host_turn();
	assert_true(host.is_dropped);
	assert_false(host.is_ended);
	close_api();
}

static void test_api_range__a_slow_read_speeds_up_before_it_is_compacted(void **state)
{
	struct http_request request = request_of("POST", "/v3/kv/range", all_keys);

	(void)state;
	send_half(&request);
	for (int i = 0; i < 2000; i++)
		change("/v3/kv/put", "{\"key\":\"Yg==\"}");
	change("/v3/kv/compaction", "{\"revision\":20}");
	host_pass(200);
	for (int i = 0; i < 1000 && !host.is_ended; i++)
		host_pass(1);
	assert_true(host.is_ended);
	assert_false(host.is_dropped);
	close_api();
}

/* The steps after the limit is reached only count keys and send nothing. */
static void test_api_range__keys_beyond_the_limit_are_counted(void **state)
{
	struct http_request request = request_of(
		"POST", "/v3/kv/range", "{\"key\":\"AA==\",\"range_end\":\"AA==\",\"limit\":20}");
	struct buf wanted = BUF_INIT(16 << 20);
	char body[64];

	(void)state;
	open_api();
	for (int i = 0; i < LARGE_KEYS; i++)
		put_large(i);
	for (int i = 1000; i < 5200; i++) {
		(void)snprintf(body, sizeof(body), "{\"key\":\"YWF6%d\"}", i);
		change("/v3/kv/put", body);
	}
	send(&request);
	turn_until_answered();
	add_all_large(&wanted, HEADER("4221"));
	wanted.size -= strlen(",\"count\":\"20\"}");
	buf_add_str(&wanted, ",\"more\":true,\"count\":\"4220\"}");
	expect_said(wanted.data);
	buf_release(&wanted);
	close_api();
}
