/*
 * Builds the data structures of the linearizability search, and updates them when the search
 * appends an operation to its order (linearizes it) or backtracks.
 *
 * Initialization separates the completed operations from the pending ones, whose outcome is
 * unknown. It groups pending operations with the same effect into classes, and links the calls and
 * returns into one list, the entry list. For each register value, it also lists the operations that
 * require the value and those that write it.
 *
 * An item removed from a list keeps its links, and items are restored in reverse order (Knuth's
 * dancing links).
 *
 * Invariants:
 *
 * - The entry list holds the calls and returns of the completed operations not yet linearized.
 * - The per-value lists hold those operations and the unused pending ones.
 * - `used` has a bit set for the first `taken` operations of each class.
 */
#include "core/history/search.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/splitmix.h"
#include "collections/compare.h"

#include "base/banned.h"

enum {
	WORD_BITS = 64,
};

/* --- Values */

static bool is_register(enum history_kind kind)
{
	return kind == HISTORY_READ || kind == HISTORY_WRITE || kind == HISTORY_SWAP;
}

static uint32_t number_of(const uint64_t *sorted, size_t count, uint64_t value)
{
	const uint64_t *found = bsearch(&value, sorted, count, sizeof(value), compare_u64);

	assert(found != NULL);
	return (uint32_t)(found - sorted);
}

static void number_values(const uint64_t *sorted, size_t count, struct search_op *o)
{
	enum history_kind kind = o->op->verb->kind;

	o->required_value = o->written_value = SEARCH_NO_VALUE;
	if (kind == HISTORY_READ)
		o->required_value = number_of(sorted, count, o->op->out);
	if (kind == HISTORY_SWAP || kind == HISTORY_WRITE)
		o->written_value =
			number_of(sorted, count, kind == HISTORY_SWAP ? o->op->second : o->op->in);
	if (kind == HISTORY_SWAP)
		o->required_value = number_of(sorted, count, o->op->in);
}

/* An item for a per-value list, with the position by which that list is sorted. */
struct list_item {
	uint32_t link_index, value, position;
};

static int compare_list_items(const void *a, const void *b)
{
	const struct list_item *one = a, *two = b;

	return num_compare(one->position, two->position);
}

/*
 * Build one circular list per value from the items, sorted by position. In the returned array, link
 * v is the head of value v's list, and the links of the operations follow the heads.
 */
static struct search_link *link_value_lists(const struct search_state *s, struct list_item *items,
					    size_t count)
{
	size_t total = (size_t)s->value_count + s->completed_count + s->pending_count;
	struct search_link *links = mem_zalloc(total, sizeof(links[0]));

	for (uint32_t i = 0; i < s->value_count; i++)
		links[i] = (struct search_link){ .previous = i, .next = i };
	if (count > 0)
		qsort(items, count, sizeof(items[0]), compare_list_items);
	for (size_t i = 0; i < count; i++) {
		uint32_t last = links[items[i].value].previous;

		/* Append the item, between the list's last link and its head. */
		links[items[i].link_index] =
			(struct search_link){ .previous = last, .next = items[i].value };
		links[last].next = links[items[i].value].previous = items[i].link_index;
	}
	return links;
}

/*
 * Index the operations by register value. For each value, build:
 *
 * - readers: the completed operations that require it, sorted by return;
 * - writers: all operations that write it, sorted by call;
 * - pending_readers: the number of pending operations that require it.
 */
static void init_value_lists(struct search_state *s)
{
	uint32_t count = s->completed_count + s->pending_count;
	struct list_item *readers = mem_zalloc(count, sizeof(readers[0]));
	struct list_item *writers = mem_zalloc(count, sizeof(writers[0]));
	size_t reader_count = 0, writer_count = 0;

	s->pending_readers = mem_zalloc(s->value_count, sizeof(s->pending_readers[0]));
	/*
	 * i numbers the completed operations and then the pending ones. Operation i has the link
	 * value_count + i, after the list heads.
	 */
	for (uint32_t i = 0; i < count; i++) {
		const struct search_op *o = i < s->completed_count
						    ? &s->completed[i]
						    : &s->pending[i - s->completed_count];

		if (o->required_value != SEARCH_NO_VALUE && i >= s->completed_count)
			s->pending_readers[o->required_value]++;
		if (o->required_value != SEARCH_NO_VALUE && i < s->completed_count)
			readers[reader_count++] =
				(struct list_item){ s->value_count + i, o->required_value,
						    o->op->returned };
		if (o->written_value != SEARCH_NO_VALUE)
			writers[writer_count++] =
				(struct list_item){ s->value_count + i, o->written_value,
						    o->op->invoked };
	}
	s->readers = link_value_lists(s, readers, reader_count);
	s->writers = link_value_lists(s, writers, writer_count);
	mem_free(readers);
	mem_free(writers);
}

