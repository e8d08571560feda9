/*
 * Checks whether the history of one key is linearizable, by a backtracking search for a valid
 * sequential order of its operations.
 *
 * This is the search of Wing and Gong (1993) with Lowe's memoization (Testing for linearizability,
 * 2017), on a linked list of calls and returns as in Horn and Kroening (2015). An operation can be
 * linearized next, that is, appended to the order, if its call precedes the first return in the
 * list. Linearizing it unlinks its call and return, and backtracking relinks them. The search is
 * not recursive.
 *
 * A completed operation must appear in the order. A pending operation has an unknown outcome and
 * may be omitted. These rules keep each pending operation from doubling the work:
 *
 * - The search does not revisit a state that it has already reached with the same completed
 *   operations and a subset of the pending operations (core/history/cache).
 * - Pending operations with the same effect form a class, and are used in call order.
 * - Completed operations are tried before pending operations.
 * - The operation that follows a pending operation must depend on it. Otherwise the search could
 *   reach the same state by omitting the pending operation or by using it later.
 *
 * These rules prune the orders of completed operations:
 *
 * - A read-only operation that matches the current state is linearized immediately and never
 *   reconsidered, because any valid continuation remains valid with it placed here.
 * - A value is not overwritten if a completed operation still needs it and no operation can restore
 *   it in time.
 * - Of two operations with the same effect, the one that returns earlier goes first.
 * - All values that no remaining operation needs count as the same state.
 * - The operation with the first remaining return is tried first, because it blocks all progress.
 *
 * If an operation reads a value that no operation could have written, the search is skipped.
 */
#include "core/history/check.h"

#include "base/mem.h"
#include "core/history/search.h"

#include "base/banned.h"

enum {
	POLL_EVERY = 4096
};

enum search_status {
	SEARCHING,
	FOUND,
	EXHAUSTED,
	OUT_OF_TIME,
	OUT_OF_MEMORY
};

struct check {
	struct search_state search;
	struct history_cache cache;
	const struct history_limits *limits;
	uint64_t visited;
	uint32_t reached; /* furthest position that the first remaining return has reached */
	uint64_t *useful; /* per value: the last value of `marking` at which it was useful */
	uint64_t marking;
	bool is_marked; /* `useful` is up to date for the current configuration */
};

/* Return true if linearizing op would prevent an available pending operation from taking effect. */
static bool expires_pending(const struct search_state *s, const struct history_op *op)
{
	for (uint32_t i = 0; s->expires_any && i < s->class_count; i++) {
		const struct search_class *class = &s->classes[i];
		uint32_t expires = s->pending[class->first].expires;

		if (class->taken < class->count && s->latest < expires && op->invoked > expires)
			return true;
	}
	return false;
}

/* Linearize all eligible read-only operations that match the current state. */
static void apply_observers(struct search_state *s)
{
	uint32_t at = s->entries[SEARCH_HEAD].next;

	while (at != SEARCH_HEAD && !s->entries[at].is_return) {
		const struct search_entry *e = &s->entries[at];
		const struct history_op *op = s->completed[e->completed].op;
		struct search_step step = { .kind = SEARCH_AT_ONCE, .index = e->completed };

		at = e->next;
		if (history_observes(op) && history_step(op, &s->state, &step.after) &&
		    history_state_equal(&step.after, &s->state) && !expires_pending(s, op)) {
			search_push(s, &step);
			at = s->entries[SEARCH_HEAD].next; /* the first return may have changed */
		}
	}
}

/*
 * Store the next candidate step, or return false if all have been tried. gate is the entry of the
 * first remaining return. s->cursor encodes the progress:
 *
 * - 0: try the gate's operation;
 * - 1 + e: try the calls after entry e;
 * - 2 * completed_count + 2 + c: try the pending classes from c on.
 */
static bool next_choice(struct search_state *s, uint32_t gate, struct search_step *step)
{
	uint32_t classes_at = 2 * s->completed_count + 2, at;

	step->kind = SEARCH_FIRM;
	step->index = s->entries[gate].completed;
	if (s->cursor == 0) {
		s->cursor = 1 + SEARCH_HEAD;
		return true;
	}
	while (s->cursor < classes_at) {
		at = s->entries[s->cursor - 1].next;
		s->cursor = s->entries[at].is_return ? classes_at : 1 + at;
		if (s->entries[at].is_return ||
		    s->entries[at].completed == s->entries[gate].completed)
			continue;
		step->index = s->entries[at].completed;
		return true;
	}
	step->kind = SEARCH_PENDING;
	while (s->cursor - classes_at < s->class_count) {
		const struct search_class *class = &s->classes[s->cursor - classes_at];
		const struct search_op *next = &s->pending[class->first + class->taken];

		step->index = s->cursor++ - classes_at;
		if (class->taken < class->count && next->op->invoked < s->entries[gate].position &&
		    s->latest < next->expires)
			return true;
	}
	return false;
}

