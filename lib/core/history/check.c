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
 *
 * To rule out a late violation, the search would backtrack through every order of all that precedes
 * it. So if it has made no progress for long, it examines only the operations around that point,
 * from any state. If those have no valid order, neither has the whole (see core/history/window.c).
 *
 * These terms are used below:
 *
 * - A configuration is the object's state together with the operations linearized so far.
 * - An operation is eligible if it can be linearized next.
 * - s->entries is the list of the remaining calls and returns, and begins and ends at SEARCH_HEAD.
 * - s->readers[v] heads the list of the remaining completed operations that require the value v, by
 *   return. s->writers[v] heads that of the remaining operations that write v, by call.
 * - A pending operation that has a return expires once an operation that was called after that
 *   return is linearized. One without a return never expires.
 */
#include "core/history/check.h"

#include "base/mem.h"
#include "base/num.h"
#include "core/history/search.h"

#include "base/banned.h"

enum {
	POLL_EVERY = 4096
};

constexpr uint64_t FIRST_PATIENCE = 16384; /* configurations without progress */
constexpr uint32_t FIRST_MARGIN = 32; /* operations before that point */
constexpr uint32_t MARGINS_AFTER = 8; /* later operations cost little, if they are never reached */
constexpr unsigned EXCERPT_SHARE = 4; /* an excerpt gets this fraction of the patience and memory */

enum search_status {
	SEARCHING,
	STALLED,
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
	uint32_t reached_op; /* the completed operation of that return */
	uint64_t patience; /* configurations that may follow any progress */
	uint64_t stalls_at; /* the value of `visited` at which the search stalls */
	uint64_t *useful_in; /* per value: the last value of `generation` at which it was useful */
	uint64_t generation;
	bool is_marked; /* `useful_in` is up to date for the current configuration */
};

/*
 * Return true if linearizing op would make an unused pending operation expire: that operation can
 * still take effect now, but it returned before op was called, and so cannot follow op.
 */
static bool expires_pending(const struct search_state *s, const struct history_op *op)
{
	for (uint32_t i = 0; s->has_expiring && i < s->class_count; i++) {
		const struct search_class *class = &s->classes[i];
		uint32_t expires = s->pending[class->first].expires;

		if (class->taken < class->count && s->latest_call < expires &&
		    op->invoked > expires)
			return true;
	}
	return false;
}

/*
 * Linearize all read-only operations that match the current state and are eligible, which means
 * that their calls precede the first remaining return.
 */
static void apply_observers(struct search_state *s)
{
	uint32_t at = s->entries[SEARCH_HEAD].next;

	while (at != SEARCH_HEAD && !s->entries[at].is_return) {
		const struct search_entry *e = &s->entries[at];
		const struct history_op *op = s->completed[e->completed].op;
		struct search_step step = { .kind = SEARCH_FORCED, .index = e->completed };

		at = e->next;
		if (!history_observes(op) || !history_step(op, &s->state, &step.after))
			continue; /* it is not read-only, or does not match the state */
		if (!history_state_equal(&step.after, &s->state))
			continue; /* it would determine an unknown state, which is a choice */
		if (expires_pending(s, op))
			continue; /* a pending operation may have to come first */
		search_push(s, &step);
		at = s->entries[SEARCH_HEAD].next; /* the first return may have changed */
	}
}

/*
 * Store the next candidate step, or return false if all have been tried. first_return is the entry
 * of the first remaining return. The candidates come in three groups, and s->cursor records the
 * progress:
 *
 * - 0: try the operation of first_return;
 * - 1 + e: try the other completed operations, from the call after entry e;
 * - classes_start + c: try the classes of pending operations, from class c.
 */
