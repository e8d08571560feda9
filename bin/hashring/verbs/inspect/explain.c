/*
 * `hashring explain` shows how the ring selects the node for a key, and which nodes would take over
 * the key if that node failed.
 */
#include <string.h>

#include "base/buf.h"
#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "cli/row.h"
#include "core/ring/ring.h"
#include "core/ring/shifted.h"
#include "bin/hashring/keys/keys.h"
#include "bin/hashring/verbs/ring_load.h"
#include "bin/hashring/verbs/verbs.h"

#include "base/banned.h"

struct explain_config {
	struct ring_choice ring;
	struct replica_choice replicas;
	int is_json;
};

/* The ring, and what all keys share. */
struct explainer {
	struct loaded_ring loaded;
	struct ring *pairs; /* lists a key's owner and its successor, or is NULL */
	struct ring *order; /* lists as many candidates as possible, or is NULL without --spread */
	struct point *shifted; /* see shifted_points */
	size_t shifted_count;
};

/*
 * Find the node that owns key while `node` is down. This builds a new ring if the layout then
 * rearranges the other nodes. Return false if no node takes over.
 */
static bool find_next(struct explainer *e, struct span key, uint32_t node, uint32_t *next_out)
{
	struct ring_spec *spec = &e->loaded.spec;
	enum ring_state was = spec->nodes[node].state;
	uint32_t pair[2];
	struct ring *ring;
	int r;

	if (ring_has_fixed_owners(spec->layout))
		return false;
	if (e->pairs != NULL) {
		ring_map(e->pairs, &key, 1, pair);
		*next_out = pair[1];
		return true;
	}
	spec->nodes[node].state = RING_STATE_DOWN;
	r = ring_new(&ring, spec, 1, NULL);
	spec->nodes[node].state = was;
	if (r < 0)
		return false;
	ring_map(ring, &key, 1, next_out);
	ring_free(ring);
	return true;
}

/* Write a name and value, either as a line or as a member of the open JSON object. */
static void write_field(struct row *row, struct out *out, bool is_json, const char *name,
			struct span text)
{
	if (is_json) {
		row_text(row, name, text);
		return;
	}
	row_open(row, out, ROW_TSV);
	row_text(row, "name", span_str(name));
	row_text(row, "value", text);
	row_close(row);
}

static void write_hash(struct row *row, struct out *out, bool is_json, const char *name,
		       const struct ring *ring, uint64_t hash)
{
	char digits[NUM_TEXT_BYTES];

	write_field(row, out, is_json, name, span_of(digits, ring_put_hash(ring, hash, digits)));
}

/* Return the point for a hash, at the position where the original program has it. */
static uint64_t point_of(const struct explainer *e, uint64_t hash)
{
	if (e->shifted == NULL)
		return ring_point_at(e->loaded.ring, hash);
	return shifted_point_at(e->loaded.spec.layout, e->shifted, e->shifted_count, hash);
}

/* Begin a ring that lists as many of a key's candidate nodes as possible, ignoring zones. */
static struct ring *begin_order(const struct ring_spec *spec)
{
	struct ring *ring;

	for (uint32_t count = LIMIT_RING_REPLICAS; count > 0; count--)
		if (ring_begin(&ring, spec, count, NULL) == 0)
			return ring;
	return NULL;
}

/*
 * Describe the nodes that --spread skipped when it chose nodes[0..replicas) for key. Walk the key's
 * candidates in the order that ignores zones, up to the last replica. For each that is not a
 * replica, append its zone and the replica that this zone already has.
 */
static void add_skipped(struct buf *to, const struct explainer *e, struct span key,
			const uint32_t *nodes, uint32_t replicas)
{
	uint32_t order[LIMIT_RING_REPLICAS];
	const struct ring_spec *spec = &e->loaded.spec;
	uint32_t count = ring_replicas(e->order), replicas_seen = 0;

	ring_map_some(e->order, spec, &key, 1, order);
	for (uint32_t i = 0; i < count && replicas_seen < replicas; i++) {
		const struct ring_node *n = &spec->nodes[order[i]];
		uint32_t same_zone = 0;

		if (ring_is_among(nodes, replicas, order[i])) {
			replicas_seen++;
			continue;
		}
		while (same_zone < replicas &&
		       strcmp(spec->nodes[nodes[same_zone]].zone, n->zone) != 0)
			same_zone++;
		if (same_zone < replicas)
			buf_addf(to, "%s%s (zone %s has %s)", to->size > 0 ? ", " : "", n->address,
				 n->zone, spec->nodes[nodes[same_zone]].address);
	}
}

