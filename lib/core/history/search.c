/*
 * Going on and back. What is taken out of a list keeps its links, and is put in again in the
 * reverse order (Knuth's dancing links).
 *
 * Invariants: the list of entries holds the calls and returns of the completed operations that are
 * not in order; the rings of values hold them and the pending ones not used; used has the bits of
 * the first `taken` of each class.
 */
#include "core/history/search.h"

#include "base/assert.h"
#include "base/splitmix.h"

#include "base/banned.h"

enum {
	WORD_BITS = 64
};

const struct search_op *search_op_of(const struct search_state *s, enum search_kind kind,
				     uint32_t index)
{
	if (kind == SEARCH_PENDING)
		index = s->classes[index].first + s->classes[index].taken;
	return kind == SEARCH_PENDING ? &s->pending[index] : &s->completed[index];
}

const struct search_op *search_op_before(const struct search_state *s,
					 const struct search_frame *frame)
{
	uint32_t index = frame->step.index;

	if (frame->step.kind == SEARCH_PENDING)
		return &s->pending[s->classes[index].first + s->classes[index].taken - 1];
	return &s->completed[index];
}

/* Numbers that look random, others for each seed. */
static struct history_key scatter(uint64_t seed)
{
	return (struct history_key){ .low = splitmix_of(2 * seed + 1),
				     .high = splitmix_of(2 * seed + 2) };
}

static void unlink_from_ring(struct search_link *links, uint32_t at, bool is_out)
{
	links[links[at].previous].next = is_out ? links[at].next : at;
	links[links[at].next].previous = is_out ? links[at].previous : at;
}

/* A completed operation enters the order or leaves it (Zobrist 1970, with sums). */
static void update_settled_hash(struct search_state *s, uint32_t completed, bool is_taken)
{
	struct search_entry *entries = s->entries;
	const uint32_t both[] = { 1 + completed, 1 + s->completed_count + completed };
	const struct search_op *o = &s->completed[completed];
	struct history_key key = scatter((uint64_t)completed << 32 | 1);

	s->settled.low += is_taken ? key.low : 0 - key.low;
	s->settled.high += is_taken ? key.high : 0 - key.high;
	if (o->needs != SEARCH_NO_VALUE)
		unlink_from_ring(s->needers, s->value_count + completed, is_taken);
	if (o->makes != SEARCH_NO_VALUE)
		unlink_from_ring(s->makers, s->value_count + completed, is_taken);
	for (size_t i = 0; i < 2; i++) {
		/* Put in again in the reverse order of taking out. */
		uint32_t at = both[is_taken ? i : 1 - i];

		entries[entries[at].previous].next = is_taken ? entries[at].next : at;
		entries[entries[at].next].previous = is_taken ? entries[at].previous : at;
	}
}

/* The next pending operation of a class enters the order, or the last one leaves it. */
static void use(struct search_state *s, uint32_t index, bool is_taken)
{
	struct search_class *class = &s->classes[index];
	const struct search_op *o;
	uint32_t bit;

	class->taken -= !is_taken;
	bit = class->first + class->taken;
	o = &s->pending[bit];
	s->used[bit / WORD_BITS] ^= (uint64_t)1 << bit % WORD_BITS;
	if (o->needs != SEARCH_NO_VALUE)
		s->pending_needs[o->needs] += is_taken ? UINT32_MAX : 1;
	if (o->makes != SEARCH_NO_VALUE)
		unlink_from_ring(s->makers, s->value_count + s->completed_count + bit, is_taken);
	class->taken += is_taken;
}

void search_push(struct search_state *s, const struct search_step *step)
{
	const struct search_op *o = search_op_of(s, step->kind, step->index);

	assert(s->depth < (size_t)s->completed_count + s->pending_count);
	s->frames[s->depth++] = (struct search_frame){
		.step = *step,
		.before = s->state,
		.here_before = s->here,
		.latest_before = s->latest,
		.cursor = s->cursor,
	};
	if (step->kind == SEARCH_PENDING)
		use(s, step->index, true);
	else
		update_settled_hash(s, step->index, true);
	s->state = step->after;
	if (o->makes != SEARCH_NO_VALUE)
		s->here = o->makes;
	else if (o->needs != SEARCH_NO_VALUE)
		s->here = o->needs;
	s->latest = o->op->invoked > s->latest ? o->op->invoked : s->latest;
	s->cursor = 0;
}

bool search_pop(struct search_state *s)
{
	while (s->depth > 0) {
		const struct search_frame *f = &s->frames[--s->depth];

		if (f->step.kind == SEARCH_PENDING)
			use(s, f->step.index, false);
		else
			update_settled_hash(s, f->step.index, false);
		s->state = f->before;
		s->here = f->here_before;
		s->latest = f->latest_before;
		s->cursor = f->cursor;
		if (f->step.kind != SEARCH_AT_ONCE)
			return true;
	}
	return false;
}

struct history_key search_key(const struct search_state *s)
{
	bool is_unseen = s->here != SEARCH_NO_VALUE && s->needers[s->here].next == s->here &&
			 s->pending_needs[s->here] == 0;
	uint64_t kind = s->state.is_free ? 0x66726565 : is_unseen ? 0x756e7365656e : 0;
	struct history_key value = scatter((is_unseen ? 0 : s->state.value) ^ kind << 16);
	struct history_key token = scatter(s->state.token ^ 0x746f6b656e);

	return (struct history_key){
		.low = s->settled.low + (value.low ^ token.high),
		.high = s->settled.high + (value.high ^ token.low),
	};
}

const struct search_op *search_op_at(const struct search_state *s, uint32_t link_index)
{
	if (link_index < s->value_count)
		return NULL;
	link_index -= s->value_count;
	return link_index < s->completed_count ? &s->completed[link_index]
					       : &s->pending[link_index - s->completed_count];
}

uint32_t search_first_return(const struct search_state *s)
{
	uint32_t at = s->entries[SEARCH_HEAD].next;

	while (at != SEARCH_HEAD && !s->entries[at].is_return)
		at = s->entries[at].next;
	return at;
}
