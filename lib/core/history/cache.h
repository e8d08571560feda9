/*
 * Records the search states (configurations) that the linearizability checker has visited, so that
 * it does not explore them again.
 *
 * A configuration has two parts:
 *
 * - A 128-bit key, which hashes the object's state and the completed operations that the search has
 *   put in order so far.
 * - The set of pending operations, those with unknown outcomes, that the search has used so far.
 *
 * For a given key, every continuation that is possible with one set of used pending operations is
 * also possible with any subset of that set. The cache therefore keeps only the minimal sets for
 * each key, none of which contains another.
 */
#ifndef CORE_HISTORY_CACHE_H
#define CORE_HISTORY_CACHE_H

#include <stddef.h>
#include <stdint.h>

struct history_key {
	uint64_t low, high;
};

enum history_visit {
	HISTORY_VISIT_NEW, /* the configuration has now been recorded */
	HISTORY_VISIT_KNOWN, /* the key was already visited with this set or a subset */
	HISTORY_VISIT_FULL /* the memory limit has been reached */
};

struct history_cache {
	struct slot *slots; /* all members are private */
	size_t slot_count, slots_used; /* slot_count is a power of two */
	uint64_t *sets; /* node i's bit set starts at word i * set_words */
	uint32_t *nexts; /* per node: 1 + the next node with the same key, or 0 */
	size_t node_count, node_cap;
	uint32_t free_list; /* 1 + the first node of the free list, or 0 */
	size_t set_words;
	size_t memory_max;
};

/*
 * Initialize an empty cache for bit sets of set_words 64-bit words. It uses at most about
 * memory_max bytes. Release it with history_cache_release.
 */
void history_cache_init(struct history_cache *c, size_t set_words, size_t memory_max);
void history_cache_release(struct history_cache *c);

/* Look up a configuration, and record it if it is new. set has set_words words and is copied. */
enum history_visit history_cache_visit(struct history_cache *c, struct history_key key,
				       const uint64_t *set);

#endif
