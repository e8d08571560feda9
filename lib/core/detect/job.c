/*
 * Each start moves the deadline for the next one, and a run's duration has no limit of its own. A
 * run that never ends is noticed when the next run starts or is missed.
 */
#include "core/detect/job.h"

#include <inttypes.h>

#include "base/num.h"

#include "base/banned.h"

enum {
	FIXED_NUMBERS = 8,
	NUMBERS = FIXED_NUMBERS + JOB_FAILURES
};

static bool change(struct job_state *j, enum peer_state state, enum peer_cause cause)
{
	j->previous = j->state;
	j->state = state;
	j->cause = cause;
	j->changes++;
	return true;
}

/* Return whether r is newer than the latest run. After a clock step, it may have a lower ID. */
static bool is_later(const struct job_state *j, const struct job_run *r)
{
	return r->run > j->run || (r->run < j->run && j->began_ms != 0 &&
				   r->began_ms >= j->began_ms + r->every_ms / 2);
}

bool job_begin(struct job_state *j, const struct job_run *r)
{
	bool has_no_end = j->run > j->ended;

	if (!is_later(j, r))
		return false;
	if (r->run < j->ended)
		j->ended = 0;
	j->run = r->run;
	j->began_ms = r->began_ms;
	j->due_ms = r->began_ms + r->every_ms + r->grace_ms;
	return has_no_end && change(j, PEER_DOWN, PEER_GONE);
}

/* Return the oldest entry of j->failed, which is 0 if there is a free one. */
static uint64_t *oldest_failure(struct job_state *j)
{
	uint64_t *oldest = &j->failed[0];

	for (size_t i = 1; i < JOB_FAILURES; i++)
		if (j->failed[i] < *oldest)
			oldest = &j->failed[i];
	return oldest;
}

static bool is_new_failure(struct job_state *j, uint64_t run)
{
	for (size_t i = 0; i < JOB_FAILURES; i++)
		if (j->failed[i] == run)
			return false;
	return run > *oldest_failure(j);
}

bool job_end(struct job_state *j, const struct job_run *r, uint8_t status)
{
	if (is_later(j, r)) {
		j->ended = j->run; /* this result supersedes the missing end of the previous run */
		(void)job_begin(j, r);
	}
	if (r->run > j->ended)
		j->ended = r->run;
	else if (status == 0 || !is_new_failure(j, r->run))
		return false;
	if (status != 0)
		*oldest_failure(j) = r->run;
	j->status = status;
	if (status != 0)
		return change(j, PEER_DOWN, PEER_EXIT);
	return j->state != PEER_UP && change(j, PEER_UP, PEER_HEARD);
}

bool job_tick(struct job_state *j, uint64_t now_ms)
{
	if (now_ms < j->due_ms)
		return false;
	j->due_ms = UINT64_MAX;
	return change(j, PEER_DOWN, PEER_MISSED);
}

void job_write(const struct job_state *j, struct span name, uint64_t ahead_ms, struct buf *out)
{
	uint64_t due_ms = j->due_ms == UINT64_MAX ? 0 : j->due_ms + ahead_ms;
	uint64_t began_ms = j->began_ms == 0 ? 0 : j->began_ms + ahead_ms;

	buf_add(out, name);
	buf_addf(out, "\t%d\t%d\t%u\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64,
		 (int)j->state, (int)j->cause, j->status, j->changes, j->run, j->ended, due_ms,
		 began_ms);
	for (size_t i = 0; i < JOB_FAILURES; i++)
		buf_addf(out, "\t%" PRIu64, j->failed[i]);
}

bool job_read(struct job_state *j, struct span *name, uint64_t ahead_ms, struct span line)
{
	static const uint64_t most[FIXED_NUMBERS] = { PEER_DOWN,      PEER_MISSED,   UINT8_MAX,
						      UINT64_MAX,     UINT64_MAX,    UINT64_MAX,
						      UINT64_MAX / 2, UINT64_MAX / 2 };
	uint64_t numbers[NUMBERS];
	struct span first, field;

	if (!span_cut(&line, '\t', &first))
		return false;
	for (size_t i = 0; i < NUMBERS; i++)
		if (!span_cut(&line, '\t', &field) ||
		    num_parse(field, 0, i < FIXED_NUMBERS ? most[i] : UINT64_MAX, &numbers[i]) < 0)
			return false;
	if (line.data != NULL || numbers[0] == PEER_SUSPECT)
		return false;
	*name = first;
	*j = (struct job_state){ .state = (enum peer_state)numbers[0],
				 .cause = (enum peer_cause)numbers[1],
				 .status = (uint8_t)numbers[2],
				 .changes = numbers[3],
				 .run = numbers[4],
				 .ended = numbers[5],
				 .due_ms = numbers[6] == 0         ? UINT64_MAX
					   : numbers[6] > ahead_ms ? numbers[6] - ahead_ms
								   : 0,
				 .began_ms = numbers[7] > ahead_ms ? numbers[7] - ahead_ms : 0 };
	for (size_t i = 0; i < JOB_FAILURES; i++)
		j->failed[i] = numbers[FIXED_NUMBERS + i];
	return true;
}
