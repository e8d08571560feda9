/*
 * The coordinator of one transaction: two-phase commit with presumed abort (Mohan, Lindsay and
 * Obermarck 1986). Pure: the caller tells it what happened, and asks it what to do next.
 *
 *	txn_init(&t, can, count, is_named);
 *	txn_work(&t, 0), txn_work(&t, 1);
 *	txn_commit(&t);
 *	while (txn_next(&t, &effect))
 *		...call, or write; later txn_answer or txn_recorded, and again...
 *
 *	open --commit--> preparing --all yes--> deciding --durable--> committing --> ended
 *	   \_____abort____\__a no, or abort________\__the other way___> aborting ---> ended
 *
 * Optimisations: a branch that only read has no second phase. One branch without prepare may be
 * there, the last agent: once all others are prepared, its own commit is the decision, and its
 * participant can say later what became of it. So can be a branch that alone has changed something.
 *
 * Branches that compensate (a saga) act one after the other when all others are prepared, and are
 * undone in reverse order.
 */
#ifndef CORE_TXN_TXN_H
#define CORE_TXN_TXN_H

#include <stdbool.h>
#include <stdint.h>

enum {
	TXN_BRANCHES_MAX = 64,
	TXN_NO_BRANCH = TXN_BRANCHES_MAX
};

/* What a participant can do: a sum. At least one of the first three. */
enum txn_capability {
	TXN_CAN_PREPARE = 1,
	TXN_CAN_COMMIT_ALONE = 2, /* at once, and say later whether it did */
	TXN_CAN_COMPENSATE = 4, /* prepare does all of the work, rollback undoes it */
	TXN_CAN_LIST = 8 /* it names the branches that are prepared */
};

/* What a participant is asked to do with a branch. */
enum txn_verb {
	TXN_WORK, /* statements, files, a payload: more may follow */
	TXN_PREPARE, /* promise to commit, whatever happens */
	TXN_COMMIT, /* of what is prepared */
	TXN_ROLLBACK, /* of anything, also of what is not there, or comes later */
	TXN_COMMIT_ALONE, /* without prepare */
	TXN_INQUIRE, /* did TXN_COMMIT_ALONE happen? If not, it never will */
	TXN_FORGET /* a heuristic outcome that was written down */
};

enum txn_answer {
	TXN_DONE,
	/* To work: nothing is changed so far. To prepare: there is nothing to commit or undo. */
	TXN_READ_ONLY,
	TXN_REFUSED, /* no; and nothing of the branch is left, or can appear later */
	TXN_UNKNOWN, /* it may have happened or not, or not yet: to be asked again */
	/* Somebody else has decided about this branch. */
	TXN_HEURISTIC_COMMIT,
	TXN_HEURISTIC_ROLLBACK,
	TXN_HEURISTIC_MIXED, /* some of it is committed, some is not */
	TXN_HEURISTIC_HAZARD /* nobody knows */
};

/* As messages and output have them. */
extern const char *const txn_verb_names[], *const txn_answer_names[];

enum txn_state {
	TXN_OPEN,
	TXN_PREPARING,
	TXN_DECIDING, /* the record of the decision, or the last agent's commit, is under way */
	TXN_COMMITTING,
	TXN_ABORTING,
	TXN_ENDED
};

enum txn_branch_state {
	TXN_IDLE, /* nothing was asked yet */
	TXN_ACTIVE, /* has work, and may get more */
	TXN_PREPARED,
	TXN_MAYBE, /* no vote, but it may be prepared or become so */
	TXN_OUT, /* nothing to do in the second phase */
	TXN_COMMITTED,
	TXN_ROLLED_BACK,
	TXN_HEURISTIC /* see its answer */
};

enum txn_record_state {
	TXN_NOT_WRITTEN,
	TXN_WRITING,
	TXN_WRITTEN
};

