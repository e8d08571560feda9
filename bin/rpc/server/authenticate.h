/*
 * Authenticates the client on a new connection to `rpc serve`: by its user ID on a Unix socket, by
 * its shared key or certificate in TLS, or as anonymous if the server allows that.
 *
 * On success, each function fills in a struct caller with the client's kind, name and privileges.
 * On failure, the kind stays CALLER_UNKNOWN. Whether a caller may use a particular method is
 * decided separately, by method_allows.
 */
#ifndef RPC_SERVER_AUTHENTICATE_H
#define RPC_SERVER_AUTHENTICATE_H

#include "net/tls/tls_session.h"
#include "bin/rpc/method/caller.h"
#include "bin/rpc/server/connection.h"

/* Set the public members and leave the rest zero. */
struct authenticator {
	const struct rpc_server *server;
	bool has_key; /* TLS uses shared keys rather than certificates */
	bool is_insecure; /* accept TCP clients without authentication */
	/* Private: the most recent user name, cached because a directory service may be slow. */
	uint32_t uid;
	char user[CALLER_NAME_BYTES - (sizeof("user:") - 1)];
	uint64_t user_until_ms;
};

/*
 * Authenticate the peer of a Unix socket by SO_PEERCRED. caller->uid is set even if the user is
 * rejected. Return 0, -EAGAIN if the user's name cannot be looked up, or -EACCES unless the user is
 * root, the server's user, or named by the allow or operator key of a method.
 */
[[nodiscard]] int authenticate_unix_peer(struct authenticator *a, int fd, struct caller *caller);

/*
 * Authenticate a peer that has completed the TLS handshake. A peer that presented no credential is
 * treated as by authenticate_anonymous. Return true on success.
 */
bool authenticate_tls_peer(const struct authenticator *a, const struct tls_session *tls,
			   struct caller *caller);

/* Accept a TCP peer without credentials if the server is insecure. Return true on success. */
bool authenticate_anonymous(const struct authenticator *a, struct caller *caller);

#endif
