/*
 * Gives the event loop of tpc-coord asynchronous access to the stores in which commit decisions are
 * recorded when --store is given; see client/recipes/decision.h.
 *
 * Requests to a store block, so they run in a worker thread, one at a time for each store.
 */
#ifndef TPC_COORD_LOG_DECISION_STORE_H
#define TPC_COORD_LOG_DECISION_STORE_H

#include "base/err.h"
#include "base/span.h"
#include "client/recipes/decision.h"
#include "client/store.h"
#include "net/loop.h"
#include "net/tls/tls_options.h"

enum {
	DECISION_STORE_TIMEOUT_MS = 5000 /* timeout of one request */
};

/* The set of stores that a process has opened. */
struct decision_stores;
struct decision_store;

/* Open one store for blocking requests. Return 0 or an error of store_open_with. */
[[nodiscard]] int decision_store_connect(struct store **out, const char *url,
					 struct tls_options tls, struct err *err);

/*
 * Validate the options --store (NULL: none) and --tls-*, and the files that they need, without
 * contacting a server. Return 0 or an error of store_open_with, which is -EINVAL for TLS options
 * with an http:// URL.
 */
[[nodiscard]] int decision_store_check(const char *url, struct tls_options tls, struct err *err);

/*
 * Ask a database whether a crash or failover can lose an acknowledged write. This blocks. Return
 * STORE_REFUSED if it can, STORE_DONE if it cannot or the store is a cluster, and any other result
 * if the store did not answer. DECISION_BEGIN and DECISION_PROBE include this check.
 * A store that does not exist yet is created, because only then can it tell.
 */
enum store_result decision_store_check_durable(struct store *store, struct err *err);

/* Create an empty set of stores, whose callbacks run on `loop`. tls is copied. */
struct decision_stores *decision_stores_new(struct loop *loop, struct tls_options tls);

/* Replace the TLS options, which are copied. Each open store reconnects before its next request. */
void decision_stores_set_tls(struct decision_stores *all, struct tls_options tls);

/*
 * Close all stores after the loop has stopped. Queued requests are dropped without a callback. NULL
 * is accepted.
 */
void decision_stores_free(struct decision_stores *all);

/*
 * Return the store for this URL, opening it on first use. It is valid until decision_stores_free.
 * On failure, set err and return NULL.
 */
struct decision_store *decision_stores_open(struct decision_stores *all, const char *url,
					    struct err *err);

/* Return the URL without any password, as a transaction's description records it. */
const char *decision_store_url(const struct decision_store *s);

/* Return whether the last reply showed a pending loss. No request may be running. */
bool decision_store_has_loss(const struct decision_store *s);

/* Say in err why a transaction awaits an operator (struct decision_record), and what to do. */
void decision_store_ask_operator(const char *url, struct span gid, struct err *err);

/* Return why this URL is invalid for --store, or NULL if it is valid. */
const char *decision_store_url_validate(const char *url);

enum decision_verb {
	DECISION_BEGIN, /* record that the transaction has begun */
	DECISION_COMMIT, /* propose a commit; an earlier decision takes precedence */
	DECISION_ABORT, /* for recovery; see decision_presume_abort */
	DECISION_END, /* record that the transaction has finished */
	DECISION_PROBE /* test whether the store works; see decision_probe */
};

enum decision_answer {
	DECISION_DONE, /* BEGIN, END: the record was written; PROBE: the store works */
	DECISION_IS_COMMIT, /* COMMIT, ABORT: the decision, possibly made by another host */
	DECISION_IS_ABORT, /* likewise; for BEGIN, the transaction must not start */
	DECISION_IS_UNKNOWN /* the request failed, or the store cannot tell; see `why` */
};

struct decision_reply {
	enum decision_answer answer;
	bool has_expired; /* with DECISION_IS_UNKNOWN: the store works, but the decision is gone */
	/* Likewise: a loss is pending, so BEGIN's name or ABORT's decision may be missing. */
	bool is_stopped_by_loss;
	const char *why; /* reason for DECISION_IS_UNKNOWN */
	const char *hint; /* for that reason, or "" */
	struct span description; /* COMMIT, ABORT: the store's copy, which may be empty */
};

/* Receives the reply, which is valid only during the call. */
typedef void decision_store_fn(void *arg, const struct decision_reply *reply);

struct decision_request {
	enum decision_verb verb;
	struct decision_txn txn; /* its spans are copied */
	uint64_t expires_s; /* end of retention, in seconds since 1970, as in the branch IDs */
	struct span gid; /* copied */
	bool has_chosen_name; /* gid is not random, so DECISION_BEGIN could repeat work */
	struct decision_outcome outcome; /* used by DECISION_END */
	decision_store_fn *on_answer; /* may be NULL */
	void *arg;
};

/* Queue a copy of the request. on_answer is called later, from the loop. */
void decision_store_submit(struct decision_store *s, const struct decision_request *request);

/*
 * Call `each` for every unfinished transaction in the store. This blocks, and must not be called
 * while the loop is running. Return 0, or set err and return -EIO.
 */
[[nodiscard]] int decision_store_list(struct decision_store *s, decision_fn *each, void *arg,
				      struct err *err);

/* Like decision_store_list, but add the number of heuristic outcomes to *count. */
[[nodiscard]] int decision_store_count_mixed(struct decision_store *s, size_t *count,
					     struct err *err);

/* Receives the reason why a request failed, or NULL if the store carried it out. */
typedef void decision_store_observer(void *arg, const char *failure);

/* Call observer from the loop after each request. It replaces any earlier one, and may be NULL. */
void decision_store_observe(struct decision_store *s, decision_store_observer *observer, void *arg);

/* Return whether no request is queued or running. */
bool decision_store_is_idle(const struct decision_store *s);

/* Suppress the callbacks of all queued requests with this arg. The requests still run. */
void decision_store_cancel_callbacks(struct decision_store *s, const void *arg);

#endif
