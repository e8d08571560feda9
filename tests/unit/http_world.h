/*
 * A test fixture that runs an HTTP server on real sockets. The client is a blocking function that
 * runs in the event loop's thread pool; the loop stops when it returns. Nothing times out until the
 * test advances the clock of unit/fake_clock.h.
 */
#ifndef UNIT_HTTP_WORLD_H
#define UNIT_HTTP_WORLD_H

#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <stdatomic.h>
#include <sys/socket.h>

#include "base/mem.h"
#include "net/http/http_server.h"
#include "unit/fake_clock.h"
#include "unit/unit.h"

enum {
	ANSWER_BYTES = 1 << 16,
	PATIENCE_S = 60,
	LARGE_BYTES = 40 << 20, /* more than the socket buffers hold */
};

struct world {
	struct loop *loop;
	struct http_server *server;
	struct address_list bound;
	struct loop_timer *timer;
	struct http_request *waiting;
	atomic_int gone;
	void (*client)(struct world *);
	atomic_size_t queued_max, open; /* open: connection count at the last turn */
	/* The client's state. */
	char said[ANSWER_BYTES];
	size_t size, squeezed;
	struct span text; /* the request to send */
};

/* --- Server side */

static inline void note_gone(struct http_request *request)
{
	struct world *w = request->user;

	assert_ptr_equal(w->waiting, request);
	w->waiting = NULL;
	w->gone++;
}

static inline void answer_waiting(void *arg)
{
	struct world *w = arg;
	struct http_request *request = w->waiting;

	w->waiting = NULL;
	http_reply(request, 200, "text/plain", SPAN_LITERAL("late"));
}

static inline void stream(struct world *w, struct http_request *request)
{
	http_stream_start(request, "application/json");
	assert_int_equal(http_stream_send(request, SPAN_LITERAL("one\n")), 0);
	assert_int_equal(http_stream_send(request, SPAN_LITERAL("and two\n")), 0);
	http_stream_end(request);
	(void)w;
}

/* Stream to a client that does not read, until the send queue reaches its limit. */
static inline void flood(struct world *w, struct http_request *request)
{
	static const size_t size = 1 << 20;
	char *block = mem_zalloc(1, size);

	http_stream_start(request, "text/plain");
	/* Ever smaller chunks fill the last bytes, where the framing of a chunk matters. */
	for (size_t chunk_size = size; chunk_size > 0; chunk_size /= 2)
		while (http_stream_send(request, span_of(block, chunk_size)) == 0)
			w->queued_max = http_stream_queued_bytes(request);
	mem_free(block);
	http_drop(request);
}

/* Respond with LARGE_BYTES of 'x', in a buffer that the connection may take ownership of. */
static inline void reply_buf(struct http_request *request)
{
	struct buf body = BUF_INIT(LARGE_BYTES);

	memset(buf_room(&body, LARGE_BYTES), 'x', LARGE_BYTES);
	buf_commit(&body, LARGE_BYTES);
	http_reply_buf(request, 200, NULL, &body);
	buf_release(&body);
}

static inline void on_request(void *arg, struct http_request *request)
{
	struct world *w = arg;

	if (span_equal(request->path, SPAN_LITERAL("/echo"))) {
		request->headers = "X-Extra: yes\r\n";
		http_reply(request, 200, "text/plain", request->body);
	} else if (span_equal(request->path, SPAN_LITERAL("/header"))) {
		http_reply(request, 200, NULL, http_header(request, "X-Name"));
	} else if (span_equal(request->path, SPAN_LITERAL("/abort"))) {
		http_stream_start(request, NULL);
		assert_int_equal(http_stream_send(request, SPAN_LITERAL("one\n")), 0);
		http_stream_abort(request);
	} else if (span_equal(request->path, SPAN_LITERAL("/stream"))) {
		stream(w, request);
	} else if (span_equal(request->path, SPAN_LITERAL("/flood"))) {
		flood(w, request);
	} else if (span_equal(request->path, SPAN_LITERAL("/large"))) {
		reply_buf(request);
	} else {
		request->user = w;
		request->on_gone = note_gone;
		w->waiting = request;
		if (span_equal(request->path, SPAN_LITERAL("/late"))) {
			loop_timer_set(w->timer, loop_now_ms(w->loop) + 5);
			fake_clock_set_step_us(100);
		}
	}
}

/* --- Client side */

