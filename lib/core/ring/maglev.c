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
	PLACES = 65537, /* prime, so that any stride visits every entry */
	FREE = UINT32_MAX
};

struct taker {
	const char *label;
	uint32_t node;
	uint64_t at, step; /* next preferred entry, and the stride */
	double weight, target;
};

static int compare_labels(const void *left, const void *right)
{
	const struct taker *a = left, *b = right;

	return strcmp(a->label, b->label);
}

static struct taker *find_takers(const struct ring_spec *spec, const bool *takes_keys,
				 uint32_t *count_out, double *heaviest_out)
{
	struct taker *takers = mem_zalloc(spec->node_count, sizeof(*takers));
	bool has_idle = spec->layout == RING_LAYOUT_MAGLEV;
	uint64_t sum = 0;
	uint32_t count = 0;

	for (uint32_t i = 0; i < spec->node_count; i++)
		sum += takes_keys[i] || has_idle ? spec->nodes[i].weight : 0;
	*heaviest_out = 0;
	for (uint32_t i = 0; i < spec->node_count; i++) {
		struct span label = span_str(spec->nodes[i].label);
		double weight = (double)spec->nodes[i].weight / (double)sum;

		if (!takes_keys[i] && (!has_idle || weight <= 0))
			continue;
		*heaviest_out = weight > *heaviest_out ? weight : *heaviest_out;
		takers[count++] = (struct taker){ .label = label.data,
						  .node = i,
						  .at = xxh64(label, 0) % PLACES,
						  .step = xxh64(label, 1) % (PLACES - 1) + 1,
						  .weight = weight };
	}
	qsort(takers, count, sizeof(*takers), compare_labels);
	*count_out = count;
	return takers;
}

uint32_t *maglev_new(const struct ring_spec *spec, const bool *takes_keys)
{
	uint32_t *table = mem_resize(NULL, PLACES, sizeof(*table));
	uint32_t count, filled = 0;
	double heaviest;
	struct taker *takers = find_takers(spec, takes_keys, &count, &heaviest);

	for (uint32_t i = 0; i < PLACES; i++)
		table[i] = FREE;
	for (uint32_t round = 1; filled < PLACES; round++)
		for (uint32_t i = 0; i < count && filled < PLACES; i++) {
			struct taker *t = &takers[i];

			if (round * t->weight < t->target)
				continue;
			t->target += heaviest;
			while (table[t->at] != FREE)
				t->at = (t->at + t->step) % PLACES;
			table[t->at] = t->node;
			filled++;
		}
	mem_free(takers);
	return table;
}

void maglev_nodes(const uint32_t *table, const bool *takes_keys, uint64_t hash, uint32_t count,
		  uint32_t *nodes)
{
	uint32_t found = 0;

	for (uint64_t place = hash % PLACES; found < count; place = (place + 1) % PLACES)
		if (takes_keys[table[place]] && !ring_is_among(nodes, found, table[place]))
			nodes[found++] = table[place];
}
