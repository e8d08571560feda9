/*
 * The participants that a process has opened, one for each address. A participant may promise to
 * commit what it does not have: so a vote counts only when it lists the branch.
 *
 * Lists also show whether the log is the right one: a branch of a newer start, or of an earlier log
 * in the same folder, means that decisions are missing here.
 */
#ifndef COORDINATOR_TRANSACTION_PARTICIPANT_POOL_H
#define COORDINATOR_TRANSACTION_PARTICIPANT_POOL_H

#include <stdbool.h>

#include "coordinator/log/decision_log.h"
#include "coordinator/participant/participant.h"
#include "core/txn/branch_id.h"

enum {
	/* The part of a branch ID that all logs of one directory have in common. */
	PARTICIPANT_POOL_PREFIX_BYTES = 12
};

struct participant_pool;
struct pooled_participant;

struct participant_pool_config {
	struct participant_host host;
	struct decision_log *log; /* NULL: that of another host */
	uint64_t coordinator; /* as in branch ids */
};

struct participant_pool *participant_pool_new(const struct participant_pool_config *config);

/* When the loop does not run any more. NULL is fine. */
void participant_pool_free(struct participant_pool *p);

/* The same one for the same address, until the end. NULL: err says why. */
struct pooled_participant *participant_pool_open(struct participant_pool *p, const char *address,
						 struct err *err);

/* The same after a crash. If it cannot be opened, each call tries again, or has no answer. */
struct pooled_participant *participant_pool_reopen(struct participant_pool *p, const char *address);

/* A participant has shown that decisions are missing in the log. */
bool participant_pool_log_is_stale(const struct participant_pool *p);

const char *pooled_participant_address(const struct pooled_participant *p);

/* Return the address with its passwords hidden. */
const char *pooled_participant_redacted(const struct pooled_participant *p);

/* What it can do; known for certain once pooled_participant_verify has answered. */
unsigned pooled_participant_capabilities(const struct pooled_participant *p);

/* What it has said of its server in its last list; "": nothing. */
const char *pooled_participant_server(const struct pooled_participant *p);

/* It has listed what is prepared since this process began, and the log is not old. */
bool pooled_participant_is_checked(const struct pooled_participant *p);

/* Whether the log knows this participant; notes it there. */
bool pooled_participant_is_logged(struct pooled_participant *p, struct decision_log *log);
void pooled_participant_log(const struct pooled_participant *p, struct decision_log *log);

void pooled_participant_call(struct pooled_participant *p, const struct participant_call *call);

typedef void pooled_participant_fn(void *arg, enum txn_answer answer, const char *why);

/*
 * Whether the participant lists this branch; id NULL: whether it can list at all. TXN_REFUSED: it
 * does not, or the log is old; TXN_UNKNOWN: also if the log is old and it may have a branch. Those
 * that ask at the same time share a list. The id stays valid until the answer.
 */
void pooled_participant_verify(struct pooled_participant *p, const char *id, uint64_t deadline_ms,
			       pooled_participant_fn *answer, void *arg);

/*
 * The participant has answered TXN_WORK or TXN_PREPARE with TXN_DONE. Asks for a list where that
 * answer does not count without one, as above.
 */
void pooled_participant_confirm(struct pooled_participant *p, const struct participant_call *call,
				pooled_participant_fn *answer, void *arg);

/* Names all branches of this coordinator that are prepared, and then answers as above. */
typedef void pooled_participant_branch_fn(void *arg, const char *id,
					  const struct branch_id *branch);
void pooled_participant_list(struct pooled_participant *p, uint64_t deadline_ms,
			     pooled_participant_branch_fn *on_branch, pooled_participant_fn *answer,
			     void *arg);

#endif
