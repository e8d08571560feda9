/*
 * Implements the server and the client of a daemon's control socket.
 */
#include "daemon/control.h"

#include <errno.h>
#include <poll.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/version.h"
#include "collections/list.h"
#include "net/listener.h"
#include "net/socket.h"
#include "net/unix_socket.h"
#include "os/fd.h"
#include "os/fd_passing.h"

#include "base/banned.h"

enum {
	REQUEST_TIMEOUT_MS = 20000,
	READ_BYTES = 16384
};

static const char version = 1; /* also covers the requests and replies of each daemon */

struct control_connection {
	struct control_server *server;
	struct control_connection *next, **prev_next;
	int fd;
	struct loop_poll *poll; /* only while the request is incomplete */
	struct loop_turn turn; /* waits while input has arrived that the loop had no time for */
	struct loop_timer *timer;
	struct buf request;
};

struct control_server {
	struct control_server_config config;
	char *path;
	struct listener *listener; /* NULL once stopped */
	struct control_connection *connections; /* newest first */
	size_t count;
};

typedef int64_t read_fn(int fd, void *bytes, size_t size);

/* Append to `out` until the end of input, and return 0; or return a negative errno. */
static int read_to_end(read_fn *read_some, int fd, struct buf *out)
{
	while (true) {
		char *room = buf_room(out, READ_BYTES);
		int64_t n = room == NULL ? -EMSGSIZE : read_some(fd, room, READ_BYTES);

		if (n <= 0)
			return (int)n;
		buf_commit(out, (size_t)n);
	}
}

/* --- The server. */

static void close_connection(struct control_connection *c)
{
	LIST_UNLINK(c);
	c->server->count--;
	loop_turn_cancel(&c->turn);
	loop_poll_free(c->poll);
	loop_timer_free(c->timer);
	fd_release(c->fd);
	buf_release(&c->request);
	mem_free(c);
}

static void on_timeout(void *arg)
{
	struct control_connection *c = arg;

	if (loop_turn_is_waiting(&c->turn)) /* the client waits for the server, so check again */
		loop_timer_set(c->timer, 0);
	else
		close_connection(c);
}

/* The ID is not translated to a name, because the user database may be on an unreachable host. */
static void client_identity(int fd, char text[static CONTROL_IDENTITY_BYTES])
{
	uint32_t user;

	text[0] = '\0';
	if (socket_user(fd, &user) == 0)
		(void)snprintf(text, CONTROL_IDENTITY_BYTES, "uid:%" PRIu32, user);
}

static void audit_client(const struct control_server *s, int fd,
			 void (*record)(struct audit *, const struct audit_event *),
			 const char *what, const char *detail)
{
	char identity[CONTROL_IDENTITY_BYTES];

	client_identity(fd, identity);
	if (s->config.audit != NULL)
		record(s->config.audit, &(struct audit_event){ .what = what,
							       .identity = span_str(identity),
							       .detail = detail });
}

static void on_readable(void *arg, unsigned events);

/*
 * Read what has arrived of a connection's request. If it is complete, check its version byte and
 * pass the rest to on_request. Otherwise wait for more.
 */
static void read_request(void *arg)
{
	struct control_connection *c = arg;
	const struct control_server_config *config = &c->server->config;
	/* -EAGAIN means that the request is not complete yet. */
	int r = read_to_end(socket_read, c->fd, &c->request);
	struct err why;

	loop_turn_cancel(&c->turn);
	/* The request is usually complete at once, so the poll is created only when needed. */
	if (r == -EAGAIN && c->poll == NULL)
		c->poll = loop_poll_new(config->loop, c->fd, on_readable, c); /* may fail */
	if (r == -EAGAIN && c->poll != NULL) {
		loop_poll_set(c->poll, LOOP_READABLE);
		return;
	}
	loop_poll_free(c->poll);
	c->poll = NULL;
	loop_timer_set(c->timer, UINT64_MAX); /* the timeout applies only to reading */
	if (r < 0 || c->request.size == 0) {
		close_connection(c); /* reading or polling has failed, or the client sent nothing */
	} else if (version_check("control", (uint8_t)c->request.data[0], version, &why) < 0) {
		audit_client(c->server, c->fd, audit_refusal, "incompatible client", why.text);
		control_reply(c, SPAN_LITERAL("\n")); /* the client reads only the version */
	} else {
		config->on_request(config->arg, c, span_from(buf_span(&c->request), 1));
	}
}

