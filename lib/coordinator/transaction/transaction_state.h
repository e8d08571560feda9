/*
 * The inside of a transaction, for the files transaction*.c alone.
 */
#ifndef COORDINATOR_TRANSACTION_TRANSACTION_STATE_H
#define COORDINATOR_TRANSACTION_TRANSACTION_STATE_H

#include "coordinator/transaction/transaction.h"

struct branch {
	struct transaction *owner;
	uint32_t number;
	char *name;
	struct pooled_participant *participant;
	bool is_new; /* the log does not know the participant yet */
	char id[BRANCH_ID_BYTES + 1];
	char *server, *evidence; /* as in participant.h; NULL: not known */
	char *failure; /* of its latest call after the vote, or NULL */
	struct buf work;
	size_t handed_on; /* of the work */
	enum txn_verb verb; /* the latest, and how often it was called */
	unsigned attempts;
	struct loop_timer *retry;
};

struct branch_call {
	struct participant_call call;
	struct branch *branch;
	struct branch_call *next;
};

struct record_wait {
	struct transaction *owner;
	struct txn_effect effect;
	struct buf body; /* of the record */
	struct record_wait *next;
};

struct transaction {
	struct coordinator coordinator;
	struct transaction_options options;
	struct txn txn; /* once it has begun */
	uint32_t count;
	char *gid;
	uint64_t number, epoch, begun_ms, retain_ms, takeover_ms; /* as in the log */
	uint64_t deadline_ms;
	struct branch *branches;
	struct branch_call *calls; /* that are not answered */
	struct record_wait *records; /* that are not durable */
	struct decision_store *store; /* that decides, or NULL */
	struct loop_timer *store_retry;
	struct loop_timer *deadline, *change;
	unsigned probing_count; /* new participants that have not said yet what they can do */
	bool has_begun, wants_commit, wants_abort, is_restored;
	bool has_name, is_name_taken; /* the store has given the name to it, or to another one */
	bool is_turning, is_late, is_unknown;
	bool has_note; /* this process has written a pending_note */
	char *why;
};

/* Does all that there is to do now. */
void transaction_turn(struct transaction *t);

/* Why it is aborted; the first reason counts. `who` may be NULL. */
void transaction_explain(struct transaction *t, const char *who, const char *why);

/* Has a branch that answered TXN_UNKNOWN asked again later. */
void transaction_pause(struct transaction *t, uint32_t branch);

/* Writes a record, and tells core/txn when it is durable. */
void transaction_write(struct transaction *t, const struct txn_effect *e);

/* The record is: in the log, and where that is not enough in the store. */
void transaction_end_wait(struct record_wait *wait, bool is_refused);
void transaction_free_wait(struct record_wait *wait);

/* Has the store keep the transaction, or decide, and then ends the wait. */
void transaction_ask_store(struct record_wait *wait);

/* Append the current description of the transaction to an empty buffer. */
void transaction_describe(const struct transaction *t, struct buf *out);

/* Record the end in the store. The transaction does not count as ended until the store answers. */
void transaction_leave_store(struct transaction *t);

/* The second half of transaction_leave_store, once the log has the end. Frees the wait. */
void transaction_end_in_store(struct record_wait *wait);

/* After a crash: goes on with what the store has decided, or decides to abort. */
void transaction_learn_decision(struct transaction *t);

#endif
