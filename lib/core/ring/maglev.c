/*
 * Fills and searches the lookup table of Maglev hashing, in which the nodes take turns claiming
 * entries.
 *
 * Weights work as in Envoy: the heaviest node takes an entry in every round, and each other node in
 * a fraction of the rounds that is proportional to its weight.
 */
#include "core/ring/maglev.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "codec/hash/xxh.h"

#include "base/banned.h"

enum {
	TABLE_SIZE = 65537, /* prime, so that any stride visits every entry */
	FREE = UINT32_MAX
};

struct claimant {
	const char *label;
	uint32_t node;
	uint64_t next_entry, stride; /* next preferred entry, and the stride */
	double weight; /* as a fraction of the total weight */
	double next_turn; /* the node takes its next entry once round * weight reaches this */
};

static int compare_labels(const void *left, const void *right)
{
	const struct claimant *a = left, *b = right;

	return strcmp(a->label, b->label);
}

/*
 * Return the nodes that get entries in the table, sorted by label. Store their number in
 * *count_out, and their largest weight, as a fraction of the total, in *heaviest_out. takes_keys[i]
 * is true if node i is active. The caller frees the result.
 */
static struct claimant *list_claimants(const struct ring_spec *spec, const bool *takes_keys,
				       uint32_t *count_out, double *heaviest_out)
{
	struct claimant *claimants = mem_zalloc(spec->node_count, sizeof(*claimants));
	/* In layout maglev, but not in envoy-maglev, an inactive node keeps its entries. */
	bool includes_inactive = spec->layout == RING_LAYOUT_MAGLEV;
	uint64_t total_weight = 0;
	uint32_t count = 0;

	for (uint32_t i = 0; i < spec->node_count; i++)
		total_weight += takes_keys[i] || includes_inactive ? spec->nodes[i].weight : 0;
	*heaviest_out = 0;
	for (uint32_t i = 0; i < spec->node_count; i++) {
		struct span label = span_str(spec->nodes[i].label);
		double weight = (double)spec->nodes[i].weight / (double)total_weight;

		if (!takes_keys[i] && !includes_inactive)
			continue;
		if (!takes_keys[i] && weight <= 0)
			continue; /* a node of weight 0 has no entries to keep */
		*heaviest_out = weight > *heaviest_out ? weight : *heaviest_out;
		/* Two hashes define the order in which the node prefers the entries. */
		claimants[count++] =
			(struct claimant){ .label = label.data,
					   .node = i,
					   .next_entry = xxh64(label, 0) % TABLE_SIZE,
					   .stride = xxh64(label, 1) % (TABLE_SIZE - 1) + 1,
					   .weight = weight };
	}
	qsort(claimants, count, sizeof(*claimants), compare_labels);
	*count_out = count;
	return claimants;
}

uint32_t *maglev_new(const struct ring_spec *spec, const bool *takes_keys)
{
	uint32_t *table = mem_resize(NULL, TABLE_SIZE, sizeof(*table));
	uint32_t count, filled = 0;
	double heaviest;
	struct claimant *claimants = list_claimants(spec, takes_keys, &count, &heaviest);

	for (uint32_t i = 0; i < TABLE_SIZE; i++)
		table[i] = FREE;
	for (uint32_t round = 1; filled < TABLE_SIZE; round++)
		for (uint32_t i = 0; i < count && filled < TABLE_SIZE; i++) {
			struct claimant *c = &claimants[i];

			if (round * c->weight < c->next_turn)
				continue; /* a lighter node sits out some rounds */
			c->next_turn += heaviest;
			/* Take the first free entry in the node's order of preference. */
			while (table[c->next_entry] != FREE)
				c->next_entry = (c->next_entry + c->stride) % TABLE_SIZE;
			table[c->next_entry] = c->node;
			filled++;
		}
	mem_free(claimants);
	return table;
}

void maglev_nodes(const uint32_t *table, const bool *takes_keys, uint64_t hash, uint32_t count,
		  uint32_t *nodes)
{
	uint32_t found = 0;

	for (uint64_t place = hash % TABLE_SIZE; found < count; place = (place + 1) % TABLE_SIZE)
		if (takes_keys[table[place]] && !ring_is_among(nodes, found, table[place]))
			nodes[found++] = table[place];
}
