/*
 * Builds the intermediate rings of `hashring plan --steps`, by interpolating each node's weight
 * between the old and the new ring.
 *
 * Weights are integers and are often 1, which leaves no values in between. All weights are
 * therefore scaled up first, if the layout allows that without moving keys. For example, the layout
 * "ring" places keys identically with four times the weights and a quarter of the virtual nodes per
 * unit of weight. Some other layouts depend only on the ratios of the weights. In the remaining
 * layouts, the interpolated weights are rounded to the nearest integer.
 *
 * The "members" are the nodes of both rings. A member's `old` or `new` is NULL if that ring lacks
 * it. s->scaling says which of the three kinds of layout this is: SCALING_VNODES,
 * SCALING_ANY_FACTOR or SCALING_FIXED.
 */
#include "bin/hashring/verbs/change/steps.h"

#include <stddef.h>
#include <string.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "cli/row.h"
#include "collections/map.h"
#include "core/ring/layout.h"
#include "os/log.h"
#include "bin/hashring/movement/diff.h"
#include "bin/hashring/movement/pairs.h"
#include "bin/hashring/placement/shares.h"
#include "bin/hashring/verbs/output.h"

#include "base/banned.h"

/*
 * How a layout's weights can be scaled without moving keys: not at all (FIXED), by any common
 * factor (ANY_FACTOR), or by trading them against vnodes (VNODES).
 */
enum scaling {
	SCALING_NO_WEIGHTS,
	SCALING_FIXED,
	SCALING_ANY_FACTOR,
	SCALING_VNODES
};

static const enum scaling scalings[] = {
	[RING_LAYOUT_RING] = SCALING_VNODES,
	[RING_LAYOUT_KETAMA] = SCALING_ANY_FACTOR,
	[RING_LAYOUT_LIBMEMCACHED] = SCALING_ANY_FACTOR,
	[RING_LAYOUT_TWEMPROXY] = SCALING_ANY_FACTOR,
	[RING_LAYOUT_ENVOY] = SCALING_ANY_FACTOR,
	[RING_LAYOUT_ENVOY_MAGLEV] = SCALING_ANY_FACTOR,
	[RING_LAYOUT_HASH_RING] = SCALING_ANY_FACTOR,
	[RING_LAYOUT_DALLI] = SCALING_ANY_FACTOR,
	[RING_LAYOUT_BALANCED] = SCALING_ANY_FACTOR,
	[RING_LAYOUT_RENDEZVOUS] = SCALING_ANY_FACTOR,
	[RING_LAYOUT_TREE] = SCALING_ANY_FACTOR,
	[RING_LAYOUT_MULTI_PROBE] = SCALING_FIXED,
	[RING_LAYOUT_NGINX] = SCALING_FIXED,
	[RING_LAYOUT_NGINX_CONSISTENT] = SCALING_FIXED,
	[RING_LAYOUT_HAPROXY] = SCALING_FIXED,
	[RING_LAYOUT_MODULO] = SCALING_FIXED,
	[RING_LAYOUT_MAGLEV] = SCALING_ANY_FACTOR,
	[RING_LAYOUT_NGINX_IP_HASH] = SCALING_FIXED,
	[RING_LAYOUT_HAPROXY_MAP] = SCALING_FIXED,
	[RING_LAYOUT_TWEMPROXY_MODULA] = SCALING_FIXED,
};

static enum scaling scaling_of(enum ring_layout layout)
{
	return layout < ARRAY_COUNT(scalings) ? scalings[layout] : SCALING_NO_WEIGHTS;
}

/* A node that is in either ring or in both. */
struct step_node {
	const struct ring_node *old, *new; /* at most one is NULL */
	uint64_t weight; /* scaled weight in the current step */
	uint32_t step_index; /* index in the current step's ring, or PAIRS_NONE */
};

struct steps {
	const struct steps_config *config;
	const struct loaded_ring *old, *new;
	enum scaling scaling;
	struct step_node *members; /* the new ring's nodes in order, then the removed nodes */
	uint32_t member_count;
	double weight_scale; /* scale factor of the weights in the current step */
	struct out *out;
	struct diff_totals totals[LIMIT_RING_STEPS]; /* of the steps reported so far */
	uint32_t reported;
};

