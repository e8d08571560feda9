/*
 * One client of a load: what it asks, and what it makes of the answer. Private to load.c.
 */
#ifndef PAXOSCTL_BENCH_LOAD_CLIENT_H
#define PAXOSCTL_BENCH_LOAD_CLIENT_H

#include "base/buf.h"
#include "client/etcd/etcd.h"
#include "load.h"

enum {
	LOAD_VALUE_BYTES = 32 /* of a value in a history */
};

struct load_key {
	char last[LOAD_VALUE_BYTES]; /* the value that was seen last; "": none */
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
	uint64_t process; /* a new one after each unknown outcome */
	uint64_t number; /* of its operations */
	size_t server;
	unsigned failures; /* in a row */
	uint64_t due_us; /* when its operation was to start */
	uint64_t lease;
	enum load_op op;
	uint64_t key; /* index */
	char value[LOAD_VALUE_BYTES], expected[LOAD_VALUE_BYTES];
	struct buf url, body;
	struct load_client *next; /* among those that wait */
};

/* What all share; load.c runs it. */
struct load {
	struct endpoints *cluster;
	const char *authorization; /* the cluster's */
	const struct load_config *config;
	struct load_result *result;
	struct load_client *clients, *waiting;
	struct load_key *keys;
	char *value; /* of value_bytes */
	struct kv_reply reply;
	struct arena arena; /* of one request or answer at a time */
	uint64_t start_us, end_us, next_us;
	uint64_t started, running;
	uint64_t draws;
};

/* Chooses the next operation, writes its request, and its call into the history. */
void load_client_send(struct load_client *c);

/* Counts the answer, writes the return into the history. False where the client should pause. */
bool load_client_count(struct load_client *c, const struct http_answer *answer);

#endif
