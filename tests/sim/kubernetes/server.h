/*
 * Simulates API servers that share one Lease, and the network and proxy in front of them.
 */
#ifndef SIM_KUBERNETES_SERVER_H
#define SIM_KUBERNETES_SERVER_H

#include <stdint.h>

#include "client/kubernetes/kube_transport.h"

enum {
	SERVERS = 2
};

/* The settings may change at any time. */
extern struct server {
	int64_t skew_ms[SERVERS];
	uint64_t fault_percent; /* of requests: lost, late, repeated or refused */
	uint64_t down_until_ms;
	uint64_t slow_until_ms, reply_min_ms, reply_max_ms; /* until then, each reply is delayed */
	uint64_t write_ms; /* how long a write delays all later writes */
	uint64_t requests, losses; /* counts so far; see server_lose */
	uint64_t stored_bytes; /* etcd keeps a whole copy for each write */
} server;

enum server_loss {
	SERVER_DELETED,
	SERVER_EMPTIED, /* as by kubectl replace */
	SERVER_COPIED, /* deleted, and created from the backup */
	SERVER_ROLLED_BACK /* to the backup, in place; clients are then kept away for 60 s */
};

/* Return a transport for the current task. */
struct kube_transport *server_connect(void);

/* Replace the backup with the Lease as the next write leaves it. */
void server_back_up(void);

/* Destroy the current contents of the Lease. */
void server_lose(enum server_loss loss);

#endif