/* --- Building a step's ring */

static bool is_up(const struct ring_node *n)
{
	return n != NULL && n->state == RING_STATE_UP;
}

/* Return true if the node is up in the old ring and down in the new ring. */
static bool has_failed(const struct step_node *node)
{
	return is_up(node->old) && node->new != NULL && node->new->state == RING_STATE_DOWN;
}

/*
 * Return true if the node is in both rings but receives no keys in any step, because it has failed
 * or is up in neither ring. Such a node keeps its points, and has its new state from step 1 on.
 */
static bool is_never_up(const struct step_node *node)
{
	return has_failed(node) ||
	       (node->old != NULL && node->new != NULL && !is_up(node->old) && !is_up(node->new));
}

/*
 * Return the interpolated weight at a step, multiplied by the number of steps and, for layout ring,
 * by vnodes.
 */
static uint64_t weight_at(const struct steps *s, const struct step_node *node, uint64_t step)
{
	bool is_ring = s->scaling == SCALING_VNODES;
	uint64_t from = is_up(node->old) || is_never_up(node) ? node->old->weight : 0;
	uint64_t to = is_up(node->new) || is_never_up(node) ? node->new->weight : 0;

	return from * (is_ring ? s->old->spec.vnodes : 1) * (s->config->count - step) +
	       to * (is_ring ? s->new->spec.vnodes : 1) * step;
}

/* Return the factor by which a step's weights, once divided by divisor, exceed the real ones. */
static double weight_scale_of(const struct steps *s, uint64_t step_count, uint64_t divisor)
{
	if (s->scaling == SCALING_VNODES)
		return (double)s->new->spec.vnodes / (double)divisor;
	if (s->scaling == SCALING_ANY_FACTOR)
		return (double)step_count / (double)divisor;
	return 1;
}

/*
 * Set each member's integer weight for the step, and return the step's vnodes value. Also set
 * s->weight_scale to the factor by which these weights exceed those of a ring file.
 */
static uint32_t choose_weights(struct steps *s, uint64_t step)
{
	uint64_t step_count = s->config->count, divisor = 0;

	/*
	 * `divisor` will be the greatest common divisor of the weights. In layout ring, weight_at
	 * includes the factor vnodes, and the divisor becomes the step's vnodes. Make it divide the
	 * new ring's vnodes too.
	 */
	if (s->scaling == SCALING_VNODES)
		divisor = s->new->spec.vnodes;
	for (uint32_t i = 0; i < s->member_count; i++) {
		struct step_node *node = &s->members[i];

		/*
		 * weight_at returns the weight times step_count. Unless the layout accepts any
		 * factor, divide by it and round.
		 */
		node->weight = weight_at(s, node, step);
		if (s->scaling != SCALING_ANY_FACTOR)
			node->weight = (node->weight + step_count / 2) / step_count;
		divisor = shares_common_divisor(divisor, node->weight);
	}
	/* Reduce the weights by their greatest common divisor, if that moves no keys. */
	if (s->scaling == SCALING_FIXED || divisor == 0)
		divisor = 1;
	for (uint32_t i = 0; i < s->member_count; i++)
		s->members[i].weight /= divisor;
	s->weight_scale = weight_scale_of(s, step_count, divisor);
	return s->scaling == SCALING_VNODES ? (uint32_t)divisor : s->new->spec.vnodes;
}

static void release_step(struct loaded_ring *l)
{
	ring_free(l->ring);
	mem_free(l->spec.nodes);
}

/* Return the node as the new ring defines it or, if it is removed, as the old ring does. */
static const struct ring_node *definition_of(const struct step_node *node)
{
	return node->new != NULL ? node->new : node->old;
}

/*
 * Build the ring for a step. Its node array is newly allocated, but the strings in it are borrowed
 * from the old and new rings.
 */
static enum exit_code build_step(struct steps *s, uint64_t step, struct loaded_ring *loaded)
{
	char name[NUM_TEXT_BYTES + 8] = "step ";
	const size_t prefix_len = sizeof("step ") - 1;
	enum exit_code code;

