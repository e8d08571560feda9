/*
 * Alertmanager identifies an alert by its labels. They therefore contain nothing that differs
 * between monitors or changes during an incident; all of that goes into annotations.
 *
 * A firing alert has no endsAt, so Alertmanager expires it after its resolve_timeout. With an
 * explicit endsAt, Alertmanager would ignore a resolution whose time is still in the future by its
 * own clock, and even a small clock offset would keep the alert firing.
 */
#include "engine/hbmon/notify/alertmanager.h"

#include <string.h>

#include "codec/json/json_string.h"
#include "engine/hbmon/notify/message.h"
#include "engine/hbmon/notify/wording.h"
#include "os/clock.h"

#include "base/banned.h"

static const char *const alert_names[SUBJECT_TYPES] = {
	[SUBJECT_SENDER] = "HbmonSender", [SUBJECT_JOB] = "HbmonJob",
	[SUBJECT_PROBE] = "HbmonProbe",   [SUBJECT_MONITOR] = "HbmonMonitor",
	[SUBJECT_QUORUM] = "HbmonQuorum", [SUBJECT_RECEIVER] = "HbmonReceiver",
};

/* Append a member that is not the first of its object, unless the value is empty. */
static void add_member(struct buf *out, const char *key, const char *value)
{
	if (!event_has_value(value))
		return;
	buf_addf(out, ",\"%s\":", key);
	json_string_write_bytes(out, span_str(value));
}

static void add_field(struct buf *out, const struct message *m, enum message_field field)
{
	add_member(out, message_field_names[field], m->fields[field]);
}

static void add_labels(struct buf *out, const struct notification *n, const struct message *m)
{
	const char *name = alert_names[n->incidents->type];

	buf_addf(out, "\"labels\":{\"alertname\":\"%s\"", n->is_test ? "HbmonTest" : name);
	add_member(out, "incident", n->id);
	add_member(out, "severity", severity_names[n->incidents->severity]);
	add_field(out, m, MESSAGE_ZONE);
	add_field(out, m, MESSAGE_NAME);
	add_field(out, m, MESSAGE_GROUP);
	buf_add_char(out, '}');
}

static void add_alert(struct buf *out, const struct notification *n)
{
	struct wording_totals t = wording_totals(n);
	char time[CLOCK_TEXT_BYTES];
	struct message m;

	message_render(&m, n);
	buf_add_char(out, '{');
	add_labels(out, n, &m);
	buf_add_str(out, ",\"annotations\":{\"description\":");
	json_string_write_bytes(out, span_str(m.fields[MESSAGE_TEXT]));
	add_field(out, &m, MESSAGE_SUMMARY);
	add_field(out, &m, MESSAGE_MONITOR);
	add_field(out, &m, MESSAGE_STATE);
	add_field(out, &m, MESSAGE_CAUSE);
	add_field(out, &m, MESSAGE_BLAME);
	buf_add_char(out, '}');
	add_member(out, "generatorURL", m.fields[MESSAGE_URL]);
	add_member(out, "startsAt", m.fields[MESSAGE_STARTED]);
	if (n->is_resolved) /* an end before the start would be refused */
		add_member(out, "endsAt",
			   clock_text(t.ended_ms > t.started_ms ? t.ended_ms : t.started_ms, time));
	buf_add_char(out, '}');
	message_release(&m);
}

void alertmanager_write(const struct notification *n, struct buf *out)
{
	struct notification one = *n;

	one.reminder = 0; /* Alertmanager has its own reminders */
	buf_add_char(out, '[');
	for (size_t i = 0; i < n->incident_count; i++) {
		one.incidents = &n->incidents[i];
		one.incident_count = 1;
		memcpy(one.id, one.incidents->id, sizeof(one.id));
		if (i > 0)
			buf_add_char(out, ',');
		add_alert(out, &one);
	}
	buf_add_str(out, "]\n");
}
