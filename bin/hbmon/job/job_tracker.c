/*
 * Records the start and end reports of periodic jobs, and derives each job's state from the records
 * of all monitors.
 *
 * All information about runs is in the shared state; the tracker itself keeps only their
 * connections. After any change, update() corrects this monitor's record of the job, and evaluates
 * the merged records of all monitors. The job's publisher (job_publisher.h) then decides what to
 * show of the result. Restarts and reloads use the same function.
 */
#include "bin/hbmon/job/job_tracker.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "codec/hash/xxh.h"
#include "collections/list.h"
#include "collections/map.h"
#include "core/detect/excuse.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/hbmon/job/job_declaration.h"
#include "bin/hbmon/job/job_publisher.h"
#include "bin/hbmon/job/job_rid.h"
#include "bin/hbmon/job/job_store.h"
#include "bin/hbmon/job/undeclared_job.h"
#include "bin/hbmon/notify/wording.h"

#include "base/banned.h"

enum {
	TICK_MS = 1000, /* between checks for clock steps and stalls */
	TIMEOUT_MIN_MS = 1000, /* well above the delay of a TCP acknowledgment */
	REPORT_INTERVAL_MS = 100, /* the sustained rate of one job's reports */
	REPORT_BURST = 300,
	RATE_WARNING_MS = 60000 /* between warnings about one job's rate */
};

static_assert((int)HEARTBEAT_OUTPUT_BYTES == (int)JOB_RECORD_OUTPUT_BYTES, "output fits");

struct job_link {
	struct job_link *next, **prev_next;
	struct job_entry *job;
	struct job_run run;
};

struct job_entry {
	struct job_tracker *owner;
	const struct job_declaration *declaration; /* NULL if the job is not declared */
	struct job_link *links;
	struct loop_timer *timer; /* runs update */
	struct job_publisher *publisher;
	uint64_t reconnect_until_ms; /* loop time after which a detached run is lost */
	/* When each rate limit is fully restored. A leaked ping ID cannot block hbmon run. */
	uint64_t pings_paid_ms, reports_paid_ms;
	uint64_t quiet_until_ms; /* no warning about the rate until this time */
	uint64_t last_ping_ms; /* Unix time that was given to the last ping */
	uint64_t set_back_ms; /* how far backward clock steps have moved the record */
	struct job_record_origin origin; /* its latest times are valid if is_written */
	bool is_written; /* this process has written times to the record */
	bool is_first_record; /* see job_store_inherit */
	char name[HEARTBEAT_NAME_BYTES + 1];
};

struct job_tracker {
	struct job_tracker_config config;
	struct job_declarations declared, prepared;
	struct job_outputs *outputs;
	struct map names; /* job name -> index in entries */
	struct job_entry **entries;
	size_t cap;
	struct loop_timer *tick_timer;
	uint64_t timeout_ms;
	uint64_t offset_ms; /* of the wall clock from the loop's clock, modulo 2^64 */
	uint64_t ticked_ms, catch_up_until_ms; /* times of the loop's clock */
	uint64_t stalled_ms; /* when the last stall began, on the loop's clock; or 0 */
	struct excuse stalls;
	bool is_running, has_warned_of_skew;
};

/* --- Time. */

static void schedule_all(const struct job_tracker *j)
{
	for (size_t i = 0; i < j->names.count; i++)
		loop_timer_set(j->entries[i]->timer, 0);
}

static struct job_store_query query_of(const struct job_entry *e, uint64_t now_ms)
{
	const struct job_rule *rule = e->declaration == NULL ? NULL : &e->declaration->rule;

	return (struct job_store_query){ span_str(e->name), rule, now_ms };
}

static uint64_t write_own(struct job_entry *e, struct job_record *own)
{
	struct job_store_query query = query_of(e, clock_now_ms() + e->owner->offset_ms);
	struct job_record old;

	if (!e->is_written) {
		job_store_read_own(e->owner->config.shared, query.name, &old);
		e->origin.stored_ms = e->origin.moved_ms = (int64_t)job_record_latest_ms(&old);
	}
	e->is_written = true;
	return job_store_write_own(e->owner->config.shared, &query, own);
}

/*
 * Return how far a clock step moves the times of a job. A forward step may be time that has really
 * passed, as for a paused virtual machine, and must not skip the due times of a schedule. For such
 * a job, it only undoes backward steps.
 */
