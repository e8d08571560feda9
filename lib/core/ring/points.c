/*
 * Counts, generates, sorts and searches the points of a hash ring, which are the positions that the
 * nodes occupy on the circle of hashes.
 *
 * Two nodes can have a point at the same position. The radix sort is stable, so the order in which
 * the nodes' points are generated breaks such a tie. The general-purpose layouts generate them in
 * order of node name (label). Most layouts that reproduce another program use the order of the
 * configuration, as those programs do because glibc's qsort is a stable merge sort.
 */
#include "core/ring/points.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/limit.h"
#include "base/mem.h"
#include "core/ring/graphite.h"
#include "core/ring/peer_points.h"
#include "core/ring/repeats.h"

#include "base/banned.h"

enum {
	LABEL_ROOM = 288, /* a multiple of 32, so that few texts span two cache lines */
	POINTS_BATCH = 10, /* points hashed together, whose numbers differ only in the last digit */
	DIGIT_BITS = 10
};

static_assert(LABEL_ROOM >= LIMIT_NAME_BYTES + 1 + sizeof(uint64_t), "a name, NUL, and a number");
static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "the first digit is the lowest byte");

/* Return true for the general-purpose layouts that have points. */
static bool has_general_purpose_points(const struct ring_spec *spec)
{
	return spec->layout == RING_LAYOUT_RING || spec->layout == RING_LAYOUT_MULTI_PROBE;
}

/* Report too many points at the line of the heaviest node, which is the most likely cause. */
static int refuse_count(const struct ring_spec *spec, struct err *err)
{
	const struct ring_node *n = &spec->nodes[0];

	for (uint32_t i = 1; i < spec->node_count; i++)
		if (spec->nodes[i].weight > n->weight)
			n = &spec->nodes[i];
	err_set(err, -EBADMSG, "weights and vnodes produce more than %d points", LIMIT_RING_POINTS);
	return n->line > 0 ? err_wrap(err, -EBADMSG, "line %u", n->line) : -EBADMSG;
}

/*
 * Store each node's number of points in counts, and the sum in *total_out. Return 0, or -EBADMSG if
 * there are no points or too many.
 */
static int count_points(const struct ring_spec *spec, uint32_t *counts, size_t *total_out,
			struct err *err)
{
	struct peer_sums sums = peer_sums(spec);
	uint64_t total = spec->token_count;

	/* In layout cassandra, the tokens are the points. Other layouts have no tokens. */
	for (size_t i = 0; i < spec->token_count; i++)
		counts[spec->tokens[i].node]++;
	/* Without tokens, the number of points follows from the weight. */
	for (uint32_t i = 0; i < spec->node_count && spec->tokens == NULL; i++) {
		uint64_t count = spec->nodes[i].weight; /* as in layout multi-probe */

		if (!has_general_purpose_points(spec))
			count = peer_points_count(spec, i, &sums); /* as another program does */
		else if (spec->layout == RING_LAYOUT_RING)
			count *= spec->vnodes;
		total += count;
		if (total > LIMIT_RING_POINTS)
			return refuse_count(spec, err);
		counts[i] = (uint32_t)count;
	}
	if (total == 0)
		return err_set(err, -EBADMSG, "no node has a point");
	*total_out = total;
	return 0;
}

/*
 * Return true if points are generated per entry rather than per node. In nginx-consistent, the
 * points of a repeated address are those of its heaviest entry, and so of the merged node.
 */
static bool has_entry_points(const struct ring_spec *spec)
{
	return spec->entries != NULL && spec->layout != RING_LAYOUT_NGINX_CONSISTENT;
}

int points_count(const struct ring_spec *spec, uint32_t *counts, size_t *total_out, struct err *err)
{
	struct ring_spec lines;
	uint32_t *line_counts;
	int r;

	if (!has_entry_points(spec))
		return count_points(spec, counts, total_out, err);
	/*
	 * An address occurs on several lines of the ring file. Count the points of each line as if
	 * it were a separate server, and add them to the node that has its address.
	 */
	lines = repeats_expand(spec);
	line_counts = mem_zalloc(lines.node_count, sizeof(*line_counts));
	r = count_points(&lines, line_counts, total_out, err);
	for (uint32_t i = 0; i < lines.node_count; i++)
		counts[lines.nodes[i].node] += line_counts[i];
	mem_free(line_counts);
	mem_free(lines.nodes);
	return r;
}

/* The hash inputs for a batch of a node's points: label, NUL and the point number in decimal. */
struct point_texts {
	const struct ring_spec *spec;
	size_t prefix_len; /* length of the label including the NUL */
	char texts[POINTS_BATCH][LABEL_ROOM];
};

static void texts_begin(struct point_texts *t, const struct ring_spec *spec, uint32_t node)
{
	const char *label = spec->nodes[node].label;

	t->spec = spec;
	t->prefix_len = strlen(label) + 1;
	for (uint32_t i = 0; i < POINTS_BATCH; i++)
		memcpy(t->texts[i], label, t->prefix_len);
}

