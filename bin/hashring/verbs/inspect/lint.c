/*
 * `hashring lint` warns about ring settings that are valid but likely to cause problems, and gives
 * advice with each warning.
 *
 * The second argument of warn is the short name of the finding, and the third is the node that it
 * concerns, or NULL.
 */
#include <string.h>

#include "base/buf.h"
#include "base/limit.h"
#include "base/mem.h"
#include "cli/row.h"
#include "core/ring/address.h"
#include "core/ring/ring.h"
#include "bin/hashring/placement/attainable.h"
#include "bin/hashring/placement/shares.h"
#include "bin/hashring/placement/zones.h"
#include "bin/hashring/verbs/ring_load.h"
#include "bin/hashring/verbs/verbs.h"

#include "base/banned.h"

struct lint_config {
	struct ring_choice ring;
	struct replica_choice replicas;
	int is_json;
};

struct lint {
	const struct lint_config *config;
	const struct loaded_ring *loaded;
	struct out *out;
	unsigned count;
	bool has_skewed_replicas; /* replicas are placed among nodes or zones of unequal weight */
};

enum {
	GRPC_POINTS_MAX = 4096,
	KETAMA_HASHES = 40, /* per node of average weight; each hash yields four points */
	LARGE_WEIGHT = 100
};

#define FORCED_LOAD_MAX 1.05 /* a higher load is reported if no placement can avoid it */
#define ROUNDING 1e-9 /* tolerance for sums of shares */

/* Print a finding. name is its keyword, and node is NULL if it concerns the whole ring. */
static void warn(struct lint *l, const char *name, const char *node, const char *text)
{
	struct row row;

	l->count++;
	row_open(&row, l->out, l->config->is_json ? ROW_JSON : ROW_TSV);
	row_text(&row, "trap", span_str(name));
	if (node != NULL)
		row_text(&row, "node", span_str(node));
	else
		row_nothing(&row, "node");
	row_text(&row, "text", span_str(text));
	row_close(&row);
}

static bool has_equal_weights(const struct ring_spec *spec)
{
	for (uint32_t i = 1; i < spec->node_count; i++)
		if (spec->nodes[i].weight != spec->nodes[0].weight)
			return false;
	return true;
}

/* Return true if every node has memcached's port, or a weight large enough to be a memory size. */
static bool has_memcached_servers(const struct ring_spec *spec)
{
	for (uint32_t i = 0; i < spec->node_count; i++)
		if (spec->nodes[i].weight < LARGE_WEIGHT &&
		    !span_ends(span_str(spec->nodes[i].address), SPAN_LITERAL(":11211")))
			return false;
	return true;
}

/* Return true for hashes in which a key's last character affects only the low bits. */
static bool leaves_suffixes_together(enum ring_hash hash)
{
	return hash == RING_HASH_CRC16 || hash == RING_HASH_WT6 || hash == RING_HASH_FNV1_32 ||
	       hash == RING_HASH_FNV1_64 || hash == RING_HASH_FNV1A_64 || hash == RING_HASH_SDBM ||
	       hash == RING_HASH_DJB2;
}

/* Return the points per node in a ring of count nodes that all have the first node's weight. */
static uint32_t points_of_equals(const struct ring_spec *spec, uint32_t count)
{
	struct ring_spec equals = *spec;
	struct ring *ring = NULL;
	uint32_t points;

	equals.nodes = mem_zalloc(count, sizeof(equals.nodes[0]));
	equals.node_count = count;
	for (uint32_t i = 0; i < count; i++)
		equals.nodes[i].weight = spec->nodes[0].weight;
	points = ring_begin(&ring, &equals, 1, NULL) == 0 ? ring_point_count(ring, 0) : 0;
	ring_free(ring);
	mem_free(equals.nodes);
	return points;
}

/* Count the nodes among which the layout divides its points, and sum their weights. */
static uint32_t count_nodes(const struct ring_spec *spec, uint64_t *weights_out)
{
	uint32_t count = 0;

	*weights_out = 0;
	for (uint32_t i = 0; i < spec->node_count; i++)
		if (spec->layout != RING_LAYOUT_TWEMPROXY ||
		    spec->nodes[i].state == RING_STATE_UP) {
			*weights_out += spec->nodes[i].weight;
			count++;
		}
	return count;
}

/*
 * Check the layouts that divide a total number of points among the nodes by weight. They recompute
 * every node's number after each change, which can move keys between unchanged nodes.
 */
