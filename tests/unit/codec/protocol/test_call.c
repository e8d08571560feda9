/*
 * Tests of the RPC frame encoding, and of two links that exchange frames.
 */
#include "codec/protocol/call.h"

#include <errno.h>
#include <sys/socket.h>

#include "codec/hex.h"
#include "bin/rpc/link/call_link.h"
#include "unit/unit.h"

static void assert_bytes(const struct buf *b, const char *expected)
{
	char text[512];

	assert_true(b->size * 2 < sizeof(text));
	hex_encode(buf_span(b), text);
	assert_span(span_of(text, b->size * 2), expected);
}

static void test_call__the_frame_encoding_is_stable(void **state)
{
	struct buf b = BUF_INIT(1000);
	const char *const arguments[] = { "a b", "" };

	(void)state;
	call_write_start(&b, 1,
			 &(struct call_start){ .method = SPAN_LITERAL("run"),
					       .key = SPAN_LITERAL("k"),
					       .timeout_ms = 258,
					       .count = 2 },
			 arguments);
	assert_bytes(&b, "01"
			 "00000001"
			 "00000022"
			 "00"
			 "0000000000000102"
			 "00000003"
			 "72756e"
			 "00000001"
			 "6b"
			 "00000002"
			 "00000005"
			 "6120620000");
	buf_reset(&b);
	call_write_end(&b, 2, &(struct call_end){ .code = 137, .is_late = true });
	call_write_credit(&b, 2, 1, 65536);
	call_write(&b, CALL_OUTPUT, 3, SPAN_LITERAL("x"));
	assert_bytes(&b, "08"
			 "00000002"
			 "00000005"
			 "89"
			 "01"
			 "00"
			 "00"
			 "00"
			 "05"
			 "00000002"
			 "00000005"
			 "01"
			 "00010000"
			 "06"
			 "00000003"
			 "00000001"
			 "78");
	buf_release(&b);
}

static void test_call__arguments_round_trip(void **state)
{
	struct buf b = BUF_INIT(1 << 20);
	const char *const arguments[] = { "", "\n\xff", "--", "" };
	struct call_frame frame;
	struct call_start start = { .method = SPAN_LITERAL("m"), .count = 4, .is_repeated = true };

	(void)state;
	call_write_start(&b, 7, &start, arguments);
	for (size_t size = 0; size < b.size; size++)
		assert_int_equal(call_read(span_of(b.data, size), &frame), 0);
	assert_int_equal(call_read(buf_span(&b), &frame), b.size);
	assert_int_equal(frame.call, 7);
	assert_int_equal(call_read_start(frame.payload, &start), 0);
	assert_true(start.is_repeated);
	assert_int_equal(start.count, 4);
	for (size_t i = 0; i < 4; i++)
		assert_span(call_argument(&start.arguments), arguments[i]);
	assert_int_equal(start.arguments.len, 0);
	buf_release(&b);
}

static void test_call__the_input_hash_is_optional(void **state)
{
	(void)state;
	for (uint64_t hash = 0; hash < 2; hash++) {
		struct buf b = BUF_INIT(1 << 20);
		struct call_start start = { .input_hash = 7 };
		struct call_frame frame;

		call_write_start(
			&b, 1,
			&(struct call_start){ .method = SPAN_LITERAL("m"), .input_hash = hash },
			NULL);
		assert_int_equal(call_read(buf_span(&b), &frame), b.size);
		assert_int_equal(call_read_start(frame.payload, &start), 0);
		assert_int_equal(start.input_hash, hash);
		buf_release(&b);
	}
}

static void test_call__a_submission_round_trips(void **state)
{
	struct buf b = BUF_INIT(1000);
	const char *const arguments[] = { "v17" };
	struct call_start got;
	struct call_frame frame;

	(void)state;
	call_write_start(&b, 1,
			 &(struct call_start){ .method = SPAN_LITERAL("deploy"),
					       .key = SPAN_LITERAL("k"),
					       .count = 1,
					       .is_detached = true,
					       .is_key_generated = true },
			 arguments);
	assert_int_equal(call_read(buf_span(&b), &frame), b.size);
	assert_int_equal(frame.type, CALL_SUBMIT);
	assert_int_equal(call_read_submit(frame.payload, &got), 0);
	assert_true(got.is_detached && got.is_key_generated && !got.is_repeated);
	assert_span(got.key, "k");
	assert_span(call_argument(&got.arguments), "v17");
	assert_int_equal(call_read_submit(SPAN_LITERAL(""), &got), -EBADMSG);
	buf_release(&b);
}