static bool next_choice(struct search_state *s, uint32_t first_return, struct search_step *step)
{
	uint32_t classes_start = 2 * s->completed_count + 2; /* above 1 + any entry */
	uint32_t at;

	step->kind = SEARCH_COMPLETED;
	step->index = s->entries[first_return].completed;
	if (s->cursor == 0) {
		s->cursor = 1 + SEARCH_HEAD;
		return true;
	}
	/* Try the other completed operations that are called before the first return. */
	while (s->cursor < classes_start) {
		at = s->entries[s->cursor - 1].next;
		s->cursor = s->entries[at].is_return ? classes_start : 1 + at;
		if (s->entries[at].is_return)
			continue; /* no later call is eligible */
		if (s->entries[at].completed == s->entries[first_return].completed)
			continue; /* this operation was tried first */
		step->index = s->entries[at].completed;
		return true;
	}
	/* Try the first unused operation of each class. */
	step->kind = SEARCH_PENDING;
	while (s->cursor - classes_start < s->class_count) {
		const struct search_class *class = &s->classes[s->cursor - classes_start];
		const struct search_op *next = &s->pending[class->first + class->taken];

		step->index = s->cursor++ - classes_start;
		if (class->taken >= class->count)
			continue; /* all its operations are in use */
		if (next->op->invoked >= s->entries[first_return].position)
			continue; /* it is called too late to come next */
		if (s->latest_call < next->expires)
			return true; /* it has not expired */
	}
	return false;
}

/*
 * Return true if the previous step was a pending operation, and this step does not depend on it.
 * That is so if this step reaches the same state without the pending operation, or with the two
 * swapped. The search covers those orders anyway.
 */
static bool makes_pending_needless(const struct search_state *s, const struct search_step *step)
{
	const struct search_frame *last_frame = s->depth == 0 ? NULL : &s->frames[s->depth - 1];
	const struct history_op *op = search_op_of(s, step->kind, step->index)->op;
	const struct search_op *pending;
	struct history_state state;

	if (last_frame == NULL || last_frame->step.kind != SEARCH_PENDING)
		return false;
	/* Apply op to the state before the pending operation. */
	if (!history_step(op, &last_frame->before, &state))
		return false; /* op is valid only after the pending operation */
	if (history_state_equal(&state, &step->after))
		return true; /* the pending operation can be omitted */
	if (step->kind == SEARCH_PENDING && step->index >= last_frame->step.index)
		return false; /* two pending operations may always follow in class order */
	/* Check that the pending operation could follow op instead, with the same result. */
	pending = search_op_before(s, last_frame);
	return op->invoked < pending->expires && history_step(pending->op, &state, &state) &&
	       history_state_equal(&state, &step->after);
}

/*
 * Return true if the step overwrites a value that a completed operation still needs, and no
 * operation can restore it before that operation returns.
 */
static bool loses_needed_value(const struct search_state *s, const struct search_step *step)
{
	const struct search_op *candidate = search_op_of(s, step->kind, step->index);
	const struct search_op *reader, *writer;

	/* The rule applies only if the step replaces a known value with a different one. */
	if (s->current_value == SEARCH_NO_VALUE || candidate->written_value == SEARCH_NO_VALUE ||
	    candidate->written_value == s->current_value)
		return false;
	/* Find the operation that needs the value soonest, other than this step. */
	reader = search_op_at(s, s->readers[s->current_value].next);
	if (reader == candidate)
		reader = search_op_at(s, s->readers[s->readers[s->current_value].next].next);
	/* The earliest operation that could restore the value must be called in time. */
	writer = search_op_at(s, s->writers[s->current_value].next);
	return reader != NULL && (writer == NULL || writer->op->invoked > reader->op->returned);
}

/*
 * Return true if another eligible operation has the same effect and returns earlier. The two are
 * interchangeable, so only that one needs to be tried first.
 */
static bool has_earlier_equivalent(const struct search_state *s, const struct search_step *step)
{
	const struct search_op *candidate = search_op_of(s, step->kind, step->index), *other;
	uint32_t at = s->entries[SEARCH_HEAD].next;

	/*
	 * The rule applies only to a completed operation. Compare it with the eligible ones, whose
	 * calls precede the first remaining return.
	 */
	for (; step->kind == SEARCH_COMPLETED && !s->entries[at].is_return;
	     at = s->entries[at].next) {
		other = &s->completed[s->entries[at].completed];
		/*
		 * If pending operations can expire, other must also have been called earlier.
		 * Otherwise, linearizing it first could make one of them expire sooner.
		 */
		if (other->effect_hash == candidate->effect_hash &&
		    other->op->returned < candidate->op->returned &&
		    (other->op->invoked < candidate->op->invoked || !s->has_expiring) &&
		    search_have_same_effect(other, candidate))
			return true;
	}
	return false;
}

