/*
 * The store backend for PostgreSQL, Redis and Kubernetes. A driver (client/database/driver.h)
 * carries each request to the server.
 *
 * PostgreSQL and Redis run each request atomically, in a stored function or a script, and keep no
 * state for a connection. Kubernetes cannot run requests, so its driver runs them in the client.
 */
#ifndef CLIENT_DATABASE_DATABASE_STORE_H
#define CLIENT_DATABASE_DATABASE_STORE_H

#include <stdint.h>

#include "client/database/driver.h"
#include "client/store.h"

/*
 * Create a store that takes ownership of driver, and limits each request to timeout_ms. The server
 * is not contacted. url is copied, for use in hints. Free the store with store_free.
 */
struct store *database_store_new(struct database_driver *driver, const char *url,
				 uint64_t timeout_ms);

/*
 * Return whether the server would let this client create the store, which does not exist yet, and
 * otherwise explain why in err. s must come from database_store_new. Nothing is created.
 */
bool database_store_can_create(struct store *s, struct err *err);

#endif
