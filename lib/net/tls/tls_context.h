/*
 * The credentials of net/tls/tls: a pre-shared key, or certificates.
 */
#ifndef NET_TLS_TLS_CONTEXT_H
#define NET_TLS_TLS_CONTEXT_H

#include "codec/digest/hmac.h"
#include "net/tls/tls.h"
#include "net/tls/tls_library.h"

struct tls_context {
	const struct tls_library *lib;
	SSL_CTX *ssl; /* points back to this struct, which must not move */
	uint8_t key[HMAC_BYTES];
	bool has_key;
};

/*
 * Load the credentials into a zeroed context. Return 0, -ELIBACC if libssl is not installed, or
 * another negative errno. Call tls_context_release even on failure.
 */
int tls_context_open(struct tls_context *t, const struct tls_config *config, struct err *err)
	__attribute__((warn_unused_result));
void tls_context_release(struct tls_context *t);

#endif
