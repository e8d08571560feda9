/*
 * Maintains the history of a periodic job's runs, and evaluates it against the job's schedule and
 * time limits.
 *
 * Every choice among runs breaks ties by start time and ID, so that it does not depend on their
 * order in the history.
 *
 * A run is in one of these phases:
 *
 * - JOB_STARTED: it was started over HTTP, and has no connection.
 * - JOB_ATTACHED: it is connected.
 * - JOB_DETACHED: its connection is broken, but it may still connect again.
 * - JOB_LOST or JOB_ENDED: it is gone or has exited. Either way, it is called finished.
 *
 * run->phase_ms is when the run ended, or when it was last known to be running. A struct choice
 * holds the best run so far, and keep_latest stores that run's time in its key.
 */
#include "core/detect/job.h"

#include "base/assert.h"
#include "base/num.h"

#include "base/banned.h"

/* The run with the highest key among those offered to keep_latest(). */
struct choice {
	const struct job_run *run; /* NULL if none was offered */
	uint64_t key;
};

/* Make run the choice if its key, a time, is later than that of the current choice. */
static void keep_latest(struct choice *c, const struct job_run *run, uint64_t key)
{
	bool is_better = c->run == NULL || key > c->key;

	if (!is_better && key == c->key)
		is_better = run->start_ms != c->run->start_ms ? run->start_ms > c->run->start_ms
							      : run->id > c->run->id;
	if (is_better)
		*c = (struct choice){ .run = run, .key = key };
}

/* Like keep_latest, but prefer the earliest time. */
static void keep_earliest(struct choice *c, const struct job_run *run, uint64_t time_ms)
{
	keep_latest(c, run, UINT64_MAX - time_ms);
}

static bool is_finished(const struct job_run *run)
{
	return run->phase == JOB_ENDED || run->phase == JOB_LOST;
}

/* --- The set of runs. */

const struct job_run *job_history_find(const struct job_history *h, uint64_t id)
{
	for (size_t i = 0; i < h->count; i++)
		if (h->runs[i].id == id)
			return &h->runs[i];
	return NULL;
}

/* Return the entry for the run's ID. A new entry is a copy of the run. */
static struct job_run *entry_of(struct job_history *h, const struct job_run *run)
{
	const struct job_run *known = job_history_find(h, run->id);

	if (known != NULL)
		return &h->runs[known - h->runs];
	assert(h->count < JOB_RUNS_MAX);
	h->runs[h->count] = *run;
	return &h->runs[h->count++];
}

void job_history_observe(struct job_history *h, const struct job_run *run)
{
	struct job_run *known = entry_of(h, run);

	if (known->phase != JOB_ENDED) {
		known->phase = run->phase;
		known->phase_ms = run->phase_ms;
	}
	job_history_merge(h, run);
}

void job_history_merge(struct job_history *h, const struct job_run *run)
{
	struct job_run *known = entry_of(h, run);

	/*
	 * A delay can only make a start or an end appear later, so the earliest time is the best.
	 */
	known->start_ms = num_min(known->start_ms, run->start_ms);
	known->is_anonymous = known->is_anonymous || run->is_anonymous;
	known->is_pinned = known->is_pinned || run->is_pinned;
	if (run->status > known->status)
		known->status = run->status;
	/* The phases are ordered by precedence. */
	if (run->phase > known->phase) {
		known->phase = run->phase;
		known->phase_ms = run->phase_ms;
	} else if (run->phase == known->phase) {
		/* For a run that has not ended, this is the last time at which it was seen. */
		known->phase_ms = run->phase == JOB_ENDED ? num_min(known->phase_ms, run->phase_ms)
							  : num_max(known->phase_ms, run->phase_ms);
	}
}

bool job_history_copy_ends(struct job_history *h, const struct job_history *all)
{
	bool is_changed = false;

	for (const struct job_run *r = h->runs; r < h->runs + h->count; r++) {
		const struct job_run *known = job_history_find(all, r->id);

		if (r->phase == JOB_STARTED && known != NULL && known->phase == JOB_ENDED) {
			job_history_merge(h, known);
			is_changed = true;
		}
	}
	return is_changed;
}

const struct job_run *job_history_last_ended(const struct job_history *h)
{
	struct choice last = { .run = NULL };

	for (size_t i = 0; i < h->count; i++)
		if (h->runs[i].phase == JOB_ENDED)
			keep_latest(&last, &h->runs[i], h->runs[i].phase_ms);
	return last.run;
}

