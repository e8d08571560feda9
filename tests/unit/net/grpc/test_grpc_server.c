/*
 * Tests of gRPC calls over HTTP/2: framing, statuses, flow control, and the handover of a
 * connection from the HTTP server.
 */
#include <stdio.h>
#include <zlib.h>

#include "net/grpc/grpc_wire.h"
#include "unit/grpc_world.h"

#define RESPONSE ":status: 200\ncontent-type: application/grpc\n"

static struct world w;
static struct client c;

static void begin(uint32_t window)
{
	world_open(&w, (struct http_server_config){ .loop = NULL });
	client_open(&c, &w, window);
}

static void end(void)
{
	client_close(&c);
	world_close(&w);
}

static void test_grpc_server__a_call_may_arrive_one_byte_at_a_time(void **state)
{
	struct buf all = BUF_INIT(1000);

	(void)state;
	begin(65535);
	put_data(&c, put_headers(&c, CALL("/echo")), HELLO);
	buf_move(&all, &c.out);
	for (size_t i = 0; i < all.size; i++) {
		buf_add_char(&c.out, all.data[i]);
		client_step(&c);
	}
	expect_end(&c, 1, RESPONSE "\ngrpc-status: 0\n\n");
	assert_true(span_equal(buf_span(&c.seen[1].data), HELLO));
	buf_release(&all);
	end();
}

static void test_grpc_server__http_1_may_start_like_the_preface(void **state)
{
	char text[12];

	(void)state;
	world_open(&w, (struct http_server_config){ .loop = NULL });
	client_connect(&c, &w);
	c.is_deaf = true;
	buf_add_str(&c.out, "P");
	client_step(&c);
	buf_add_str(&c.out, "OST / HTTP/1.1\r\n\r\n");
	UNTIL(&c, recv(c.fd, text, sizeof(text), 0) > 0);
	assert_memory_equal(text, "HTTP/1.1 204", sizeof(text));
	end();
}

static void test_grpc_server__metadata_arrives_despite_an_invalid_authority(void **state)
{
	(void)state;
	begin(65535);
	put_headers(&c,
		    ":authority=#initially=[http://a:1]\n" CALL(
			    "/a.B/C") "token=t\nauthorization=a\ngrpc-timeout=2S\nhasleader=true");
	UNTIL(&c, w.calls == 1);
	assert_true(span_equal(w.call->path, SPAN_LITERAL("/a.B/C")));
	assert_true(span_equal(w.call->token, SPAN_LITERAL("t")));
	assert_in_range(w.call->timeout_ms, 2000, 2001);
	assert_true(w.call->requires_leader);
	put_headers(&c, CALL("/a.B/C") "authorization=a");
	UNTIL(&c, w.calls == 2);
	assert_true(span_equal(w.call->token, SPAN_LITERAL("a")));
	assert_int_equal(w.call->timeout_ms, 0);
	assert_false(w.call->requires_leader);
	end();
	assert_int_equal(w.gone, 2);
}

static void test_grpc_server__an_error_is_one_frame_and_needs_no_window(void **state)
{
	(void)state;
	begin(0);
	put_headers(&c, CALL("/wait"));
	UNTIL(&c, w.calls == 1);
	grpc_finish(w.call, 5, " 100% \xc3\xa9\r\nx ");
	expect_end(&c, 1, RESPONSE "grpc-status: 5\ngrpc-message: %20100%25 %C3%A9%0D%0Ax%20\n\n");
	end();
	assert_int_equal(w.gone, 0);
}

static void test_grpc_server__a_long_text_is_cut_between_characters(void **state)
{
	char text[4002] = "x", room[GRPC_TEXT_BYTES];

	(void)state;
	for (size_t i = 1; i < 4001; i += 2)
		memcpy(text + i, "\xc3\xa9", 2);
	assert_true(span_ends(grpc_wire_encode_text(text, room), SPAN_LITERAL("%C3%A9")));
}

static void expect_refusal(const char *headers, struct span data, const char *text)
{
	uint32_t id = put_headers(&c, headers);

	put_data(&c, id, data);
	put_end(&c, id);
	expect_end(&c, id, text);
}

