/*
 * Runs one request on a local: store as a transaction. If the request meets a lease that has
 * expired or whose owner has terminated, this module deletes the lease with its keys, and repeats
 * the request. The caller therefore never sees such a lease. Private to client/local.
 */
#ifndef CLIENT_LOCAL_LOCAL_REQUEST_H
#define CLIENT_LOCAL_LOCAL_REQUEST_H

#include "client/local/local_leases.h"
#include "client/store.h"

/*
 * The body of a request. It may be rolled back and called again, so it must change nothing but the
 * rows and its own results. It returns 0 or a negative errno, and sets *error to refuse the
 * request.
 */
typedef int local_request_fn(struct local_leases *leases, void *arg, enum kv_error *error,
			     struct err *err);

struct local_request {
	enum rows_mode mode;
	local_request_fn *body;
	void *arg;
	enum kv_error error; /* the reason for STORE_REFUSED */
};

/*
 * Run a request, and free the items that the previous one returned. A failed commit gives
 * STORE_UNKNOWN, unless the disk is full (STORE_FULL) or the store is corrupt or was replaced
 * (STORE_LOST). After any other failure, the request has had no effect.
 */
enum store_result local_request_run(struct local_leases *leases, struct local_request *request,
				    struct err *err);

/* If error is -EBADMSG, add to err how to repair the store at path. Return error. */
int local_request_explain(const char *path, int error, struct err *err);

#endif