/* Return the successful run that started last, or NULL. */
static const struct job_run *last_success(const struct job_history *h)
{
	struct choice last = { .run = NULL };

	for (size_t i = 0; i < h->count; i++)
		if (h->runs[i].phase == JOB_ENDED && h->runs[i].status == 0)
			keep_latest(&last, &h->runs[i], h->runs[i].start_ms);
	return last.run;
}

/* Return whether a run has neither finished, nor been ended by another anonymous run. */
static bool is_open(const struct job_history *h, const struct job_run *run)
{
	for (size_t i = 0; run->is_anonymous && i < h->count; i++)
		if (h->runs[i].is_anonymous && h->runs[i].phase == JOB_ENDED &&
		    h->runs[i].phase_ms >= run->start_ms)
			return false;
	return !is_finished(run);
}

const struct job_run *job_history_open_anonymous(const struct job_history *h)
{
	struct choice last = { .run = NULL };

	for (size_t i = 0; i < h->count; i++)
		if (h->runs[i].is_anonymous && is_open(h, &h->runs[i]))
			keep_latest(&last, &h->runs[i], h->runs[i].start_ms);
	return last.run;
}

/*
 * Return the run to drop from a full history: the one that has been inactive longest, or else the
 * connected or pinned run that started last. Later runs thus cannot displace the one that will hang
 * first.
 *
 * A pinned run was started over HTTP with an ID, and may still be running.
 */
static const struct job_run *least_important(const struct job_history *h)
{
	struct choice last_finished = { .run = NULL }, last_started = last_finished;
	struct choice first_open = last_finished; /* all choices start empty */
	struct choice oldest_inactive = last_finished, newest_active = last_finished;
	const struct job_run *end = h->runs + h->count, *success = last_success(h);

	for (const struct job_run *run = h->runs; run < end; run++) {
		keep_latest(&last_started, run, run->start_ms);
		if (is_finished(run))
			keep_latest(&last_finished, run, run->phase_ms);
	}
	/* Find the first run that has started since the last one finished. */
	for (const struct job_run *run = h->runs; run < end; run++)
		if (!is_finished(run) && run->start_ms > last_finished.key)
			keep_earliest(&first_open, run, run->start_ms);
	for (const struct job_run *run = h->runs; run < end; run++) {
		if (run == last_finished.run || run == last_started.run || run == first_open.run ||
		    run == success)
			continue; /* these runs determine the job's state, so they always stay */
		if (run->phase == JOB_ATTACHED || run->is_pinned)
			keep_latest(&newest_active, run, run->start_ms);
		else
			keep_earliest(&oldest_inactive, run, run->phase_ms);
	}
	return oldest_inactive.run != NULL ? oldest_inactive.run : newest_active.run;
}

void job_history_trim(struct job_history *h)
{
	while (h->count > JOB_RUNS_KEPT) {
		const struct job_run *victim = least_important(h);

		h->dropped_ms = num_max(h->dropped_ms, victim->start_ms);
		h->count--;
		h->runs[victim - h->runs] = h->runs[h->count];
	}
}

/* --- Due times. */

/* Return the latest start that is not after limit_ms, or 0. */
static uint64_t last_start_until(const struct job_history *h, uint64_t limit_ms)
{
	uint64_t start_ms = 0;

	for (size_t i = 0; i < h->count; i++)
		if (h->runs[i].start_ms <= limit_ms)
			start_ms = num_max(start_ms, h->runs[i].start_ms);
	return start_ms;
}

/*
 * Return the first due time of a cron schedule that no run has met, and whose grace period ends
 * after after_ms. Return 0 if there is none. A run meets a due time if it starts at most
 * JOB_EARLY_MS before that time, and no later than the end of the grace period.
 */
static uint64_t unmet_by_schedule(const struct job_history *h, const struct job_rule *rule,
				  uint64_t after_ms)
{
	/* The due times up to this time are met, or do not count. */
	uint64_t met_ms = num_max(rule->since_ms, after_ms - num_min(after_ms, rule->grace_ms));

	if (h->dropped_ms != 0) /* the latest start among the runs that were trimmed */
		met_ms = num_max(met_ms, h->dropped_ms + JOB_EARLY_MS);
	for (;;) {
		uint64_t due_ms = schedule_next(rule->schedule, met_ms), start_ms;

		if (due_ms == UINT64_MAX)
			return 0;
		start_ms = last_start_until(h, due_ms + rule->grace_ms);
		if (start_ms == 0 || start_ms + JOB_EARLY_MS < due_ms)
			return due_ms; /* no run has started, or the last one started too early */
		met_ms = start_ms + JOB_EARLY_MS;
	}
}

