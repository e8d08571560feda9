/*
 * Tests of the gRPC server's defenses against floods and against slow or greedy clients, and of
 * the legitimate traffic that resembles them.
 */
#include "base/array.h"
#include "net/grpc/grpc_stream.h"
#include "unit/grpc_world.h"

static struct world w;
static struct client c, other;

static void begin(struct http_server_config config, uint32_t window)
{
	world_open(&w, config);
	client_open(&other, &w, 65535);
	client_open(&c, &w, window);
}

static void end(void)
{
	client_close(&c);
	client_close(&other);
	world_close(&w);
}

static const struct http_server_config defaults;

/* Repeat an attack until the server disconnects. */
static void expect_disconnect(void (*attack)(void))
{
	for (int round = 0; !c.is_closed; round++) {
		assert_true(round < 1000);
		for (int i = 0; i < 300; i++)
			attack();
		do
			client_step(&c);
		while (c.out.size > 0 && !c.is_closed);
	}
	assert_true(c.is_deaf || c.has_goaway);
	expect_echo(&other);
	end();
}

static void rapid_reset(void)
{
	uint32_t id = put_headers(&c, CALL("/wait"));

	put_data(&c, id, HELLO);
	put_number(&c, NGHTTP2_RST_STREAM, id, NGHTTP2_CANCEL);
}

static void ping(void)
{
	put_frame(&c, NGHTTP2_PING, 0, 0, SPAN_LITERAL("12345678"));
}

static void settings(void)
{
	put_window(&c, 100);
}

static void empty_data(void)
{
	put_frame(&c, NGHTTP2_DATA, 0, 1, SPAN_LITERAL(""));
}

static void window_update(void)
{
	put_number(&c, NGHTTP2_WINDOW_UPDATE, 0, 1);
}

static void priority(void)
{
	put_frame(&c, NGHTTP2_PRIORITY, 0, 1, SPAN_LITERAL("\0\0\0\0\1"));
}

static void unknown_frame(void)
{
	put_frame(&c, 200, 0, 0, SPAN_LITERAL(""));
}

static void new_stream(void)
{
	put_headers(&c, CALL("/chat"));
}

static void test_grpc_limits__every_flood_ends_its_connection(void **state)
{
	void (*const attacks[])(void) = { rapid_reset,   ping,     settings,      empty_data,
					  window_update, priority, unknown_frame, new_stream };

	(void)state;
	for (size_t i = 0; i < 2 * ARRAY_COUNT(attacks); i++) {
		begin(defaults, 65535);
		c.is_deaf = i % 2;
		put_headers(&c, CALL("/chat"));
		expect_disconnect(attacks[i / 2]);
		assert_int_equal(w.gone, w.calls - 1);
		assert_int_equal(w.disconnects, 1);
		assert_true(attacks[i / 2] != new_stream || w.gone == GRPC_STREAMS_MAX);
	}
}

static void continuation(void)
{
	put_frame(&c, NGHTTP2_CONTINUATION, 0, 1, SPAN_LITERAL(""));
}

static void test_grpc_limits__headers_must_end(void **state)
{
	(void)state;
	begin(defaults, 65535);
	put_frame(&c, NGHTTP2_HEADERS, 0, 1, SPAN_LITERAL("\x83"));
	expect_disconnect(continuation);
}

static void test_grpc_limits__an_oversized_header_is_not_buffered(void **state)
{
	static const char value[FRAME_BYTES];

	(void)state;
	begin(defaults, 65535);
	put_frame(&c, NGHTTP2_HEADERS, 0, 1, SPAN_LITERAL("\0\1a\x7f\xff\xff\2")); /* 48 KiB */
	put_frame(&c, NGHTTP2_CONTINUATION, 0, 1, span_of(value, sizeof(value)));
	UNTIL(&c, c.is_closed);
	assert_int_equal(c.goaway_code, NGHTTP2_ENHANCE_YOUR_CALM);
	end();
}

