/*
 * The event queue, a binary heap ordered by time and then by insertion, and a run's memory arena.
 */
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "sim/consensus/sim.h"

static bool is_before(const struct sim_slot *a, const struct sim_slot *b)
{
	return a->at_us < b->at_us || (a->at_us == b->at_us && a->order < b->order);
}

static uint32_t take_place(struct sim *s)
{
	if (s->unused_count > 0)
		return s->unused[--s->unused_count];
	if (s->event_count == s->event_cap) {
		s->event_cap = s->event_cap == 0 ? 1024 : s->event_cap * 2;
		s->events = mem_resize(s->events, s->event_cap, sizeof(s->events[0]));
		s->heap = mem_resize(s->heap, s->event_cap, sizeof(s->heap[0]));
		s->unused = mem_resize(s->unused, s->event_cap, sizeof(s->unused[0]));
	}
	return s->event_count++;
}

void sim_push(struct sim *s, struct sim_event event, uint64_t delay_us)
{
	struct sim_slot slot = { .at_us = s->now_us + delay_us, .order = ++s->order };
	uint32_t at;

	slot.event = take_place(s);
	s->events[slot.event] = event;
	for (at = s->heap_count++; at > 0 && is_before(&slot, &s->heap[(at - 1) / 2]);
	     at = (at - 1) / 2)
		s->heap[at] = s->heap[(at - 1) / 2];
	s->heap[at] = slot;
}

bool sim_pop(struct sim *s, uint64_t end_us, struct sim_event *out)
{
	struct sim_slot first, last;
	uint32_t at = 0, child;

	if (s->heap_count == 0 || s->heap[0].at_us > end_us)
		return false;
	first = s->heap[0];
	last = s->heap[--s->heap_count];
	while ((child = 2 * at + 1) < s->heap_count) {
		if (child + 1 < s->heap_count && is_before(&s->heap[child + 1], &s->heap[child]))
			child++;
		if (!is_before(&s->heap[child], &last))
			break;
		s->heap[at] = s->heap[child];
		at = child;
	}
	s->heap[at] = last;
	s->now_us = first.at_us;
	*out = s->events[first.event];
	s->unused[s->unused_count++] = first.event;
	return true;
}

void *sim_keep(struct sim *s, size_t size)
{
	void *memory;

	size = (size + 15) & ~(size_t)15;
	if (size > sizeof(s->chunk->bytes)) {
		struct sim_chunk *large = mem_alloc(sizeof(*large) + size);

		/*
		 * Give the allocation its own chunk, marked as full so that it is not used again.
		 */
		large->next = s->chunks;
		large->used = sizeof(large->bytes);
		s->chunks = large;
		if (s->chunk == NULL)
			s->chunk = large;
		return large->bytes;
	}
	if (s->chunk == NULL || sizeof(s->chunk->bytes) - s->chunk->used < size) {
		struct sim_chunk *next = mem_alloc(sizeof(*next));

		next->next = s->chunks;
		next->used = 0;
		s->chunks = s->chunk = next;
	}
	memory = s->chunk->bytes + s->chunk->used;
	s->chunk->used += size;
	assert(s->chunk->used <= sizeof(s->chunk->bytes));
	return memory;
}
