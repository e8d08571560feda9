/*
 * Loads and holds the credentials with which a TLS client or server authenticates itself and
 * verifies its peers. Credentials are either certificates, for TLS 1.2 or 1.3, or pre-shared keys,
 * for TLS 1.3. libssl is loaded on first use.
 *
 * A daemon reloads its credentials by opening new ones and swapping them in, so a failure leaves
 * the old ones in use:
 *
 *	r = tls_credentials_open(&fresh, &config, &err);
 *	if (r == 0)
 *		tls_credentials_replace(current, fresh);
 *
 * TLS session resumption is not used, so every connection must present a credential that is
 * currently valid.
 */
#ifndef NET_TLS_TLS_CREDENTIALS_H
#define NET_TLS_TLS_CREDENTIALS_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "net/tls/tls_issuers.h"
#include "net/tls/tls_options.h"

enum {
	TLS_KEY_NAME_BYTES_MAX = 64,
	TLS_PEER_ID_BYTES = 320 /* for a chain of five certificates and their trust anchor */
};

struct tls_credentials;

struct tls_credentials_config {
	/*
	 * Certificates. Without files.ca, a client trusts the system's CAs, or those in
	 * SSL_CERT_FILE and SSL_CERT_DIR. A server requires files.cert, and never trusts the
	 * system's CAs to identify its clients.
	 */
	struct tls_options files;
	bool is_server; /* certificates only; keys serve both sides */
	enum tls_client_auth client_auth; /* servers only */
	/*
	 * For a server, a file of further revocation lists, or NULL. Unlike files.crl, it only
	 * refuses the clients that it names, so it may be expired and may lack a CA. If it cannot
	 * be read, a warning is logged, and tls_credentials_replace keeps the lists that were read
	 * before.
	 */
	const char *extra_crl;
	/*
	 * Files with pre-shared keys (see os/fs/key_file.h). If there are any, the members above
	 * are ignored. A client offers the first key, and a server accepts all of them.
	 */
	const char *const *key_files;
	size_t key_file_count;
	bool uses_keys; /* even if there are none; a server then accepts no client */
	/*
	 * A name for each of key_files, by which a server tells its clients apart; or NULL. Several
	 * keys may share a name, but one key cannot have two.
	 */
	const char *const *key_names;
	/*
	 * The ALPN protocols in order of preference, separated by commas, such as "http/1.1"; or
	 * NULL. A peer that does not use ALPN is accepted.
	 */
	const char *protocols;
};

/*
 * Read and validate all files. Nothing in config is needed afterwards. Return 0 or a negative
 * errno, with the file's name in err:
 *
 *	-EINVAL		the options contradict each other, or a key has two names
 *	-EBADMSG	a file is malformed, or the key does not match the certificate
 *	-EKEYEXPIRED	our certificate has expired or is not valid yet
 *	-EKEYREJECTED	our certificate's extended key usage does not permit our role
 *	-ELIBACC	libssl is not installed
 *	others		a file cannot be read, or other users can read a key
 */
[[nodiscard]] int tls_credentials_open(struct tls_credentials **out,
				       const struct tls_credentials_config *config,
				       struct err *err);

/*
 * Move the contents of fresh into c, and free fresh. New sessions use the new credentials.
 * Established sessions continue, unless the peer's certificate is now revoked, a client's
 * certificate is no longer trusted, their key has been removed or renamed, or they lack a client
 * certificate that is now required. Such a session fails at its next read or write.
 */
void tls_credentials_replace(struct tls_credentials *c, struct tls_credentials *fresh);

/* Release the credentials. Sessions that use them remain valid. Accepts NULL. */
void tls_credentials_free(struct tls_credentials *c);

/* Return whether the credentials are pre-shared keys. */
bool tls_credentials_are_keys(const struct tls_credentials *c);

/*
 * Return whether an earlier peer (see tls_session_peer_id) is still accepted: its key exists under
 * this name, or its CA is trusted and its certificate is not revoked. Expiry is not checked.
 */
bool tls_credentials_accept_peer(const struct tls_credentials *c, const char *id, const char *name);

/*
 * Return whether a client would accept our certificate for host: a name, or an IP address without
 * brackets.
 */
bool tls_credentials_match_host(const struct tls_credentials *c, const char *host);

/* Times in seconds since the epoch; 0: there is no such file. */
struct tls_expiry {
	uint64_t cert_s; /* the earliest expiry in our certificate chain */
	uint64_t ca_s; /* the latest expiry among the specified CAs */
	uint64_t crl_s; /* the earliest nextUpdate; after it, peers of that CA are refused */
	uint64_t leaf_s; /* of our own certificate, without its intermediate certificates */
	bool verifies_peers; /* otherwise the CAs and the revocation lists have no effect */
};

/* Return the expiry times of the files. If c is NULL, they are all 0. */
struct tls_expiry tls_credentials_expiry(const struct tls_credentials *c);

/* Return a static text that names a file whose expiry now makes handshakes fail, or NULL. */
const char *tls_credentials_why_expired(struct tls_expiry expiry);

/* Return a server's verified clients by issuer. The counts survive tls_credentials_replace. */
const struct tls_issuers *tls_credentials_issuers(const struct tls_credentials *c);

/*
 * Return whether a server may do one more handshake step in the loop iteration that began at
 * turn_ms. A step can take a millisecond, so a burst of connections would otherwise delay
 * established ones, and could make a leader miss its heartbeats.
 *
 * Handshakes that the server has already answered (has_begun) have their own, larger allowance. A
 * burst thus finishes in order, instead of holding the buffers of all its handshakes at once.
 */
bool tls_credentials_admit_handshake(struct tls_credentials *c, uint64_t turn_ms, bool has_begun);

#endif
