/*
 * Accepts a server's connections, authenticates each caller (authenticate.h), and detects the
 * protocol: TLS, the native protocol of `rpc call`, or HTTP.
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

/* Create an acceptor with no addresses. The objects that config points to must outlive it. */
struct acceptor *acceptor_new(const struct acceptor_config *config);

/*
 * Listen on HOST:PORT or unix:PATH, and append the bound addresses, as text, to `bound`. Return 0
 * or a negative errno: -EINVAL for TCP without either TLS or is_insecure.
 */
int acceptor_listen(struct acceptor *a, const char *address, struct buf *bound, struct err *err)
	__attribute__((warn_unused_result));

/* Stop accepting connections, and remove the files of the Unix sockets. */
void acceptor_close(struct acceptor *a);

/* Close the acceptor and the connections that it has not handed over yet. Accepts NULL. */
void acceptor_free(struct acceptor *a);

#endif
