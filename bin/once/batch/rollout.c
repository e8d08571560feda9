/*
 * Keeps track of the items that hold back a rollout, and passes through them in the list's order.
 */
#include "bin/once/batch/rollout.h"

#include "base/mem.h"
#include "base/num.h"

#include "base/banned.h"

constexpr uint64_t PASS_PAUSE_MS = 200;

static void set_obstacle(struct rollout *r, const struct batch_item *item, bool is_obstacle)
{
	if (rollout_awaits(r, item))
		r->obstacle_count--;
	if (is_obstacle)
		r->obstacle_count++;
	r->is_obstacle[item - r->list->items] = is_obstacle;
}

static bool is_unfinished(const struct batch_item *item)
{
	return item->state != ITEM_NEW && item->state != ITEM_DONE;
}

void rollout_init(struct rollout *r, const struct item_list *list)
{
	*r = (struct rollout){ .list = list, .is_obstacle = mem_zalloc(list->count, sizeof(bool)) };
	for (size_t i = 0; i < list->count; i++)
		set_obstacle(r, &list->items[i], is_unfinished(&list->items[i]));
}

void rollout_release(struct rollout *r)
{
	mem_free(r->is_obstacle);
}

struct batch_item *rollout_next(struct rollout *r, uint64_t now_ms)
{
	for (;;) {
		while (r->position < r->list->count) {
			struct batch_item *item = &r->list->items[r->position++];

			if (item->is_due && rollout_awaits(r, item))
				return item;
		}
		if (r->next_pass_ms == 0 || now_ms < r->next_pass_ms)
			return nullptr;
		r->next_pass_ms = r->position = 0;
	}
}

void rollout_note(struct rollout *r, const struct batch_item *item,
		  const struct request_record *record, uint64_t now_ms)
{
	/* After a failure, as before a retry, a record can count as running but has a status. */
	const bool is_first_attempt =
		item->state == ITEM_RUNNING && record->attempt <= 1 && record->code == 0;

	if (r->list == nullptr)
		return;
	set_obstacle(r, item, is_unfinished(item) && !is_first_attempt);
	if (item->is_due && rollout_awaits(r, item) && r->next_pass_ms == 0)
		r->next_pass_ms = now_ms + PASS_PAUSE_MS;
}

void rollout_recheck(struct rollout *r)
{
	size_t left_count = r->list == nullptr ? 0 : r->list->state_counts[ITEM_RUNNING];

	for (size_t i = 0; left_count > 0; i++) {
		const struct batch_item *item = &r->list->items[i];

		if (item->state != ITEM_RUNNING)
			continue;
		left_count--;
		if (item->is_due) {
			set_obstacle(r, item, true);
			r->position = num_min(r->position, i);
		}
	}
}

bool rollout_awaits(const struct rollout *r, const struct batch_item *item)
{
	return r->list != nullptr && r->is_obstacle[item - r->list->items];
}

bool rollout_is_stuck(const struct rollout *r)
{
	return r->obstacle_count > 0 && r->position == r->list->count && r->next_pass_ms == 0;
}
