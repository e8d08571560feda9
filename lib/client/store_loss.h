/*
 * Stops work that could repeat because a store may have lost data, as in a restore or a failover.
 *
 * The store records a loss until an operator runs `paxosctl accept-loss`. A database does so for
 * all namespaces, and paxosd in one key for each namespace that is affected. Meanwhile the store
 * serves every request, so that it can be repaired. A lost key looks as if it had never existed.
 *
 * The rule: while a loss is pending, the store cannot prove that something has not happened yet. A
 * caller that needs this proof checks store_loss_is_pending after its read, and then exits through
 * store_loss_report. That applies to a new run of once, a number of a sequence, a new or undecided
 * transaction, and an undecided name of `paxosctl decide`. A record that the store still has
 * remains valid, and all other work goes on. tests/e2e/stores/loss-verbs.bats lists every verb.
 */
#ifndef CLIENT_STORE_LOSS_H
#define CLIENT_STORE_LOSS_H

#include "client/namespace.h"
#include "client/store.h"

#define STORE_LOSS_KEY_PREFIX "holdfast-lost/"
#define STORE_LOSS_OF_CLUSTER "the store was restored, and may lack its latest changes"
#define STORE_LOSS_REMEDY \
	"in every namespace, raise lost sequences with dcount set, settle transactions with " \
	"tpc-coord recover on every host, and record finished work with once --assume-done; " \
	"then run: paxosctl accept-loss"

enum {
	STORE_LOSS_KEY_BYTES = sizeof(STORE_LOSS_KEY_PREFIX) + NAMESPACE_PREFIX_BYTES
};

/* Return the key, in `out`, that records a loss in the namespace of a key as it is stored. */
struct span store_loss_key(struct span stored_key, char out[static STORE_LOSS_KEY_BYTES]);

/* Return the range of all those keys. */
struct kv_keys store_loss_keys(void);

/* Return whether the last program or inspection revealed a loss. The store is not contacted. */
bool store_loss_is_pending(const struct store *s);

/* Log the pending loss and its remedy, after "subject: ". Return EXIT_UNAVAILABLE. */
enum exit_code store_loss_report(const struct store *s, const char *subject);

/*
 * Clear the record of a loss, if any. Return STORE_REFUSED if the store records none, or if it
 * may have lost data again during this call.
 */
enum store_result store_loss_accept(struct store *s, struct err *err);

#endif