static void test_grpc_server__a_malformed_call_fails_alone(void **state)
{
	(void)state;
	begin(65535);
	expect_refusal(":method=GET\n:path=/metrics", HELLO, ":status: 415\n");
	expect_refusal(CALL("/echo") ":method=PUT", HELLO, ":status: 405\n");
	expect_refusal(CALL("/echo") "grpc-encoding=br", HELLO, "grpc-status: 12\n");
	expect_refusal(
		CALL("/echo"), SPAN_LITERAL("\0\0\x20\0\1"),
		"8\ngrpc-message: grpc: received message larger than max (2097153 vs. 2097152)");
	expect_refusal(CALL("/echo"), SPAN_LITERAL("\1\0\0\0\0"), "compressed flag set");
	expect_refusal(CALL("/echo"), SPAN_LITERAL("\2\0\0\0\0"), "payload format 2");
	expect_refusal(CALL("/echo"), SPAN_LITERAL("\0\0\0\0\2x"),
		       "13\ngrpc-message: unexpected EOF");
	expect_refusal(CALL("/echo") "grpc-encoding=gzip", SPAN_LITERAL("\1\0\0\0\1x"),
		       "failed to decompress");
	assert_int_equal(w.messages, 0);
	expect_echo(&c);
	assert_int_equal(w.gone, 5);
	end();
}

/* Put a compressed message of `size` bytes. */
static uint32_t put_gzip(uint32_t size)
{
	struct buf plain = make_message(size);
	char packed[1 << 15];
	z_stream z = { .next_in = (Bytef *)plain.data + 5,
		       .avail_in = size,
		       .next_out = (Bytef *)packed + 5,
		       .avail_out = sizeof(packed) - 5 };
	uint32_t id = put_headers(&c, CALL("/echo") "grpc-encoding=gzip");

	assert_int_equal(deflateInit2(&z, 1, Z_DEFLATED, 31, 8, Z_DEFAULT_STRATEGY), Z_OK);
	assert_int_equal(deflate(&z, Z_FINISH), Z_STREAM_END);
	grpc_wire_put_prefix(packed, (uint32_t)z.total_out);
	packed[0] = 1;
	put_data(&c, id, span_of(packed, 5 + z.total_out));
	deflateEnd(&z);
	buf_release(&plain);
	return id;
}

static void test_grpc_server__gzip_is_accepted_up_to_the_size_limit(void **state)
{
	(void)state;
	begin(1 << 30);
	w.authenticates = true;
	expect_end(&c, put_gzip(2 << 20), "grpc-status: 0\n");
	assert_int_equal(c.seen[1].data.size, 5 + (2 << 20));
	expect_end(&c, put_gzip((2 << 20) + 1), "after decompression larger than max 2097152");
	end();
}

static void test_grpc_server__an_anonymous_gzip_message_must_be_small(void **state)
{
	(void)state;
	begin(1 << 30);
	expect_end(&c, put_gzip(16 << 10), "grpc-status: 0\n");
	expect_end(&c, put_gzip((16 << 10) + 1), "after decompression larger than max 16384");
	end();
}

static void test_grpc_server__messages_need_not_align_with_frames(void **state)
{
	const struct span all = SPAN_LITERAL("\0\0\0\0\1a\0\0\0\0\0\0\0\0\0\2bc");

	(void)state;
	begin(65535);
	for (size_t cut = 1; cut < all.len; cut++) {
		uint32_t id = put_headers(&c, CALL("/chat"));

		put_data(&c, id, span_of(all.data, cut));
		put_data(&c, id, span_from(all, cut));
		put_end(&c, id);
		expect_end(&c, id, "grpc-status: 0\n");
		assert_true(span_equal(buf_span(&c.seen[id].data), all));
	}
	end();
}

static void test_grpc_server__a_paused_call_gets_no_window_while_others_proceed(void **state)
{
	struct buf message = make_message(20000);
	struct grpc_call *paused;

	(void)state;
	begin(65535);
	w.pauses = true;
	put_headers(&c, CALL("/wait"));
	for (int i = 0; i < 3; i++)
		put_data(&c, 1, buf_span(&message));
	client_sync(&c);
	paused = w.call;
	w.pauses = false;
	expect_echo(&c);
	assert_int_equal(c.seen[1].window, 0);
	grpc_resume_input(paused);
	assert_int_equal(w.messages, 1);
	UNTIL(&c, w.messages == 4 && c.seen[1].window == 3 * message.size);
	grpc_pause_input(paused);
	put_end(&c, 1);
	client_sync(&c);
	assert_int_equal(w.input_ends, 0);
	grpc_resume_input(paused);
	UNTIL(&c, w.input_ends == 1);
	buf_release(&message);
	end();
}

