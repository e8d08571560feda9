/*
 * Connects to one rpc server on demand, and makes one request at a time.
 *
 * A request can be sent only after the server has sent its greeting, the first frame of a
 * connection. When the connection fails, the request ends, and the next request makes a new
 * connection.
 *
 * The server greets only a client that it has authenticated. If the server rejects the client's
 * shared key or certificate, the client therefore knows that it has sent no call. This holds even
 * in TLS 1.3, where the rejection arrives only after the handshake.
 */
#include "bin/rpc/client/call_client.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/mem.h"
#include "cli/trace.h"
#include "net/dial.h"
#include "net/lookup.h"
#include "net/socket.h"
#include "net/unix_socket.h"
#include "os/fd.h"
#include "bin/rpc/job/stored_job.h"
#include "bin/rpc/link/call_link.h"

#include "base/banned.h"

enum {
	CREDIT_BYTES = CALL_WINDOW_BYTES / 4, /* credit is granted in batches of this size */
	PEER_CHECK_MS = 5000, /* between checks that the server's host responds */
	BACKLOG_MS = 10 /* between attempts to connect to a Unix socket whose backlog is full */
};

enum state {
	IDLE, /* the timer starts a connection */
	RESOLVING,
	BACKLOGGED, /* the timer tries the Unix socket again */
	DIALING,
	AWAITING_HELLO, /* includes the TLS handshake */
	READY, /* the timer checks the server's host */
	PROBING /* ready, and the server must send a frame before the timer expires */
};

/* All members are zero while the client has no request. */
struct request {
	struct call_events events;
	uint32_t number; /* 0: not sent yet */
	int64_t room; /* flow-control credit for input, in bytes */
	uint32_t uncredited[3]; /* output bytes consumed but not yet credited, by stream */
	bool is_input_complete; /* the end of input has been sent */
};

struct call_client {
	struct call_client_config config;
	char *address;
	enum state state;
	struct request request;
	uint32_t last_call_number; /* the highest so far */
	struct loop_timer *timer;
	uint64_t connect_by_ms;
	struct loop_poll *poll; /* for a socket that is connecting */
	int fd;
	struct dial dial;
	struct call_link *link;
	struct call_hello hello;
	struct err why;
	bool has_lookup; /* a lookup cannot be cancelled, so it may outlive RESOLVING */
	bool is_freed; /* the end of the lookup frees the memory */
};

static void enter_state(struct call_client *c, enum state state, uint64_t until_ms)
{
	c->state = state;
	loop_timer_set(c->timer, until_ms);
}

static uint64_t time_after(const struct call_client *c, uint64_t ms)
{
	return loop_now_ms(c->config.loop) + ms;
}

/* --- Ending calls. */

static void forget_request(struct call_client *c)
{
	c->request = (struct request){ .number = 0 };
}

static void finish_request(struct call_client *c, const struct call_result *result)
{
	static const char *const names[] = { [CALL_COMPLETED] = "completed",
					     [CALL_WAS_REFUSED] = "refused",
					     [CALL_NOT_SENT] = "not-sent",
					     [CALL_LOST] = "lost" };
	struct call_events events = c->request.events;

	TRACE("rpc-call outcome=%s", names[result->outcome]);
	forget_request(c);
	if (events.on_end != NULL)
		events.on_end(events.arg, result);
}

static void close_socket(struct call_client *c)
{
	loop_poll_free(c->poll);
	c->poll = NULL;
	fd_release(c->fd);
	c->fd = -1;
}

/* End the request, if any. One that its callback creates belongs to the next connection. */
static void disconnect(struct call_client *c, const struct call_result *of_unsent)
{
	const struct call_result lost = { .outcome = CALL_LOST, .why = c->why.text };

	close_socket(c);
	call_link_free(c->link);
	c->link = NULL;
	enter_state(c, IDLE, UINT64_MAX);
	finish_request(c, call_client_is_sent(c) ? &lost : of_unsent);
}

/* Disconnect after a failure. The caller has stored the reason in c->why. */
static void fail(struct call_client *c, int error)
{
	disconnect(c, &(struct call_result){
			      .outcome = CALL_NOT_SENT, .error = error, .why = c->why.text });
}

/* --- Frames from the server. */

static void deliver_output(struct call_client *c, int stream, struct span piece)
{
	struct request *r = &c->request;

	r->uncredited[stream] += (uint32_t)piece.len;
	if (r->uncredited[stream] >= CREDIT_BYTES) {
		call_write_credit(call_link_out(c->link), r->number, (unsigned)stream,
				  r->uncredited[stream]);
		r->uncredited[stream] = 0;
	}
	r->events.on_output(r->events.arg, stream, piece);
}

