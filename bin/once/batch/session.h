/*
 * Keeps the one lease under which a batch claims its items, and paces its requests while the store
 * is unavailable. A request never waits for the store to come back, because the batch's loop must
 * also deliver output and answer signals. It fails, and the loop repeats it later.
 */
#ifndef ONCE_BATCH_SESSION_H
#define ONCE_BATCH_SESSION_H

#include "bin/once/call/call.h"

struct batch_session {
	struct lease lease; /* its ID is 0 after the store has dropped it */
	uint64_t patience_ms; /* how long a request is repeated */
	uint64_t end_ms; /* no request is repeated after this time; UINT64_MAX: none is set */
	uint64_t retry_ms; /* no request of an item is sent before this time */
	bool has_given_up; /* each further request is sent at most once */
	/* private */
	struct store *store;
	uint64_t ttl_s, renewal_retry_ms;
	uint64_t down_until_ms;
	bool has_warned;
};

/* Obtain the lease, with the waits of `once KEY`. Log any failure, and return the exit status. */
enum exit_code batch_session_open(struct batch_session *s, const struct once_call *call);

/* Revoke the lease, so that a claim without a result counts as crashed at once. */
void batch_session_close(struct batch_session *s);

/* Renew the lease if that is due. Return the time of the next call, or UINT64_MAX. */
uint64_t batch_session_renew(struct batch_session *s);

/*
 * Return whether the session has given up, and a request has only just failed. That failure then
 * stands for the requests of all jobs, so that they do not take one timeout each.
 */
bool batch_session_is_down(const struct batch_session *s);

/* Obtain a new lease if the store has dropped the old one. */
enum store_result batch_session_ensure_lease(struct batch_session *s, struct err *err);

/* After a refused claim, return whether the reason is that the store has dropped the lease. */
bool batch_session_has_lost_lease(struct batch_session *s);

/*
 * Handle the failure of a request that first failed at *since_ms, or now if that is 0. Return
 * EXIT_YES if the request is to be repeated at s->retry_ms. Otherwise, return the exit status,
 * whose reason has been logged.
 */
enum exit_code batch_session_fail(struct batch_session *s, uint64_t *since_ms,
				  enum store_result result, const struct err *err);

#endif
