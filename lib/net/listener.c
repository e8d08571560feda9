/*
 * Accepts connections on a set of listening sockets, on the event loop.
 *
 * If accept fails, as when descriptors run out, the listener briefly stops accepting on all of its
 * sockets.
 *
 * The owner may serve a request as soon as its connection is accepted, so accepting is limited in
 * time as well as in count. That time is not taken from the slice that clients share (see struct
 * loop_turn), because busy clients could then keep members and senders from connecting.
 */
#include "net/listener.h"

#include <errno.h>

#include "base/mem.h"
#include "net/socket.h"
#include "os/clock.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	ACCEPTS_MAX = 64, /* per event, so that a connection flood cannot starve other work */
	PAUSE_MS = 200
};

struct listen_socket {
	struct listener *listener;
	struct loop_poll *poll;
	int fd;
};

struct listener {
	struct loop *loop;
	listener_fn *on_connection;
	void *arg;
	struct listen_socket sockets[ADDRESS_LIST_MAX];
	size_t count;
	struct loop_timer *pause;
	bool has_reported_failure; /* and no accept has succeeded since */
};

static void watch(struct listener *l, unsigned events)
{
	for (size_t i = 0; i < l->count; i++)
		loop_poll_set(l->sockets[i].poll, events);
}

static void on_pause_over(void *arg)
{
	watch(arg, LOOP_READABLE);
}

static void pause_accepting(struct listener *l, int error)
{
	watch(l, 0);
	loop_timer_set(l->pause, loop_now_ms(l->loop) + PAUSE_MS);
	if (!l->has_reported_failure)
		l->on_connection(l->arg, error, NULL);
	l->has_reported_failure = true;
}

/* Accept the connections that wait on one socket, up to ACCEPTS_MAX or for one time slice. */
static void on_readable(void *arg, unsigned events)
{
	struct listen_socket *listening = arg;
	struct listener *l = listening->listener;
	uint64_t end_ms = clock_now_ms() + LOOP_SLICE_MS;
	struct address from;

	(void)events;
	for (int i = 0; i < ACCEPTS_MAX; i++) {
		int fd = socket_accept(listening->fd, &from);

		if (fd == -EAGAIN)
			return;
		if (fd < 0) {
			pause_accepting(l, fd);
			return;
		}
		l->has_reported_failure = false;
		l->on_connection(l->arg, fd, &from);
		if (clock_now_ms() >= end_ms)
			return;
	}
}

int listener_adopt(struct listener *listener, int fd)
{
	struct listen_socket *s = &listener->sockets[listener->count];

	if (listener->count == ADDRESS_LIST_MAX)
		return -ENOSPC;
	*s = (struct listen_socket){ .listener = listener, .fd = fd };
	s->poll = loop_poll_new(listener->loop, fd, on_readable, s);
	if (s->poll == NULL)
		return -ENOSPC;
	loop_poll_set(s->poll, LOOP_READABLE);
	listener->count++;
	return 0;
}

static int add(struct listener *listener, const struct address *address, struct address *bound_out)
{
	int fd = socket_listen(address, bound_out), r;

	if (fd < 0)
		return fd;
	r = listener_adopt(listener, fd);
	if (r < 0)
		fd_release(fd);
	return r;
}

int listener_add(struct listener *listener, const struct address_list *list,
		 struct address_list *bound_out, struct err *err)
{
	struct address_list bound = { .count = 0 };
	char text[ADDRESS_TEXT_BYTES];
	int r = -EADDRNOTAVAIL;

	for (uint32_t i = 0; i < list->count; i++) {
		r = add(listener, &list->all[i], &bound.all[bound.count]);
		bound.count += r == 0 ? 1 : 0;
		if (r == 0)
			continue;
		if (r == -EADDRNOTAVAIL || r == -EAFNOSUPPORT)
			continue; /* this host lacks the address, or its family */
		(void)err_set_errno(err, r);
		return err_wrap(err, r, "cannot listen at %s", address_text(&list->all[i], text));
	}
	*bound_out = bound;
	if (bound.count > 0)
		return 0;
	/* The list is empty, or every address was skipped. */
	(void)err_set_errno(err, r);
	return err_wrap(err, r, "cannot listen at %s",
			list->count == 0 ? "no address" : address_text(&list->all[0], text));
}

struct listener *listener_new(struct loop *loop, listener_fn *on_connection, void *arg)
{
	struct listener *l = mem_zalloc(1, sizeof(*l));

	l->loop = loop;
	l->on_connection = on_connection;
	l->arg = arg;
	l->pause = loop_timer_new(loop, on_pause_over, l);
	return l;
}

void listener_free(struct listener *listener)
{
	if (listener == NULL)
		return;
	for (size_t i = 0; i < listener->count; i++) {
		loop_poll_free(listener->sockets[i].poll);
		fd_release(listener->sockets[i].fd);
	}
	loop_timer_free(listener->pause);
	mem_free(listener);
}