/*
 * Return the first due time that no run has met, and whose grace period ends after after_ms, for a
 * job that is due every_ms after its last start. Return 0 if there is no time to count from.
 */
static uint64_t unmet_by_interval(const struct job_history *h, const struct job_rule *rule,
				  uint64_t after_ms)
{
	/* Count from the last start, which may have been trimmed, or from the declaration. */
	uint64_t base_ms =
		num_max(num_max(rule->since_ms, h->dropped_ms), last_start_until(h, after_ms));
	uint64_t due_ms = base_ms + rule->every_ms;

	if (base_ms == 0)
		return 0;
	/* The due times recur while nothing runs. Skip those whose grace is over by after_ms. */
	if (due_ms + rule->grace_ms <= after_ms) {
		uint64_t skipped = (after_ms - rule->grace_ms - due_ms) / rule->every_ms + 1;

		due_ms += skipped * rule->every_ms;
	}
	/* Each run that starts in time meets the due time, and begins a new interval. */
	while (last_start_until(h, due_ms + rule->grace_ms) > base_ms) {
		base_ms = last_start_until(h, due_ms + rule->grace_ms);
		due_ms = base_ms + rule->every_ms;
	}
	return due_ms;
}

/* Return the first due time that no run has met and whose grace ends after after_ms, or 0. */
static uint64_t first_unmet(const struct job_history *h, const struct job_rule *rule,
			    uint64_t after_ms)
{
	return rule->schedule != NULL ? unmet_by_schedule(h, rule, after_ms)
				      : unmet_by_interval(h, rule, after_ms);
}

/* --- The state. */

uint64_t job_run_limit_ms(const struct job_rule *rule, const struct job_run *run)
{
	uint64_t due_ms;

	if (rule->max_run_ms != 0)
		return rule->max_run_ms;
	if (run->phase == JOB_STARTED)
		return rule->grace_ms;
	if (rule->schedule == NULL)
		return rule->every_ms + rule->grace_ms;
	/* Skip the due time that the run has met by starting early. */
	due_ms = schedule_next(rule->schedule, run->start_ms + JOB_EARLY_MS);
	return due_ms == UINT64_MAX ? 0 : due_ms - run->start_ms + rule->grace_ms;
}

/* Return until when a run whose outcome was at time_ms outweighs later successes, or 0. */
static uint64_t hangs_until_ms(const struct job_rule *rule, const struct job_run *run,
			       uint64_t time_ms)
{
	if (run->phase == JOB_STARTED)
		return time_ms + num_max(job_run_limit_ms(rule, run), JOB_HANG_MIN_MS);
	return run->phase == JOB_ATTACHED ? UINT64_MAX : 0;
}

void job_history_pin(struct job_history *h, const struct job_history *source,
		     const struct job_rule *rule, uint64_t now_ms)
{
	for (struct job_run *r = h->runs; r < h->runs + h->count; r++) {
		const struct job_run *run = job_history_find(source, r->id);

		if (run == NULL || run->phase != JOB_STARTED || run->is_anonymous)
			continue;
		if (hangs_until_ms(rule, run, run->start_ms + job_run_limit_ms(rule, run)) > now_ms)
			r->is_pinned = true;
	}
}

/* Return the time of a run's outcome. It is in the future, or UINT64_MAX, if there is none yet. */
static uint64_t outcome_ms(const struct job_history *h, const struct job_rule *rule,
			   const struct job_run *run)
{
	uint64_t limit_ms;

	if (is_finished(run))
		return run->phase_ms;
	limit_ms = job_run_limit_ms(rule, run);
	return limit_ms == 0 || !is_open(h, run) ? UINT64_MAX : run->start_ms + limit_ms;
}

/*
 * Return the result of a run that has reached its outcome, so an unfinished run counts as hung. If
 * run is NULL, return the result of a job that has no outcome yet.
 */
static struct job_result result_of(const struct job_run *run)
{
	struct job_result result = { .state = PEER_UP, .cause = PEER_NO_CAUSE };

	if (run == NULL)
		return result;
	result.id = run->id;
	result.status = run->status;
	if (run->phase == JOB_ENDED)
		result.cause = run->status == 0 ? PEER_HEARD : PEER_EXIT;
	else
		result.cause = run->phase == JOB_LOST ? PEER_GONE : PEER_HUNG;
	if (result.cause != PEER_HEARD)
		result.state = PEER_DOWN;
	return result;
}

