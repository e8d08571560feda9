/*
 * Computes the scope within which an idempotency key is recognized: one caller on one server with
 * one state directory. If any of the three differs, the same key is a different key.
 *
 * The server sends an ID of the scope when a client connects. If a call with a key may already have
 * started, the client retries it only on a connection with the same scope.
 */
#ifndef RPC_METHOD_KEY_SCOPE_H
#define RPC_METHOD_KEY_SCOPE_H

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

/*
 * Narrow the scope of a server to the state directory with this ID, and to the caller with this
 * name (see caller.h). The server's scope alone would miss a directory that was lost, and the ID
 * alone would miss an outdated copy of the directory on another host. state_id is "" for a
 * directory that has no ID.
 */
struct key_scope key_scope_of_caller(const struct key_scope *server, const char *state_id,
				     const char *name);

#endif
