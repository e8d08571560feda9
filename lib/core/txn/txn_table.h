/*
 * What a log of records says about its transactions. The caller reads the records from disk, or
 * makes them up in a simulator, and hands them over in their order:
 *
 *	txn_table_apply(&j, &record);
 *	for (t = txn_table_first(&j); t != NULL; t = txn_table_next(t))
 *		if (!t->is_ended)
 *			...txn_entry_restore...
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
	/*
	 * A participant is used: a byte of txn_capability, and its address; 0: it is gone for ever.
	 */
	TXN_LOG_PARTICIPANT = 32,
	TXN_LOG_FORGOTTEN = 33, /* by the operator, who knows how it ended */
	TXN_LOG_RESOLVED = 34, /* the body is the reason of an operator who has decided */
	TXN_LOG_STEP = 64, /* and the number of the branch: TXN_RECORD_STEP */
	TXN_LOG_AGENT = 128 /* and the number of the branch: TXN_RECORD_AGENT */
};

struct txn_log_record {
	uint8_t kind;
	uint64_t number; /* of the transaction: unique in the log */
	bool is_lost; /* the body is damaged */
	struct span body;
};

/*
 * The bodies of TXN_RECORD_END and TXN_RECORD_MIXED: when, the answers of the branches, and whether
 * the deadline has aborted it.
 */
void txn_log_write_end(struct wire_writer *w, uint64_t now_ms, const struct txn *t, bool is_late);

/* TXN_LOG_FORGOTTEN, whose body is when. Without it a name is free at once, not in 30 days. */
enum {
	TXN_LOG_TIME_BYTES = 8
};
struct txn_log_record txn_log_forgotten(uint64_t number, uint64_t now_ms,
					uint8_t room[TXN_LOG_TIME_BYTES]);

struct txn_entry {
	uint64_t number;
	struct txn_description description; /* views of bytes */
	struct span bytes; /* the body that has described it */
	enum txn_record last; /* up to TXN_RECORD_ABORT */
	uint32_t agent;
	uint64_t steps; /* a bit for each branch that began to act */
	bool is_ended, is_mixed, is_damaged; /* damaged: nothing is known but its number */
	bool is_abandoned; /* committed, and forgotten before all participants were told */
	bool is_late; /* aborted by the deadline */
	uint64_t ended_ms; /* since 1970 */
	char *reason; /* of an operator who decided, or NULL */
	uint8_t answers[TXN_BRANCHES_MAX]; /* of a mixed one: enum txn_answer */
	/* private */
	const struct tree_node *node;
};

struct txn_table {
	struct tree txns, gids; /* private */
	struct tree participants; /* addresses of participants; see txn_table_capabilities */
};

void txn_table_init(struct txn_table *j);
void txn_table_release(struct txn_table *j);

/*
 * False: the record is damaged or makes no sense, and something of a transaction may be unknown.
 * One of a transaction that was removed from the log before changes nothing.
 */
bool txn_table_apply(struct txn_table *j, const struct txn_log_record *record);

/* What the participant at this address could do when it was used first; 0: it was not used yet. */
unsigned txn_table_capabilities(const struct txn_table *j, struct span address);

struct txn_entry *txn_table_first(const struct txn_table *j);
struct txn_entry *txn_table_next(const struct txn_entry *t);
struct txn_entry *txn_table_find(const struct txn_table *j, uint64_t number);

/* The latest transaction of this name, or NULL. */
struct txn_entry *txn_table_find_gid(const struct txn_table *j, struct span gid);

/* Return the transaction that this branch belongs to, or NULL. The coordinator is not compared. */
struct txn_entry *txn_table_find_branch(const struct txn_table *j, const struct branch_id *id);

/* Makes a txn of one that has not ended, for recovery. False: too much of it is damaged. */
bool txn_entry_restore(const struct txn_entry *t, struct txn *out);

/* It has ended as it was decided, and no participant has anything of it. */
bool txn_entry_is_complete(const struct txn_entry *t);

/* Forgets one that has ended. */
void txn_table_remove(struct txn_table *j, struct txn_entry *t);

/* Records that say the same again, for a new log: of the participants, and of one transaction. */
typedef void txn_table_copy_fn(void *arg, const struct txn_log_record *record);
void txn_table_copy_participants(const struct txn_table *j, txn_table_copy_fn *copy, void *arg);
void txn_entry_copy(const struct txn_entry *t, txn_table_copy_fn *copy, void *arg);

/* Write the body of the record that has ended this transaction, as txn_log_write_end did. */
void txn_entry_copy_end(const struct txn_entry *t, struct wire_writer *w);

#endif