	name[prefix_len + num_put(step, name + prefix_len)] = '\0';
	loaded->spec = s->new->spec;
	loaded->spec.vnodes = choose_weights(s, step);
	loaded->spec.nodes = mem_zalloc(s->member_count, sizeof(loaded->spec.nodes[0]));
	loaded->spec.node_count = 0;
	for (uint32_t i = 0; i < s->member_count; i++) {
		struct step_node *member = &s->members[i];
		struct ring_node *built = &loaded->spec.nodes[loaded->spec.node_count];

		/* step_index is the member's index in this step's ring, if it is in it. */
		member->step_index = PAIRS_NONE;
		if (member->weight == 0 && (member->old == NULL || member->new == NULL))
			continue; /* not added yet, or already removed */
		if (member->weight > LIMIT_RING_WEIGHT) {
			log_error_hint(
				LOG_TEXT(
					"%s: node %s would need weight %llu, but the maximum is %d",
					name, definition_of(member)->address,
					(unsigned long long)member->weight, LIMIT_RING_WEIGHT),
				"use fewer steps");
			mem_free(loaded->spec.nodes);
			return EXIT_USAGE;
		}
		*built = *definition_of(member);
		built->weight = (uint32_t)member->weight;
		/* A node that is up in either ring is up in every step, unless it has failed. */
		built->state = is_never_up(member) ? built->state : RING_STATE_UP;
		member->step_index = loaded->spec.node_count++;
	}
	code = loaded_ring_build(loaded, name, &s->config->replicas);
	if (code != EXIT_YES)
		mem_free(loaded->spec.nodes);
	return code;
}

/* Set the weights for the last step, which is the new ring itself. */
static void set_last_weights(struct steps *s)
{
	s->weight_scale = 1;
	for (uint32_t i = 0; i < s->member_count; i++) {
		struct step_node *node = &s->members[i];

		node->weight = is_up(node->new) ? node->new->weight : 0;
		node->step_index =
			node->new != NULL ? (uint32_t)(node->new - s->new->spec.nodes) : PAIRS_NONE;
	}
}

/* --- Reporting a step */

static void add_attribute(struct buf *b, const char *key, const char *value)
{
	buf_addf(b, " %s=%s", key, value);
}

/* Write a step's ring to a ring file. Its name is the -o pattern, with %n replaced by step. */
static enum exit_code write_ring(const struct steps *s, const struct ring_spec *spec,
				 const char *step)
{
	struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
	char *path = output_path(s->config->output, step);
	enum exit_code code;

	buf_addf(&text, "hashring 1\nlayout %s\nhash %s\n", ring_layout_names[spec->layout],
		 layout_hash_name(spec));
	if (spec->layout == RING_LAYOUT_RING)
		buf_addf(&text, "vnodes %u\n", spec->vnodes);
	if (spec->seed != 0)
		buf_addf(&text, "seed %llu\n", (unsigned long long)spec->seed);
	if (spec->replicas > 0)
		buf_addf(&text, "replicas %u\n", spec->replicas);
	if (spec->has_spread)
		buf_addf(&text, "spread %s\n", ring_spread_names[spec->spread]);
	if (spec->is_haproxy_3)
		buf_add_str(&text, "version 3\n");
	if (spec->balance.method != BALANCE_KEY) {
		buf_add_str(&text, "balance ");
		balance_format(&spec->balance, &text);
		buf_add_char(&text, '\n');
	}
	/* A tag that starts with # is quoted, because it would start a comment. */
	if (spec->tag_open != '\0')
		buf_addf(&text, spec->tag_open == '#' ? "tag \"%c%c\"\n" : "tag %c%c\n",
			 spec->tag_open, spec->tag_close);
	for (uint32_t i = 0; i < spec->node_count; i++) {
		const struct ring_node *n = &spec->nodes[i];

		buf_addf(&text, "node %s weight=%u", n->address, n->weight);
		if (n->has_name)
			add_attribute(&text, "name", n->label);
		if (n->zone != NULL)
			add_attribute(&text, "zone", n->zone);
		if (n->has_own_id)
			buf_addf(&text, " id=%u", n->id);
		if (n->state != RING_STATE_UP)
			add_attribute(&text, "state", ring_state_names[n->state]);
		buf_add_char(&text, '\n');
	}
	code = output_replace(path, buf_span(&text));
	buf_release(&text);
	mem_free(path);
	return code;
}

