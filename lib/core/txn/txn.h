/*
 * The state machine with which tpc-coord coordinates one transaction: two-phase commit with
 * presumed abort (Mohan, Lindsay and Obermarck 1986). It does no I/O. The caller reports events,
 * and carries out the effects that txn_next returns. An effect is either a call to a participant or
 * a record to write to the log.
 *
 *	txn_init(&t, capabilities, count, is_named);
 *	txn_work(&t, 0), txn_work(&t, 1);
 *	txn_commit(&t);
 *	while (txn_next(&t, &effect))
 *		...start the call or write; report it with txn_answer or txn_recorded...
 *
 *	open --commit--> preparing --all yes--> deciding --durable--> committing --> ended
 *	   \_____abort____\__a no, or abort________\__refused_________> aborting ---> ended
 *
 * A transaction has a part, called a branch, in each participant, such as a database. If the
 * branches simply committed in turn, a crash could leave only some of them committed. Instead, each
 * branch first prepares, or votes yes: it guarantees that it can commit, even after a crash. One
 * durable record then decides for all. For example, with two databases that both have changes and
 * can prepare:
 *
 * 1. TXN_RECORD_BEGIN lists the participants.
 * 2. Each branch receives TXN_WORK and then TXN_PREPARE, and answers TXN_DONE to both.
 * 3. TXN_RECORD_COMMIT is forced, that is, written and synced. Nothing follows until the caller
 *    confirms that with txn_recorded.
 * 4. Both branches receive TXN_COMMIT, and answer TXN_DONE.
 * 5. TXN_RECORD_END is written without a sync.
 *
 * After a crash, txn_restore continues from the latest record. If that is the begin record, no
 * branch can have committed, so both are rolled back (presumed abort). If it is the commit record,
 * both receive TXN_COMMIT, possibly for the second time.
 *
 * The state machine supports these variations:
 *
 * - A read-only branch has no second phase.
 * - One branch that cannot prepare may take part as the "last agent". It commits after all other
 *   branches are prepared, and its commit is the decision. Its participant must be able to report
 *   later whether that commit happened.
 * - If only one branch has changes, it becomes the last agent and commits in one phase, provided
 *   that it has TXN_CAN_COMMIT_ALONE.
 * - A dry run does the work, collects the votes and aborts.
 */
#ifndef CORE_TXN_TXN_H
#define CORE_TXN_TXN_H

#include <stdint.h>

enum {
	TXN_BRANCHES_MAX = 256,
	TXN_NO_BRANCH = TXN_BRANCHES_MAX
};

/* Capabilities of a participant, as a bitmask. At least one of the first two is required. */
enum txn_capability {
	TXN_CAN_PREPARE = 1,
	TXN_CAN_COMMIT_ALONE = 2, /* can commit in one phase, and report the outcome later */
	TXN_CAN_LIST = 4 /* can list its prepared branches, for recovery */
};

/* The operations that a participant can be asked to perform on a branch. */
enum txn_verb {
	TXN_WORK, /* execute statements or accept a payload; more work may follow */
	TXN_PREPARE, /* guarantee that the branch can be committed, even after a crash */
	TXN_COMMIT, /* commit a prepared branch */
	/*
	 * Roll back the branch in any state, even if it is missing or an earlier call is delayed.
	 */
	TXN_ROLLBACK,
	TXN_COMMIT_ALONE, /* commit in one phase */
	TXN_INQUIRE, /* report whether TXN_COMMIT_ALONE happened, and if not, prevent it */
	TXN_FORGET /* discard the record of a heuristic outcome */
};

enum txn_answer {
	TXN_DONE,
	/*
	 * In answer to TXN_WORK: the branch has changed nothing so far. In answer to TXN_PREPARE:
	 * there is nothing to commit or undo.
	 */
	TXN_READ_ONLY,
	TXN_REFUSED, /* the call failed, and nothing of the branch remains or can appear later */
	TXN_UNKNOWN, /* the effect is unknown, so the call must be retried or rolled back */
	/* Heuristic outcomes: the branch was finished without the coordinator, such as by hand. */
	TXN_HEURISTIC_COMMIT,
	TXN_HEURISTIC_ROLLBACK,
	TXN_HEURISTIC_MIXED, /* partly committed and partly rolled back */
	TXN_HEURISTIC_HAZARD /* the outcome cannot be determined */
};

