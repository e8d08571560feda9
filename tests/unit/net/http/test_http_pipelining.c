/*
 * Tests of HTTP clients that send requests without waiting for the responses, and of clients that
 * shut down their sending side. The server and its clients run in one thread, over TCP.
 *
 * Each request costs REQUEST_MS on the fake clock. Its path selects the response:
 *
 *	/now	its query, at once
 *	/late	"late", in the next iteration
 *	/large	LARGE_BYTES, at once
 *	/held	none, unless the test responds
 *	/stream	only the headers of a stream, unless the test continues it
 *	/watch	none; the request is open-ended
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>

#include "base/mem.h"
#include "net/http/http_server.h"
#include "os/clock.h"
#include "unit/certificates.h"
#include "unit/fake_clock.h"

#define GET(path) "GET " path " HTTP/1.1\r\n\r\n"
#define OK(size, body) "HTTP/1.1 200 OK\r\nContent-Length: " size "\r\n\r\n" body

/* Run the loop until the condition holds. The real clock detects a hang. */
#define UNTIL(condition) \
	for (uint64_t end_ms = clock_wall_ms() + 60000; !(condition); iterate()) \
	assert_true(clock_wall_ms() < end_ms)

enum {
	REQUEST_MS = 1,
	STALL_MS = 3000,
	LARGE_BYTES = 16 << 20 /* more than the socket buffers hold */
};

struct client {
	struct stream *stream;
	struct buf out, in;
	size_t sent;
	bool half_closes; /* as soon as `out` has been sent */
	bool is_closed;
};

static struct {
	struct loop *loop;
	struct loop_timer *stop;
	struct http_server *server;
	struct address_list bound;
	struct tls_credentials *server_tls, *client_tls;
	struct http_request *late, *held;
	size_t requests, gone;
	size_t requests_most; /* in one iteration */
} w;

static void on_gone(struct http_request *request)
{
	if (request == w.late)
		w.late = NULL;
	w.gone++;
}

static void on_request(void *arg, struct http_request *request)
{
	(void)arg;
	w.requests++;
	fake_clock_advance_ms(REQUEST_MS);
	request->on_gone = on_gone;
	if (span_equal(request->path, SPAN_LITERAL("/now"))) {
		http_reply(request, 200, NULL, request->query);
	} else if (span_equal(request->path, SPAN_LITERAL("/large"))) {
		char *body = mem_zalloc(1, LARGE_BYTES);

		http_reply(request, 200, NULL, span_of(body, LARGE_BYTES));
		mem_free(body);
	} else if (span_equal(request->path, SPAN_LITERAL("/late"))) {
		w.late = request;
	} else {
		request->is_open_ended = span_equal(request->path, SPAN_LITERAL("/watch"));
		w.held = request;
		if (span_equal(request->path, SPAN_LITERAL("/stream")))
			http_stream_start(request, NULL);
	}
}

static void stop(void *arg)
{
	(void)arg;
	loop_stop(w.loop);
}

/* Run one iteration of the loop. */
static void iterate(void)
{
	struct http_request *late = w.late;
	size_t before = w.requests;

	w.late = NULL;
	if (late != NULL)
		http_reply(late, 200, NULL, SPAN_LITERAL("late"));
	loop_timer_set(w.stop, loop_now_ms(w.loop));
	loop_run(w.loop);
	if (w.requests - before > w.requests_most)
		w.requests_most = w.requests - before;
}

static void begin(void)
{
	struct address_list any = { .count = 0 };

	fake_clock_start();
	memset(&w, 0, sizeof(w));
	w.loop = loop_new();
	w.stop = loop_timer_new(w.loop, stop, NULL);
	w.server = http_server_new(&(struct http_server_config){
		.loop = w.loop, .handler = on_request, .stall_ms = STALL_MS });
	assert_int_equal(address_resolve(SPAN_LITERAL("127.0.0.1:0"), &any, NULL), 0);
	assert_int_equal(http_server_listen(w.server, &any, &w.bound, NULL), 0);
}