static void on_room(void *arg)
{
	const struct call_client *c = arg;

	if (c->request.room > 0 && c->request.events.on_room != NULL)
		c->request.events.on_room(c->request.events.arg);
}

static int add_credit(struct call_client *c, struct span payload)
{
	unsigned stream;
	uint32_t bytes;
	bool was_full = c->request.room <= 0;

	if (call_read_credit(payload, &stream, &bytes) < 0 || stream != STDIN_FILENO ||
	    bytes > 2 * CALL_WINDOW_BYTES)
		return -EBADMSG;
	c->request.room += bytes;
	if (was_full)
		on_room(c);
	return 0;
}

static int read_end(struct call_client *c, const struct call_frame *frame)
{
	struct call_result result = { .outcome = CALL_COMPLETED };
	int r;

	if (frame->type == CALL_REFUSED) {
		result.outcome = CALL_WAS_REFUSED;
		r = call_read_refused(frame->payload, &result.refused);
	} else {
		r = call_read_end(frame->payload, &result.end);
	}
	if (r < 0)
		return -EBADMSG;
	finish_request(c, &result);
	return 0;
}

static int deliver_job(const struct call_client *c, struct span payload)
{
	struct call_job job;

	if (c->request.events.on_job == NULL || call_read_job(payload, &job) < 0 ||
	    !job_id_is_valid(job.id))
		return -EBADMSG;
	c->request.events.on_job(c->request.events.arg, &job);
	return 0;
}

/* Handle the first frame of a connection: HELLO, or REFUSED if the server rejects this client. */
static int read_greeting(struct call_client *c, const struct call_frame *frame)
{
	struct call_result result = { .outcome = CALL_WAS_REFUSED };

	if (frame->type == CALL_REFUSED &&
	    call_read_refused(frame->payload, &result.refused) == 0) {
		disconnect(c, &result);
		return 0;
	}
	if (frame->type != CALL_HELLO || call_read_hello(frame->payload, &c->hello) < 0)
		return -EBADMSG;
	enter_state(c, READY, time_after(c, PEER_CHECK_MS));
	if (call_client_has_request(c))
		c->request.events.on_ready(c->request.events.arg);
	return 0;
}

/* Dispatch a frame from the server. Return 0, or -EBADMSG if it violates the protocol. */
static int on_frame(void *arg, const struct call_frame *frame)
{
	struct call_client *c = arg;

	if (c->state == AWAITING_HELLO)
		return read_greeting(c, frame);
	/* PROBING means that the client is waiting for a sign of life, which any frame gives. */
	if (c->state == PROBING)
		enter_state(c, READY, time_after(c, PEER_CHECK_MS));
	if (!call_client_is_sent(c) || frame->call != c->request.number) {
		if (frame->call > c->last_call_number)
			return -EBADMSG; /* that call was never made */
		return 0; /* the frame belongs to an abandoned request, or to a probe */
	}
	if (frame->type == CALL_OUTPUT || frame->type == CALL_ERRORS) {
		deliver_output(c, frame->type == CALL_OUTPUT ? STDOUT_FILENO : STDERR_FILENO,
			       frame->payload);
		return 0;
	}
	if (frame->type == CALL_CREDIT)
		return add_credit(c, frame->payload);
	if (frame->type == CALL_JOB)
		return deliver_job(c, frame->payload);
	if (frame->type == CALL_END || frame->type == CALL_REFUSED)
		return read_end(c, frame);
	return -EBADMSG;
}

/* Describe why the connection has ended, and fail the request, if there is one. */
static void on_link_end(void *arg, int error)
{
	struct call_client *c = arg;
	const char *tls_error = call_link_tls_error(c->link);

	if (error == -EPROTONOSUPPORT) /* the link has described the version mismatch in c->why */
		(void)err_wrap(&c->why, error, "%s", c->address);
	else if (tls_error[0] != '\0' && c->state == AWAITING_HELLO)
		(void)err_set(&c->why, error, "cannot establish a secure connection to %s: %s",
			      c->address, tls_error);
	else if (tls_error[0] != '\0')
		(void)err_set(&c->why, error, "%s: %s", c->address, tls_error);
	else if (error == 0)
		(void)err_set(&c->why, -ECONNRESET, "%s: the server closed the connection",
			      c->address);
	else
		(void)err_wrap(&c->why, err_set_errno(&c->why, error), "%s", c->address);
	/* Pass a rejected credential on as -EACCES. For other causes, c->why suffices. */
	fail(c, error == -EKEYREJECTED ? -EACCES : 0);
}

/* --- Connecting. */

static void start_tls(const struct call_client *c, struct stream *stream)
{
	char *host = mem_copy(c->address, (size_t)(strrchr(c->address, ':') - c->address));

	stream_connect_tls(stream, c->config.tls, host);
	mem_free(host);
}

