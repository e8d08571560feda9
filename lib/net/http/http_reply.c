/*
 * Answers: the second half of net/http/http_server. Head and body are gathered into one write.
 */
#include <errno.h>

#include "base/assert.h"
#include "base/buf.h"
#include "base/num.h"
#include "net/http/http_connection.h"
#include "net/limit.h"

#include "base/banned.h"

/* The reason behind the number; clients go by the number. */
static const char *reason_of(unsigned status)
{
	static const struct {
		unsigned status;
		const char *reason;
	} reasons[] = {
		{ 200, "OK" },
		{ 204, "No Content" },
		{ 400, "Bad Request" },
		{ 401, "Unauthorized" },
		{ 403, "Forbidden" },
		{ 404, "Not Found" },
		{ 405, "Method Not Allowed" },
		{ 408, "Request Timeout" },
		{ 409, "Conflict" },
		{ 412, "Precondition Failed" },
		{ 413, "Payload Too Large" },
		{ 422, "Unprocessable Content" },
		{ 429, "Too Many Requests" },
		{ 431, "Request Header Fields Too Large" },
		{ 500, "Internal Server Error" },
		{ 501, "Not Implemented" },
		{ 503, "Service Unavailable" },
		{ 504, "Gateway Timeout" },
	};

	for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++)
		if (reasons[i].status == status)
			return reasons[i].reason;
	return "Status";
}

static void add_number(struct buf *b, uint64_t value)
{
	char digits[NUM_TEXT_BYTES];

	buf_add(b, span_of(digits, num_put(value, digits)));
}

/* The status line, and the headers that all answers have. */
static struct buf *start_head(struct http_connection *c, unsigned status, const char *content_type)
{
	struct buf *b = &c->owner->head;

	buf_reset(b);
	buf_add_str(b, "HTTP/1.1 ");
	add_number(b, status);
	buf_add_char(b, ' ');
	buf_add_str(b, reason_of(status));
	if (content_type != NULL) {
		buf_add_str(b, "\r\nContent-Type: ");
		buf_add_str(b, content_type);
	}
	buf_add_str(b, "\r\n");
	if (c->request.headers != NULL)
		buf_add_str(b, c->request.headers);
	if (c->origin != NULL) {
		buf_add_str(b, "Access-Control-Allow-Origin: ");
		buf_add_str(b, c->origin);
		buf_add_str(b, "\r\nVary: Origin\r\n");
	}
	if (c->is_last)
		buf_add_str(b, "Connection: close\r\n");
	else if (c->is_bare)
		buf_add_str(b, "Connection: keep-alive\r\n");
	return b;
}

static struct iovec part_of(struct span bytes)
{
	return (struct iovec){ (char *)(uintptr_t)bytes.data, bytes.len };
}

/* All that stands before a body of that size. */
static struct span reply_head(struct http_connection *c, unsigned status, const char *content_type,
			      size_t size)
{
	struct buf *head = start_head(c, status, content_type);

	if (status != 204) {
		buf_add_str(head, "Content-Length: ");
		add_number(head, size);
		buf_add_str(head, "\r\n");
	}
	buf_add_str(head, "\r\n");
	assert(buf_error(head) == 0); /* headers are the program's own */
	return buf_span(head);
}

void http_reply(struct http_request *request, unsigned status, const char *content_type,
		struct span body)
{
	struct http_connection *c = request->connection;
	struct iovec parts[2];

	assert(c->state == HTTP_ASKED);
	if (body.len > LIMIT_HTTP_REPLY_BYTES) {
		status = 500;
		content_type = "text/plain; charset=utf-8";
		body = SPAN_LITERAL("the answer is too large\n");
	}
	parts[0] = part_of(reply_head(c, status, content_type, body.len));
	parts[1] = part_of(body);
	request->on_gone = NULL;
	http_connection_write(c, parts, c->is_head || body.len == 0 ? 1 : 2);
	http_connection_answered(c);
}

void http_reply_buf(struct http_request *request, unsigned status, const char *content_type,
		    struct buf *body)
{
	struct http_connection *c = request->connection;

	if (c->is_head || body->size == 0 || body->size > LIMIT_HTTP_REPLY_BYTES) {
		http_reply(request, status, content_type, buf_span(body));
		return;
	}
	assert(c->state == HTTP_ASKED);
	request->on_gone = NULL;
	http_connection_write_buf(c, reply_head(c, status, content_type, body->size), body);
	http_connection_answered(c);
}

void http_stream_start(struct http_request *request, const char *content_type)
{
	struct http_connection *c = request->connection;
	struct iovec part;
	struct buf *head;

	assert(c->state == HTTP_ASKED);
	c->is_last = c->is_last || c->is_bare; /* without chunks the end of all is the end */
	head = start_head(c, 200, content_type);
	buf_add_str(head, c->is_bare ? "\r\n" : "Transfer-Encoding: chunked\r\n\r\n");
	assert(buf_error(head) == 0);
	part = part_of(buf_span(head));
	c->state = HTTP_STREAMING;
	http_connection_write(c, &part, 1);
}

int http_stream_send(struct http_request *request, struct span chunk)
{
	struct http_connection *c = request->connection;
	char size[NUM_TEXT_BYTES];
	struct iovec parts[3];

	assert(c->state == HTTP_STREAMING);
	assert(chunk.len > 0); /* an empty one would be the last */
	if (chunk.len > LIMIT_HTTP_QUEUE_BYTES - http_stream_queued_bytes(request))
		return -EMSGSIZE;
	if (c->is_head)
		return 0;
	parts[0] =
		(struct iovec){ size, (size_t)snprintf(size, sizeof(size), "%zx\r\n", chunk.len) };
	parts[1] = part_of(chunk);
	parts[2] = part_of(SPAN_LITERAL("\r\n"));
	http_connection_write(c, c->is_bare ? parts + 1 : parts, c->is_bare ? 1 : 3);
	return 0;
}

void http_stream_end(struct http_request *request)
{
	struct http_connection *c = request->connection;
	struct iovec last = part_of(SPAN_LITERAL("0\r\n\r\n"));

	assert(c->state == HTTP_STREAMING);
	request->on_gone = NULL;
	if (!c->is_bare && !c->is_head)
		http_connection_write(c, &last, 1);
	http_connection_answered(c);
}

size_t http_stream_queued_bytes(const struct http_request *request)
{
	return request->connection->out.size - request->connection->out_sent;
}

void http_keep(struct http_request *request, uint64_t bytes)
{
	request->kept_bytes = bytes;
	http_connection_hold(request->connection);
}

void *http_peer_of(const struct http_request *request)
{
	return request->connection->peer;
}

const struct address *http_peer_address(const struct http_request *request)
{
	return request->connection->from.size == 0 ? NULL : &request->connection->from;
}

bool http_is_local_peer(const struct http_request *request)
{
	return socket_is_local_peer(request->connection->fd);
}

bool http_own_address(const struct http_request *request, struct address *out)
{
	return socket_own_address(request->connection->fd, out);
}

void http_drop(struct http_request *request)
{
	request->on_gone = NULL;
	http_connection_close(request->connection);
}