/*
 * Hash the next batch of a node's `count` points, starting at number `first`, and return the size
 * of the batch. A point is the hash of the node's label and the point's number in decimal. t->texts
 * already holds the label once for each point of a batch. `first` must be a multiple of
 * POINTS_BATCH, so the numbers of a batch differ only in their last digit.
 *
 * A number has at most eight digits, given LIMIT_RING_POINTS, and is stored as one word. Storing it
 * byte by byte would cause a store-forwarding stall when the hash reads it.
 */
static uint32_t hash_points(struct point_texts *t, uint32_t first, uint32_t count, uint64_t *points)
{
	uint32_t size = count - first < POINTS_BATCH ? count - first : POINTS_BATCH;
	struct span keys[POINTS_BATCH];
	uint64_t text = '0'; /* POINTS_BATCH is 10, so `first` ends in 0 */
	size_t digits = 1;

	/* Build the decimal text of `first`, with its leading digit in the lowest byte. */
	for (uint32_t leading = first / POINTS_BATCH; leading > 0; leading /= 10, digits++)
		text = text << 8 | ('0' + leading % 10);
	for (uint32_t i = 0; i < POINTS_BATCH; i++) {
		memcpy(t->texts[i] + t->prefix_len, &text, sizeof(text)); /* after the label */
		text += (uint64_t)1 << 8 * (digits - 1); /* increment the last digit */
	}
	for (uint32_t i = 0; i < size; i++)
		keys[i] = span_of(t->texts[i], t->prefix_len + digits);
	key_hash_batch(t->spec->hash, t->spec->seed, keys, size, points);
	return size;
}

static struct point *add_ring_points(struct point *p, const struct ring_spec *spec, uint32_t node,
				     uint32_t count)
{
	struct point_texts texts;
	uint64_t points[POINTS_BATCH];

	texts_begin(&texts, spec, node);
	for (uint32_t done = 0, size; done < count; done += size) {
		size = hash_points(&texts, done, count, points);
		for (uint32_t i = 0; i < size; i++)
			*p++ = (struct point){ .at = points[i], .node = node };
	}
	return p;
}

/*
 * Run one stable radix sort pass on the DIGIT_BITS bits at shift. Return the array that holds the
 * result, either from or to.
 */
static struct point *sort_by_digit(struct point *from, struct point *to, size_t count,
				   unsigned shift)
{
	const uint64_t mask = (1 << DIGIT_BITS) - 1;
	size_t starts[(1 << DIGIT_BITS) + 1] = { 0 };

	/* Count the points with digit d in starts[d + 1]. */
	for (size_t i = 0; i < count; i++)
		starts[(from[i].at >> shift & mask) + 1]++;
	if (starts[(from[0].at >> shift & mask) + 1] == count)
		return from; /* all points have the same digit */
	/* Sum the counts, so that starts[d] is the index for the first point with digit d. */
	for (uint64_t d = 0; d < mask; d++)
		starts[d + 1] += starts[d];
	for (size_t i = 0; i < count; i++)
		to[starts[from[i].at >> shift & mask]++] = from[i];
	return to;
}

/*
 * Run a stable insertion sort on nearly sorted points. Give up and return false if it needs too
 * many moves.
 */
static bool insert_points(struct point *points, size_t count)
{
	size_t moves_left = 4 * count;

	for (size_t i = 1; i < count; i++) {
		struct point point = points[i];
		size_t to = i;

		for (; to > 0 && points[to - 1].at > point.at && moves_left > 0; to--, moves_left--)
			points[to] = points[to - 1];
		points[to] = point;
	}
	return moves_left > 0;
}

/*
 * Sort points stably, taking ownership of the array and returning the sorted one. For hashed
 * points, two radix passes on the high bits and an insertion sort suffice. Clustered points, such
 * as some tokens, get a full radix sort.
 */
static struct point *sort_points(struct point *points, size_t count)
{
	struct point *other = mem_alloc_table(count, sizeof(*other)), *at = points;
	unsigned shift = 64 - 2 * DIGIT_BITS;

	for (; shift < 64; shift += DIGIT_BITS)
		at = sort_by_digit(at, at == points ? other : points, count, shift);
	if (!insert_points(at, count))
		for (shift = 0; shift < 64; shift += DIGIT_BITS)
			at = sort_by_digit(at, at == points ? other : points, count, shift);
	mem_free(at == points ? other : points);
	return at;
}

/* Order twemproxy's servers as it does: by the length of their names, and then by the bytes. */
static int compare_server_names(const struct ring_spec *spec, uint32_t a, uint32_t b)
{
	char name_a[PEER_NAME_BYTES], name_b[PEER_NAME_BYTES];
	size_t size_a = peer_memcached_name(name_a, spec, a);
	size_t size_b = peer_memcached_name(name_b, spec, b);

	if (size_a != size_b)
		return size_a < size_b ? -1 : 1;
	return memcmp(name_a, name_b, size_a);
}

/*
 * Compare two node indexes, for qsort_r, in the order in which the layout of the spec `arg`
 * arranges its nodes. Ties, and all nodes of the other layouts, keep the order of the ring file.
 */