static void on_readable(void *arg, unsigned events)
{
	struct control_connection *c = arg;
	struct loop *loop = c->server->config.loop;

	(void)events; /* read reports any error */
	if (loop_has_time(loop))
		read_request(c);
	else
		loop_turn_request(loop, &c->turn, read_request, c);
}

static bool is_trusted_client(int fd)
{
	uint32_t user;

	return socket_user(fd, &user) == 0 && (user == 0 || user == geteuid());
}

static void refuse(const struct control_server *s, int fd, const char *why)
{
	audit_client(s, fd, audit_refusal, why, NULL);
	fd_release(fd);
}

/* Return the oldest connection whose request has not been read to its end, or NULL. */
static struct control_connection *oldest_incomplete(const struct control_server *s)
{
	struct control_connection *oldest = NULL;

	for (struct control_connection *c = s->connections; c != NULL; c = c->next)
		if (c->poll != NULL)
			oldest = c;
	return oldest;
}

/* Return whether another connection fits, if necessary after dropping an incomplete request. */
static bool make_room(struct control_server *s)
{
	while (s->count >= s->config.connections_max) {
		struct control_connection *oldest = oldest_incomplete(s);

		if (oldest == NULL)
			return false;
		if (loop_turn_is_waiting(&oldest->turn))
			read_request(oldest); /* the client may have sent all of its request */
		else
			close_connection(oldest);
	}
	return true;
}

/* Start reading the request of a new client, unless it is not allowed or there are too many. */
static void on_connection(void *arg, int fd, const struct address *from)
{
	struct control_server *s = arg;
	struct control_connection *c;

	(void)from; /* clients of a Unix socket have no address */
	if (fd < 0)
		return; /* the listener retries */
	if (s->config.checks_peer && !is_trusted_client(fd)) {
		refuse(s, fd, "user may not use the control socket");
		return;
	}
	if (!make_room(s)) {
		refuse(s, fd, "too many control connections");
		return;
	}
	c = mem_alloc(sizeof(*c));
	/* The buffer also holds the version byte, and the room for one more read. */
	*c = (struct control_connection){
		.server = s, .fd = fd, .request = BUF_INIT(s->config.request_bytes + 1 + READ_BYTES)
	};
	LIST_PUSH(&s->connections, c);
	s->count++;
	c->timer = loop_timer_new(s->config.loop, on_timeout, c);
	loop_timer_set(c->timer, loop_now_ms(s->config.loop) + REQUEST_TIMEOUT_MS);
	read_request(c); /* the listener limits the time that this takes in each iteration */
}

int control_server_open(struct control_server **out, const struct control_server_config *config,
			struct err *err)
{
	int fd = unix_socket_listen(config->path, err), r;
	struct control_server *s;

	if (fd < 0)
		return fd;
	s = mem_zalloc(1, sizeof(*s));
	s->config = *config;
	s->config.path = s->path = mem_copy(config->path, strlen(config->path));
	s->listener = listener_new(config->loop, on_connection, s);
	r = listener_adopt(s->listener, fd);
	if (r < 0) {
		fd_release(fd);
		control_server_free(s);
		return err_wrap(err, err_set_errno(err, r), "cannot poll %s", config->path);
	}
	*out = s;
	return 0;
}

void control_server_stop(struct control_server *s)
{
	if (s->listener == NULL)
		return; /* the path may belong to a successor by now */
	(void)unlink(s->path); /* the next server replaces a stale socket */
	listener_free(s->listener);
	s->listener = NULL;
}

