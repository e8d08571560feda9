/*
 * The interface through which tpc-coord calls the participants of a transaction: databases,
 * directories and hooks (a user's programs). Each type of participant is a table of functions.
 *
 * A "branch" is one participant's part of one transaction. The coordinator creates one participant
 * object for each address, and keeps that object and its connections for later transactions. The
 * branches of many transactions use the object concurrently.
 *
 * All functions run on one event loop. They must not block the loop, so blocking operations such as
 * fsync run in other threads. Only is_missing and release may wait, for a limited time.
 *
 * Each call receives exactly one answer, either synchronously or later, unless the participant is
 * released first. Calls for one branch never overlap, with one exception: TXN_ROLLBACK may arrive
 * while TXN_WORK, TXN_PREPARE or TXN_COMMIT_ALONE is running. The participant then stops the
 * earlier call, and answers it before the rollback. After a successful rollback, nothing of the
 * branch remains or can appear later, because anything that was still running has been terminated.
 */
#ifndef TPC_COORD_PARTICIPANT_PARTICIPANT_H
#define TPC_COORD_PARTICIPANT_PARTICIPANT_H

#include <stdint.h>

#include "base/err.h"
#include "base/span.h"
#include "core/txn/parameter.h"
#include "core/txn/plan.h"
#include "net/loop.h"
#include "process/child_loop.h"
#include "bin/tpc-coord/participant/report.h"

/* Resources that all participants in a process share, even across coordinators. */
struct participant_host {
	struct loop *loop;
	struct child_loop *children;
	struct tree *sql_pools; /* shared database sessions (see sql_pool.h), or NULL */
	const char *log_dir; /* directory for the lock files of running hooks; NULL: no locks */
	bool hides_credentials; /* remove HOLDFAST_USER from the environment of hooks */
};

/* A request to do one step of a branch, such as to prepare or to commit it. */
struct participant_call {
	enum txn_verb verb;
	/*
	 * The branch ID, which consists of at most BRANCH_ID_BYTES letters, digits, '.', '-', '_'
	 * and ':'. See core/txn/branch_id.h.
	 */
	const char *id;
	const char *gid; /* name of the transaction */
	const char *name; /* name of the participant in the plan */
	/*
	 * The work, such as SQL: the participant's lines in the plan, without their indentation.
	 * TXN_WORK passes only the lines that have not been sent yet. TXN_PREPARE passes all lines,
	 * so a participant that keeps no session between calls can answer TXN_WORK immediately, and
	 * do the work during prepare.
	 */
	struct span work;
	bool is_verbatim; /* the work is from a file, so parameters and directives do not apply */
	/* With is_verbatim: the number of bytes of `work`, at its start, that are from the plan. */
	size_t inline_size;
	struct txn_parameters parameters;
	struct file_sources *sources; /* ensures that all branches read the same source files */
	uint64_t lock_timeout_ms; /* limit on each wait for a lock; 0: only the deadline */
	uint64_t deadline_ms; /* when the answer is due, on the clock of loop_now_ms */
	/*
	 * The attempt number, starting at 1. It is at least 2 after a crash. An earlier attempt may
	 * already have finished the branch. On a later attempt, a branch that the participant no
	 * longer lists as prepared therefore counts as done.
	 */
	unsigned attempt;
	bool is_manual; /* an operator has made the call, so earlier attempts are unknown */
	/*
	 * What the decision log has recorded about the branch, or "". `server` identifies the
	 * server on which the branch was prepared; see on_end in struct participant_list.
	 * `evidence` is the text that the participant has passed to on_answer.
	 */
	const char *server, *evidence;
	/*
	 * Receives the answer. The meaning of `why` depends on the answer:
	 * - With TXN_DONE in response to TXN_WORK or TXN_PREPARE, it is the "evidence": data, such
	 *   as a database's transaction ID, with which the participant can later determine the
	 *   outcome of the branch.
	 * - With answers other than TXN_DONE and TXN_READ_ONLY, it is a human-readable reason, or
	 *   "".
	 */
	void (*on_answer)(void *arg, enum txn_answer answer, const char *why);
	/*
	 * Receives result rows, warnings and the details of a failure, before the answer. Call it
	 * through participant_send_report.
	 */
	void (*on_report)(void *arg, const struct participant_report *report);
	/*
	 * Receives advice for the user about the failure in `why`, just before the answer. Call it
	 * through participant_send_hint.
	 */
	void (*on_hint)(void *arg, const char *hint);
	void *arg;
};

/* Call call->on_hint, unless that callback is NULL or the hint is empty. */
void participant_send_hint(const struct participant_call *call, const char *hint);

/* Call call->on_report, unless that callback is NULL. */
void participant_send_report(const struct participant_call *call,
			     const struct participant_report *report);

/*
 * Report that the call is about to fail because the participant is unavailable. If that failure
 * aborts the transaction, the transaction may be retried.
 */
void participant_send_outage(const struct participant_call *call, const char *why);

/* The replication and durability state of a server. It is zero if the server reports none. */
struct participant_replication {
	uint32_t timeline; /* increases whenever a standby is promoted; 0 on a standby */
	bool is_asynchronous; /* the server has standbys, but a commit waits for none of them */
	bool is_lazy; /* a commit does not wait for the disk */
};

