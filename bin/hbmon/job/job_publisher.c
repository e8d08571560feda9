/*
 * Decides how much of a periodic job's evaluated state this monitor can be sure of, and posts an
 * event if that differs from the job's state in the subject table.
 *
 * A job reports a failing exit status itself. Every other failure, including every missed deadline,
 * is inferred from the absence of a report. Such a failure is posted only if a quorum of monitors
 * lacks the report, and if the report cannot still be on its way.
 *
 * To show a result is to post it as the job's state. The cluster is settled once the other
 * monitors' records have had time to arrive after a start or a stall. A result's id is that of its
 * run, or the missed due time.
 */
#include "bin/hbmon/job/job_publisher.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/printable.h"
#include "os/clock.h"
#include "bin/hbmon/job/job_explanation.h"
#include "bin/hbmon/job/job_store.h"
#include "bin/hbmon/job/undeclared_job.h"

#include "base/banned.h"

enum {
	RECENT_MS = 1000, /* a failure, or a response of the canary, is recent for this long */
	RECHECK_MS = 1000 /* between updates while the canary fails */
};

struct job_publisher {
	struct job_publisher_config config;
	/* Times of the loop's clock. */
	uint64_t catch_up_until_ms; /* more spooled reports may follow until this time */
	uint64_t held_until_ms; /* see holds_failure */
	uint64_t recheck_ms; /* see awaits_canary */
	uint64_t excused_until_ms; /* end of the extra time after an outage; 0 if it is unused */
	uint64_t held_run, reported_run; /* IDs of that failure, and of the last direct report */
	uint64_t missed_ms; /* as in struct job_state, at the last update */
	bool is_restored_down; /* see awaits_success */
};

/* --- Output. */

static struct span escaped_output(const struct job_publisher *p, uint64_t run,
				  char text[static JOB_OUTPUTS_ESCAPED_BYTES])
{
	return job_outputs_escape(job_store_output(p->config.shared, span_str(p->config.name), run),
				  text);
}

static void keep_output(const struct job_publisher *p, const struct job_run *run)
{
	const struct span name = span_str(p->config.name);
	char text[JOB_OUTPUTS_ESCAPED_BYTES];

	if (run == NULL || job_outputs_find(p->config.outputs, name, run->id).len > 0)
		return;
	if (job_store_output(p->config.shared, name, run->id).data != NULL)
		job_outputs_add(p->config.outputs, name, run->id, escaped_output(p, run->id, text));
}

/* Write to text a printable explanation of a result that has no output, such as a missed run. */
static struct span escaped_explanation(const struct job_publisher *p, const struct job_view *v,
				       const struct job_result *r,
				       char text[static JOB_OUTPUTS_ESCAPED_BYTES])
{
	struct job_explanation x = {
		.result = r,
		.record = &v->all,
		.rule = &v->rule,
		.schedule = v->schedule,
		.host = job_store_host(p->config.shared, span_str(p->config.name), r->id),
	};
	struct buf line = BUF_INIT(JOB_RECORD_OUTPUT_BYTES);
	const bool keeps_lines = true;
	struct span rest;
	size_t size;

	job_explanation_write(&x, &line);
	rest = buf_span(&line);
	size = printable_copy(text, JOB_OUTPUTS_ESCAPED_BYTES, &rest, keeps_lines);
	buf_release(&line);
	return span_of(text, size);
}

/* --- Events. */

static struct subject *find_subject(const struct job_publisher *p)
{
	struct subject *s =
		subject_table_find(p->config.subjects, span_str(p->config.name), SUBJECT_JOB);

	return s == NULL || s->state == PEER_UNKNOWN ? NULL : s;
}

static bool is_down(const struct subject *s)
{
	return s != NULL && s->state == PEER_DOWN;
}

static struct event_cause cause_of(const struct job_result *r)
{
	struct event_cause pending = { .kind = CAUSE_PENDING };

	return r->cause == PEER_NO_CAUSE ? pending : event_cause_from_peer(r->cause, r->status);
}

/* Return whether the subject shows this result. Each failure is new; a second success is not. */
static bool is_shown(const struct subject *s, const struct job_result *r)
{
	struct event last;

	if (s == NULL || s->state != r->state)
		return false;
	last = subject_last_event(s);
	return last.reason.kind == cause_of(r).kind &&
	       (r->cause == PEER_HEARD || r->cause == PEER_UNREACHABLE ||
		last.incarnation == r->id);
}