static void test_grpc_limits__headers_are_limited_after_decompression(void **state)
{
	char block[1000];

	(void)state;
	begin(defaults, 65535);
	memset(block, 0x83, sizeof(block)); /* each byte is ":method: POST" */
	put_frame(&c, NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, 1, span_of(block, sizeof(block)));
	UNTIL(&c, c.is_closed);
	assert_int_equal(c.goaway_code, NGHTTP2_ENHANCE_YOUR_CALM);
	end();
}

static void test_grpc_limits__pings_that_follow_data_are_free(void **state)
{
	(void)state;
	begin(defaults, 1 << 30);
	put_headers(&c, CALL("/chat"));
	UNTIL(&c, w.calls == 1);
	for (size_t i = 1; i <= GRPC_CREDIT_MAX; i++) {
		assert_int_equal(grpc_send(w.call, SPAN_LITERAL("event")), 0);
		ping();
		window_update();
		put_number(&c, NGHTTP2_WINDOW_UPDATE, 1, 10);
		client_step(&c);
	}
	expect_echo(&c);
	end();
}

static void test_grpc_limits__thousands_of_calls_may_be_canceled_at_once(void **state)
{
	(void)state;
	begin(defaults, 65535);
	for (int i = 0; i < 5000; i++)
		put_data(&c, put_headers(&c, CALL("/wait")), HELLO);
	for (uint32_t id = 1; id < c.next_id; id += 2)
		put_number(&c, NGHTTP2_RST_STREAM, id, NGHTTP2_CANCEL);
	client_sync(&c);
	assert_int_equal(w.gone, 5000);
	end();
}

static void test_grpc_limits__only_stalled_streams_time_out(void **state)
{
	(void)state;
	begin((struct http_server_config){ .stall_ms = 1 }, 0);
	put_headers(&c, CALL("/chat")); /* quiet */
	put_data(&c, put_headers(&c, CALL("/chat")), HELLO); /* has no window */
	put_data(&c, put_headers(&c, CALL("/chat")), SPAN_LITERAL("\0\0\0\0\5hel"));
	put_headers(&c, CALL("/wait")); /* lacks its message */
	client_sync(&c);
	fake_clock_set_step_us(10000);
	UNTIL(&c, c.seen[3].is_reset && c.seen[5].is_reset && c.seen[7].is_reset);
	fake_clock_set_step_us(0);
	client_sync(&c);
	assert_int_equal(w.gone, 3);
	put_end(&c, 1);
	expect_end(&c, 1, "grpc-status: 0\n");
	end();
}

static void test_grpc_limits__a_slow_stream_does_not_hold_back_the_others(void **state)
{
	struct buf message = make_message(50000);

	(void)state;
	begin(defaults, 100);
	put_data(&c, put_headers(&c, CALL("/echo")), buf_span(&message));
	for (int i = 0; i < 50; i++) {
		expect_echo(&c);
		put_number(&c, NGHTTP2_WINDOW_UPDATE, 1, 1000);
	}
	expect_end(&c, 1, "grpc-status: 0\n");
	assert_true(span_equal(buf_span(&c.seen[1].data), buf_span(&message)));
	buf_release(&message);
	end();
}

static void test_grpc_limits__a_reader_gets_time_for_what_it_has_received(void **state)
{
	struct buf message = make_message(1 << 20);
	const struct grpc_stream *s;
	uint64_t start_ms;

	(void)state;
	begin((struct http_server_config){ .stall_ms = 600000 }, 500000);
	start_ms = loop_now_ms(w.loop);
	put_headers(&c, CALL("/chat"));
	UNTIL(&c, w.calls == 1);
	s = w.grpc->connections->streams;
	assert_int_equal(grpc_send(w.call, buf_span(&message)), 0);
	UNTIL(&c, c.seen[1].data.size == 500000);
	assert_true(s->output_due_ms >= start_ms + 600000 + 500000);
	buf_release(&message);
	end();
}

