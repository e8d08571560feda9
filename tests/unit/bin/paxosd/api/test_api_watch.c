/*
 * Tests of watches: progress notifications, limits, and that expensive watches do not block other
 * clients.
 */
#include "bin/paxosd/api/api.h"

#include "codec/protocol/message.h"
#include "unit/unit.h"

#include "unit/api_ask.h"

enum {
	REVISIONS = 2000,
	WATCHES = 1000
};

static const char from_start[] = "{\"create_request\":{\"key\":\"Yg==\",\"start_revision\":\"2\"}}";

static struct http_request many(struct buf *body, int count)
{
	for (int i = 0; i < count; i++)
		buf_add_str(body, from_start);
	return request_of("POST", "/v3/watch", body->data);
}

static size_t said_count(const char *text)
{
	size_t count = 0;

	for (const char *at = host.said.data; (at = strstr(at, text)) != NULL; at++)
		count++;
	return count;
}

static void test_api_watch__a_long_history_is_scanned_incrementally(void **state)
{
	struct buf body = BUF_INIT(1 << 20);
	struct http_request request;
	int turns = 0;

	(void)state;
	open_api();
	for (int i = 0; i < REVISIONS; i++)
		change("/v3/kv/put", "{\"key\":\"YQ==\"}");
	change("/v3/kv/put", "{\"key\":\"Yg==\"}");
	request = many(&body, WATCHES);
	send(&request);
	assert_int_equal(said_count("\"created\":true"), WATCHES);
	assert_true(said_count("\"events\"") < WATCHES / 4);
	while (said_count("\"events\"") < WATCHES && turns++ < 100)
		host_pass(50);
	assert_int_equal(said_count("\"events\""), WATCHES);
	assert_in_range(turns, 5, 20);
	request.on_gone(&request);
	buf_release(&body);
	close_api();
}

/* A watch that had to wait could miss revisions that are compacted in the meantime. */
static void test_api_watch__a_new_watch_does_not_wait_for_watches_catching_up(void **state)
{
	struct buf body = BUF_INIT(1 << 20);
	struct http_request request, late;

	(void)state;
	open_api();
	for (int i = 0; i < REVISIONS; i++)
		change("/v3/kv/put", "{\"key\":\"YQ==\"}");
	request = many(&body, WATCHES);
	send(&request);
	late = request_of("POST", "/v3/watch", "{\"create_request\":{\"key\":\"Yw==\"}}");
	send(&late);
	assert_int_equal(said_count("\"created\":true"), 1);
	change("/v3/kv/put", "{\"key\":\"Yw==\"}");
	assert_int_equal(said_count("\"key\":\"Yw==\""), 1);
	request.on_gone(&request);
	late.on_gone(&late);
	buf_release(&body);
	close_api();
}

static void test_api_watch__the_memory_of_a_stream_is_limited(void **state)
{
	struct buf body = BUF_INIT(64 << 20);
	struct http_request request;

	(void)state;
	open_api();
	for (int i = 0; i < 600; i++) {
		buf_add_str(&body, "{\"create_request\":{\"key\":\"");
		for (int j = 0; j < 2000; j++)
			buf_add_str(&body, "YWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFh");
		buf_add_str(&body, "\"}}");
	}
	request = request_of("POST", "/v3/watch", body.data);
	send(&request);
	for (int i = 0; i < 100; i++)
		host_pass(50);
	assert_int_equal(said_count("\"created\":true"), 600);
	assert_in_range(said_count("too many watches"), 40, 50);
	assert_false(host.is_ended);
	request.on_gone(&request);
	buf_release(&body);
	close_api();
}

static void test_api_watch__a_stream_ends_after_many_refusals(void **state)
{
	struct buf body = BUF_INIT(1 << 20);
	struct http_request request;

	(void)state;
	open_api();
	for (int i = 0; i < 100; i++)
		buf_add_str(&body, "{\"create_request\":{\"start_revision\":\"-1\"}}");
	request = request_of("POST", "/v3/watch", body.data);
	send(&request);
	assert_int_equal(said_count("\"created\":true"), 16);
	assert_true(said_count("too many refused watches") > 0);
	assert_true(host.is_ended);
	buf_release(&body);
	close_api();
}

#define PROGRESS(revision) RESULT(HEADER(revision) ",\"watch_id\":\"-1\"")

static void test_api_watch__progress_waits_until_every_watch_has_caught_up(void **state)
{
	struct http_request request =
		request_of("POST", "/v3/watch",
			   "{\"create_request\":{\"key\":\"YQ==\",\"start_revision\":\"2\"}}"
			   "{\"create_request\":{\"key\":\"Yg==\"}}{\"progress_request\":{}}");

	(void)state;
	open_api();
	change("/v3/kv/put", "{\"key\":\"YQ==\"}");
	change("/v3/kv/put", "{\"key\":\"YQ==\"}");
	host.queued_bytes = 64 << 20;
	send(&request);
	assert_int_equal(host.chunk_count, 2); /* both "created" */
	host.queued_bytes = 0;
	request.on_drained(&request);
	assert_int_equal(host.chunk_count, 4);
	assert_true(span_ends(buf_span(&host.said), SPAN_LITERAL(PROGRESS("3"))));
	request.on_gone(&request);
	close_api();
}