static int64_t shift_for_step(struct job_entry *e, int64_t step_ms)
{
	int64_t undone_ms = step_ms < (int64_t)e->set_back_ms ? step_ms : (int64_t)e->set_back_ms;
	bool has_schedule;

	e->set_back_ms -= (uint64_t)undone_ms; /* a backward step is negative, so it adds to this */
	has_schedule = e->declaration != NULL && e->declaration->rule.schedule != NULL;
	return has_schedule ? undone_ms : step_ms;
}

/*
 * Adjust every job to a step of the wall clock. Move the times that were read from the clock before
 * the step, so that durations stay the same.
 */
static void follow_step(struct job_tracker *tracker, int64_t step_ms)
{
	struct job_record own;

	tracker->offset_ms += (uint64_t)step_ms;
	for (size_t i = 0; i < tracker->names.count; i++) {
		struct job_entry *job = tracker->entries[i];
		/*
		 * This is step_ms, except after a forward step for a job with a cron schedule,
		 * whose due times must not be skipped.
		 */
		int64_t shift_ms = shift_for_step(job, step_ms);

		job->last_ping_ms = 0; /* the next ping need not follow a time of the old clock */
		if (shift_ms != step_ms) /* reports from the skipped time may be on their way */
			job_publisher_await_reports(job->publisher);
		for (struct job_link *link = job->links; link != NULL; link = link->next)
			link->run.start_ms += (uint64_t)shift_ms;
		job->origin.start_ms += shift_ms;
		if (!job->is_written || shift_ms == 0)
			continue; /* the record has no times of this process, or they do not move */
		job_store_read_own(tracker->config.shared, span_str(job->name), &own);
		job_record_follow_step(&own, &job->origin, shift_ms);
		(void)write_own(job, &own); /* nothing waits for it */
	}
	schedule_all(tracker);
}

/* Return the Unix time, after dealing with a clock step or a stall since the last call. */
static uint64_t read_clock(struct job_tracker *j)
{
	int64_t step_ms = (int64_t)(clock_wall_offset_ms() - j->offset_ms);
	uint64_t now_ms = clock_now_ms();

	if (step_ms >= CLOCK_STEP_MS || step_ms <= -CLOCK_STEP_MS)
		follow_step(j, step_ms);
	/*
	 * While there are jobs, a timer calls this every TICK_MS, so a much longer gap is a stall.
	 * Allow time for delayed reports, unless stalls keep recurring (excuse_add fails).
	 */
	if (now_ms > j->ticked_ms + TICK_MS + JOB_CATCH_UP_MS && j->names.count > 0 &&
	    excuse_add(&j->stalls, j->ticked_ms, now_ms, j->timeout_ms)) {
		j->stalled_ms = j->ticked_ms;
		j->catch_up_until_ms = now_ms + JOB_CATCH_UP_MS;
	}
	j->ticked_ms = now_ms;
	return now_ms + j->offset_ms;
}

static void on_tick(void *arg)
{
	struct job_tracker *j = arg;

	(void)read_clock(j);
	loop_timer_set(j->tick_timer, loop_now_ms(j->config.loop) + TICK_MS);
}

/* --- Correcting this monitor's record. */

static bool is_linked(const struct job_entry *e, uint64_t id)
{
	for (const struct job_link *link = e->links; link != NULL; link = link->next)
		if (link->run.id == id)
			return true;
	return false;
}

static void await_reconnection(struct job_entry *e)
{
	e->reconnect_until_ms =
		num_max(clock_now_ms() + e->owner->timeout_ms, e->owner->catch_up_until_ms);
}

/* Take over the records of former monitors. Their runs get the time to connect to this monitor. */
static void inherit(struct job_entry *e, uint64_t now_ms)
{
	struct job_store_query query = query_of(e, now_ms);

	if (job_store_inherit(e->owner->config.shared, &query, &e->is_first_record))
		await_reconnection(e);
}

/*
 * Update the runs that have no connection. A run that an earlier process of this monitor left
 * attached becomes detached, and is lost unless it reconnects in time. Return whether h has
 * changed.
 */
static bool correct_runs(struct job_entry *e, struct job_history *h)
{
	bool is_changed = false;

	for (struct job_run *run = h->runs; run < h->runs + h->count; run++) {
		if (run->phase == JOB_ATTACHED && !is_linked(e, run->id)) {
			run->phase = JOB_DETACHED;
			await_reconnection(e);
			is_changed = true;
		} else if (run->phase == JOB_DETACHED && clock_now_ms() >= e->reconnect_until_ms) {
			run->phase = JOB_LOST;
			is_changed = true;
		}
	}
	return is_changed;
}

