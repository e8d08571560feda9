/*
 * Which cluster the servers of a URL belong to. A server that lost its data may have started a new
 * cluster with its own locks and counters, so servers that name different clusters are not one
 * store. All are asked at once, with a request that needs no password.
 */
#ifndef CLIENT_ETCD_IDENTITY_H
#define CLIENT_ETCD_IDENTITY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limit.h"
#include "client/etcd/server_urls.h"
#include "net/http/http_client.h"

struct identity_query {
	struct http_client *http;
	char *const *urls; /* at most LIMIT_ENDPOINTS */
	size_t count;
	uint64_t cluster; /* that they must be of; 0: any, but one */
	uint64_t timeout_ms; /* for the first answer */
};

enum identity_result {
	IDENTITY_FOUND,
	IDENTITY_MISMATCH, /* they are of another cluster, or of several */
	IDENTITY_NO_RESPONSE, /* no server answers */
	IDENTITY_INTERRUPTED /* something else wants the caller's attention */
};

struct identity {
	uint64_t cluster; /* 0: they do not say */
	size_t server; /* one of it that has answered */
	bool is_leader; /* that one */
	bool is_majority; /* more than half are of the cluster */
	bool is_connected; /* a server has accepted a connection */
	char reason[LIMIT_ERR_BYTES]; /* for people, where the result is not IDENTITY_FOUND */
};

/*
 * The cluster that more than half of the servers are of; where there is none, all that answer must
 * be of the same. Those that are slower than others are not waited for long.
 */
enum identity_result identity_discover(const struct identity_query *question, struct identity *out);

#endif
