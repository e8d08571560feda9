/*
 * Sends a request to each server of a cluster individually, without failover.
 */
#ifndef PAXOSCTL_CLUSTER_REQUEST_H
#define PAXOSCTL_CLUSTER_REQUEST_H

#include "base/err.h"
#include "client/etcd/endpoints.h"
#include "client/open/options.h"

/* The status request. Its response is an Api__StatusResponse. */
extern const struct etcd_call ask_status;

/* One server's response or error. */
struct server_response {
	const char *url;
	enum store_result result;
	bool is_tls_refused; /* STORE_DENIED came from the handshake, and not from the store */
	bool lacks_leader; /* the server has said so */
	const ProtobufCMessage *answer; /* has a header; NULL on failure, see err */
	uint64_t took_ms;
	const struct err *err;
};

/* Receives each result, which is valid only during the call. */
typedef void ask_fn(void *arg, const struct server_response *response);

/*
 * Send call to url, with the timeout and TLS files of options, and pass the result to the callback
 * `each`, exactly once, even on failure. call.arena is ignored. Return whether the request
 * succeeded.
 */
bool request_one(const struct store_options *options, const char *url, struct etcd_call call,
		 ask_fn *each, void *arg);

/*
 * Call request_one for each server in turn, in the order of e's URLs. Each gets the full
 * timeout. Return the number of successes.
 */
size_t request_each(const struct store_options *options, struct endpoints *e, struct etcd_call call,
		    ask_fn *each, void *arg);

/*
 * Write the URL at which to contact a member that advertises url, and return text. If e uses only
 * https, so does the result, which keeps a stale advertisement from exposing a password.
 */
const char *request_member_url(const struct endpoints *e, const char *url,
			       char text[static LIMIT_URL_BYTES]);

#endif
