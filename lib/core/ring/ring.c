/*
 * Builds a consistent-hashing ring from its specification, and maps keys to its nodes.
 *
 * Each layout (placement algorithm) works in one of two ways. Either it divides the circle of
 * hashes into arcs, whose nodes are looked up in a table (core/ring/circle), or it has a function
 * that computes the nodes for each hash.
 */
#include "core/ring/ring.h"

#include <errno.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/splitmix.h"
#include "codec/crc/crc.h"
#include "core/ring/circle.h"
#include "core/ring/graphite.h"
#include "core/ring/layout.h"
#include "core/ring/maglev.h"
#include "core/ring/partitions.h"
#include "core/ring/points.h"
#include "core/ring/pymemcache.h"
#include "core/ring/remainder.h"
#include "core/ring/spread.h"
#include "core/ring/straws.h"

#include "base/banned.h"

enum {
	BATCH = 256,
	DALLI_ATTEMPTS = 20,
	PARTITION_PAIRS_MAX = 1 << 20, /* for comparing Kafka rings exactly */
	SEARCHED_MAX = 4, /* beyond this many keys, building the tables is faster */
};

struct ring {
	enum ring_layout layout;
	enum ring_hash hash;
	unsigned hash_shift; /* 64 minus the width of the hash */
	bool is_avalanched;
	uint64_t seed;
	char tag_open, tag_close;
	struct balance balance;
	bool is_rehashing; /* dalli with replicas or a server down, which stays on the circle */
	uint32_t node_count, replicas;
	bool *takes_keys; /* per node: whether it is active */
	uint32_t *point_counts; /* per node */
	size_t points; /* total; 0 if the layout has no points */
	size_t searched; /* keys looked up before the tables were built */
	bool has_tables, is_spread;
	struct circle circle; /* empty if the layout does not use it */
	struct remainder remainder; /* see remainder_has_layout */
	struct pymemcache *pymemcache;
	struct straws *straws; /* rendezvous and tree */
	uint32_t *places; /* maglev and envoy-maglev; jump_fnv1a_ch: the node of each bucket */
};

uint32_t ring_jump(uint64_t hash, uint32_t buckets)
{
	int64_t bucket = -1, next = 0;

	assert(buckets > 0);
	while (next < (int64_t)buckets) {
		bucket = next;
		hash = hash * 2862933555777941757u + 1;
		next = (int64_t)((double)(bucket + 1) *
				 ((double)(1LL << 31) / (double)((hash >> 33) + 1)));
	}
	return (uint32_t)bucket;
}

/*
 * Find the nodes of a hash in the jump layouts. The hash is remixed repeatedly, and each result
 * that selects a new active node yields a replica. Appending a node changes a selection only to
 * that node.
 */
static void find_by_jump(const struct ring *ring, uint64_t hash, uint32_t *nodes)
{
	for (uint32_t found = 0; found < ring->replicas; hash = splitmix_of(hash)) {
		uint32_t bucket = ring_jump(hash, ring->node_count);
		uint32_t node = ring->places == NULL ? bucket : ring->places[bucket];

		if (ring->takes_keys[node] && !ring_is_among(nodes, found, node))
			nodes[found++] = node;
	}
}

/*
 * Find the nodes of a key as Dalli does when a server is down: by rehashing the key with the
 * attempt number as a prefix, instead of moving along the circle. After Dalli would give up, take
 * the nodes in order.
 */
static void find_by_rehash(const struct ring *ring, struct span key, uint32_t *nodes)
{
	const struct circle *c = &ring->circle;
	uint32_t found = 0, prefix_crc = 0; /* the first attempt has no prefix */

	for (uint32_t attempt = 0; found < ring->replicas; attempt++) {
		char digits[NUM_TEXT_BYTES];
		uint32_t node;

		if (attempt >= DALLI_ATTEMPTS) {
			node = attempt - DALLI_ATTEMPTS; /* 0, 1, 2 and so on */
		} else {
			node = c->owners[circle_find(c, (uint64_t)crc32_gzip(prefix_crc, key)
								<< 32)];
		}

		if (ring->takes_keys[node] && !ring_is_among(nodes, found, node))
			nodes[found++] = node;
		prefix_crc = crc32_gzip(0, span_of(digits, num_put(attempt, digits)));
	}
}