/*
 * Record a new or removed declaration in own, and return whether own has changed. since_ms is the
 * time of the declaration in the merged records, which is now_ms if no live monitor has it yet.
 */
static bool correct_declaration(const struct job_entry *job, struct job_record *own,
				uint64_t since_ms, uint64_t now_ms)
{
	struct shared_view cluster = shared_state_view(job->owner->config.shared);
	struct job_store_query query = query_of(job, now_ms);
	uint64_t id = job->declaration == NULL ? 0 : job->declaration->id;
	bool is_new_to_cluster = id != 0 && own->declaration != id && since_ms == now_ms;

	if (own->declaration == id && (id == 0 || own->declared_ms == since_ms))
		return false; /* the record is up to date; an ID of 0 means undeclared */
	/* A renewal overrules the earlier time of a monitor that has missed this change. */
	if (is_new_to_cluster && cluster.live >= cluster.quorum)
		job_store_renew(job->owner->config.shared, &query, id);
	own->declaration = id;
	own->declared_ms = id == 0 ? 0 : since_ms;
	return true;
}

/*
 * Correct this monitor's record of a job for runs that have lost their connection, and for times
 * that lie in the future.
 */
static void correct_own(struct job_entry *e, uint64_t now_ms)
{
	struct job_record own;
	int64_t shift_ms = 0;
	bool is_changed;

	job_store_read_own(e->owner->config.shared, span_str(e->name), &own);
	is_changed = correct_runs(e, &own.history);
	/* The clock was set back while the monitor was not running. */
	if (job_record_latest_ms(&own) > now_ms + JOB_STORE_SKEW_MS) {
		shift_ms = shift_for_step(e, (int64_t)now_ms - (int64_t)job_record_latest_ms(&own));
		job_record_shift(&own, shift_ms);
		is_changed = true;
	}
	if (is_changed)
		(void)write_own(e, &own); /* nothing waits for it */
	e->origin.moved_ms += shift_ms; /* a later clock step may have to undo this shift */
}

/* Take over a failure from before the job was declared, so that only a success resolves it. */
static void adopt_undeclared_failure(struct job_entry *e, uint64_t now_ms)
{
	struct shared_state *shared = e->owner->config.shared;
	const struct job_store_query query = query_of(e, now_ms);
	const struct undeclared_job failure = undeclared_job_read(shared, query.name);
	struct job_record record = { .declaration = 0 };
	const struct job_run *last;

	if (failure.run.status == 0)
		return;
	(void)job_store_read_all(shared, &query, &record); /* update() warns of skew */
	last = job_history_last_ended(&record.history);
	if (last != NULL && last->id != failure.run.id && last->phase_ms >= failure.run.phase_ms) {
		undeclared_job_dismiss(shared, query.name);
	} else if (job_history_find(&record.history, failure.run.id) == NULL) {
		job_store_read_own(shared, query.name, &record);
		job_history_observe(&record.history, &failure.run);
		record.output_run = failure.run.id;
		record.output = failure.output;
		(void)write_own(e, &record); /* nothing waits for it */
	}
}

/* --- Evaluating. */

/*
 * Merge the records of all monitors into *v. If the job is declared, also evaluate its state.
 * Return the name of a monitor whose record was ignored because its clock is ahead, or NULL.
 */
static const char *read_view(const struct job_entry *e, uint64_t now_ms, struct job_view *v)
{
	struct job_store_query query = query_of(e, now_ms);
	struct job_record *all = &v->all;
	const char *skewed_monitor;

	v->state = (struct job_state){ .change_ms = UINT64_MAX };
	*all = (struct job_record){ .declaration =
					    e->declaration == NULL ? 0 : e->declaration->id };
	skewed_monitor = job_store_read_all(e->owner->config.shared, &query, all);
	job_record_finish(all);
	if (all->declared_ms == 0) /* no live monitor has recorded this declaration yet */
		all->declared_ms = now_ms;
	if (e->declaration == NULL)
		return skewed_monitor;
	v->schedule = e->declaration->text;
	v->rule = e->declaration->rule;
	v->rule.since_ms = all->declared_ms; /* no run was due before the job was declared */
	v->state = job_evaluate(&all->history, &v->rule, now_ms);
	return skewed_monitor;
}

