/*
 * Runs the gRPC server, and provides the functions with which handlers respond to calls.
 *
 * Those functions only queue work. The queued frames are written just before the event loop sleeps,
 * by a before-sleep hook (net/loop.h). Deferred callbacks to handlers run in a turn of their
 * connection instead of that hook. Any work that such a callback starts is thus seen by the hooks
 * of other modules before the loop sleeps.
 */
#include "net/grpc/grpc_server.h"

#include <errno.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "net/grpc/grpc_connection.h"
#include "net/grpc/grpc_stream.h"
#include "net/grpc/grpc_wire.h"
#include "net/limit.h"

#include "base/banned.h"

enum {
	DEFAULT_MESSAGE_BYTES = 2 << 20,
	OUTPUT_BYTES_MAX = 1 << 20
};

static struct grpc_stream *stream_of(const struct grpc_call *call)
{
	return (struct grpc_stream *)((uintptr_t)call - offsetof(struct grpc_stream, call));
}

static struct http_request *carrier_of(const struct grpc_call *call)
{
	return stream_of(call)->connection->carrier;
}

/* Detach the list first, so that a connection with more output waits for the next iteration. */
static void before_sleep(void *arg)
{
	struct grpc_server *server = arg;
	struct fifo batch;

	fifo_init(&batch);
	fifo_append(&batch, &server->unflushed);
	while (!fifo_is_empty(&batch))
		grpc_connection_flush(FIFO_FIRST(&batch, struct grpc_connection, flush_link));
	buf_release(&server->discarded);
	if (!fifo_is_empty(&server->unflushed))
		loop_timer_set(server->later, loop_now_ms(server->config.loop));
}

static void on_later(void *arg)
{
	struct grpc_server *server = arg;
	struct grpc_connection *next;

	if (!server->has_ending)
		return;
	server->has_ending = false;
	for (struct grpc_connection *c = server->connections; c != NULL; c = next) {
		next = c->next;
		if (c->state != GRPC_OPEN)
			grpc_connection_close(c);
	}
}

struct grpc_server *grpc_server_new(const struct grpc_server_config *config)
{
	struct grpc_server *server = mem_zalloc(1, sizeof(*server));

	fifo_init(&server->unflushed);
	server->config = *config;
	if (config->message_bytes_max == 0)
		server->config.message_bytes_max = DEFAULT_MESSAGE_BYTES;
	buf_init(&server->output, OUTPUT_BYTES_MAX);
	buf_init(&server->discarded, LIMIT_HTTP_REPLY_BYTES + GRPC_PREFIX_BYTES);
	server->later = loop_timer_new(config->loop, on_later, server);
	grpc_connection_prepare(server);
	http_handover_set(config->http, &server->handover);
	loop_before_sleep(config->loop, before_sleep, server);
	return server;
}

void grpc_server_free(struct grpc_server *server)
{
	if (server == NULL)
		return;
	while (server->connections != NULL)
		grpc_connection_close(server->connections);
	http_handover_set(server->config.http, NULL);
	loop_remove_hook(server->config.loop, before_sleep, server);
	loop_timer_free(server->later);
	nghttp2_session_callbacks_del(server->callbacks);
	nghttp2_option_del(server->options);
	buf_release(&server->output);
	buf_release(&server->discarded);
	mem_free(server);
}

static bool fits(const struct grpc_stream *s, size_t size)
{
	size_t queued = grpc_stream_queued(s);

	return size <= LIMIT_HTTP_REPLY_BYTES &&
	       (queued <= GRPC_PREFIX_BYTES || queued + size <= LIMIT_HTTP_QUEUE_BYTES);
}

int grpc_send(struct grpc_call *call, struct span message)
{
	void *room = grpc_send_room(call, message.len);

	if (room == NULL)
		return -EMSGSIZE;
	if (message.len > 0)
		memcpy(room, message.data, message.len);
	return 0;
}

