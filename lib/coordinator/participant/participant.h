/*
 * What takes part in transactions: a database, a folder, a hook. A type is a table of functions;
 * participant_types names them all. Everything runs on one event loop, and nothing blocks it: what
 * can only block (a sync of a file) goes through loop_work.
 *
 * The coordinator opens one object for each address and keeps it, with its connections, as long as
 * the process. Branches of many transactions use it at the same time.
 *
 * Each call gets exactly one answer, at once or later. Two calls for one branch never overlap,
 * except that TXN_ROLLBACK may come while TXN_WORK, TXN_PREPARE or TXN_COMMIT_ALONE is under way:
 * the participant then ends that one first, and answers it. After the answer to TXN_ROLLBACK
 * nothing of the branch is there, and nothing can appear: what still ran in a session was ended.
 */
#ifndef COORDINATOR_PARTICIPANT_PARTICIPANT_H
#define COORDINATOR_PARTICIPANT_PARTICIPANT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/span.h"
#include "core/txn/plan.h"
#include "net/loop.h"
#include "process/child_loop.h"

/* What participants share, also those of several coordinators in one process. */
struct participant_host {
	struct loop *loop;
	struct child_loop *children;
	struct tree *sql_pools; /* sessions with databases, see sql_pool.h; NULL: not shared */
	bool hides_credentials; /* remove HOLDFAST_USER from the environment of hooks */
};

struct participant_call {
	enum txn_verb verb;
	/*
	 * The branch's name at the participant: letters, digits, '.', '-', '_' and ':'; at most
	 * BRANCH_ID_BYTES. See core/txn/branch_id.h.
	 */
	const char *id;
	const char *gid; /* of the transaction, as the user knows it */
	const char *name; /* of the participant in the plan */
	/*
	 * Lines of the plan without their indent. TXN_WORK: those that are new. TXN_PREPARE: all,
	 * so that a participant without sessions can do its work then, and answer TXN_WORK at once.
	 */
	struct span work;
	uint64_t deadline_ms; /* of loop_now_ms: the call is to be answered by then */
	/*
	 * 1 is the first. From 2 on, also after a crash, the branch may have ended already: what is
	 * not there is then done, once the participant has listed its branches.
	 */
	unsigned attempt;
	/*
	 * What the log knows of the branch; "": nothing. `server` is what on_end of a list has said
	 * where it was prepared, `evidence` what on_answer has said then.
	 */
	const char *server, *evidence;
	/*
	 * `why` explains all but TXN_DONE and TXN_READ_ONLY, in words for a person; may be "". With
	 * TXN_DONE to TXN_WORK and TXN_PREPARE it is the evidence for later calls, by which the
	 * participant can tell what became of the branch.
	 */
	void (*on_answer)(void *arg, enum txn_answer answer, const char *why);
	void *arg;
};

struct participant_list {
	struct span prefix; /* of the branches that are wanted */
	uint64_t deadline_ms;
	/* Once for each branch that is prepared; the id is valid during the call. */
	void (*on_branch)(void *arg, struct span id);
	/*
	 * Once, at the end: TXN_DONE: these are all, and `why` names the server, for each host the
	 * same ("": it belongs to this host), and behind a '|' what is new after each crash of it;
	 * TXN_UNKNOWN: cannot say now; TXN_REFUSED: this participant cannot list.
	 */
	void (*on_end)(void *arg, enum txn_answer answer, const char *why);
	void *arg;
};

struct participant_type {
	const char *scheme; /* "pg" of pg:CONNINFO */
	unsigned capabilities; /* a sum of txn_capability */
	bool is_shared; /* a server that every host reaches at the same address */
	bool has_path; /* the address is one: it is made absolute, since others use it later */
	/*
	 * The address is what follows the colon. Checks it and loads libraries, but need not
	 * connect: a server that is down is an answer to a call. NULL: err says why.
	 */
	void *(*create)(const struct participant_host *host, const char *address, struct err *err);
	/* The call, and all it points to, is valid until it is answered. */
	void (*call)(void *participant, const struct participant_call *call);
	/* The same is true of the list. NULL without TXN_CAN_LIST. */
	void (*list)(void *participant, const struct participant_list *list);
	/*
	 * Of one that lists a branch itself before it answers TXN_PREPARE with TXN_DONE: whether
	 * the branch is with the server that `list` has named last. NULL: it does not.
	 */
	bool (*is_on_listed_server)(const void *participant, const char *id);
	/* Answers nothing any more. */
	void (*release)(void *participant);
};

/* Ends with NULL. */
extern const struct participant_type *const participant_types[];

extern const struct participant_type participant_exec, participant_rpc, participant_saga,
	participant_file, participant_pg, participant_mysql, participant_sqlite;

/*
 * In place of one that cannot be created any more, such as a file that is gone: it answers
 * TXN_UNKNOWN, so that the other participants are told without it. The participant is the reason, a
 * text that the caller keeps and frees.
 */
extern const struct participant_type participant_missing;

/* -EBADMSG: a participant of the plan is of no kind that there is; err names its line. */
int participant_validate_plan(const struct txn_plan *plan, struct err *err)
	__attribute__((warn_unused_result));

/*
 * The address as the log keeps it: to be freed. A relative path becomes an absolute one, but for
 * the name of a program without a slash.
 */
char *participant_normalize_address(const char *text);

/*
 * Work for the participant at this address, from a script in `folder`: relative paths in it become
 * absolute ones. The result is the same text, or in the arena. err says why not.
 */
int participant_make_absolute(const char *address, struct span directory, struct span *work,
			      struct arena *arena, struct err *err)
	__attribute__((warn_unused_result));

/* Whether any host may finish a branch at this address; see is_shared. */
bool participant_is_shared(struct span address);

/* The type and the address of "pg:host=/run/postgresql"; NULL: there is no such type. */
const struct participant_type *participant_type_find(const char *text, const char **address_out);

#endif
