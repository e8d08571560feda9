/*
 * Builds the login request for a paxosd or etcd cluster, and keeps the token that the cluster
 * returns.
 *
 * The credentials have the form NAME:PASSWORD. They are split at the first colon, so the password
 * may contain colons.
 */
#include "client/etcd/user.h"

#include <string.h>

#include "base/mem.h"

#include "base/banned.h"

enum {
	TOKEN_BYTES_MAX = 1024
};

bool user_needs_login(enum kv_error error)
{
	return error == KV_ERR_USER_EMPTY || error == KV_ERR_AUTH_TOKEN;
}

struct etcd_call user_login_call(const struct user *u, struct arena *arena)
{
	struct span login = span_str(u->login), name = login;
	Api__AuthenticateRequest *request = arena_alloc(arena, 1, sizeof(*request));

	name.len = span_find(login, ':');
	api__authenticate_request__init(request);
	request->name = arena_copy(arena, name);
	request->password = u->login + (name.len < login.len ? name.len + 1 : login.len);
	return (struct etcd_call){ .path = "/v3/auth/authenticate",
				   .request = &request->base,
				   .answer = &api__authenticate_response__descriptor,
				   .kind = ETCD_IDEMPOTENT,
				   .arena = arena };
}

bool user_save_token(struct user *u, const ProtobufCMessage *answer)
{
	const char *token = ((const Api__AuthenticateResponse *)answer)->token;
	size_t size = strlen(token);

	user_clear_token(u);
	/* The token is sent in an HTTP header, so it must not contain line breaks. */
	if (size > 0 && size <= TOKEN_BYTES_MAX && strpbrk(token, "\r\n") == NULL)
		u->token = mem_copy(token, size);
	return u->token != NULL;
}

void user_clear_token(struct user *u)
{
	mem_free(u->token);
	u->token = NULL;
}
