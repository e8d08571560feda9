/*
 * A gRPC server and clients that write raw HTTP/2 frames, all in one thread. The methods are:
 *
 *	/echo	responds with its message
 *	/chat	echoes every message, and finishes at the end of input
 *	other	waits; the test acts on w->call
 */
#ifndef UNIT_GRPC_WORLD_H
#define UNIT_GRPC_WORLD_H

#include <errno.h>
#include <nghttp2/nghttp2.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/mem.h"
#include "codec/wire.h"
#include "net/grpc/grpc_server.h"
#include "net/http/http_server.h"
#include "net/limit.h"
#include "os/clock.h"
#include "unit/fake_clock.h"

#define PREFACE "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

/* Run the server and the client until the condition holds. The real clock detects a hang. */
#define UNTIL(c, condition) \
	for (uint64_t end_ms = clock_wall_ms() + 120000; !(condition); client_step(c)) \
	assert_true(clock_wall_ms() < end_ms)

enum {
	FRAME_BYTES = 16384,
	TRACKED_IDS = 128
};

struct world {
	struct loop *loop;
	struct loop_timer *stop;
	struct http_server *http;
	struct grpc_server *grpc;
	struct grpc_call *call; /* the latest */
	size_t calls, messages, input_ends, drains, gone;
	uint64_t cost_us; /* by which each call, message and on_gone advances the clock */
	bool pauses; /* new calls start paused */
	bool authenticates;
	uint64_t user_key; /* of new calls */
	size_t disconnects;
};

/* What a client has received on one stream. */
struct seen {
	struct buf headers; /* "name: value\n" for each, and "\n" after each frame */
	struct buf data;
	uint64_t window; /* the sum of the updates */
	bool is_ended, is_reset;
};

struct client {
	struct world *world;
	int fd;
	uint32_t next_id;
	nghttp2_hd_inflater *inflater;
	struct buf in, out;
	struct seen seen[TRACKED_IDS]; /* higher IDs share seen[0] */
	size_t pongs;
	bool is_deaf; /* it reads nothing */
	bool is_closed, has_goaway;
	uint32_t goaway_code;
};

static inline void world_spend_time(const struct world *w)
{
	fake_clock.now_us += w->cost_us;
}

static inline void world_on_message(struct grpc_call *call, struct span message)
{
	bool is_echo = span_equal(call->path, SPAN_LITERAL("/echo"));

	((struct world *)call->user)->messages++;
	world_spend_time(call->user);
	if (is_echo || span_equal(call->path, SPAN_LITERAL("/chat")))
		assert_int_equal(grpc_send(call, message), 0);
	if (is_echo)
		grpc_finish(call, GRPC_OK, NULL);
}

static inline void world_on_input_end(struct grpc_call *call)
{
	((struct world *)call->user)->input_ends++;
	if (span_equal(call->path, SPAN_LITERAL("/chat")))
		grpc_finish(call, GRPC_OK, "");
}

static inline void world_on_drained(struct grpc_call *call)
{
	((struct world *)call->user)->drains++;
}

static inline void world_on_gone(struct grpc_call *call)
{
	((struct world *)call->user)->gone++;
	world_spend_time(call->user);
}

static inline void world_on_call(void *arg, struct grpc_call *call)
{
	struct world *w = arg;

	w->call = call;
	w->calls++;
	world_spend_time(w);
	call->user = w;
	call->is_stream = span_equal(call->path, SPAN_LITERAL("/chat"));
	call->on_message = world_on_message;
	call->on_input_end = world_on_input_end;
	call->on_drained = world_on_drained;
	call->on_gone = world_on_gone;
	grpc_set_anonymous(call, !w->authenticates);
	if (w->user_key != 0)
		grpc_set_user(call, w->user_key);
	if (w->pauses)
		grpc_pause_input(call);
}

static inline void world_on_disconnect(void *arg, const struct address *address, const char *reason)
{
	(void)address, (void)reason;
	((struct world *)arg)->disconnects++;
}

static inline void world_on_request(void *arg, struct http_request *request)
{
	(void)arg;
	http_reply(request, 204, NULL, SPAN_LITERAL(""));
}

static inline void world_stop(void *loop)
{
	loop_stop(loop);
}

/* Nothing times out unless config sets stall_ms and the test advances the clock. */
static inline void world_open(struct world *w, struct http_server_config config)
{
	fake_clock_start();
	*w = (struct world){ .loop = loop_new() };
	w->stop = loop_timer_new(w->loop, world_stop, w->loop);
	config.loop = w->loop;
	config.handler = world_on_request;
	config.stall_ms = config.stall_ms == 0 ? 3600 * 1000 : config.stall_ms;
	w->http = http_server_new(&config);
	w->grpc =
		grpc_server_new(&(struct grpc_server_config){ .loop = w->loop,
							      .http = w->http,
							      .handler = world_on_call,
							      .on_disconnect = world_on_disconnect,
							      .arg = w });
}

