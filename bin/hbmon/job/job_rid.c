/*
 * Finds the run that a ping with a rid belongs to. The ID of a rid's first run is a hash of the
 * rid, and each later run changes only the low bits of that ID.
 */
#include "bin/hbmon/job/job_rid.h"

#include "base/assert.h"
#include "bin/hbmon/job/job_tracker.h"

#include "base/banned.h"

enum {
	PING_RETRY_MS = 30000, /* for this long after a run's end, its pings may arrive again */
	RID_USE_MASK = 0xfff /* the bits of a run's ID that differ between uses of one rid */
};

static_assert((int)JOB_RUNS_MAX < RID_USE_MASK / 2, "every rid has an unused ID");

const struct job_run *job_rid_last_use(const struct job_history *h, uint64_t id)
{
	const struct job_run *last = NULL;

	for (const struct job_run *run = h->runs; run < h->runs + h->count; run++) {
		if ((run->id | RID_USE_MASK) != (id | RID_USE_MASK))
			continue;
		if (last == NULL || run->start_ms > last->start_ms)
			last = run;
	}
	return last;
}

uint64_t job_rid_next_id(const struct job_history *h, uint64_t id)
{
	/* The low bits wrap around, and an old run, such as the last success, may still be kept. */
	do
		id = (id & ~(uint64_t)RID_USE_MASK) | ((id + 2) & RID_USE_MASK);
	while (job_history_find(h, id) != NULL);
	return id;
}

static bool has_success_since(const struct job_history *h, uint64_t since_ms)
{
	for (const struct job_run *run = h->runs; run < h->runs + h->count; run++)
		if (run->phase == JOB_ENDED && run->status == 0 && run->phase_ms >= since_ms)
			return true;
	return false;
}

bool job_rid_is_reused(const struct job_history *h, const struct job_ping *ping,
		       const struct job_run *run, uint64_t now_ms)
{
	/* A run loses its pin when it has been hung for so long that it counts as killed. */
	if (ping->kind == JOB_PING_START && run->phase == JOB_STARTED && !run->is_pinned)
		return true;
	if (run->phase != JOB_ENDED)
		return false;
	if (now_ms > run->phase_ms + PING_RETRY_MS)
		return true;
	/* If the run has no start of its own, then its end has overtaken this ping. */
	if (ping->kind == JOB_PING_START)
		return run->start_ms < run->phase_ms;
	/* A retry keeps the time of the run's end, so a success since then would hide a failure. */
	return ping->status != 0 && has_success_since(h, run->phase_ms);
}
