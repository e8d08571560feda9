/*
 * The user that a tool logs in as: name, password, and the token that the store returned for them.
 * Private to lib/client.
 */
#ifndef CLIENT_ETCD_USER_H
#define CLIENT_ETCD_USER_H

#include <stdbool.h>

#include "client/etcd/etcd.h"

struct user {
	char *login; /* NAME:PASSWORD, the caller's; NULL: none */
	char *token; /* NULL: none yet */
};

/* Whether the store refused because the user has not logged in, or no longer is. */
bool user_needs_login(enum kv_error error);

/* The call that logs in. */
struct etcd_call user_login_call(const struct user *u, struct arena *arena);

/* Keeps the token of its answer; false where there is none. */
bool user_save_token(struct user *u, const ProtobufCMessage *answer);
void user_clear_token(struct user *u);

#endif
