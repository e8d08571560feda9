/*
 * What all logs of a folder and their participants know, while processes may work in them: nothing
 * is changed.
 */
#ifndef COORDINATOR_RECOVERY_INSPECT_H
#define COORDINATOR_RECOVERY_INSPECT_H

#include "base/buf.h"
#include "collections/tree.h"
#include "coordinator/log/log_directory.h"
#include "core/txn/branch_id.h"

struct survey_log {
	unsigned number; /* in the folder */
	bool is_used; /* a process works in it */
	uint64_t coordinator; /* as in branch ids */
	struct decision_log *log;
};

struct survey {
	struct survey_log logs[LOG_FOLDER_LOGS];
	size_t count;
	size_t unreadable; /* logs; the reasons were logged */
	uint64_t next_ms; /* see log_folder_next */
	uint32_t places[LOG_FOLDER_LOGS]; /* private */
	struct tree branches; /* the ids of all that is prepared; the value is its address */
	struct tree silent; /* addresses that did not answer; the value is the reason */
	struct tree addresses; /* private */
	char *dir; /* private */
};

/*
 * Reads the logs, and asks their participants and some more, each for at most timeout_ms; 0: asks
 * nobody. -ENOENT: there is no folder.
 */
int survey_make(struct survey *s, const char *dir, char *const *addresses, uint64_t timeout_ms,
		struct err *err) __attribute__((warn_unused_result));

/* Like survey_make, but read no logs, and ask only the addresses that are the keys of this tree. */
void survey_ask(struct survey *s, const struct tree *addresses, uint64_t timeout_ms);

void survey_release(struct survey *s);

/* Whether a branch of this transaction is prepared. */
bool survey_is_prepared(const struct survey *s, const struct survey_log *log,
			const struct journal_txn *t, uint32_t branch);

/* Append the last recorded reason why an unfinished transaction is pending, if there is one. */
void survey_reason(const struct survey *s, const struct survey_log *log,
		   const struct journal_txn *t, struct buf *out);

/* Whether the participant at this address has not answered. */
bool survey_is_silent(const struct survey *s, struct span address);

/* Log a warning with the reason for each participant that has not answered. */
void survey_warn_of_silence(const struct survey *s);

/* The log that has made a branch, or NULL. */
const struct survey_log *survey_log_of(const struct survey *s, const struct branch_id *id);

/* Whether a log that ever was in this folder has made it. */
bool survey_is_of_folder(const struct survey *s, const struct branch_id *id);

#endif
