/*
 * Asks Redis sentinels which server is the primary.
 *
 * A sentinel that has missed a failover names the old primary, which may still accept writes. All
 * sentinels of the URL are therefore asked concurrently, at least half of them must answer, and the
 * answer with the highest configuration epoch wins. A failover needs the votes of a majority, so a
 * client that is cut off together with the old primary gets no answer.
 */
#ifndef CLIENT_REDIS_SENTINEL_H
#define CLIENT_REDIS_SENTINEL_H

#include "base/err.h"
#include "client/database/driver.h"
#include "client/redis/redis_url.h"
#include "net/tls/tls_client.h"

struct sentinel_group {
	const struct redis_url *url; /* with the password in sentinel_login, if there is one */
	struct tls_client *tls; /* NULL: plain text */
};

/*
 * Find the primary within the limits of call. Return DATABASE_ANSWERED and set *out, or return
 * another outcome but DATABASE_INTERRUPTED. The caller must verify the server's role.
 */
enum database_outcome sentinel_find_primary(struct sentinel_group group,
					    const struct database_call *call,
					    struct redis_endpoint *out, struct err *err);

#endif