static void test_call__a_job_round_trips_only_with_a_known_state(void **state)
{
	struct buf b = BUF_INIT(1000);
	struct call_job got, job = { .id = SPAN_LITERAL("1f"),
				     .method = SPAN_LITERAL("backup"),
				     .caller = SPAN_LITERAL("key:ci"),
				     .reason = SPAN_LITERAL("why"),
				     .state = CALL_JOB_UNKNOWN,
				     .end = { .code = 3, .is_cut = true },
				     .dropped_bytes = 5,
				     .offset = (uint64_t)1 << 40 };
	struct call_frame frame;

	(void)state;
	call_write_job(&b, 1, &job);
	assert_int_equal(call_read(buf_span(&b), &frame), b.size);
	assert_int_equal(call_read_job(frame.payload, &got), 0);
	assert_span(got.caller, "key:ci");
	assert_span(got.reason, "why");
	assert_true(got.end.code == 3 && got.end.is_cut && got.dropped_bytes == 5);
	assert_int_equal(got.offset, job.offset);
	buf_reset(&b);
	job.state++;
	call_write_job(&b, 1, &job);
	assert_int_equal(call_read_job(span_from(buf_span(&b), CALL_HEAD_BYTES), &got), -EBADMSG);
	buf_release(&b);
}

static void test_call__oversized_and_unknown_frames_are_rejected(void **state)
{
	static const char *const bad[] = {
		"\0",
		"\x0e",
		"\x07\0\0\0\1\0\1\0\1", /* 65537 bytes of output */
		"\x01\0\0\0\1\0\x30\0\1",
	};
	static const size_t sizes[] = { 1, 1, 9, 9 };
	struct call_frame frame;

	(void)state;
	for (size_t i = 0; i < 4; i++)
		assert_int_equal(call_read(span_of(bad[i], sizes[i]), &frame), -EBADMSG);
}

/* --- Two links on one loop. */

struct side {
	struct loop *loop;
	struct call_link *link, **other;
	size_t got, frames;
	int end; /* the error passed to on_end; 1 until then */
	bool answers;
	size_t rooms; /* number of on_room calls */
};

static int on_frame(void *arg, const struct call_frame *frame)
{
	struct side *s = arg;

	s->got += frame->payload.len;
	s->frames++;
	if (s->answers)
		call_write(call_link_out(s->link), frame->type, frame->call, frame->payload);
	else if (s->frames == 100)
		call_link_finish(s->link);
	return 0;
}

static void on_room(void *arg)
{
	struct side *s = arg;

	s->rooms++;
}

static void on_end(void *arg, int error)
{
	struct side *s = arg;

	s->end = error;
	call_link_free(s->link);
	s->link = NULL;
	if (*s->other == NULL)
		loop_stop(s->loop);
}

static void open_side(struct side *s, int fd, struct side *other)
{
	s->other = &other->link;
	s->end = 1;
	s->link = call_link_new(
		&(struct call_link_config){ .loop = s->loop,
					    .stream = stream_new(s->loop, fd, NULL, NULL),
					    .on_frame = on_frame,
					    .on_room = on_room,
					    .on_end = on_end,
					    .arg = s });
	assert_non_null(s->link);
}

static void test_call__links_transfer_more_data_than_their_buffers_hold(void **state)
{
	static char piece[CALL_DATA_BYTES_MAX];
	struct loop *loop = loop_new();
	struct side a = { .loop = loop }, b = { .loop = loop, .answers = true };
	int ends[2];

	(void)state;
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
	open_side(&a, ends[0], &b);
	open_side(&b, ends[1], &a);
	for (int i = 0; i < 100; i++)
		call_write(call_link_out(a.link), CALL_INPUT, 1, span_of(piece, sizeof(piece)));
	assert_true(call_link_is_full(a.link));
	assert_int_equal(loop_run(loop), 0);
	assert_int_equal(a.got, 100 * sizeof(piece));
	assert_int_equal(a.end, 0);
	assert_int_equal(b.end, 0);
	loop_free(loop);
}

/* A writer that found the link full may be waiting for on_room. */
static void test_call__a_full_link_calls_on_room_even_if_one_write_drains_it(void **state)
{
	static char piece[CALL_DATA_BYTES_MAX];
	struct loop *loop = loop_new();
	struct side a = { .loop = loop }, b = { .loop = loop };
	int ends[2], size = 8 << 20;

	(void)state;
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
	if (setsockopt(ends[0], SOL_SOCKET, SO_SNDBUFFORCE, &size, sizeof(size)) < 0)
		size = 0; /* without the privilege, the data drains in several writes */
	open_side(&a, ends[0], &b);
	open_side(&b, ends[1], &a);
	for (int i = 0; i < 20; i++)
		call_write(call_link_out(a.link), CALL_INPUT, 1, span_of(piece, sizeof(piece)));
	assert_true(call_link_is_full(a.link));
	call_link_finish(b.link);
	assert_int_equal(loop_run(loop), 0);
	assert_true(a.rooms > 0 || size == 0);
	loop_free(loop);
}

static void test_call__a_link_closes_on_a_foreign_protocol(void **state)
{
	struct loop *loop = loop_new();
	struct side a = { .loop = loop }, none = { .loop = loop };
	int ends[2];

	(void)state;
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
	open_side(&a, ends[0], &none);
	assert_int_equal(write(ends[1], "HTTP/1.1 400 Bad Request\r\n", 26), 26);
	assert_int_equal(loop_run(loop), 0);
	assert_int_equal(a.end, -EBADMSG);
	assert_int_equal(a.frames, 0);
	close(ends[1]);
	loop_free(loop);
}
