/*
 * Counts state changes, and writes the metrics of a monitor's senders, jobs and probes in the
 * Prometheus text format.
 *
 * Metric names follow prometheus.io/docs/practices/naming: base units, and _total for counters.
 */
#include "bin/hbmon/status/monitor_metrics.h"

#include "base/mem.h"

#include "base/banned.h"

static const uint64_t bucket_ms[MONITOR_METRICS_BUCKETS] = { 50,   100,  250,  500,
							     1000, 2500, 5000, 10000 };

static void add_change(struct monitor_metrics *m, const struct event *e)
{
	size_t i = 0;

	m->changes[e->state]++;
	m->mistakes += e->previous == PEER_SUSPECT && e->state == PEER_UP;
	/* The detection time is the silence until a suspect was declared down. */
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

/* --- Metrics of each subject. */

struct subject_writer {
	const struct status_source *source;
	struct metrics_writer *writer;
	struct status_entry *all;
	size_t count, cap;
};

enum {
	LABELS_MAX = 7
};

/* Store the labels that identify a subject, and return their number. */
static size_t identify(const struct status_entry *entry,
		       struct metrics_label out[static LABELS_MAX])
{
	size_t count = 0;

	out[count++] = (struct metrics_label){ "type", subject_type_names[entry->type] };
	out[count++] = (struct metrics_label){ "name", entry->name };
	if (entry->labels.group != NULL)
		out[count++] = (struct metrics_label){ "group", entry->labels.group };
	if (entry->labels.zone != NULL)
		out[count++] = (struct metrics_label){ "zone", entry->labels.zone };
	return count;
}

static void add_entry(void *arg, const struct status_entry *entry)
{
	struct subject_writer *s = arg;

	s->all = mem_room(s->all, s->count, &s->cap, sizeof(s->all[0]));
	s->all[s->count++] = *entry;
}

static void write_up(const struct metrics_writer *w, const struct status_entry *entry)
{
	enum availability_state state = health_availability(entry->health);
	struct metrics_label labels[LABELS_MAX];
	size_t count = identify(entry, labels);

	if (state != AVAILABILITY_NONE)
		metrics_sample(w, labels, count, state == AVAILABILITY_UP);
}

static void write_health(const struct metrics_writer *w, const struct status_entry *entry)
{
	struct metrics_label labels[LABELS_MAX];
	size_t count = identify(entry, labels);

	labels[count++] = (struct metrics_label){ "state", peer_state_names[entry->state] };
	labels[count++] = (struct metrics_label){ "health", health_names[entry->health] };
	labels[count++] =
		(struct metrics_label){ "severity", severity_names[entry->labels.severity] };
	metrics_sample(w, labels, count, 1);
}

/* A metric of a job or probe. */
struct detail {
	const char *name, *help;
	enum metrics_type type; /* a gauge is a time in microseconds */
	bool is_present;
	uint64_t value;
};

enum {
	DETAILS = 6
};

/*
 * Return the job or probe metric with this index, with its value for a subject. Each row has the
 * name, help text, type, whether the subject has the metric, and the value. Gauges are times in
 * microseconds.
 */
static struct detail detail_of(const struct status_details *details, size_t index)
{
	const struct detail all[DETAILS] = {
		{ "job_last_success_timestamp_seconds", "End of a job's last successful run, or 0.",
		  METRICS_GAUGE, details->is_job, details->job.last_success_ms * 1000 },
		{ "job_next_due_timestamp_seconds", "Time at which a job's next run is due.",
		  METRICS_GAUGE, details->job.next_due_ms != 0, details->job.next_due_ms * 1000 },
		{ "probe_latency_seconds", "Duration of a probe's last check.", METRICS_GAUGE,
		  details->probe.checked_ms != 0, details->probe.latency_us },
		{ "probe_certificate_expiry_timestamp_seconds",
		  "Time at which the certificate of a probe's target expires.", METRICS_GAUGE,
		  details->probe.certificate_expires_ms != 0,
		  details->probe.certificate_expires_ms * 1000 },
		{ "probe_checks_total", "Checks of a probe that passed or failed.", METRICS_COUNTER,
		  details->is_probe, details->probe.checks },
		{ "probe_failed_checks_total", "Checks of a probe that failed.", METRICS_COUNTER,
		  details->is_probe, details->probe.failed },
	};

	return all[index];
}

/* Write the job or probe metric with this index, with a sample for each subject that has it. */
static void write_detail(const struct subject_writer *s, size_t index)
{
	/* The name, type and help text are the same for any subject, so use an empty one. */
	struct detail metric = detail_of(&(struct status_details){ .is_job = false }, index);

	metrics_begin(s->writer, metric.name, metric.type, metric.help);
	for (size_t i = 0; i < s->count; i++) {
		struct status_details details = status_source_details(s->source, &s->all[i]);
		struct metrics_label labels[LABELS_MAX];
		size_t count = identify(&s->all[i], labels);

		metric = detail_of(&details, index);
		if (metric.is_present && metric.type == METRICS_COUNTER)
			metrics_sample(s->writer, labels, count, metric.value);
		else if (metric.is_present)
			metrics_sample_seconds(s->writer, labels, count, metric.value);
	}
}

/* --- All metrics. */

static void write_state(const struct metrics_writer *w, int state, uint64_t value)
{
	metrics_sample(w, &(struct metrics_label){ "state", peer_state_names[state] }, 1, value);
}

void monitor_metrics_write(const struct monitor_metrics *m, const struct status_source *source,
			   struct metrics_writer *w)
{
	struct subject_writer subjects = { .source = source, .writer = w };
	size_t state_counts[PEER_LEFT + 1] = { 0 };

	status_source_each(source, add_entry, &subjects);
	metrics_begin(w, "up", METRICS_GAUGE, "Whether a subject that is expected to be up is up.");
	for (size_t i = 0; i < subjects.count; i++)
		write_up(w, &subjects.all[i]);
	metrics_begin(w, "health", METRICS_GAUGE, "Always 1; the labels hold a subject's health.");
	for (size_t i = 0; i < subjects.count; i++) {
		write_health(w, &subjects.all[i]);
		state_counts[subjects.all[i].state]++;
	}
	for (size_t i = 0; i < DETAILS; i++)
		write_detail(&subjects, i);
	mem_free(subjects.all);
	metrics_begin(w, "states", METRICS_GAUGE, "Subjects in each state.");
	for (int i = PEER_UNKNOWN; i <= PEER_LEFT; i++)
		write_state(w, i, state_counts[i]);
	metrics_begin(w, "changes_total", METRICS_COUNTER, "Transitions into each state.");
	for (int i = PEER_UP; i <= PEER_LEFT; i++)
		write_state(w, i, m->changes[i]);
	metrics_counter(w, "mistakes_total", "Suspicions that turned out to be false.",
			m->mistakes);
	metrics_begin(w, "detection_seconds", METRICS_HISTOGRAM,
		      "Time from a sender's last heartbeat until it was declared down.");
	metrics_durations(w, bucket_ms, MONITOR_METRICS_BUCKETS, m->detections, m->detection_ms);
}
