/*
 * A request is whole when the script has ended its side of the connection.
 */
#include "connection.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/exit.h"
#include "base/mem.h"
#include "codec/wire_buf.h"
#include "net/listener.h"
#include "net/socket.h"
#include "net/unix_socket.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	CONNECTIONS_MAX = 1024,
	READ_MS = 20000, /* for all of a request */
	READ_BYTES = 16384
};

struct connection {
	struct connections *owner;
	struct connection *next;
	int fd;
	struct loop_poll *poll;
	struct loop_timer *timer;
	struct buf bytes;
};

struct connections {
	struct loop *loop;
	char *path;
	struct listener *listener;
	struct connection *first;
	size_t count;
	connection_fn *on_request;
	void *arg;
};

static void free_connection(struct connection *c)
{
	struct connection **at = &c->owner->first;

	while (*at != c)
		at = &(*at)->next;
	*at = c->next;
	c->owner->count--;
	loop_poll_free(c->poll);
	loop_timer_free(c->timer);
	(void)fd_close(c->fd); /* the reply was written, or nobody wants it */
	buf_release(&c->bytes);
	mem_free(c);
}

/* The script did not even say what it wants. */
static void on_time(void *arg)
{
	free_connection(arg);
}

static void pass_on(struct connection *c)
{
	const struct txn_reply refusal = { .status = EXIT_MALFORMED,
					   .why = span_str(
						   "not a request; is it of the same version?") };
	struct txn_request request;

	if (txn_request_read(buf_span(&c->bytes), &request) < 0)
		connection_reply(c, &refusal);
	else
		c->owner->on_request(c->owner->arg, c, &request);
}

/* Mostly all of it is there when somebody has connected: then nothing is waited for. */
static void on_readable(void *arg, unsigned events)
{
	struct connection *c = arg;
	int64_t n = 1;

	(void)events; /* reading tells what there is */
	while (n > 0) {
		char *room = buf_room(&c->bytes, READ_BYTES);

		n = room == NULL ? -EMSGSIZE : socket_read(c->fd, room, READ_BYTES);
		if (n > 0)
			buf_commit(&c->bytes, (size_t)n);
	}
	if (n == -EAGAIN && c->poll == NULL)
		c->poll = loop_poll_new(c->owner->loop, c->fd, on_readable, c);
	if (n == -EAGAIN && c->poll != NULL) {
		loop_poll_set(c->poll, LOOP_READABLE);
		return;
	}
	loop_poll_free(c->poll);
	c->poll = NULL;
	loop_timer_set(c->timer, UINT64_MAX);
	if (n < 0)
		free_connection(c);
	else
		pass_on(c);
}

static void on_connection(void *arg, int fd, const struct address *from)
{
	struct connections *all = arg;
	struct connection *c;

	(void)from; /* the file lets in this user alone */
	if (fd < 0)
		return; /* it is tried again */
	if (all->count == CONNECTIONS_MAX) {
		(void)fd_close(fd); /* nothing was read */
		return;
	}
	c = mem_alloc(sizeof(*c));
	*c = (struct connection){ .owner = all,
				  .next = all->first,
				  .fd = fd,
				  .bytes = BUF_INIT(TXN_REQUEST_BYTES + READ_BYTES) };
	all->first = c;
	all->count++;
	c->timer = loop_timer_new(all->loop, on_time, c);
	loop_timer_set(c->timer, loop_now_ms(all->loop) + READ_MS);
	on_readable(c, LOOP_READABLE);
}

struct connections *connections_new(struct loop *loop, const char *path, connection_fn *on_request,
				    void *arg, struct err *err)
{
	int fd = unix_socket_listen(path, err), r;
	struct connections *all;

	if (fd < 0)
		return NULL;
	all = mem_alloc(sizeof(*all));
	*all = (struct connections){ .loop = loop,
				     .path = mem_copy(path, strlen(path)),
				     .on_request = on_request,
				     .arg = arg };
	all->listener = listener_new(loop, on_connection, all);
	r = listener_adopt(all->listener, fd);
	if (r < 0) {
		err_set_errno(err, r);
		connections_free(all);
		return NULL;
	}
	return all;
}

void connections_stop(struct connections *all)
{
	(void)unlink(all->path); /* it is ours */
	listener_free(all->listener);
	all->listener = NULL;
}

bool connections_are_closed(const struct connections *all)
{
	return all->first == NULL;
}

void connections_free(struct connections *all)
{
	if (all == NULL)
		return;
	while (all->first != NULL)
		free_connection(all->first);
	listener_free(all->listener);
	mem_free(all->path);
	mem_free(all);
}

void connection_reply(struct connection *c, const struct txn_reply *reply)
{
	struct buf bytes = BUF_INIT(5 * TXN_REPLY_BYTES);
	struct wire_writer w = wire_buf(&bytes);
	struct iovec part;

	txn_reply_write(&w, reply);
	if (wire_end(&w) == 0) {
		part = (struct iovec){ .iov_base = bytes.data, .iov_len = bytes.size };
		(void)socket_write(c->fd, &part, 1); /* a whole reply has room in a new socket */
	}
	buf_release(&bytes);
	free_connection(c);
}
