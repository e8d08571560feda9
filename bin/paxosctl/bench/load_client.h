/*
 * One client of the load generator: builds requests and records responses. Private to bench.
 */
#ifndef PAXOSCTL_BENCH_LOAD_CLIENT_H
#define PAXOSCTL_BENCH_LOAD_CLIENT_H

#include "base/buf.h"
#include "client/etcd/etcd.h"
#include "load.h"

enum {
	LOAD_VALUE_BYTES = 32 /* buffer size for a value in a history */
};

struct load_key {
	char last[LOAD_VALUE_BYTES]; /* the last value seen, or "" */
};

struct load;

enum load_op {
	LOAD_GET,
	LOAD_SET,
	LOAD_SWAP,
	LOAD_PAIR,
	LOAD_GRANT,
	LOAD_RENEW,
};

struct load_client {
	struct load *load;
	uint64_t process; /* ID in the history; changes after each unknown outcome */
	uint64_t number; /* operations started */
	size_t server;
	unsigned failures; /* consecutive */
	uint64_t due_us; /* scheduled start of the operation, or end of the backoff */
	uint64_t lease;
	enum load_op op;
	uint64_t key; /* index */
	char value[LOAD_VALUE_BYTES], expected[LOAD_VALUE_BYTES];
	struct buf url, body;
	struct load_client *next; /* in load.waiting */
};

/* The state that all clients share. */
struct load {
	struct endpoints *cluster;
	const char *authorization; /* owned by cluster */
	const struct load_config *config;
	struct load_result *result;
	struct load_client *clients, *waiting;
	struct load_key *keys;
	char *value; /* value_bytes long */
	struct kv_reply reply;
	struct arena arena; /* holds one request or response at a time */
	uint64_t start_us, end_us, next_us;
	uint64_t started, running;
	uint64_t draws;
};

/*
 * Choose the next operation, build its request in c->url and c->body, and record the call in the
 * history. The caller sends the request.
 */
void load_client_send(struct load_client *c);

/* Count a response and record it in the history. Return false if the client should back off. */
bool load_client_count(struct load_client *c, const struct http_answer *answer);

#endif
