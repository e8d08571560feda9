/*
 * Computes the points (positions on the hash ring) of each server exactly as other programs do:
 * memcached clients, proxies, and clusters such as Redis.
 *
 * Calculations use float wherever the original program does. Fusing those operations or raising
 * their precision would move keys, which is why the Makefile sets -ffp-contract=off.
 */
#include "core/ring/peer_points.h"

#include <math.h>
#include <string.h>

#include "base/assert.h"
#include "base/num.h"
#include "codec/crc/crc.h"
#include "codec/hash/md5.h"
#include "codec/hash/sha1.h"
#include "core/ring/graphite.h"
#include "core/ring/slots.h"

#include "base/banned.h"

enum {
	POINTS_PER_MD5 = 4,
	KETAMA_POINTS = 160,
	UNWEIGHTED_POINTS = 100,
	HAPROXY_POINTS_PER_WEIGHT = 16,
	HASH_RING_POINTS_PER_MD5 = 3,
	HAPROXY_ID_STEP = 4096,
	ENVOY_RING_MIN = 1024,
	ENVOY_RING_MAX = 8 << 20,
	TEXT_ROOM = PEER_NAME_BYTES + 24
};

/* Return false for a node that the peer leaves out when it builds its ring. */
static bool is_on_peer_ring(const struct ring_spec *spec, uint32_t node)
{
	enum ring_layout layout = spec->layout;
	bool omits_nodes_not_up =
		layout == RING_LAYOUT_TWEMPROXY || layout == RING_LAYOUT_LIBMEMCACHED ||
		layout == RING_LAYOUT_LIBMEMCACHED_SPY || layout == RING_LAYOUT_HAPROXY ||
		layout == RING_LAYOUT_ENVOY || graphite_is_c_relay(layout);

	return spec->nodes[node].state == RING_STATE_UP || !omits_nodes_not_up;
}

/* Total the nodes and weights of the peer's ring, and find its smallest nonzero weight. */
struct peer_sums peer_sums(const struct ring_spec *spec)
{
	struct peer_sums sums = { .weight_min = UINT64_MAX };

	for (uint32_t i = 0; i < spec->node_count; i++) {
		uint32_t weight = spec->nodes[i].weight;

		if (!is_on_peer_ring(spec, i))
			continue; /* the node is not up, and this peer omits such nodes */
		sums.nodes++;
		sums.weights += weight;
		if (weight > 0 && weight < sums.weight_min)
			sums.weight_min = weight;
	}
	return sums;
}

/*
 * Count points as libketama does: floorf(pct * 40.0 * (float)count), where the constant 40.0 makes
 * the product a double.
 */
static uint64_t ketama_count(uint32_t weight, const struct peer_sums *sums)
{
	float share = (float)weight / (float)sums->weights;
	float hashes = floorf((float)((double)share * 40.0 * (double)(float)sums->nodes));

	return (uint64_t)hashes * POINTS_PER_MD5;
}

/*
 * Count points as libmemcached and twemproxy do: with a float product, plus an epsilon before
 * rounding down.
 */
static uint64_t memcached_count(uint32_t weight, const struct peer_sums *sums)
{
	float share = (float)weight / (float)sums->weights;
	float hashes = share * (float)KETAMA_POINTS / 4 * (float)sums->nodes;

	return (uint64_t)floorf((float)((double)hashes + 0.0000000001)) * POINTS_PER_MD5;
}

/*
 * Count points as Envoy does: from a running sum of shares, so rounding errors do not accumulate.
 */
static uint64_t envoy_count(uint32_t weight, struct peer_sums *sums)
{
	double least = (double)sums->weight_min / (double)sums->weights;
	double size = ceil(least * ENVOY_RING_MIN) / least;
	uint64_t before = sums->envoy_made;

	if (size > ENVOY_RING_MAX)
		size = ENVOY_RING_MAX;
	sums->envoy_target += size * ((double)weight / (double)sums->weights);
	while ((double)sums->envoy_made < sums->envoy_target)
		sums->envoy_made++;
	return sums->envoy_made - before;
}

