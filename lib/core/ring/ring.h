/*
 * Keys to nodes by consistent hashing. A ring is built once from a spec and read only afterwards,
 * by any number of threads.
 *
 * ring    Karger et al., STOC 1997: points on a circle of 64 bits, `vnodes` for each unit of a
 *         node's own weight and never normalised, so that adding or taking out a node moves only
 *         its share. Point i of a node is hash(label, NUL, i in decimal). Equal points: the node
 *         whose label comes first.
 * jump    Lamping and Veach, arXiv:1406.2294: the bucket is the node's position in the spec.
 * multi-probe
 *         Appleton and O'Reilly, arXiv:1505.00062: a point for each unit of weight, and 21 hashes
 *         for each key, of which the one nearest before a point counts.
 * balanced, rendezvous, tree
 *         core/ring/partitions and core/ring/straws
 * others  The points and the order of a peer, bit for bit, its float arithmetic included
 *         (core/ring/peer_points), or its division (core/ring/remainder).
 *
 * Where there are points, a key belongs to the node of the first at or above its hash, around the
 * end to the first. Its replicas are the next other nodes along the circle; under jump, those of
 * the hashes that follow (mix64 of the hash). Nodes that take no keys are passed over.
 */
#ifndef CORE_RING_RING_H
#define CORE_RING_RING_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/num.h"
#include "base/span.h"
#include "core/ring/spec.h"

struct ring;

/*
 * Builds a ring that answers with `replicas` nodes a key, 1 to LIMIT_RING_REPLICAS. -EBADMSG when
 * fewer nodes take keys, or there would be more than LIMIT_RING_POINTS points. The spec is not
 * kept.
 */
int ring_new(struct ring **out, const struct ring_spec *spec, uint32_t replicas, struct err *err)
	__attribute__((warn_unused_result));
void ring_free(struct ring *ring); /* NULL is fine */

/*
 * For those who may ask for a key or two alone. ring_begin checks all that ring_new does, but makes
 * no points yet; ring_map_some then answers as ring_map would, and makes them once there are keys
 * enough. The spec must be there until then, and only one thread may ask.
 */
int ring_begin(struct ring **out, const struct ring_spec *spec, uint32_t replicas, struct err *err)
	__attribute__((warn_unused_result));
void ring_map_some(struct ring *ring, const struct ring_spec *spec, const struct span *keys,
		   size_t count, uint32_t *nodes);

/*
 * nodes[i * replicas ...] are the indices in the spec of the nodes of keys[i], the owner first.
 * Same answer for every grouping of the keys into calls.
 */
void ring_map(const struct ring *ring, const struct span *keys, size_t count, uint32_t *nodes);

/*
 * Before the first ring_map: gives each key replicas in different zones, of which every node has
 * one, numbered from 0 on. Owners stay. Where there are fewer zones than replicas, a zone gets a
 * second one when each has its first. The spec is that of the ring. -ENOTSUP where the layout has
 * no way to do so.
 */
int ring_spread(struct ring *ring, const struct ring_spec *spec, const uint32_t *zones,
		uint32_t zone_count) __attribute__((warn_unused_result));

/* The part of a key that is hashed: all of it, or what the tag encloses. */
struct span ring_hashed_part(const struct ring *ring, struct span key);

/*
 * Return the index of the first key that the ring's peer could not receive, or count. Only "balance
 * source" restricts keys, to IP addresses. ring_map accepts any key, so that shares can be sampled.
 */
size_t ring_count_valid_keys(const struct ring *ring, const struct span *keys, size_t count);

/* Whether keys fall into arcs of a circle; other layouts compute the nodes of each hash. */
bool ring_has_points(const struct ring *ring);

/*
 * The hash that places a key, in as many bits as the peer has, and the point that takes it (of
 * haproxy: the end of its arc, half-way to the next point); for explanations and tests.
 */
uint64_t ring_hash_key(const struct ring *ring, struct span key);
uint64_t ring_point_at(const struct ring *ring, uint64_t hash);

/* Whether each key has the same hash in both rings. */
bool ring_hash_alike(const struct ring *a, const struct ring *b);

/* Either of them in digits, as the peer writes it: the tokens of cassandra have a sign. */
size_t ring_put_hash(const struct ring *ring, uint64_t hash, char digits[static NUM_TEXT_BYTES]);

/*
 * Calls fn for each arc on which both rings keep their owner: `share` is its part of the circle.
 * -ENOTSUP (and no call) where shares cannot be had from points: one of the rings has none, or they
 * do not hash keys alike, or the hash does not fill the circle.
 */
typedef void ring_arc_fn(void *arg, uint32_t node_a, uint32_t node_b, double share);
int ring_compare(const struct ring *a, const struct ring *b, ring_arc_fn *fn, void *arg)
	__attribute__((warn_unused_result));

/*
 * The circle as arcs, in rising order: the last hash of arc i and the node that has it. There are
 * ring_arc_count(ring) of them, 0 where nodes have no points; hashes behind the last belong to the
 * first.
 */
size_t ring_arc_count(const struct ring *ring);
uint64_t ring_arc_end(const struct ring *ring, size_t i, uint32_t *node_out);

/* Points of one node, 0 for one too light to have any; 1 where no node has points. */
uint32_t ring_point_count(const struct ring *ring, uint32_t node);

/* The jump consistent hash of the paper: 0 to buckets - 1. */
uint32_t ring_jump(uint64_t hash, uint32_t buckets);

#endif