static bool is_useful(const struct check *c, uint32_t value)
{
	return c->useful_in[value] == c->generation;
}

/*
 * Mark the values that are useful now: those that an eligible completed operation requires, either
 * directly or through a chain of pending operations. Eligible operations are those called before
 * first_return. A value is marked by storing the current generation in useful_in.
 */
static void mark_useful(struct check *c, uint32_t first_return)
{
	const struct search_state *s = &c->search;
	bool has_grown = true;

	c->generation++; /* this clears all earlier marks */
	c->is_marked = true;
	for (uint32_t at = s->entries[SEARCH_HEAD].next; at != first_return;
	     at = s->entries[at].next) {
		const struct search_op *eligible = &s->completed[s->entries[at].completed];

		if (eligible->required_value != SEARCH_NO_VALUE)
			c->useful_in[eligible->required_value] = c->generation;
	}
	/*
	 * If an unused pending swap writes a useful value, the value that it expects is useful too.
	 */
	while (has_grown) {
		has_grown = false;
		for (uint32_t i = 0; i < s->class_count; i++) {
			const struct search_class *class = &s->classes[i];
			const struct search_op *pending = &s->pending[class->first];

			if (class->taken == class->count)
				continue; /* all its operations are in use */
			if (pending->required_value == SEARCH_NO_VALUE)
				continue; /* not a swap */
			if (is_useful(c, pending->required_value))
				continue; /* marked already */
			if (!is_useful(c, pending->written_value))
				continue;
			c->useful_in[pending->required_value] = c->generation;
			has_grown = true;
		}
	}
}

/*
 * Return true if a pending step writes a value that no eligible operation needs. Every continuation
 * would also work without such a step.
 */
static bool writes_useless_value(struct check *c, const struct search_step *step,
				 uint32_t first_return)
{
	uint32_t written_value = search_op_of(&c->search, step->kind, step->index)->written_value;

	if (step->kind != SEARCH_PENDING || written_value == SEARCH_NO_VALUE)
		return false;
	if (!c->is_marked)
		mark_useful(c, first_return);
	return !is_useful(c, written_value);
}

/*
 * Process a newly reached configuration: linearize the reads that need no choice, check whether the
 * order is complete, and backtrack if the configuration was already visited.
 */
static enum search_status visit_configuration(struct check *c)
{
	struct search_state *s = &c->search;
	uint32_t first_return;

	apply_observers(s);
	first_return = search_first_return(s);
	if (first_return == SEARCH_HEAD)
		return FOUND; /* no completed operation remains */
	if (s->entries[first_return].position > c->reached) {
		c->reached = s->entries[first_return].position; /* where to look for a violation */
		c->reached_op = s->entries[first_return].completed;
		c->stalls_at = num_max(c->stalls_at, c->visited + c->patience);
	}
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
	return c->visited >= c->stalls_at ? STALLED : SEARCHING;
}

/* Continue until an order is found, all are ruled out, the search stalls or a limit is reached. */
static enum search_status resume(struct check *c)
{
	struct search_state *s = &c->search;
	enum search_status status = SEARCHING;

	while (status == SEARCHING) {
		uint32_t first_return = search_first_return(s);
		struct search_step step;
		bool has_step = false;

		c->is_marked = false; /* the useful values must be recomputed */
		while (!has_step && next_choice(s, first_return, &step)) {
			const struct search_op *o = search_op_of(s, step.kind, step.index);

			/* The model must allow the step, and no pruning rule may exclude it. */
			has_step = history_step(o->op, &s->state, &step.after) &&
				   !loses_needed_value(s, &step) &&
				   !writes_useless_value(c, &step, first_return) &&
				   !makes_pending_needless(s, &step) &&
				   !has_earlier_equivalent(s, &step);
		}
		if (has_step) {
			search_push(s, &step);
			status = visit_configuration(c);
		} else if (!search_pop(s)) {
			status = EXHAUSTED;
		}
	}
	return status;
}