static void test_api_watch__progress_never_precedes_the_start_of_a_watch(void **state)
{
	struct http_request request =
		request_of("POST", "/v3/watch",
			   "{\"create_request\":{\"key\":\"YQ==\",\"start_revision\":\"3\","
			   "\"progress_notify\":true}}{\"progress_request\":{}}");

	(void)state;
	open_api();
	send(&request);
	change("/v3/kv/put", "{\"key\":\"Yg==\"}");
	host_pass(3600 * 1000);
	expect_said(RESULT(HEADER("1") ",\"created\":true"));
	change("/v3/kv/put", "{\"key\":\"Yg==\"}");
	expect_said(PROGRESS("3"));
	request.on_gone(&request);
	close_api();
}

static void test_api_watch__a_negative_start_revision_is_refused(void **state)
{
	struct http_request request =
		request_of("POST", "/v3/watch",
			   "{\"create_request\":{\"key\":\"YQ==\"}}"
			   "{\"create_request\":{\"key\":\"YQ==\",\"start_revision\":\"-1\"}}");

	(void)state;
	open_api();
	send(&request);
	assert_int_equal(said_count("required revision has been compacted"), 1);
	request.on_gone(&request);
	close_api();
}

static void test_api_watch__an_oversized_revision_cancels_only_its_watch(void **state)
{
	struct http_request request = request_of("POST", "/v3/watch",
						 "{\"create_request\":{\"key\":\"YWFh\"}}"
						 "{\"create_request\":{\"key\":\"Yg==\"}}");

	(void)state;
	open_api();
	send(&request);
	host.chunk_bytes_max = 1000;
	put_large(7);
	assert_int_equal(said_count("the events of revision 2 exceed"), 1);
	change("/v3/kv/put", "{\"key\":\"Yg==\"}");
	assert_int_equal(said_count("\"events\""), 1);
	assert_false(host.is_dropped);
	request.on_gone(&request);
	close_api();
}

static void test_api_watch__a_stream_without_watches_ends(void **state)
{
	(void)state;
	open_api();
	ask("/v3/watch", "", 200, "");
	ask("/v3/watch", "{\"progress_request\":{}}", 200, "");
	close_api();
}

static void test_api_watch__only_hasleader_streams_end_on_an_isolated_member(void **state)
{
	struct http_request plain = request_of("POST", "/v3/watch", from_start), strict = plain,
			    observer = request_of("POST", "/v3/election/observe",
						  "{\"name\":\"YQ==\"}");

	(void)state;
	open_api();
	strict.requires_leader = observer.requires_leader = true;
	send(&strict);
	send(&observer);
	send(&plain);
	host_pass(1000);
	assert_false(host.is_ended);
	host.is_cut_off = true;
	host_pass(1000);
	assert_int_equal(said_count("\"grpc_code\":14"), 2);
	plain.on_gone(&plain);
	close_api();
}

/* A watch that scanned the history would exhaust the time slice, and the event would come later. */
static void test_api_watch__changes_are_not_scanned_by_watches_of_other_keys(void **state)
{
	struct buf body = BUF_INIT(1 << 20);
	struct http_request request, put = request_of("POST", "/v3/kv/put", "{\"key\":\"YQ==\"}");

	(void)state;
	open_api();
	for (int i = 0; i < 10000; i++)
		buf_addf(&body, "{\"create_request\":{\"key\":\"%04d\"}}", i);
	request = request_of("POST", "/v3/watch", body.data);
	send(&request);
	for (int i = 0; i < 20; i++)
		host_pass(50);
	assert_int_equal(said_count("\"created\":true"), 10000);
	host.is_muted = true;
	for (int i = 0; i < REVISIONS; i++)
		api_serve(api, &put);
	change("/v3/kv/put", "{\"key\":\"9999\"}");
	assert_int_equal(said_count("\"events\""), 1);
	request.on_gone(&request);
	buf_release(&body);
	close_api();
}

static void test_api_watch__an_idle_watch_survives_compactions(void **state)
{
	struct http_request request =
		request_of("POST", "/v3/watch", "{\"create_request\":{\"key\":\"Yg==\"}}");

	(void)state;
	open_api();
	send(&request);
	host.queued_bytes = 64 << 20;
	for (int i = 0; i < 3; i++)
		change("/v3/kv/put", "{\"key\":\"YQ==\"}");
	change("/v3/kv/compaction", "{\"revision\":4}");
	host.queued_bytes = 0;
	change("/v3/kv/put", "{\"key\":\"Yg==\"}");
	assert_int_equal(said_count("\"mod_revision\":\"5\""), 1);
	request.on_gone(&request);
	close_api();
}

/* The store changes without a turn in between, as when a snapshot replaces it. */
static void test_api_watch__an_idle_watch_is_canceled_if_changes_were_skipped(void **state)
{
	struct http_request request = request_of("POST", "/v3/watch",
						 "{\"create_request\":{\"key\":\"Yg==\"}}"),
			    put = request_of("POST", "/v3/kv/put", "{\"key\":\"Yg==\"}");

	(void)state;
	open_api();
	send(&request);
	host.is_muted = true;
	api_serve(api, &put);
	api_serve(api, &put);
	change("/v3/kv/compaction", "{\"revision\":3}");
	assert_int_equal(said_count("\"canceled\":true,\"compact_revision\":\"3\""), 1);
	close_api();
}