/*
 * Give the initial value and all values of register operations small numbers, namely their indexes
 * in a sorted array. Then set the current value, and index the operations by value.
 */
static void init_values(struct search_state *s)
{
	const struct history_part *part = &s->slice->part;
	const size_t op_count = (size_t)s->completed_count + s->pending_count;
	/* Each operation has up to two values. */
	uint64_t *sorted = mem_zalloc(2 * op_count + 1, sizeof(sorted[0]));
	size_t count = 1;

	sorted[0] = s->state.value;
	for (size_t i = 0; i < op_count; i++) {
		const struct history_op *op = i < s->completed_count
						      ? s->completed[i].op
						      : s->pending[i - s->completed_count].op;

		if (!is_register(op->verb->kind))
			continue;
		sorted[count++] = op->verb->kind == HISTORY_READ ? op->out : op->in;
		if (op->verb->kind == HISTORY_SWAP)
			sorted[count++] = op->second;
	}
	qsort(sorted, count, sizeof(sorted[0]), compare_u64);
	s->value_count = (uint32_t)count; /* includes duplicates, of which only one is used */
	for (uint32_t i = 0; i < s->completed_count; i++)
		number_values(sorted, count, &s->completed[i]);
	for (uint32_t i = 0; i < s->pending_count; i++)
		number_values(sorted, count, &s->pending[i]);
	/* Only a register in a known state has a current value. All operations have one model. */
	s->current_value = SEARCH_NO_VALUE;
	if (!s->state.is_unknown && part->count > 0 && is_register(part->ops[0].verb->kind))
		s->current_value = number_of(sorted, count, s->state.value);
	mem_free(sorted);
	init_value_lists(s);
}

/* Return whether a remaining operation requires a value. An empty list's head points to itself. */
static bool is_required(const struct search_state *s, uint32_t value)
{
	return s->readers[value].next != value || s->pending_readers[value] > 0;
}

/* --- Operations */

/* Return a number that is equal for operations with the same effect, and rarely for others. */
static uint32_t hash_effect(const struct history_op *op)
{
	return (uint32_t)splitmix_of(op->in + 3 * op->second + 5 * op->out + 7 * op->verb->kind);
}

/*
 * Split the slice's operations into completed ones, which were called and returned within the
 * slice, and pending ones, which may or may not take effect in it.
 */
static void partition_ops(struct search_state *s)
{
	const struct history_slice *slice = s->slice;

	/* These are not zeroed, because a short slice uses little of them. */
	s->completed = mem_resize(NULL, slice->part.count, sizeof(s->completed[0]));
	s->pending = mem_resize(NULL, slice->part.count, sizeof(s->pending[0]));
	for (size_t i = 0; i < slice->part.count; i++) {
		const struct history_op *op = &slice->part.ops[i];
		bool has_returned = op->returned < slice->end;
		/* A pending operation cannot take effect after its return, if it has one. */
		struct search_op o = { .op = op,
				       .expires = has_returned ? op->returned : HISTORY_NEVER };

		if (op->invoked >= slice->end)
			continue; /* it is called after the slice */
		if (has_returned && op->returned < slice->start)
			continue; /* it has returned before the slice */
		o.effect_hash = hash_effect(op);
		if (has_returned && op->invoked >= slice->start)
			s->completed[s->completed_count++] = o;
		else if (!history_observes(op)) /* an optional read constrains nothing */
			s->pending[s->pending_count++] = o;
	}
}

/* Compare operations, such that those with the same effect are equal. */
static int compare_effects(const struct history_op *one, const struct history_op *two)
{
	int r = num_compare(one->verb->kind, two->verb->kind);

	r = r != 0 ? r : num_compare(one->in, two->in);
	r = r != 0 ? r : num_compare(one->second, two->second);
	r = r != 0 ? r : num_compare(one->has_token, two->has_token);
	r = r != 0 ? r : num_compare(one->out, two->out);
	if (one->verb->kind == HISTORY_ACQUIRE || one->verb->kind == HISTORY_RELEASE)
		r = r != 0 ? r : num_compare(one->process, two->process);
	return r;
}

/* Compare pending operations by class. An operation that expires has a class of its own. */
static int compare_classes(const struct search_op *a, const struct search_op *b)
{
	int r = compare_effects(a->op, b->op);

	return r != 0 ? r : num_compare(a->expires, b->expires);
}

static int compare_pending(const void *a, const void *b)
{
	const struct search_op *one = a, *two = b;
	int r = compare_classes(one, two);

	return r != 0 ? r : num_compare(one->op->invoked, two->op->invoked);
}