static void test_grpc_server__large_uploads_take_turns(void **state)
{
	struct buf message = make_message(2 << 20);

	(void)state;
	begin(65535);
	for (int i = 0; i < 10; i++)
		put_data(&c, put_headers(&c, CALL("/wait")), span_of(message.data, 60000));
	client_sync(&c);
	assert_true(c.seen[15].window >= 2 << 20);
	assert_int_equal(c.seen[17].window, 0);
	put_data(&c, 1, span_from(buf_span(&message), 60000));
	UNTIL(&c, c.seen[17].window > 0);
	assert_int_equal(w.messages, 1);
	assert_int_equal(c.seen[19].window, 0);
	put_number(&c, NGHTTP2_RST_STREAM, 3, NGHTTP2_CANCEL);
	UNTIL(&c, c.seen[19].window > 0);
	buf_release(&message);
	end();
}

/* Let the server sweep its connections once. */
static void pass_a_second(void)
{
	fake_clock_advance_ms(1000);
	client_step(&c);
	client_sync(&c);
}

static void answer_ping(void)
{
	put_frame(&c, NGHTTP2_PING, NGHTTP2_FLAG_ACK, 0, SPAN_LITERAL("\0\0\0\0\0\0\0\0"));
	client_sync(&c);
}

static void test_grpc_server__uploads_stop_waiting_only_if_a_live_client_is_blocked(void **state)
{
	struct buf message = make_message(2 << 20);

	(void)state;
	begin(65535);
	for (int i = 0; i < 10; i++)
		put_data(&c, put_headers(&c, CALL("/wait")), span_of(message.data, 60000));
	client_sync(&c);
	/* The client pauses, and a sweep falls between its first two frames after the pause. */
	for (int i = 0; i < 3; i++)
		pass_a_second();
	fake_clock_advance_ms(999);
	answer_ping();
	fake_clock_advance_ms(1);
	client_sync(&c);
	put_data(&c, 1, span_of(message.data + 60000, 1000));
	client_sync(&c);
	pass_a_second();
	assert_int_equal(c.seen[17].window, 0);
	answer_ping();
	pass_a_second();
	assert_true(c.seen[17].window >= 2 << 20);
	assert_true(c.seen[19].window >= 2 << 20);
	buf_release(&message);
	end();
}

static void test_grpc_server__draining_serves_calls_that_wait_for_a_turn(void **state)
{
	(void)state;
	begin(65535);
	client_sync(&c);
	w.cost_us = 1000 * LOOP_SLICE_MS;
	for (int i = 0; i < 10; i++) {
		uint32_t id = put_headers(&c, CALL("/echo"));

		put_data(&c, id, HELLO);
		put_end(&c, id);
	}
	UNTIL(&c, w.calls > 0);
	assert_true(w.calls < 10);
	http_server_drain(w.http);
	UNTIL(&c, http_server_waiting(w.http) == 0);
	assert_int_equal(w.calls, 10);
	expect_end(&c, 19, "grpc-status: 0\n");
	UNTIL(&c, c.has_goaway);
	end();
}

static void test_grpc_server__draining_serves_http_requests_that_wait_for_a_turn(void **state)
{
	static const char request[] = "GET / HTTP/1.1\r\n\r\n";
	struct client plain;
	char response[13] = "";

	(void)state;
	begin(65535);
	client_connect(&plain, &w);
	client_sync(&c);
	/* The calls use up both time slices of an iteration. */
	w.cost_us = 1000 * LOOP_SLICE_MS;
	for (int i = 0; i < 10; i++)
		put_headers(&c, CALL("/chat"));
	assert_int_equal(send(c.fd, c.out.data, c.out.size, 0), c.out.size);
	buf_reset(&c.out);
	assert_int_equal(send(plain.fd, request, strlen(request), 0), strlen(request));
	client_step(&c);
	assert_int_equal(recv(plain.fd, response, 1, 0), -1);
	http_server_drain(w.http);
	UNTIL(&c, http_server_waiting(w.http) == 0);
	assert_int_equal(recv(plain.fd, response, 12, 0), 12);
	assert_string_equal(response, "HTTP/1.1 204");
	client_close(&plain);
	end();
}

