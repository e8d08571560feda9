/*
 * A database store records that it may have lost data in a flush of Redis or a restore of
 * PostgreSQL. The record covers all namespaces, and stays until an operator accepts the loss. The
 * store still serves every request, so that it can be repaired. A caller that would repeat a number
 * or a command because of a missing key must therefore check for a loss after its read.
 */
#ifndef CLIENT_STORE_LOSS_H
#define CLIENT_STORE_LOSS_H

#include "client/store.h"

/* Return whether the last program or inspection revealed a loss. The store is not contacted. */
bool store_loss_is_pending(const struct store *s);

/* Log the pending loss and its remedy, after "subject: ". Return EXIT_UNAVAILABLE. */
enum exit_code store_loss_report(const struct store *s, const char *subject);

/* Clear the record of a loss, if any. Return STORE_REFUSED if the store is not a database. */
enum store_result store_loss_accept(struct store *s, struct err *err);

#endif
