/*
 * Simulates many heartbeat senders in one process, each with its own address in 127.1.0.0/16.
 *
 *	senders COUNT INTERVAL MONITOR [connected]
 *
 * INTERVAL is in milliseconds. The senders are named s1, s2 and so on, and they respond to pings.
 * SIGUSR1 silences the first sender and SIGUSR2 silences all; after either signal, the program
 * prints the time in microseconds since the epoch.
 *
 * With "connected", each sender also opens a TCP connection, which stays open when it is silenced.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "codec/protocol/heartbeat.h"
#include "net/udp.h"

enum {
	SENDERS_MAX = 100000,
	EVENTS = 256
};

static int fds[SENDERS_MAX];
static struct address monitor;
static uint64_t interval_us, start_us;
static struct udp_batch batch;
static volatile sig_atomic_t quiet; /* 1: the first sender is silent, 2: all are */

static uint64_t time_us(clockid_t clock)
{
	struct timespec now;

	clock_gettime(clock, &now);
	return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

static void on_signal(int number)
{
	quiet = number == SIGUSR1 ? 1 : 2;
}

static size_t seal(int sender, enum heartbeat_type type, uint64_t number,
		   uint8_t frame[static HEARTBEAT_BYTES_MAX])
{
	char name[16];
	struct heartbeat h = { .type = type,
			       .incarnation = start_us,
			       .number = number,
			       .sent_us = time_us(CLOCK_BOOTTIME),
			       .interval_us = (uint32_t)interval_us };

	h.name = span_of(name, (size_t)snprintf(name, sizeof(name), "s%d", sender + 1));
	return heartbeat_sign(&h, NULL, frame);
}

static void say(int sender, enum heartbeat_type type, uint64_t number)
{
	uint8_t frame[HEARTBEAT_BYTES_MAX];

	if (quiet == 2 || (quiet == 1 && sender == 0))
		return;
	(void)udp_send(fds[sender], &monitor, span_of(frame, seal(sender, type, number, frame)));
}

/* Open a TCP link as hbmon send does: identify the sender, then respond to the monitor's ping. */
static bool connect_one(int sender)
{
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	int fd = socket(AF_INET, SOCK_STREAM, 0);
	size_t size = seal(sender, HEARTBEAT_LINK, HEARTBEAT_OF_PROCESS, frame);
	struct heartbeat ping;
	ssize_t n;

	if (connect(fd, address_sockaddr(&monitor), monitor.size) < 0 ||
	    send(fd, frame, size, 0) != (ssize_t)size)
		return false;
	n = recv(fd, frame, sizeof(frame), 0);
	if (n <= 0 || heartbeat_read(&ping, span_of(frame, (size_t)n)) < 0)
		return false;
	size = seal(sender, HEARTBEAT_PONG, ping.number, frame);
	return send(fd, frame, size, 0) == (ssize_t)size;
}

static void answer(int sender)
{
	int count = udp_receive(fds[sender], &batch);
	struct heartbeat ping;

	for (int i = 0; i < count; i++)
		if (heartbeat_read(&ping, batch.datagrams[i]) == 0 && ping.type == HEARTBEAT_PING)
			say(sender, HEARTBEAT_PONG, ping.number);
}

static int open_one(int sender, int poll_fd)
{
	struct epoll_event event = { .events = EPOLLIN, .data.u32 = (uint32_t)sender };
	struct address address;
	char text[32];

	snprintf(text, sizeof(text), "127.1.%d.%d:0", (sender + 1) / 250, (sender + 1) % 250 + 1);
	if (!address_parse(span_str(text), &address))
		return -EINVAL;
	fds[sender] = udp_listen(&address, 4096);
	if (fds[sender] >= 0 && epoll_ctl(poll_fd, EPOLL_CTL_ADD, fds[sender], &event) < 0)
		return -errno;
	return fds[sender];
}

/*
 * Send heartbeats, spread evenly over the interval. With is_connected, each sender connects first.
 */
static void run(int count, int poll_fd, bool is_connected)
{
	uint64_t sent = 0; /* total over all senders */
	int told = 0, ready_count = is_connected ? 0 : count;

	for (;;) {
		struct epoll_event events[EVENTS];
		uint64_t due =
			(time_us(CLOCK_MONOTONIC) - start_us) * (uint64_t)count / interval_us;
		int ready;

		if (ready_count < count && !connect_one(ready_count++)) {
			fprintf(stderr, "senders: number %d: %s\n", ready_count, strerror(errno));
			exit(74);
		}
		for (; sent < due; sent++)
			if (sent % (uint64_t)count < (uint64_t)ready_count)
				say((int)(sent % (uint64_t)count), HEARTBEAT_BEAT,
				    sent / (uint64_t)count + 1);
		if (quiet != told)
			printf("%llu\n", (unsigned long long)time_us(CLOCK_REALTIME));
		fflush(stdout);
		told = quiet;
		ready = epoll_wait(poll_fd, events, EVENTS, ready_count == count);
		for (int i = 0; i < ready; i++)
			answer((int)events[i].data.u32);
	}
}

int main(int argc, char **argv)
{
	struct rlimit files = { 2 * SENDERS_MAX + 16, 2 * SENDERS_MAX + 16 };
	int count = argc == 4 || argc == 5 ? atoi(argv[1]) : 0, poll_fd = epoll_create1(0);

	if (count < 1 || count > SENDERS_MAX || !address_parse(span_str(argv[3]), &monitor)) {
		fprintf(stderr, "usage: senders COUNT INTERVAL MONITOR [connected]\n");
		return 64;
	}
	if (setrlimit(RLIMIT_NOFILE, &files) < 0 && getrlimit(RLIMIT_NOFILE, &files) == 0) {
		files.rlim_cur = files.rlim_max;
		(void)setrlimit(RLIMIT_NOFILE, &files);
	}
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	signal(SIGUSR1, on_signal);
	signal(SIGUSR2, on_signal);
	interval_us = strtoull(argv[2], NULL, 10) * 1000;
	start_us = time_us(CLOCK_MONOTONIC);
	for (int i = 0; i < count; i++)
		if (open_one(i, poll_fd) < 0) {
			fprintf(stderr, "senders: number %d: %s\n", i + 1, strerror(errno));
			return 74;
		}
	run(count, poll_fd, argc == 5);
}
