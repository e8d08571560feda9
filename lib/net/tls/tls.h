/*
 * Adds TLS 1.3 to modules that only handle plain sockets. After the handshake the caller gets one
 * end of a socket pair that carries plaintext, and the event loop relays between it and the
 * network. Peers authenticate with a pre-shared key or with certificates.
 *
 *	r = tls_open(&tls, &(struct tls_config){ .loop = loop, .key_file = "rpc.key" }, &err);
 *	tls_accept(tls, fd, on_ready, me);
 *
 *	static void on_ready(void *arg, int fd, const char *name)
 *	{
 *		if (fd < 0)
 *			...the handshake failed, and name is the reason...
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
	const char *key_file; /* file with a key of at least 16 bytes; NULL: use certificates */
	const char *certificate, *certificate_key; /* PEM files, or NULL */
	/*
	 * PEM file of CA certificates for verifying peers. NULL: use the system's; a server then
	 * does not require a client certificate.
	 */
	const char *authority;
};

/*
 * Load the credentials. Return 0, -ELIBACC if libssl is not installed, or another negative errno.
 */
int tls_open(struct tls **out, const struct tls_config *config, struct err *err)
	__attribute__((warn_unused_result));

/* Close all connections without calling on_ready, and free t. Accepts NULL. */
void tls_free(struct tls *t);

/*
 * Receive the result of a handshake; never called inside tls_accept or tls_connect. On success the
 * callee owns fd, and name is the peer's name. On failure fd is a negative errno, and name is the
 * reason. name is valid only during the call.
 *
 * The peer's name is its certificate's common name in UTF-8. It is "" if a key was used, or unless
 * the certificate has exactly one common name of 1 to 255 bytes without control characters.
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
 * Start the client side of a handshake, and take ownership of the socket. The server's certificate
 * must match host, which may be an IP address.
 *
 * on_ready may be called a second time, with -EACCES, while the plaintext descriptor is open: the
 * server has rejected our certificate, and nothing that was sent has reached its application.
 */
void tls_connect(struct tls *t, int fd, const char *host, tls_ready_fn *on_ready, void *arg);

#endif