static void check_counts(struct lint *lint)
{
	const struct ring_spec lines = ring_spec_lines(&lint->loaded->spec), *s = &lines;
	bool uses_floats = s->layout == RING_LAYOUT_KETAMA ||
			   s->layout == RING_LAYOUT_LIBMEMCACHED ||
			   s->layout == RING_LAYOUT_TWEMPROXY;
	uint64_t weight_sum;
	uint32_t count = count_nodes(s, &weight_sum), points_per_node;
	bool divides_points = uses_floats || s->layout == RING_LAYOUT_ENVOY ||
			      s->layout == RING_LAYOUT_HASH_RING || s->layout == RING_LAYOUT_DALLI;

	if (!divides_points)
		return;
	/*
	 * points_of_equals(s, n) is the number of points per node among n equal nodes. Even with
	 * equal weights, it may change if one node is added or removed.
	 */
	points_per_node = points_of_equals(s, count);
	if (!has_equal_weights(s))
		warn(lint, "weights", NULL,
		     "with unequal weights, any change in this layout also moves keys between "
		     "unchanged nodes; see hashring plan");
	else if ((count > 1 && points_of_equals(s, count + 1) != points_per_node) ||
		 (count > 2 && points_of_equals(s, count - 1) != points_per_node))
		warn(lint, "rounding", NULL,
		     "adding or removing one node changes every node's number of points, which "
		     "moves keys between unchanged nodes; see hashring plan");
	/* The last check needs the points of each line, but the ring counts them per address. */
	if (lint->loaded->spec.entries != NULL)
		return; /* an address is on several lines */
	/* Compare each node's points with the exact result, at four points per hash. */
	for (uint32_t i = 0; uses_floats && i < s->node_count; i++)
		if (s->nodes[i].state == RING_STATE_UP &&
		    ring_point_count(lint->loaded->ring, i) !=
			    (uint64_t)KETAMA_HASHES * count * s->nodes[i].weight / weight_sum * 4) {
			warn(lint, "float", s->nodes[i].address,
			     "floating-point rounding changes its number of points, so clients "
			     "that compute exactly place some keys differently; use one kind "
			     "of client");
			break;
		}
}

/* Return true if nodes that are not up have more than half of the total weight. */
static bool is_mostly_down(const struct ring_spec *spec)
{
	struct ring_spec lines = ring_spec_lines(spec);
	uint64_t all = 0, up = 0;

	for (uint32_t i = 0; i < lines.node_count; i++) {
		all += lines.nodes[i].weight;
		up += shares_weight(&lines, i);
	}
	return 2 * up < all;
}

#define ALL_KEYS_MOVE "nearly all keys move whenever a node is added or removed; "

/* Return the finding for a layout that uses a remainder instead of consistent hashing, or NULL. */
static const char *remainder_finding(enum ring_layout layout)
{
	if (layout == RING_LAYOUT_MODULO || layout == RING_LAYOUT_NGINX)
		return ALL_KEYS_MOVE "nginx has 'hash KEY consistent'";
	if (layout == RING_LAYOUT_NGINX_IP_HASH)
		return ALL_KEYS_MOVE "mark a server down instead of removing it, or use 'hash "
				     "$remote_addr consistent'";
	if (layout == RING_LAYOUT_HAPROXY_MAP)
		return ALL_KEYS_MOVE "use 'hash-type consistent'";
	if (layout == RING_LAYOUT_TWEMPROXY_MODULA)
		return ALL_KEYS_MOVE "use 'distribution: ketama'";
	return NULL;
}