static void test_grpc_limits__partial_messages_count_against_the_budget(void **state)
{
	struct buf message = make_message(1 << 20);

	(void)state;
	begin(defaults, 65535);
	put_headers(&other, CALL("/chat"));
	client_sync(&other);
	while (!c.is_closed) {
		assert_true(w.calls < LIMIT_HTTP_REQUESTS_BYTES / 65535 + 10);
		put_data(&c, put_headers(&c, CALL("/wait")), span_of(message.data, 65535));
		UNTIL(&c, c.out.size == 0 || c.is_closed);
	}
	assert_true(w.calls > LIMIT_HTTP_REQUESTS_BYTES / 65535);
	expect_echo(&other);
	buf_release(&message);
	end();
}

static void test_grpc_limits__unsent_responses_count_against_the_budget(void **state)
{
	(void)state;
	begin(defaults, 0);
	put_data(&c, put_headers(&c, CALL("/chat")), HELLO);
	client_sync(&c);
	grpc_keep(w.call, LIMIT_HTTP_ANSWERS_BYTES - 10);
	client_sync(&c);
	assert_int_equal(grpc_send(w.call, SPAN_LITERAL("")), 0);
	assert_int_equal(w.gone, 0); /* not inside a call from the handler */
	assert_int_equal(grpc_queued_bytes(w.call), LIMIT_HTTP_QUEUE_BYTES);
	UNTIL(&c, c.is_closed);
	assert_int_equal(w.gone, 1);
	expect_echo(&other);
	end();
}

static void test_grpc_limits__the_streams_of_all_connections_are_limited(void **state)
{
	static struct client more[4];

	(void)state;
	begin(defaults, 65535);
	for (size_t i = 0; i < 4; i++) {
		w.authenticates = i != 2;
		client_open(&more[i], &w, 65535);
		for (int k = 0; k < GRPC_SERVER_STREAMS_MAX / 4; k++)
			put_headers(&more[i], CALL("/chat"));
		client_sync(&more[i]);
	}
	expect_echo(&other);
	UNTIL(&more[2], more[2].is_closed);
	assert_int_equal(w.gone, GRPC_SERVER_STREAMS_MAX / 4);
	for (size_t i = 0; i < 4; i++)
		client_close(&more[i]);
	end();
}

static void test_grpc_limits__the_user_with_the_most_streams_is_evicted(void **state)
{
	static struct client more[8];

	(void)state;
	begin(defaults, 65535);
	w.authenticates = true;
	w.user_key = 1;
	for (int k = 0; k < GRPC_SERVER_STREAMS_MAX / 8 + 1; k++)
		put_headers(&c, CALL("/chat"));
	client_sync(&c);
	w.user_key = 2;
	for (size_t i = 0; i < 8; i++) {
		client_open(&more[i], &w, 65535);
		for (int k = 0; k < (i < 7 ? GRPC_SERVER_STREAMS_MAX / 8 - 1 : 7); k++)
			put_headers(&more[i], CALL("/chat"));
		client_sync(&more[i]);
	}
	assert_int_equal(w.gone, GRPC_SERVER_STREAMS_MAX / 8 - 1);
	assert_int_equal(w.disconnects, 1);
	client_sync(&c);
	for (size_t i = 0; i < 8; i++)
		client_close(&more[i]);
	end();
}

static void test_grpc_limits__held_input_counts_against_the_budget(void **state)
{
	(void)state;
	begin(defaults, 65535);
	put_headers(&c, CALL("/chat"));
	client_sync(&c);
	grpc_hold_input(w.call, LIMIT_HTTP_REQUESTS_BYTES + 1);
	UNTIL(&c, c.is_closed);
	expect_echo(&other);
	end();
}

enum {
	BURST_CLIENTS = 12,
	CALLBACK_US = 100
};