/* Return true if the layout may hash a key more than once. */
static bool needs_key_text(const struct ring *ring)
{
	return ring->layout == RING_LAYOUT_NGINX || ring->layout == RING_LAYOUT_NGINX_IP_HASH ||
	       ring->layout == RING_LAYOUT_PYMEMCACHE || ring->is_rehashing;
}

static void find_by_key(const struct ring *ring, struct span key, uint32_t *nodes)
{
	if (ring->layout == RING_LAYOUT_NGINX)
		remainder_nginx_nodes(&ring->remainder, key, ring->replicas, nodes);
	else if (ring->layout == RING_LAYOUT_NGINX_IP_HASH)
		remainder_ip_hash_nodes(&ring->remainder, key, ring->replicas, nodes);
	else if (ring->layout == RING_LAYOUT_PYMEMCACHE)
		(void)pymemcache_nodes(ring->pymemcache, key, ring->replicas, nodes);
	else
		find_by_rehash(ring, key, nodes);
}

/*
 * Compute the nodes of a hash, for layouts that do not use arcs. The layouts rendezvous and tree
 * have `straws`, and those that take the hash modulo a number have `remainder.ranges`.
 */
static void find_by_hash(const struct ring *ring, uint64_t hash, uint32_t *nodes)
{
	if (ring->layout == RING_LAYOUT_MULTI_PROBE)
		for (uint32_t found = 0; found < ring->replicas; found++)
			nodes[found] = circle_probe(&ring->circle, hash, nodes, found);
	else if (ring->straws != NULL)
		straws_nodes(ring->straws, hash, ring->replicas, nodes);
	else if (ring->remainder.ranges != NULL)
		remainder_nodes(&ring->remainder, hash >> ring->hash_shift, ring->replicas, nodes);
	else if (ring->layout == RING_LAYOUT_MAGLEV || ring->layout == RING_LAYOUT_ENVOY_MAGLEV)
		maglev_nodes(ring->places, ring->takes_keys, hash, ring->replicas, nodes);
	else
		find_by_jump(ring, hash, nodes);
}

/* Remove the points of inactive nodes, and return how many points remain. */
static size_t drop_idle(const struct ring *ring, struct point *points, size_t count)
{
	size_t kept = 0;

	for (size_t i = 0; i < count; i++)
		if (ring->takes_keys[points[i].node])
			points[kept++] = points[i];
	return kept;
}

/* Return true if a node loses all its points to another node with the same hashed text. */
static bool can_lose_all_points(enum ring_layout layout)
{
	return graphite_is_c_relay(layout) || layout == RING_LAYOUT_NGINX_CONSISTENT;
}

/* Count the nodes that take keys and keep at least one point after collisions are resolved. */
static uint32_t count_point_owners(const struct ring *ring, const struct ring_spec *spec)
{
	size_t count = ring->points;
	struct point *points = points_build(spec, ring->point_counts, &count);
	bool *is_counted = mem_zalloc(ring->node_count, sizeof(*is_counted));
	uint32_t owners = 0;

	for (size_t i = 0; i < count; i++) {
		uint32_t node = points[i].node;

		if (ring->takes_keys[node] && !is_counted[node])
			owners++;
		is_counted[node] = true;
	}
	mem_free(is_counted);
	mem_free(points);
	return owners;
}

/*
 * Check that the ring can give each key the requested number of distinct nodes. Return 0, or
 * -EBADMSG if too few nodes are active, or the layout or the size of the table does not allow it.
 */