/* Return whether a run is in progress. hang_ms is when it exceeds its maximum run time. */
static bool is_running(const struct job_history *h, const struct job_run *run, uint64_t hang_ms,
		       uint64_t now_ms)
{
	if (run->phase == JOB_ATTACHED)
		return true;
	return run->phase == JOB_STARTED && hang_ms > now_ms && is_open(h, run);
}

/*
 * Derive the job's result from the outcomes of its runs, regardless of due times, and count the
 * runs in progress. Lower s->change_ms to the next time at which that result may change by itself.
 * Return the time of the latest outcome, or 0.
 */
static uint64_t evaluate_runs(const struct job_history *h, const struct job_rule *rule,
			      uint64_t now_ms, struct job_state *s)
{
	struct choice latest_outcome = { .run = NULL }; /* all choices start empty */
	struct choice latest_hung = latest_outcome, latest_detached = latest_outcome;

	for (const struct job_run *run = h->runs; run < h->runs + h->count; run++) {
		uint64_t outcome_at_ms = outcome_ms(h, rule, run);
		bool has_outcome = is_finished(run) || outcome_at_ms <= now_ms;

		if (has_outcome) {
			uint64_t hang_end_ms = hangs_until_ms(rule, run, outcome_at_ms);

			keep_latest(&latest_outcome, run, outcome_at_ms);
			if (hang_end_ms > now_ms) {
				keep_latest(&latest_hung, run, outcome_at_ms);
				s->change_ms = num_min(s->change_ms, hang_end_ms);
			}
		} else {
			/* The run becomes hung at that time, unless it finishes first. */
			s->change_ms = num_min(s->change_ms, outcome_at_ms);
		}
		if (run->phase == JOB_DETACHED)
			keep_latest(&latest_detached, run, run->phase_ms);
		s->running += is_running(h, run, outcome_at_ms, now_ms) ? 1 : 0;
	}
	s->result = result_of(latest_outcome.run);
	s->outcome_ms = latest_outcome.key;
	/* A run that still hangs overrides a later success. */
	if (s->result.state == PEER_UP && latest_hung.run != NULL) {
		s->result = result_of(latest_hung.run);
		s->outcome_ms = latest_hung.key;
	}
	/* The job is suspect if a run's connection has broken since the latest outcome. */
	if (s->result.state == PEER_UP && latest_detached.run != NULL &&
	    latest_detached.key >= latest_outcome.key)
		s->result = (struct job_result){ .state = PEER_SUSPECT,
						 .cause = PEER_UNREACHABLE,
						 .id = latest_detached.run->id };
	return latest_outcome.key;
}

/*
 * Find the first unmet due time whose grace period ends after after_ms. If that grace period is
 * over, store the due time in s->missed_ms. Store the next one that can be met in s->due_ms.
 */
static void evaluate_due_times(const struct job_history *h, const struct job_rule *rule,
			       uint64_t after_ms, uint64_t now_ms, struct job_state *s)
{
	s->due_ms = first_unmet(h, rule, after_ms);
	if (s->due_ms == 0)
		return; /* nothing is due */
	if (s->due_ms + rule->grace_ms > now_ms) {
		s->change_ms = num_min(s->change_ms, s->due_ms + rule->grace_ms);
		return;
	}
	s->missed_ms = s->due_ms;
	s->due_ms = first_unmet(h, rule, now_ms);
}

/* For a job that needs a success, evaluate the due times with only its last successful run. */
static void evaluate_deadline(const struct job_history *h, const struct job_rule *rule,
			      uint64_t now_ms, struct job_state *state)
{
	const struct job_run *success = last_success(h);
	struct job_history success_only = { .count = 0 };
	bool is_outcome_before_due;

	if (success != NULL)
		job_history_merge(&success_only, success);
	evaluate_due_times(&success_only, rule, success == NULL ? 0 : success->start_ms, now_ms,
			   state);
	/*
	 * A failed run makes the job down only if the job is missed, and the run has failed since
	 * the missed due time. A broken connection does not make the job suspect.
	 */
	is_outcome_before_due =
		rule->schedule != NULL && state->outcome_ms + JOB_EARLY_MS < state->missed_ms;
	if (state->missed_ms == 0 || is_outcome_before_due || state->result.state == PEER_SUSPECT)
		state->result.state = PEER_UP;
}