/*
 * Return true if the previous step was a pending operation, and this step reaches the same state
 * without it or when swapped with it.
 */
static bool is_needless(const struct search_state *s, const struct search_step *step)
{
	const struct search_frame *f = s->depth == 0 ? NULL : &s->frames[s->depth - 1];
	const struct history_op *op = search_op_of(s, step->kind, step->index)->op;
	const struct search_op *before;
	struct history_state state;

	if (f == NULL || f->step.kind != SEARCH_PENDING || !history_step(op, &f->before, &state))
		return false;
	if (history_state_equal(&state, &step->after))
		return true;
	if (step->kind == SEARCH_PENDING && step->index >= f->step.index)
		return false; /* try only one order of two commuting pending operations */
	before = search_op_before(s, f);
	return op->invoked < before->expires && history_step(before->op, &state, &state) &&
	       history_state_equal(&state, &step->after);
}

/*
 * Return true if the step overwrites a value that a completed operation still needs, and no
 * operation can restore it before that operation returns.
 */
static bool loses_needed_value(const struct search_state *s, const struct search_step *step)
{
	const struct search_op *o = search_op_of(s, step->kind, step->index), *needer, *maker;

	if (s->here == SEARCH_NO_VALUE || o->makes == SEARCH_NO_VALUE || o->makes == s->here)
		return false;
	needer = search_op_at(s, s->needers[s->here].next);
	if (needer == o)
		needer = search_op_at(s, s->needers[s->needers[s->here].next].next);
	maker = search_op_at(s, s->makers[s->here].next);
	return needer != NULL && (maker == NULL || maker->op->invoked > needer->op->returned);
}

/*
 * Return true if another eligible operation has the same effect and returns earlier. The two are
 * interchangeable, so only that one needs to be tried first.
 */
static bool has_earlier_equivalent(const struct search_state *s, const struct search_step *step)
{
	const struct search_op *o = search_op_of(s, step->kind, step->index), *other;
	uint32_t at = s->entries[SEARCH_HEAD].next;

	for (; step->kind == SEARCH_FIRM && !s->entries[at].is_return; at = s->entries[at].next) {
		other = &s->completed[s->entries[at].completed];
		if (other->effect == o->effect && other->op->returned < o->op->returned &&
		    (other->op->invoked < o->op->invoked || !s->expires_any))
			return true;
	}
	return false;
}

static bool is_useful(const struct check *c, uint32_t value)
{
	return c->useful[value] == c->marking;
}

/*
 * Mark the values that an eligible completed operation needs, either directly or through a chain of
 * pending operations.
 */
static void mark_useful(struct check *c, uint32_t gate)
{
	const struct search_state *s = &c->search;
	bool has_grown = true;

	c->marking++;
	c->is_marked = true;
	for (uint32_t at = s->entries[SEARCH_HEAD].next; at != gate; at = s->entries[at].next)
		if (s->completed[s->entries[at].completed].needs != SEARCH_NO_VALUE)
			c->useful[s->completed[s->entries[at].completed].needs] = c->marking;
	while (has_grown) {
		has_grown = false;
		for (uint32_t i = 0; i < s->class_count; i++) {
			const struct search_class *class = &s->classes[i];
			const struct search_op *o = &s->pending[class->first];

			if (class->taken == class->count || o->needs == SEARCH_NO_VALUE ||
			    is_useful(c, o->needs) || !is_useful(c, o->makes))
				continue;
			c->useful[o->needs] = c->marking;
			has_grown = true;
		}
	}
}

/*
 * Return true if a pending step writes a value that no eligible operation needs. Every continuation
 * would also work without such a step.
 */
static bool is_idle(struct check *c, const struct search_step *step, uint32_t gate)
{
	uint32_t makes = search_op_of(&c->search, step->kind, step->index)->makes;

	if (step->kind != SEARCH_PENDING || makes == SEARCH_NO_VALUE)
		return false;
	if (!c->is_marked)
		mark_useful(c, gate);
	return !is_useful(c, makes);
}

