/*
 * What net/tls/tls proves itself by, and others to it: a key that both sides have, or certificates.
 */
#ifndef NET_TLS_TLS_CONTEXT_H
#define NET_TLS_TLS_CONTEXT_H

#include "codec/digest/hmac.h"
#include "net/tls/tls.h"
#include "net/tls/tls_library.h"

struct tls_context {
	const struct tls_library *lib;
	SSL_CTX *ssl; /* knows where this struct is: it must not move */
	uint8_t key[HMAC_BYTES];
	bool has_key;
};

/* To be released in any case. -ELIBACC where libssl is not installed. */
int tls_context_open(struct tls_context *t, const struct tls_config *config, struct err *err)
	__attribute__((warn_unused_result));
void tls_context_release(struct tls_context *t);

#endif
