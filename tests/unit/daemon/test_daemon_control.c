/*
 * Tests of the control socket under a burst of requests. Each request takes a millisecond on a fake
 * clock.
 */
#include "daemon/control.h"

#include "net/socket.h"
#include "net/unix_socket.h"
#include "unit/fake_clock.h"
#include "unit/unit.h"

enum {
	CLIENTS = 40
};

struct host {
	struct loop *loop;
	struct unit_dir dir;
	char path[UNIT_PATH_BYTES + 8];
	struct control_server *server;
	int clients[2 * CLIENTS];
	size_t client_count;
	size_t answered, answered_in_iteration;
};

static void on_request(void *arg, struct control_connection *c, struct span request)
{
	struct host *h = arg;

	fake_clock_advance_ms(1);
	h->answered++;
	h->answered_in_iteration++;
	control_reply(c, request);
}

static void stop_loop(void *arg)
{
	loop_stop(arg);
}

static void run_iteration(struct host *h)
{
	struct loop_timer *timer = loop_timer_new(h->loop, stop_loop, h->loop);

	h->answered_in_iteration = 0;
	loop_timer_set(timer, 0);
	loop_run(h->loop);
	loop_timer_free(timer);
}

static void start(struct host *h)
{
	struct control_server_config config = { .path = h->path,
						.request_bytes = 64,
						.connections_max = CLIENTS,
						.on_request = on_request,
						.arg = h };

	fake_clock_start();
	*h = (struct host){ .loop = loop_new(), .dir = unit_dir_make_in("/tmp") };
	(void)snprintf(h->path, sizeof(h->path), "%s/socket", h->dir.path);
	config.loop = h->loop;
	assert_int_equal(control_server_open(&h->server, &config, NULL), 0);
}

/* Connect CLIENTS clients, which send a request but do not end it yet. */
static void add_clients(struct host *h)
{
	for (size_t i = 0; i < CLIENTS; i++) {
		int fd = unix_socket_try_connect(h->path, NULL);

		assert_true(fd >= 0);
		assert_int_equal(write(fd, "\1x", 2), 2);
		h->clients[h->client_count++] = fd;
	}
}

static void end_requests(const struct host *h)
{
	for (size_t i = 0; i < h->client_count; i++)
		socket_end(h->clients[i]);
}

/* Check that every client is answered, and at most `most` in each iteration. Then stop the host. */
static void expect_answers(struct host *h, size_t most)
{
	for (size_t i = 0; i < h->client_count && h->answered < h->client_count; i++) {
		run_iteration(h);
		assert_true(h->answered_in_iteration <= most);
	}
	for (size_t i = 0; i < h->client_count; i++) {
		char reply[8];

		assert_int_equal(read(h->clients[i], reply, sizeof(reply)), 2);
		close(h->clients[i]);
	}
	control_server_free(h->server);
	loop_free(h->loop);
	unit_dir_remove(&h->dir);
	fake_clock_end();
}

static void test_control__requests_of_new_connections_let_timers_run(void **state)
{
	struct host h;

	(void)state;
	start(&h);
	add_clients(&h);
	end_requests(&h);
	expect_answers(&h, LOOP_SLICE_MS);
}

static void test_control__requests_that_end_together_let_timers_run(void **state)
{
	struct host h;

	(void)state;
	start(&h);
	add_clients(&h);
	run_iteration(&h);
	end_requests(&h);
	expect_answers(&h, 2 * LOOP_SLICE_MS);
}

static void test_control__a_request_that_waits_for_its_turn_is_not_evicted(void **state)
{
	struct host h;

	(void)state;
	start(&h);
	add_clients(&h);
	run_iteration(&h);
	end_requests(&h);
	run_iteration(&h);
	add_clients(&h);
	run_iteration(&h);
	end_requests(&h);
	expect_answers(&h, 4 * LOOP_SLICE_MS);
}

static void test_control__a_request_that_arrived_during_a_stall_does_not_time_out(void **state)
{
	struct host h;

	(void)state;
	start(&h);
	add_clients(&h);
	run_iteration(&h);
	end_requests(&h);
	fake_clock_advance_ms(60000);
	expect_answers(&h, 2 * LOOP_SLICE_MS);
}
