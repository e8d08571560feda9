/*
 * Finishes transactions of other hosts whose decisions are in a store: those that are older than
 * their time-out, since their coordinators would have decided by then. Also finishes
 * those of this host's logs that the store still has although the log has ended or lost them.
 */
#ifndef COORDINATOR_RECOVERY_HOST_TAKEOVER_H
#define COORDINATOR_RECOVERY_HOST_TAKEOVER_H

#include "coordinator/participant/participant.h"
#include "coordinator/transaction/transaction.h"

struct host_takeover;

struct host_takeover_options {
	struct participant_host host;
	const char *store; /* its URL */
	struct decision_log *const *own; /* the logs that are open in this process */
	size_t own_count;
	uint64_t timeout_ms;
	transaction_fn *on_change; /* the transactions are not to be freed */
	void *arg;
};

/* Reads the store before the loop runs. What it cannot do is logged, and counted as left. */
struct host_takeover *host_takeover_start(const struct host_takeover_options *options);

/* Once the loop does not run any more; in this order. NULL is fine. */
void host_takeover_stop(struct host_takeover *t);
void host_takeover_free(struct host_takeover *t);

/* Return the IDs of the transactions that it has found, as keys; NULL if t is NULL. */
const struct tree *host_takeover_ids(const struct host_takeover *t);

typedef void host_takeover_fn(void *arg, const struct transaction *t);
void host_takeover_each(const struct host_takeover *t, host_takeover_fn *each, void *arg);

/* How many have not ended; and of them, how many wait for a participant or the store. */
size_t host_takeover_unfinished_count(const struct host_takeover *t, size_t *waiting_out);

#endif
