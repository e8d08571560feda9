/*
 * Tests of range requests that are too large to serve in one event loop iteration.
 */
#include "bin/paxosd/api/api.h"

#include "unit/unit.h"

#include "core/kv/pin.h"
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
	for (size_t i = 0; i < ARRAY_COUNT(bodies); i++) {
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

/* Delete all keys, then compact their history. */
static void forget_all(void)
{
	change("/v3/kv/deleterange", all_keys);
	forget_before("24");
}

static void test_api_range__a_large_range_outlasts_a_compaction(void **state)
{
	static const char *const bodies[] = {
		all_keys,
		"{\"key\":\"AA==\",\"range_end\":\"AA==\",\"revision\":21}",
		"{\"key\":\"AA==\",\"range_end\":\"AA==\",\"sort_target\":\"VALUE\"}",
	};
	struct buf wanted = BUF_INIT(16 << 20);

	(void)state;
	add_all_large(&wanted, HEADER("21"));
	for (size_t i = 0; i < ARRAY_COUNT(bodies); i++) {
		struct http_request request = request_of("POST", "/v3/kv/range", bodies[i]);

		open_api();
		for (int j = 0; j < LARGE_KEYS; j++)
			put_large(j);
		send(&request);
		forget_all();
		assert_false(host.is_ended);
		turn_until_answered();
		expect_said(wanted.data);
		close_api();
	}
	buf_release(&wanted);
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

/* Let the client of send_half read the rest, and check the response. */
static void expect_rest(struct http_request *request)
{
	struct buf wanted = BUF_INIT(16 << 20);

	host.queued_bytes = 0;
	request->on_drained(request);
	turn_until_answered();
	add_all_large(&wanted, HEADER("21"));
	expect_said(wanted.data);
	buf_release(&wanted);
}

static void test_api_range__a_stalled_response_outlasts_a_compaction(void **state)
{
	struct http_request request = request_of("POST", "/v3/kv/range", all_keys);

	(void)state;
	send_half(&request);
	forget_all();
	for (int i = 0; i < 100; i++)
		host_pass(1000);
	expect_rest(&request);
	close_api();
}

/* Replace the store, as the installation of a snapshot does, and let some time pass. */
static void replace_store(int seconds)
{
	assert_true(kv_pin_orphan_store(host.kv));
	host.kv = kv_new();
	for (int i = 0; i < seconds; i++)
		host_pass(1000);
}

static void test_api_range__a_response_outlasts_the_installation_of_a_snapshot(void **state)
{
	struct http_request request = request_of("POST", "/v3/kv/range", all_keys);

	(void)state;
	send_half(&request);
	replace_store(29);
	assert_int_equal(host.work_count, 0);
	expect_rest(&request);
	assert_int_equal(host.work_count, 1); /* the old store has been freed */
	close_api();
}

static void test_api_range__a_stalled_client_cannot_hold_a_replaced_store(void **state)
{
	struct http_request request = request_of("POST", "/v3/kv/range", all_keys);

	(void)state;
	send_half(&request);
	replace_store(31);
	assert_true(host.is_dropped);
	assert_false(host.is_ended);
	assert_int_equal(host.work_count, 1);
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

static void expect_written(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	(void)arg;
	assert_int_equal(result, REPLICA_DONE);
	assert_int_equal(reply->error, KV_OK);
}

static void test_api_range__a_range_too_large_for_one_entry_is_deleted_in_several(void **state)
{
	char key[8] = "";
	struct kv_op op = { .type = KV_OP_PUT, .put.key = span_of(key, sizeof(key)) };
	struct kv_entry entry = { .type = KV_ENTRY_WRITE,
				  .program = { .ops = &op, .op_count = 1 } };

	(void)state;
	open_api();
	for (int i = 0; i < 140000; i++) { /* the budget suffices for 131072 keys */
		(void)snprintf(key, sizeof(key), "%d", i);
		replica_write(NULL, &entry, 0, expect_written, NULL);
	}
	ask("/v3/kv/deleterange", all_keys, 200, "{" HEADER("140003") ",\"deleted\":\"140000\"}");
	close_api();
}
