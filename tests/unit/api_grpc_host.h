/*
 * Replaces net/grpc/grpc_server on the fake host of unit/api_host.h, for one call at a time. The
 * response's messages and its status text are appended to host.said.
 */
#ifndef UNIT_API_GRPC_HOST_H
#define UNIT_API_GRPC_HOST_H

#include "bin/paxosd/grpc/service.h"
#include "net/grpc/grpc_server.h"
#include "unit/api_ask.h"

static struct grpc_server {
	struct grpc_server_config config;
	bool is_ended;
	unsigned status;
} grpc_host;

struct grpc_server *grpc_server_new(const struct grpc_server_config *config)
{
	grpc_host.config = *config;
	return &grpc_host;
}

void grpc_server_free(struct grpc_server *server)
{
	(void)server;
}

int grpc_send(struct grpc_call *call, struct span message)
{
	(void)call;
	buf_add(&host.said, message);
	return 0;
}

void *grpc_send_room(struct grpc_call *call, size_t size)
{
	char *room = buf_room(&host.said, size);

	(void)call;
	buf_commit(&host.said, size);
	return room;
}

int grpc_send_begin(struct grpc_call *call, uint64_t size)
{
	(void)call;
	(void)size;
	return 0;
}

int grpc_send_piece(struct grpc_call *call, struct span piece)
{
	return grpc_send(call, piece);
}

void *grpc_send_piece_room(struct grpc_call *call, size_t size)
{
	return grpc_send_room(call, size);
}

void grpc_finish(struct grpc_call *call, unsigned status, const char *text)
{
	(void)call;
	buf_add_str(&host.said, text == NULL ? "" : text);
	grpc_host.status = status;
	grpc_host.is_ended = true;
}

void grpc_reset(struct grpc_call *call)
{
	grpc_finish(call, GRPC_INTERNAL, "reset");
}

size_t grpc_queued_bytes(const struct grpc_call *call)
{
	(void)call;
	return 0;
}

void grpc_keep(struct grpc_call *call, uint64_t bytes)
{
	(void)call;
	(void)bytes;
}

void grpc_hold_input(struct grpc_call *call, uint64_t bytes)
{
	(void)call, (void)bytes;
}

void grpc_set_user(struct grpc_call *call, uint64_t key)
{
	(void)call, (void)key;
}

void grpc_pause_input(struct grpc_call *call)
{
	(void)call;
}

void grpc_resume_input(struct grpc_call *call)
{
	(void)call;
}

void grpc_set_anonymous(struct grpc_call *call, bool is_anonymous)
{
	(void)call;
	(void)is_anonymous;
}

const struct address *grpc_peer_address(const struct grpc_call *call)
{
	(void)call;
	return &host.address;
}

const struct tls_session *grpc_tls(const struct grpc_call *call)
{
	(void)call;
	return http_tls(NULL);
}

bool grpc_is_local_peer(const struct grpc_call *call)
{
	(void)call;
	return !host.is_from_elsewhere;
}

bool grpc_own_address(const struct grpc_call *call, struct address *out)
{
	(void)call;
	(void)out;
	return false;
}

/*
 * Call a method with one message, and cancel the call if it has not ended after a turn of the loop.
 * Return its status, which is 0 for a canceled call.
 */
static inline unsigned grpc_ask(const char *path, const char *token, struct span message)
{
	struct grpc_call call = { .path = span_str(path), .token = span_str(token) };
	struct api_grpc *service = api_grpc_new(api, NULL);

	buf_reset(&host.said);
	grpc_host.is_ended = false;
	grpc_host.status = GRPC_OK;
	grpc_host.config.handler(grpc_host.config.arg, &call);
	if (!grpc_host.is_ended)
		call.on_message(&call, message);
	host_turn();
	if (!grpc_host.is_ended)
		call.on_gone(&call);
	api_grpc_free(service);
	return grpc_host.status;
}

#endif