static inline int client_connect(const struct world *w)
{
	int fd = socket(AF_INET, SOCK_STREAM, 0);
	struct timeval patience = { .tv_sec = PATIENCE_S };

	assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)), 0);
	assert_int_equal(connect(fd, (const void *)w->bound.all[0].bytes, w->bound.all[0].size), 0);
	return fd;
}

static inline void client_send(int fd, struct span text)
{
	while (text.len > 0) {
		ssize_t n = send(fd, text.data, text.len, MSG_NOSIGNAL);

		if (n <= 0)
			return; /* the server rejected the rest */
		text = span_from(text, (size_t)n);
	}
}

/* With a timeout set, recv fails with EINTR if the process is stopped and continued. */
static inline ssize_t client_receive(int fd, void *bytes, size_t size)
{
	ssize_t n;

	while ((n = recv(fd, bytes, size, 0)) < 0 && errno == EINTR)
		;
	return n;
}

/* Wait for the start of a response, without consuming it. */
static inline void client_await_response(int fd)
{
	assert_int_equal(poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, PATIENCE_S * 1000),
			 1);
}

/* Read until the server closes the connection. */
static inline void client_read_all(struct world *w, int fd)
{
	ssize_t n;

	while ((n = client_receive(fd, w->said + w->size, sizeof(w->said) - 1 - w->size)) > 0)
		w->size += (size_t)n;
	w->said[w->size] = '\0';
	assert_true(n == 0 || errno == ECONNRESET); /* it may close before reading */
}

static inline void client_ask(struct world *w)
{
	int fd = client_connect(w);

	client_send(fd, w->text);
	client_read_all(w, fd);
	close(fd);
}

/* Send the request byte by byte, so that the server sometimes reads single bytes. */
static inline void client_drip(struct world *w)
{
	int fd = client_connect(w);

	for (size_t i = 0; i < w->text.len; i++) {
		client_send(fd, span_of(w->text.data + i, 1));
		sched_yield();
	}
	client_read_all(w, fd);
	close(fd);
}

/* Send the headers, wait for an interim response (100 Continue), then send the one-byte body. */
static inline void client_obey(struct world *w)
{
	int fd = client_connect(w);
	ssize_t n = 1;

	client_send(fd, span_of(w->text.data, w->text.len - 1));
	while (n > 0 && !span_ends(span_of(w->said, w->size), SPAN_LITERAL("\r\n\r\n"))) {
		n = client_receive(fd, w->said + w->size, 1);
		w->size += n > 0;
	}
	client_send(fd, span_from(w->text, w->text.len - 1));
	client_read_all(w, fd);
	close(fd);
}

static inline void run_client(void *arg)
{
	struct world *w = arg;

	w->client(w);
}

static inline void stop(void *arg)
{
	struct world *w = arg;

	loop_stop(w->loop);
}

static inline void count_open(void *arg)
{
	struct world *w = arg;

	w->open = http_server_connections(w->server);
}

static inline void world_open(struct world *w, const struct http_server_config *config)
{
	struct http_server_config full = *config;
	struct address_list any = { .count = 0 };

	fake_clock_start();
	*w = (struct world){ .loop = loop_new() };
	full.loop = w->loop;
	full.handler = on_request;
	full.arg = w;
	w->server = http_server_new(&full);
	w->timer = loop_timer_new(w->loop, answer_waiting, w);
	loop_before_sleep(w->loop, count_open, w);
	assert_int_equal(address_resolve(SPAN_LITERAL("127.0.0.1:0"), &any, NULL), 0);
	assert_int_equal(http_server_listen(w->server, &any, &w->bound, NULL), 0);
}

static inline void world_run(struct world *w, void (*client)(struct world *), const char *text)
{
	w->client = client;
	w->text = span_str(text);
	w->size = 0;
	loop_work(w->loop, run_client, stop, w);
	loop_run(w->loop);
}

static inline void world_close(struct world *w)
{
	loop_timer_free(w->timer);
	http_server_free(w->server);
	loop_free(w->loop);
}

static inline void expect(void (*client)(struct world *), const char *text, const char *answer)
{
	struct world w;

	world_open(&w, &(struct http_server_config){ .handler = NULL });
	world_run(&w, client, text);
	assert_string_equal(w.said, answer);
	world_close(&w);
}

#define LAST "Connection: close\r\n"
#define ECHO(connection, size, body) \
	"HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nX-Extra: yes\r\n" connection \
	"Content-Length: " size "\r\n\r\n" body

#endif
