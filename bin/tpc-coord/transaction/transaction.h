/*
 * Runs one transaction on the event loop. It drives the two-phase commit state machine in core/txn,
 * calls the participants, and writes the decision log.
 *
 *	t = transaction_new(&c, &plan, &options, &err);
 *	transaction_commit(t);
 *	...options.on_change is called as the transaction progresses...
 *	transaction_free(t);
 */
#ifndef TPC_COORD_TRANSACTION_TRANSACTION_H
#define TPC_COORD_TRANSACTION_TRANSACTION_H

#include "base/buf.h"
#include "core/txn/plan.h"
#include "bin/tpc-coord/log/decision_log.h"
#include "bin/tpc-coord/log/decision_store.h"
#include "bin/tpc-coord/transaction/participant_pool.h"

enum {
	TRANSACTION_ROLLBACK_MS = 2000, /* a rollback gets this long, however short the timeout */
	/* How long a listing may delay a presumed abort; less than the default lock timeout. */
	TRANSACTION_LISTING_MS = 4000
};

/* State that all transactions of one log share. */
struct coordinator {
	struct loop *loop;
	struct decision_log *log; /* NULL if the transaction's log is on another host */
	const char *log_dir; /* for pending_note.h; NULL if log is NULL */
	bool logs_failures; /* log each new reason why a participant is pending */
	struct participant_pool *participants;
	struct decision_stores *stores;
	const char *store; /* URL of the store for new transactions; NULL if the log decides */
	uint64_t id; /* the coordinator's ID, which is part of each branch ID */
	uint64_t retain_ms; /* retention period of new transactions */
};

struct branch_work;
struct transaction;

/* Called from the loop, never from within a transaction_ function. It may free t if t has ended. */
typedef void transaction_fn(void *arg, struct transaction *t);

struct transaction_options {
	const char *gid; /* the transaction's name (global ID); copied */
	bool is_named; /* the user chose the gid */
	bool is_interactive; /* a participant without work may get some later, or stay unused */
	bool is_dry_run; /* transaction_commit only collects the votes, and then rolls back */
	uint64_t plan_hash; /* see core/txn/description.h */
	/* Time until an undecided transaction aborts. Each later call gets this long again. */
	uint64_t timeout_ms;
	uint64_t lock_timeout_ms; /* limit on each wait for a lock; 0: only timeout_ms */
	struct txn_parameters parameters; /* must outlive the transaction */
	/* The sources that plan_hash covers, or NULL. They must outlive the transaction. */
	struct file_sources *sources;
	/* Receives the reports of participants, by name. May be NULL, and must not free t. */
	void (*on_report)(void *arg, struct transaction *t, const char *name,
			  const struct participant_report *report);
	/* Whether a client would learn of an abort now; if not, it is final. NULL means yes. */
	bool (*is_awaited)(void *arg);
	transaction_fn *on_change; /* called after the state may have changed; not NULL */
	void *arg;
};

/*
 * Begin a transaction, and send each participant its work from the plan. Set err and return NULL if
 * the log is stale, a participant or the store cannot be opened, or the participants cannot be
 * combined. With a store, the plan must have passed plan_check_store.
 */
struct transaction *transaction_new(const struct coordinator *c, const struct txn_plan *plan,
				    const struct transaction_options *options, struct err *err);

/*
 * Restore an unfinished transaction from the log, and start finishing it. Only timeout_ms,
 * on_change and arg are taken from the options. Set err and return NULL if its records are damaged
 * or its store cannot be opened.
 *
 * An abort that is only presumed (txn_entry_is_presumed_aborted) waits for transaction_note_listed.
 */
struct transaction *transaction_restore(const struct coordinator *c, const struct txn_entry *known,
					const struct transaction_options *options, struct err *err);

/* Report that the log's participants have had the chance to show that it is an old copy. */
void transaction_note_listed(struct transaction *t);

/*
 * Return whether recovery has stopped short of an abort, because the log is an old copy that may
 * lack the commit. The outcome then stays open until transaction_resolve.
 */
bool transaction_may_lack_commit(const struct transaction *t);

/*
 * Free a transaction. If calls are outstanding, the loop must have stopped and the participant pool
 * must have been freed. NULL is accepted.
 */
void transaction_free(struct transaction *t);

/* Request a commit once all work is done. The outcome is reported through on_change. */
void transaction_commit(struct transaction *t);

/*
 * Send more work to the named participant. Return 0, or discard the work and return:
 * - -ENOENT if there is no such participant;
 * - -EBUSY if its earlier work is unfinished, so the caller should retry after the next change;
 * - -EINVAL if the commit or abort has begun;
 * - an error of branch_check_work.
 * err is set except for -EBUSY. The work is copied.
 */
[[nodiscard]] int transaction_work(struct transaction *t, struct span name,
				   const struct branch_work *work, struct err *err);

/*
 * Abort the transaction. A copy of `why` becomes its transaction_abort_reason unless it already has
 * one. Return false, without aborting, if it may already be committed.
 */
bool transaction_abort(struct transaction *t, const char *why, const char *hint);

/*
 * Apply an operator's decision in place of the last agent's (the participant that cannot prepare,
 * whose commit decides the outcome). reason is written to the log. Return false if the transaction
 * waits neither for a last agent nor, with transaction_may_lack_commit, for an operator.
 */