/* Return a node's share, in integer arithmetic, of an average of `points` per node. */
static uint64_t share_of(uint32_t weight, const struct peer_sums *sums, uint32_t points)
{
	return (uint64_t)points * sums->nodes * weight / sums->weights;
}

static uint64_t slot_count(const struct ring_spec *spec, uint32_t node)
{
	uint64_t count = 0;

	for (uint32_t i = 0; i < RING_SLOTS; i++)
		count += spec->slots[i] == (int32_t)node;
	return count;
}

uint64_t peer_points_count(const struct ring_spec *spec, uint32_t node, struct peer_sums *sums)
{
	uint32_t weight = spec->nodes[node].weight;
	enum ring_layout layout = spec->layout;

	if (weight == 0 || !is_on_peer_ring(spec, node))
		return 0;
	if (layout == RING_LAYOUT_KETAMA)
		return ketama_count(weight, sums);
	if (layout == RING_LAYOUT_LIBMEMCACHED || layout == RING_LAYOUT_LIBMEMCACHED_SPY ||
	    layout == RING_LAYOUT_TWEMPROXY)
		return memcached_count(weight, sums);
	if (layout == RING_LAYOUT_NGINX_CONSISTENT)
		return (uint64_t)weight * KETAMA_POINTS;
	if (layout == RING_LAYOUT_HAPROXY)
		return (uint64_t)weight * HAPROXY_POINTS_PER_WEIGHT;
	if (layout == RING_LAYOUT_ENVOY)
		return envoy_count(weight, sums);
	if (layout == RING_LAYOUT_REDIS)
		return slot_count(spec, node);
	/* hash_ring shares out 40 digests per node, and derives three points from each. */
	if (layout == RING_LAYOUT_HASH_RING)
		return share_of(weight, sums, KETAMA_POINTS / POINTS_PER_MD5) *
		       HASH_RING_POINTS_PER_MD5;
	if (layout == RING_LAYOUT_DALLI)
		return share_of(weight, sums, KETAMA_POINTS);
	assert(layout == RING_LAYOUT_LIBMEMCACHED_EQUAL || graphite_is_carbon_relay(layout) ||
	       graphite_is_c_relay(layout));
	return UNWEIGHTED_POINTS;
}

size_t peer_memcached_name(char *text, const struct ring_spec *spec, uint32_t node)
{
	const struct ring_node *n = &spec->nodes[node];
	struct span name = span_str(n->label), default_port = SPAN_LITERAL(":11211");
	bool has_port = span_find(name, ':') < name.len;
	size_t size = 0;

	if (spec->layout == RING_LAYOUT_LIBMEMCACHED_SPY) {
		/* This layout uses the form "/HOST:PORT", even for the default port. */
		text[size++] = '/';
	} else if (spec->layout != RING_LAYOUT_KETAMA) {
		/* All but libketama omit the default port. An explicit name= is used as it is. */
		if (span_ends(name, default_port) && !n->has_name)
			name.len -= default_port.len;
	}
	memcpy(text + size, name.data, name.len);
	size += name.len;
	if (spec->layout == RING_LAYOUT_LIBMEMCACHED_SPY && !has_port) {
		memcpy(text + size, default_port.data, default_port.len);
		size += default_port.len;
	}
	if (ring_is_twemproxy(spec->layout) && !n->has_name && name.data[0] == '/')
		text[size++] = ':'; /* a Unix socket has an empty port */
	return size;
}

/*
 * Store the points that the hash of one text yields, and return their number. A 32-bit point
 * occupies the high half of its 64 bits.
 */