static int check_replicas(const struct ring *ring, const struct ring_spec *spec, struct err *err)
{
	uint32_t replicas = ring->replicas, active_count = 0;
	bool needs_exact_count;

	for (uint32_t i = 0; i < ring->node_count; i++)
		active_count += ring->takes_keys[i] ? 1 : 0;
	/*
	 * In some layouts, an active node can lose all its points in collisions, and must then not
	 * be counted. Finding that out is slow, so do it only if it can change the result. It
	 * cannot if there are too few nodes anyway, or if all nodes are active and one replica
	 * suffices.
	 */
	needs_exact_count = replicas > 1 || active_count < ring->node_count;
	if (needs_exact_count && active_count >= replicas && can_lose_all_points(ring->layout))
		active_count = count_point_owners(ring, spec);
	if (ring_is_kafka(ring->layout) && replicas > 1)
		return err_set(err, -EBADMSG, "layout %s gives a key one partition, not %u",
			       ring_layout_names[ring->layout], replicas);
	if (active_count == 0)
		return err_set(err, -EBADMSG, "no node that is up has a point");
	if (active_count < replicas)
		return err_set(err, -EBADMSG,
			       "%u replicas requested, but only %u node%s receive%s keys", replicas,
			       active_count, num_plural(active_count),
			       active_count == 1 ? "s" : "");
	if (ring->points > LIMIT_RING_TABLE / replicas)
		return err_set(err, -EBADMSG, "%zu points with %u replicas are too many",
			       ring->points, replicas);
	if (ring->layout == RING_LAYOUT_REDIS && replicas > 1)
		return err_set(err, -EBADMSG, "layout redis gives a key one master, not %u nodes",
			       replicas);
	if (ring->layout == RING_LAYOUT_CARBON_JUMP && replicas > 1)
		return err_set(err, -EBADMSG, "layout jump_fnv1a_ch supports only one replica");
	return 0;
}

static void build_rehash_circle(struct ring *ring, const struct ring_spec *spec,
				const struct point *points, size_t count)
{
	bool *is_listed = mem_zalloc(spec->node_count, sizeof(*is_listed));

	for (uint32_t i = 0; i < spec->node_count; i++)
		is_listed[i] = ring->takes_keys[i] || spec->nodes[i].state == RING_STATE_DOWN;
	circle_init(&ring->circle, points, count, is_listed, 1);
	mem_free(is_listed);
}

static void build_circle(struct ring *ring, const struct ring_spec *spec)
{
	size_t count = ring->points;
	struct point *points = points_build(spec, ring->point_counts, &count);

	if (ring->is_rehashing)
		build_rehash_circle(ring, spec, points, count);
	else if (ring->layout == RING_LAYOUT_MULTI_PROBE)
		circle_init(&ring->circle, points, drop_idle(ring, points, count), ring->takes_keys,
			    1);
	else
		circle_init(&ring->circle, points, count, ring->takes_keys, ring->replicas);
	mem_free(points);
}

/* Build the layout's lookup tables. */
static void build_tables(struct ring *ring, const struct ring_spec *spec)
{
	ring->has_tables = true;
	/* Layout jump needs no table, and has no branch here. */
	if (ring->points > 0) /* any layout that places points on the circle */
		build_circle(ring, spec);
	else if (ring->layout == RING_LAYOUT_BALANCED)
		circle_init_equal(&ring->circle, PARTITION_BITS,
				  partitions_new(spec, ring->takes_keys, ring->replicas),
				  ring->replicas);
	else if (ring->layout == RING_LAYOUT_RENDEZVOUS || ring->layout == RING_LAYOUT_TREE)
		ring->straws = straws_new(spec, ring->takes_keys);
	else if (remainder_has_layout(ring->layout))
		remainder_init(&ring->remainder, spec);
	else if (ring->layout == RING_LAYOUT_PYMEMCACHE)
		ring->pymemcache = pymemcache_new(spec);
	else if (ring->layout == RING_LAYOUT_MAGLEV || ring->layout == RING_LAYOUT_ENVOY_MAGLEV)
		ring->places = maglev_new(spec, ring->takes_keys);
	else if (ring->layout == RING_LAYOUT_CARBON_JUMP)
		ring->places = points_node_order(spec); /* the node of each jump bucket */
}

