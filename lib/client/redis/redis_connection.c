/*
 * Connects to a Redis server or a sentinel, sends pipelined commands, and reads their replies.
 *
 * Only redis_connection_wait blocks on the network. The other functions are non-blocking, so that
 * the caller can query several sentinels concurrently.
 */
#include "client/redis/redis_connection.h"

#include <errno.h>
#include <limits.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "net/dial.h"
#include "net/name_query.h"
#include "net/socket.h"
#include "net/tls/tls_session.h"
#include "net/unix_socket.h"
#include "os/clock.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	SHORT_REPLY_BYTES = 256 << 10, /* for all short replies of a pipeline together */
	READ_BYTES = 64 << 10
};

enum phase {
	RESOLVING, /* fd belongs to the query */
	CONNECTING,
	HANDSHAKING,
	OPEN
};

struct redis_connection {
	enum phase phase;
	int fd;
	struct redis_endpoint endpoint;
	struct name_query *query; /* NULL unless the name is being resolved */
	struct dial dial;
	uint64_t deadline_ms; /* for connecting */
	uint64_t next_address_ms; /* when to give up the current address */
	struct tls_client *tls;
	struct tls_session *session;
	struct buf output;
	size_t sent; /* bytes of output */
	struct resp_reader *reader;
	bool has_received;
};

/* --- Connecting. */

/* Start connecting to the host's next address. Return -ECONNREFUSED if none is left. */
static int dial_next_address(struct redis_connection *c, struct err *err)
{
	c->phase = CONNECTING;
	c->fd = dial_next(&c->dial);
	if (c->fd < 0) {
		char address[ADDRESS_TEXT_BYTES];

		/*
		 * dial.why names the address that failed. The caller names the endpoint, so if both
		 * are the same, give only the errno.
		 */
		if (c->dial.list.count == 1 &&
		    strcmp(address_text(dial_address(&c->dial), address), c->endpoint.text) == 0)
			err_set_errno(err, c->dial.error);
		else
			err_copy(err, 0, &c->dial.why);
		return err_wrap(err, -ECONNREFUSED, "cannot connect");
	}
	/* The addresses that are left share the time until the deadline. */
	c->next_address_ms = dial_deadline_ms(c->deadline_ms, c->dial.left);
	return 0;
}

/*
 * Begin to connect without blocking: to a Unix socket, to a numeric address, or by first resolving
 * a host name.
 */
static int start_connecting(struct redis_connection *c, struct err *err)
{
	struct address_list list = { .count = 1 };

	if (c->endpoint.is_unix) {
		c->phase = OPEN;
		c->fd = unix_socket_try_connect(c->endpoint.host, NULL);
		if (c->fd >= 0)
			return 0;
		(void)err_set_errno(err, c->fd);
		/* Here -EAGAIN means a full backlog; for callers it means "in progress". */
		return err_wrap(err, c->fd == -EAGAIN ? -EBUSY : c->fd, "cannot connect");
	}
	if (address_parse(span_str(c->endpoint.text), &list.all[0])) {
		dial_begin(&c->dial, &list);
		return dial_next_address(c, err);
	}
	c->phase = RESOLVING;
	c->fd = name_query_start(&c->query, span_str(c->endpoint.text));
	return c->fd < 0 ? err_set_errno(err, c->fd) : 0;
}

static int finish_resolving(struct redis_connection *c, struct err *err)
{
	struct address_list list;
	int r = name_query_result(c->query, &list, err);

	if (r == -EINPROGRESS)
		return -EAGAIN;
	if (r < 0)
		return err_wrap(err, r, "cannot resolve the host name");
	name_query_free(c->query);
	c->query = NULL;
	dial_begin(&c->dial, &list);
	return dial_next_address(c, err);
}

/*
 * Check the TCP connection in progress, and move on to the next address if it has failed or timed
 * out. Once connected, create the TLS session if one is needed. Return -EAGAIN while connecting.
 */
static int finish_connecting(struct redis_connection *c, struct err *err)
{
	struct tls_credentials *credentials;
	int r;

	while (!socket_is_connected(c->fd)) {
		r = socket_error(c->fd);
		if (r == 0 && clock_now_ms() < c->next_address_ms)
			return -EAGAIN; /* this address still has time */
		dial_failed(&c->dial, r == 0 ? -ETIMEDOUT : r);
		fd_release(c->fd);
		r = dial_next_address(c, err);
		if (r < 0)
			return r;
	}
	c->phase = c->tls == NULL ? OPEN : HANDSHAKING;
	if (c->tls == NULL)
		return 0;
	r = tls_client_credentials(c->tls, &credentials, err);
	/* -ELIBACC means a missing TLS library. Any other error is a TLS failure. */
	if (r < 0)
		return r == -ELIBACC ? r : -EPROTO;
	c->session = tls_session_connect(credentials, c->fd, c->endpoint.host);
	return 0;
}