/* Ends the identity of a standby (see on_end below), and explains why its list proves nothing. */
#define PARTICIPANT_STANDBY_MARK " standby"
#define PARTICIPANT_STANDBY_REASON "the server is a standby, which does not show prepared branches"

/* Return whether a server's identity is that of a standby. */
bool participant_is_standby(const char *server);

/* A request to list the branches that a participant holds prepared. */
struct participant_list {
	struct span prefix; /* list only branch IDs with this prefix */
	uint64_t deadline_ms;
	/* Called for each prepared branch. The ID is valid only during the call. */
	void (*on_branch)(void *arg, struct span id);
	/* Called at most once, before on_end. May be NULL. */
	void (*on_replication)(void *arg, struct participant_replication replication);
	/* Called before on_end if the participant is unavailable. May be NULL. */
	void (*on_outage)(void *arg);
	/*
	 * Called once at the end, with one of these answers:
	 * - TXN_DONE: the list is complete. `why` identifies the server, and is the same for every
	 *   client host, or is "" for a local participant. The identity may have a part after '|',
	 *   which changes whenever the server crashes. A standby's list is always empty.
	 * - TXN_UNKNOWN: the branches could not be listed.
	 * - TXN_REFUSED: the participant does not support listing.
	 */
	void (*on_end)(void *arg, enum txn_answer answer, const char *why);
	void *arg;
};

struct participant_type {
	const char *scheme; /* for example, "pg" in pg:CONNINFO */
	unsigned capabilities; /* bitmask of enum txn_capability */
	bool is_shared; /* a server that every host reaches at the same address */
	/*
	 * Work that runs the checks which are normally deferred until the commit, such as deferred
	 * constraints. A dry run sends this work instead of committing. May be NULL.
	 */
	const char *deferred_checks;
	bool has_path; /* the address is a path, which is made absolute for recovery */
	bool has_command; /* the address is a command, whose program path is made absolute */
	/*
	 * Create a participant for the part of the address after the colon. This validates the
	 * address and loads libraries, but need not connect; an unavailable server is reported in
	 * the answer to a call. On failure, set err and return NULL.
	 */
	void *(*create)(const struct participant_host *host, const char *address, struct err *err);
	/*
	 * Check the address, so that a mistyped address does not get into the decision log. Return
	 * true, and set err, if the address turns out to be unusable before deadline_ms. The
	 * function may block until then. May be NULL.
	 */
	bool (*is_missing)(void *participant, uint64_t deadline_ms, struct err *err);
	/* Start a call. The call and the data it points to stay valid until it is answered. */
	void (*call)(void *participant, const struct participant_call *call);
	/*
	 * Start listing the prepared branches. `list` stays valid until its on_end is called. NULL
	 * for a type without TXN_CAN_LIST.
	 */
	void (*list)(void *participant, const struct participant_list *list);
	/*
	 * Return whether the branch is on the server whose identity the latest call of `list` has
	 * reported. This function is set only for types that verify their own votes: they check
	 * that the server lists the branch before they answer TXN_PREPARE with TXN_DONE.
	 */
	bool (*is_on_listed_server)(const void *participant, const char *id);
	/* Free the participant. Outstanding calls are never answered. */
	void (*release)(void *participant);
};

extern const struct participant_type participant_exec, participant_rpc, participant_file,
	participant_remote_file, participant_pg, participant_mysql, participant_sqlite;

/*
 * A placeholder for a participant that can no longer be created, for example because its file has
 * been deleted. It answers every call with TXN_UNKNOWN, so that the other branches can still be
 * finished. Its `participant` argument is the error message, which the caller owns.
 */
extern const struct participant_type participant_missing;

/*
 * Check that each address in a plan has a known type, and a path if its type needs one. Return 0,
 * or -EBADMSG with the line number in err.
 */
[[nodiscard]] int participant_validate_plan(const struct txn_plan *plan, struct err *err);

/*
 * Return the address as it is stored in the log; the caller frees it. A relative path is made
 * absolute, except for a program name without a slash, or if the current directory cannot be
 * determined. The arguments of a program are never changed.
 */
char *participant_normalize_address(const char *text);

/*
 * Convert work that comes from a file to UTF-8 in the arena if it is UTF-16, unless it is for a
 * hook, which gets any bytes. Return 0 or an error of text_decode.
 */
[[nodiscard]] int participant_decode_work(const char *address, struct span *work,
					  struct arena *arena, struct err *err);

/*
 * Resolve relative source paths in the work of file: or remote-file: against `directory`, and
 * allocate the new *work in the arena. The work of other types is left unchanged. Return 0, or set
 * err and return a negative errno.
 */
[[nodiscard]] int participant_make_absolute(const char *address, struct span directory,
					    struct span *work, struct arena *arena,
					    struct err *err);

/* Return whether any host may finish a branch at this address; see is_shared. */
bool participant_is_shared(struct span address);

/*
 * Return the type of an address such as "pg:host=db1", or NULL if it is unknown. *address_out
 * points to the part after the colon.
 */
const struct participant_type *participant_type_find(const char *text, const char **address_out);

/* Return whether an address is that of a user's hook, whose work may be empty or binary. */
bool participant_is_hook(const char *address);

/* Return whether an address is that of a local or remote directory. */
bool participant_is_directory(const char *address);

/* Return whether work is only white space, as when the command that generated it has failed. */
bool participant_work_is_blank(struct span work);

#endif
