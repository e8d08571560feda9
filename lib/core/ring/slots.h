/*
 * The 16384 slots of a redis cluster and the masters that own them.
 */
#ifndef CORE_RING_SLOTS_H
#define CORE_RING_SLOTS_H

#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"
#include "core/ring/spec.h"

enum {
	RING_SLOTS = 16384,
	RING_SLOT_FREE = -1
};

/* Gives "0-5460,5470" to the node. -EBADMSG for what is no list of slots, or has another owner. */
int ring_slots_add(struct ring_spec *spec, struct span text, uint32_t node, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Checks that every slot has an owner. Where no node was given any, all get equal runs, as
 * redis-cli --cluster create shares them out.
 */
int ring_slots_settle(struct ring_spec *spec, struct err *err) __attribute__((warn_unused_result));

/* Adds the slots of a node to `to`, as runs with the separator between them: "0-5460,5470". */
void ring_slots_put(const struct ring_spec *spec, uint32_t node, char separator, struct buf *to);

#endif
