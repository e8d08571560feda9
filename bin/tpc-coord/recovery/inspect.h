/*
 * Takes a read-only snapshot of the state of transactions, for verbs such as `tpc-coord list` and
 * `tpc-coord orphans`. The snapshot has all decision logs in a directory, and the prepared
 * transactions (branches) that the participants in those logs report. Other processes may be using
 * the logs meanwhile.
 */
#ifndef TPC_COORD_RECOVERY_INSPECT_H
#define TPC_COORD_RECOVERY_INSPECT_H

#include "base/buf.h"
#include "collections/tree.h"
#include "core/txn/branch_id.h"
#include "bin/tpc-coord/log/log_directory.h"
#include "bin/tpc-coord/participant/allow_list.h"

struct inspected_log {
	unsigned number; /* number of the log in the directory */
	bool is_used; /* a process has it open for writing */
	uint64_t coordinator; /* as in branch IDs */
	struct decision_log *log;
};

enum inspected_directory {
	INSPECTED_DIRECTORY_USED,
	INSPECTED_DIRECTORY_EMPTY,
	INSPECTED_DIRECTORY_MISSING /* its branches may look like those of other logs */
};

struct inspection {
	enum inspected_directory directory;
	struct inspected_log logs[LOG_DIRECTORY_LOGS_MAX];
	size_t count; /* number of entries in logs, which has only the readable ones */
	size_t bad_logs; /* logs that are unreadable or incomplete; the errors were logged */
	int read_error; /* 0, or the negative errno of an unreadable log that may be intact */
	size_t unlisted; /* number of addresses that are unreachable because they are not allowed */
	uint64_t next_ms; /* see log_directory_next_recovery */
	uint32_t location_ids[LOG_DIRECTORY_LOGS_MAX]; /* private */
	struct tree branches; /* maps the ID of each prepared branch to its address */
	struct tree unreachable; /* maps each address that did not answer to a struct err */
	struct tree addresses, timelines; /* private */
	char *dir; /* private */
};

/*
 * Read the logs in dir, and list the branches of their participants and of `addresses`, an optional
 * NULL-terminated array. This blocks for up to timeout_ms; with 0, no participant is queried.
 * Return 0, -ENOENT if the directory has no log, or another negative errno. Unreadable logs and
 * unreachable participants are not errors; they are recorded in inspection. A NULL dir selects the
 * default directory. After success, call inspection_release.
 *
 * If there are addresses, a missing or empty directory counts as an unreadable log instead.
 */
[[nodiscard]] int inspect_logs(struct inspection *inspection, const char *dir,
			       char *const *addresses, uint64_t timeout_ms, struct err *err);

/*
 * Like inspect_logs, but read no logs, and ask only the addresses that are the keys of this tree.
 * They come from a store, so those that are not allowed count as unreachable.
 */
void inspect_participants(struct inspection *inspection, const struct tree *addresses,
			  const struct allow_list *allowed, uint64_t timeout_ms);

/*
 * Report each gap in the numbers of the logs, and add it to bad_logs. Logs are created in order, so
 * a gap is a lost log, whose participants are unknown. The loss of the last log leaves no trace.
 */
void inspection_count_missing_logs(struct inspection *inspection);

void inspection_release(struct inspection *inspection);

/* Read the branch's log again, and return whether its process has started since the inspection. */
bool inspection_is_newer(const struct inspection *inspection, const struct branch_id *id);

/*
 * Return whether the given branch of this transaction was listed as prepared. The result is also
 * false if its participant did not answer.
 */
bool inspection_is_prepared(const struct inspection *inspection, uint64_t coordinator,
			    const struct txn_description *d, uint32_t branch);

/* Append the last recorded reason why an unfinished transaction is pending, if there is one. */
void inspection_reason(const struct inspection *inspection, const struct inspected_log *log,
		       const struct txn_entry *t, struct buf *out);

/* Return whether the participant at this address failed to answer or refused to list. */
bool inspection_is_unreachable(const struct inspection *inspection, struct span address);

/* Return whether a participant that has answered may have lost commits of this log. */
bool inspection_needs_audit(const struct inspection *inspection, const struct inspected_log *log);

/* Log a warning with the reason for each participant that has not answered. */
void inspection_warn_unreachable(const struct inspection *inspection);

/* Return the log that created a branch, or NULL. */
const struct inspected_log *inspection_find_log(const struct inspection *inspection,
						const struct branch_id *id);

/*
 * Return whether the branch comes from a log, current or lost, that was created in this directory
 * on this host. For a log that was moved here, use inspection_find_log.
 */
bool inspection_owns_branch(const struct inspection *inspection, const struct branch_id *id);

#endif