static size_t work_seen, work_most;

/* Return the number of callbacks that have taken time. */
static size_t work_done(void)
{
	return w.calls + w.messages + w.gone;
}

/* Record the largest number of callbacks in one iteration. */
static void measure_iteration(void *arg)
{
	size_t work = work_done() - work_seen;

	(void)arg;
	work_most = work > work_most ? work : work_most;
	work_seen += work;
}

static void put_many_messages(struct client *client)
{
	static const char empty_messages[5 * 2000];

	put_data(client, put_headers(client, CALL("/wait")),
		 span_of(empty_messages, sizeof(empty_messages)));
}

static void put_many_small_frames(struct client *client)
{
	uint32_t id = put_headers(client, CALL("/wait"));

	for (int i = 0; i < 2000; i++)
		put_data(client, id, HELLO);
}

static void put_many_calls(struct client *client)
{
	for (int i = 0; i < 700; i++)
		put_data(client, put_headers(client, CALL("/wait")), HELLO);
}

static void put_many_reset_calls(struct client *client)
{
	for (int i = 0; i < 700; i++)
		put_number(client, NGHTTP2_RST_STREAM, put_headers(client, CALL("/wait")),
			   NGHTTP2_CANCEL);
}

/* Send a burst from many connections at once, each of which causes this many callbacks. */
static void expect_burst_is_spread(void (*put_burst)(struct client *), size_t callbacks)
{
	static struct client more[BURST_CLIENTS];
	const size_t slice_callbacks = LOOP_SLICE_MS * 1000 / CALLBACK_US + 1;

	begin(defaults, 65535);
	w.cost_us = CALLBACK_US;
	work_seen = work_most = 0;
	loop_before_sleep(w.loop, measure_iteration, NULL);
	for (size_t i = 0; i < BURST_CLIENTS; i++) {
		client_open(&more[i], &w, 65535);
		client_sync(&more[i]);
	}
	for (size_t i = 0; i < BURST_CLIENTS; i++) {
		struct buf *out = &more[i].out;

		put_burst(&more[i]);
		assert_int_equal(write(more[i].fd, out->data, out->size), out->size);
	}
	expect_echo(&c);
	assert_in_range(work_done(), 0, BURST_CLIENTS * callbacks / 2);
	UNTIL(&c, work_done() >= BURST_CLIENTS * callbacks + 2); /* the echo causes two */
	assert_in_range(work_most, 1, 2 * slice_callbacks);
	assert_int_equal(w.disconnects, 0);
	loop_remove_hook(w.loop, measure_iteration, NULL);
	for (size_t i = 0; i < BURST_CLIENTS; i++)
		client_close(&more[i]);
	end();
}

static void test_grpc_limits__a_burst_is_spread_over_iterations(void **state)
{
	(void)state;
	expect_burst_is_spread(put_many_messages, 1 + 2000);
	expect_burst_is_spread(put_many_small_frames, 1 + 2000);
	expect_burst_is_spread(put_many_calls, 2 * 700);
	expect_burst_is_spread(put_many_reset_calls, 2 * 700);
}

static void test_grpc_limits__only_an_anonymous_connection_with_calls_is_evicted(void **state)
{
	static struct client third, fourth;

	(void)state;
	begin((struct http_server_config){ .connections_max = 2 }, 65535);
	put_headers(&c, CALL("/chat"));
	client_sync(&c);
	w.authenticates = true;
	put_headers(&other, CALL("/chat"));
	client_sync(&other);
	client_open(&third, &w, 65535);
	UNTIL(&c, c.is_closed);
	put_headers(&third, CALL("/chat"));
	client_sync(&third);
	client_open(&fourth, &w, 65535);
	UNTIL(&fourth, fourth.is_closed);
	expect_echo(&other);
	expect_echo(&third);
	client_close(&third);
	client_close(&fourth);
	end();
}
