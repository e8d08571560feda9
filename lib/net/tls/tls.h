/*
 * TLS 1.3 in front of modules that know nothing of it: they get one end of a pair of sockets, on
 * which the bytes are plain, and the loop carries them over. Both sides prove that they have the
 * same key, or have certificates.
 *
 *	r = tls_open(&tls, &(struct tls_config){ .loop = loop, .key_file = "rpc.key" }, &err);
 *	tls_accept(tls, fd, on_ready, me);
 *
 *	static void on_ready(void *arg, int fd, const char *name)
 *	{
 *		if (fd < 0)
 *			...it came to nothing: name says why...
 */
#ifndef NET_TLS_TLS_H
#define NET_TLS_TLS_H

#include <stdbool.h>

#include "base/err.h"
#include "net/loop.h"

struct tls;
struct tls_connection;

struct tls_config {
	struct loop *loop;
	const char *key_file; /* any text of 16 bytes or more; NULL: certificates */
	const char *certificate, *certificate_key; /* files in PEM; or NULL */
	/*
	 * The certificates that others are proven by, a file in PEM. NULL: those of this host, for
	 * a server's; a server then asks nobody for one.
	 */
	const char *authority;
};

/* -ELIBACC where libssl is not installed. */
int tls_open(struct tls **out, const struct tls_config *config, struct err *err)
	__attribute__((warn_unused_result));

/* Ends all that it carries; on_ready is not called any more. NULL is fine. */
void tls_free(struct tls *t);

/*
 * Once, never inside the call that gave it: the descriptor is the callee's, and the name that of
 * the other's certificate; both end with the call. Or fd is a negative errno, and the name says
 * what went wrong.
 *
 * The name is the common name in UTF-8. It is "" if a key was used, or unless the certificate has
 * exactly one common name of 1 to 255 bytes without control characters.
 */
typedef void tls_ready_fn(void *arg, int fd, const char *name);

/*
 * Start the server side of a handshake, which may last ten seconds. Takes ownership of the socket.
 * The result is valid until on_ready is called. If on_ready reports an error, the socket is closed.
 */
struct tls_connection *tls_accept(struct tls *t, int fd, tls_ready_fn *on_ready, void *arg);

/* Close a connection whose handshake has not finished, without calling on_ready. Accepts NULL. */
void tls_abort(struct tls_connection *c);

/*
 * The same for who connects. The certificate must be for the host, which may be an address. An
 * error may come after the descriptor too, as long as that is open: the server has not accepted our
 * certificate, and none of what was sent has reached its program.
 */
void tls_connect(struct tls *t, int fd, const char *host, tls_ready_fn *on_ready, void *arg);

#endif