/* Report the pitfalls of the ring's layout and hash function. */
static void check_layout(struct lint *l)
{
	const struct ring_spec *s = &l->loaded->spec;
	const char *remainder = remainder_finding(s->layout);

	if (remainder != NULL)
		warn(l, "remainder", NULL, remainder);
	/* The input is a server list rather than a ring file, and -l was not specified. */
	if (s->is_bare && l->config->ring.layout < 0 && has_memcached_servers(s))
		warn(l, "ketama", NULL,
		     "this looks like a memcached server list, but memcached clients do not "
		     "use layout ring; select their layout, such as -l ketama");
	if (s->layout == RING_LAYOUT_JUMP)
		warn(l, "order", NULL,
		     "nodes can be added and removed only at the end of the list; use "
		     "state=down for any other node");
	if (s->layout == RING_LAYOUT_CARBON_JUMP)
		warn(l, "order", NULL,
		     "nodes with name= come first, sorted by it, then the others in the order of "
		     "the file; only the last node can be added or removed without moving other "
		     "keys");
	if (ring_is_nginx(s->layout) && is_mostly_down(s))
		warn(l, "tries", NULL,
		     "most of the weight is down, and after 20 tries nginx falls back to round "
		     "robin; remove the servers that are down");
	if (s->layout == RING_LAYOUT_DALLI && is_mostly_down(s))
		warn(l, "tries", NULL,
		     "most of the weight is down, and dalli fails a request after 20 tries; remove "
		     "the servers that are down");
	/* haproxy's hash "none" uses the number at the start of the key. */
	if (s->hash == RING_HASH_NUMBER)
		warn(l, "none", NULL,
		     s->is_avalanched || s->layout == RING_LAYOUT_HAPROXY_MAP
			     ? "keys that do not begin with a number all share a node; use sdbm"
			     : "small numbers, and keys that do not begin with a number, all "
			       "share a node; use sdbm with avalanche");
	if (s->layout == RING_LAYOUT_TWEMPROXY && s->hash == RING_HASH_CRC32_MIDDLE)
		warn(l, "crc32", NULL,
		     "this hash uses only 15 of 32 bits, so one node gets nearly all keys; use "
		     "crc32a");
	/* On a circle, hashes that differ only in their low bits fall on the same arc. */
	if (remainder == NULL && !s->is_avalanched && leaves_suffixes_together(s->hash))
		warn(l, "suffixes", NULL,
		     s->layout == RING_LAYOUT_HAPROXY
			     ? "keys that differ only in their last character mostly share a node; "
			       "add avalanche to hash-type"
			     : "keys that differ only in their last character mostly share a node; "
			       "md5 and murmur spread them");
}

/* Check for settings under which clients of the same pool may disagree. */
static void check_clients(struct lint *l)
{
	const struct ring_spec *s = &l->loaded->spec;
	bool depends_on_signed_char =
		s->hash == RING_HASH_FNV1_32 || s->hash == RING_HASH_FNV1_64 ||
		s->hash == RING_HASH_FNV1A_32 || s->hash == RING_HASH_FNV1A_64 ||
		s->hash == RING_HASH_ONE_AT_A_TIME || s->hash == RING_HASH_HSIEH;

	if (ring_is_twemproxy(s->layout) && depends_on_signed_char)
		warn(l, "signed", NULL,
		     "twemproxy on ARM places keys with non-ASCII bytes differently; md5 and "
		     "murmur are portable");
	if (s->layout == RING_LAYOUT_ENVOY && ring_arc_count(l->loaded->ring) > GRPC_POINTS_MAX)
		warn(l, "grpc", NULL,
		     "the ring exceeds the 4096 points that gRPC clients create, so they place "
		     "keys differently");
	if (s->layout == RING_LAYOUT_LIBMEMCACHED_SPY)
		warn(l, "slash", NULL,
		     "libmemcached prefixes each address with /, but spymemcached does not: "
		     "Java clients use layout ketama, and hash a name as name/10.0.0.1:11211");
	for (uint32_t i = 0; s->layout == RING_LAYOUT_TWEMPROXY && i < s->node_count; i++)
		if (s->nodes[i].weight != 1 && s->nodes[i].has_name) {
			warn(l, "named", s->nodes[i].address,
			     "twemproxy applies the weight of a named server too, contrary to "
			     "its documentation");
			break;
		}
}

/*
 * Return true if carbon_ch gives both nodes the same points. It hashes the host and instance, but
 * not the port.
 */
static bool is_same_instance(const struct ring_spec *spec, uint32_t one, uint32_t other)
{
	const struct ring_node *a = &spec->nodes[one], *b = &spec->nodes[other];
	size_t host = strcspn(a->address, ":");

	return spec->layout == RING_LAYOUT_CARBON && host == strcspn(b->address, ":") &&
	       memcmp(a->address, b->address, host) == 0 && a->has_name == b->has_name &&
	       (!a->has_name || strcmp(a->label, b->label) == 0);
}

static bool repeats_instance(const struct ring_spec *spec, uint32_t node)
{
	for (uint32_t i = 0; spec->layout == RING_LAYOUT_CARBON && i < node; i++)
		if (is_same_instance(spec, i, node))
			return true;
	return false;
}