static struct job_monitor_status status_of(const struct job_tracker *j, struct shared_view cluster)
{
	return (struct job_monitor_status){ .cluster = cluster,
					    .timeout_ms = j->timeout_ms,
					    .catch_up_until_ms = j->catch_up_until_ms };
}

/* Set the job's timer to the Unix time change_ms, or to the end of a wait if that is earlier. */
static void schedule_update(const struct job_entry *e, const struct job_monitor_status *monitor,
			    uint64_t change_ms)
{
	uint64_t now_ms = loop_now_ms(e->owner->config.loop);
	uint64_t at_ms = change_ms == UINT64_MAX ? UINT64_MAX : change_ms - e->owner->offset_ms;

	if (e->reconnect_until_ms > now_ms)
		at_ms = num_min(at_ms, e->reconnect_until_ms);
	at_ms = num_min(at_ms, job_publisher_due_ms(e->publisher, monitor, now_ms));
	loop_timer_set(e->timer, at_ms);
}

/*
 * Bring one job up to date: correct this monitor's record, evaluate the records of all monitors,
 * show the result, and set the timer for the next update.
 */
static void update(void *arg)
{
	struct job_entry *job = arg;
	struct job_tracker *tracker = job->owner;
	struct shared_view cluster = shared_state_view(tracker->config.shared);
	uint64_t now_ms, change_ms = UINT64_MAX;
	struct job_record own;
	struct job_view view;
	struct job_monitor_status monitor;
	const char *skewed_monitor;
	bool has_copied_ends;

	if (!tracker->is_running)
		return;
	now_ms = read_clock(tracker);
	if (cluster.is_settled)
		inherit(job, now_ms);
	if (job->declaration != NULL)
		adopt_undeclared_failure(job, now_ms);
	correct_own(job, now_ms);
	skewed_monitor = read_view(job, now_ms, &view);
	if (skewed_monitor != NULL && !tracker->has_warned_of_skew) {
		log_warning_hint(LOG_TEXT("ignoring job reports from the monitor %s, because its "
					  "clock is ahead",
					  skewed_monitor),
				 "synchronize the clocks of all monitors");
		tracker->has_warned_of_skew = true;
	}
	/*
	 * Store the declaration, and the ends of runs that only other monitors have seen. Until
	 * their tables have arrived, a write could replace a record that is about to come back.
	 */
	job_store_read_own(tracker->config.shared, span_str(job->name), &own);
	has_copied_ends = job_history_copy_ends(&own.history, &view.all.history);
	if (cluster.is_settled &&
	    (correct_declaration(job, &own, view.all.declared_ms, now_ms) || has_copied_ends))
		(void)write_own(job, &own); /* nothing waits for it */
	monitor = status_of(tracker, cluster);
	if (job->declaration != NULL) {
		job_publisher_update(job->publisher, &view, &monitor, now_ms);
		change_ms = view.state.change_ms;
	} else {
		job_publisher_update_undeclared(job->publisher, cluster.is_settled);
	}
	/* An ignored record becomes valid once this clock has caught up, so look at it again. */
	if (skewed_monitor != NULL && now_ms + JOB_STORE_SKEW_MS < change_ms)
		change_ms = now_ms + JOB_STORE_SKEW_MS;
	schedule_update(job, &monitor, change_ms);
}

/* --- Entries. */

static struct job_entry *find(const struct job_tracker *j, struct span name)
{
	const uint64_t *index = map_find(&j->names, name);

	return index == NULL ? NULL : j->entries[*index];
}

/* Return the entry of the job with this name. Create it if there is none. */
static struct job_entry *find_or_add(struct job_tracker *j, struct span name)
{
	struct job_entry *e = find(j, name);
	size_t count = j->names.count;

	if (e != NULL)
		return e;
	assert(name.len <= HEARTBEAT_NAME_BYTES);
	if (count == 0)
		on_tick(j); /* start the timer, which a monitor without jobs does not need */
	e = mem_zalloc(1, sizeof(*e));
	e->owner = j;
	e->origin.start_ms = (int64_t)(clock_now_ms() + j->offset_ms); /* Unix time */
	memcpy(e->name, name.data, name.len);
	e->publisher =
		job_publisher_new(&(struct job_publisher_config){ .name = e->name,
								  .subjects = j->config.subjects,
								  .shared = j->config.shared,
								  .outputs = j->outputs,
								  .runner = j->config.runner });
	e->timer = loop_timer_new(j->config.loop, update, e);
	await_reconnection(e); /* its record may have runs from before a restart */
	j->entries = mem_room(j->entries, count, &j->cap, sizeof(j->entries[0]));
	j->entries[count] = e;
	(void)map_add(&j->names, name, count); /* the name is new */
	return e;
}

