/*
 * Metric names follow prometheus.io/docs/practices/naming: base units, and _total for counters.
 */
#include "monitor/status/monitor_metrics.h"

#include "base/banned.h"

static const uint64_t bucket_ms[MONITOR_METRICS_BUCKETS] = { 50,   100,  250,  500,
							     1000, 2500, 5000, 10000 };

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
	if (e->kind == EVENT_STATE_CHANGE && e->state != e->previous)
		add_change(m, e);
}

struct subject_totals {
	const struct metrics_writer *writer;
	size_t states[PEER_LEFT + 1];
};

static void write_subject(void *arg, struct subject *s)
{
	struct subject_totals *totals = arg;
	const struct metrics_label label = { subject_type(s) == SUBJECT_JOB ? "job_name" : "sender",
					     subject_name(s) };

	totals->states[s->state]++;
	metrics_sample(totals->writer, &label, 1, s->state == PEER_UP || s->state == PEER_SUSPECT);
}

static void write_state(const struct metrics_writer *w, int state, uint64_t value)
{
	metrics_sample(w, &(struct metrics_label){ "state", peer_state_names[state] }, 1, value);
}

void monitor_metrics_write(const struct monitor_metrics *m, const struct subject_table *subjects,
			   struct metrics_writer *w)
{
	struct subject_totals totals = { .writer = w };

	metrics_begin(w, "up", METRICS_GAUGE, "Whether a sender or job is up.");
	subject_table_each(subjects, write_subject, &totals);
	metrics_begin(w, "states", METRICS_GAUGE, "Senders and jobs in each state.");
	for (int i = PEER_UP; i <= PEER_LEFT; i++)
		write_state(w, i, totals.states[i]);
	metrics_begin(w, "changes_total", METRICS_COUNTER, "Transitions into each state.");
	for (int i = PEER_UP; i <= PEER_LEFT; i++)
		write_state(w, i, m->changes[i]);
	metrics_counter(w, "mistakes_total", "Suspicions that turned out to be false.",
			m->mistakes);
	metrics_begin(w, "detection_seconds", METRICS_HISTOGRAM,
		      "Time from a sender's last heartbeat until it was declared down.");
	metrics_durations(w, bucket_ms, MONITOR_METRICS_BUCKETS, m->detections, m->detection_ms);
}
