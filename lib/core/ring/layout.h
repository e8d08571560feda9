/*
 * What each layout can honour: its hashes, and the settings that mean something to it. A ring that
 * asks for more is refused.
 */
#ifndef CORE_RING_LAYOUT_H
#define CORE_RING_LAYOUT_H

#include <stdbool.h>

#include "base/err.h"
#include "base/span.h"
#include "core/ring/spec.h"

/* What a text gave, as far as not every layout has it: the lines, or 0 where it did not. */
struct layout_given {
	struct span hash; /* empty: none */
	uint32_t hash_line, vnodes_line, seed_line, tag_line, balance_line, slots_line, tokens_line;
};

/* Whether any layout has a hash of this name. */
bool layout_knows_hash(struct span name);

/* The name of the hash that a settled spec has. */
const char *layout_hash_name(const struct ring_spec *spec);

/*
 * Chooses the hash, and refuses (-EBADMSG) what the layout cannot honour, or nodes of which none
 * takes keys. The text begins with the line, where one is wrong.
 */
int layout_settle(struct ring_spec *spec, const struct layout_given *given, struct err *err)
	__attribute__((warn_unused_result));

#endif