static unsigned hash_text(const struct ring_spec *spec, struct span text,
			  uint64_t points[static POINTS_PER_MD5])
{
	uint32_t sha1_words[5];
	struct md5 hash;

	/* These peers hash the text with the same function as a key, without a seed. */
	if (spec->layout == RING_LAYOUT_ENVOY || spec->layout == RING_LAYOUT_LIBMEMCACHED_EQUAL) {
		key_hash_batch(spec->hash, 0, &text, 1, points);
		return 1;
	}
	if (spec->layout == RING_LAYOUT_DALLI) {
		sha1(text, sha1_words);
		points[0] = (uint64_t)sha1_words[0] << 32;
		return 1;
	}
	/* As in ketama, each 32-bit word of the MD5 is a point. hash_ring ignores the last. */
	hash = md5(text);
	for (unsigned i = 0; i < POINTS_PER_MD5; i++)
		points[i] = (uint64_t)hash.words[i] << 32;
	return spec->layout == RING_LAYOUT_HASH_RING ? HASH_RING_POINTS_PER_MD5 : POINTS_PER_MD5;
}

/* Return the character that the peer puts between a server's name and a point's number. */
static char number_separator(enum ring_layout layout)
{
	if (layout == RING_LAYOUT_ENVOY)
		return '_';
	if (layout == RING_LAYOUT_DALLI)
		return ':';
	return '-';
}

/*
 * Write count points for a node to p, by hashing the texts "NAME-0", "NAME-1" and so on, and return
 * a pointer past the last point. NAME is the address, or for a memcached client its name for the
 * server. The separator depends on the peer.
 */
static struct point *add_numbered(struct point *p, const struct ring_spec *spec, uint32_t node,
				  uint32_t count)
{
	enum ring_layout layout = spec->layout;
	const struct point *end = p + count;
	size_t prefix_len = strlen(spec->nodes[node].address);
	char text[TEXT_ROOM];

	if (layout == RING_LAYOUT_ENVOY || layout == RING_LAYOUT_HASH_RING ||
	    layout == RING_LAYOUT_DALLI)
		memcpy(text, spec->nodes[node].address, prefix_len);
	else
		prefix_len = peer_memcached_name(text, spec, node);
	text[prefix_len++] = number_separator(layout);
	for (uint32_t number = 0; p < end; number++) {
		uint64_t points[POINTS_PER_MD5];
		size_t digits = num_put(number, text + prefix_len);
		unsigned made = hash_text(spec, span_of(text, prefix_len + digits), points);

		for (unsigned i = 0; i < made; i++)
			*p++ = (struct point){ .at = points[i], .node = node };
	}
	return p;
}

/*
 * Generate nginx's points. Each is the CRC-32 of the host, a NUL, the port and the previous point
 * (little-endian, initially 0).
 */
static struct point *add_nginx(struct point *p, const struct ring_spec *spec, uint32_t node,
			       uint32_t count)
{
	struct span host = span_str(spec->nodes[node].address), port = span_of("", 0);
	size_t port_start = host.len;
	uint32_t address_crc, previous = 0;

	/* Split the address. Trailing digits after a colon are the port; a socket has none. */
	while (port_start > 0 && host.data[port_start - 1] >= '0' &&
	       host.data[port_start - 1] <= '9')
		port_start--;
	if (span_starts(host, SPAN_LITERAL("unix:"))) {
		host = span_from(host, sizeof("unix:") - 1);
	} else if (port_start > 0 && host.data[port_start - 1] == ':') {
		port = span_from(host, port_start);
		host.len = port_start - 1;
	}
	address_crc = crc32_gzip(crc32_gzip(crc32_gzip(0, host), SPAN_LITERAL("\0")), port);
	for (uint32_t i = 0; i < count; i++) {
		unsigned char bytes[4] = { (unsigned char)previous, (unsigned char)(previous >> 8),
					   (unsigned char)(previous >> 16),
					   (unsigned char)(previous >> 24) };

		previous = crc32_gzip(address_crc, span_of(bytes, sizeof(bytes)));
		*p++ = (struct point){ .at = (uint64_t)previous << 32, .node = node };
	}
	return p;
}