/* Check for points shared by two nodes, which occur with hashes of 32 bits or fewer. */
static void check_points(struct lint *l)
{
	const struct ring_spec *s = &l->loaded->spec;
	uint64_t previous_end = 0, point_total = 0;
	uint32_t previous_node = 0, node;

	if (s->layout == RING_LAYOUT_RING || s->layout == RING_LAYOUT_HAPROXY)
		return; /* these layouts do not depend on line order */
	for (size_t i = 0; i < ring_arc_count(l->loaded->ring); i++) {
		uint64_t end = ring_arc_end(l->loaded->ring, i, &node);

		/*
		 * Two arcs with the same end mean that their nodes share a point. Nodes with the
		 * same Graphite instance share all points, which check_node reports.
		 */
		if (i > 0 && end == previous_end && node != previous_node &&
		    !is_same_instance(s, node, previous_node)) {
			warn(l, "collision", s->nodes[node].address,
			     "it shares a point with another node, and line order decides "
			     "which gets the keys; use the same order everywhere");
			return;
		}
		previous_end = end;
		previous_node = node;
	}
	/* nginx keeps only one of equal points, so there a collision shows as a missing arc. */
	for (uint32_t i = 0; i < s->node_count; i++)
		point_total += ring_point_count(l->loaded->ring, i);
	if (s->layout == RING_LAYOUT_NGINX_CONSISTENT &&
	    point_total > ring_arc_count(l->loaded->ring))
		warn(l, "collision", NULL,
		     "two nodes share a point, and line order decides which gets the keys; use "
		     "the same order everywhere");
}

/* Report a node whose address is a host name, in the layouts where resolving it matters. */
static void check_name(struct lint *l, const struct ring_node *n)
{
	enum ring_layout layout = l->loaded->spec.layout;

	if (!ring_is_host_name(span_str(n->address)))
		return;
	if (layout == RING_LAYOUT_NGINX_CONSISTENT)
		warn(l, "name", n->address,
		     "if this name has several addresses, nginx distributes its keys among "
		     "them by round robin; list the addresses instead");
	if (layout == RING_LAYOUT_NGINX || layout == RING_LAYOUT_NGINX_IP_HASH)
		warn(l, "name", n->address,
		     "if this name has several addresses, nginx makes a server of each, and "
		     "places keys differently from this ring; list the addresses instead");
	if (layout == RING_LAYOUT_ENVOY || layout == RING_LAYOUT_ENVOY_MAGLEV)
		warn(l, "name", n->address,
		     "envoy hashes the resolved address of this name, unless "
		     "use_hostname_for_hashing is set");
}

/* Return the finding for a node with too many keys, with the remedy that suits the layout. */
static const char *busy_finding(enum ring_layout layout)
{
	if (shares_can_have_more_points(layout))
		return "it has over 1.25 times its fair share of keys; run hashring tune";
	if (layout == RING_LAYOUT_CASSANDRA)
		return "it has over 1.25 times its fair share of keys; more tokens per "
		       "node (num_tokens) distribute them more evenly";
	return "it has over 1.25 times its fair share of keys; layout balanced is more even";
}

/* Report the pitfalls of one node. load is its actual share divided by its fair share. */
static void check_node(struct lint *l, uint32_t node, double load)
{
	const struct ring_spec *s = &l->loaded->spec;
	const struct ring_node *n = &s->nodes[node];
	struct err err;

	if (ring_address_check(s->layout, span_str(n->address), &err) < 0)
		warn(l, "address", n->address, err.text);
	check_name(l, n);
	if (n->has_raised_weight && n->state == RING_STATE_UP)
		warn(l, "zero", n->address,
		     "libmemcached treats weight 0 as 1, so it receives keys; remove it instead");
	if (s->layout == RING_LAYOUT_HAPROXY && !n->has_own_id)
		warn(l, "id", n->address,
		     "haproxy numbers this server by its position, so removing an earlier "
		     "server moves its keys; give it an id");
	if (s->layout == RING_LAYOUT_KETAMA &&
	    span_ends(span_str(n->address), SPAN_LITERAL(":11211")))
		warn(l, "port", n->address,
		     "libmemcached leaves this port out of the hash; its clients need the layout "
		     "libmemcached");
	if (s->layout == RING_LAYOUT_DALLI &&
	    span_find(span_str(n->address), ':') == strlen(n->address))
		warn(l, "port", n->address,
		     "dalli hashes each server with its port, also the default one: add :11211");
	if (s->layout == RING_LAYOUT_REDIS && ring_point_count(l->loaded->ring, node) == 0)
		warn(l, "slots", n->address, "this master has no slots and so no keys");
	else if (repeats_instance(s, node))
		warn(l, "instance", n->address,
		     "carbon_ch does not hash the port, so an earlier node of this host takes its "
		     "keys; give each its instance as name=");
	else if (n->weight > 0 && n->state == RING_STATE_UP && load <= 0)
		warn(l, "light", n->address,
		     "its weight is too small relative to the others, so it gets no keys");
	if (load > SHARES_BUSY_LOAD && l->has_skewed_replicas)
		warn(l, "busy", n->address,
		     "it has over 1.25 times its fair share of replicas, which favor light nodes "
		     "and zones; make the weights more equal");
	else if (load > SHARES_BUSY_LOAD)
		warn(l, "busy", n->address, busy_finding(s->layout));
}