static void end(void)
{
	http_server_free(w.server);
	loop_timer_free(w.stop);
	loop_free(w.loop);
	tls_credentials_free(w.server_tls);
	tls_credentials_free(w.client_tls);
}

static void client_write(struct client *c)
{
	struct iovec part = { c->out.data + c->sent, c->out.size - c->sent };
	int64_t n = stream_write(c->stream, &part, 1);

	c->sent += n < 0 ? 0 : (size_t)n;
	if (c->sent < c->out.size)
		return;
	stream_watch(c->stream, LOOP_READABLE);
	if (c->half_closes)
		stream_end(c->stream);
}

static void on_client_event(void *arg, unsigned events)
{
	struct client *c = arg;
	int64_t n;

	if (events & LOOP_WRITABLE && c->sent < c->out.size)
		client_write(c);
	n = stream_read(c->stream, buf_room(&c->in, 1 << 20), 1 << 20);
	if (n > 0) {
		buf_commit(&c->in, (size_t)n);
	} else if (n != -EAGAIN) {
		c->is_closed = true;
		stream_watch(c->stream, 0);
	}
}

/* Connect, and queue `count` copies of text. The client reads all responses into c->in. */
static void client_open(struct client *c, const char *text, size_t count)
{
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	assert_int_equal(connect(fd, (const void *)w.bound.all[0].bytes, w.bound.all[0].size), 0);
	*c = (struct client){ .stream = stream_new(w.loop, fd, on_client_event, c) };
	buf_init(&c->out, 1 << 26);
	buf_init(&c->in, 1 << 26);
	for (size_t i = 0; i < count; i++)
		buf_add_str(&c->out, text);
	if (w.client_tls != NULL)
		stream_connect_tls(c->stream, w.client_tls, NULL);
	stream_watch(c->stream, LOOP_READABLE | LOOP_WRITABLE);
}

static void client_close(struct client *c)
{
	stream_free(c->stream);
	buf_release(&c->out);
	buf_release(&c->in);
}

/* Check that a client gets every response in order, although it half-closes after its requests. */
static void expect_all_responses(size_t rounds)
{
	struct buf expected = BUF_INIT(1 << 26);
	struct client c;

	client_open(&c, "", 0);
	c.half_closes = true;
	for (size_t i = 0; i < rounds; i++) {
		buf_addf(&c.out, GET("/now?%05zu") GET("/late"), i);
		buf_addf(&expected, OK("5", "%05zu") OK("4", "late"), i);
	}
	UNTIL(c.is_closed);
	assert_int_equal(c.in.size, expected.size);
	assert_true(span_equal(buf_span(&c.in), buf_span(&expected)));
	assert_int_equal(w.gone, 0);
	buf_release(&expected);
	client_close(&c);
}

static void test_http_pipelining__a_half_closed_client_gets_every_response(void **state)
{
	(void)state;
	begin();
	expect_all_responses(1);
	expect_all_responses(5000); /* more than the server reads ahead, and longer than STALL_MS */
	end();
}

static void test_http_pipelining__a_half_closed_tls_client_gets_every_response(void **state)
{
	int directory = open(".", O_RDONLY);

	(void)state;
	assert_int_equal(certificates_create(), 0);
	begin();
	w.server_tls = KEYS("one.key");
	w.client_tls = KEYS("one.key");
	http_server_set_tls(w.server, w.server_tls, false);
	expect_all_responses(1);
	expect_all_responses(5000);
	end();
	assert_int_equal(fchdir(directory), 0);
	close(directory);
	assert_int_equal(certificates_remove(), 0);
}

static void test_http_pipelining__a_half_closed_client_gets_a_large_last_response(void **state)
{
	struct client c;

	(void)state;
	begin();
	client_open(&c, GET("/large") "GET /large HTTP/1.1\r\nConnection: close\r\n\r\n", 1);
	c.half_closes = true;
	UNTIL(c.is_closed);
	assert_in_range(c.in.size, 2 * LARGE_BYTES, 2 * LARGE_BYTES + 200);
	client_close(&c);
	end();
}

