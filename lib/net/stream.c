/*
 * Reads and writes a connected socket on the event loop, with or without TLS.
 *
 * Without TLS, every call passes straight to the socket. With TLS, the events that the caller needs
 * differ from those of the socket in two ways:
 *
 * - The handshake and the flushing of encrypted output need socket events. This module handles
 *   those events itself, and does not report them to the caller.
 * - TLS may have buffered input although the socket is not readable. A timer then reports the
 *   stream as readable.
 */
#include "net/stream.h"

#include <errno.h>
#include <sys/socket.h>

#include "base/assert.h"
#include "base/mem.h"
#include "net/socket.h"
#include "os/fd.h"

#include "base/banned.h"

struct stream {
	struct loop *loop;
	struct loop_poll *poll;
	loop_poll_fn *on_event;
	void *arg;
	int fd;
	unsigned watched; /* by the owner */
	uint64_t sent_bytes; /* without TLS */
	struct tls_session *tls;
	struct tls_credentials *acceptor; /* of a server, kept alive by the session */
	struct loop_timer *timer; /* only with TLS */
	bool is_timer_set;
	bool is_lingering;
};

/* Return the watched events that are due although the socket may not report them. */
static unsigned buffered_events(const struct stream *s)
{
	if (s->is_lingering || !tls_session_has_input(s->tls))
		return 0;
	return tls_session_status(s->tls) < 0 ? s->watched : s->watched & LOOP_READABLE;
}

/* Adjust the poll and the timer to the state of the TLS session. */
static void update(struct stream *s)
{
	int status = tls_session_status(s->tls);
	unsigned events = status == -EAGAIN || s->is_lingering ? LOOP_READABLE : s->watched;

	if (tls_session_has_output(s->tls) && (status == 0 || status == -EAGAIN))
		events |= LOOP_WRITABLE;
	loop_poll_set(s->poll, events);
	if (!s->is_timer_set && buffered_events(s) != 0) {
		s->is_timer_set = true;
		loop_timer_set(s->timer, loop_now_ms(s->loop));
	}
}

/* Report events. The timer is set first, because the owner may leave input unread or free s. */
static void report(struct stream *s, unsigned events)
{
	update(s);
	if (events != 0)
		s->on_event(s->arg, events);
}

static void on_timer(void *arg)
{
	struct stream *s = arg;

	s->is_timer_set = false;
	report(s, buffered_events(s));
}

/*
 * Advance the TLS handshake, unless a server's limit on handshakes postpones this step. The step is
 * then retried in the next iteration, because the socket stays ready.
 */
static void continue_handshake(struct stream *s)
{
	bool is_server = s->acceptor != NULL;
	bool is_complete;

	if (is_server && !tls_credentials_admit_handshake(s->acceptor, loop_now_ms(s->loop),
							  tls_session_sent_bytes(s->tls) > 0))
		return;
	is_complete = tls_session_handshake(s->tls) == 0;
	report(s, is_complete ? buffered_events(s) : 0);
}

/* Handle the events of the socket: advance TLS, and report to the owner the events that remain. */
static void on_socket(void *arg, unsigned events)
{
	struct stream *s = arg;

	if (s->tls == NULL || s->is_lingering) {
		s->on_event(s->arg, events); /* no TLS, or its input is only being discarded */
		return;
	}
	if (tls_session_status(s->tls) == -EAGAIN) {
		continue_handshake(s);
		return;
	}
	/* The owner cannot write while encrypted output is still waiting for the socket. */
	if (events & LOOP_WRITABLE && tls_session_flush(s->tls) == -EAGAIN)
		events &= ~(unsigned)LOOP_WRITABLE;
	report(s, events & s->watched);
}

struct stream *stream_new(struct loop *loop, int fd, loop_poll_fn *on_event, void *arg)
{
	struct stream *s = mem_zalloc(1, sizeof(*s));