/* Pass a result to the subject table, which posts it as an event. */
static void post(const struct job_publisher *p, const struct job_result *r, struct span output)
{
	const struct subject *s = find_subject(p);
	struct event change = {
		.name = p->config.name,
		.type = SUBJECT_JOB,
		.state = r->state,
		.previous = s == NULL ? PEER_UNKNOWN : s->state,
		.cause = cause_of(r),
		.blame = r->cause == PEER_EXIT || r->cause == PEER_HUNG ? "process" : "-",
		.incarnation = r->id,
		.output = output,
	};

	subject_table_update(p->config.subjects, &change);
}

static void show(const struct job_publisher *p, const struct job_view *v,
		 const struct job_result *r)
{
	char output[JOB_OUTPUTS_ESCAPED_BYTES];

	if (is_shown(find_subject(p), r))
		return;
	if (r->cause == PEER_EXIT || r->cause == PEER_HEARD)
		post(p, r, escaped_output(p, r->id, output));
	else
		post(p, r, escaped_explanation(p, v, r, output));
}

void job_publisher_show_tolerated(const struct job_publisher *p, const struct job_run *run,
				  struct span output)
{
	const struct subject *s = find_subject(p);
	struct job_result r = { PEER_UP, PEER_EXIT, run->status, run->id };
	char text[JOB_OUTPUTS_ESCAPED_BYTES];

	if (s != NULL && s->state == PEER_UP && !is_shown(s, &r))
		post(p, &r, job_outputs_escape(output, text));
}

/* --- Deciding what to show. */

static uint64_t catch_up_until_ms(const struct job_publisher *p,
				  const struct job_monitor_status *monitor)
{
	return num_max(p->catch_up_until_ms, monitor->catch_up_until_ms);
}

/*
 * Return whether to wait before showing the failure r, because an outage of this monitor's network
 * may explain the missing report. The canary is a known-good target that tests that network.
 *
 * While the canary fails, the job is shown as suspect. After its recovery, the job has the
 * detection time to report. The job gets that extra time again only after it has been up, or an
 * unreliable canary would hide its failure.
 *
 * p->excused_until_ms is the end of that extra time, or 0 if the job has not had it.
 */
static bool awaits_canary(struct job_publisher *p, const struct job_view *v,
			  const struct job_monitor_status *monitor, struct job_result r)
{
	const struct probe_canary *canary = probe_runner_canary(p->config.runner);
	uint64_t now_ms = clock_now_ms(), answered_ms = canary->answered_us / 1000;
	uint64_t report_due_ms = canary->recovered_us / 1000 + monitor->timeout_ms;
	bool is_canary_failing = canary->cut_off_us == UINT64_MAX;
	bool is_answer_recent = answered_ms + RECENT_MS > now_ms;
	bool is_network_proven;

	if (canary->spec == NULL)
		return false; /* no canary is configured */
	/* Grant the extra time if the job has not had it yet, and the canary has just recovered. */
	if (p->excused_until_ms == 0 && now_ms < report_due_ms)
		p->excused_until_ms = report_due_ms;
	if (p->excused_until_ms == 0)
		is_network_proven = !is_canary_failing;
	else /* one response after the extra time is enough, even if the next check has failed */
		is_network_proven = answered_ms > p->excused_until_ms;
	if (is_network_proven && is_answer_recent)
		return false;

	probe_runner_ask_canary(p->config.runner);
	p->recheck_ms = now_ms + (is_canary_failing ? RECHECK_MS : RECHECK_MS / 4);
	r.state = PEER_SUSPECT;
	r.cause = PEER_ISOLATED;
	if (is_canary_failing)
		show(p, v, &r);
	return true;
}

/* Return whether a report that changes the result r may still arrive, here or from a monitor. */
static bool may_reports_follow(const struct job_publisher *p,
			       const struct job_monitor_status *monitor, const struct job_result *r,
			       bool is_missed)
{
	if (!monitor->cluster.is_settled)
		return true;
	/* A run is gone only if its connection has died, or its time to reconnect has passed. */
	if (r->cause == PEER_GONE && !is_missed)
		return false;
	return clock_now_ms() < catch_up_until_ms(p, monitor);
}

/*
 * Return whether to show a job as suspect, if its failure is not certain or not frequent enough. A
 * job that is shown as down stays down, unless it has certainly failed too few times.
 */
static bool becomes_suspect(const struct subject *shown, bool is_reported_exit, bool is_below_fall,
			    bool is_awaiting_reports)
{
	if (is_down(shown))
		return is_below_fall && !is_awaiting_reports;
	return is_reported_exit || !is_awaiting_reports;
}

/*
 * Show as much of the job's evaluated state as this monitor can be sure of. A failure that is not
 * certain yet, or has occurred fewer times than the setting `fall`, is at most shown as suspect.
 */
