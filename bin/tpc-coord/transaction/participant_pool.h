/*
 * The set of participants that a coordinator has opened, one for each address.
 *
 * The pool also asks participants to list their prepared branches (their parts of transactions),
 * for two purposes:
 *
 * - To verify votes. A faulty participant may vote yes without having prepared, so a vote counts
 *   only if the participant also lists the branch. If a participant does not support listing, its
 *   vote is trusted.
 * - To detect a stale decision log, such as an old copy. A branch ID names the log that created the
 *   branch, and that log's epoch, a number that grows as processes use the log. A branch from a
 *   later epoch, or from another log that was created at the same location, means that this log
 *   lacks decisions.
 */
#ifndef TPC_COORD_TRANSACTION_PARTICIPANT_POOL_H
#define TPC_COORD_TRANSACTION_PARTICIPANT_POOL_H

#include "core/txn/branch_id.h"
#include "bin/tpc-coord/log/decision_log.h"
#include "bin/tpc-coord/participant/participant.h"

enum {
	/* Length of the branch ID prefix that all logs created at one location share. */
	PARTICIPANT_POOL_PREFIX_BYTES = 12
};

struct allow_list;
struct participant_pool;
struct pooled_participant;

struct participant_pool_config {
	struct participant_host host;
	struct decision_log *log; /* NULL if the log is on another host */
	uint64_t coordinator; /* as in branch IDs */
	const struct allow_list *allowed; /* required without a log; borrowed */
};

/* Create an empty pool. config is copied. */
struct participant_pool *participant_pool_new(const struct participant_pool_config *config);

/* Free the pool and its participants after the loop has stopped. NULL is accepted. */
void participant_pool_free(struct participant_pool *p);

/*
 * Return the participant for this address, creating it on first use. It is valid until the pool is
 * freed. On failure, set err and return NULL.
 */
struct pooled_participant *participant_pool_open(struct participant_pool *p, const char *address,
						 struct err *err);

/* See is_missing in struct participant_type. */
bool pooled_participant_is_missing(struct pooled_participant *p, uint64_t deadline_ms,
				   struct err *err);

/*
 * Like participant_pool_open, but for recovery, and never NULL. If the participant cannot be
 * created, each call tries again, and is answered with TXN_UNKNOWN while that fails.
 */
struct pooled_participant *participant_pool_reopen(struct participant_pool *p, const char *address);

/* Return whether any list so far has shown that the log is stale, as described above. */
bool participant_pool_log_is_stale(const struct participant_pool *p);

const char *pooled_participant_address(const struct pooled_participant *p);

/* Return the address with its passwords hidden. */
const char *pooled_participant_redacted(const struct pooled_participant *p);

/*
 * Return the bitmask of enum txn_capability. It is provisional until pooled_participant_verify has
 * answered.
 */
unsigned pooled_participant_capabilities(const struct pooled_participant *p);

/* Return the server identity from the participant's latest list, or "". */
const char *pooled_participant_server(const struct pooled_participant *p);

/* Return the state of replication from the participant's latest list. */
struct participant_replication pooled_participant_replication(const struct pooled_participant *p);

/* Return whether this process has listed the participant's branches, and the log is not stale. */
bool pooled_participant_is_checked(const struct pooled_participant *p);

/* Return whether the latest list failed because of an outage. */
bool pooled_participant_has_outage(const struct pooled_participant *p);

/* Return whether the log contains this participant, and if so, adopt the logged capabilities. */
bool pooled_participant_is_logged(struct pooled_participant *p, struct decision_log *log);

/* Add the participant to the log, without a sync. */
void pooled_participant_log(const struct pooled_participant *p, struct decision_log *log);

/* Start a call; see participant.h. */
void pooled_participant_call(struct pooled_participant *p, const struct participant_call *call);

typedef void pooled_participant_fn(void *arg, enum txn_answer answer, const char *why);

/*
 * Check that the participant lists the branch `id`, or only probe the participant if id is NULL. id
 * must stay valid until the answer. Concurrent checks share one list. A shared list runs until the
 * latest of their deadlines, which are on the clock of loop_now_ms. `answer` may be called
 * synchronously. The answer is:
 * - TXN_DONE if the branch is listed, the probe succeeded, or listing is not supported;
 * - TXN_REFUSED if the branch is not listed;
 * - TXN_UNKNOWN if the list failed, or if the log is stale and this is a probe or the branch is
 *   listed. With a stale log, a branch that was not listed always gives TXN_REFUSED.
 */
void pooled_participant_verify(struct pooled_participant *p, const char *id, uint64_t deadline_ms,
			       pooled_participant_fn *answer, void *arg);

/*
 * Confirm a TXN_DONE answer to TXN_WORK or TXN_PREPARE. This calls pooled_participant_verify if the
 * answer needs a list, and otherwise answers TXN_DONE synchronously.
 */
void pooled_participant_confirm(struct pooled_participant *p, const struct participant_call *call,
				pooled_participant_fn *answer, void *arg);

typedef void pooled_participant_branch_fn(void *arg, const char *id,
					  const struct branch_id *branch);

/*
 * Call on_branch for each prepared branch of this coordinator, and then answer as for a probe by
 * pooled_participant_verify.
 */
void pooled_participant_list(struct pooled_participant *p, uint64_t deadline_ms,
			     pooled_participant_branch_fn *on_branch, pooled_participant_fn *answer,
			     void *arg);

#endif
