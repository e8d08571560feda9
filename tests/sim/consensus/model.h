/*
 * The judge's reference model of the store. It applies each operation when it is first committed,
 * computes the expected result, and keeps the complete history of changes.
 */
#ifndef SIM_CONSENSUS_MODEL_H
#define SIM_CONSENSUS_MODEL_H

#include "sim/consensus/op.h"

struct model_cell {
	uint64_t value, create, mod, version, lease; /* create is 0 if the key does not exist */
};

struct model_change {
	uint64_t revision, key;
	struct model_cell now, before;
};

struct model_lease {
	uint64_t id, ttl_s, renewal;
};

struct model {
	uint64_t work_max; /* 0: no limit */
	uint64_t revision, compact;
	struct model_cell cells[SIM_KEYS];
	struct model_change *changes; /* ordered by revision, then by key */
	uint32_t change_count, change_cap;
	struct model_lease *leases; /* the live leases, unordered */
	uint32_t lease_count, lease_cap;
};

/* Initialize a zeroed model, or reset a used one while keeping its memory. */
void model_init(struct model *m);
void model_release(struct model *m);

/*
 * Apply a newly committed operation and fill in op->result. Whether it exceeds the work limit can
 * depend on deleted keys, which the model does not track. In that case the model trusts
 * op->was_too_much.
 */
void model_apply(struct model *m, struct sim_op *op, uint64_t index);

/* Return a key's state at a revision. */
struct model_cell model_at(const struct model *m, uint64_t key, uint64_t revision);

/* Return the index in m->changes of the first change at or after a revision. */
uint32_t model_from(const struct model *m, uint64_t revision);

#endif
