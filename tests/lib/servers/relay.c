/*
 * A UDP relay between one sender and a monitor that delays, reorders, duplicates and drops
 * datagrams.
 *
 *	relay LISTEN TO DELAY JITTER LOSS
 *
 * DELAY is the one-way delay and JITTER the maximum random addition to it, both in milliseconds.
 * LOSS is a percentage. One datagram in ten is duplicated. The relay prints "ready" when it is
 * listening. It does not accept TCP connections.
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <signal.h>
#include <time.h>

#include "base/splitmix.h"
#include "net/udp.h"

enum {
	WAITING_MAX = 1024,
	DATAGRAM_BYTES = 1500
};

struct waiting {
	uint64_t due_us; /* 0: the slot is free */
	int side; /* destination: 0 is the sender, 1 the monitor */
	size_t size;
	char bytes[DATAGRAM_BYTES];
};

static struct waiting all[WAITING_MAX];
static int fds[2]; /* sockets facing the sender and the monitor */
static struct address to[2];
static uint64_t delay_us, jitter_us, loss, random_state = 1;
static struct udp_batch batch;

static uint64_t now_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

static void add(int side, struct span datagram)
{
	struct waiting *w = all;

	while (w < all + WAITING_MAX && w->due_us != 0)
		w++;
	if (w == all + WAITING_MAX || datagram.len > DATAGRAM_BYTES)
		return; /* drop it, like a congested router */
	w->due_us = now_us() + delay_us + splitmix_below(&random_state, jitter_us + 1);
	w->side = side;
	w->size = datagram.len;
	memcpy(w->bytes, datagram.data, datagram.len);
}

static void hear(int side)
{
	int count = udp_receive(fds[side], &batch);

	for (int i = 0; i < count; i++) {
		if (side == 0)
			to[0] = batch.from[i];
		if (splitmix_below(&random_state, 100) >= loss)
			add(!side, batch.datagrams[i]);
		if (splitmix_below(&random_state, 10) == 0)
			add(!side, batch.datagrams[i]);
	}
}

/* Send the datagrams that are due. Return the milliseconds until the next one, or -1 if none. */
static int pass_on(void)
{
	uint64_t now = now_us(), next = UINT64_MAX;

	for (struct waiting *w = all; w < all + WAITING_MAX; w++) {
		if (w->due_us == 0)
			continue;
		if (w->due_us > now) {
			next = w->due_us < next ? w->due_us : next;
			continue;
		}
		if (to[w->side].size > 0)
			(void)udp_send(fds[w->side], &to[w->side], span_of(w->bytes, w->size));
		w->due_us = 0;
	}
	return next == UINT64_MAX ? -1 : (int)((next - now) / 1000 + 1);
}

int main(int argc, char **argv)
{
	struct address here;

	if (argc != 6 || !address_parse(span_str(argv[1]), &here) ||
	    !address_parse(span_str(argv[2]), &to[1])) {
		fprintf(stderr, "usage: relay LISTEN TO DELAY JITTER LOSS\n");
		return 64;
	}
	delay_us = strtoull(argv[3], NULL, 10) * 1000;
	jitter_us = strtoull(argv[4], NULL, 10) * 1000;
	loss = strtoull(argv[5], NULL, 10);
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	fds[0] = udp_listen(&here, 1 << 16);
	fds[1] = udp_open(&to[1]);
	if (fds[0] < 0 || fds[1] < 0) {
		fprintf(stderr, "relay: %s: %s\n", argv[1], strerror(-fds[0]));
		return 74;
	}
	puts("ready");
	fflush(stdout);
	for (;;) {
		struct pollfd ready[2] = { { fds[0], POLLIN, 0 }, { fds[1], POLLIN, 0 } };

		if (poll(ready, 2, pass_on()) < 0 && errno != EINTR)
			return 74;
		for (int side = 0; side < 2; side++)
			if (ready[side].revents != 0)
				hear(side);
	}
}
