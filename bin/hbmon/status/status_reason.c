/*
 * Selects the evidence for a subject's present health, and describes it in the words of alerts.
 */
#include "bin/hbmon/status/status_reason.h"

#include "base/limit.h"
#include "bin/hbmon/notify/wording.h"

#include "base/banned.h"

/* Return the length of the control sequence (ECMA-48, section 5.4) that text starts with, or 0. */
static size_t control_sequence_size(struct span text)
{
	const struct span introducer = SPAN_LITERAL("\\x1b["), ascii = SPAN_LITERAL("\\x1b(B");
	size_t size = introducer.len;

	if (span_starts(text, ascii))
		return ascii.len; /* `tput sgr0` also selects the character set */
	if (!span_starts(text, introducer))
		return 0;
	while (size < text.len && text.data[size] >= '0' && text.data[size] <= '?')
		size++;
	return size < text.len && text.data[size] >= '@' && text.data[size] <= '~' ? size + 1 : 0;
}

void status_reason_add_uncolored(struct span text, struct buf *out)
{
	while (text.len > 0) {
		size_t size = control_sequence_size(text);

		if (size == 0) {
			buf_add_char(out, text.data[0]);
			size = 1;
		}
		text = span_from(text, size);
	}
}

void status_reason_add_incident(const struct incident *incident, struct buf *out)
{
	struct buf cause = BUF_INIT(LIMIT_BLOCK_BYTES);

	wording_add_cause(&cause, incident);
	status_reason_add_uncolored(buf_span(&cause), out);
	buf_release(&cause);
	if (event_has_value(incident->blame)) {
		buf_add_str(out, "; at fault: ");
		wording_add_blame(out, incident->blame);
	}
}

/* Return whether the cause of a degraded subject's last event says why it is degraded. */
static bool explains_degradation(struct event_cause cause)
{
	return cause.kind != CAUSE_HEARD && cause.kind != CAUSE_RESTARTED &&
	       cause.kind != CAUSE_STABLE && cause.kind != CAUSE_MAINTENANCE &&
	       cause.kind != CAUSE_ACKNOWLEDGED && cause.kind != CAUSE_RECOVERED;
}

/* Replace the cause with which a probe's state began by that of its latest check. */
static void apply_latest_check(struct incident *incident, const struct event *event,
			       const struct probe_result *check)
{
	static const char *const blames[] = { [PROBE_BLAME_UNKNOWN] = NULL,
					      [PROBE_BLAME_PROCESS] = "process",
					      [PROBE_BLAME_HOST] = "host" };

	incident->output = span_str(check->detail.text);
	/*
	 * The event's blame has the votes of all monitors, so keep it while the cause is the same.
	 */
	if (event->state == PEER_DOWN && check->cause.kind != event->reason.kind)
		incident->blame = blames[check->blame];
}

/* Return whether a job's latest run has failed, and only its deadline keeps it up. */
static bool is_tolerated_failure(const struct status_entry *entry, const struct event *event)
{
	const enum event_cause_kind reason = event->reason.kind;

	return entry->type == SUBJECT_JOB && event->state == PEER_UP &&
	       (reason == CAUSE_EXIT || reason == CAUSE_GONE || reason == CAUSE_HUNG);
}

void status_reason_add(const struct status_entry *entry, const struct status_details *details,
		       struct buf *out)
{
	const struct event event = status_entry_event(entry);
	const struct probe_result *check = details->probe.last_check;
	bool is_failing = event.state == PEER_DOWN || event.state == PEER_SUSPECT;
	char cause[EVENT_CAUSE_TEXT_BYTES];
	struct incident incident = {
		.type = entry->type,
		/* reason says why the state began, and cause why the last event occurred. */
		.cause = event_cause_text(is_failing ? event.reason : event.cause, cause),
		.blame = is_failing ? event.blame : NULL,
		.output = event.output
	};

	if (entry->subject == NULL)
		return;
	if (is_tolerated_failure(entry, &event)) {
		incident.cause = event_cause_text(event.reason, cause);
		buf_add_str(out, "within its deadline, but ");
		status_reason_add_incident(&incident, out);
		return;
	}
	if (!is_failing && entry->health != HEALTH_DEGRADED)
		return;
	if (check != NULL && check->outcome != PROBE_PASSED)
		apply_latest_check(&incident, &event, check);
	else if (check != NULL && is_failing)
		buf_add_str(out, "the last check passed; at first: ");
	else if (!is_failing && (entry->is_flapping || !explains_degradation(event.cause)))
		return;
	status_reason_add_incident(&incident, out);
}

bool status_reason_is_unfinished_run(const struct status_entry *entry)
{
	enum event_cause_kind reason = status_entry_event(entry).reason.kind;

	return entry->type == SUBJECT_JOB && reason != CAUSE_HEARD && reason != CAUSE_EXIT;
}

struct span status_reason_output(const struct status_entry *entry,
				 const struct status_details *details)
{
	const struct incident incident = { .type = entry->type,
					   .output = status_entry_event(entry).output };

	/* The event of an unfinished run has the monitor's explanation, such as the due time. */
	if (details->job.output.len > 0 && !status_reason_is_unfinished_run(entry))
		return details->job.output;
	if (entry->type == SUBJECT_JOB)
		return incident.output;
	if (!status_is_problem(entry->urgency) || wording_has_reason(&incident))
		return span_of(NULL, 0);
	return incident.output;
}
