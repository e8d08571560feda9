/*
 * The state of the linearizability search: the operations linearized so far, the resulting object
 * state, and the means to advance and backtrack. Internal to core/history/check.
 */
#ifndef CORE_HISTORY_SEARCH_H
#define CORE_HISTORY_SEARCH_H

#include <stddef.h>
#include <stdint.h>

#include "core/history/cache.h"
#include "core/history/check.h"
#include "core/history/model.h"

enum {
	SEARCH_HEAD = 0, /* sentinel of the entry list */
	SEARCH_NO_VALUE = UINT32_MAX
};

/*
 * The call or return of a completed operation. Entries that are not yet linearized form a list
 * sorted by position.
 */
struct search_entry {
	uint32_t previous, next;
	uint32_t position;
	uint32_t completed; /* index of the operation in search_state's `completed` */
	bool is_return;
};

/*
 * An operation in the search. Register values are renumbered with small integers. SEARCH_NO_VALUE
 * means that there is no such value, or that the object is not a register.
 */
struct search_op {
	const struct history_op *op;
	uint32_t required_value, written_value;
	uint32_t expires; /* if pending: the position from which it can no longer take effect */
	uint32_t effect_hash; /* equal for operations with the same effect */
};

/* A link in a value's circular list of operations. The head of value v's list is link v. */
struct search_link {
	uint32_t previous, next;
};

/*
 * The count pending operations from index first on, which have the same effect. The first `taken`
 * of them are in use.
 */
struct search_class {
	uint32_t first, count, taken;
};

enum search_kind {
	SEARCH_COMPLETED, /* a completed operation; the step's index is into `completed` */
	SEARCH_FORCED, /* a completed operation with no alternatives to try */
	SEARCH_PENDING /* the step's index is a class */
};

/* One step of the search: an operation to linearize, and the resulting state. */
struct search_step {
	enum search_kind kind;
	uint32_t index;
	struct history_state after;
};

/* A step that was taken, and the state needed to undo it. */
struct search_frame {
	struct search_step step;
	struct history_state before;
	uint32_t value_before, latest_call_before, cursor;
};

struct search_state {
	const struct history_slice *slice;
	struct search_op *completed;
	uint32_t completed_count;
	/* completed[i] has its call at 1 + i, its return at 1 + completed_count + i. */
	struct search_entry *entries;
	struct search_op *pending; /* grouped by class */
	uint32_t pending_count;
	struct search_class *classes;
	uint32_t class_count;
	bool has_expiring; /* some pending operation can expire */
	uint64_t *used; /* bit set of the pending operations in use */
	size_t used_words;
	/*
	 * Each value has two lists of operations that are not yet linearized. readers holds the
	 * completed operations that require it, sorted by return. writers holds all operations that
	 * write it, sorted by call. completed[i] has link value_count + i, and the pending
	 * operations follow.
	 */
	uint32_t value_count;
	struct search_link *readers, *writers;
	uint32_t *pending_readers; /* per value: unused pending operations that require it */
	struct search_frame *frames; /* the order so far */
	size_t depth;
	struct history_state state;
	uint32_t current_value; /* number of the current value */
	struct history_key linearized_hash; /* sum over the linearized completed operations */
	uint32_t latest_call; /* latest call position among the linearized operations, or 0 */
	uint32_t cursor; /* next choice to try; see next_choice in check.c */
};

/*
 * Start a search with no operations linearized. slice must outlive s. Release s with
 * search_release.
 */
void search_init(struct search_state *s, const struct history_slice *slice);
void search_release(struct search_state *s);

/*
 * Return the operation of a step that has not been taken yet. For a class, this is its next unused
 * operation.
 */
const struct search_op *search_op_of(const struct search_state *s, enum search_kind kind,
				     uint32_t index);

/* Return the operation of the step just taken, which frame records. */
const struct search_op *search_op_before(const struct search_state *s,
					 const struct search_frame *frame);

/* Take a step: linearize its operation and reset the cursor. */
void search_push(struct search_state *s, const struct search_step *step);

/* Backtrack to the most recent choice and restore its cursor. Return false if no choice remains. */
bool search_pop(struct search_state *s);

/*
 * Return the hash of the current configuration, excluding the set of used pending operations.
 * Values that no remaining operation requires all hash alike.
 */
struct history_key search_key(const struct search_state *s);

/* Return the operation for a link in readers or writers, or NULL for a list head. */
const struct search_op *search_op_at(const struct search_state *s, uint32_t link_index);

/*
 * Return the entry of the first remaining return, or SEARCH_HEAD if all completed operations are
 * linearized.
 */
uint32_t search_first_return(const struct search_state *s);

/* Return whether two operations require the same state, and change it in the same way. */
bool search_have_same_effect(const struct search_op *a, const struct search_op *b);

#endif