bool transaction_resolve(struct transaction *t, bool is_commit, struct span reason);

/* Return whether the outcome depends on a last agent that has yet to say whether it committed. */
bool transaction_is_agent_in_doubt(const struct transaction *t);

/* Ask a last agent that is in doubt now, instead of after the pause between two attempts. */
void transaction_ask_agent(struct transaction *t);

/* End the transaction at an operator's request. Unfinished branches are left as they are. */
void transaction_abandon(struct transaction *t);

/* Change the timeout of future calls in the second phase. The deadline does not move. */
void transaction_set_call_timeout(struct transaction *t, uint64_t timeout_ms);

enum transaction_outcome {
	TRANSACTION_OPEN,
	TRANSACTION_COMMITTED,
	TRANSACTION_ABORTED,
	TRANSACTION_MIXED, /* decided, but a participant has a conflicting heuristic outcome */
	TRANSACTION_UNKNOWN /* the log failed while writing the decision, or the decision expired */
};
extern const char *const transaction_outcome_names[];

const char *transaction_gid(const struct transaction *t);

/* Return its ID, as branch_id_write_transaction writes it. */
const char *transaction_id(const struct transaction *t);

/* Return the address of the named participant, or "" if there is none. */
const char *transaction_address(const struct transaction *t, struct span name);

enum transaction_outcome transaction_outcome(const struct transaction *t);

/* Return whether no work remains: all branches are finished, or the outcome is unknown. */
bool transaction_is_ended(const struct transaction *t);

/*
 * Return whether the transaction has begun, has no call in progress, and is not being rolled back.
 * This is also true after an abort has finished, so check transaction_outcome too.
 */
bool transaction_work_is_done(const struct transaction *t);

/*
 * Return whether participants may be holding prepared branches while they wait for the outcome: the
 * transaction is being decided, or is decided or restored but not finished.
 */
bool transaction_is_in_doubt(const struct transaction *t);

/* Return when the transaction began, in milliseconds since 1970. */
uint64_t transaction_begun_ms(const struct transaction *t);

/* Return whether it is in a log of this process, rather than taken over from a store. */
bool transaction_has_log(const struct transaction *t);

/* Return whether its decision has expired from the store, so that recovery cannot finish it. */
bool transaction_has_expired(const struct transaction *t);

/* Return whether it has ended, but the request to record that in its store has failed. */
bool transaction_is_end_unrecorded(const struct transaction *t);

/*
 * Return whether another host may already hold the name in the store: this process has not claimed
 * it there, or that host may have rolled the transaction back.
 */
bool transaction_may_have_lost_name(const struct transaction *t);

/* Return the description that is recorded for the transaction. */
const struct txn_description *transaction_description(const struct transaction *t);

/* Return whether it was aborted because another transaction in the store has its name. */
bool transaction_is_name_taken(const struct transaction *t);

/*
 * Return whether its store has a pending loss, and has therefore refused its name or, if it is
 * restored, has left its outcome to an operator.
 */
bool transaction_is_stopped_by_loss(const struct transaction *t);

/* Return whether it is being rolled back. The outcome stays open until the abort is logged. */
bool transaction_is_aborting(const struct transaction *t);

/* Return whether nothing is in progress, because it has ended or is waiting to retry. */
bool transaction_is_waiting(const struct transaction *t);

/* Return the deadline for the decision, on the clock of loop_now_ms. */
uint64_t transaction_deadline_ms(const struct transaction *t);

/* Return whether it was aborted because its deadline passed. */
bool transaction_timed_out(const struct transaction *t);

/*
 * Return whether it was aborted for a reason that another attempt may not meet, such as a deadlock.
 * Its name becomes free when it has ended.
 */
bool transaction_is_retryable(const struct transaction *t);

/* Return whether the transaction has aborted, and frees its name once it is rolled back. */
bool transaction_releases_name(const struct transaction *t);

/*
 * Return whether another host may have used the name through a store. That is ruled out only if
 * this process has claimed the name there, and keeps it.
 */
bool transaction_name_may_be_reused(const struct transaction *t);

/* Return whether it is a dry run in which all work and all votes have succeeded. */
bool transaction_has_passed(const struct transaction *t);

/* Return a human-readable reason for the abort, or "" if there is none. */
const char *transaction_abort_reason(const struct transaction *t);

/* Return the details of the failure that caused the abort, if any. The texts belong to t. */
struct txn_failure transaction_failure(const struct transaction *t);

/* Return the state machine, or NULL while the participants or the store are first contacted. */
const struct txn *transaction_protocol(const struct transaction *t);

/* Append the calls that are in progress, as in "ledger prepare, shop work". */
void transaction_list_busy(const struct transaction *t, struct buf *text);

/*
 * Append the latest failure of each participant that is pending or has a heuristic outcome, as in
 * "ledger: commit failed: permission denied; mail: no answer to commit yet".
 */
void transaction_list_failures(const struct transaction *t, struct buf *text);

/* Append the comma-separated names of the participants that have not applied the decision. */
void transaction_list_pending(const struct transaction *t, struct buf *names);

/* Append the comma-separated names of the participants with a heuristic outcome. */
void transaction_list_mixed(const struct transaction *t, struct buf *names);

#endif