/*
 * Sort the pending operations, and group them into classes of interchangeable operations, which
 * have the same effect and expiry. Also allocate the bit set of those in use.
 */
static void classify(struct search_state *s)
{
	s->classes = mem_zalloc(s->pending_count, sizeof(s->classes[0]));
	s->used_words = ((size_t)s->pending_count + WORD_BITS - 1) / WORD_BITS;
	s->used = mem_zalloc(s->used_words, sizeof(s->used[0]));
	if (s->pending_count > 0)
		qsort(s->pending, s->pending_count, sizeof(s->pending[0]), compare_pending);
	for (uint32_t i = 0; i < s->pending_count; i++) {
		if (i == 0 || compare_classes(&s->pending[i - 1], &s->pending[i]) != 0)
			s->classes[s->class_count++] = (struct search_class){ .first = i };
		s->classes[s->class_count - 1].count++;
		s->has_expiring = s->has_expiring || s->pending[i].expires != HISTORY_NEVER;
	}
}

/*
 * Remove the classes that write a value that no operation of the slice requires. The search would
 * never use them, but would examine each at every step. In a late slice, they are nearly all.
 */
static void drop_useless_classes(struct search_state *s)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < s->class_count; i++) {
		const uint32_t value = s->pending[s->classes[i].first].written_value;

		if (value == SEARCH_NO_VALUE || is_required(s, value))
			s->classes[kept++] = s->classes[i];
	}
	s->class_count = kept;
}

bool search_have_same_effect(const struct search_op *a, const struct search_op *b)
{
	return compare_effects(a->op, b->op) == 0;
}

static int compare_entries(const void *a, const void *b)
{
	const struct search_entry *const *one = a, *const *two = b;

	return num_compare((*one)->position, (*two)->position);
}

/*
 * Make an entry for the call and for the return of each completed operation, and link the entries
 * into a circular list in the order of their positions. Entry 0 is the list's head.
 */
static void link_entries(struct search_state *s)
{
	size_t count = 2 * (size_t)s->completed_count;
	struct search_entry **sorted = mem_zalloc(count, sizeof(sorted[0]));
	uint32_t last = SEARCH_HEAD;

	s->entries = mem_zalloc(count + 1, sizeof(s->entries[0]));
	/* The array has all calls, followed by all returns. */
	for (uint32_t i = 0; i < count; i++) {
		uint32_t completed = i % s->completed_count;
		const struct history_op *op = s->completed[completed].op;
		bool is_return = i >= s->completed_count;

		s->entries[1 + i] = (struct search_entry){
			.position = is_return ? op->returned : op->invoked,
			.completed = completed,
			.is_return = is_return,
		};
		sorted[i] = &s->entries[1 + i];
	}
	if (count > 0)
		qsort(sorted, count, sizeof(sorted[0]), compare_entries);
	for (size_t i = 0; i < count; i++) {
		uint32_t index = (uint32_t)(sorted[i] - s->entries);

		s->entries[last].next = index;
		s->entries[index].previous = last;
		last = index;
	}
	s->entries[last].next = SEARCH_HEAD;
	s->entries[SEARCH_HEAD].previous = last;
	mem_free(sorted);
}

void search_init(struct search_state *s, const struct history_slice *slice)
{
	*s = (struct search_state){ .slice = slice, .state = slice->initial };
	assert(slice->part.count < HISTORY_NEVER / 4);
	partition_ops(s);
	classify(s);
	link_entries(s);
	init_values(s);
	drop_useless_classes(s);
	s->frames = mem_zalloc((size_t)s->completed_count + s->pending_count, sizeof(s->frames[0]));
}

void search_release(struct search_state *s)
{
	mem_free(s->frames);
	mem_free(s->pending_readers);
	mem_free(s->writers);
	mem_free(s->readers);
	mem_free(s->used);
	mem_free(s->classes);
	mem_free(s->pending);
	mem_free(s->entries);
	mem_free(s->completed);
}

/* --- Advancing and backtracking */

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

/* Derive a pseudorandom 128-bit key from seed. */
static struct history_key random_key(uint64_t seed)
{
	return (struct history_key){ .low = splitmix_of(2 * seed + 1),
				     .high = splitmix_of(2 * seed + 2) };
}

/* Unlink an item from its list if should_unlink, and otherwise put it back in its former place. */
static void set_unlinked(struct search_link *links, uint32_t at, bool should_unlink)
{
	links[links[at].previous].next = should_unlink ? links[at].next : at;
	links[links[at].next].previous = should_unlink ? links[at].previous : at;
}

/*
 * Add a completed operation to the order if is_taken, and otherwise remove it again. This unlinks
 * or relinks it in the lists of remaining operations, and updates the hash of the linearized
 * operations. That is a Zobrist hash (1970) that uses addition instead of XOR.
 */