int ring_begin(struct ring **out, const struct ring_spec *spec, uint32_t replicas, struct err *err)
{
	struct ring *ring = mem_zalloc(1, sizeof(*ring));
	int r = 0;

	assert(replicas >= 1);
	assert(replicas <= LIMIT_RING_REPLICAS);
	ring->layout = spec->layout;
	/* haproxy's "balance source" has a hash function of its own. */
	ring->hash = spec->balance.method == BALANCE_SOURCE ? RING_HASH_ADDRESS : spec->hash;
	ring->hash_shift = 64 - key_hash_bits(ring->hash);
	ring->balance = spec->balance;
	ring->is_avalanched = spec->is_avalanched;
	ring->seed = spec->seed;
	ring->tag_open = spec->tag_open;
	ring->tag_close = spec->tag_close;
	ring->node_count = spec->node_count;
	ring->replicas = replicas;
	ring->takes_keys = mem_zalloc(spec->node_count, sizeof(ring->takes_keys[0]));
	ring->point_counts = mem_zalloc(spec->node_count, sizeof(ring->point_counts[0]));
	if (layout_has_points(spec->layout)) {
		r = points_count(spec, ring->point_counts, &ring->points, err);
	} else {
		/* Count one nominal point for a nonzero weight, which an active node needs. */
		for (uint32_t i = 0; i < spec->node_count; i++)
			ring->point_counts[i] = spec->nodes[i].weight > 0 ? 1 : 0;
	}
	for (uint32_t i = 0; i < spec->node_count; i++)
		ring->takes_keys[i] =
			spec->nodes[i].state == RING_STATE_UP && ring->point_counts[i] > 0;
	/*
	 * Dalli finds a key's next server by rehashing the key, not by following the circle. That
	 * is needed for replicas, and whenever a server is down.
	 */
	for (uint32_t i = 0; i < spec->node_count && spec->layout == RING_LAYOUT_DALLI; i++)
		ring->is_rehashing = ring->is_rehashing || replicas > 1 ||
				     spec->nodes[i].state == RING_STATE_DOWN;
	if (r == 0)
		r = remainder_check(spec, err);
	if (r == 0)
		r = check_replicas(ring, spec, err);
	if (r < 0) {
		ring_free(ring);
		return r;
	}
	*out = ring;
	return 0;
}

int ring_new(struct ring **out, const struct ring_spec *spec, uint32_t replicas, struct err *err)
{
	int r = ring_begin(out, spec, replicas, err);

	if (r == 0)
		build_tables(*out, spec);
	return r;
}

int ring_spread(struct ring *ring, const struct ring_spec *spec, const uint32_t *zones,
		uint32_t zone_count)
{
	struct circle *c = &ring->circle; /* c->owners has c->width nodes for each arc */
	struct spread_zones all = { .of = zones,
				    .node_count = ring->node_count,
				    .zone_count = zone_count };

	if (ring->layout == RING_LAYOUT_TREE)
		return 0; /* this layout always spreads replicas */
	if (ring->layout == RING_LAYOUT_RENDEZVOUS) {
		straws_spread(ring->straws, zones, ring->node_count);
	} else if (ring->layout == RING_LAYOUT_BALANCED) {
		mem_free(c->owners);
		c->owners = partitions_spread(spec, ring->takes_keys, ring->replicas, zones);
	} else if (ring_has_points(ring)) {
		spread_replicas(c->owners, c->count, c->width, &all);
		/* The last arc wraps around to the first point. */
		memcpy(&c->owners[c->count * c->width], c->owners, c->width * sizeof(c->owners[0]));
	} else {
		return -ENOTSUP;
	}
	ring->is_spread = true;
	return 0;
}

uint32_t ring_replicas(const struct ring *ring)
{
	return ring->replicas;
}

bool ring_is_spread(const struct ring *ring)
{
	return ring->replicas > 1 && (ring->is_spread || ring->layout == RING_LAYOUT_TREE);
}

bool ring_tree_must_have_survivor(const struct ring *ring, const bool *has_failed)
{
	assert(ring->layout == RING_LAYOUT_TREE);
	return straws_must_have_survivor(ring->straws, has_failed, ring->replicas);
}

bool ring_has_failover_order(const struct ring *ring)
{
	enum ring_layout layout = ring->layout;
	bool is_rearranged = ring_is_twemproxy(layout) || ring_is_haproxy(layout) ||
			     graphite_is_c_relay(layout) || layout == RING_LAYOUT_LIBMEMCACHED ||
			     layout == RING_LAYOUT_LIBMEMCACHED_SPY ||
			     layout == RING_LAYOUT_ENVOY || layout == RING_LAYOUT_ENVOY_MAGLEV ||
			     layout == RING_LAYOUT_MODULO;

	return ring->replicas == 1 || !(is_rearranged || ring_is_spread(ring));
}

