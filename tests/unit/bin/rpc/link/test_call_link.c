/*
 * Tests of a server's link to a client that sends requests without waiting for the answers. Each
 * request takes a millisecond on a fake clock.
 */
#include "bin/rpc/link/call_link.h"

#include <sys/socket.h>

#include "unit/fake_clock.h"
#include "unit/unit.h"

enum {
	CLIENTS = 20,
	REQUESTS = 50, /* of each client */
	ITERATIONS_MAX = 10000
};

struct client {
	int fd;
	struct call_link *link; /* the server's side; NULL once it has ended */
	size_t answer_bytes; /* the payload of each answer */
	uint32_t answered;
};

static int on_frame(void *arg, const struct call_frame *frame)
{
	static const char zeros[CALL_DATA_BYTES_MAX];
	struct client *c = arg;

	c->answered++;
	assert_int_equal(frame->call, c->answered);
	fake_clock_advance_ms(1);
	call_write(call_link_out(c->link), CALL_OUTPUT, frame->call,
		   span_of(zeros, c->answer_bytes));
	call_link_hold_queue(c->link);
	return 0;
}

static void on_room(void *arg)
{
	(void)arg;
}

static void on_end(void *arg, int error)
{
	struct client *c = arg;

	assert_int_equal(error, 0);
	call_link_free(c->link);
	c->link = NULL;
}

/* Connect a client, which sends all its requests and then shuts down its side. */
static void start_client(struct client *c, struct loop *loop, size_t answer_bytes)
{
	struct call_link_config config = { .loop = loop,
					   .takes_turns = true,
					   .on_frame = on_frame,
					   .on_room = on_room,
					   .on_end = on_end,
					   .arg = c };
	struct buf requests = BUF_INIT(1 << 16);
	int ends[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
	assert_int_equal(setsockopt(ends[0], SOL_SOCKET, SO_SNDBUF, &(int){ 1 << 16 }, sizeof(int)),
			 0);
	config.stream = stream_new(loop, ends[0], NULL, NULL);
	*c = (struct client){ .fd = ends[1], .answer_bytes = answer_bytes };
	c->link = call_link_new(&config);
	buf_add(&requests, CALL_PREAMBLE);
	for (uint32_t call = 1; call <= REQUESTS; call++)
		call_write(&requests, CALL_INPUT, call, SPAN_LITERAL("x"));
	assert_int_equal(write(c->fd, requests.data, requests.size), requests.size);
	assert_int_equal(shutdown(c->fd, SHUT_WR), 0);
	buf_release(&requests);
}

static void stop_loop(void *arg)
{
	loop_stop(arg);
}

/* Run one iteration of the loop, and return how many milliseconds it took. */
static uint64_t run_iteration(struct loop *loop)
{
	struct loop_timer *timer = loop_timer_new(loop, stop_loop, loop);
	uint64_t began_us;

	fake_clock_advance_ms(1);
	began_us = fake_clock.now_us;
	loop_timer_set(timer, 0);
	loop_run(loop);
	loop_timer_free(timer);
	return (fake_clock.now_us - began_us) / 1000;
}

static void test_call_link__the_requests_of_many_clients_let_timers_run(void **state)
{
	struct client clients[CLIENTS];
	struct loop *loop;

	(void)state;
	fake_clock_start();
	loop = loop_new();
	for (size_t i = 0; i < CLIENTS; i++)
		start_client(&clients[i], loop, 1);
	for (size_t i = 0; i < CLIENTS * REQUESTS; i++)
		assert_true(run_iteration(loop) <= 2 * LOOP_SLICE_MS);
	for (size_t i = 0; i < CLIENTS; i++) {
		assert_int_equal(clients[i].answered, REQUESTS);
		assert_null(clients[i].link);
		close(clients[i].fd);
	}
	loop_free(loop);
	fake_clock_end();
}

static void test_call_link__requests_wait_until_the_client_reads_the_answers(void **state)
{
	char room[CALL_DATA_BYTES_MAX];
	size_t received = 0;
	ssize_t n = -1;
	struct client c;
	struct loop *loop;

	(void)state;
	fake_clock_start();
	loop = loop_new();
	start_client(&c, loop, CALL_DATA_BYTES_MAX);
	for (size_t i = 0; i < REQUESTS; i++)
		(void)run_iteration(loop);
	assert_in_range(c.answered, 1, REQUESTS - 1);
	for (size_t i = 0; i < ITERATIONS_MAX && n != 0; i++) {
		(void)run_iteration(loop);
		n = read(c.fd, room, sizeof(room));
		if (n > 0)
			received += (size_t)n;
	}
	assert_int_equal(received,
			 CALL_PREAMBLE.len + REQUESTS * (CALL_HEAD_BYTES + CALL_DATA_BYTES_MAX));
	assert_null(c.link);
	close(c.fd);
	loop_free(loop);
	fake_clock_end();
}
