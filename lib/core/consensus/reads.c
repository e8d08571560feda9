/*
 * Queues linearizable reads on the leader until a quorum has confirmed its leadership. Each read
 * waits for a numbered round of heartbeats, and the queue is ordered by that number.
 */
#include "core/consensus/reads.h"

#include "base/assert.h"
#include "core/consensus/effects.h"

#include "base/banned.h"

void reads_init(struct reads *r, struct reads_item *memory, uint32_t room)
{
	assert(memory != NULL);
	assert(room > 0);
	*r = (struct reads){ .all = memory, .room = room };
}

void reads_lead(struct reads *r)
{
	assert(r->room > 0);
	assert(r->count <= r->room);
	r->wanted = r->sent = 0;
}

bool reads_add(struct reads *r, uint64_t cookie, uint64_t index)
{
	assert(r->sent <= r->wanted);
	assert(r->count <= r->room);
	if (r->count == r->room)
		return false;
	if (r->wanted == r->sent)
		r->wanted++;
	assert(r->wanted == r->sent + 1);
	r->all[(r->head + r->count++) % r->room] =
		(struct reads_item){ .cookie = cookie, .index = index, .round = r->wanted };
	return true;
}

bool reads_next_round(struct reads *r, bool is_confirmed)
{
	assert(r->sent <= r->wanted);
	if (r->wanted == r->sent || !is_confirmed)
		return false;
	assert(r->count > 0);
	r->sent = r->wanted;
	return true;
}

void reads_refuse(struct reads *r)
{
	assert(r->count <= r->room);
	for (uint32_t i = 0; i < r->count; i++)
		r->all[(r->head + i) % r->room].is_refused = true;
}

void reads_emit(struct reads *r, struct core_out *out, uint64_t leader,
		reads_confirmed *is_confirmed, const void *core)
{
	assert(r->count <= r->room);
	assert(r->head < r->room);
	while (r->count > 0) {
		const struct reads_item *oldest = &r->all[r->head];
		bool is_ok = !oldest->is_refused && oldest->round <= r->sent &&
			     is_confirmed(core, oldest->round);
		struct core_effect *effect;

		if (!is_ok && !oldest->is_refused)
			return; /* it still waits for the confirmation of its round */
		effect = effects_add(out, is_ok ? CORE_READ_OK : CORE_OUTCOME);
		if (effect == NULL)
			return;
		effect->cookie = oldest->cookie;
		effect->index = oldest->index; /* used only by CORE_READ_OK */
		/* These two are used only by CORE_OUTCOME. */
		effect->outcome = CORE_NOT_LEADER;
		effect->peer = leader;
		r->head = (r->head + 1) % r->room;
		r->count--;
	}
}