/* NULL-terminated names of the verbs and answers, as used in messages and by hooks. */
extern const char *const txn_verb_names[], *const txn_answer_names[];

enum txn_state {
	TXN_OPEN,
	TXN_PREPARING,
	TXN_DECIDING, /* the commit record or the last agent's commit is in progress */
	TXN_COMMITTING,
	TXN_ABORTING,
	TXN_ENDED
};

enum txn_branch_state {
	TXN_IDLE, /* its participant has not been called yet */
	TXN_ACTIVE, /* has received work, and may receive more */
	TXN_PREPARED,
	TXN_MAYBE, /* has not voted, but may be prepared, or may still become so */
	TXN_OUT, /* takes no part in the second phase */
	TXN_COMMITTED,
	TXN_ROLLED_BACK,
	TXN_HEURISTIC /* `answer` has the heuristic outcome */
};

enum txn_record_state {
	TXN_NOT_WRITTEN,
	TXN_WRITING,
	TXN_WRITTEN
};

struct txn_branch {
	unsigned capabilities;
	enum txn_branch_state state;
	enum txn_answer answer; /* the latest answer */
	bool joins_previous; /* see txn_join */
	/*
	 * The participant cannot lose a commit that it has confirmed, unlike a database server that
	 * fails over. The caller sets this after txn_init; see txn_is_out.
	 */
	bool keeps_commits;
	bool is_paused; /* answered TXN_UNKNOWN, and waits for txn_retry */
	/* private */
	bool has_work; /* has work that has not been sent yet */
	bool is_busy; /* a call with `verb` is in progress */
	enum txn_verb verb;
};

/* Types of log record. */
enum txn_record {
	TXN_RECORD_BEGIN, /* lists the participants */
	TXN_RECORD_AGENT, /* the last agent's branch determines the outcome */
	TXN_RECORD_COMMIT,
	TXN_RECORD_ABORT,
	TXN_RECORD_MIXED, /* finished with a heuristic outcome that needs an operator */
	TXN_RECORD_END, /* finished normally */
	TXN_RECORDS
};

struct txn {
	enum txn_state state;
	bool is_committed; /* valid in TXN_COMMITTING and TXN_ENDED */
	bool is_dry_run; /* set this before txn_commit or txn_restore */
	/* In a dry run, the last agent is checking its work (TXN_WORK) instead of committing. */
	bool is_checking;
	bool has_failed; /* a branch has failed its work or its prepare */
	bool has_passed; /* a dry run has found no failure, and has aborted as planned */
	bool is_resolved; /* an operator has made the decision; see txn_resolve */
	uint32_t count;
	uint32_t jobs; /* see txn_join */
	uint32_t agent; /* index of the last agent, or TXN_NO_BRANCH */
	struct txn_branch branches[TXN_BRANCHES_MAX];
	/* private */
	bool is_named;
	enum txn_record_state records[TXN_RECORDS];
};

struct txn_effect {
	bool is_record;
	/* Fields for a record. */
	enum txn_record record;
	bool is_forced; /* sync the record, then call txn_recorded; if false, only write it */
	/* Fields for a call. TXN_RECORD_AGENT also sets `branch`. */
	uint32_t branch;
	enum txn_verb verb;
};

/*
 * Return whether these branches can form a transaction: there must be 1 to TXN_BRANCHES_MAX, and at
 * most one may be unable to prepare.
 */
bool txn_can_combine(const unsigned *capabilities, uint32_t count);

/*
 * Initialize a transaction with count branches, numbered from 0. capabilities holds an enum
 * txn_capability bitmask for each branch, and must satisfy txn_can_combine. is_named means that the
 * user has named the transaction and may ask for its outcome later, so even an abort or a read-only
 * commit must be durable.
 */
void txn_init(struct txn *t, const unsigned *capabilities, uint32_t count, bool is_named);

