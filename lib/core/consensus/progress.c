/*
 * Tracks how far one follower's log matches the leader's, and limits the messages in flight to that
 * follower.
 *
 * Invariant: the highest index known to match (match) is below the next index to send (next). The
 * exception is a follower that has lost an entry's payload to corruption and requests it again.
 */
#include "core/consensus/progress.h"

#include "base/assert.h"

#include "base/banned.h"

void core_progress_reset(struct core_progress *p, uint64_t next, uint64_t match,
			 uint32_t inflight_max)
{
	uint64_t heard_ms = p->heard_ms;

	assert(inflight_max > 0);
	assert(next >= 1);
	assert(inflight_max <= CORE_PROGRESS_INFLIGHT_MAX / 2);
	*p = (struct core_progress){ .state = CORE_PROGRESS_PROBE,
				     .next = next,
				     .match = match,
				     .heard_ms = heard_ms,
				     .inflight_max = inflight_max };
}

bool core_progress_may_send(const struct core_progress *p)
{
	assert(p->inflight_count <= CORE_PROGRESS_INFLIGHT_MAX);
	assert(p->next >= 1);
	switch (p->state) {
	case CORE_PROGRESS_PROBE:
		return !p->is_probe_out && !p->is_load_out;
	case CORE_PROGRESS_REPLICATE:
		return p->inflight_count < p->inflight_max && !p->is_load_out;
	case CORE_PROGRESS_SNAPSHOT:
		return false;
	}
	return false;
}

uint32_t core_progress_slots(const struct core_config *config, uint64_t bytes)
{
	uint64_t full = config->batch_bytes;

	assert(full > 0);
	assert(config->inflight_max > 0);
	return 1 + (uint32_t)((bytes < full ? bytes : full) * (config->inflight_max / 4) / full);
}

void core_progress_sent(struct core_progress *p, uint64_t last, uint32_t slots)
{
	assert(slots > 0);
	assert(slots <= 1 + p->inflight_max / 4);
	assert(last + 1 >= p->next);
	assert(core_progress_may_send(p));
	if (p->state == CORE_PROGRESS_PROBE) {
		p->is_probe_out = true;
		return;
	}
	assert(last >= p->next);
	/*
	 * p->inflight is a ring of flow control slots, of which a larger message occupies more.
	 * Each slot is freed when the follower acknowledges the index in it.
	 */
	for (; slots > 0; slots--) {
		uint32_t tail = p->inflight_head + p->inflight_count;

		p->inflight_count++;
		p->inflight[tail % CORE_PROGRESS_INFLIGHT_MAX] = last;
	}
	p->next = last + 1;
}

static void free_inflight(struct core_progress *p, uint64_t index)
{
	assert(p->inflight_head < CORE_PROGRESS_INFLIGHT_MAX);
	assert(p->inflight_count <= CORE_PROGRESS_INFLIGHT_MAX);
	while (p->inflight_count > 0 && p->inflight[p->inflight_head] <= index) {
		p->inflight_head = (p->inflight_head + 1) % CORE_PROGRESS_INFLIGHT_MAX;
		p->inflight_count--;
	}
}

bool core_progress_matched(struct core_progress *p, uint64_t index)
{
	bool is_newer = index > p->match;

	assert(p->next >= 1);
	if (is_newer)
		p->match = index;
	free_inflight(p, index);
	if (p->next <= index)
		p->next = index + 1;
	if (p->state != CORE_PROGRESS_REPLICATE) {
		/*
		 * The response shows where the logs match, so start to replicate from there. The
		 * exception is an outdated response (below the known match) while a snapshot is on
		 * its way.
		 */
		if (p->state == CORE_PROGRESS_PROBE || index >= p->match) {
			p->state = CORE_PROGRESS_REPLICATE;
			p->next = index + 1;
			p->inflight_head = p->inflight_count = 0;
		}
		p->is_probe_out = false;
	}
	assert(p->match >= index);
	assert(p->next > index);
	return is_newer;
}

void core_progress_rejected(struct core_progress *p, uint64_t next)
{
	assert(p->inflight_max > 0);
	assert(next >= 1);
	p->state = CORE_PROGRESS_PROBE;
	p->is_probe_out = false;
	p->inflight_head = p->inflight_count = 0;
	p->next = next;
}

void core_progress_snapshot(struct core_progress *p)
{
	assert(p->state != CORE_PROGRESS_SNAPSHOT);
	assert(p->inflight_max > 0);
	p->state = CORE_PROGRESS_SNAPSHOT;
	p->wants_snapshot = false;
	p->is_probe_out = false;
	p->inflight_head = p->inflight_count = 0;
}

void core_progress_wait(struct core_progress *p)
{
	assert(p->next >= 1);
	assert(p->state != CORE_PROGRESS_SNAPSHOT);
	p->state = CORE_PROGRESS_PROBE;
	p->is_probe_out = true;
	p->inflight_head = p->inflight_count = 0;
}

const char *core_progress_check_invariants(const struct core_progress *p, uint64_t last)
{
	if (p->match > last)
		return "progress: match is past the leader's last entry";
	if (p->next > last + 1)
		return "progress: next is past the end of the leader's log";
	if (p->inflight_count > p->inflight_max + p->inflight_max / 4)
		return "progress: too many messages in flight";
	return NULL;
}