static void test_grpc_server__pieces_follow_the_window(void **state)
{
	(void)state;
	begin(6);
	put_headers(&c, CALL("/wait"));
	UNTIL(&c, w.calls == 1);
	assert_int_equal(grpc_send_begin(w.call, (uint64_t)1 << 31), -EMSGSIZE);
	assert_int_equal(grpc_send_begin(w.call, 5), 0);
	assert_int_equal(grpc_send_piece(w.call, SPAN_LITERAL("hel")), 0);
	client_sync(&c);
	assert_int_equal(grpc_queued_bytes(w.call), 2);
	assert_int_equal(w.drains, 0);
	put_number(&c, NGHTTP2_WINDOW_UPDATE, 1, 2);
	UNTIL(&c, w.drains == 1);
	assert_int_equal(grpc_send_piece(w.call, SPAN_LITERAL("lo")), 0);
	grpc_finish(w.call, 9, "late");
	put_number(&c, NGHTTP2_WINDOW_UPDATE, 1, 2);
	expect_end(&c, 1, "\n\ngrpc-status: 9\ngrpc-message: late\n");
	assert_true(span_equal(buf_span(&c.seen[1].data), HELLO));
	end();
}

static void test_grpc_server__an_incomplete_response_resets_the_stream(void **state)
{
	(void)state;
	begin(65535);
	put_headers(&c, CALL("/wait"));
	UNTIL(&c, w.calls == 1);
	assert_int_equal(grpc_send_begin(w.call, 5), 0);
	grpc_finish(w.call, GRPC_OK, "");
	UNTIL(&c, c.seen[1].is_reset);
	assert_false(c.seen[1].is_ended);
	expect_echo(&c);
	end();
}

static void test_grpc_server__a_large_response_does_not_delay_a_small_one(void **state)
{
	(void)state;
	begin(1 << 30);
	put_headers(&c, CALL("/wait"));
	UNTIL(&c, w.calls == 1);
	memset(grpc_send_room(w.call, 8 << 20), 'x', 8 << 20);
	assert_null(grpc_send_room(w.call, LIMIT_HTTP_QUEUE_BYTES));
	grpc_finish(w.call, GRPC_OK, "");
	expect_echo(&c);
	assert_false(c.seen[1].is_ended);
	expect_end(&c, 1, "grpc-status: 0\n");
	assert_int_equal(c.seen[1].data.size, 5 + (8 << 20));
	assert_null(memchr(c.seen[1].data.data + 5, 0, 8 << 20));
	end();
}

static void test_grpc_server__draining_lets_open_calls_finish(void **state)
{
	(void)state;
	begin(65535);
	put_headers(&c, CALL("/chat"));
	client_sync(&c);
	assert_int_equal(http_server_waiting(w.http), 0);
	put_headers(&c, CALL("/wait"));
	client_sync(&c);
	http_server_drain(w.http);
	UNTIL(&c, c.has_goaway);
	assert_int_equal(c.goaway_code, NGHTTP2_NO_ERROR);
	assert_int_equal(http_server_waiting(w.http), 1);
	put_headers(&c, CALL("/echo"));
	put_end(&c, 1);
	grpc_finish(w.call, GRPC_OK, "");
	expect_end(&c, 1, "grpc-status: 0\n");
	expect_end(&c, 3, "grpc-status: 0\n");
	UNTIL(&c, c.is_closed);
	assert_int_equal(w.calls, 2);
	end();
}

/* That is the size of paxosd's longest login token. */
static void test_grpc_server__a_token_of_617_bytes_arrives_whole(void **state)
{
	char headers[1024];

	(void)state;
	begin(65535);
	(void)snprintf(headers, sizeof(headers), CALL("/a.B/C") "token=%0617d", 0);
	put_headers(&c, headers);
	UNTIL(&c, w.calls == 1);
	assert_int_equal(w.call->token.len, 617);
	end();
}
