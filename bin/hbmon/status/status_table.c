/*
 * Formats the status table, which is returned through the control socket (control.h).
 */
#include "bin/hbmon/status/status_table.h"

#include "base/limit.h"
#include "base/num.h"
#include "os/clock.h"
#include "bin/hbmon/control/status_line.h"
#include "bin/hbmon/heartbeat/monitor.h"
#include "bin/hbmon/status/status_reason.h"

#include "base/banned.h"

struct table_output {
	const struct status_source *source;
	struct out *out;
	uint64_t now_us;
};

static const struct sender *sender_of(const struct status_source *source, const struct event *e)
{
	if (source->monitor == NULL || e->type != SUBJECT_SENDER)
		return NULL;
	return monitor_find(source->monitor, span_str(e->name));
}

/* Return the current silence of a sender. If that is unknown, use the value in its last event. */
static uint64_t silent_ms(const struct table_output *output, const struct event *e)
{
	const struct sender *s = sender_of(output->source, e);

	return s == NULL || s->heard_us == 0 ? e->silent_ms : (output->now_us - s->heard_us) / 1000;
}

static bool is_stale(const struct status_source *source, const struct event *e)
{
	const struct sender *s = sender_of(source, e);
	struct probe_details probe;

	if (e->type == SUBJECT_PROBE)
		return probe_table_details(source->probes, span_str(e->name), &probe) &&
		       probe.is_stale;
	return s != NULL && monitor_is_stale(s);
}

/* Return text, or "" if it stands for no value. */
static const char *or_empty(const char *text)
{
	return event_has_value(text) ? text : "";
}

/* Return how long a job's last success took, or 0 if it reported only its end. */
static uint64_t success_duration_ms(const struct job_details *job)
{
	for (size_t i = 0; i < job->run_count; i++) {
		const struct job_run *run = &job->runs[i].run;

		if (run->phase == JOB_ENDED && run->status == 0 &&
		    run->phase_ms == job->last_success_ms)
			return run->phase_ms - num_min(run->phase_ms, run->start_ms);
	}
	return 0;
}

static const char *time_text(uint64_t time_ms, char text[static CLOCK_TEXT_BYTES])
{
	return time_ms == 0 ? "" : clock_text(time_ms, text);
}

static void write_details(const struct table_output *output, const struct status_entry *entry)
{
	const struct status_details d = status_source_details(output->source, entry);
	const uint64_t duration_ms = success_duration_ms(&d.job);
	char times[3][CLOCK_TEXT_BYTES], duration[NUM_TEXT_BYTES] = "",
					 running[NUM_TEXT_BYTES] = "";
	struct buf reason = BUF_INIT(LIMIT_LOG_LINE_BYTES);
	const char *details[STATUS_DETAILS] = {
		[STATUS_LAST_SUCCESS] = time_text(d.job.last_success_ms, times[0]),
		[STATUS_DURATION_MS] = duration,
		[STATUS_NEXT_DUE] = time_text(d.job.next_due_ms, times[1]),
		[STATUS_RUNNING] = running,
		[STATUS_LAST_START] = time_text(d.job.last_start_ms, times[2]),
	};

	if (duration_ms != 0)
		duration[num_put(duration_ms, duration)] = '\0';
	if (d.is_job)
		running[num_put(d.job.running, running)] = '\0';
	status_reason_add(entry, &d, &reason);
	details[STATUS_REASON] = or_empty(reason.data);
	out_add(output->out, SPAN_LITERAL("\t-"));
	for (size_t i = 0; i < STATUS_DETAILS; i++) {
		out_char(output->out, '\t');
		out_add(output->out, span_str(details[i]));
	}
	buf_release(&reason);
}

/* Write one subject's line. The fields are not escaped; the client does that for its output. */
static void write_entry(void *arg, const struct status_entry *entry)
{
	const struct table_output *output = arg;
	struct event e = status_entry_event(entry);
	char since[CLOCK_TEXT_BYTES], silent[NUM_TEXT_BYTES] = "", number[NUM_TEXT_BYTES] = "";
	char reason[EVENT_CAUSE_TEXT_BYTES];
	const char *const fields[STATUS_FIELDS] = {
		[STATUS_NAME] = e.name,
		[STATUS_STATE] = peer_state_names[e.state],
		[STATUS_CAUSE] = or_empty(event_cause_text(e.reason, reason)),
		[STATUS_SINCE] = time_text(e.since_ms, since),
		[STATUS_SILENT_MS] = silent,
		[STATUS_NUMBER] = number,
		[STATUS_ADDRESS] = or_empty(e.address),
		[STATUS_CONDITION] = or_empty(suppression_condition_names[e.condition]),
		[STATUS_BLAME] = or_empty(e.blame),
		[STATUS_TYPE] = subject_type_names[e.type],
		[STATUS_GROUP] = or_empty(entry->labels.group),
		[STATUS_ZONE] = or_empty(entry->labels.zone),
		[STATUS_ACKNOWLEDGED] = e.is_acknowledged ? "true" : "false",
		[STATUS_HEALTH] = health_names[entry->health],
		[STATUS_SEVERITY] = severity_names[entry->labels.severity],
	};

	/* e.number is the sequence number of the last event. It is 0 if there has been none. */
	if (e.number != 0) {
		silent[num_put(silent_ms(output, &e), silent)] = '\0';
		number[num_put(e.number, number)] = '\0';
	}
	for (size_t i = 0; i < STATUS_FIELDS; i++) {
		if (i > 0)
			out_char(output->out, '\t');
		out_add(output->out, span_str(fields[i]));
	}
	if (is_stale(output->source, &e))
		out_add(output->out, SPAN_LITERAL("\tstale"));
	else if (entry->type == SUBJECT_JOB || entry->health != HEALTH_UP)
		write_details(output, entry);
	out_char(output->out, '\n');
}

void status_table_write(const struct status_source *s, struct out *out)
{
	struct table_output w = { .source = s, .out = out, .now_us = clock_now_us() };

	status_source_each(s, write_entry, &w);
}
