/*
 * Formats a notification as alerts for the API of Prometheus Alertmanager.
 *
 * Alertmanager identifies an alert by its labels. The labels therefore contain nothing that differs
 * between monitors or changes with the subject's state; such values go into annotations. If the
 * configuration changes an incident's labels, the alert with the old labels is withdrawn. Its end
 * is then its start, which is the same in each repetition and on each monitor.
 *
 * A firing alert is sent without an end time (endsAt), so Alertmanager expires it after its
 * resolve_timeout. If the firing alert had an explicit endsAt, Alertmanager would ignore a later
 * resolution whose time is still in the future by Alertmanager's clock. Even a small clock offset
 * would then keep the alert firing.
 */
#include "bin/hbmon/notify/alertmanager.h"

#include <string.h>

#include "codec/json/json_write.h"
#include "os/clock.h"
#include "bin/hbmon/notify/message.h"
#include "bin/hbmon/notify/wording.h"

#include "base/banned.h"

static const char *const alert_names[SUBJECT_TYPES] = {
	[SUBJECT_SENDER] = "HbmonSender", [SUBJECT_JOB] = "HbmonJob",
	[SUBJECT_PROBE] = "HbmonProbe",   [SUBJECT_MONITOR] = "HbmonMonitor",
	[SUBJECT_QUORUM] = "HbmonQuorum", [SUBJECT_RECEIVER] = "HbmonReceiver",
};

/* Add a member, unless the value is empty. */
static void add_member(struct json_write *j, const char *key, const char *value)
{
	if (event_has_value(value))
		json_text(j, key, span_str(value));
}

static void add_field(struct json_write *j, const struct message *m, enum message_field field)
{
	add_member(j, message_field_names[field], m->fields[field]);
}

static void add_labels(struct json_write *j, const struct notification *n, const struct message *m)
{
	const char *name = alert_names[n->incidents->type];

	json_begin_object(j, "labels");
	add_member(j, "alertname", n->is_test ? "HbmonTest" : name);
	add_member(j, "incident", n->id);
	add_member(j, "severity", severity_names[n->incidents->severity]);
	add_field(j, m, MESSAGE_ZONE);
	add_field(j, m, MESSAGE_NAME);
	add_field(j, m, MESSAGE_GROUP);
	json_end_object(j);
}

/* Append the alert object for a notification that has exactly one incident. */
static void add_alert(struct json_write *j, const struct notification *n)
{
	struct wording_totals totals = wording_totals(n);
	char time[CLOCK_TEXT_BYTES];
	struct message message;

	message_render(&message, n);
	json_begin_object(j, NULL);
	add_labels(j, n, &message);
	json_begin_object(j, "annotations");
	json_text(j, "description", span_str(message.fields[MESSAGE_TEXT]));
	add_field(j, &message, MESSAGE_SUMMARY);
	add_field(j, &message, MESSAGE_TITLE);
	add_field(j, &message, MESSAGE_MONITOR);
	add_field(j, &message, MESSAGE_STATE);
	add_field(j, &message, MESSAGE_CAUSE);
	add_field(j, &message, MESSAGE_BLAME);
	json_end_object(j);
	add_member(j, "generatorURL", message.fields[MESSAGE_URL]);
	add_member(j, "startsAt", message.fields[MESSAGE_STARTED]);
	/* An alert whose labels or receiver no longer apply is withdrawn: it ends at its start. */
	if (n->incidents->is_withdrawn)
		add_member(j, "endsAt", message.fields[MESSAGE_STARTED]);
	else if (n->is_resolved) /* an end before the start would be refused */
		add_member(j, "endsAt",
			   clock_text(totals.ended_ms > totals.started_ms ? totals.ended_ms
									  : totals.started_ms,
				      time));
	json_end_object(j);
	message_release(&message);
}

void alertmanager_write(const struct notification *n, struct buf *out)
{
	struct json_write j = json_writer(out, JSON_STYLE_BYTES);
	struct notification single = *n;

	single.reminder = 0; /* Alertmanager has its own reminders */
	json_begin_array(&j, NULL);
	for (size_t i = 0; i < n->incident_count; i++) {
		/* Each incident is a separate alert, so render it alone. */
		single.incidents = &n->incidents[i];
		single.incident_count = 1;
		memcpy(single.id, single.incidents->id, sizeof(single.id));
		add_alert(&j, &single);
	}
	json_end_array(&j);
	buf_add_char(out, '\n');
}