static void check_zones(struct lint *l)
{
	const struct ring_spec *s = &l->loaded->spec;
	uint32_t zoned_count = 0;

	for (uint32_t i = 0; i < s->node_count; i++)
		zoned_count += s->nodes[i].zone != NULL;
	for (uint32_t i = 0; zoned_count > 0 && i < s->node_count; i++)
		if (s->nodes[i].zone == NULL)
			warn(l, "zone", s->nodes[i].address, "it has no zone, but other nodes do");
}

/* Report if fewer zones receive keys than there are replicas to spread. */
static void check_zone_count(struct lint *l, const struct zones *zones)
{
	uint32_t replicas = ring_replicas(l->loaded->ring), count = 0;
	bool *is_counted = mem_zalloc((size_t)zones->count + 1, sizeof(*is_counted));
	struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);

	for (uint32_t i = 0; i < zones->node_count; i++)
		if (zones->of[i] != ZONES_NONE && loaded_ring_is_active(l->loaded, i)) {
			count += is_counted[zones->of[i]] ? 0 : 1;
			is_counted[zones->of[i]] = true;
		}
	if (count > 0 && count < replicas) {
		buf_addf(&text,
			 "only %u zone%s keys, so the %u replicas of a key cannot all be in "
			 "different zones; restore or add a zone",
			 count, count == 1 ? " receives" : "s receive", replicas);
		warn(l, "shared", NULL, buf_span(&text).data);
	}
	buf_release(&text);
	mem_free(is_counted);
}

/*
 * Report the zones that hold more than their fair share even in the best placement, and return true
 * if there are any. wanted and attainable are each node's fair and best attainable share.
 */
static bool check_forced_zones(struct lint *l, const struct zones *zones, const double *wanted,
			       const double *attainable)
{
	double *fair = zones_sum(zones, wanted), *forced = zones_sum(zones, attainable);
	unsigned findings_before = l->count;

	for (uint32_t i = 0; i < zones->count; i++) {
		struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);

		if (shares_load(forced[i], fair[i]) <= FORCED_LOAD_MAX)
			continue;
		buf_addf(&text,
			 "zone %s has %.1f %% of the weight, but even the best placement gives it "
			 "%.1f %% of the replicas, %.2f times its fair share; give the zones equal "
			 "weights",
			 zones_name(zones, i), fair[i] * 100, forced[i] * 100, forced[i] / fair[i]);
		warn(l, "forced", NULL, buf_span(&text).data);
		buf_release(&text);
	}
	mem_free(fair);
	mem_free(forced);
	return l->count > findings_before;
}

/* Report the nodes whose weight is worth more than every key, and return true if there are any. */
static bool check_heavy_nodes(struct lint *l, const double *wanted)
{
	const struct ring_spec *s = &l->loaded->spec;
	unsigned before = l->count;

	for (uint32_t i = 0; i < s->node_count; i++)
		if (wanted[i] * ring_replicas(l->loaded->ring) > FORCED_LOAD_MAX)
			warn(l, "heavy", s->nodes[i].address,
			     "its weight calls for more than one replica of every key, so other "
			     "nodes must hold the excess; split it or add nodes");
	return l->count > before;
}

