/*
 * Accepts a server's connections, authenticates each caller (authenticate.h), and detects the
 * protocol: TLS, the native protocol of `rpc call`, or HTTP.
 */
#ifndef RPC_SERVER_ACCEPTOR_H
#define RPC_SERVER_ACCEPTOR_H

#include "cli/opt.h"
#include "net/http/http_server.h"
#include "net/tls/tls_credentials.h"
#include "bin/rpc/method/caller.h"
#include "bin/rpc/server/connection.h"

struct acceptor;

struct acceptor_config {
	struct rpc_server *server;
	struct http_server *http;
	struct tls_credentials *tls; /* required of all TCP clients; NULL: they use plain text */
};

/* Create an acceptor with no addresses. The objects that config points to must outlive it. */
struct acceptor *acceptor_new(const struct acceptor_config *config);

/*
 * Listen on HOST:PORT or unix:PATH, and append the bound addresses, as text, to `bound`. Return 0
 * or a negative errno.
 */
[[nodiscard]] int acceptor_listen(struct acceptor *a, const char *address, struct buf *bound,
				  struct err *err);

/* Set whether to admit TCP clients that present no credential. By default they are refused. */
void acceptor_set_insecure(struct acceptor *a, bool is_insecure);

/*
 * Let all local users connect to the Unix sockets, or only the server's user, which is the default.
 * This applies to present and future sockets. Return 0, or a negative errno with the modes
 * restored.
 */
[[nodiscard]] int acceptor_set_public(struct acceptor *a, bool is_public, struct err *err);

/* Return the number of connections whose caller or protocol is not known yet. */
size_t acceptor_pending_count(const struct acceptor *a);

/* Stop accepting connections, and remove the files of the Unix sockets. */
void acceptor_close(struct acceptor *a);

/* Close the acceptor and the connections that it has not handed over yet. Accepts NULL. */
void acceptor_free(struct acceptor *a);

#endif
