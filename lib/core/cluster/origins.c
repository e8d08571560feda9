/*
 * Records which batches of requests have been applied, so that a resent batch is not applied twice.
 * Each origin (one run of one member) has a sliding-window bitmap of its batch numbers.
 */
#include "core/cluster/origins.h"

#include "base/assert.h"

#include "base/banned.h"

/* Return the origin with this ID, adding it if necessary in place of the least recently used. */
static struct cluster_origin *find_or_add(struct cluster_origins *o, uint64_t id)
{
	struct cluster_origin *oldest = &o->all[0];

	for (uint32_t i = 0; i < o->count; i++) {
		if (o->all[i].id == id)
			return &o->all[i];
		if (o->all[i].last_used_index < oldest->last_used_index)
			oldest = &o->all[i];
	}
	if (o->count < CLUSTER_ORIGINS_MAX)
		oldest = &o->all[o->count++];
	*oldest = (struct cluster_origin){ .id = id };
	return oldest;
}

static void set_bit(struct cluster_origin *origin, uint64_t number, bool is_seen)
{
	uint64_t *word = &origin->seen[number % CLUSTER_ORIGIN_WINDOW / 64];
	uint64_t bit = (uint64_t)1 << number % 64;

	*word = is_seen ? *word | bit : *word & ~bit;
}

static bool has_bit(const struct cluster_origin *origin, uint64_t number)
{
	return (origin->seen[number % CLUSTER_ORIGIN_WINDOW / 64] >> number % 64 & 1) != 0;
}

bool cluster_origins_add(struct cluster_origins *o, uint64_t origin, uint64_t number,
			 uint64_t index)
{
	struct cluster_origin *known = find_or_add(o, origin);

	assert(index >= known->last_used_index);
	known->last_used_index = index;
	if (number + CLUSTER_ORIGIN_WINDOW <= known->highest)
		return false; /* it is older than the window, and so counts as applied */
	if (number <= known->highest && has_bit(known, number))
		return false;
	/*
	 * Slide the window up to number, clearing the bits left over from older numbers. After a
	 * long jump, clearing one whole window is enough.
	 */
	if (number > known->highest + CLUSTER_ORIGIN_WINDOW)
		known->highest = number - CLUSTER_ORIGIN_WINDOW;
	while (known->highest < number)
		set_bit(known, ++known->highest, false);
	set_bit(known, number, true);
	return true;
}

bool cluster_origins_have(const struct cluster_origins *o, uint64_t origin, uint64_t number)
{
	for (uint32_t i = 0; i < o->count; i++)
		if (o->all[i].id == origin)
			return number <= o->all[i].highest &&
			       (number + CLUSTER_ORIGIN_WINDOW <= o->all[i].highest ||
				has_bit(&o->all[i], number));
	return false;
}

void cluster_origins_encode(const struct cluster_origins *o, struct wire_writer *w)
{
	wire_put_u32(w, o->count);
	for (uint32_t i = 0; i < o->count; i++) {
		wire_put_u64(w, o->all[i].id);
		wire_put_u64(w, o->all[i].last_used_index);
		wire_put_u64(w, o->all[i].highest);
		for (uint32_t n = 0; n < CLUSTER_ORIGIN_WINDOW / 64; n++)
			wire_put_u64(w, o->all[i].seen[n]);
	}
}

int cluster_origins_decode(struct cluster_origins *o, struct wire *w)
{
	o->count = wire_u32(w);
	if (o->count > CLUSTER_ORIGINS_MAX) {
		o->count = 0;
		wire_fail(w);
	}
	for (uint32_t i = 0; i < o->count; i++) {
		o->all[i].id = wire_u64(w);
		o->all[i].last_used_index = wire_u64(w);
		o->all[i].highest = wire_u64(w);
		for (uint32_t n = 0; n < CLUSTER_ORIGIN_WINDOW / 64; n++)
			o->all[i].seen[n] = wire_u64(w);
	}
	return wire_error(w);
}