	*s = (struct stream){ .loop = loop, .fd = fd, .on_event = on_event, .arg = arg };
	s->poll = loop_poll_new(loop, fd, on_socket, s);
	if (s->poll != NULL)
		return s;
	stream_free(s);
	return NULL;
}

void stream_free(struct stream *s)
{
	if (s == NULL)
		return;
	loop_poll_free(s->poll);
	loop_timer_free(s->timer);
	tls_session_free(s->tls);
	fd_release(s->fd);
	mem_free(s);
}

void stream_set_handler(struct stream *s, loop_poll_fn *on_event, void *arg)
{
	s->on_event = on_event;
	s->arg = arg;
}

void stream_watch(struct stream *s, unsigned events)
{
	s->watched = events;
	if (s->tls == NULL)
		loop_poll_set(s->poll, events);
	else
		update(s);
}

static void start_tls(struct stream *s, struct tls_session *session)
{
	assert(s->tls == NULL);
	s->tls = session;
	s->timer = loop_timer_new(s->loop, on_timer, s);
	update(s);
}

void stream_accept_tls(struct stream *s, struct tls_credentials *credentials)
{
	s->acceptor = credentials;
	start_tls(s, tls_session_accept(credentials, s->fd));
}

void stream_connect_tls(struct stream *s, struct tls_credentials *credentials, const char *host)
{
	struct tls_session *session = tls_session_connect(credentials, s->fd, host);
	int r = tls_session_handshake(session);

	assert(r != 0); /* the server has not answered yet; a failure is reported as an event */
	start_tls(s, session);
}

int stream_status(const struct stream *s)
{
	return s->tls == NULL ? 0 : tls_session_status(s->tls);
}

const struct tls_session *stream_tls(const struct stream *s)
{
	return s->tls;
}

int stream_fd(const struct stream *s)
{
	return s->fd;
}

int stream_peek(struct stream *s)
{
	unsigned char byte;
	ssize_t n;

	if (s->tls != NULL) {
		int r = stream_status(s) < 0 ? stream_status(s) : tls_session_peek(s->tls);

		update(s);
		return r;
	}
	n = recv(s->fd, &byte, 1, MSG_PEEK);
	if (n < 0)
		return errno == EINTR ? -EAGAIN : -errno;
	return n == 0 ? -ENODATA : byte;
}

int64_t stream_read(struct stream *s, void *bytes, size_t size)
{
	int64_t n;

	if (s->tls == NULL)
		return socket_read(s->fd, bytes, size);
	n = stream_status(s) < 0 ? stream_status(s) : tls_session_read(s->tls, bytes, size);
	update(s);
	return n;
}

int64_t stream_write(struct stream *s, const struct iovec *parts, size_t count)
{
	int64_t n;

	if (s->tls == NULL) {
		n = socket_write(s->fd, parts, count);
		s->sent_bytes += n < 0 ? 0 : (uint64_t)n;
		return n;
	}
	n = stream_status(s) < 0 ? stream_status(s) : tls_session_write(s->tls, parts, count);
	update(s);
	return n;
}

void stream_end(struct stream *s)
{
	if (s->tls != NULL)
		tls_session_end(s->tls);
	socket_end(s->fd);
}

/* One read per call, so that a fast sender cannot occupy the loop. */
bool stream_linger(struct stream *s)
{
	char room[16 << 10];
	int64_t n;

	if (!s->is_lingering) {
		s->is_lingering = true;
		stream_end(s);
		stream_watch(s, LOOP_READABLE);
		loop_poll_set(s->poll, LOOP_READABLE);
	}
	n = socket_read(s->fd, room, sizeof(room));
	return n <= 0 && n != -EAGAIN;
}

uint64_t stream_acked_bytes(const struct stream *s)
{
	uint64_t sent = s->tls == NULL ? s->sent_bytes : tls_session_sent_bytes(s->tls);
	uint64_t unacked = socket_unacked_bytes(s->fd);

	return sent > unacked ? sent - unacked : 0;
}
