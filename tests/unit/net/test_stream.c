/*
 * Tests of streams: random transfers must behave the same with and without TLS.
 */
#include "net/stream.h"

#include <errno.h>
#include <sys/socket.h>

#include "base/mem.h"
#include "unit/certificates.h"

enum {
	PATIENCE_MS = 120000,
	PARTS = 3,
	PART_BYTES_MAX = 70000
};

/* Each end sends `size` bytes of `data` in random pieces, and expects the same from the other. */
struct end {
	struct loop *loop;
	struct stream *stream;
	const char *data;
	size_t size, sent, received;
	uint64_t random;
	bool has_ended;
	int *running;
};

static int setup_all(void **state)
{
	(void)state;
	return certificates_create();
}

static int teardown_all(void **state)
{
	(void)state;
	return certificates_remove();
}

static void give_up(void *arg)
{
	(void)arg;
	fail_msg("the streams are stuck");
}

static void run_loop(struct loop *loop)
{
	struct loop_timer *patience = loop_timer_new(loop, give_up, NULL);

	loop_timer_set(patience, loop_now_ms(loop) + PATIENCE_MS);
	assert_int_equal(loop_run(loop), 0);
	loop_timer_free(patience);
}

static size_t random_size(struct end *e)
{
	return unit_below(&e->random, unit_below(&e->random, 3) == 0 ? 50 : PART_BYTES_MAX);
}

static void send_some(struct end *e)
{
	struct iovec parts[PARTS];
	size_t at = e->sent;
	int64_t n;

	for (size_t i = 0; i < PARTS; i++) {
		size_t size = random_size(e);

		parts[i] = (struct iovec){ (char *)(uintptr_t)e->data + at,
					   size < e->size - at ? size : e->size - at };
		at += parts[i].iov_len;
	}
	n = stream_write(e->stream, parts, PARTS);
	if (n < 0)
		assert_int_equal(n, -EAGAIN);
	e->sent += n < 0 ? 0 : (size_t)n;
	if (e->sent == e->size)
		stream_end(e->stream);
}

static void receive_some(struct end *e)
{
	static char room[PART_BYTES_MAX];
	int64_t n = stream_read(e->stream, room, 1 + random_size(e));

	if (n == -EAGAIN)
		return;
	assert_in_range(n, 0, e->size - e->received);
	assert_true(memcmp(room, e->data + e->received, (size_t)n) == 0);
	e->received += (size_t)n;
	e->has_ended = n == 0;
}

static void on_transfer(void *arg, unsigned events)
{
	struct end *e = arg;

	if (events & LOOP_WRITABLE && e->sent < e->size)
		send_some(e);
	/* Some events are ignored, which must not lose them. */
	if (events & LOOP_READABLE && !e->has_ended && unit_below(&e->random, 4) > 0)
		receive_some(e);
	stream_watch(e->stream,
		     (e->has_ended ? 0 : LOOP_READABLE) | (e->sent < e->size ? LOOP_WRITABLE : 0));
	if (e->has_ended && e->sent == e->size && --*e->running == 0)
		loop_stop(e->loop);
}

static void transfer(struct tls_credentials *keys, size_t size, uint64_t *random)
{
	struct loop *loop = loop_new();
	char *data = mem_alloc(size);
	int fds[2], running = 2, small = 4096;
	struct end ends[2];

	for (size_t i = 0; i < size; i++)
		data[i] = (char)unit_random(random);
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
	assert_int_equal(setsockopt(fds[0], SOL_SOCKET, SO_SNDBUF, &small, sizeof(small)), 0);
	for (size_t i = 0; i < 2; i++) {
		ends[i] = (struct end){ .loop = loop,
					.stream = stream_new(loop, fds[i], on_transfer, &ends[i]),
					.data = data,
					.size = size,
					.random = unit_random(random),
					.running = &running };
		stream_watch(ends[i].stream, LOOP_READABLE | LOOP_WRITABLE);
	}
	if (keys != NULL) {
		stream_connect_tls(ends[0].stream, keys, "");
		stream_accept_tls(ends[1].stream, keys);
	}
	run_loop(loop);
	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(ends[i].received, size);
		stream_free(ends[i].stream);
	}
	mem_free(data);
	loop_free(loop);
}

static void test_stream__random_transfers_arrive_intact(void **state)
{
	struct tls_credentials *keys = KEYS("one.key");
	uint64_t random = unit_seed(31);

	(void)state;
	for (size_t i = 0; i < unit_cases(60); i++) {
		size_t size = 1 + unit_below(&random, (size_t)1 << (22 - i % 20));

		transfer(NULL, size, &random);
		transfer(keys, size, &random);
	}
	tls_credentials_free(keys);
}

static void on_refused_server(void *arg, unsigned events)
{
	struct end *e = arg;

	(void)events;
	assert_int_equal(stream_status(e->stream), -EKEYREJECTED);
	if (stream_linger(e->stream))
		loop_stop(e->loop);
}

static void on_refused_client(void *arg, unsigned events)
{
	struct end *e = arg;

	assert_int_equal(events, LOOP_WRITABLE);
	assert_int_equal(stream_write(e->stream, &(struct iovec){ e, 1 }, 1), -EKEYREJECTED);
	stream_free(e->stream);
	e->stream = NULL;
}

static void test_stream__a_failed_handshake_is_reported_as_the_watched_events(void **state)
{
	struct tls_credentials *one = KEYS("one.key"), *two = KEYS("two.key");
	struct loop *loop = loop_new();
	struct end client = { .loop = loop }, server = { .loop = loop };
	int fds[2];

	(void)state;
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
	client.stream = stream_new(loop, fds[0], on_refused_client, &client);
	server.stream = stream_new(loop, fds[1], on_refused_server, &server);
	assert_int_equal(stream_peek(server.stream), -EAGAIN);
	stream_connect_tls(client.stream, one, "");
	assert_int_equal(stream_peek(server.stream), TLS_FIRST_BYTE);
	stream_accept_tls(server.stream, two);
	stream_watch(client.stream, LOOP_WRITABLE);
	stream_watch(server.stream, LOOP_READABLE);
	run_loop(loop);
	assert_null(client.stream);
	stream_free(server.stream);
	tls_credentials_free(one);
	tls_credentials_free(two);
	loop_free(loop);
}
