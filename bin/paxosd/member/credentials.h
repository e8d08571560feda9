/*
 * A member's TLS credentials: the certificate for clients, and the keys shared with its peers.
 */
#ifndef PAXOSD_MEMBER_CREDENTIALS_H
#define PAXOSD_MEMBER_CREDENTIALS_H

#include "base/err.h"
#include "net/tls/tls_credentials.h"
#include "bin/paxosd/member/config.h"

struct credentials {
	struct tls_credentials *clients; /* NULL: clients use plain text */
	enum tls_client_auth client_auth; /* the mode in effect; never TLS_CLIENT_AUTH_AUTO */
	struct tls_credentials *peers; /* NULL: there is no key, and peers use plain text */
	/* private: kept while TLS is off, so that a later revocation finds old sessions */
	struct tls_credentials *retired;
};

/* Return whether the options or the environment specify a certificate. */
bool credentials_has_certificate(const struct paxosd_config *config);

/*
 * Read the certificates and keys that config specifies. Return 0, -EINVAL if the options contradict
 * each other, or another error of tls_credentials_open. Call credentials_release in either case.
 */
[[nodiscard]] int credentials_open(struct credentials *c, const struct paxosd_config *config,
				   struct err *err);

/*
 * Move the contents of fresh into c, as tls_credentials_replace does. Both or neither must have
 * keys for peers. c->peers keeps its address.
 */
void credentials_replace(struct credentials *c, struct credentials *fresh);

/* Free the credentials. c may be zeroed. */
void credentials_release(struct credentials *c);

#endif