int redis_connection_open(struct redis_connection **out, const struct redis_endpoint *endpoint,
			  struct tls_client *tls, uint64_t deadline_ms, struct err *err)
{
	struct redis_connection *c = mem_zalloc(1, sizeof(*c));
	int r;

	c->fd = -1;
	c->endpoint = *endpoint;
	c->deadline_ms = deadline_ms;
	c->tls = tls;
	buf_init(&c->output, SIZE_MAX / 2); /* the backend limits the size of requests */
	c->reader = resp_reader_new();
	r = start_connecting(c, err);
	if (r == 0)
		*out = c;
	else
		redis_connection_free(c);
	return r;
}

void redis_connection_free(struct redis_connection *c)
{
	if (c == NULL)
		return;
	tls_session_free(c->session);
	if (c->query != NULL)
		name_query_free(c->query);
	else
		fd_release(c->fd);
	resp_reader_free(c->reader);
	buf_release(&c->output);
	mem_free(c);
}

/* --- Commands. */

void redis_connection_queue(struct redis_connection *c, const char *const *words)
{
	size_t count = 0;

	while (words[count] != NULL)
		count++;
	resp_add_command(&c->output, count);
	for (size_t i = 0; i < count; i++)
		resp_add_argument(&c->output, span_str(words[i]));
	resp_reader_allow(c->reader, SHORT_REPLY_BYTES);
}

bool redis_connection_queue_login(struct redis_connection *c, const struct redis_login *login)
{
	const char *with_user[] = { "AUTH", login->user, login->password, NULL };
	const char *without_user[] = { "AUTH", login->password, NULL };

	if (login->password == NULL)
		return false;
	redis_connection_queue(c, login->user != NULL ? with_user : without_user);
	return true;
}

void redis_connection_queue_fields(struct redis_connection *c, struct database_fields head,
				   struct database_fields tail)
{
	resp_add_command(&c->output, head.count + tail.count);
	for (size_t i = 0; i < head.count; i++)
		resp_add_argument(&c->output, head.items[i]);
	for (size_t i = 0; i < tail.count; i++)
		resp_add_argument(&c->output, tail.items[i]);
	resp_reader_allow(c->reader, DATABASE_REPLY_BYTES);
}

/* --- Input and output. */

/* Describe an error of the socket or of TLS, or the end of input if error is 0. */
static int explain(const struct redis_connection *c, int error, struct err *err)
{
	bool may_need_tls = c->tls == NULL && !c->endpoint.is_unix && !c->has_received;

	if (c->session != NULL && tls_session_error(c->session)[0] != '\0') {
		tls_client_explain(c->tls, tls_session_error(c->session), err);
		if (tls_session_is_untrusted(c->session) && tls_client_options(c->tls)->ca == NULL)
			tls_options_explain_missing_cas(err);
		return error;
	}
	if (error != 0 && error != -ECONNRESET && error != -EPIPE)
		return err_set_errno(err, error);
	return err_set_hinted(err, -ECONNRESET, "the server closed the connection", "%s",
			      may_need_tls ? "if it requires TLS, use rediss://" : "");
}

/*
 * Write as much queued output as possible without blocking. After a failed write, discard the
 * output without reporting an error: the next read gives the server's reason, or fails too.
 */
static void send_output(struct redis_connection *c)
{
	struct iovec part;
	int64_t written;

	assert(buf_error(&c->output) == 0);
	if (c->sent == c->output.size) {
		/* Nothing is queued, but TLS may still have buffered output. */
		if (c->session != NULL && tls_session_has_output(c->session))
			(void)tls_session_flush(c->session);
		return;
	}
	part = (struct iovec){ c->output.data + c->sent, c->output.size - c->sent };
	written = c->session != NULL ? tls_session_write(c->session, &part, 1)
				     : socket_write(c->fd, &part, 1);
	if (written > 0)
		c->sent += (size_t)written;
	if (c->sent == c->output.size || (written < 0 && written != -EAGAIN)) {
		buf_reset(&c->output);
		c->sent = 0;
	}
}

