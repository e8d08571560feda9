/*
 * The scope in which an idempotency key is unique: one caller, on one server or group of servers.
 *
 * The scope is part of the name under which a result is stored, so calls with different scopes
 * never share a result, even in one store. The server also sends it in its greeting, and the client
 * repeats a call that may have started only where the scope is the same.
 */
#ifndef RPC_METHOD_KEY_SCOPE_H
#define RPC_METHOD_KEY_SCOPE_H

#include "base/err.h"
#include "codec/protocol/call.h"

struct key_scope {
	char text[CALL_SCOPE_BYTES + 1]; /* hexadecimal digits, terminated by NUL */
};

/*
 * Return the scope of a server that is in no group. It depends only on the host name, the machine
 * ID and address (HOST:PORT or unix:PATH), so it survives a restart. For a relative PATH it also
 * depends on the working directory.
 */
struct key_scope key_scope_of_server(const char *address);

/*
 * Read the scope of a group from its store, where the first member creates it at random. Groups of
 * the same name in different stores therefore have different scopes. store is a URL, or NULL for
 * the configured store. The call blocks for up to 60 s. Return 0, or -EHOSTUNREACH if the store
 * cannot be used.
 */
int key_scope_of_group(const char *name, const char *store, struct key_scope *out, struct err *err)
	__attribute__((warn_unused_result));

/* Narrow the scope of a server or group to the caller with this name (see caller.h). */
struct key_scope key_scope_of_caller(const struct key_scope *server, const char *name);

#endif