static void set_linearized(struct search_state *s, uint32_t completed, bool is_taken)
{
	struct search_entry *entries = s->entries;
	const uint32_t call_and_return[] = { 1 + completed, 1 + s->completed_count + completed };
	const struct search_op *o = &s->completed[completed];
	struct history_key key = random_key((uint64_t)completed << 32 | 1);

	s->linearized_hash.low += is_taken ? key.low : 0 - key.low;
	s->linearized_hash.high += is_taken ? key.high : 0 - key.high;
	if (o->required_value != SEARCH_NO_VALUE)
		set_unlinked(s->readers, s->value_count + completed, is_taken);
	if (o->written_value != SEARCH_NO_VALUE)
		set_unlinked(s->writers, s->value_count + completed, is_taken);
	for (size_t i = 0; i < 2; i++) {
		/* Relink in the reverse order of unlinking. */
		uint32_t at = call_and_return[is_taken ? i : 1 - i];

		entries[entries[at].previous].next = is_taken ? entries[at].next : at;
		entries[entries[at].next].previous = is_taken ? entries[at].previous : at;
	}
}

/*
 * Put the next pending operation of a class to use if is_used, and otherwise undo the last use. A
 * class's operations are used in order, and class->taken counts those in use.
 */
static void set_pending_used(struct search_state *s, uint32_t class_index, bool is_used)
{
	struct search_class *class = &s->classes[class_index];
	const struct search_op *o;
	uint32_t pending;

	/* The operation is the first unused one of its class, or the last used one. */
	class->taken -= is_used ? 0 : 1;
	pending = class->first + class->taken;
	o = &s->pending[pending];
	s->used[pending / WORD_BITS] ^= (uint64_t)1 << pending % WORD_BITS; /* toggle its bit */
	/* An operation in use no longer counts among the readers or writers of a value. */
	if (o->required_value != SEARCH_NO_VALUE)
		s->pending_readers[o->required_value] += is_used ? (uint32_t)-1 : 1;
	if (o->written_value != SEARCH_NO_VALUE)
		set_unlinked(s->writers, s->value_count + s->completed_count + pending, is_used);
	class->taken += is_used ? 1 : 0;
}

void search_push(struct search_state *s, const struct search_step *step)
{
	const struct search_op *o = search_op_of(s, step->kind, step->index);

	assert(s->depth < (size_t)s->completed_count + s->pending_count);
	/* Save what search_pop needs to undo the step. */
	s->frames[s->depth++] = (struct search_frame){
		.step = *step,
		.before = s->state,
		.value_before = s->current_value,
		.latest_call_before = s->latest_call,
		.cursor = s->cursor,
	};
	if (step->kind == SEARCH_PENDING)
		set_pending_used(s, step->index, true);
	else
		set_linearized(s, step->index, true);
	s->state = step->after;
	/* The register now holds what the operation wrote or, for a read, what it returned. */
	if (o->written_value != SEARCH_NO_VALUE)
		s->current_value = o->written_value;
	else if (o->required_value != SEARCH_NO_VALUE)
		s->current_value = o->required_value;
	s->latest_call = o->op->invoked > s->latest_call ? o->op->invoked : s->latest_call;
	s->cursor = 0;
}

bool search_pop(struct search_state *s)
{
	while (s->depth > 0) {
		const struct search_frame *f = &s->frames[--s->depth];

		if (f->step.kind == SEARCH_PENDING)
			set_pending_used(s, f->step.index, false);
		else
			set_linearized(s, f->step.index, false);
		s->state = f->before;
		s->current_value = f->value_before;
		s->latest_call = f->latest_call_before;
		s->cursor = f->cursor;
		/* A forced step had no alternatives, so keep backtracking past it. */
		if (f->step.kind != SEARCH_FORCED)
			return true;
	}
	return false;
}

struct history_key search_key(const struct search_state *s)
{
	bool is_unneeded = s->current_value != SEARCH_NO_VALUE && !is_required(s, s->current_value);
	/*
	 * Arbitrary constants give an unneeded value, an unknown state and a lock's fencing token
	 * other hashes than ordinary values have.
	 */
	uint64_t known_salt = is_unneeded ? 0x756e7365656e : 0;
	uint64_t salt = s->state.is_unknown ? 0x66726565 : known_salt;
	struct history_key value_hash = random_key((is_unneeded ? 0 : s->state.value) ^ salt << 16);
	struct history_key token_hash = random_key(s->state.token ^ 0x746f6b656e);

	return (struct history_key){
		.low = s->linearized_hash.low + (value_hash.low ^ token_hash.high),
		.high = s->linearized_hash.high + (value_hash.high ^ token_hash.low),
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