void ring_free(struct ring *ring)
{
	if (ring == NULL)
		return;
	circle_release(&ring->circle);
	remainder_release(&ring->remainder);
	pymemcache_free(ring->pymemcache);
	straws_free(ring->straws);
	mem_free(ring->places);
	mem_free(ring->takes_keys);
	mem_free(ring->point_counts);
	mem_free(ring);
}

bool ring_has_points(const struct ring *ring)
{
	return ring->circle.owners != NULL && ring->layout != RING_LAYOUT_MULTI_PROBE &&
	       !ring->is_rehashing;
}

uint32_t ring_point_count(const struct ring *ring, uint32_t node)
{
	assert(node < ring->node_count);
	return ring->point_counts[node];
}

/* The tag applies only if both of its characters are present and enclose nonempty text. */
struct span ring_hashed_part(const struct ring *ring, struct span key)
{
	struct span inside;
	size_t open_index, inside_len;

	if (ring->balance.method == BALANCE_URI)
		key = balance_uri_part(&ring->balance, key);
	open_index = span_find(key, ring->tag_open);
	inside = span_from(key, open_index + 1);
	inside_len = span_find(inside, ring->tag_close);
	if (ring->tag_open == '\0' || open_index >= key.len)
		return key; /* no tag is configured, or none starts in the key */
	if (inside_len == 0 || inside_len >= inside.len)
		return key; /* the tag is empty, or is not closed */
	return span_of(inside.data, inside_len);
}

size_t ring_count_valid_keys(const struct ring *ring, const struct span *keys, size_t count)
{
	bool needs_address = ring->hash == RING_HASH_ADDRESS || ring->hash == RING_HASH_IP_HASH;
	uint8_t bytes[16];

	for (size_t i = 0; needs_address && i < count; i++)
		if (balance_parse_address(keys[i], bytes) == 0)
			return i;
	return count;
}

bool ring_predicts_empty_key(const struct ring *ring)
{
	return ring->layout != RING_LAYOUT_LIBRDKAFKA && ring->layout != RING_LAYOUT_NGINX &&
	       ring->layout != RING_LAYOUT_NGINX_CONSISTENT;
}

/*
 * Return the hashed parts of the keys, either stored in parts or, if whole keys are hashed, as keys
 * itself.
 */
static const struct span *hashed_parts(const struct ring *ring, const struct span *keys,
				       size_t count, struct span *parts)
{
	if (ring->tag_open == '\0' && ring->balance.method != BALANCE_URI)
		return keys;
	for (size_t i = 0; i < count; i++)
		parts[i] = ring_hashed_part(ring, keys[i]);
	return parts;
}

/* Hash a batch. The results are left-aligned in 64 bits, whatever the hash's width. */
static void hash_parts(const struct ring *ring, const struct span *parts, size_t count,
		       uint64_t *hashes)
{
	assert(count <= BATCH);
	key_hash_batch(ring->hash, ring->seed, parts, count, hashes);
	if (ring->is_avalanched)
		for (size_t i = 0; i < count; i++)
			hashes[i] = (uint64_t)key_hash_avalanche((uint32_t)(hashes[i] >> 32)) << 32;
}

uint64_t ring_hash_key(const struct ring *ring, struct span key)
{
	struct span part;
	uint64_t hash;
	uint32_t node;

	if (ring->layout == RING_LAYOUT_PYMEMCACHE)
		return pymemcache_nodes(ring->pymemcache, ring_hashed_part(ring, key), 1, &node);
	hash_parts(ring, hashed_parts(ring, &key, 1, &part), 1, &hash);
	return hash >> (64 - key_hash_bits(ring->hash));
}