static int compare_nodes(const void *left, const void *right, void *arg)
{
	const struct ring_spec *spec = arg;
	uint32_t a = *(const uint32_t *)left, b = *(const uint32_t *)right;
	int order = 0;

	if (has_general_purpose_points(spec) || spec->layout == RING_LAYOUT_BALANCED)
		order = strcmp(spec->nodes[a].label, spec->nodes[b].label);
	else if (graphite_is_c_relay(spec->layout) || spec->layout == RING_LAYOUT_CARBON_JUMP)
		order = graphite_compare_nodes(spec, a, b);
	else if (spec->layout == RING_LAYOUT_TWEMPROXY_MODULA)
		order = compare_server_names(spec, a, b);
	return order != 0 ? order : (a > b) - (a < b);
}

uint32_t *points_node_order(const struct ring_spec *spec)
{
	uint32_t *order = mem_resize(NULL, spec->node_count, sizeof(*order));

	for (uint32_t i = 0; i < spec->node_count; i++)
		order[i] = i;
	qsort_r(order, spec->node_count, sizeof(*order), compare_nodes, (void *)(uintptr_t)spec);
	return order;
}

static struct point *add_points(struct point *p, const struct ring_spec *spec,
				const uint32_t *counts)
{
	uint32_t *order = points_node_order(spec);

	for (uint32_t i = 0; i < spec->node_count; i++) {
		uint32_t node = order[i];

		p = has_general_purpose_points(spec) ? add_ring_points(p, spec, node, counts[node])
						     : peer_points_add(p, spec, node, counts[node]);
	}
	mem_free(order);
	return p;
}

/* Generate the points of each entry, and assign them to the entry's node. */
static struct point *add_entry_points(struct point *p, const struct ring_spec *spec)
{
	struct ring_spec lines = repeats_expand(spec);
	struct peer_sums sums = peer_sums(&lines);

	for (uint32_t i = 0; i < lines.node_count; i++) {
		uint32_t count = (uint32_t)peer_points_count(&lines, i, &sums);

		for (const struct point *end = peer_points_add(p, &lines, i, count); p < end; p++)
			p->node = lines.nodes[i].node;
	}
	mem_free(lines.nodes);
	return p;
}

struct point *points_sorted(const struct ring_spec *spec, const uint32_t *counts, size_t total)
{
	struct point *points = mem_alloc_table(total, sizeof(*points)), *end;

	if (spec->tokens != NULL) {
		/* In layout cassandra, the tokens are the points. */
		memcpy(points, spec->tokens, total * sizeof(*points));
		end = points + total;
	} else if (has_entry_points(spec)) {
		/* An address occurs on several lines, each of which has its own points. */
		end = add_entry_points(points, spec);
	} else {
		end = add_points(points, spec, counts);
	}
	assert(end == points + total);
	/* carbon-relay resolves collisions in creation order, so do that before sorting. */
	if (graphite_is_carbon_relay(spec->layout))
		graphite_displace_points(points, total);
	return sort_points(points, total);
}

struct point *points_build(const struct ring_spec *spec, const uint32_t *counts, size_t *total)
{
	struct point *points = points_sorted(spec, counts, *total);

	*total = peer_points_finish(spec, points, *total);
	return points;
}

/* Return the distance from hash forward to the node's nearest point. */
static uint64_t distance_to(const struct ring_spec *spec, uint32_t node, uint32_t count,
			    uint64_t hash)
{
	uint64_t points[POINTS_BATCH], least = UINT64_MAX;
	struct point_texts texts;

	texts_begin(&texts, spec, node);
	for (uint32_t done = 0, size; done < count; done += size) {
		size = hash_points(&texts, done, count, points);
		for (uint32_t i = 0; i < size; i++)
			least = points[i] - hash < least ? points[i] - hash : least;
	}
	return least;
}

void points_search(const struct ring_spec *spec, const uint32_t *counts, const bool *takes_keys,
		   uint64_t hash, uint32_t replicas, uint32_t *nodes)
{
	uint64_t distances[LIMIT_RING_REPLICAS]; /* of nodes[0..found), nearest first */
	uint32_t found = 0;

	for (uint32_t i = 0; i < spec->node_count; i++) {
		uint64_t distance;
		uint32_t rank = found;

		if (!takes_keys[i])
			continue;
		distance = distance_to(spec, i, counts[i], hash);
		/* Find the node's rank among the nearest so far. The lower label wins a tie. */
		while (rank > 0 &&
		       (distances[rank - 1] > distance ||
			(distances[rank - 1] == distance &&
			 strcmp(spec->nodes[nodes[rank - 1]].label, spec->nodes[i].label) > 0)))
			rank--;
		if (rank == replicas)
			continue; /* enough other nodes are nearer */
		/* Insert the node. If the list is full, its last node drops out. */
		if (found < replicas)
			found++;
		for (uint32_t last = found - 1; last > rank; last--) {
			distances[last] = distances[last - 1];
			nodes[last] = nodes[last - 1];
		}
		distances[rank] = distance;
		nodes[rank] = i;
	}
	assert(found == replicas);
}