/* Take ownership of a connected socket. */
static void open_link(struct call_client *c, int fd, bool uses_tls)
{
	struct stream *stream = stream_new(c->config.loop, fd, NULL, NULL);

	if (stream == NULL) {
		(void)err_set(&c->why, -ENOSPC, "too many open connections");
		fail(c, 0);
		return;
	}
	if (uses_tls)
		start_tls(c, stream);
	enter_state(c, AWAITING_HELLO, time_after(c, c->config.connect_ms));
	c->link = call_link_new(&(struct call_link_config){ .loop = c->config.loop,
							    .stream = stream,
							    .on_frame = on_frame,
							    .on_room = on_room,
							    .on_end = on_link_end,
							    .mismatch = &c->why,
							    .arg = c });
	call_link_send(c->link); /* the preamble */
}

static void use_socket(struct call_client *c)
{
	int fd = c->fd;

	c->fd = -1;
	open_link(c, fd, c->config.tls != NULL);
}

static void dial_next_address(struct call_client *c);

static void try_next_address(struct call_client *c, int error)
{
	close_socket(c);
	dial_failed(&c->dial, error);
	dial_next_address(c);
}

static void on_connected(void *arg, unsigned events)
{
	struct call_client *c = arg;
	int r = socket_error(c->fd);

	(void)events;
	if (r < 0) {
		try_next_address(c, r);
		return;
	}
	loop_poll_free(c->poll);
	c->poll = NULL;
	use_socket(c);
}

/* Begin to connect to the next address of the server, or fail if none is left. */
static void dial_next_address(struct call_client *c)
{
	while ((c->fd = dial_next(&c->dial)) >= 0) {
		uint64_t until_ms = time_after(c, c->config.address_ms);

		if (socket_is_connected(c->fd)) {
			use_socket(c); /* it has connected at once, as on this host */
			return;
		}
		c->poll = loop_poll_new(c->config.loop, c->fd, on_connected, c);
		if (c->poll != NULL) {
			loop_poll_set(c->poll, LOOP_WRITABLE);
			/* The last address gets all the time that remains. */
			if (c->dial.left == 1 && until_ms < c->connect_by_ms)
				until_ms = c->connect_by_ms;
			enter_state(c, DIALING, until_ms);
			return;
		}
		close_socket(c);
		dial_failed(&c->dial, -ENOSPC); /* the loop cannot watch the socket */
	}
	c->fd = -1;
	c->why = c->dial.why;
	fail(c, 0);
}

static void on_resolved(void *arg, const struct lookup *found)
{
	struct call_client *c = arg;

	c->has_lookup = false;
	if (c->is_freed) {
		mem_free(c);
	} else if (c->state == RESOLVING && found->result < 0) {
		c->why = found->err;
		fail(c, 0);
	} else if (c->state == RESOLVING) {
		dial_begin(&c->dial, &found->list);
		dial_next_address(c);
	}
}

static void connect_unix(struct call_client *c)
{
	int fd = unix_socket_try_connect(c->address + strlen("unix:"), &c->why);

	if (fd == -EAGAIN && loop_now_ms(c->config.loop) < c->connect_by_ms)
		enter_state(c, BACKLOGGED, time_after(c, BACKLOG_MS));
	else if (fd < 0)
		fail(c, fd);
	else
		open_link(c, fd, false);
}

/* Start connecting. This runs from the timer, so no request ends inside call_client_request. */
static void connect_now(struct call_client *c)
{
	struct address_list list = { .count = 1 };

	c->connect_by_ms = time_after(c, c->config.connect_ms);
	if (strncmp(c->address, "unix:", 5) == 0) {
		connect_unix(c);
	} else if (address_parse(span_str(c->address), &list.all[0])) { /* it is numeric */
		dial_begin(&c->dial, &list);
		dial_next_address(c);
	} else {
		enter_state(c, RESOLVING, c->connect_by_ms);
		if (!c->has_lookup) /* that of an earlier attempt may still be running */
			lookup_begin(c->config.loop, span_str(c->address), 0, on_resolved, c);
		c->has_lookup = true;
	}
}

/* Act on the timer, whose meaning depends on the state: connect, check the peer, or time out. */
static void on_time(void *arg)
{
	struct call_client *c = arg;

	switch (c->state) {
	case IDLE:
		connect_now(c);
		break;
	case BACKLOGGED: /* the Unix socket's backlog was full, so try again */
		connect_unix(c);
		break;
	case DIALING:
		try_next_address(c, -ETIMEDOUT);
		break;
	case READY:
		call_link_check_peer(c->link);
		enter_state(c, READY, time_after(c, PEER_CHECK_MS));
		break;
	case RESOLVING:
	case AWAITING_HELLO:
	case PROBING: /* the server has given no sign of life */
		(void)err_set(&c->why, -ETIMEDOUT, "%s: %s", c->address,
			      c->state == RESOLVING ? "name lookup timed out"
						    : "the server does not respond");
		fail(c, -ETIMEDOUT);
		break;
	}
}

