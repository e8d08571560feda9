/*
 * The scope in which an idempotency key is unique: one caller, on one server.
 *
 * The server sends the scope in its greeting, and the client repeats a call that may have started
 * only where the scope is the same.
 */
#ifndef ENGINE_RPC_METHOD_KEY_SCOPE_H
#define ENGINE_RPC_METHOD_KEY_SCOPE_H

#include "codec/protocol/call.h"

struct key_scope {
	char text[CALL_SCOPE_BYTES + 1]; /* hexadecimal digits, terminated by NUL */
};

/*
 * Return the scope of a server. It depends only on the host name, the machine
 * ID and address (HOST:PORT or unix:PATH), so it survives a restart. For a relative PATH it also
 * depends on the working directory.
 */
struct key_scope key_scope_of_server(const char *address);

/* Narrow the scope of a server to the caller with this name (see caller.h). */
struct key_scope key_scope_of_caller(const struct key_scope *server, const char *name);

#endif