static inline void world_close(struct world *w)
{
	grpc_server_free(w->grpc);
	http_server_free(w->http);
	loop_timer_free(w->stop);
	loop_free(w->loop);
}

/* Connect without sending anything. */
static inline void client_connect(struct client *c, struct world *w)
{
	int fds[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
	http_server_adopt(w->http, stream_new(w->loop, fds[0], NULL, NULL), NULL, NULL);
	*c = (struct client){ .world = w, .fd = fds[1], .next_id = 1 };
	assert_int_equal(nghttp2_hd_inflate_new(&c->inflater), 0);
	buf_init(&c->in, 1 << 20);
	buf_init(&c->out, 1 << 28);
	for (size_t i = 0; i < TRACKED_IDS; i++) {
		buf_init(&c->seen[i].headers, 1 << 16);
		buf_init(&c->seen[i].data, 1 << 24);
	}
}

static inline void client_close(struct client *c)
{
	close(c->fd);
	nghttp2_hd_inflate_del(c->inflater);
	buf_release(&c->in);
	buf_release(&c->out);
	for (size_t i = 0; i < TRACKED_IDS; i++) {
		buf_release(&c->seen[i].headers);
		buf_release(&c->seen[i].data);
	}
}

static inline void add_u32(struct buf *b, uint32_t n)
{
	for (int shift = 24; shift >= 0; shift -= 8)
		buf_add_char(b, (char)(n >> shift));
}

static inline void put_frame(struct client *c, uint8_t type, uint8_t flags, uint32_t id,
			     struct span payload)
{
	add_u32(&c->out, (uint32_t)payload.len << 8 | type);
	buf_add_char(&c->out, (char)flags);
	add_u32(&c->out, id);
	buf_add(&c->out, payload);
}

/* Put a frame whose payload is one number: WINDOW_UPDATE or RST_STREAM. */
static inline void put_number(struct client *c, uint8_t type, uint32_t id, uint32_t number)
{
	add_u32(&c->out, 4 << 8 | (uint32_t)type);
	buf_add_char(&c->out, 0);
	add_u32(&c->out, id);
	add_u32(&c->out, number);
}

/* Set the initial window of every stream. */
static inline void put_window(struct client *c, uint32_t window)
{
	const char setting[] = { 0,
				 NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
				 (char)(window >> 24),
				 (char)(window >> 16),
				 (char)(window >> 8),
				 (char)window };

	put_frame(c, NGHTTP2_SETTINGS, 0, 0, span_of(setting, sizeof(setting)));
}

/* Connect, with this window for each stream and a large one for the connection. */
static inline void client_open(struct client *c, struct world *w, uint32_t window)
{
	client_connect(c, w);
	buf_add_str(&c->out, PREFACE);
	put_window(c, window);
	put_number(c, NGHTTP2_WINDOW_UPDATE, 0, 1 << 30);
}

/* Start a stream with headers of the form "name=value\nname=value", and return its ID. */
static inline uint32_t put_headers(struct client *c, const char *lines)
{
	struct buf block = BUF_INIT(FRAME_BYTES);
	struct span rest = span_str(lines), line, name;

	while (span_cut(&rest, '\n', &line) && span_cut(&line, '=', &name) && line.len > 0) {
		buf_addf(&block, "%c%c%.*s", 0, (int)name.len, (int)name.len, name.data);
		if (line.len < 127) /* a longer length takes further bytes (RFC 7541, 5.1) */
			buf_add_char(&block, (char)line.len);
		else
			buf_addf(&block, "%c%c%c", 127, (int)((line.len - 127) % 128 + 128),
				 (int)((line.len - 127) / 128));
		buf_add(&block, line);
	}
	put_frame(c, NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, c->next_id, buf_span(&block));
	buf_release(&block);
	c->next_id += 2;
	return c->next_id - 2;
}

#define CALL(path) ":method=POST\n:path=" path "\ncontent-type=application/grpc\n"

static inline void put_data(struct client *c, uint32_t id, struct span bytes)
{
	for (; bytes.len > 0; bytes = span_from(bytes, FRAME_BYTES))
		put_frame(c, NGHTTP2_DATA, 0, id,
			  span_of(bytes.data, bytes.len < FRAME_BYTES ? bytes.len : FRAME_BYTES));
}

static inline void put_end(struct client *c, uint32_t id)
{
	put_frame(c, NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, id, SPAN_LITERAL(""));
}

#define HELLO SPAN_LITERAL("\0\0\0\0\5hello")

static inline void read_headers(struct client *c, struct buf *to, struct span block)
{
	for (int flags = 0; !(flags & NGHTTP2_HD_INFLATE_FINAL);) {
		nghttp2_nv field;
		ssize_t n = nghttp2_hd_inflate_hd2(c->inflater, &field, &flags,
						   (const uint8_t *)block.data, block.len, 1);

		assert_true(n >= 0);
		block = span_from(block, (size_t)n);
		if (flags & NGHTTP2_HD_INFLATE_EMIT)
			buf_addf(to, "%s: %s\n", (char *)field.name, (char *)field.value);
	}
	nghttp2_hd_inflate_end_headers(c->inflater);
	buf_add_char(to, '\n');
}

/* Record the frame at the start of input and return its size, or 0 if it is incomplete. */
static inline size_t read_frame(struct client *c, struct span input)
{
	struct wire r = wire_reader(input);
	uint32_t first = wire_u32(&r), type = first & 255, flags = wire_u8(&r), id = wire_u32(&r);
	struct span payload = wire_raw(&r, first >> 8);
	struct seen *seen = &c->seen[id < TRACKED_IDS ? id : 0];

	if (wire_error(&r) < 0)
		return 0;
	r = wire_reader(span_from(payload, type == NGHTTP2_GOAWAY ? 4 : 0));
	if (type == NGHTTP2_DATA)
		buf_add(&seen->data, payload);
	if (type == NGHTTP2_HEADERS)
		read_headers(c, &seen->headers, payload);
	if (type == NGHTTP2_WINDOW_UPDATE)
		seen->window += wire_u32(&r);
	if (type == NGHTTP2_GOAWAY)
		c->goaway_code = wire_u32(&r);
	c->has_goaway |= type == NGHTTP2_GOAWAY;
	c->pongs += type == NGHTTP2_PING;
	seen->is_reset |= type == NGHTTP2_RST_STREAM && wire_u32(&r) != NGHTTP2_NO_ERROR;
	seen->is_ended |= type == NGHTTP2_HEADERS && (flags & NGHTTP2_FLAG_END_STREAM);
	return 9 + payload.len;
}

static inline void drop_front(struct buf *b, size_t size)
{
	b->size -= size;
	if (size > 0)
		memmove(b->data, b->data + size, b->size);
}

/* Send what the socket accepts, run one iteration of the server, and read its output. */
static inline void client_step(struct client *c)
{
	ssize_t n = c->out.size == 0 ? 0 : send(c->fd, c->out.data, c->out.size, MSG_NOSIGNAL);
	size_t used = 0, size;

	c->is_closed |= n < 0 && errno != EAGAIN && c->is_deaf;
	drop_front(&c->out, n < 0 ? 0 : (size_t)n);
	loop_timer_set(c->world->stop, loop_now_ms(c->world->loop));
	loop_run(c->world->loop);
	if (c->is_deaf)
		return;
	n = recv(c->fd, buf_room(&c->in, 1 << 19), 1 << 19, 0);
	c->is_closed |= n == 0 || (n < 0 && errno != EAGAIN);
	buf_commit(&c->in, n < 0 ? 0 : (size_t)n);
	while ((size = read_frame(c, span_from(buf_span(&c->in), used))) > 0)
		used += size;
	drop_front(&c->in, used);
}

/* Wait until the server has processed everything that the client has put. */
static inline void client_sync(struct client *c)
{
	for (int round = 0; round < 2; round++) { /* an acknowledgment overtakes other frames */
		size_t pongs = c->pongs;

		put_frame(c, NGHTTP2_PING, 0, 0, SPAN_LITERAL("12345678"));
		UNTIL(c, c->pongs > pongs || c->is_closed);
	}
	assert_false(c->is_closed);
}

/* Wait for the end of a stream, and check that its headers contain text. */
static inline void expect_end(struct client *c, uint32_t id, const char *text)
{
	UNTIL(c, c->seen[id].is_ended || c->seen[id].is_reset || c->is_closed);
	assert_true(c->seen[id].is_ended);
	if (strstr(c->seen[id].headers.data, text) == NULL)
		fail_msg("no %s in %s", text, c->seen[id].headers.data);
}

/* Check that a call works on this connection. */
static inline void expect_echo(struct client *c)
{
	uint32_t id = put_headers(c, CALL("/echo"));

	put_data(c, id, HELLO);
	put_end(c, id);
	expect_end(c, id, "grpc-status: 0\n");
	assert_true(span_equal(buf_span(&c->seen[id].data), HELLO));
}

/* Return a message of `size` bytes with its prefix. The caller releases it. */
static inline struct buf make_message(uint32_t size)
{
	struct buf b = BUF_INIT(1 << 26);

	buf_add_char(&b, 0);
	add_u32(&b, size);
	memset(buf_room(&b, size), 'x', size);
	buf_commit(&b, size);
	return b;
}

#endif
