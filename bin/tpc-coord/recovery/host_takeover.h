/*
 * Lets recovery finish the transactions that coordinators on other hosts have left unfinished,
 * using the decisions in a shared store. Only overdue transactions are taken over: those whose
 * timeout has passed, because a live coordinator would have decided by then.
 *
 * This module also finishes transactions of this host that are still open in the store, although
 * the local decision log has finished or lost them.
 */
#ifndef TPC_COORD_RECOVERY_HOST_TAKEOVER_H
#define TPC_COORD_RECOVERY_HOST_TAKEOVER_H

#include "bin/tpc-coord/participant/participant.h"
#include "bin/tpc-coord/transaction/transaction.h"

struct host_takeover;

struct host_takeover_options {
	struct participant_host host;
	const char *store; /* URL of the store */
	/* If set, take over only this transaction, even if it is not overdue. */
	const char *only_id;
	struct tls_options tls; /* for the store */
	struct decision_log *const *own; /* the logs that are open in this process */
	size_t own_count;
	uint64_t timeout_ms; /* timeout of each call to a participant */
	transaction_fn *on_change; /* must not free the transaction */
	void *arg;
};

/*
 * Read the store and start recovery. This blocks, so call it before the loop runs. Failures are
 * logged and counted as unfinished transactions.
 */
struct host_takeover *host_takeover_start(const struct host_takeover_options *options);

/* Free the takeover and its participants after the loop has stopped. NULL is accepted. */
void host_takeover_free(struct host_takeover *t);

/*
 * Return a tree whose keys are the IDs of the unfinished transactions in the store, overdue or not,
 * except those that are unfinished in a log of options->own. t owns the tree. Return NULL if t is
 * NULL.
 */
const struct tree *host_takeover_ids(const struct host_takeover *t);

typedef void host_takeover_fn(void *arg, const struct transaction *t);

/* Call `each` for every transaction that was taken over. t may be NULL. */
void host_takeover_each(const struct host_takeover *t, host_takeover_fn *each, void *arg);

/*
 * Return the number of transactions that are due but unfinished, or 0 if t is NULL. *waiting_out
 * receives how many of them have failed or are waiting to retry a participant or the store.
 */
size_t host_takeover_unfinished_count(const struct host_takeover *t, size_t *waiting_out);

/* Return the number of heuristic outcomes that the store had at the start, or 0 if t is NULL. */
size_t host_takeover_mixed_count(const struct host_takeover *t);

/*
 * Return the number of transactions that were not overdue at the start, or 0 if t is NULL.
 * *last_due_ms_out receives the wall-clock time at which all of them are overdue.
 */
size_t host_takeover_not_due_count(const struct host_takeover *t, uint64_t *last_due_ms_out);

#endif