uint64_t ring_point_at(const struct ring *ring, uint64_t hash)
{
	unsigned shift = 64 - key_hash_bits(ring->hash);
	const struct circle *c = &ring->circle;
	size_t arc;

	assert(ring_has_points(ring));
	arc = circle_find(c, hash << shift);
	/* The hashes above the last point belong to the first, unless all arcs are equal. */
	return circle_end(c, arc == c->count && c->ends != NULL ? 0 : arc) >> shift;
}

size_t ring_put_hash(const struct ring *ring, uint64_t hash, char digits[static NUM_TEXT_BYTES])
{
	uint64_t middle = (uint64_t)1 << 63;

	if (ring->hash != RING_HASH_TOKEN)
		return num_put(hash, digits);
	if (hash >= middle)
		return num_put(hash - middle, digits);
	digits[0] = '-';
	return 1 + num_put(middle - hash, digits + 1);
}

size_t ring_arc_count(const struct ring *ring)
{
	if (!ring_has_points(ring))
		return 0;
	/*
	 * count excludes the arc at the top of the circle. With points, that is a part of the first
	 * arc. If all arcs are equal (ends is NULL), it is an arc of its own.
	 */
	return ring->circle.count + (ring->circle.ends == NULL);
}

uint64_t ring_arc_end(const struct ring *ring, size_t i, uint32_t *node_out)
{
	const struct circle *c = &ring->circle;

	assert(i < ring_arc_count(ring));
	*node_out = c->owners[i * c->width];
	return circle_end(c, i) >> (64 - key_hash_bits(ring->hash));
}

bool ring_hash_alike(const struct ring *a, const struct ring *b)
{
	return a->hash == b->hash && a->seed == b->seed && a->is_avalanched == b->is_avalanched &&
	       a->tag_open == b->tag_open && a->tag_close == b->tag_close &&
	       balance_equal(&a->balance, &b->balance);
}

static bool hashes_whole_key(const struct ring *ring)
{
	const struct balance whole_uri = { .method = BALANCE_URI, .is_whole = true };

	if (ring->tag_open != '\0')
		return false;
	return ring->balance.method == BALANCE_KEY || balance_equal(&ring->balance, &whole_uri);
}

const char *ring_estimate_problem(const struct ring *ring)
{
	if (!key_hash_mixes_well(ring->hash, ring->seed, ring->is_avalanched))
		return "the hash function may spread similar keys unevenly";
	if (!hashes_whole_key(ring))
		return "only a part of each key is hashed";
	return NULL;
}

/*
 * Compare two partition counts. The pairs of remainders repeat after the least common multiple of
 * the counts, and each pair in that period is equally likely.
 */
static int compare_partitions(uint64_t count_a, uint64_t count_b, ring_arc_fn *fn, void *arg)
{
	uint64_t period = count_a;

	while (period % count_b != 0)
		period += count_a;
	if (period > PARTITION_PAIRS_MAX)
		return -ENOTSUP;
	for (uint64_t i = 0; i < period; i++) {
		uint32_t in_a = (uint32_t)(i % count_a), in_b = (uint32_t)(i % count_b);

		fn(arg, &in_a, &in_b, 1 / (double)period);
	}
	return 0;
}

/*
 * Walk both circles in parallel. Arc lengths are measured in the hash's own width, which may be
 * less than 64 bits.
 */
int ring_compare(const struct ring *a, const struct ring *b, ring_arc_fn *fn, void *arg)
{
	const struct circle *circle_a = &a->circle, *circle_b = &b->circle;
	unsigned shift = 64 - key_hash_bits(a->hash);
	double circle_size = (double)(UINT64_MAX >> shift) + 1;
	uint64_t start = 0; /* all lower hashes have been compared */
	size_t arc_a = 0, arc_b = 0;

	if (ring_is_kafka(a->layout) && a->layout == b->layout && ring_hash_alike(a, b))
		return compare_partitions(a->node_count, b->node_count, fn, arg);
	if (!ring_has_points(a) || !ring_has_points(b) || !ring_hash_alike(a, b))
		return -ENOTSUP;
	if (a->hash == RING_HASH_CRC32_MIDDLE)
		return -ENOTSUP; /* twemproxy's crc32 covers only part of the circle */
	while (arc_a <= circle_a->count && arc_b <= circle_b->count) {
		uint64_t end_a = circle_end(circle_a, arc_a) >> shift;
		uint64_t end_b = circle_end(circle_b, arc_b) >> shift;
		uint64_t end = end_a < end_b ? end_a : end_b;

		/* Report the hashes from start to end. Equal points leave an empty arc. */
		if (end >= start)
			fn(arg, &circle_a->owners[arc_a * circle_a->width],
			   &circle_b->owners[arc_b * circle_b->width],
			   ((double)(end - start) + 1) / circle_size);
		if (end == UINT64_MAX >> shift)
			break; /* the end of the circle */
		if (end >= start)
			start = end + 1;
		if (end_a == end)
			arc_a++;
		if (end_b == end)
			arc_b++;
	}
	return 0;
}