/* --- Public interface. */

void call_client_request(struct call_client *c, const struct call_events *events)
{
	assert(!call_client_has_request(c));
	c->request.events = *events;
	if (c->state == IDLE)
		enter_state(c, IDLE, time_after(c, 0));
}

void call_client_redirect(struct call_client *c, const struct call_events *events)
{
	assert(call_client_has_request(c) && !call_client_is_sent(c));
	c->request.events = *events;
}

bool call_client_has_request(const struct call_client *c)
{
	return c->request.events.on_end != NULL;
}

bool call_client_is_ready(const struct call_client *c)
{
	return c->state == READY || c->state == PROBING;
}

struct span call_client_scope(const struct call_client *c)
{
	assert(call_client_is_ready(c));
	return span_of(c->hello.scope, sizeof(c->hello.scope));
}

struct span call_client_server_id(const struct call_client *c)
{
	assert(call_client_is_ready(c));
	return span_of(c->hello.server_id, sizeof(c->hello.server_id));
}

const struct call_hello *call_client_hello(const struct call_client *c)
{
	assert(call_client_is_ready(c));
	return &c->hello;
}

/* Give the request its number, and return the queue for its first frame. */
static struct buf *begin_request(struct call_client *c)
{
	assert(call_client_is_ready(c));
	assert(!call_client_is_sent(c));
	c->request.number = ++c->last_call_number;
	c->request.room = CALL_WINDOW_BYTES;
	return call_link_out(c->link);
}

void call_client_send(struct call_client *c, const struct call_start *start,
		      const char *const *arguments)
{
	struct buf *out = begin_request(c);

	call_write_start(out, c->request.number, start, arguments);
}

void call_client_send_job_request(struct call_client *c, const struct call_job_request *request)
{
	struct buf *out = begin_request(c);

	call_write_job_request(out, c->request.number, request);
}

bool call_client_is_sent(const struct call_client *c)
{
	return c->request.number != 0;
}

static void write_frame(const struct call_client *c, enum call_type type, struct span payload)
{
	assert(call_client_is_sent(c));
	call_write(call_link_out(c->link), type, c->request.number, payload);
}

size_t call_client_room(const struct call_client *c)
{
	if (c->request.is_input_complete || c->request.room <= 0 || call_link_is_full(c->link))
		return 0;
	return c->request.room < CALL_DATA_BYTES_MAX ? (size_t)c->request.room
						     : CALL_DATA_BYTES_MAX;
}

void call_client_write(struct call_client *c, struct span bytes)
{
	c->request.room -= (int64_t)bytes.len;
	write_frame(c, CALL_INPUT, bytes);
}

void call_client_end_input(struct call_client *c)
{
	c->request.is_input_complete = true;
	write_frame(c, CALL_INPUT_END, SPAN_LITERAL(""));
}

void call_client_cancel(struct call_client *c)
{
	write_frame(c, CALL_CANCEL, SPAN_LITERAL(""));
}

void call_client_drop(struct call_client *c)
{
	if (call_client_is_sent(c))
		call_client_cancel(c);
	forget_request(c);
}

/* Any frame counts as the response, even a refusal. No request has the number of the ping. */
void call_client_probe(struct call_client *c, uint64_t timeout_ms)
{
	const struct call_start ping = { .method = SPAN_LITERAL("rpc.ping") };

	assert(call_client_is_ready(c));
	if (c->state == PROBING)
		return;
	call_write_start(call_link_out(c->link), ++c->last_call_number, &ping, NULL);
	enter_state(c, PROBING, time_after(c, timeout_ms));
}

void call_client_close(struct call_client *c)
{
	forget_request(c);
	fail(c, 0);
}

const char *call_client_address(const struct call_client *c)
{
	return c->address;
}

struct call_client *call_client_new(const struct call_client_config *config)
{
	struct call_client *c = mem_zalloc(1, sizeof(*c));

	c->config = *config;
	c->address = mem_copy(config->address.data, config->address.len);
	c->fd = -1;
	c->timer = loop_timer_new(config->loop, on_time, c);
	return c;
}

void call_client_free(struct call_client *c)
{
	if (c == NULL)
		return;
	close_socket(c);
	call_link_free(c->link);
	loop_timer_free(c->timer);
	mem_free(c->address);
	c->is_freed = true;
	if (!c->has_lookup)
		mem_free(c);
}
