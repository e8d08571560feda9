/*
 * The participants that a process has opened, one for each address. A participant may promise to
 * commit what it does not have: so a vote counts only when it lists the branch.
 *
 * Lists also show whether the log is the right one: a branch of a newer start, or of an earlier log
 * in the same folder, means that decisions are missing here.
 */
#ifndef COORDINATOR_TRANSACTION_PARTICIPANT_POOL_H
#define COORDINATOR_TRANSACTION_PARTICIPANT_POOL_H

#include <stdbool.h>

#include "coordinator/log/decision_log.h"
#include "coordinator/participant/participant.h"
#include "core/txn/branch_id.h"

enum {
	RESOURCE_FAMILY_BYTES = 12 /* of a prefix: what all logs of one folder have in common */
};

struct resources;
struct resource;

struct resources_config {
	struct participant_host host;
	struct decision_log *log; /* NULL: that of another host */
	uint64_t coordinator; /* as in branch ids */
};

struct resources *resources_new(const struct resources_config *config);

/* When the loop does not run any more. NULL is fine. */
void resources_free(struct resources *r);

/* The same one for the same address, until the end. NULL: err says why. */
struct resource *resources_open(struct resources *r, const char *address, struct err *err);

/* The same after a crash. If it cannot be opened, each call tries again, or has no answer. */
struct resource *resources_reopen(struct resources *r, const char *address);

/* A participant has shown that decisions are missing in the log. */
bool resources_log_is_old(const struct resources *r);

const char *resource_address(const struct resource *r);
const char *resource_shown(const struct resource *r); /* the same without passwords */

/* What it can do; known for certain once resource_verify has answered. */
unsigned resource_can(const struct resource *r);

/* What it has said of its server in its last list; "": nothing. */
const char *resource_server(const struct resource *r);

/* It has listed what is prepared since this process began, and the log is not old. */
bool resource_is_checked(const struct resource *r);

/* Whether the log knows this participant; notes it there. */
bool resource_is_noted(struct resource *r, struct decision_log *log);
void resource_note(const struct resource *r, struct decision_log *log);

void resource_call(struct resource *r, const struct participant_call *call);

typedef void resource_fn(void *arg, enum txn_answer answer, const char *why);

/*
 * Whether the participant lists this branch; id NULL: whether it can list at all. TXN_REFUSED: it
 * does not, or the log is old; TXN_UNKNOWN: also if the log is old and it may have a branch. Those
 * that ask at the same time share a list. The id stays valid until the answer.
 */
void resource_verify(struct resource *r, const char *id, uint64_t deadline_ms, resource_fn *answer,
		     void *arg);

/*
 * The participant has answered TXN_WORK or TXN_PREPARE with TXN_DONE. Asks for a list where that
 * answer does not count without one, as above.
 */
void resource_confirm(struct resource *r, const struct participant_call *call, resource_fn *answer,
		      void *arg);

/* Names all branches of this coordinator that are prepared, and then answers as above. */
typedef void resource_branch_fn(void *arg, const char *id, const struct branch_id *branch);
void resource_list(struct resource *r, uint64_t deadline_ms, resource_branch_fn *on_branch,
		   resource_fn *answer, void *arg);

#endif