/*
 * Print how the ring places one key: its hash, point, node, failover node ("next") and replicas.
 * With --json, these form one object; otherwise each is a line.
 */
static void explain_key(const struct explain_config *c, struct explainer *e, struct span key,
			struct out *out)
{
	const struct loaded_ring *l = &e->loaded;
	uint64_t hash = ring_hash_key(l->ring, key);
	uint32_t nodes[LIMIT_RING_REPLICAS], next, replicas = ring_replicas(l->ring);
	struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
	bool is_json = c->is_json;
	struct row row;

	ring_map(l->ring, &key, 1, nodes);
	if (is_json)
		row_open(&row, out, ROW_JSON);
	write_field(&row, out, is_json, "key", key);
	write_field(&row, out, is_json, "hashed", ring_hashed_part(l->ring, key));
	write_field(&row, out, is_json, "layout", span_str(ring_layout_names[l->spec.layout]));
	write_hash(&row, out, is_json, "hash", l->ring, hash);
	if (ring_has_points(l->ring))
		write_hash(&row, out, is_json, "point", l->ring, point_of(e, hash));
	write_field(&row, out, is_json, "node", span_str(l->spec.nodes[nodes[0]].address));
	if (find_next(e, key, nodes[0], &next))
		write_field(&row, out, is_json, "next", span_str(l->spec.nodes[next].address));
	for (uint32_t i = 0; i < replicas; i++)
		buf_addf(&text, "%s%s", i > 0 ? " " : "", l->spec.nodes[nodes[i]].address);
	if (replicas > 1)
		write_field(&row, out, is_json, "replicas", buf_span(&text));
	buf_reset(&text);
	if (e->order != NULL)
		add_skipped(&text, e, key, nodes, replicas);
	if (text.size > 0)
		write_field(&row, out, is_json, "skipped", buf_span(&text));
	if (is_json)
		row_close(&row);
	buf_release(&text);
}

static enum exit_code explain_run(const void *config, struct opt_operands operands, struct out *out)
{
	const struct explain_config *c = config;
	const bool reads_keys = false; /* the keys are operands */
	struct explainer e = { .order = NULL };
	enum exit_code code =
		loaded_ring_open_replicated(&e.loaded, &c->ring, reads_keys, &c->replicas);

	if (code != EXIT_YES)
		return code;
	loaded_ring_check_order(&e.loaded);
	e.pairs = loaded_ring_failover_order(&e.loaded, 2);
	e.shifted = shifted_points(&e.loaded.spec, &e.shifted_count);
	if (loaded_ring_wants_zones(&e.loaded))
		e.order = begin_order(&e.loaded.spec);
	for (size_t i = 0; code == EXIT_YES && i < operands.count; i++) {
		struct span key = span_str(operands.items[i]);
		size_t valid_count = keys_check(e.loaded.ring, &key, 1, 0); /* 0: no input line */

		if (valid_count == 0)
			code = EXIT_MALFORMED;
		else
			explain_key(c, &e, key, out);
	}
	mem_free(e.shifted);
	ring_free(e.order);
	ring_free(e.pairs);
	loaded_ring_release(&e.loaded);
	return code;
}

static struct explain_config explain_config = { .ring = { .layout = -1 },
						.replicas = REPLICA_DEFAULTS };

static const struct opt explain_options[] = {
	RING_OPTIONS(explain_config),
	REPLICA_OPTIONS(explain_config),
	OPT_FLAG("json", 0, explain_config, is_json, "print a JSON object for each key"),
	{ .name = NULL },
};

const struct opt_verb explain_verb = {
	.name = "explain",
	.summary = "Show a key's hash, point, node and failover node.",
	.operands = "KEY...",
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.options = explain_options,
	.config = &explain_config,
	.run = explain_run,
	.example = "hashring explain --nodes a,b,c user-17\n",
};