/* Print a row for each node that has failed, or whose weight differs between the two rings. */
static void print_weights(const struct steps *s, uint64_t step, const struct loaded_ring *l)
{
	double *shares = mem_zalloc(l->spec.node_count, sizeof(*shares));

	(void)shares_measure(l->ring, l->spec.node_count, shares);
	for (uint32_t i = 0; i < s->member_count; i++) {
		const struct step_node *node = &s->members[i];
		const struct ring_node *n = definition_of(node);
		uint64_t last_step = s->config->count;
		struct row row;

		if (weight_at(s, node, 0) == weight_at(s, node, last_step) && !has_failed(node))
			continue;
		row_open(&row, s->out, s->config->comparison.is_json ? ROW_JSON : ROW_TABLE);
		row_number(&row, "step", step);
		row_text(&row, "node", span_str(n->address));
		/* Undo the step's scaling. A node that receives no keys is shown with weight 0. */
		row_decimal(&row, "weight",
			    is_never_up(node) ? 0 : (double)node->weight / s->weight_scale);
		row_decimal(&row, "percent",
			    node->step_index == PAIRS_NONE ? 0 : shares[node->step_index] * 100);
		row_close(&row);
	}
	mem_free(shares);
}

static enum exit_code report_step(struct steps *s, uint64_t step, const struct loaded_ring *before,
				  const struct loaded_ring *after)
{
	char digits[NUM_TEXT_BYTES];
	struct ring_diff diff;

	print_weights(s, step, after);
	diff_init(&diff, before, after);
	diff_add_all(&diff);
	diff_finish(&diff);
	s->totals[s->reported++] = diff.totals;
	diff_release(&diff);
	digits[num_put(step, digits)] = '\0';
	return s->config->output == NULL ? EXIT_YES : write_ring(s, &after->spec, digits);
}

/* Print the summaries after all rows, so that they do not interrupt the table on a terminal. */
static enum exit_code print_summaries(const struct steps *s)
{
	enum exit_code code = EXIT_YES;

	(void)row_flush(s->out); /* write errors are reported at exit */
	/* All steps hash keys in the same way, so one unreliable step stands for the others. */
	for (uint32_t i = 0; i < s->reported; i++)
		if (s->totals[i].estimate_problem != NULL) {
			code = comparison_check_estimate(&s->config->comparison, &s->totals[i]);
			break;
		}
	if (code != EXIT_YES)
		return code;
	for (uint32_t i = 0; i < s->reported; i++) {
		const struct diff_totals *t = &s->totals[i];

		log_error("step %u: %.2f %% of the %s move%s, %.2f %% would be ideal", i + 1,
			  t->moved * 100, ring_replicas(s->new->ring) > 1 ? "replicas" : "keys",
			  t->is_estimate ? " (estimated from random keys)" : "", t->ideal * 100);
		code = exit_worse(code, comparison_check_loss(t, ring_replicas(s->new->ring)));
		code = exit_worse(code, comparison_check_limit(&s->config->comparison, t->moved));
	}
	return code;
}

/* --- Running all steps */

/*
 * Build, report and write each step in turn, and then print the summaries. Each step is compared
 * with the one before it. The first starts from the old ring, and the last is the new ring itself.
 */
static enum exit_code print_all(struct steps *s)
{
	struct loaded_ring before = *s->old, after = { .ring = NULL };
	enum exit_code code = EXIT_YES;

	for (uint64_t step = 1; step < s->config->count && code == EXIT_YES; step++) {
		code = build_step(s, step, &after);
		if (code != EXIT_YES)
			break;
		code = report_step(s, step, &before, &after);
		if (step > 1)
			release_step(&before); /* in step 1, it is the caller's old ring */
		before = after;
	}
	if (code == EXIT_YES) {
		set_last_weights(s);
		code = report_step(s, s->config->count, &before, s->new);
	}
	if (before.ring != s->old->ring)
		release_step(&before);
	return exit_worse(print_summaries(s), code);
}

static void find_nodes(struct steps *s)
{
	struct node_pair *pairs = pairs_of(&s->old->spec, &s->new->spec, &s->member_count);

	s->members = mem_zalloc(s->member_count, sizeof(s->members[0]));
	for (uint32_t i = 0; i < s->member_count; i++) {
		if (pairs[i].old != PAIRS_NONE)
			s->members[i].old = &s->old->spec.nodes[pairs[i].old];
		if (pairs[i].new != PAIRS_NONE)
			s->members[i].new = &s->new->spec.nodes[pairs[i].new];
	}
	mem_free(pairs);
}

