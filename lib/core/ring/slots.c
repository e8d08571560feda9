/*
 * Parses, assigns and formats the 16384 hash slots of a Redis Cluster ring. As in Redis, a table
 * maps each slot number to its node.
 */
#include "core/ring/slots.h"

#include <errno.h>

#include "base/mem.h"
#include "base/num.h"

#include "base/banned.h"

enum {
	SHOWN_BYTES_MAX = 40 /* of invalid text in an error message */
};

static void make_slots(struct ring_spec *spec)
{
	spec->slots = mem_resize(NULL, RING_SLOTS, sizeof(spec->slots[0]));
	for (uint32_t i = 0; i < RING_SLOTS; i++)
		spec->slots[i] = RING_SLOT_FREE;
}

int ring_slots_add(struct ring_spec *spec, struct span text, uint32_t node, struct err *err)
{
	struct span range, first_text;

	if (spec->slots == NULL)
		make_slots(spec);
	while (span_cut(&text, ',', &range)) {
		struct span last_text = range;
		uint64_t first, last;

		/* Text without a dash is a single slot, which is both the first and the last. */
		if (!span_cut(&last_text, '-', &first_text) || last_text.data == NULL)
			last_text = first_text = range;
		if (num_parse(first_text, 0, RING_SLOTS - 1, &first) < 0 ||
		    num_parse(last_text, first, RING_SLOTS - 1, &last) < 0)
			return err_set(
				err, -EBADMSG,
				"slots must be numbers and ranges from 0 to %d, not %.*s",
				RING_SLOTS - 1,
				(int)(range.len > SHOWN_BYTES_MAX ? SHOWN_BYTES_MAX : range.len),
				range.data);
		for (uint64_t i = first; i <= last; i++) {
			if (spec->slots[i] != RING_SLOT_FREE)
				return err_set(err, -EBADMSG, "slot %u already has an owner",
					       (unsigned)i);
			spec->slots[i] = (int32_t)node;
		}
	}
	return 0;
}

/* Divide the slots as redis-cli --cluster create does, by rounding a running float sum. */
static int distribute_slots(struct ring_spec *spec, struct err *err)
{
	float slots_per_node = (float)RING_SLOTS / (float)spec->node_count, exact_start = 0;
	uint32_t slot = 0;

	if (spec->node_count > RING_SLOTS)
		return err_set(err, -EBADMSG, "more nodes than slots");
	spec->is_shared_out = true;
	make_slots(spec);
	for (uint32_t node = 0; node < spec->node_count; node++) {
		/*
		 * Round the node's last slot to the nearest integer, as lroundf would, without
		 * libm.
		 */
		long last_slot = (long)((double)(exact_start + slots_per_node - 1) + 0.5);
		/* The rounding errors add up, so reserve a slot for each remaining node. */
		long last_slot_max = (long)(RING_SLOTS - (spec->node_count - node));

		if (node == spec->node_count - 1 || last_slot > last_slot_max)
			last_slot = last_slot_max;
		/* Every node gets at least one slot. */
		do
			spec->slots[slot++] = (int32_t)node;
		while ((long)slot <= last_slot);
		exact_start += slots_per_node;
	}
	return 0;
}

int ring_slots_settle(struct ring_spec *spec, struct err *err)
{
	if (spec->slots == NULL)
		return distribute_slots(spec, err);
	for (uint32_t i = 0; i < RING_SLOTS; i++)
		if (spec->slots[i] == RING_SLOT_FREE)
			return err_set(err, -EBADMSG, "slot %u has no owner", i);
	return 0;
}

void ring_slots_put(const struct ring_spec *spec, uint32_t node, char separator, struct buf *to)
{
	size_t start = to->size;

	for (uint32_t slot = 0; slot < RING_SLOTS; slot++) {
		uint32_t first = slot;

		if (spec->slots[slot] != (int32_t)node)
			continue;
		while (slot + 1 < RING_SLOTS && spec->slots[slot + 1] == (int32_t)node)
			slot++;
		if (to->size > start)
			buf_add_char(to, separator);
		buf_addf(to, "%u", first);
		if (slot > first)
			buf_addf(to, "-%u", slot);
	}
}
