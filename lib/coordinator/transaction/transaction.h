/*
 * One transaction on the event loop: asks core/txn what to do, calls the participants, and writes
 * the log.
 *
 *	t = transaction_new(&c, &plan, &options, &err);
 *	transaction_commit(t);
 *	...options.on_change is called each time that something is decided or ended...
 *	transaction_free(t);
 */
#ifndef COORDINATOR_TRANSACTION_TRANSACTION_H
#define COORDINATOR_TRANSACTION_TRANSACTION_H

#include "base/buf.h"
#include "coordinator/log/decision_log.h"
#include "coordinator/log/decision_store.h"
#include "coordinator/transaction/participant_pool.h"
#include "core/txn/plan.h"

/* What the transactions of a process share. */
struct coordinator {
	struct loop *loop;
	struct decision_log *log; /* NULL: that of the transaction is on another host */
	const char *log_dir; /* for pending_note.h; NULL if log is */
	bool logs_failures; /* log each new reason why a participant is pending */
	struct participant_pool *participants;
	struct decision_stores *stores;
	const char *store; /* URL of the one that decides about new ones; NULL: the log does */
	uint64_t id; /* as in branch ids */
	uint64_t retain_ms; /* retention period of new transactions */
};

struct transaction;

/* From the loop, never within a call of the user: t may be freed then if it has ended. */
typedef void transaction_fn(void *arg, struct transaction *t);

struct transaction_options {
	const char *gid;
	bool is_named; /* by the user */
	bool is_interactive; /* participants without work in the plan may get some later, or none */
	uint64_t plan_hash; /* see core/txn/description.h */
	uint64_t timeout_ms; /* to the decision: aborts then; and of each call behind it */
	transaction_fn *on_change; /* something was decided, or ended */
	void *arg;
};

/* All parts of the plan get their work. NULL: a participant cannot be opened; err says why. */
struct transaction *transaction_new(const struct coordinator *c, const struct txn_plan *plan,
				    const struct transaction_options *options, struct err *err);

/*
 * One that the log knows and that has not ended: it is brought to its end. Only the time-out and
 * on_change of the options are used. NULL: its records are damaged, or its store cannot be opened.
 */
struct transaction *transaction_restore(const struct coordinator *c, const struct txn_entry *known,
					const struct transaction_options *options, struct err *err);

/* Also while calls are under way, once the loop and the resources are not used any more. */
void transaction_free(struct transaction *t);

void transaction_commit(struct transaction *t);

/*
 * More work for a participant; -ENOENT: there is none of this name, -EBUSY: it is at work, -EINVAL:
 * it is too late, -EMSGSIZE: it is too much, -EBADMSG: it has a NUL byte. After an error nothing
 * of the work is kept.
 */
int transaction_work(struct transaction *t, struct span name, struct span work)
	__attribute__((warn_unused_result));

/* False when it may be committed already. `why` is for transaction_abort_reason. */
bool transaction_abort(struct transaction *t, const char *why);

/* The operator decides in place of the last agent. False: nobody waits for one. */
bool transaction_resolve(struct transaction *t, bool is_commit, struct span reason);

/* The operator wants nothing more to be done for it. */
void transaction_abandon(struct transaction *t);

enum transaction_outcome {
	TRANSACTION_OPEN,
	TRANSACTION_COMMITTED,
	TRANSACTION_ABORTED,
	TRANSACTION_MIXED, /* committed or aborted, but a participant has done otherwise */
	TRANSACTION_UNKNOWN /* the log has failed while it was decided */
};
extern const char *const transaction_outcome_names[];

const char *transaction_gid(const struct transaction *t);

/* Return its ID, as branch_id_write_transaction writes it. */
const char *transaction_id(const struct transaction *t);

/* Of the participant with this name; "": there is none. */
const char *transaction_address(const struct transaction *t, struct span name);

enum transaction_outcome transaction_outcome(const struct transaction *t);

/* Nothing is left to do for any participant. */
bool transaction_is_ended(const struct transaction *t);

/* All work that was given is done, and none has failed. */
bool transaction_work_is_done(const struct transaction *t);

/* Whether the store has confirmed to this process that the name belongs to this transaction. */
bool transaction_owns_name(const struct transaction *t);

/* Whether it was aborted because another transaction in the store has its name. */
bool transaction_is_name_taken(const struct transaction *t);

/* It is being rolled back. Its outcome is open until the log has the abort. */
bool transaction_is_aborting(const struct transaction *t);

/* Nothing is under way: it has ended, or participants that did not answer are asked again later. */
bool transaction_is_waiting(const struct transaction *t);

/* By then it should be decided, as of loop_now_ms. */
uint64_t transaction_deadline_ms(const struct transaction *t);

/* The deadline was the reason to abort. */
bool transaction_timed_out(const struct transaction *t);

/* Why it was aborted, for people; "" where it was not. */
const char *transaction_abort_reason(const struct transaction *t);

/* The participants that are at work now, and what they do: "ledger prepare, shop work". */
void transaction_list_busy(const struct transaction *t, struct buf *text);

/*
 * Append the latest failure of each participant that is pending or has a heuristic outcome, as in
 * "ledger: commit failed: permission denied; mail: no answer to commit yet".
 */
void transaction_list_failures(const struct transaction *t, struct buf *text);

/* The participants that still have to be told, or have done otherwise, between commas. */
void transaction_list_pending(const struct transaction *t, struct buf *names);
void transaction_list_mixed(const struct transaction *t, struct buf *names);

#endif
