/*
 * Lets a tool find out that a database store may have lost data, because Redis was flushed or
 * PostgreSQL was restored.
 *
 * The store records such a loss for all namespaces, until an operator runs `paxosctl accept-loss`.
 * Meanwhile the store still serves every request, so that it can be repaired, and a lost key looks
 * as if it had never existed. If a missing key would make the caller issue a number again or run a
 * command again, the caller must therefore check for a loss after its read.
 */
#ifndef CLIENT_STORE_LOSS_H
#define CLIENT_STORE_LOSS_H

#include "client/store.h"

/* Return whether the last program or inspection revealed a loss. The store is not contacted. */
bool store_loss_is_pending(const struct store *s);

/* Log the pending loss and its remedy, after "subject: ". Return EXIT_UNAVAILABLE. */
enum exit_code store_loss_report(const struct store *s, const char *subject);

/*
 * Clear the record of a loss, if any. Return STORE_REFUSED if the store is not a database, or if it
 * may have lost data again during this call.
 */
enum store_result store_loss_accept(struct store *s, struct err *err);

#endif