struct txn_branch {
	unsigned capabilities;
	enum txn_branch_state state;
	enum txn_answer answer; /* the last one */
	bool is_paused; /* it answered TXN_UNKNOWN: until txn_retry */
	/* private */
	bool has_work; /* that was not handed on yet */
	bool is_busy; /* with this verb */
	enum txn_verb verb;
	enum txn_record_state step;
};

/* What the log has to know. */
enum txn_record {
	TXN_RECORD_BEGIN, /* who takes part */
	TXN_RECORD_STEP, /* a branch that compensates begins to act */
	TXN_RECORD_AGENT, /* the outcome is that of the agent's branch */
	TXN_RECORD_COMMIT,
	TXN_RECORD_ABORT,
	TXN_RECORD_MIXED, /* nothing is left to do, but somebody has to look at it */
	TXN_RECORD_END, /* nothing is left to do */
	TXN_RECORDS
};

struct txn {
	enum txn_state state;
	bool is_committed; /* in TXN_COMMITTING and TXN_ENDED */
	uint32_t count;
	uint32_t agent; /* or TXN_NO_BRANCH */
	struct txn_branch branches[TXN_BRANCHES_MAX];
	/* private */
	bool is_named, is_resolved;
	enum txn_record_state records[TXN_RECORDS];
};

struct txn_effect {
	bool is_record;
	/* A record: */
	enum txn_record record;
	bool is_forced; /* to be answered by txn_recorded when it is durable */
	/* A call, or TXN_RECORD_STEP and TXN_RECORD_AGENT: */
	uint32_t branch;
	enum txn_verb verb;
};

/* Whether such branches can be one transaction: at most one can neither prepare nor compensate. */
bool txn_can_combine(const unsigned *capabilities, uint32_t count);

/*
 * Such branches. is_named: the user gave the transaction its name and may ask for its outcome
 * later, so that this is durable too.
 */
void txn_init(struct txn *t, const unsigned *capabilities, uint32_t count, bool is_named);

/*
 * After a crash, behind txn_init: the last record in the log, TXN_RECORD_BEGIN to TXN_RECORD_ABORT
 * (a branch with TXN_RECORD_STEP is named by txn_restore_step first). `agent` is that of
 * TXN_RECORD_AGENT, also if that is not the last one, or TXN_NO_BRANCH. A branch that had voted
 * TXN_READ_ONLY may be asked again, and says so.
 */
void txn_restore_step(struct txn *t, uint32_t branch);
void txn_restore(struct txn *t, enum txn_record last, uint32_t agent);

/* There is work for a branch; false when it is too late for that. */
bool txn_work(struct txn *t, uint32_t branch);

/* The user wants to commit: there is no more work. Branches without any take no part. */
void txn_commit(struct txn *t);

/* The user, or the deadline, wants to abort; false when it may be committed already. */
bool txn_abort(struct txn *t);

/*
 * The operator decides in place of the last agent, which does not answer. False: nobody waits for
 * an agent. Nothing follows from the decision before it is durable.
 */
bool txn_resolve(struct txn *t, bool is_commit);

/* The operator wants nothing more to be done for it: what is under way is of no interest. */
void txn_abandon(struct txn *t);

/* A participant has answered. An answer that nobody waits for any more changes nothing. */
void txn_answer(struct txn *t, uint32_t branch, enum txn_verb verb, enum txn_answer answer);

/*
 * A forced record is durable. is_refused: it is not and never will be, or somebody else has decided
 * to abort: so this transaction does too.
 */
void txn_recorded(struct txn *t, const struct txn_effect *effect, bool is_refused);

/* A branch that answered TXN_UNKNOWN may be asked again. */
void txn_retry(struct txn *t, uint32_t branch);

/* The next thing to do; false: nothing before the next event. */
bool txn_next(struct txn *t, struct txn_effect *out) __attribute__((warn_unused_result));

/* The decision is made, and durable as far as it has to be: the user may hear it. */
bool txn_is_decided(const struct txn *t);

/* Whether a participant has ended its branch another way than was decided, or may have. */
bool txn_is_mixed(const struct txn *t);

#endif