/*
 * Add a branch to the group of the previous branch. By default, each branch is a group of its own.
 * Groups receive their work one after another. Within a group, up to `jobs` (at least 1) calls of
 * TXN_WORK or TXN_PREPARE run concurrently. Call this before txn_work.
 */
void txn_join(struct txn *t, uint32_t branch, uint32_t jobs);

/*
 * Return whether a branch needs no commit or rollback, for example because it was not used or has
 * voted read-only. The caller stores this in every record that follows the begin record.
 *
 * A branch with keeps_commits is also out once it has confirmed its commit. While other branches
 * are pending, the caller should then repeat the commit record, so that recovery does not depend on
 * a participant that may have been replaced since.
 */
bool txn_is_out(const struct txn *t, uint32_t branch);

/* Before txn_restore, report that a record lists this branch as out. It then receives no call. */
void txn_restore_out(struct txn *t, uint32_t branch);

/*
 * Restore the state after a crash. `last` is the transaction's latest record, from TXN_RECORD_BEGIN
 * to TXN_RECORD_ABORT. `agent` is the branch that TXN_RECORD_AGENT names, even if that is not the
 * latest record, or TXN_NO_BRANCH if there is no such record. The begin record precedes the
 * votes, so if it is the latest, a branch that voted TXN_READ_ONLY receives a rollback.
 */
void txn_restore(struct txn *t, enum txn_record last, uint32_t agent);

/* Report that a branch has new work. Return false if the commit or abort has begun. */
bool txn_work(struct txn *t, uint32_t branch);

/*
 * Request a commit. No more work is accepted, and branches without work take no part. This does
 * nothing unless the state is TXN_OPEN.
 */
void txn_commit(struct txn *t);

/*
 * Request an abort. Return false, and change nothing, if the transaction is or may already be
 * committed.
 */
bool txn_abort(struct txn *t);

/* Return whether the outcome depends on a last agent that has yet to say whether it committed. */
bool txn_is_agent_in_doubt(const struct txn *t);

/*
 * If the last agent does not answer whether it has committed, an operator can decide instead. Apply
 * such a decision, which takes effect only once it is durable. Return false if the transaction is
 * not waiting for a last agent.
 */
bool txn_resolve(struct txn *t, bool is_commit);

/*
 * Replace the abort of a restored transaction with an operator's decision, because the log may lack
 * its commit. The state must be TXN_ABORTING, and no call or write may be in progress.
 */
void txn_resolve_presumed(struct txn *t, bool is_commit);

/*
 * End the transaction at an operator's request. Answers to outstanding calls are ignored. No
 * further effects are produced, so prepared branches stay prepared.
 */
void txn_abandon(struct txn *t);

/*
 * Report a participant's answer to a call. The answer is ignored if a later call, such as a
 * rollback, has superseded that call.
 */
void txn_answer(struct txn *t, uint32_t branch, enum txn_verb verb, enum txn_answer answer);

/*
 * Report that a forced record is durable. If is_refused is set, report instead that the record will
 * never be durable, or that another host has decided to abort. An undecided transaction then
 * aborts.
 */
void txn_recorded(struct txn *t, const struct txn_effect *effect, bool is_refused);

/* Allow another call to a branch that answered TXN_UNKNOWN. */
void txn_retry(struct txn *t, uint32_t branch);

/* Get the next effect to carry out. Return false if there is none until the next event. */
[[nodiscard]] bool txn_next(struct txn *t, struct txn_effect *out);

/*
 * Return whether the decision is made and durable enough to be reported to the user. This is also
 * true after txn_abandon, even if no decision was made.
 */
bool txn_is_decided(const struct txn *t);

/* Numbers of branches, for display. Each count includes the branches in later stages. */
struct txn_progress {
	uint32_t worked, voted, finished;
};

/* Count the branches that have done their work, have voted, and need no further call. */
struct txn_progress txn_count_progress(const struct txn *t);

/* Return whether a branch has, or may have, ended contrary to the decision. */
bool txn_is_mixed(const struct txn *t);

#endif