/* Return true if nodes with different addresses share a name=. They cannot be in the same ring. */
static bool has_shared_name(const struct steps *s)
{
	struct map labels;
	bool is_found = false;

	map_init(&labels, 0);
	for (uint32_t i = 0; i < s->member_count && !is_found; i++) {
		const struct step_node *node = &s->members[i];

		is_found = !map_add(&labels, span_str(definition_of(node)->label), i);
	}
	map_release(&labels);
	return is_found;
}

/* Return the reason why the change cannot be split into steps, or NULL if it can. */
static const char *steps_validate(const struct steps *s)
{
	const struct ring_spec *old = &s->old->spec, *new = &s->new->spec;

	if (old->layout != new->layout || !ring_hash_alike(s->old->ring, s->new->ring) ||
	    ring_is_spread(s->old->ring) != ring_is_spread(s->new->ring))
		return "the rings differ in more than their nodes and weights";
	if (s->scaling == SCALING_NO_WEIGHTS)
		return "the layout has no weights";
	if (old->entries != NULL || new->entries != NULL)
		return "not supported for a ring with a repeated address";
	if (has_shared_name(s))
		return "a node takes over another node's name= and keys, so no steps are needed";
	for (uint32_t i = 0; i < s->member_count; i++) {
		const struct step_node *node = &s->members[i];

		if (old->layout == RING_LAYOUT_HAPROXY && !definition_of(node)->has_own_id)
			return "each haproxy server needs an id=, or a change renumbers it";
		if (node->old == NULL || node->new == NULL)
			continue; /* added or removed */
		if (strcmp(node->old->label, node->new->label) != 0)
			return "a node has a different name= in the new ring";
	}
	return NULL;
}

/* Return true if the weight of a node that is not up still affects the keys of other nodes. */
static bool counts_idle_weight(enum ring_layout layout)
{
	return layout == RING_LAYOUT_KETAMA || layout == RING_LAYOUT_HASH_RING ||
	       layout == RING_LAYOUT_DALLI || layout == RING_LAYOUT_MAGLEV ||
	       layout == RING_LAYOUT_NGINX || layout == RING_LAYOUT_NGINX_IP_HASH;
}

/*
 * Check the nodes that are up in only one of the two rings. The steps treat such a node as having
 * weight 0 in the ring where it is not up (idle). If the layout counts an idle node's real weight,
 * the first or last step would jump to that weight. Log an error and return false in that case.
 */
static bool check_idle_weights(const struct steps *s)
{
	if (!counts_idle_weight(s->new->spec.layout))
		return true;
	for (uint32_t i = 0; i < s->member_count; i++) {
		const struct step_node *node = &s->members[i];
		const struct ring_node *idle = is_up(node->old) ? node->new : node->old;

		if (node->old == NULL || node->new == NULL)
			continue; /* added or removed */
		if (is_never_up(node))
			continue; /* it keeps its weight in every step */
		if (is_up(idle))
			continue; /* up in both rings */
		if (idle->weight == 0)
			continue; /* as the steps assume */
		log_error_hint(
			LOG_TEXT("--steps: in layout %s, node %s keeps its weight in state %s, so "
				 "steps would move the keys of other nodes back and forth",
				 ring_layout_names[s->new->spec.layout], idle->address,
				 ring_state_names[idle->state]),
			"change its state without --steps, or change its weight instead");
		return false;
	}
	return true;
}

enum exit_code steps_print(const struct steps_config *config, const struct loaded_ring *old,
			   const struct loaded_ring *new, struct out *out)
{
	struct steps s = { .config = config,
			   .old = old,
			   .new = new,
			   .scaling = scaling_of(new->spec.layout),
			   .out = out };
	enum exit_code code = EXIT_USAGE;
	const char *problem;

	find_nodes(&s);
	problem = steps_validate(&s);
	if (problem != NULL)
		log_error("--steps: %s", problem);
	else if (check_idle_weights(&s))
		code = print_all(&s);
	mem_free(s.members);
	return code;
}