static int receive_input(struct redis_connection *c, struct err *err)
{
	char bytes[READ_BYTES];
	int64_t n = c->session != NULL ? tls_session_read(c->session, bytes, sizeof(bytes))
				       : socket_read(c->fd, bytes, sizeof(bytes));

	if (n <= 0)
		return n == -EAGAIN ? -EAGAIN : explain(c, (int)n, err);
	c->has_received = true;
	resp_reader_feed(c->reader, span_of(bytes, (size_t)n));
	return 0;
}

static int next_reply(struct redis_connection *c, struct resp_reply *reply, struct err *err)
{
	int r = resp_reader_next(c->reader, reply);

	if (r == -EMSGSIZE)
		return err_set(err, r, "the reply is too large");
	if (r == -EBADMSG)
		return err_set_hinted(err, r, "the reply is malformed", "is this a Redis server?");
	return r;
}

int redis_connection_read(struct redis_connection *c, struct resp_reply *reply, struct err *err)
{
	/* Advance through the phases of connecting. Each gives -EAGAIN until it is done. */
	int r = c->phase == RESOLVING ? finish_resolving(c, err) : 0;

	if (c->phase == CONNECTING && r == 0)
		r = finish_connecting(c, err);
	if (r < 0)
		return r;
	if (c->phase == HANDSHAKING) {
		r = tls_session_handshake(c->session);
		if (r < 0)
			return r == -EAGAIN ? r : explain(c, r, err);
		c->phase = OPEN;
	}
	send_output(c);
	/* Return a reply that is already buffered. Otherwise read once, and look again. */
	r = next_reply(c, reply, err);
	if (r != -EAGAIN)
		return r;
	r = receive_input(c, err);
	return r < 0 ? r : next_reply(c, reply, err);
}

struct pollfd redis_connection_events(const struct redis_connection *c, uint64_t *until_ms)
{
	struct pollfd events = { .fd = c->fd, .events = POLLIN };

	if (c->phase == CONNECTING || (c->phase == OPEN && c->sent < c->output.size) ||
	    (c->session != NULL && tls_session_has_output(c->session)))
		events.events = POLLIN | POLLOUT;
	if (c->phase == CONNECTING && c->next_address_ms < *until_ms)
		*until_ms = c->next_address_ms;
	/* Do not wait if TLS has already buffered input, which poll(2) cannot see. */
	if (c->phase == OPEN && c->session != NULL && tls_session_has_input(c->session))
		*until_ms = 0;
	return events;
}

int redis_poll(struct pollfd *fds, size_t count, uint64_t until_ms)
{
	uint64_t now_ms = clock_now_ms(), left_ms = until_ms > now_ms ? until_ms - now_ms : 0;
	int ready = poll(fds, count, left_ms < INT_MAX ? (int)left_ms : INT_MAX);

	return ready == 1 && fds[count - 1].revents != 0 ? -EINTR : 0;
}

static int explain_timeout(const struct redis_connection *c, struct err *err)
{
	switch (c->phase) {
	case RESOLVING:
		return err_set(err, -ETIMEDOUT, "the name lookup timed out");
	case CONNECTING:
		return err_set(err, -ETIMEDOUT, "cannot connect: timed out");
	case HANDSHAKING:
		return err_set_hinted(err, -ETIMEDOUT, "the TLS handshake timed out",
				      "is this the server's TLS port?");
	case OPEN:
		break;
	}
	return err_set(err, -ETIMEDOUT, "timed out waiting for a reply");
}

int redis_connection_wait(struct redis_connection *c, const struct database_call *call,
			  struct resp_reply *reply, struct err *err)
{
	for (;;) {
		/* Read once more after the deadline, because the delay may have been our own. */
		bool is_late = clock_now_ms() >= call->deadline_ms;
		/* The connection, which is filled in below, and the wake descriptor. */
		struct pollfd fds[2] = { [1] = { .fd = call->wake_fd, .events = POLLIN } };
		uint64_t until_ms = call->deadline_ms;
		int r = redis_connection_read(c, reply, err);

		if (r != -EAGAIN)
			return r;
		if (is_late)
			return explain_timeout(c, err);
		fds[0] = redis_connection_events(c, &until_ms);
		if (redis_poll(fds, 2, until_ms) < 0)
			return err_set(err, -EINTR, "interrupted");
	}
}

int redis_connection_socket(const struct redis_connection *c)
{
	return c->fd;
}
