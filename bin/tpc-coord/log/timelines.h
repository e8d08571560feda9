/*
 * Lets recovery tell whether a PostgreSQL participant has failed over since it committed
 * transactions, and so may have lost those commits.
 *
 * PostgreSQL starts a new timeline whenever a standby is promoted; timelines are numbered from 1.
 * For each PostgreSQL participant of a decision log, this module tracks the timeline on which the
 * participant's finished commits are known to exist. If the server is now on another timeline,
 * recovery must ask the server about each commit (an "audit"; see recovery/commit_audit.h).
 * Comparing the two timelines does not require reading the log's archive. This module does no I/O.
 *
 * A participant is identified by a tag, a short hash of its address, which the archive stores in
 * place of the address. Every function that takes an address also accepts a tag.
 */
#ifndef TPC_COORD_LOG_TIMELINES_H
#define TPC_COORD_LOG_TIMELINES_H

#include "core/txn/txn_table.h"

enum {
	TIMELINES_TAG_BYTES = 20,
	TIMELINES_EVIDENCE_BYTES = 64, /* maximum length of valid evidence */
	TIMELINES_RECORD_BYTES = 4 + TIMELINES_TAG_BYTES
};

struct timelines {
	struct tree participants; /* private */
};

void timelines_init(struct timelines *timelines);
void timelines_release(struct timelines *timelines);

/* Return the tag of an address, which is stored in `room`. */
struct span timelines_tag(struct span address, char room[static TIMELINES_TAG_BYTES]);

/*
 * Return the timeline of a PostgreSQL branch with changes that has ended and counts as committed,
 * and otherwise 0. A nonzero result guarantees that the evidence is safe within an SQL string.
 */
uint32_t timelines_of_commit(const struct txn_entry *t, uint32_t branch);

/* Account for the commits of a transaction that has just ended. */
void timelines_add_commits(struct timelines *timelines, const struct txn_entry *t);

/* Return whether a branch with changes has ever committed at this participant. */
bool timelines_has_commits(const struct timelines *timelines, struct span address);

/* Return whether the participant, which is now on this timeline, may have lost a commit. */
bool timelines_needs_audit(const struct timelines *timelines, struct span address,
			   uint32_t timeline);

/* Marks the timeline of a record: a denied audit has been reported, and remains due. */
#define TIMELINES_DENIED (UINT32_C(1) << 31)

/* Return whether a denied audit against this timeline has been reported. */
bool timelines_was_denied(const struct timelines *timelines, struct span address,
			  uint32_t timeline);

/* Note that an audit against this timeline begins. timelines_needs_audit must be true. */
void timelines_begin_audit(struct timelines *timelines, struct span address, uint32_t timeline);

/* Return whether a commit of another timeline has been added since timelines_begin_audit. */
bool timelines_is_audit_outdated(const struct timelines *timelines, struct span address);

/* Return the TXN_LOG_TIMELINE record of a complete or denied audit. Its body is in `room`. */
struct txn_log_record timelines_record(struct span address, uint32_t timeline,
				       uint8_t room[static TIMELINES_RECORD_BYTES]);

/* Apply the body of a TXN_LOG_TIMELINE record. Return false if it is invalid. */
bool timelines_apply(struct timelines *timelines, struct span body);

/* Emit records that reproduce the state. They must follow the copies of the transactions. */
void timelines_copy(const struct timelines *timelines, txn_table_copy_fn *copy, void *arg);

#endif
