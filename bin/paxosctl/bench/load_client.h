/*
 * One simulated client of `paxosctl bench`, which builds requests and records their responses.
 * Private to bin/paxosctl/bench.
 */
#ifndef PAXOSCTL_BENCH_LOAD_CLIENT_H
#define PAXOSCTL_BENCH_LOAD_CLIENT_H

#include "base/buf.h"
#include "client/etcd/etcd.h"
#include "bin/paxosctl/bench/load.h"

enum {
	LOAD_VALUE_BYTES = 32 /* buffer size for a value in a history */
};

struct load_key {
	char last[LOAD_VALUE_BYTES]; /* the last value seen, or "" */
};

struct bench_load;

enum load_op {
	LOAD_GET,
	LOAD_SET,
	LOAD_SWAP, /* compare-and-swap */
	LOAD_PAIR, /* a put and a get in one transaction */
	LOAD_GRANT, /* grant a lease */
	LOAD_RENEW,
};

struct load_client {
	struct bench_load *load;
	uint64_t process; /* ID in the history; changes after each unknown outcome */
	uint64_t number; /* operations started */
	size_t server; /* index in load.cluster; advances after each failure */
	unsigned failures; /* consecutive */
	uint64_t due_us; /* scheduled start of the operation, or end of the backoff */
	uint64_t lease; /* the lease to renew; 0: none granted yet */
	enum load_op op;
	uint64_t key; /* index in load.keys */
	char value[LOAD_VALUE_BYTES], expected[LOAD_VALUE_BYTES];
	struct buf url, body;
	struct load_client *next; /* in load.waiting */
};

/* The state that all clients share. */
struct bench_load {
	struct endpoints *cluster;
	const char *authorization; /* owned by cluster */
	const struct load_config *config;
	struct load_result *result;
	struct load_client *clients, *waiting; /* all clients; the list of idle clients */
	struct load_key *keys;
	char *value; /* value_bytes long */
	struct kv_reply reply;
	struct arena arena; /* holds one request or response at a time */
	uint64_t start_us, end_us, next_us; /* next_us: when the next request is due, with a rate */
	uint64_t started, running; /* requests started so far, and in flight */
	uint64_t draws; /* state of the random number generator */
};

/*
 * Choose the next operation, build its request in c->url and c->body, and record the call in the
 * history. The caller sends the request.
 */
void load_client_send(struct load_client *c);

/* Count a response and record it in the history. Return false if the client should back off. */
bool load_client_count(struct load_client *c, const struct http_answer *answer);

#endif
