/*
 * What a log of records says about its transactions. The caller reads the records from disk, or
 * makes them up in a simulator, and hands them over in their order:
 *
 *	journal_apply(&j, &record);
 *	for (t = journal_first(&j); t != NULL; t = journal_next(t))
 *		if (!t->is_ended)
 *			...journal_restore...
 *
 * BEGIN, AGENT, COMMIT and ABORT all describe the transaction, so that one damaged record loses no
 * decision. Pure.
 */
#ifndef CORE_TXN_TXN_TABLE_H
#define CORE_TXN_TXN_TABLE_H

#include "collections/tree.h"
#include "core/txn/description.h"

/* In place of an enum txn_record. */
enum {
	/* A participant is used: a byte of txn_can, and its address; 0: it is gone for ever. */
	JOURNAL_RESOURCE = 32,
	JOURNAL_FORGOTTEN = 33, /* by the operator, who knows how it ended */
	JOURNAL_RESOLVED = 34, /* the body is the reason of an operator who has decided */
	JOURNAL_STEP = 64, /* and the number of the branch: TXN_RECORD_STEP */
	JOURNAL_AGENT = 128 /* and the number of the branch: TXN_RECORD_AGENT */
};

struct journal_record {
	uint8_t kind;
	uint64_t number; /* of the transaction: unique in the log */
	bool is_lost; /* the body is damaged */
	struct span body;
};

/*
 * The bodies of TXN_RECORD_END and TXN_RECORD_MIXED: when, the answers of the branches, and whether
 * the deadline has aborted it.
 */
void journal_write_end(struct wire_writer *w, uint64_t now_ms, const struct txn *t, bool is_late);

/* JOURNAL_FORGOTTEN, whose body is when. Without it a name is free at once, not in 30 days. */
enum {
	JOURNAL_TIME_BYTES = 8
};
struct journal_record journal_forgotten(uint64_t number, uint64_t now_ms,
					uint8_t room[JOURNAL_TIME_BYTES]);

struct journal_txn {
	uint64_t number;
	struct txn_description description; /* views of bytes */
	struct span bytes; /* the body that has described it */
	enum txn_record last; /* up to TXN_RECORD_ABORT */
	uint32_t agent;
	uint64_t steps; /* a bit for each branch that began to act */
	bool is_ended, is_mixed, is_damaged; /* damaged: nothing is known but its number */
	bool is_given_up; /* committed, and forgotten before all participants were told */
	bool is_late; /* aborted by the deadline */
	uint64_t ended_ms; /* since 1970 */
	char *reason; /* of an operator who decided, or NULL */
	uint8_t answers[TXN_BRANCHES_MAX]; /* of a mixed one: enum txn_answer */
	/* private */
	const struct tree_node *node;
};

struct journal {
	struct tree txns, gids; /* private */
	struct tree resources; /* addresses of participants; see journal_resource_can */
};

void journal_init(struct journal *j);
void journal_release(struct journal *j);

/*
 * False: the record is damaged or makes no sense, and something of a transaction may be unknown.
 * One of a transaction that was removed from the log before changes nothing.
 */
bool journal_apply(struct journal *j, const struct journal_record *record);

/* What the participant at this address could do when it was used first; 0: it was not used yet. */
unsigned journal_resource_can(const struct journal *j, struct span address);

struct journal_txn *journal_first(const struct journal *j);
struct journal_txn *journal_next(const struct journal_txn *t);
struct journal_txn *journal_find(const struct journal *j, uint64_t number);

/* The latest transaction of this name, or NULL. */
struct journal_txn *journal_find_gid(const struct journal *j, struct span gid);

/* Return the transaction that this branch belongs to, or NULL. The coordinator is not compared. */
struct journal_txn *journal_find_branch(const struct journal *j, const struct branch_id *id);

/* Makes a txn of one that has not ended, for recovery. False: too much of it is damaged. */
bool journal_restore(const struct journal_txn *t, struct txn *out);

/* It has ended as it was decided, and no participant has anything of it. */
bool journal_is_over(const struct journal_txn *t);

/* Forgets one that has ended. */
void journal_remove(struct journal *j, struct journal_txn *t);

/* Records that say the same again, for a new log: of the participants, and of one transaction. */
typedef void journal_copy_fn(void *arg, const struct journal_record *record);
void journal_copy_resources(const struct journal *j, journal_copy_fn *copy, void *arg);
void journal_copy_txn(const struct journal_txn *t, journal_copy_fn *copy, void *arg);

/* Write the body of the record that has ended this transaction, as journal_write_end did. */
void journal_copy_end(const struct journal_txn *t, struct wire_writer *w);

#endif