static void add_stored(void *arg, const struct shared_entry *entry)
{
	if (heartbeat_name_is_valid(entry->key))
		(void)find_or_add(arg, entry->key);
}

static void add_subject(void *arg, struct subject *s)
{
	if (subject_type(s) == SUBJECT_JOB)
		job_publisher_restore(find_or_add(arg, span_str(subject_name(s)))->publisher,
				      s->state);
}

static void on_entry(void *arg, const struct shared_entry *entry)
{
	struct job_tracker *j = arg;

	if (j->is_running && heartbeat_name_is_valid(entry->key))
		update(find_or_add(j, entry->key));
}

static void on_operator_entry(void *arg, const struct shared_entry *entry)
{
	struct job_tracker *j = arg;
	const struct span name = span_from(entry->key, UNDECLARED_JOB_PREFIX.len);

	if (j->is_running && span_starts(entry->key, UNDECLARED_JOB_PREFIX) &&
	    heartbeat_name_is_valid(name))
		loop_timer_set(find_or_add(j, name)->timer, 0);
}

static void on_view(void *arg)
{
	schedule_all(arg);
}

/* --- Reports. */

/*
 * Charge one report to a rate limit, or return false if the limit is exhausted. *paid_ms is when
 * the limit will be fully restored; each report postpones that by REPORT_INTERVAL_MS.
 */
static bool charge_rate_limit(struct job_entry *e, uint64_t *paid_ms)
{
	uint64_t now_ms = clock_now_ms();

	if (*paid_ms < now_ms + (uint64_t)REPORT_BURST * REPORT_INTERVAL_MS) {
		*paid_ms = (*paid_ms > now_ms ? *paid_ms : now_ms) + REPORT_INTERVAL_MS;
		return true;
	}
	if (now_ms >= e->quiet_until_ms) {
		log_warning("refusing reports of the job %s: it sends more than %d per second",
			    e->name, 1000 / REPORT_INTERVAL_MS);
		e->quiet_until_ms = now_ms + RATE_WARNING_MS;
	}
	return false;
}

/*
 * Add a report about a run to own, which is this monitor's record, write that record, and update
 * the job. Return the position of the write in the shared state, for job_tracker_is_durable.
 */
static uint64_t record(struct job_entry *job, struct job_record *own, const struct job_run *run,
		       struct span output)
{
	const struct job_run *known = job_history_find(&own->history, run->id);
	const struct job_run *last_ended, *merged;
	bool is_new_failure = run->status != 0 && (known == NULL || known->phase != JOB_ENDED);
	uint64_t position;

	job_history_observe(&own->history, run);
	last_ended = job_history_last_ended(&own->history);
	/* A record keeps only the output of the run that ended last. */
	if (run->phase == JOB_ENDED && last_ended->id == run->id) {
		own->output_run = run->id;
		own->output = output;
	}
	/* If a report is repeated, the history keeps the earliest end and the worst status. */
	merged = job_history_find(&own->history, run->id);
	if (merged->phase == JOB_ENDED && merged->status == 0)
		own->success_ms = num_max(own->success_ms, merged->phase_ms);
	if (run->phase == JOB_ENDED)
		job_publisher_note_end(job->publisher, run->id);
	position = write_own(job, own);
	/* A job with a deadline stays up after a failed run, so show that failure separately. */
	if (is_new_failure && job->declaration->rule.needs_success)
		job_publisher_show_tolerated(job->publisher, run, output);
	update(job);
	return position;
}

static void free_link(struct job_link *link)
{
	LIST_UNLINK(link);
	mem_free(link);
}

