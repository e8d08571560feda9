/*
 * Reads the transactions that all hosts have recorded in a store, for the verbs that show or repair
 * them with --store. No local decision log is needed; to read such logs, use inspect.h.
 *
 * All functions block, and must not be called while an event loop is running. Functions that return
 * an exit status do not log. If they fail, they describe the error in the `err` field of the struct
 * store_view.
 */
#ifndef TPC_COORD_RECOVERY_STORE_VIEW_H
#define TPC_COORD_RECOVERY_STORE_VIEW_H

#include "base/exit.h"
#include "client/recipes/decision.h"
#include "net/tls/tls_options.h"
#include "bin/tpc-coord/participant/allow_list.h"
#include "bin/tpc-coord/recovery/inspect.h"

struct stored_transaction {
	char id[BRANCH_ID_BYTES + 1]; /* see branch_id_write_transaction */
	struct branch_id branch; /* parsed from id */
	struct decision_record record;
	/* Parsed from the record. count is 0 if the record has no valid description. */
	struct txn_description description;
};

struct store_view {
	struct store *store;
	struct tree transactions; /* by ID: the struct stored_transaction that were read */
	struct allow_list allowed; /* the addresses in the store that may be contacted */
	struct err err;
};

/* Open the store. Call store_view_release afterwards, even on failure. */
enum exit_code store_view_open(struct store_view *v, const char *url, struct tls_options tls);

/* Close the store, and free all transactions that were read. */
void store_view_release(struct store_view *v);

/* Return the exit status for the result of a request to v->store, and add context to v->err. */
enum exit_code store_view_status(struct store_view *v, enum store_result result);

/*
 * Read every transaction for which stored_transaction_is_pending holds. The cost does not depend on
 * the number of retained decisions.
 */
enum exit_code store_view_read_pending(struct store_view *v);

/* Read the transaction of this branch, again if it was read before. The view owns *out. */
enum exit_code store_view_read(struct store_view *v, const struct branch_id *branch,
			       struct stored_transaction **out);

/*
 * Read the transaction with this name, or return EXIT_NO_INPUT if there is none. A transaction with
 * a random name is found only while it is pending. The view owns *out.
 */
enum exit_code store_view_find(struct store_view *v, const char *gid,
			       struct stored_transaction **out);

/*
 * Add the participants of the transactions that were read to the keys of `addresses`. Only database
 * servers are added, so that a writer to the store cannot have a program run.
 */
void store_view_add_addresses(const struct store_view *v, struct tree *addresses);

/* Like store_view_add_addresses, for all participants that the store lists. */
enum exit_code store_view_add_retained_addresses(struct store_view *v, struct tree *addresses);

/* Warn about each participant of a store that has not answered, and explain how to retire it. */
void store_view_warn_unreachable(const struct inspection *inspection);

/* Return whether t is unfinished, or has a heuristic outcome that is not forgotten. */
bool stored_transaction_is_pending(const struct stored_transaction *t);

#endif