static void test_http_pipelining__a_half_closed_client_gets_the_rest_of_a_stream(void **state)
{
	struct client c;

	(void)state;
	begin();
	client_open(&c, GET("/stream"), 1);
	c.half_closes = true;
	UNTIL(span_ends(buf_span(&c.in), SPAN_LITERAL("\r\n\r\n0")));
	assert_int_equal(http_stream_send(w.held, SPAN_LITERAL("abc")), 0);
	http_stream_end(w.held);
	UNTIL(c.is_closed);
	assert_true(span_ends(buf_span(&c.in), SPAN_LITERAL("\r\n\r\n03\r\nabc\r\n0\r\n\r\n")));
	client_close(&c);
	end();
}

static void test_http_pipelining__a_half_close_ends_an_open_ended_request(void **state)
{
	struct client c;

	(void)state;
	begin();
	client_open(&c, GET("/late") GET("/watch"), 1);
	c.half_closes = true;
	UNTIL(c.is_closed);
	assert_true(span_equal(buf_span(&c.in), SPAN_LITERAL(OK("4", "late"))));
	assert_int_equal(w.gone, 1);
	client_close(&c);
	end();
}

/* Send a request, and `pipelined` more behind it. Check that the client's departure ends it. */
static void expect_departure_is_noticed(const char *request, size_t pipelined)
{
	struct client c;

	begin();
	client_open(&c, request, 1 + pipelined);
	UNTIL(w.held != NULL && c.sent == c.out.size);
	iterate(); /* closing a socket with unread input would reset the connection */
	client_close(&c);
	fake_clock_set_step_us(1000);
	UNTIL(w.gone == 1);
	assert_int_equal(http_server_connections(w.server), 0);
	end();
}

static void test_http_pipelining__a_client_that_leaves_ends_its_request(void **state)
{
	(void)state;
	expect_departure_is_noticed(GET("/held"), 0);
	expect_departure_is_noticed(GET("/held"), 3500);
	expect_departure_is_noticed(GET("/stream"), 0);
	expect_departure_is_noticed(GET("/watch"), 0);
	expect_departure_is_noticed(GET("/watch"), 3500);
}

static void test_http_pipelining__little_is_read_ahead_of_the_parser(void **state)
{
	static const char request[] = GET("/late");
	struct client c;

	(void)state;
	begin();
	client_open(&c, request, 400000);
	UNTIL(w.requests >= 1000);
	assert_in_range(http_server_received_bytes(w.server), 0,
			w.requests * strlen(request) + (128 << 10));
	assert_false(c.is_closed);
	client_close(&c);
	end();
}

static void test_http_pipelining__connections_share_the_time_of_an_iteration(void **state)
{
	static struct client clients[60];
	struct client other;

	(void)state;
	begin();
	for (size_t i = 0; i < 60; i++)
		client_open(&clients[i], GET("/now"), 100);
	UNTIL(w.requests >= 100);
	client_open(&other, GET("/now"), 1);
	UNTIL(other.in.size > 0);
	assert_in_range(w.requests, 0, 3000);
	UNTIL(w.requests == 60 * 100 + 1);
	assert_in_range(w.requests_most, 1, 2 * LOOP_SLICE_MS / REQUEST_MS);
	for (size_t i = 0; i < 60; i++)
		client_close(&clients[i]);
	client_close(&other);
	end();
}

static void test_http_pipelining__waiting_for_a_handler_does_not_make_a_client_slow(void **state)
{
	struct client c;

	(void)state;
	begin();
	client_open(&c, GET("/held") "GET /now HT", 1);
	UNTIL(w.held != NULL);
	fake_clock_advance_ms(2 * STALL_MS);
	iterate();
	http_reply(w.held, 200, NULL, SPAN_LITERAL(""));
	iterate();
	fake_clock_advance_ms(STALL_MS / 2);
	iterate();
	assert_int_equal(http_server_connections(w.server), 1);
	fake_clock_advance_ms(STALL_MS);
	iterate();
	assert_int_equal(http_server_connections(w.server), 0);
	client_close(&c);
	end();
}