static struct point *add_haproxy(struct point *p, const struct ring_spec *spec, uint32_t node,
				 uint32_t count)
{
	uint32_t id = spec->nodes[node].id;
	uint32_t first = spec->is_haproxy_3 ? key_hash_avalanche(id) : id * HAPROXY_ID_STEP;

	for (uint32_t i = 0; i < count; i++)
		*p++ = (struct point){ .at = (uint64_t)key_hash_avalanche(first + i) << 32,
				       .node = node };
	return p;
}

static struct point *add_redis(struct point *p, const struct ring_spec *spec, uint32_t node)
{
	for (uint32_t i = 0; i < RING_SLOTS; i++)
		if (spec->slots[i] == (int32_t)node)
			*p++ = (struct point){ .at = (uint64_t)i << 50, .node = node };
	return p;
}

struct point *peer_points_add(struct point *p, const struct ring_spec *spec, uint32_t node,
			      uint32_t count)
{
	if (spec->layout == RING_LAYOUT_NGINX_CONSISTENT)
		return add_nginx(p, spec, node, count);
	if (spec->layout == RING_LAYOUT_HAPROXY)
		return add_haproxy(p, spec, node, count);
	if (spec->layout == RING_LAYOUT_REDIS)
		return add_redis(p, spec, node);
	if (graphite_is_carbon_relay(spec->layout) || graphite_is_c_relay(spec->layout))
		return graphite_add_points(p, spec, node, count);
	return add_numbered(p, spec, node, count);
}

/*
 * Move each point halfway to the next, because haproxy assigns a hash to the nearest point, and a
 * tie to the earlier one. Only the last point can wrap around.
 */
static void move_half_way(struct point *points, size_t count)
{
	uint32_t first = (uint32_t)(points[0].at >> 32);
	struct point last;

	for (size_t i = 0; i < count; i++) {
		uint32_t at = (uint32_t)(points[i].at >> 32);
		uint32_t next = i + 1 < count ? (uint32_t)(points[i + 1].at >> 32) : first;

		points[i].at = (uint64_t)(at + (next - at) / 2) << 32;
	}
	/* If the last point has wrapped around past 0, move it to the front to keep the order. */
	last = points[count - 1];
	if (count > 1 && last.at < points[count - 2].at) {
		memmove(points + 1, points, (count - 1) * sizeof(*points));
		points[0] = last;
	}
}

/* Decrement every point. Points at 0 wrap around to the end of the circle. */
static void move_down(struct point *points, size_t count)
{
	for (size_t i = 0; i < count; i++)
		points[i].at--;
	for (size_t i = 0; i < count && points[0].at == UINT64_MAX; i++) {
		struct point first = points[0];

		memmove(points, points + 1, (count - 1) * sizeof(*points));
		points[count - 1] = first;
	}
}

/*
 * Assign each point to the previous point's node. Dalli uses the last point at or below a hash, so
 * a node's arc ends at the point after its own.
 */
static void shift_to_next_point(struct point *points, size_t count)
{
	uint32_t last = points[count - 1].node;

	for (size_t i = 0; i < count; i++) {
		uint32_t node = points[i].node;

		points[i].node = last;
		last = node;
	}
}

size_t peer_points_finish(const struct ring_spec *spec, struct point *points, size_t count)
{
	size_t kept = 1;

	if (spec->layout == RING_LAYOUT_HAPROXY)
		move_half_way(points, count);
	if (spec->layout == RING_LAYOUT_DALLI)
		shift_to_next_point(points, count);
	/* In both layouts, an arc ends just before a point rather than at it. */
	if (spec->layout == RING_LAYOUT_DALLI || spec->layout == RING_LAYOUT_HASH_RING)
		move_down(points, count);
	if (spec->layout != RING_LAYOUT_NGINX_CONSISTENT && !graphite_is_c_relay(spec->layout))
		return count;
	/* For nginx and carbon-c-relay, drop each point that equals the one before it. */
	for (size_t i = 1; i < count; i++)
		if (points[i].at != points[kept - 1].at)
			points[kept++] = points[i];
	return kept;
}