/* Return true if the nonzero shares are not all the same. */
static bool has_unequal_shares(const double *shares, uint32_t count)
{
	double least = 1, most = 0;

	for (uint32_t i = 0; i < count; i++) {
		least = shares[i] > 0 && shares[i] < least ? shares[i] : least;
		most = shares[i] > most ? shares[i] : most;
	}
	return most - least > ROUNDING;
}

/*
 * Check whether replicas are spread across zones, and whether the weights can be honored with
 * replicas. wanted has each node's fair share. If some nodes must hold more than that, raise their
 * shares to the attainable ones, so that the same cause is not reported again for every node.
 */
static void check_replicas(struct lint *l, double *wanted)
{
	uint32_t count = l->loaded->spec.node_count;
	bool is_spread = ring_is_spread(l->loaded->ring);
	bool can_spread = ring_has_points(l->loaded->ring) ||
			  l->loaded->spec.layout == RING_LAYOUT_RENDEZVOUS;
	double *attainable = attainable_shares(l->loaded), *zone_shares;
	struct zones zones;
	bool is_unattainable;

	zones_init(&zones, &l->loaded->spec);
	zone_shares = zones_sum(&zones, wanted);
	/* Replicas favor light nodes and zones. check_node uses this to explain a busy node. */
	l->has_skewed_replicas = has_unequal_shares(wanted, count) ||
				 (is_spread && has_unequal_shares(zone_shares, zones.count));
	if (!is_spread && zones.count > 1 && l->loaded->spread != RING_SPREAD_NONE)
		warn(l, "spread", NULL,
		     can_spread ? "the nodes have zones, but the replicas of a key may share one; "
				  "use --spread zone"
				: "the nodes have zones, but the replicas of a key may share one; "
				  "use a layout that supports --spread, such as balanced");
	if (is_spread)
		check_zone_count(l, &zones);
	/* Look for heavy nodes only if no zone explains the excess. */
	is_unattainable = is_spread && check_forced_zones(l, &zones, wanted, attainable);
	if (!is_unattainable)
		is_unattainable = check_heavy_nodes(l, wanted);
	if (is_unattainable)
		for (uint32_t i = 0; i < count; i++)
			wanted[i] = attainable[i] > wanted[i] ? attainable[i] : wanted[i];
	zones_release(&zones);
	mem_free(zone_shares);
	mem_free(attainable);
}

/* Run `hashring lint`. Return EXIT_NO if there are any findings. */
static enum exit_code lint_run(const void *config, struct opt_operands operands, struct out *out)
{
	const struct lint_config *c = config;
	const bool reads_keys = false;
	struct loaded_ring loaded;
	enum exit_code code =
		loaded_ring_open_replicated(&loaded, &c->ring, reads_keys, &c->replicas);
	struct lint l = { .config = c, .loaded = &loaded, .out = out };
	double *fair_shares, *shares;

	(void)operands;
	if (code != EXIT_YES)
		return code;
	fair_shares = shares_wanted(&loaded.spec);
	shares = mem_zalloc(loaded.spec.node_count, sizeof(*shares));
	(void)shares_measure(loaded.ring, loaded.spec.node_count, shares);
	shares_warn_if_unreliable(loaded.ring);
	check_counts(&l);
	check_layout(&l);
	check_clients(&l);
	check_points(&l);
	if (ring_replicas(loaded.ring) > 1)
		check_replicas(&l, fair_shares);
	for (uint32_t i = 0; i < loaded.spec.node_count; i++)
		check_node(&l, i, shares_load(shares[i], fair_shares[i]));
	check_zones(&l);
	mem_free(fair_shares);
	mem_free(shares);
	loaded_ring_release(&loaded);
	return l.count > 0 ? EXIT_NO : EXIT_YES;
}

static struct lint_config lint_config = { .ring = { .layout = -1 },
					  .replicas = { .spread = -1, .may_lack_spread = true } };

static const struct opt lint_options[] = {
	RING_OPTIONS(lint_config),
	REPLICA_OPTIONS(lint_config),
	OPT_FLAG("json", 0, lint_config, is_json, "print JSON objects"),
	{ .name = NULL },
};

const struct opt_verb lint_verb = {
	.name = "lint",
	.summary = "Check a ring for common pitfalls and suggest remedies.",
	.operands = "",
	.instead = "the ring comes from --ring or -N",
	.options = lint_options,
	.config = &lint_config,
	.run = lint_run,
	.example = "hashring lint --nodes a,b,c\n",
};