void job_link_close(struct job_link *link, bool is_dead)
{
	struct job_record own;
	struct job_entry *job;
	struct job_run run;
	uint64_t now_ms;

	if (link == NULL)
		return;
	job = link->job;
	now_ms = read_clock(job->owner);
	run = link->run;
	free_link(link);
	if (!job->owner->is_running)
		return;
	if (is_linked(job, run.id))
		return; /* the run has already connected again */
	run.phase = is_dead ? JOB_LOST : JOB_DETACHED;
	run.phase_ms = now_ms;
	/*
	 * If this monitor has just stalled, the connection may have ended at any time during the
	 * stall, and before a later success. So assume that it ended when the stall began.
	 */
	if (job->owner->stalled_ms != 0 && clock_now_ms() < job->owner->catch_up_until_ms) {
		uint64_t stall_unix_ms = job->owner->stalled_ms + job->owner->offset_ms;

		if (stall_unix_ms >= run.start_ms)
			run.phase_ms = stall_unix_ms;
	}
	if (!is_dead)
		await_reconnection(job);
	job_store_read_own(job->owner->config.shared, span_str(job->name), &own);
	(void)record(job, &own, &run, span_of(NULL, 0)); /* nothing waits for it */
}

static uint64_t time_before(uint64_t time_ms, uint64_t duration_ms)
{
	return duration_ms < time_ms ? time_ms - duration_ms : 1;
}

/* Reports give ages rather than times, so the clock of the job's host does not matter. */
static struct job_run run_of(const struct heartbeat *h, uint64_t now_ms)
{
	uint64_t time_ms = time_before(now_ms, h->sent_us / 1000);
	struct job_run run = {
		.id = h->incarnation, .start_ms = time_ms, .phase_ms = now_ms, .phase = JOB_ATTACHED
	};

	if (h->type == HEARTBEAT_JOB_END) {
		/* A duration of 0 would mean that only the end of the run is known. */
		run.start_ms = time_before(time_ms, num_max(h->number, 1));
		run.phase_ms = time_ms;
		run.phase = JOB_ENDED;
		run.status = h->status;
	}
	return run;
}

/*
 * Make *link stand for the run that is now in progress on a connection. A start replaces any
 * earlier link, and the end of the linked run removes the link.
 */
static void update_link(struct job_entry *e, struct job_link **link, const struct job_run *run)
{
	if (*link != NULL && (run->phase == JOB_ATTACHED || (*link)->run.id == run->id)) {
		free_link(*link);
		*link = NULL;
	}
	if (run->phase == JOB_ATTACHED) {
		struct job_link *added = mem_alloc(sizeof(*added));

		*added = (struct job_link){ .job = e, .run = *run };
		LIST_PUSH(&e->links, added);
		*link = added;
	}
}

/* Record the end of a run of an undeclared job, and return the position of any write. */
static uint64_t add_undeclared(struct job_tracker *j, const struct heartbeat *report,
			       const struct job_run *run)
{
	uint64_t position =
		undeclared_job_add_run(j->config.shared, report->name, run, report->output);
	struct job_entry *job;

	if (position == 0)
		return 0;
	job = find_or_add(j, report->name);
	job_publisher_note_end(job->publisher, run->id);
	update(job);
	return position;
}

enum job_receipt job_tracker_add_report(struct job_tracker *j, const struct heartbeat *report,
					struct job_link **link, uint64_t *position_out)
{
	struct job_entry *job = find(j, report->name);
	struct job_run run = run_of(report, read_clock(j));
	struct job_record own;
	bool ends_linked_run;

	*position_out = 0;
	if (job == NULL || job->declaration == NULL) {
		if (*link != NULL) /* the job's section was removed during the run */
			free_link(*link);
		*link = NULL;
		if (run.phase != JOB_ENDED)
			return JOB_RECEIPT_UNDECLARED;
		if (job != NULL && run.status != 0 &&
		    !charge_rate_limit(job, &job->reports_paid_ms))
			return JOB_RECEIPT_FULL;
		*position_out = add_undeclared(j, report, &run);
		return JOB_RECEIPT_UNDECLARED;
	}
	/* The end of a connected run is always accepted, or the run would appear killed. */
	ends_linked_run = run.phase == JOB_ENDED && *link != NULL && (*link)->run.id == run.id;
	if (!ends_linked_run && !charge_rate_limit(job, &job->reports_paid_ms))
		return JOB_RECEIPT_FULL;
	update_link(job, link, &run);
	inherit(job, read_clock(j));
	job_store_read_own(j->config.shared, report->name, &own);
	if (run.phase == JOB_ATTACHED) /* a start report has the host in place of output */
		job_record_set_host(&own, run.id, report->output);
	*position_out = record(job, &own, &run, report->output);
	return JOB_RECEIPT_RECORDED;
}

