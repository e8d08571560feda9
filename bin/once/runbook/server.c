/*
 * Accepts and authenticates the connections from `once step` commands, and sends and receives their
 * messages without blocking.
 *
 * All descriptors are in one edge-triggered epoll set, so the main poll(2) loop of `once` has to
 * wait for only one descriptor.
 */
#include "bin/once/runbook/server.h"

#include <errno.h>
#include <string.h>
#include <sys/epoll.h>

#include "os/fd.h"
#include "os/random.h"

#include "base/banned.h"

enum {
	PIECE_BYTES = 1 << 16
};

void step_server_open(struct step_server *s)
{
	struct epoll_event event = { .events = EPOLLIN | EPOLLET, .data.ptr = NULL };
	struct sockaddr_un address;
	socklen_t size;

	random_fill(&s->address, sizeof(s->address));
	/*
	 * Keep only the random name and the two secrets. The name must not be 0, which means none.
	 */
	s->address = (struct run_address){ .socket = s->address.socket | 1,
					   .of_step = s->address.of_step,
					   .of_run = s->address.of_run };
	s->pending_count = 0;
	size = run_address_socket(s->address.socket, &address);
	s->event_fd = epoll_create1(EPOLL_CLOEXEC);
	s->listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (bind(s->listener, (struct sockaddr *)&address, size) < 0 ||
	    listen(s->listener, SOMAXCONN) < 0 ||
	    epoll_ctl(s->event_fd, EPOLL_CTL_ADD, s->listener, &event) < 0)
		step_server_close(s);
}

/* A forked process may still hold the descriptor, which would keep it in the epoll set. */
static void drop(struct step_server *s, int fd)
{
	(void)epoll_ctl(s->event_fd, EPOLL_CTL_DEL, fd, NULL);
	fd_release(fd); /* the peer no longer reads */
}

static int remove_pending(struct step_server *s, size_t index)
{
	int fd = s->pending[index];

	s->pending_count--;
	memmove(s->pending + index, s->pending + index + 1,
		(s->pending_count - index) * sizeof(fd));
	return fd;
}

void step_server_close(struct step_server *s)
{
	while (s->pending_count > 0)
		drop(s, remove_pending(s, 0));
	fd_release(s->listener);
	fd_release(s->event_fd);
	s->listener = s->event_fd = -1;
}

/*
 * Check the secret of the pending connection with this index, and answer with our own. Return true
 * and set *out if it is correct. A wrong secret closes the connection.
 */
static bool authenticate(struct step_server *s, size_t index, struct step_peer *out)
{
	int fd = s->pending[index];
	int r = run_secret_check(fd, &s->address.of_step);

	if (r == -EAGAIN)
		return false; /* the secret has not arrived yet */
	(void)remove_pending(s, index);
	if (r < 0) {
		drop(s, fd);
		return false;
	}
	/* Even a step that has died by now is accepted. */
	(void)run_secret_send(fd, &s->address.of_run);
	*out = (struct step_peer){ .pid = run_address_peer(fd),
				   .fd = fd,
				   .in = BUF_INIT(STEP_MESSAGE_BYTES + PIECE_BYTES),
				   .out = BUF_INIT(STEP_MESSAGE_BYTES) };
	return true;
}

static bool add_pending(struct step_server *s, int fd)
{
	struct epoll_event event = { .events = EPOLLIN | EPOLLET, .data.ptr = NULL };

	if (run_address_peer(fd) < 0 || epoll_ctl(s->event_fd, EPOLL_CTL_ADD, fd, &event) < 0) {
		fd_release(fd);
		return false;
	}
	if (s->pending_count == STEP_SERVER_PENDING_MAX)
		drop(s, remove_pending(s, 0));
	s->pending[s->pending_count++] = fd;
	return true;
}

/* A flood is handled one backlog at a time. Any later connection causes an event. */
bool step_server_accept(struct step_server *s, struct step_peer *out)
{
	/* First try the connections that were accepted earlier, but had not sent their secret. */
	for (size_t i = s->pending_count; i-- > 0;)
		if (authenticate(s, i, out))
			return true;
	/* Then accept new connections, and check at once whether their secret has arrived. */
	for (int i = 0; i <= SOMAXCONN; i++) {
		int fd = accept4(s->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

		if (fd < 0 && errno == EMFILE) {
			fd_raise_limit();
			fd = accept4(s->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
		}
		if (fd < 0)
			return false;
		if (add_pending(s, fd) && authenticate(s, s->pending_count - 1, out))
			return true;
	}
	return false;
}

void step_server_watch(struct step_server *s, struct step_peer *p, void *owner)
{
	struct epoll_event event = { .events = EPOLLIN | EPOLLOUT | EPOLLET, .data.ptr = owner };

	if (epoll_ctl(s->event_fd, EPOLL_CTL_MOD, p->fd, &event) < 0)
		step_peer_close(s, p);
}

void *step_server_next(struct step_server *s)
{
	struct epoll_event event;

	while (epoll_wait(s->event_fd, &event, 1, 0) > 0)
		if (event.data.ptr != NULL)
			return event.data.ptr;
	return NULL;
}

static void flush(struct step_peer *p)
{
	while (p->sent < p->out.size) {
		ssize_t n = send(p->fd, p->out.data + p->sent, p->out.size - p->sent, MSG_NOSIGNAL);

		if (n < 0)
			return; /* an event follows, whether the peer is slow or gone */
		p->sent += (size_t)n;
	}
	buf_reset(&p->out);
	p->sent = 0;
}

bool step_peer_receive(struct step_server *s, struct step_peer *p, struct step_message *out)
{
	flush(p); /* the event may also mean that there is room to send */
	while (p->fd >= 0) {
		struct span rest = span_from(buf_span(&p->in), p->taken);
		int64_t n = step_message_decode(&rest, out);

		/* The message is complete, or has another version, which the caller handles. */
		if (n == 0 || n == -EPROTONOSUPPORT) {
			p->taken = p->in.size - rest.len;
			return true;
		}
		if (n == -EAGAIN) {
			/*
			 * The message is incomplete. Move it to the front of the buffer, and read
			 * more.
			 */
			if (p->taken > 0 && rest.len > 0)
				memmove(p->in.data, rest.data, rest.len);
			p->in.size = rest.len;
			p->taken = 0;
			n = fd_read(p->fd, buf_room(&p->in, PIECE_BYTES), PIECE_BYTES);
		}
		/* n is now the result of that read, or the error for a malformed message. */
		if (n == -EAGAIN)
			break; /* no more input has arrived */
		if (n <= 0) /* end of file, a read error or a malformed message */
			step_peer_close(s, p);
		else
			buf_commit(&p->in, (size_t)n);
	}
	return false;
}

void step_peer_send(struct step_peer *p, const struct step_message *m)
{
	if (p->fd >= 0 && step_message_encode(m, &p->out) == 0)
		flush(p);
}

void step_peer_close(struct step_server *s, struct step_peer *p)
{
	if (p->fd < 0)
		return;
	drop(s, p->fd);
	p->fd = -1;
	buf_release(&p->in);
	buf_release(&p->out);
}
