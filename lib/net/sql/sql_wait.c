/*
 * Waits on the socket of a database library (libpq or libmariadb), and makes the library skip
 * addresses that do not respond while it is connecting.
 *
 * Both libraries try a host's addresses in order, but have no timeout in non-blocking mode. If a
 * TCP handshake takes too long, this module shuts down the socket, which makes the library go on to
 * the next address.
 *
 * Neither library reveals whether another address remains. If the library fails after such a
 * shutdown, this module therefore starts again with the first address. An unresponsive address thus
 * never ends the attempt before its deadline. Each new round allows more time per address, so that
 * a slow network works too.
 */
#include "net/sql/sql_wait.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>

#include "base/num.h"
#include "net/dial.h"
#include "net/socket.h"
#include "os/clock.h"

#include "base/banned.h"

int sql_wait_for(const struct sql_wait *w, int fd, int events, int *stop)
{
	struct pollfd fds[] = { { .fd = fd, .events = (short)events },
				{ .fd = w->wake_fd, .events = POLLIN } };

	while (*stop == 0) {
		uint64_t now_ms = clock_now_ms();
		uint64_t left_ms = w->deadline_ms > now_ms ? w->deadline_ms - now_ms : 0;
		int ready;

		if (w->on_wait != NULL)
			w->on_wait(w->arg, fd);
		ready = poll(fds, 2,
			     w->deadline_ms == UINT64_MAX ? -1 : (int)num_min(left_ms, INT32_MAX));
		if (w->on_wait != NULL)
			w->on_wait(w->arg, -1);
		/*
		 * Record a wake-up (fds[1]) or the deadline in *stop, which ends this and all later
		 * waits. If the socket (fds[0]) is ready too, this wait still succeeds.
		 */
		if (ready > 0 && fds[1].revents != 0)
			*stop = -EINTR;
		else if (left_ms == 0)
			*stop = -ETIMEDOUT;
		if (ready > 0 && fds[0].revents != 0)
			return fds[0].revents;
	}
	return *stop;
}

/* Wait for a TCP handshake. Return whether limit_ms has passed, with time left for another. */
static bool has_handshake_timed_out(const struct sql_wait *w, int fd, uint64_t limit_ms)
{
	struct sql_wait share = *w;
	int stop = 0;

	share.deadline_ms = limit_ms;
	return limit_ms < w->deadline_ms && !socket_is_connected(fd) &&
	       sql_wait_for(&share, fd, POLLOUT, &stop) == -ETIMEDOUT;
}

/* Return when to give up on an address. The first round assumes that one more follows. */
static uint64_t address_deadline_ms(const struct sql_wait *w, uint64_t round)
{
	uint64_t limit_ms = clock_now_ms() + round * DIAL_ADDRESS_MS;

	return round == 1 ? num_min(dial_deadline_ms(w->deadline_ms, 2), limit_ms) : limit_ms;
}

int sql_wait_connect(const struct sql_wait *w, const struct sql_wait_ops *ops, void *arg)
{
	int fd = -1, stop = 0;
	int events = ops->step(arg, 0, &fd); /* those to wait for; 0 if connected; or an error */
	uint64_t round = 1; /* counts the passes over all addresses */

	while (events > 0) {
		(void)fcntl(fd, F_SETFD, FD_CLOEXEC); /* cannot fail for an open socket */
		if (!has_handshake_timed_out(w, fd, address_deadline_ms(w, round))) {
			int ready = sql_wait_for(w, fd, events, &stop);

			if (stop == -EINTR)
				return stop; /* even if the socket is ready: a step may block */
			events = ready < 0 ? ready : ops->step(arg, ready, &fd);
			continue;
		}
		/* The address does not respond, so make the library go on to the next one. */
		(void)shutdown(fd, SHUT_RDWR); /* the library reports any error */
		events = ops->step(arg, POLLOUT, &fd);
		if (events < 0) { /* if that was the last address, start again with the first */
			round++;
			ops->reset(arg);
			events = ops->step(arg, 0, &fd);
		}
	}
	return events;
}