/*
 * Return the run that a ping (a report over HTTP) starts or ends. The client may name its run with
 * an ID, called a rid. A run without a rid is anonymous.
 */
static struct job_run run_of_ping(const struct job_entry *job, const struct job_ping *ping,
				  uint64_t now_ms)
{
	struct span monitor = span_str(shared_state_name(job->owner->config.shared));
	struct job_run run = { .start_ms = now_ms,
			       .phase_ms = now_ms,
			       .phase = JOB_STARTED,
			       .is_anonymous = ping->run_id.len == 0 };
	struct job_store_query query = query_of(job, now_ms);
	struct job_record all = { .declaration = 0 };
	const struct job_run *earlier;
	uint64_t hash;

	hash = run.is_anonymous ? xxh3(monitor, now_ms) : xxh3(ping->run_id, 0);
	run.id = hash >> 11 | 1; /* never 0, and below 2^53, which JSON readers keep exact */
	if (ping->kind == JOB_PING_START && run.is_anonymous)
		return run; /* always a new run */

	/* Look for an earlier run that the ping may belong to. */
	(void)job_store_read_all(job->owner->config.shared, &query, &all);
	/*
	 * job_record_finish trims the old runs. Keep them if the ping has a rid: a new run that got
	 * the ID of a trimmed one would vanish with it.
	 */
	if (run.is_anonymous)
		job_record_finish(&all);
	earlier = run.is_anonymous ? job_history_open_anonymous(&all.history)
				   : job_rid_last_use(&all.history, run.id);
	if (earlier != NULL && job_rid_is_reused(&all.history, ping, earlier, now_ms)) {
		run.id = job_rid_next_id(&all.history, earlier->id); /* a new run with an old rid */
	} else if (earlier != NULL) { /* the ping belongs to that run */
		run.id = earlier->id;
		run.start_ms = earlier->start_ms < now_ms ? earlier->start_ms : now_ms;
	}
	if (ping->kind == JOB_PING_START)
		return run;
	run.phase = JOB_ENDED;
	run.status = ping->status;
	return run;
}

bool job_tracker_admit_ping(struct job_tracker *j, struct span name)
{
	struct job_entry *e = find(j, name);

	return e == NULL || charge_rate_limit(e, &e->pings_paid_ms);
}

bool job_tracker_add_ping(struct job_tracker *j, const struct job_ping *ping,
			  uint64_t *position_out)
{
	struct job_entry *job = find(j, ping->name);
	uint64_t now_ms = read_clock(j);
	struct span output = wording_tail(ping->output, JOB_RECORD_OUTPUT_BYTES);
	struct job_record own;
	struct job_run run;

	if (job == NULL || job->declaration == NULL)
		return false;
	/*
	 * Give each ping of the job a later time than the last, which keeps them in order. The rate
	 * limit keeps that time from running more than REPORT_BURST ms ahead of the clock.
	 */
	job->last_ping_ms = now_ms > job->last_ping_ms ? now_ms : job->last_ping_ms + 1;
	inherit(job, now_ms);
	run = run_of_ping(job, ping, job->last_ping_ms);
	job_store_read_own(j->config.shared, ping->name, &own);
	if (ping->kind == JOB_PING_START)
		job_record_set_host(&own, run.id, ping->host);
	*position_out = record(job, &own, &run, output);
	return true;
}

void job_tracker_subscribe(struct job_tracker *j, loop_fn *on_durable, void *arg)
{
	shared_state_subscribe(j->config.shared, SHARED_JOB,
			       &(struct shared_subscriber){ .on_durable = on_durable, .arg = arg });
}

bool job_tracker_is_durable(const struct job_tracker *j, uint64_t position)
{
	return position == 0 || shared_state_is_durable(j->config.shared, position);
}

uint64_t job_tracker_timeout_ms(const struct job_tracker *j)
{
	return j->timeout_ms;
}

static int compare_newest_first(const void *left, const void *right)
{
	const struct job_run *a = left, *b = right;

	return (a->start_ms < b->start_ms) - (a->start_ms > b->start_ms);
}

