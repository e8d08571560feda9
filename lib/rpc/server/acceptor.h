/*
 * Accepts the connections of a server, has each caller authenticated (authenticate.h), and detects
 * the protocol: TLS, that of `rpc call`, or HTTP.
 */
#ifndef RPC_SERVER_ACCEPTOR_H
#define RPC_SERVER_ACCEPTOR_H

#include "cli/opt.h"
#include "net/http/http_server.h"
#include "net/tls/tls.h"
#include "rpc/server/caller.h"
#include "rpc/server/connection.h"

struct acceptor;

struct acceptor_config {
	struct rpc_server *server;
	struct http_server *http;
	struct tls *tls; /* NULL: none */
	bool has_key; /* tls uses a shared key rather than certificates */
	bool is_insecure; /* admit TCP clients without authentication */
};

struct acceptor *acceptor_new(const struct acceptor_config *config);

/* HOST:PORT or unix:PATH. Writes where it is to the text, which has room for it. */
int acceptor_listen(struct acceptor *a, const char *address, struct buf *bound, struct err *err)
	__attribute__((warn_unused_result));

/* Takes no more connections, and removes the file of a unix socket. */
void acceptor_close(struct acceptor *a);
void acceptor_free(struct acceptor *a);

#endif
