/*
 * Finds the longest TTL that a PostgreSQL, Redis or Kubernetes store allows for a lock, and
 * explains that limit to a user who has asked for more.
 */
#ifndef CLIENT_STORE_TTL_H
#define CLIENT_STORE_TTL_H

#include "client/store.h"

/* Return the longest TTL of a lock, or 0 if the store has no failover wait. */
uint64_t store_ttl_limit_s(const struct store_info *info);

struct store_ttl_excess {
	uint64_t ttl_s; /* above store_ttl_limit_s */
	const char *subject; /* what the user calls that time, such as "the TTL" */
	const char *remedy; /* how to stay within the limit */
};

/* Describe the excess in err. If the limit can be raised, the hint says how, and at what cost. */
void store_ttl_explain(const struct store *s, const struct store_info *info,
		       struct store_ttl_excess excess, struct err *err);

#endif
