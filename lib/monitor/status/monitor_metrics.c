/*
 * Names follow prometheus.io/docs/practices/naming: base units, and _total for what only grows.
 */
#include "monitor/status/monitor_metrics.h"

#include <inttypes.h>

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

static void add_help(struct buf *out, const char *name, const char *type, const char *help)
{
	buf_addf(out, "# HELP hbmon_%s %s\n# TYPE hbmon_%s %s\n", name, help, name, type);
}

struct metrics_output {
	struct buf *out;
	size_t states[PEER_LEFT + 1];
};

static void add_subject(void *arg, struct subject *s)
{
	struct metrics_output *w = arg;

	w->states[s->state]++;
	buf_addf(w->out, "hbmon_up{%s=\"", subject_is_job(s) ? "job_name" : "sender");
	for (const char *c = subject_name(s); *c != '\0'; c++) {
		if (*c == '"' || *c == '\\')
			buf_add_char(w->out, '\\');
		buf_add_char(w->out, *c);
	}
	buf_addf(w->out, "\"} %d\n", s->state == PEER_UP || s->state == PEER_SUSPECT);
}

static void add_detections(const struct monitor_metrics *m, struct buf *out)
{
	uint64_t sum = 0;

	add_help(out, "detection_seconds", "histogram",
		 "From the last word of a sender until it was known to be down.");
	for (size_t i = 0; i < MONITOR_METRICS_BUCKETS; i++) {
		sum += m->detections[i];
		buf_addf(out, "hbmon_detection_seconds_bucket{le=\"%g\"} %" PRIu64 "\n",
			 (double)bucket_ms[i] / 1000, sum);
	}
	sum += m->detections[MONITOR_METRICS_BUCKETS];
	buf_addf(out, "hbmon_detection_seconds_bucket{le=\"+Inf\"} %" PRIu64 "\n", sum);
	buf_addf(out, "hbmon_detection_seconds_sum %g\n", (double)m->detection_ms / 1000);
	buf_addf(out, "hbmon_detection_seconds_count %" PRIu64 "\n", sum);
}

void monitor_metrics_write(const struct monitor_metrics *m, const struct subject_table *subjects,
			   size_t left, struct buf *out)
{
	struct metrics_output w = { .out = out };

	add_help(out, "up", "gauge", "Whether a sender or job is up.");
	subject_table_each(subjects, add_subject, &w);
	add_help(out, "states", "gauge", "Senders and jobs in each state.");
	for (int i = PEER_UP; i <= PEER_LEFT; i++)
		buf_addf(out, "hbmon_states{state=\"%s\"} %zu\n", peer_state_names[i], w.states[i]);
	add_help(out, "changes_total", "counter", "Changes into each state.");
	for (int i = PEER_UP; i <= PEER_LEFT; i++)
		buf_addf(out, "hbmon_changes_total{state=\"%s\"} %" PRIu64 "\n",
			 peer_state_names[i], m->changes[i]);
	add_help(out, "mistakes_total", "counter", "Suspicions of senders that were up.");
	buf_addf(out, "hbmon_mistakes_total %" PRIu64 "\n", m->mistakes);
	add_detections(m, out);
	add_help(out, "action_queue_pending_count", "gauge",
		 "Hooks and requests that run or wait.");
	buf_addf(out, "hbmon_actions_left %zu\n", left);
	add_help(out, "actions_total", "counter", "Hooks and requests that have ended.");
	for (size_t i = 0; i < MONITOR_METRICS_ACTIONS; i++)
		buf_addf(out,
			 "hbmon_actions_total{action=\"%s\",result=\"done\"} %" PRIu64 "\n"
			 "hbmon_actions_total{action=\"%s\",result=\"failed\"} %" PRIu64 "\n",
			 actions[i], m->done[i], actions[i], m->failed[i]);
}
