/*
 * The request is written directly after connect(2): on the same host that succeeds immediately, and
 * otherwise epoll reports when to continue.
 *
 * A reused connection may close during a request. If nothing was sent or the request is repeatable,
 * it is sent once more on a new connection.
 */
#include "net/http/http_wire.h"

#include <errno.h>
#include <sys/epoll.h>

#include "net/socket.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	READ_BYTES = 64 << 10
};

static size_t size_of(const struct http_wire *w)
{
	return w->head.size + w->x.call.body.len;
}

static void fail(struct http_wire *w, int error)
{
	if (w->error == 0)
		w->error = error;
	w->is_over = true;
}

/* --- Sending. */

static void send_some(struct http_wire *w)
{
	struct span head = span_from(buf_span(&w->head), w->sent), body = w->x.call.body;
	struct iovec parts[2];
	int64_t n;

	if (w->sent > w->head.size)
		body = span_from(body, w->sent - w->head.size);
	parts[0] = (struct iovec){ (char *)(uintptr_t)head.data, head.len };
	parts[1] = (struct iovec){ (char *)(uintptr_t)body.data, body.len };
	n = socket_write(w->fd, parts, 2);
	if (n > 0) {
		w->sent += (size_t)n;
		w->outcome = HTTP_UNKNOWN;
	} else if (n != -EAGAIN) {
		w->error = (int)n; /* a response to the part already sent may still arrive */
	}
}

static bool has_more(const struct http_wire *w)
{
	return w->error == 0 && w->sent < size_of(w);
}

static void send_request(struct http_wire *w)
{
	struct epoll_event event = { .data = { .u64 = (uintptr_t)&w->x } };
	int operation = w->events == 0 ? EPOLL_CTL_ADD : EPOLL_CTL_MOD;

	send_some(w);
	event.events = has_more(w) ? EPOLLIN | EPOLLOUT : EPOLLIN;
	if (event.events == w->events)
		return;
	if (epoll_ctl(w->epoll_fd, operation, w->fd, &event) < 0)
		fail(w, -errno);
	w->events = event.events;
}

void http_wire_start(struct http_wire *w)
{
	if (w->fd < 0) {
		w->is_used = false;
		w->fd = socket_connect(&w->address);
	}
	if (w->fd < 0)
		fail(w, w->fd);
	else
		send_request(w);
}

/* --- Receiving. */

/* Handle a connection that closed before the response was complete. */
static void on_disconnect(struct http_wire *w, int error)
{
	if (!w->is_used || w->has_received || (w->sent > 0 && !w->x.call.is_repeatable)) {
		fail(w, error);
		return;
	}
	http_wire_close(w);
	w->sent = 0;
	w->error = 0;
	http_wire_start(w);
}

static bool add_piece(void *arg, struct span piece)
{
	struct http_wire *w = arg;

	if (http_exchange_add(&w->x, piece))
		return true;
	w->reason = w->x.call.on_body == NULL ? "the response is too large"
					      : "the client aborted the transfer";
	return false;
}

static void read_answer(struct http_wire *w)
{
	char bytes[READ_BYTES];
	int64_t n = socket_read(w->fd, bytes, sizeof(bytes));
	struct span rest = span_of(bytes, n > 0 ? (size_t)n : 0);
	enum http_parse_result result = HTTP_PARSE_MORE;

	if (n == -EAGAIN)
		return;
	w->has_received = w->has_received || n > 0;
	if (n >= 0)
		result = http_response(&w->response, &rest, add_piece, w);
	if (result == HTTP_PARSE_DONE) {
		w->outcome = HTTP_ANSWERED;
		w->is_over = true;
		/* Do not reuse the connection after extra data or a premature response. */
		w->response.is_kept = w->response.is_kept && rest.len == 0 && w->sent == size_of(w);
	} else if (n <= 0) {
		on_disconnect(w, (int)n);
	} else if (result == HTTP_PARSE_BAD) {
		if (w->reason == NULL)
			w->reason = "the response is not valid HTTP";
		w->is_over = true;
	}
}

void http_wire_event(struct http_wire *w, uint32_t events)
{
	if (has_more(w) && (events & ~(uint32_t)EPOLLIN) != 0)
		send_request(w);
	if ((events & ~(uint32_t)EPOLLOUT) != 0)
		read_answer(w);
}

/* --- Between requests. */

/* Unsolicited data also makes the connection unusable. */
bool http_wire_is_alive(const struct http_wire *w)
{
	char byte;

	return socket_read(w->fd, &byte, 1) == -EAGAIN;
}

/* Remove the socket from epoll explicitly, because a forked child may still hold it open. */
void http_wire_close(struct http_wire *w)
{
	if (w->events != 0)
		(void)epoll_ctl(w->epoll_fd, EPOLL_CTL_DEL, w->fd, NULL); /* cannot fail */
	if (w->fd >= 0)
		(void)fd_close(w->fd); /* unread data is discarded */
	w->fd = -1;
	w->events = 0;
}

const char *http_wire_reason(const struct http_wire *w, struct err *err)
{
	char address[ADDRESS_TEXT_BYTES];

	if (w->reason != NULL)
		return w->reason;
	if (w->sent > 0)
		return w->is_late ? "timed out waiting for a response"
				  : "the connection closed before a response arrived";
	err_set_errno(err, w->error);
	err_wrap(err, 0, "cannot connect to %s", address_text(&w->address, address));
	return err->text;
}
