/*
 * Describes a caller, which is a client of `rpc serve`: its name, the credential with which it has
 * authenticated, and its privileges.
 */
#ifndef RPC_METHOD_CALLER_H
#define RPC_METHOD_CALLER_H

#include <stdint.h>
#include <string.h>

#include "net/address.h"
#include "net/tls/tls_credentials.h"

#define CALLER_WITHDRAWN "the caller's credential has been withdrawn"

enum {
	CALLER_NAME_BYTES = 272 /* the longest common name, with its prefix */
};

enum caller_kind {
	CALLER_UNKNOWN, /* not authenticated */
	CALLER_ANONYMOUS, /* "anonymous": a TCP client of a server with --insecure */
	CALLER_KEY, /* "key:NAME": a holder of the shared key with that name */
	CALLER_CERTIFICATE, /* "cert:NAME": the common name of a verified certificate */
	CALLER_WEBHOOK, /* "webhook:SCHEME": a holder of a secret of the method that it calls */
	CALLER_USER /* "user:NAME", or "uid:N" without a name: SO_PEERCRED of a Unix socket */
};

struct caller {
	enum caller_kind kind;
	char name[CALLER_NAME_BYTES]; /* includes the kind, so names of two kinds never collide */
	char credential[TLS_PEER_ID_BYTES]; /* identifies its key, certificate or webhook secret */
	char key_file[96]; /* for the log; empty unless a shared key has been presented */
	uint32_t uid; /* only for CALLER_USER */
	bool is_admin; /* root or the server's user: may call every method, and drain the server */
	bool is_trusted; /* may call the methods of --method, and read statistics */
	bool is_rerun; /* it repeats an earlier job, which an operator of the method may do */
	uint64_t source; /* for --per-peer: a remote network or a local user; 0 for loopback TCP */
	struct address address; /* its size is 0 on a Unix socket */
};

/* Return whether a and b share their limits. Anonymous callers differ only by their source. */
static inline bool caller_is_same(const struct caller *a, const struct caller *b)
{
	return strcmp(a->name, b->name) == 0 &&
	       (a->kind != CALLER_ANONYMOUS || a->source == b->source);
}

#endif
