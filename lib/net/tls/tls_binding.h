/*
 * Ties one TLS session to the credentials (certificates or pre-shared keys) that it uses. The
 * binding holds the session's SSL object, and records which key or certificate the peer has
 * presented, so that the peer can be checked again after the credentials are reloaded. Private to
 * net/tls.
 */
#ifndef NET_TLS_TLS_BINDING_H
#define NET_TLS_TLS_BINDING_H

#include "net/tls/tls_credentials.h"
#include "net/tls/tls_library.h"

enum {
	TLS_KEY_IDENTITY_BYTES = 25 /* "holdfast-" and 16 hexadecimal digits; not terminated */
};

enum {
	TLS_KEY_FILE_BYTES = 96 /* a longer path loses its beginning */
};

/* libssl's callbacks point to this struct, so it must not move. */
struct tls_binding {
	const struct tls_library *lib;
	struct tls_credentials *credentials; /* holds a reference */
	SSL *ssl;
	uint64_t generation; /* of the credentials when the peer was last checked */
	bool uses_key;
	bool is_key_offered; /* the client has offered a pre-shared key */
	char key_identity[TLS_KEY_IDENTITY_BYTES]; /* the identity of the key in use */
	char key_name[TLS_KEY_NAME_BYTES_MAX + 1]; /* its name at the time of the handshake */
	char key_file[TLS_KEY_FILE_BYTES]; /* the path from which it was read */
	X509 *presented; /* the peer's certificate, even if it was refused; or NULL */
	struct tls_issuer *issuer; /* where the session is counted; or NULL */
};

/* Create b->ssl with the current credentials. */
void tls_binding_open(struct tls_binding *b, struct tls_credentials *credentials);
void tls_binding_release(struct tls_binding *b);

/* Count the session under the common name of its client's issuer, which may be NULL. */
void tls_binding_count_issuer(struct tls_binding *b, const char *name);

/*
 * Check the peer against reloaded credentials. Return NULL if it is still acceptable, or else the
 * reason, as a static text that continues "the client" or "the server". Call it only after the
 * handshake. It does real work once per reload.
 */
const char *tls_binding_recheck(struct tls_binding *b);

/*
 * Give another library's context the certificates and the policy of a client's credentials. Return
 * false if libssl refuses them.
 */
bool tls_binding_share(const struct tls_credentials *credentials, SSL_CTX *context);

#endif
