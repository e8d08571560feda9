/*
 * Stores that keep decisions (--store), for the event loop: see client/recipes/decision.h. Requests
 * block, so they run in a thread, one after the other for each store.
 */
#ifndef COORDINATOR_LOG_DECISION_STORE_H
#define COORDINATOR_LOG_DECISION_STORE_H

#include "base/err.h"
#include "base/span.h"
#include "client/recipes/decision.h"
#include "net/loop.h"

enum {
	DECISION_STORE_TIMEOUT_MS = 5000 /* of one request */
};

/* All that a process uses. */
struct decision_stores;
struct decision_store;

struct decision_stores *decision_stores_new(struct loop *loop);

/* When the loop does not run any more. NULL is fine. */
void decision_stores_free(struct decision_stores *all);

/* The same one for the same URL, until the end. NULL: err says why. */
struct decision_store *decision_stores_open(struct decision_stores *all, const char *url,
					    struct err *err);
const char *decision_store_url(const struct decision_store *s);

/* Why a URL cannot be used for decisions, for the option; NULL: it can. */
const char *decision_store_url_validate(const char *url);

enum decision_verb {
	DECISION_BEGIN,
	DECISION_COMMIT,
	DECISION_ABORT,
	DECISION_END
};

enum decision_answer {
	DECISION_DONE, /* BEGIN, END: it is written */
	DECISION_IS_COMMIT, /* COMMIT, ABORT: what was decided, by whomever */
	DECISION_IS_ABORT, /* also BEGIN: it must not begin */
	DECISION_IS_UNKNOWN /* no answer: ask again */
};

struct decision_reply {
	enum decision_answer answer;
	const char *why; /* of DECISION_IS_UNKNOWN */
	struct span description; /* COMMIT, ABORT: the store's copy, which may be empty */
};

/* The reply is valid during the call. */
typedef void decision_store_fn(void *arg, const struct decision_reply *reply);

struct decision_request {
	enum decision_verb verb;
	struct decision_txn txn; /* its description is copied */
	uint64_t expires_s; /* as in its branch IDs */
	struct decision_outcome outcome; /* of END */
	decision_store_fn *on_answer; /* NULL: nobody waits */
	void *arg;
};

void decision_store_submit(struct decision_store *s, const struct decision_request *request);

/*
 * Those that have begun and not ended. Blocks, and may not be called while the loop runs. -EIO: err
 * says why.
 */
int decision_store_list(struct decision_store *s, decision_fn *each, void *arg, struct err *err)
	__attribute__((warn_unused_result));

/* Nobody waits any more for answers with this arg. */
void decision_store_cancel_callbacks(struct decision_store *s, const void *arg);

#endif
