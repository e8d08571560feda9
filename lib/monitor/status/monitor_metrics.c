/*
 * Metric names follow prometheus.io/docs/practices/naming: base units, and _total for counters.
 */
#include "monitor/status/monitor_metrics.h"

#include "daemon/metrics.h"

#include "base/banned.h"

static const uint64_t bucket_ms[MONITOR_METRICS_BUCKETS] = { 50,   100,  250,  500,
							     1000, 2500, 5000, 10000 };

/* In the order of enum event_kind, starting at EVENT_HOOK. */
static const char *const actions[MONITOR_METRICS_ACTIONS] = { "hook", "webhook", "escalate",
							      "restart" };

static void add_change(struct monitor_metrics *m, const struct event *e)
{
	size_t i = 0;

	m->changes[e->state]++;
	m->mistakes += e->previous == PEER_SUSPECT && e->state == PEER_UP;
	if (e->state != PEER_DOWN || e->previous != PEER_SUSPECT)
		return;
	while (i < MONITOR_METRICS_BUCKETS && e->silent_ms > bucket_ms[i])
		i++;
	m->detections[i]++;
	m->detection_ms += e->silent_ms;
}

void monitor_metrics_count(struct monitor_metrics *m, const struct event *e)
{
	if (e->kind == EVENT_STATE_CHANGE) {
		if (e->state != e->previous)
			add_change(m, e);
	} else if (e->kind != EVENT_DROPPED) {
		uint64_t *counts = event_cause_is_success(e->cause) ? m->done : m->failed;

		counts[e->kind - EVENT_HOOK]++;
	}
}

struct subject_totals {
	const struct metrics_writer *writer;
	size_t states[PEER_LEFT + 1];
};

static void write_subject(void *arg, struct subject *s)
{
	struct subject_totals *totals = arg;
	const struct metrics_label label = { subject_is_job(s) ? "job_name" : "sender",
					     subject_name(s) };

	totals->states[s->state]++;
	metrics_sample(totals->writer, &label, 1, s->state == PEER_UP || s->state == PEER_SUSPECT);
}

static void write_state(const struct metrics_writer *w, int state, uint64_t value)
{
	metrics_sample(w, &(struct metrics_label){ "state", peer_state_names[state] }, 1, value);
}

static void write_action(const struct metrics_writer *w, const char *action, const char *result,
			 uint64_t value)
{
	const struct metrics_label labels[] = { { "action", action }, { "result", result } };

	metrics_sample(w, labels, 2, value);
}

void monitor_metrics_write(const struct monitor_metrics *m, const struct subject_table *subjects,
			   size_t left, struct buf *out)
{
	struct metrics_writer w = { .out = out, .tool = "hbmon" };
	struct subject_totals totals = { .writer = &w };

	metrics_begin(&w, "up", METRICS_GAUGE, "Whether a sender or job is up.");
	subject_table_each(subjects, write_subject, &totals);
	metrics_begin(&w, "states", METRICS_GAUGE, "Senders and jobs in each state.");
	for (int i = PEER_UP; i <= PEER_LEFT; i++)
		write_state(&w, i, totals.states[i]);
	metrics_begin(&w, "changes_total", METRICS_COUNTER, "Transitions into each state.");
	for (int i = PEER_UP; i <= PEER_LEFT; i++)
		write_state(&w, i, m->changes[i]);
	metrics_counter(&w, "mistakes_total", "Suspicions that turned out to be false.",
			m->mistakes);
	metrics_begin(&w, "detection_seconds", METRICS_HISTOGRAM,
		      "Time from a sender's last heartbeat until it was declared down.");
	metrics_durations(&w, bucket_ms, MONITOR_METRICS_BUCKETS, m->detections, m->detection_ms);
	metrics_gauge(&w, "actions_left", "Hooks and webhooks that are running or queued.", left);
	metrics_begin(&w, "actions_total", METRICS_COUNTER,
		      "Hooks and webhooks that have finished.");
	for (size_t i = 0; i < MONITOR_METRICS_ACTIONS; i++) {
		write_action(&w, actions[i], "done", m->done[i]);
		write_action(&w, actions[i], "failed", m->failed[i]);
	}
}
