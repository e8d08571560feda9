/*
 * Writes the records of one transaction, such as its commit decision, to the decision log and, with
 * --store, to the store. It tells the two-phase commit state machine (core/txn) when a record is
 * durable.
 */
#ifndef TPC_COORD_TRANSACTION_RECORDER_H
#define TPC_COORD_TRANSACTION_RECORDER_H

#include "bin/tpc-coord/transaction/branch.h"
#include "bin/tpc-coord/transaction/transaction.h"

struct recorder {
	/* Set by the owner. The pointers must outlive the recorder. */
	const struct coordinator *coordinator;
	struct decision_store *store; /* the store that decides, or NULL */
	struct txn *txn;
	struct branch *branches;
	struct txn_description description; /* its parts are taken from the branches */
	uint64_t number; /* of the transaction in the log */
	bool is_restored, is_late, is_abandoned;
	/* Called after each answer of the log or the store. `why` is NULL unless it failed. */
	void (*on_answer)(void *arg, const char *why, const char *hint);
	void *arg;
	/* Set by the recorder. */
	bool has_name,
		is_name_taken; /* the store gave the name to this transaction, or to another */
	bool is_unknown; /* the log has failed, and the transaction may be committed */
	bool has_expired; /* the last answer of the store was that the decision has expired */
	bool is_stopped_by_loss; /* likewise; see struct decision_reply */
	bool is_recovered; /* recorder_recover has restored the decision */
	bool is_end_unrecorded; /* the store did not confirm the end, so it may still list it */
	struct record_wait *waits; /* private: writes that are not durable yet */
};

/* Cancel the callbacks of all writes in progress. */
void recorder_release(struct recorder *r);

/* Write the record of this effect. If it is forced, call txn_recorded when it is durable. */
void recorder_write(struct recorder *r, const struct txn_effect *e);

/* Return whether a commit is unfinished, and the log lacks a confirmation that recovery can use. */
bool recorder_has_unlogged_progress(const struct recorder *r);

/* If there is such progress, repeat the commit record with it. The record is not forced. */
void recorder_write_progress(struct recorder *r);

/* After a crash, adopt the decision in the store, or decide to abort if there is none. */
void recorder_recover(struct recorder *r);

/* Record the end in the store. recorder_write does this for the last record. */
void recorder_leave_store(struct recorder *r);

/* Return whether a write is in progress. A recovery that waits to retry does not count. */
bool recorder_is_busy(const struct recorder *r);

/* Return whether the end of this decided transaction frees its name. */
bool recorder_releases_name(const struct recorder *r);

#endif