bool job_tracker_details(const struct job_tracker *j, struct span name, struct job_details *out)
{
	const struct job_entry *e = find(j, name);
	const struct job_run *last;
	struct job_view v;
	struct job_run *runs;

	if (e == NULL || e->declaration == NULL)
		return false;
	(void)read_view(e, clock_now_ms() + j->offset_ms, &v); /* update() warns of skew */
	*out = (struct job_details){
		.schedule = e->declaration->text,
		.last_start_ms = v.state.last_start_ms,
		.last_success_ms = v.all.success_ms,
		.next_due_ms = v.state.due_ms,
		.last_status = -1,
		.running = v.state.running,
	};
	last = job_history_last_ended(&v.all.history);
	runs = v.all.history.runs;
	if (last != NULL) {
		out->last_end_ms = last->phase_ms;
		out->last_status = last->status;
		out->output = job_outputs_find(j->outputs, name, last->id);
	}
	qsort(runs, v.all.history.count, sizeof(runs[0]), compare_newest_first);
	out->run_count = num_min(v.all.history.count, JOB_RUNS_KEPT);
	for (size_t i = 0; i < out->run_count; i++)
		out->runs[i] = (struct job_run_details){ runs[i], job_outputs_find(j->outputs, name,
										   runs[i].id) };
	return true;
}

/* --- Lifecycle. */

struct job_tracker *job_tracker_new(const struct job_tracker_config *config)
{
	struct job_tracker *j = mem_zalloc(1, sizeof(*j));

	j->config = *config;
	j->outputs = job_outputs_new(config->journal);
	map_init(&j->names, 0); /* no seed: the names are authenticated */
	j->tick_timer = loop_timer_new(config->loop, on_tick, j);
	j->offset_ms = clock_wall_offset_ms();
	shared_state_subscribe(
		config->shared, SHARED_JOB,
		&(struct shared_subscriber){ .on_entry = on_entry, .on_view = on_view, .arg = j });
	shared_state_subscribe(
		config->shared, SHARED_OPERATOR,
		&(struct shared_subscriber){ .on_entry = on_operator_entry, .arg = j });
	return j;
}

int job_tracker_check(const struct config_sections *sections, struct err *err)
{
	struct job_declarations list = { .all = NULL };
	int r = job_declarations_read(&list, sections, err);

	job_declarations_release(&list);
	return r;
}

int job_tracker_prepare(struct job_tracker *j, const struct config_sections *sections,
			struct err *err)
{
	job_declarations_release(&j->prepared);
	return job_declarations_read(&j->prepared, sections, err);
}

static bool is_declared(void *arg, struct span name)
{
	const struct job_entry *e = find(arg, name);

	return e != NULL && e->declaration != NULL;
}

void job_tracker_adopt(struct job_tracker *j, uint64_t detect_ms)
{
	j->timeout_ms = detect_ms > TIMEOUT_MIN_MS ? detect_ms : TIMEOUT_MIN_MS;
	/* On the first call, also add the jobs that were restored from disk. */
	if (!j->is_running) {
		j->is_running = true;
		j->catch_up_until_ms = clock_now_ms() + JOB_CATCH_UP_MS;
		shared_state_each(j->config.shared, SHARED_JOB, add_stored, j);
		shared_state_each(j->config.shared, SHARED_OPERATOR, on_operator_entry, j);
		subject_table_each(j->config.subjects, add_subject, j);
	}
	for (size_t i = 0; i < j->names.count; i++)
		j->entries[i]->declaration = NULL;
	job_declarations_release(&j->declared);
	j->declared = j->prepared;
	j->prepared = (struct job_declarations){ .all = NULL };
	for (size_t i = 0; i < j->declared.count; i++)
		find_or_add(j, span_str(j->declared.all[i].name))->declaration =
			&j->declared.all[i];
	job_outputs_retain(j->outputs, is_declared, j);
	for (size_t i = 0; i < j->names.count; i++)
		update(j->entries[i]);
}

void job_tracker_stop(struct job_tracker *j)
{
	if (j == NULL || !j->is_running)
		return;
	j->is_running = false;
	job_outputs_save(j->outputs);
}

void job_tracker_free(struct job_tracker *j)
{
	if (j == NULL)
		return;
	for (size_t i = 0; i < j->names.count; i++) {
		assert(j->entries[i]->links == NULL);
		loop_timer_free(j->entries[i]->timer);
		job_publisher_free(j->entries[i]->publisher);
		mem_free(j->entries[i]);
	}
	job_declarations_release(&j->declared);
	job_declarations_release(&j->prepared);
	loop_timer_free(j->tick_timer);
	job_outputs_free(j->outputs);
	mem_free(j->entries);
	map_release(&j->names);
	mem_free(j);
}