/* Process a newly reached configuration, and backtrack if it was already visited. */
static enum search_status arrive(struct check *c)
{
	struct search_state *s = &c->search;
	uint32_t gate;

	apply_observers(s);
	gate = search_first_return(s);
	if (gate == SEARCH_HEAD)
		return FOUND;
	if (s->entries[gate].position > c->reached)
		c->reached = s->entries[gate].position;
	c->visited++;
	switch (history_cache_visit(&c->cache, search_key(s), s->used)) {
	case HISTORY_VISIT_FULL:
		return OUT_OF_MEMORY;
	case HISTORY_VISIT_KNOWN:
		if (!search_pop(s))
			return EXHAUSTED;
		break;
	case HISTORY_VISIT_NEW:
		break;
	}
	if (c->visited % POLL_EVERY == 0 && c->limits->is_over != NULL &&
	    c->limits->is_over(c->limits->context))
		return OUT_OF_TIME;
	return SEARCHING;
}

/* Search until an order is found, all are ruled out, or a limit is reached. */
static enum search_status run(struct check *c)
{
	struct search_state *s = &c->search;
	enum search_status progress = arrive(c);

	while (progress == SEARCHING) {
		uint32_t gate = search_first_return(s);
		struct search_step step;
		bool is_taken = false;

		c->is_marked = false;
		while (!is_taken && next_choice(s, gate, &step)) {
			const struct search_op *o = search_op_of(s, step.kind, step.index);

			is_taken = history_step(o->op, &s->state, &step.after) &&
				   !loses_needed_value(s, &step) && !is_idle(c, &step, gate) &&
				   !is_needless(s, &step) && !has_earlier_equivalent(s, &step);
		}
		if (is_taken) {
			search_push(s, &step);
			progress = arrive(c);
		} else if (!search_pop(s)) {
			progress = EXHAUSTED;
		}
	}
	return progress;
}

/*
 * Return true if a completed operation needs a value that is neither the initial value nor written
 * by another operation called before it returns. This test does not apply if the initial state is
 * unknown.
 */
static bool is_hopeless(const struct search_state *s)
{
	for (uint32_t value = 0; !s->state.is_free && value < s->value_count; value++) {
		const struct search_op *needer = search_op_at(s, s->needers[value].next), *maker;

		if (needer == NULL || value == s->here)
			continue;
		maker = search_op_at(s, s->makers[value].next);
		if (maker == needer)
			maker = search_op_at(s, s->makers[s->makers[value].next].next);
		if (maker == NULL || maker->op->invoked > needer->op->returned)
			return true;
	}
	return false;
}

/* Store the order that was found, as indexes into the part. */
static void set_order(struct search_state *s, struct history_answer *answer)
{
	answer->order = mem_zalloc(s->depth, sizeof(answer->order[0]));
	answer->order_count = s->depth;
	for (uint32_t i = 0; i < s->class_count; i++)
		s->classes[i].taken = 0; /* recounted below while replaying the steps */
	for (size_t i = 0; i < s->depth; i++) {
		const struct search_step *step = &s->frames[i].step;
		const struct search_op *o = search_op_of(s, step->kind, step->index);

		if (step->kind == SEARCH_PENDING)
			s->classes[step->index].taken++;
		answer->order[i] = (uint32_t)(o->op - s->slice->part.ops);
	}
}

struct history_answer history_check(const struct history_slice *slice,
				    const struct history_limits *limits)
{
	static const enum history_verdict verdicts[] = {
		[FOUND] = HISTORY_ORDERED,
		[EXHAUSTED] = HISTORY_BROKEN,
		[OUT_OF_TIME] = HISTORY_NO_TIME,
		[OUT_OF_MEMORY] = HISTORY_NO_MEMORY,
	};
	struct check c = { .limits = limits };
	struct history_answer answer = { .order = NULL };
	enum search_status end = EXHAUSTED;

	search_init(&c.search, slice);
	history_cache_init(&c.cache, c.search.used_words, limits->memory_max);
	c.useful = mem_zalloc(c.search.value_count, sizeof(c.useful[0]));
	if (!is_hopeless(&c.search))
		end = run(&c);
	answer.verdict = verdicts[end];
	answer.visited = c.visited;
	answer.reached = c.reached;
	if (end == FOUND)
		set_order(&c.search, &answer);
	history_cache_release(&c.cache);
	search_release(&c.search);
	mem_free(c.useful);
	return answer;
}

void history_answer_release(struct history_answer *answer)
{
	mem_free(answer->order);
	answer->order = NULL;
}
