/*
 * The place where core/history/check searches: which operations are in order so far, in which state
 * that leaves the object, and how to go on and back. Used by check alone.
 */
#ifndef CORE_HISTORY_SEARCH_H
#define CORE_HISTORY_SEARCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/history/cache.h"
#include "core/history/check.h"
#include "core/history/model.h"

enum {
	SEARCH_HEAD = 0, /* of the list of entries */
	SEARCH_NO_VALUE = UINT32_MAX
};

/* A call or return of a completed operation, in a list by position of those not in order yet. */
struct search_entry {
	uint32_t previous, next;
	uint32_t position;
	uint32_t completed;
	bool is_return;
};

/* Values of a register have small numbers; SEARCH_NO_VALUE: none, or another kind of object. */
struct search_op {
	const struct history_op *op;
	uint32_t needs, makes; /* the value that it must find, and the one that it leaves */
	uint32_t expires; /* pending: position from which on it cannot take effect any more */
	uint32_t effect; /* equal for operations that do the same */
};

/* A place in a ring of operations; that of a value is the place of its number. */
struct search_link {
	uint32_t previous, next;
};

/* Loose operations that do the same: `count` from `first` on, the first `taken` of them in use. */
struct search_class {
	uint32_t first, count, taken;
};

enum search_kind {
	SEARCH_FIRM,
	SEARCH_AT_ONCE, /* completed, and nothing else is to be tried in its place */
	SEARCH_PENDING /* index is that of the class */
};

/* One way on. */
struct search_step {
	enum search_kind kind;
	uint32_t index;
	struct history_state after;
};

/* What was taken, and how it was before. */
struct search_frame {
	struct search_step step;
	struct history_state before;
	uint32_t here_before, latest_before, cursor;
};

struct search_state {
	const struct history_slice *slice;
	struct search_op *completed;
	uint32_t completed_count;
	struct search_entry
		*entries; /* the call of completed i is 1 + i, its return 1 + completed_count + i */
	struct search_op *pending; /* class by class */
	uint32_t pending_count;
	struct search_class *classes;
	uint32_t class_count;
	bool expires_any; /* whether one of the pending ones does */
	uint64_t *used; /* bits of pending */
	size_t used_words;
	/*
	 * Of each value, those not in order yet: completed ones that need it by return, completed
	 * and pending ones that make it by call. Completed i is at value_count + i, pending j
	 * behind them.
	 */
	uint32_t value_count;
	struct search_link *needers, *makers;
	uint32_t *pending_needs; /* by value, how many pending ones need it */
	struct search_frame *frames; /* the order so far */
	size_t depth;
	struct history_state state;
	uint32_t here; /* number of the state's value */
	struct history_key
		settled; /* a sum of numbers of the completed operations that are in order */
	uint32_t latest; /* latest call that is in order, or 0 */
	uint32_t cursor; /* what to try next; check's */
};

void search_init(struct search_state *s, const struct history_slice *slice);
void search_release(struct search_state *s);

/* The operation of a step that is not taken yet; for a class the next one. */
const struct search_op *search_op_of(const struct search_state *s, enum search_kind kind,
				     uint32_t index);

/* Of a step that was just taken. */
const struct search_op *search_op_before(const struct search_state *s,
					 const struct search_frame *frame);

void search_push(struct search_state *s, const struct search_step *step);

/* Takes back up to the last choice, the cursor included; false when there is none. */
bool search_pop(struct search_state *s);

/*
 * The configuration without the pending operations used. States that no operation tells apart are
 * one.
 */
struct history_key search_key(const struct search_state *s);

/* The operation of a place in a ring, or NULL for that of a value itself. */
const struct search_op *search_op_at(const struct search_state *s, uint32_t link_index);

/* The first return that is left, or SEARCH_HEAD when all completed operations are in order. */
uint32_t search_first_return(const struct search_state *s);

#endif
