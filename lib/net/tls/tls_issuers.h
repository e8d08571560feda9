/*
 * Counts a TLS server's verified clients by the issuer of their certificates, so that an operator
 * can see whether a CA is still in use. The table has a fixed size, and its entries are never
 * removed.
 */
#ifndef NET_TLS_TLS_ISSUERS_H
#define NET_TLS_TLS_ISSUERS_H

#include <stddef.h>
#include <stdint.h>

enum {
	TLS_ISSUERS_MAX = 16, /* further issuers share the entry "(other)" */
	TLS_ISSUER_NAME_BYTES = 256
};

struct tls_issuer {
	char name[TLS_ISSUER_NAME_BYTES]; /* the common name, or "(unnamed)" */
	uint64_t handshakes, sessions; /* sessions: those that are still open */
};

/* Start it zeroed. */
struct tls_issuers {
	struct tls_issuer all[TLS_ISSUERS_MAX + 1];
	size_t count;
};

/*
 * Count a handshake and an open session for the issuer with this common name, which may be NULL.
 * Return its entry, in which the caller decrements sessions when the session ends.
 */
struct tls_issuer *tls_issuers_enter(struct tls_issuers *issuers, const char *name);

#endif