static void publish(struct job_publisher *p, const struct job_view *view,
		    const struct job_monitor_status *monitor)
{
	const struct job_state *state = &view->state;
	const struct subject *shown = find_subject(p); /* NULL if the job has no state yet */
	struct job_result result = state->result;
	bool is_missed = state->missed_ms != 0, has_deadline = view->rule.needs_success;
	/* It has failed, but fewer times in a row than it takes to be down. */
	bool is_below_fall = state->failures > 0 && state->failures < view->rule.fall;
	/* The failing exit statuses that the job has reported suffice to make it down. */
	bool is_down_by_exits = result.cause == PEER_EXIT && state->exits >= view->rule.fall;
	bool is_awaiting_reports, is_inferred, is_confirmed_failure;

	/*
	 * A missed due time replaces the result of the last run. The exception is a job with a
	 * deadline whose last run has failed, because that failure explains the miss.
	 */
	if (is_missed && !(has_deadline && result.state == PEER_DOWN))
		result = (struct job_result){ .state = PEER_DOWN,
					      .cause = PEER_MISSED,
					      .id = state->missed_ms };
	if (result.state == PEER_UP)
		p->excused_until_ms = 0; /* it may get extra time after the next network outage */
	is_awaiting_reports = may_reports_follow(p, monitor, &result, is_missed);
	is_inferred = is_missed || result.cause != PEER_EXIT;

	/*
	 * A monitor that has lost its disk must not take a partial history for a recovery. Until
	 * the other monitors' records have arrived, it shows only a run that was reported to it.
	 */
	if (shown == NULL && !monitor->cluster.is_settled &&
	    (result.id == 0 || result.id != p->reported_run))
		return;
	/* A new failure that is inferred from a missing report may be due to a network outage. */
	if (result.state == PEER_DOWN && is_inferred && !is_down(shown) &&
	    awaits_canary(p, view, monitor, result))
		return;
	if (result.cause == PEER_NO_CAUSE) { /* no run has an outcome yet */
		if (shown == NULL || monitor->cluster.is_settled)
			show(p, view, &result);
		return;
	}

	is_confirmed_failure = result.state == PEER_DOWN && !is_below_fall &&
			       !is_awaiting_reports &&
			       monitor->cluster.live >= monitor->cluster.quorum;
	if (result.state == PEER_UP || is_confirmed_failure) {
		show(p, view, &result);
	} else if (is_down_by_exits && !is_missed) {
		/* The job has reported these failures itself, so they need no quorum. */
		show(p, view, &result);
	} else if (is_down_by_exits && !has_deadline && !is_shown(shown, &result)) {
		/* The miss is not certain yet, but the failed run is, so show that instead. */
		show(p, view, &state->result);
	} else {
		bool is_reported_exit = result.cause == PEER_EXIT && !is_missed;

		if (becomes_suspect(shown, is_reported_exit, is_below_fall, is_awaiting_reports)) {
			result.state = PEER_SUSPECT;
			show(p, view, &result);
		}
	}
}

/* While a spool file is being delivered, each old report makes the next one appear missed. */
static void await_backlog(struct job_publisher *p, const struct job_view *v, uint64_t now_ms)
{
	uint64_t missed_ms = v->state.missed_ms;

	if (missed_ms != 0 && missed_ms != p->missed_ms &&
	    missed_ms + v->rule.grace_ms + RECENT_MS <= now_ms)
		p->catch_up_until_ms = clock_now_ms() + JOB_CATCH_UP_MS;
	p->missed_ms = missed_ms;
}

/*
 * Return whether to wait before showing an old failure that was not reported to this process. After
 * a start, a stall or a partition, the monitors' records arrive one by one, and the next may show
 * that the failure is long over.
 */
static bool holds_failure(struct job_publisher *p, const struct job_state *state, bool is_settled,
			  uint64_t now_ms)
{
	const struct job_result *result = &state->result;
	const struct subject *shown = find_subject(p);

	if (result->state != PEER_DOWN)
		return false;
	if (result->id == p->reported_run)
		return false; /* the run has reported its end to this process */
	if (is_down(shown))
		return false; /* the job is shown as down already */
	if (shown != NULL && shown->state == PEER_SUSPECT && result->cause == PEER_GONE)
		return false; /* the job has already waited for this run to reconnect */
	/*
	 * Start the wait once for each failed run; held_run is the run that it was last started
	 * for. A run that has only just failed needs no such wait.
	 */
	if (result->id != p->held_run && state->outcome_ms + RECENT_MS <= now_ms) {
		p->held_run = result->id;
		p->held_until_ms = clock_now_ms() + JOB_CATCH_UP_MS;
	}
	return !is_settled || (result->id == p->held_run && clock_now_ms() < p->held_until_ms);
}

