/*
 * Manages a branch: one participant's part in a transaction.
 *
 * A branch makes the calls to its participant, and verifies that a participant that votes to commit
 * has really prepared. It also keeps the data with which recovery can later ask the participant for
 * the outcome (the "evidence"). The transaction that owns the branch decides which call to make,
 * such as prepare or commit, and receives each answer in a callback.
 */
#ifndef TPC_COORD_TRANSACTION_BRANCH_H
#define TPC_COORD_TRANSACTION_BRANCH_H

#include "base/buf.h"
#include "core/txn/description.h"
#include "bin/tpc-coord/transaction/participant_pool.h"

struct branch;

struct branch_answer {
	enum txn_verb verb;
	enum txn_answer answer;
	const char *why, *hint; /* as in participant.h */
	bool has_failure_changed; /* this answer has set, changed or cleared branch.failure */
};

/* Work that is added to an interactive transaction. */
struct branch_work {
	struct span text;
	bool is_verbatim; /* see struct participant_call */
	struct txn_parameters parameters; /* override those of the transaction */
};

struct branch_config {
	struct loop *loop;
	const char *gid; /* must outlive the branch */
	bool is_restored; /* an earlier process may already have made calls for this branch */
	struct file_sources *sources; /* must outlive the branch */
	uint64_t lock_timeout_ms; /* see struct participant_call */
	/* Called for each report of the participant, before the answer. */
	void (*on_report)(void *arg, struct branch *b, const struct participant_report *report);
	/* Called once for each branch_call, possibly before branch_call returns. */
	void (*on_answer)(void *arg, struct branch *b, const struct branch_answer *answer);
	/* Called when the delay of branch_schedule_retry has passed. */
	void (*on_retry)(void *arg, struct branch *b);
	void *arg;
};

struct branch {
	/* The owner may read these fields. */
	struct branch_config config;
	uint32_t number; /* index of the branch in its transaction */
	char id[BRANCH_ID_BYTES + 1];
	char *name; /* name of the participant in the plan */
	struct pooled_participant *participant;
	char *failure; /* why the latest call after the vote failed, or NULL */
	/* The owner may also modify these fields. */
	struct buf work; /* may be appended to while the branch is not busy */
	bool is_verbatim; /* see struct participant_call */
	size_t inline_size; /* see struct participant_call */
	struct txn_parameters parameters; /* borrowed until the next call has been answered */
	bool joins_previous; /* see txn_join */
	bool is_new; /* the participant is not in the log yet */
	bool is_probing; /* the participant has not answered the probe that precedes all calls */
	/* private */
	char *server, *evidence; /* as in participant.h; NULL if unknown */
	size_t work_sent;
	struct arena parameter_memory; /* holds `parameters` after branch_add_work */
	enum txn_verb verb; /* of the latest call */
	unsigned attempts; /* consecutive calls with that verb */
	struct loop_timer *retry;
	struct branch_pending_call *calls;
};

/* Initialize a branch, which must not be moved afterwards. config, id and name are copied. */
void branch_init(struct branch *b, const struct branch_config *config, const struct branch_id *id,
		 const char *name, struct pooled_participant *participant);

/* Free the branch's resources. If it is busy, its participant must have been released. */
void branch_release(struct branch *b);

/*
 * Check whether work can be added. `base` are the parameters of the transaction. Return 0, or set
 * err and return -EBADMSG or -EMSGSIZE.
 *
 * A database runs each piece of work with its own parameters. Any other participant receives all
 * pieces at once, so their parameters accumulate, and a piece cannot contradict an earlier one.
 */
[[nodiscard]] int branch_check_work(const struct branch *b, const struct branch_work *work,
				    struct txn_parameters base, struct err *err);

/* Copy work that has passed branch_check_work, for the next TXN_WORK. b must not be busy. */
void branch_add_work(struct branch *b, const struct branch_work *work, struct txn_parameters base);

/*
 * Call the participant. deadline_ms is on the clock of loop_now_ms. TXN_WORK passes the work that
 * has not been sent yet; other verbs pass all of it. Only TXN_ROLLBACK may overlap another call.
 */
void branch_call(struct branch *b, enum txn_verb verb, uint64_t deadline_ms);

/* Warn if a crash or a failover of the participant could lose the branch after its commit. */
void branch_warn_if_not_durable(struct branch *b);

/*
 * Send the participant's deferred_checks as TXN_WORK. If it has none, answer TXN_DONE at once. The
 * branch must not be busy, and must not be prepared afterwards.
 */
void branch_check(struct branch *b, uint64_t deadline_ms);

/* Call on_retry after a backoff that doubles with each attempt, from 100 ms up to 10 s. */
void branch_schedule_retry(struct branch *b);

/* Return whether a call is unanswered. */
bool branch_is_busy(const struct branch *b);

/* Append "NAME VERB" for each unanswered call to a comma-separated list. */
void branch_list_calls(const struct branch *b, struct buf *text);

/* Append the latest failure of each of t's branches that is pending or has a heuristic outcome. */
void branch_list_failures(const struct txn *t, const struct branch *branches, struct buf *text);

/* Return the branch's entry in a description. Its spans are valid until the next answer. */
struct txn_participant branch_describe(const struct branch *b);

/* Copy the server and the evidence from a description that an earlier process recorded. */
void branch_set_evidence(struct branch *b, const struct txn_participant *part);

#endif