bool control_server_is_idle(const struct control_server *s)
{
	return s->connections == NULL;
}

void control_server_free(struct control_server *s)
{
	if (s == NULL)
		return;
	control_server_stop(s);
	while (s->connections != NULL)
		close_connection(s->connections);
	mem_free(s->path);
	mem_free(s);
}

bool control_has_hung_up(const struct control_connection *c)
{
	struct pollfd p = { .fd = c->fd };

	/* No event is requested, so poll reports only POLLHUP and errors. */
	return poll(&p, 1, 0) > 0;
}

void control_identity(const struct control_connection *c, char text[static CONTROL_IDENTITY_BYTES])
{
	client_identity(c->fd, text);
}

void control_audit_admin(const struct control_connection *c, const char *what, const char *detail)
{
	audit_client(c->server, c->fd, audit_admin, what, detail);
}

void control_reply_file(struct control_connection *c, int fd)
{
	const struct passed_fds passed = { .fds = { fd }, .count = 1 };
	char byte = version;

	/* The client may have gone. */
	(void)fd_passing_send(c->fd, &(struct iovec){ &byte, 1 }, 1, &passed, MSG_DONTWAIT);
	close_connection(c);
}

void control_reply(struct control_connection *c, struct span reply)
{
	int fd;

	if (reply.len <= READ_BYTES) {
		/*
		 * Send a short reply directly, after the version byte. Errors are ignored, because
		 * they mean that the client has gone.
		 */
		if (reply.len > 0 && send(c->fd, &version, 1, MSG_NOSIGNAL | MSG_DONTWAIT) == 1)
			(void)send(c->fd, reply.data, reply.len, MSG_NOSIGNAL | MSG_DONTWAIT);
		close_connection(c);
		return;
	}
	/* A long reply might not fit into the socket's buffer, so pass it in a memory file. */
	fd = memfd_create("reply", MFD_CLOEXEC);
	if (fd >= 0 && fd_write(fd, reply) == 0)
		control_reply_file(c, fd);
	else
		close_connection(c);
	fd_release(fd); /* the client has its own descriptor */
}

/* --- The client. */

static int send_all(int fd, struct span bytes)
{
	while (bytes.len > 0) {
		ssize_t n = send(fd, bytes.data, bytes.len, MSG_NOSIGNAL);

		if (n >= 0)
			bytes = span_from(bytes, (size_t)n);
		else if (errno != EINTR)
			return -errno;
	}
	return 0;
}

/*
 * Receive the server's version byte, and append the reply. The reply either follows on the socket,
 * or is in a file whose descriptor accompanies that byte.
 */
static int receive_reply(int fd, struct buf *reply, struct err *err)
{
	struct passed_fds passed;
	uint8_t byte;
	const int64_t n = fd_passing_receive(fd, &byte, 1, &passed);
	int file, r;

	if (n <= 0)
		return n == 0 ? -ECONNRESET : (int)n;
	if (passed.is_cut)
		return -EMFILE;
	r = version_check("control", byte, version, err);
	/* Without a descriptor, the reply is on the socket. */
	if (passed.count == 0)
		return r < 0 ? r : read_to_end(fd_read, fd, reply);
	file = passed.fds[0];
	if (r == 0)
		r = lseek(file, 0, SEEK_SET) < 0 ? -errno : read_to_end(fd_read, file, reply);
	fd_release(file);
	return r;
}

int control_exchange(int fd, struct span request, struct buf *reply, struct err *err)
{
	int r = send_all(fd, span_of(&version, 1));

	if (r == 0)
		r = send_all(fd, request);
	socket_end(fd);
	if (r == 0)
		r = receive_reply(fd, reply, err);
	if (r == -EAGAIN)
		return -ETIMEDOUT; /* the socket is blocking, so its timeout has expired */
	return r == -EPIPE ? -ECONNRESET : r;
}