/* Look up at most BATCH keys as ring_map does, by the fastest method that the layout allows. */
static void map_batch(const struct ring *ring, const struct span *keys, size_t count,
		      uint32_t *nodes)
{
	struct span part_storage[BATCH];
	const struct span *parts = hashed_parts(ring, keys, count, part_storage);
	const struct circle *c = &ring->circle;
	uint32_t replicas = ring->replicas;
	uint64_t hashes[BATCH];

	/* Some layouts may hash a key several times, so one hash per key is not enough. */
	if (needs_key_text(ring)) {
		for (size_t i = 0; i < count; i++)
			find_by_key(ring, parts[i], &nodes[i * replicas]);
		return;
	}
	hash_parts(ring, parts, count, hashes);
	if (!ring_has_points(ring)) {
		/* The layout has no table of arcs, and computes the nodes from the hash. */
		for (size_t i = 0; i < count; i++)
			find_by_hash(ring, hashes[i], &nodes[i * replicas]);
	} else if (replicas == 1 && c->ends != NULL) {
		/* The arcs differ in length, so c->ends lists them. Look up all owners at once. */
		circle_owners(c, hashes, count, nodes);
	} else if (replicas == 1) {
		/* All arcs are equally long, as in layout balanced. */
		for (size_t i = 0; i < count; i++)
			nodes[i] = c->owners[circle_find(c, hashes[i])];
	} else {
		/* Copy the owner and the replicas of each key's arc. */
		for (size_t i = 0; i < count; i++)
			memcpy(&nodes[i * replicas],
			       &c->owners[circle_find(c, hashes[i]) * replicas],
			       replicas * sizeof(*nodes));
	}
}

void ring_map(const struct ring *ring, const struct span *keys, size_t count, uint32_t *nodes)
{
	assert(ring->has_tables);
	while (count > 0) {
		size_t part = count < BATCH ? count : BATCH;

		map_batch(ring, keys, part, nodes);
		keys += part;
		nodes += part * ring->replicas;
		count -= part;
	}
}

/* Find the nodes of one key without building the lookup tables. */
static void search(const struct ring *ring, const struct ring_spec *spec, struct span key,
		   uint32_t *nodes)
{
	uint64_t hash = ring_hash_key(ring, key);

	if (ring->layout == RING_LAYOUT_RING)
		points_search(spec, ring->point_counts, ring->takes_keys, hash, ring->replicas,
			      nodes);
	else
		partitions_search(spec, ring->takes_keys, ring->replicas,
				  (uint32_t)(hash >> (64 - PARTITION_BITS)), nodes);
}

void ring_map_some(struct ring *ring, const struct ring_spec *spec, const struct span *keys,
		   size_t count, uint32_t *nodes)
{
	bool can_search = ring->layout == RING_LAYOUT_RING || ring->layout == RING_LAYOUT_BALANCED;

	/*
	 * Two layouts can search for a key without tables, which is faster only for the first
	 * SEARCHED_MAX keys. ring->searched counts the keys that were looked up in that way.
	 */
	if (ring->has_tables || !can_search || count > SEARCHED_MAX - ring->searched) {
		if (!ring->has_tables)
			build_tables(ring, spec);
		ring_map(ring, keys, count, nodes);
		return;
	}
	for (size_t i = 0; i < count; i++)
		search(ring, spec, keys[i], &nodes[i * ring->replicas]);
	ring->searched += count;
}