/* Begin the search, and return as resume does. */
static enum search_status begin(struct check *c)
{
	const enum search_status status = visit_configuration(c);

	return status == SEARCHING ? resume(c) : status;
}

static void check_init(struct check *c, const struct history_slice *slice,
		       const struct history_limits *limits)
{
	*c = (struct check){ .limits = limits };
	search_init(&c->search, slice);
	history_cache_init(&c->cache, c->search.used_words, limits->memory_max);
	c->useful_in = mem_zalloc(c->search.value_count, sizeof(c->useful_in[0]));
}

static void check_release(struct check *c)
{
	history_cache_release(&c->cache);
	search_release(&c->search);
	mem_free(c->useful_in);
}

/*
 * Return true if a short search proves that the operations around the point at which c has stalled
 * have no valid order. They begin `margin` operations before that point.
 */
static bool is_excerpt_broken(const struct check *c, uint64_t margin)
{
	const struct search_state *s = &c->search;
	const uint64_t end_op = c->reached_op + MARGINS_AFTER * margin;
	struct history_slice excerpt = { .part = s->slice->part,
					 .initial.is_unknown = true,
					 .end = s->slice->end };
	struct history_limits limits = *c->limits;
	struct check inner;
	bool is_broken;

	if (c->reached_op / EXCERPT_SHARE < margin)
		return false; /* it would be hardly easier than the whole */
	excerpt.start = s->completed[c->reached_op - margin].op->invoked;
	if (end_op < s->completed_count)
		excerpt.end = s->completed[end_op].op->invoked;
	limits.memory_max /= EXCERPT_SHARE;
	check_init(&inner, &excerpt, &limits);
	inner.stalls_at = c->patience / EXCERPT_SHARE; /* whatever its progress */
	is_broken = begin(&inner) == EXHAUSTED;
	check_release(&inner);
	return is_broken;
}

/* Search until an order is found, all are ruled out, or a limit is reached. */
static enum search_status run(struct check *c)
{
	enum search_status status;

	c->stalls_at = c->patience = FIRST_PATIENCE;
	status = begin(c);
	for (uint64_t margin = FIRST_MARGIN; status == STALLED; margin *= 2) {
		if (is_excerpt_broken(c, margin))
			return EXHAUSTED;
		c->patience *= 4; /* faster than the margin, so that excerpts become decidable */
		c->stalls_at = c->visited + c->patience;
		status = resume(c);
	}
	return status;
}

/*
 * Return the earliest return of a completed operation that needs a value that is neither the
 * initial value nor written by another operation called before it returns, or else HISTORY_NEVER.
 * This test does not apply if the initial state is unknown.
 */
static uint32_t find_unwritten_read(const struct search_state *s)
{
	uint32_t earliest = HISTORY_NEVER;

	for (uint32_t value = 0; !s->state.is_unknown && value < s->value_count; value++) {
		const struct search_op *reader = search_op_at(s, s->readers[value].next), *writer;

		if (reader == NULL || value == s->current_value)
			continue;
		writer = search_op_at(s, s->writers[value].next);
		/* A swap cannot supply the value that it expects itself. */
		if (writer == reader)
			writer = search_op_at(s, s->writers[s->writers[value].next].next);
		if (writer == NULL || writer->op->invoked > reader->op->returned)
			earliest = (uint32_t)num_min(earliest, reader->op->returned);
	}
	return earliest;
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
	struct check c;
	struct history_answer answer = { .order = NULL };
	enum search_status status = EXHAUSTED;

	check_init(&c, slice, limits);
	answer.suspect = find_unwritten_read(&c.search);
	if (answer.suspect == HISTORY_NEVER) {
		status = run(&c);
		answer.suspect = c.reached;
	}
	answer.verdict = verdicts[status];
	answer.visited = c.visited;
	answer.reached = c.reached;
	if (status == FOUND)
		set_order(&c.search, &answer);
	check_release(&c);
	return answer;
}

void history_answer_release(struct history_answer *answer)
{
	mem_free(answer->order);
	answer->order = NULL;
}
