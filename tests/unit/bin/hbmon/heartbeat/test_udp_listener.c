/*
 * Tests how many datagrams a monitor reads before its timers run. The recvmmsg below overrides that
 * of the C library, to model a flood that replaces every datagram as soon as it has been read.
 */
#include "bin/hbmon/heartbeat/udp_listener.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include "net/udp.h"
#include "os/clock.h"
#include "os/fd.h"
#include "unit/unit.h"

enum {
	WAITING = 2 * UDP_BATCH + 1, /* datagrams in the socket when the iteration begins */
	FLOOD_MAX = 100 * UDP_BATCH
};

static struct {
	int fd;
	struct address target;
	bool is_on;
	int sent, received;
} flood;

static void send_datagrams(int count)
{
	for (int i = 0; i < count && flood.sent < FLOOD_MAX; i++) {
		assert_int_equal(udp_send(flood.fd, &flood.target, SPAN_LITERAL("x")), 0);
		flood.sent++;
	}
}

int recvmmsg(int fd, struct mmsghdr *messages, unsigned size, int flags, struct timespec *timeout)
{
	int count = (int)syscall(SYS_recvmmsg, fd, messages, size, flags, timeout);

	if (count > 0 && flood.is_on) {
		flood.received += count;
		send_datagrams(count);
	}
	return count;
}

/* The kernel starts to record arrival times only a moment after the first socket asks for them. */
static void wait_for_arrival_times(int listening_fd)
{
	static struct udp_batch batch;
	uint64_t sent_us;
	int count;

	do {
		assert_int_equal(udp_send(flood.fd, &flood.target, SPAN_LITERAL("x")), 0);
		sent_us = clock_wall_us();
		assert_int_equal(poll(NULL, 0, 1), 0); /* separates sending from reading */
		count = udp_receive(listening_fd, &batch);
	} while (count <= 0 || batch.wall_us[count - 1] > sent_us);
}

/* Listen on a free loopback port, and make it the target of the flood. */
static void listen_for_flood(struct udp_listener *listener)
{
	struct address_list list = { .count = 1 };
	socklen_t size = sizeof(flood.target.bytes);
	int listening_fd;

	assert_true(address_parse(SPAN_LITERAL("127.0.0.1:0"), &list.all[0]));
	flood.fd = udp_open(&list.all[0]);
	listening_fd = dup(flood.fd); /* the lowest free number, which the listener gets next */
	fd_release(listening_fd);
	assert_int_equal(udp_listener_listen(listener, &list, NULL), 0);
	assert_int_equal(
		getsockname(listening_fd, (struct sockaddr *)(void *)flood.target.bytes, &size), 0);
	flood.target.size = (uint16_t)size;
	wait_for_arrival_times(listening_fd);
	flood.is_on = true;
}

static void stop_loop(void *arg)
{
	loop_stop(arg);
}

static void test_udp_listener__timers_run_after_the_waiting_datagrams_despite_a_flood(void **state)
{
	struct loop *loop = loop_new();
	struct monitor *monitor =
		monitor_new(&(struct monitor_config){ .loop = loop, .detect_ms = 3000 });
	struct udp_listener *listener = udp_listener_new(loop, monitor, NULL);
	struct loop_timer *timer = loop_timer_new(loop, stop_loop, loop);

	(void)state;
	listen_for_flood(listener);
	send_datagrams(WAITING);
	loop_timer_set(timer, 0);
	loop_run(loop);
	assert_in_range(flood.received, WAITING, WAITING + 2 * UDP_BATCH);
	fd_release(flood.fd);
	loop_timer_free(timer);
	udp_listener_free(listener);
	monitor_free(monitor);
	loop_free(loop);
}
