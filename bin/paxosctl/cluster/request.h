/*
 * One question to each server of a cluster.
 */
#ifndef PAXOSCTL_CLUSTER_REQUEST_H
#define PAXOSCTL_CLUSTER_REQUEST_H

#include "base/err.h"
#include "client/etcd/endpoints.h"

/* What a server says of itself: an Api__StatusResponse. */
extern const struct etcd_call ask_status;

/* What a server said, or did not. */
struct server_response {
	const char *url;
	enum store_result result;
	const ProtobufCMessage *answer; /* with a header; NULL: see err */
	uint64_t took_ms;
	const struct err *err;
};

/* Asks each server of a cluster apart, in the order of its URL. Returns how many answered. */
typedef void ask_fn(void *arg, const struct server_response *responses);
bool request_one(const char *url, uint64_t timeout_ms, struct etcd_call call, ask_fn *each,
		 void *arg);
size_t request_each(struct endpoints *c, struct etcd_call call, ask_fn *each, void *arg);

#endif