/* Return whether the records contain the failure that an event shows, or something after it. */
static bool accounts_for(const struct job_view *v, const struct event *failure)
{
	const struct job_run *run = job_history_find(&v->all.history, failure->incarnation);
	uint64_t early_ms = v->rule.schedule == NULL ? 0 : JOB_EARLY_MS;

	if (v->all.success_ms >= failure->since_ms)
		return true;
	if (v->all.is_renewed && v->all.declared_ms > failure->since_ms)
		return true; /* the failure belongs to a declaration that has ended */
	/* The event's incarnation is the missed due time, or else the ID of the failed run. */
	if (failure->reason.kind == CAUSE_MISSED)
		return v->state.last_start_ms + early_ms >= failure->incarnation;
	return run != NULL && (run->phase == JOB_ENDED || failure->reason.kind != CAUSE_EXIT);
}

/*
 * Return whether to keep a failure that was restored from the journal. The records may have lost it
 * because the disk was full, and their older state is no evidence of a recovery.
 */
static bool awaits_success(struct job_publisher *p, const struct job_view *v)
{
	const struct subject *s = find_subject(p);
	struct event failure;

	/* The restored failure ends with the job's first change to another state. */
	p->is_restored_down = p->is_restored_down && s != NULL && s->state == PEER_DOWN;
	if (!p->is_restored_down)
		return false;
	if (v->state.failures >= v->rule.fall)
		return false; /* the records show the job as down too */
	failure = subject_last_event(s);
	return !accounts_for(v, &failure);
}

void job_publisher_update(struct job_publisher *p, const struct job_view *v,
			  const struct job_monitor_status *monitor, uint64_t now_ms)
{
	keep_output(p, job_history_last_ended(&v->all.history));
	await_backlog(p, v, now_ms);
	if (!awaits_success(p, v) &&
	    !holds_failure(p, &v->state, monitor->cluster.is_settled, now_ms))
		publish(p, v, monitor);
	if (v->state.result.state != PEER_DOWN)
		p->held_run = 0; /* the failure that holds_failure delayed is over */
}

void job_publisher_update_undeclared(const struct job_publisher *p, bool is_settled)
{
	const struct undeclared_job job =
		undeclared_job_read(p->config.shared, span_str(p->config.name));
	const struct job_result failure = { PEER_DOWN, PEER_EXIT, job.run.status, job.run.id };
	const struct job_result success = { PEER_UP, PEER_HEARD, 0, job.run.id };
	struct subject *s = find_subject(p);
	char text[JOB_OUTPUTS_ESCAPED_BYTES];

	/* Until the view has settled, only a run that was reported here is known to be new. */
	if (!is_settled && (job.run.id == 0 || job.run.id != p->reported_run))
		return;
	if (job.run.status != 0) {
		if (!is_shown(s, &failure))
			post(p, &failure, job_outputs_escape(job.output, text));
		return;
	}
	if (s == NULL)
		return;
	if (is_down(s) && job.run.id != 0 && job.run.phase_ms >= subject_last_event(s).since_ms)
		post(p, &success, span_of(NULL, 0));
	subject_retire(s);
}

uint64_t job_publisher_due_ms(const struct job_publisher *p,
			      const struct job_monitor_status *monitor, uint64_t after_ms)
{
	const uint64_t waits[] = { catch_up_until_ms(p, monitor), p->held_until_ms, p->recheck_ms };
	uint64_t due_ms = UINT64_MAX;

	for (size_t i = 0; i < ARRAY_COUNT(waits); i++)
		if (waits[i] > after_ms && waits[i] < due_ms)
			due_ms = waits[i];
	return due_ms;
}

void job_publisher_note_end(struct job_publisher *p, uint64_t run)
{
	p->reported_run = run;
}

void job_publisher_await_reports(struct job_publisher *p)
{
	p->catch_up_until_ms = clock_now_ms() + JOB_CATCH_UP_MS;
}

/* --- Lifecycle. */

struct job_publisher *job_publisher_new(const struct job_publisher_config *config)
{
	struct job_publisher *p = mem_zalloc(1, sizeof(*p));

	p->config = *config;
	return p;
}

void job_publisher_restore(struct job_publisher *p, enum peer_state state)
{
	p->is_restored_down = state == PEER_DOWN;
}

void job_publisher_free(struct job_publisher *p)
{
	mem_free(p);
}
