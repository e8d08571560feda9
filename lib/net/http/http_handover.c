/*
 * Lets an HTTP/2 module (net/grpc) take over connections of the HTTP server, and writes that
 * module's output to them.
 *
 * A connection that has been handed over stays in the state HTTP_HANDED_OVER until it ends.
 *
 * The server calls the HTTP/2 module only through function pointers, so that tools without gRPC
 * need not link libnghttp2.
 */
#include "net/http/http_handover.h"

#include "base/assert.h"
#include "net/http/http_connection.h"

#include "base/banned.h"

void http_handover_set(struct http_server *server, const struct http_handover *handover)
{
	((struct http_owner *)server)->handover = handover; /* owner is the first member */
}

bool http_handover_admit(struct http_request *carrier)
{
	struct http_connection *c = carrier->connection;

	c->is_used = true;
	return c->owner->admit(c);
}

void http_handover_write(struct http_request *carrier, struct span bytes)
{
	struct iovec part = { (char *)(uintptr_t)bytes.data, bytes.len };

	assert(carrier->connection->state == HTTP_HANDED_OVER);
	http_connection_write(carrier->connection, &part, 1);
}

void http_handover_set_busy(struct http_request *carrier, bool is_busy)
{
	struct http_connection *c = carrier->connection;

	assert(c->state == HTTP_HANDED_OVER);
	if (is_busy)
		c->owner->on_busy(c);
	else
		c->owner->on_idle(c);
}

void http_handover_hold(struct http_request *carrier, uint64_t request_bytes, uint64_t answer_bytes,
			uint64_t due_ms)
{
	struct http_connection *c = carrier->connection;

	assert(c->state == HTTP_HANDED_OVER);
	c->handover_bytes = request_bytes;
	c->handover_due_ms = due_ms;
	http_keep(carrier, answer_bytes);
}

bool http_handover_is_broken(const struct http_request *carrier)
{
	return carrier->connection->is_broken;
}

uint64_t http_handover_stall_ms(const struct http_request *carrier)
{
	return carrier->connection->owner->stall_ms;
}

void http_handover_end(struct http_request *carrier)
{
	struct http_connection *c = carrier->connection;

	assert(c->state == HTTP_HANDED_OVER);
	c->handover_bytes = 0;
	c->is_last_request = true;
	http_connection_answered(c);
}
