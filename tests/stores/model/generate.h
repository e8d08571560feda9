/*
 * Generates random programs over a small set of keys and values, so that operations collide often.
 * The set contains the bytes that databases and scripting languages tend to mishandle.
 */
#ifndef STORES_MODEL_GENERATE_H
#define STORES_MODEL_GENERATE_H

#include <stdint.h>

#include "core/kv/request/program.h"

enum {
	LEASES = 4,
	HISTORY_REVISIONS = 200 /* how far back reads and watches go; every store retains this */
};

struct generator {
	uint64_t random; /* splitmix state */
	uint64_t first_revision, revision; /* of the store, at the start and now */
	uint64_t leases[LEASES]; /* granted, revoked or invented */
};

/* Return a number from 0 to bound - 1. */
uint64_t generate_below(struct generator *g, uint64_t bound);

/* Return a single key, or a range that may be empty or unbounded. The bytes are static. */
struct kv_keys generate_keys(struct generator *g);

/* Return a recent revision, or now and then a future one. */
uint64_t generate_revision(struct generator *g);

/* Replace p with a random program, which may be invalid. */
void generate_program(struct generator *g, struct kv_program *p);

#endif
