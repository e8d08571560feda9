/*
 * What a ring is made of, and its text forms. The ring file, version 1, one fact a line, # starts a
 * comment:
 *
 *	hashring 1
 *	layout ring                      one of ring_layout_names
 *	hash xxh3                        one that the layout has
 *	vnodes 160                       ring: points for each unit of weight
 *	seed 0                           seed of the hash, where the layout has one
 *	tag {}                           hash only what these two enclose, where they do
 *	balance uri depth 2              haproxy: see core/ring/balance.h
 *	node 10.0.1.1:11211 weight=600 zone=eu-1/r1 state=up name=cache-a
 *
 * name= is what our own layouts and twemproxy hash instead of the address, so that a host can be
 * replaced without moving a key; id= is that of a haproxy server, slots= those of a redis master,
 * tokens= those of a Cassandra node; zone= is where it stands, for `tree`. A node with state=down
 * or state=drain takes no keys, and no other key moves because of it, except where the peer itself
 * moves some (twemproxy, libmemcached, haproxy, envoy, modulo). The bare list of libketama
 * (ADDRESS [WEIGHT] a line) is read too.
 */
#ifndef CORE_RING_SPEC_H
#define CORE_RING_SPEC_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/span.h"
#include "core/ring/balance.h"
#include "core/ring/key_hash.h"

enum {
	LIMIT_RING_NODES = 65536, /* nodes of a ring */
	LIMIT_RING_WEIGHT = 1000000, /* weight of one node */
	LIMIT_HAPROXY_WEIGHT = 256, /* the same in layout haproxy */
	LIMIT_RING_VNODES = 65536, /* virtual nodes a unit of weight */
	LIMIT_RING_POINTS = 1 << 24, /* points of a whole ring */
	LIMIT_RING_REPLICAS = 64, /* nodes printed for one key */
	LIMIT_RING_TABLE = 1 << 28 /* points times replicas */
};

enum ring_layout {
	RING_LAYOUT_RING,
	RING_LAYOUT_BALANCED,
	RING_LAYOUT_RENDEZVOUS,
	RING_LAYOUT_TREE,
	RING_LAYOUT_MULTI_PROBE,
	RING_LAYOUT_JUMP,
	RING_LAYOUT_MAGLEV,
	RING_LAYOUT_KETAMA,
	RING_LAYOUT_LIBMEMCACHED, /* MEMCACHED_BEHAVIOR_KETAMA_WEIGHTED */
	RING_LAYOUT_LIBMEMCACHED_EQUAL, /* MEMCACHED_BEHAVIOR_KETAMA */
	RING_LAYOUT_LIBMEMCACHED_SPY, /* MEMCACHED_DISTRIBUTION_CONSISTENT_KETAMA_SPY */
	RING_LAYOUT_TWEMPROXY, /* distribution: ketama */
	RING_LAYOUT_NGINX, /* hash KEY; */
	RING_LAYOUT_NGINX_CONSISTENT, /* hash KEY consistent; */
	RING_LAYOUT_HAPROXY, /* hash-type consistent */
	RING_LAYOUT_ENVOY, /* RING_HASH */
	RING_LAYOUT_ENVOY_MAGLEV, /* MAGLEV */
	RING_LAYOUT_REDIS, /* the slots of a cluster */
	RING_LAYOUT_CASSANDRA, /* the tokens of a cluster with Murmur3Partitioner */
	RING_LAYOUT_HASH_RING, /* python's hash_ring */
	RING_LAYOUT_DALLI, /* ruby's memcached client */
	RING_LAYOUT_CARBON_RELAY, /* Graphite's carbon-relay */
	RING_LAYOUT_CARBON_RELAY_FNV1A, /* carbon-relay with ROUTER_HASH_TYPE = fnv1a_ch */
	RING_LAYOUT_CARBON, /* carbon-c-relay: carbon_ch */
	RING_LAYOUT_CARBON_FNV1A, /* fnv1a_ch */
	RING_LAYOUT_CARBON_JUMP, /* jump_fnv1a_ch */
	RING_LAYOUT_MODULO /* the hash modulo the sum of the weights */
};

/* Their names in that order, ended by NULL: the choices of an option. */
extern const char *const ring_layout_names[];

enum ring_state {
	RING_STATE_UP,
	RING_STATE_DRAIN,
	RING_STATE_DOWN,
	RING_STATE_BACKUP /* haproxy: takes no keys while another server is up */
};

/* Their names in that order, ended by NULL. */
extern const char *const ring_state_names[];

struct ring_node {
	char *address; /* what is printed */
	char *label; /* what is hashed: name=, else `address` itself */
	char *zone; /* NULL where none is given */
	uint32_t weight;
	uint32_t id; /* haproxy: of the server, given or as haproxy numbers it; else 0 */
	bool has_own_id;
	bool has_raised_weight; /* libmemcached: the text says 0, which counts as 1 */
	bool has_name; /* name= is given, even if it is the address */
	uint32_t line; /* of the file; 0 in a list */
	enum ring_state state;
};

/* A place on the circle of 64 bits, and the node that has it. */
struct point {
	uint64_t at;
	uint32_t node;
};

struct ring_spec {
	bool is_bare; /* a file of ADDRESS WEIGHT, which names no layout */
	enum ring_layout layout;
	enum ring_hash hash;
	bool is_avalanched; /* the hash, by haproxy's second step */
	uint32_t vnodes;
	uint64_t seed;
	char tag_open, tag_close; /* both 0: whole keys are hashed */
	struct balance balance; /* haproxy only */
	struct ring_node *nodes;
	uint32_t node_count;
	int32_t *slots; /* redis: the node of each slot; else NULL */
	struct point *tokens; /* cassandra: of all nodes, the least token at 0; else NULL */
	size_t token_count;
	bool is_shared_out; /* the text gives no slots or tokens: all nodes got equal parts */
	size_t nodes_cap, tokens_cap; /* private */
};

/*
 * Reads a ring file or a bare list. layout is an enum ring_layout for the bare list, or -1; a ring
 * file has its own and refuses another. -EBADMSG with the line and the reason in err; spec is then
 * empty. Free it with ring_spec_release.
 */
int ring_spec_parse(struct ring_spec *spec, struct span text, int layout, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Reads "n1,n2:weight,10.0.0.1:11211:2". One colon behind a dotted address, or a weight above 1000,
 * may be a port that was meant as one: refused with the way to write it.
 */
int ring_spec_list(struct ring_spec *spec, struct span list, int layout, struct err *err)
	__attribute__((warn_unused_result));

void ring_spec_release(struct ring_spec *spec);

/* Whether a node is one of those that were found for a key so far. */
static inline bool ring_is_among(const uint32_t *nodes, uint32_t count, uint32_t node)
{
	for (uint32_t i = 0; i < count; i++)
		if (nodes[i] == node)
			return true;
	return false;
}

/* A line of a ring file without its comment: # counts at the start and behind a blank. */
struct span ring_spec_without_comment(struct span line);

#endif
