/*
 * Translates the libssl error that has ended a TLS session into a message that tells the user what
 * to fix. Private to net/tls.
 */
#ifndef NET_TLS_TLS_FAILURE_H
#define NET_TLS_TLS_FAILURE_H

#include "net/tls/tls_binding.h"

enum {
	TLS_FAILURE_BYTES = 160
};

/*
 * Describe the latest error of libssl, which must still be in this thread's error queue. Return
 * -EKEYREJECTED if it concerns a certificate or key, and otherwise -EPROTO.
 */
int tls_failure_describe(const struct tls_binding *b, char text[static TLS_FAILURE_BYTES]);

/*
 * Describe an error code of libssl, which need not be in the error queue. Return -EKEYREJECTED if
 * it concerns a certificate or key, and otherwise -EPROTO.
 */
int tls_failure_explain(const struct tls_binding *b, unsigned long error,
			char text[static TLS_FAILURE_BYTES]);

#endif