void *grpc_send_room(struct grpc_call *call, size_t size)
{
	struct grpc_stream *s = stream_of(call);
	char *room;

	assert(s->is_handled);
	assert(s->message_left == 0);
	if (!fits(s, size))
		return NULL;
	room = grpc_stream_room(s, GRPC_PREFIX_BYTES + size);
	grpc_wire_put_prefix(room, (uint32_t)size);
	return room + GRPC_PREFIX_BYTES;
}

int grpc_send_begin(struct grpc_call *call, uint64_t size)
{
	struct grpc_stream *s = stream_of(call);

	assert(s->is_handled);
	assert(s->message_left == 0);
	if (size > INT32_MAX)
		return -EMSGSIZE;
	grpc_wire_put_prefix(grpc_stream_room(s, GRPC_PREFIX_BYTES), (uint32_t)size);
	s->message_left = (uint32_t)size;
	return 0;
}

int grpc_send_piece(struct grpc_call *call, struct span piece)
{
	void *room;

	if (piece.len == 0)
		return 0;
	room = grpc_send_piece_room(call, piece.len);
	if (room == NULL)
		return -EMSGSIZE;
	memcpy(room, piece.data, piece.len);
	return 0;
}

void *grpc_send_piece_room(struct grpc_call *call, size_t size)
{
	struct grpc_stream *s = stream_of(call);

	assert(s->is_handled);
	assert(size <= s->message_left);
	if (!fits(s, size))
		return NULL;
	s->message_left -= (uint32_t)size;
	return grpc_stream_room(s, size);
}

void grpc_finish(struct grpc_call *call, unsigned status, const char *text)
{
	struct grpc_stream *s = stream_of(call);

	assert(s->is_handled);
	s->is_handled = false;
	grpc_stream_finish(s, status, text);
}

void grpc_reset(struct grpc_call *call)
{
	struct grpc_stream *s = stream_of(call);

	assert(s->is_handled);
	s->is_handled = false;
	grpc_stream_reset(s);
}

size_t grpc_queued_bytes(const struct grpc_call *call)
{
	const struct grpc_stream *s = stream_of(call);

	/* Stop a producer that sends until the queue is long: on_gone is about to follow. */
	if (s->output != GRPC_OUTPUT_OPEN || !grpc_connection_is_usable(s->connection))
		return LIMIT_HTTP_QUEUE_BYTES;
	return grpc_stream_queued(s);
}

void grpc_keep(struct grpc_call *call, uint64_t bytes)
{
	stream_of(call)->kept_bytes = bytes;
	grpc_stream_account(stream_of(call));
}

void grpc_hold_input(struct grpc_call *call, uint64_t bytes)
{
	stream_of(call)->held_bytes = bytes;
	grpc_stream_account(stream_of(call));
}

void grpc_pause_input(struct grpc_call *call)
{
	stream_of(call)->is_paused = true;
}

void grpc_resume_input(struct grpc_call *call)
{
	grpc_stream_resume(stream_of(call));
}

void grpc_set_anonymous(struct grpc_call *call, bool is_anonymous)
{
	struct grpc_stream *s = stream_of(call);
	struct grpc_connection *c = s->connection;

	c->authenticated_count -= s->is_authenticated;
	s->is_authenticated = !is_anonymous;
	c->authenticated_count += s->is_authenticated;
	c->carrier->is_anonymous = c->authenticated_count == 0;
}

void grpc_set_user(struct grpc_call *call, uint64_t key)
{
	stream_of(call)->connection->user_key = key;
}

const struct address *grpc_peer_address(const struct grpc_call *call)
{
	return http_peer_address(carrier_of(call));
}

const struct tls_session *grpc_tls(const struct grpc_call *call)
{
	return http_tls(carrier_of(call));
}

bool grpc_is_local_peer(const struct grpc_call *call)
{
	return http_is_local_peer(carrier_of(call));
}

bool grpc_own_address(const struct grpc_call *call, struct address *out)
{
	return http_own_address(carrier_of(call), out);
}
