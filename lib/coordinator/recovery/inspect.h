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

struct inspected_log {
	unsigned number; /* in the folder */
	bool is_used; /* a process works in it */
	uint64_t coordinator; /* as in branch ids */
	struct decision_log *log;
};

struct inspection {
	struct inspected_log logs[LOG_DIRECTORY_LOGS_MAX];
	size_t count;
	size_t unreadable; /* logs; the reasons were logged */
	uint64_t next_ms; /* see log_directory_next_recovery */
	uint32_t location_ids[LOG_DIRECTORY_LOGS_MAX]; /* private */
	struct tree branches; /* the ids of all that is prepared; the value is its address */
	struct tree unreachable; /* addresses that did not answer; the value is the reason */
	struct tree addresses; /* private */
	char *dir; /* private */
};

/*
 * Reads the logs, and asks their participants and some more, each for at most timeout_ms; 0: asks
 * nobody. -ENOENT: there is no folder.
 */
int inspect_logs(struct inspection *s, const char *dir, char *const *addresses, uint64_t timeout_ms,
		 struct err *err) __attribute__((warn_unused_result));

/*
 * Like inspect_logs, but read no logs, and ask only the addresses that are the keys of this tree.
 */
void inspect_participants(struct inspection *s, const struct tree *addresses, uint64_t timeout_ms);

void inspection_release(struct inspection *s);

/* Whether a branch of this transaction is prepared. */
bool inspection_is_prepared(const struct inspection *s, const struct inspected_log *log,
			    const struct txn_entry *t, uint32_t branch);

/* Append the last recorded reason why an unfinished transaction is pending, if there is one. */
void inspection_reason(const struct inspection *s, const struct inspected_log *log,
		       const struct txn_entry *t, struct buf *out);

/* Whether the participant at this address has not answered. */
bool inspection_is_unreachable(const struct inspection *s, struct span address);

/* Log a warning with the reason for each participant that has not answered. */
void inspection_warn_unreachable(const struct inspection *s);

/* The log that has made a branch, or NULL. */
const struct inspected_log *inspection_find_log(const struct inspection *s,
						const struct branch_id *id);

/* Whether a log that ever was in this folder has made it. */
bool inspection_owns_branch(const struct inspection *s, const struct branch_id *id);

#endif