/*
 * Return how many failures a run counts for that has been hung since time_ms: one, plus one for
 * each due time since then, whether or not other runs met it. Stop counting at rule->fall.
 */
static uint32_t count_hang(const struct job_rule *rule, const struct job_run *run, uint64_t time_ms,
			   uint64_t now_ms, struct job_state *s)
{
	uint32_t count = 1;

	for (; count < rule->fall; count++) {
		/* Advance to the next due time. Intervals count from the start of the run. */
		if (rule->schedule != NULL)
			time_ms = schedule_next(rule->schedule, time_ms);
		else
			time_ms += rule->every_ms - (time_ms - run->start_ms) % rule->every_ms;
		if (time_ms > now_ms) {
			s->change_ms = num_min(s->change_ms, time_ms); /* the count grows then */
			break;
		}
	}
	return count;
}

/*
 * Count the job's consecutive failures in s->failures: the failed runs and missed due times since
 * the last success, and the runs that still hang. Count the runs that have exited in s->exits too.
 *
 * hangs_until_ms returns the time until which a hung run overrides later successes. Lower
 * s->change_ms to the time at which the count next grows.
 */
static void count_failures(const struct job_history *h, const struct job_rule *rule,
			   uint64_t now_ms, struct job_state *s)
{
	uint64_t last_success_ms = 0, hang_failures = 0, counted_until_ms;

	for (const struct job_run *run = h->runs; run < h->runs + h->count; run++)
		if (run->phase == JOB_ENDED && run->status == 0)
			last_success_ms = num_max(last_success_ms, run->phase_ms);
	for (const struct job_run *run = h->runs; run < h->runs + h->count; run++) {
		uint64_t failed_ms = outcome_ms(h, rule, run);

		if (result_of(run).state != PEER_DOWN)
			continue;
		if (!is_finished(run) && failed_ms > now_ms)
			continue; /* it has not exceeded its maximum run time yet */
		if (failed_ms < last_success_ms && hangs_until_ms(rule, run, failed_ms) <= now_ms)
			continue; /* a later success has cleared this failure */
		s->failures++;
		s->exits += run->phase == JOB_ENDED ? 1 : 0;
		if (hangs_until_ms(rule, run, failed_ms) > now_ms)
			hang_failures =
				num_max(hang_failures, count_hang(rule, run, failed_ms, now_ms, s));
	}
	/*
	 * A run that started after the last success has been dropped from the full history. Its
	 * failure can no longer be counted, so assume the maximum.
	 */
	if (h->dropped_ms > last_success_ms)
		s->failures += JOB_FALL_MAX;
	/* Add one failure for each missed due time, until the count makes the job down. */
	for (counted_until_ms = last_success_ms; s->failures < rule->fall; s->failures++) {
		uint64_t due_ms = first_unmet(h, rule, counted_until_ms);

		counted_until_ms = due_ms == 0 ? UINT64_MAX : due_ms + rule->grace_ms;
		if (counted_until_ms > now_ms) { /* its grace period has not ended yet */
			s->change_ms = num_min(s->change_ms, counted_until_ms);
			break;
		}
	}
	/*
	 * A hung run counts the due times that have passed since it hung. s->failures may include
	 * the same ones, so take the greater count instead of the sum.
	 */
	s->failures = (uint32_t)num_max(s->failures, hang_failures);
}

struct job_state job_evaluate(const struct job_history *h, const struct job_rule *rule,
			      uint64_t now_ms)
{
	struct job_state state = { .change_ms = UINT64_MAX,
				   .last_start_ms = last_start_until(h, UINT64_MAX) };
	uint64_t latest_outcome_ms = evaluate_runs(h, rule, now_ms, &state);
	uint32_t min_exits;

	assert(rule->schedule != NULL || rule->every_ms > 0);
	if (rule->needs_success)
		evaluate_deadline(h, rule, now_ms, &state);
	else
		evaluate_due_times(h, rule, latest_outcome_ms, now_ms, &state);
	if (state.missed_ms == 0 && state.result.state != PEER_DOWN)
		return state; /* no failure to count */
	if (rule->fall > 1)
		count_failures(h, rule, now_ms, &state);
	/* Count at least the present failure, even if count_failures was not called. */
	state.failures = state.failures == 0 ? 1 : state.failures;
	min_exits = state.result.cause == PEER_EXIT ? 1 : 0; /* failures with an exit status */
	state.exits = state.exits == 0 ? min_exits : state.exits;
	return state;
}
