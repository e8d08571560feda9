/*
 * Renders an alert notification as the text fields and the JSON object that are sent to receivers.
 * The English sentences come from wording.c.
 */
#include "bin/hbmon/notify/message.h"

#include "base/num.h"
#include "base/printable.h"
#include "codec/hash/xxh.h"
#include "codec/json/json_write.h"
#include "os/clock.h"
#include "bin/hbmon/notify/wording.h"

#include "base/banned.h"

const char *const message_field_names[MESSAGE_FIELDS] = {
	[MESSAGE_ID] = "id",
	[MESSAGE_STATUS] = "status",
	[MESSAGE_MONITOR] = "monitor",
	[MESSAGE_SUMMARY] = "summary",
	[MESSAGE_TEXT] = "text",
	[MESSAGE_COUNT] = "count",
	[MESSAGE_SEVERITY] = "severity",
	[MESSAGE_PRIORITY] = "priority",
	[MESSAGE_STARTED] = "started",
	[MESSAGE_ENDED] = "ended",
	[MESSAGE_URL] = "url",
	[MESSAGE_TYPE] = "type",
	[MESSAGE_NAME] = "name",
	[MESSAGE_TITLE] = "title",
	[MESSAGE_STATE] = "state",
	[MESSAGE_GROUP] = "group",
	[MESSAGE_ZONE] = "zone",
	[MESSAGE_CAUSE] = "cause",
	[MESSAGE_BLAME] = "blame",
	[MESSAGE_OUTPUT] = "output",
};

static struct span span_or_empty(const char *text)
{
	return span_str(text == NULL ? "" : text);
}

/* Return one of the fields from MESSAGE_TYPE on, for a single incident. */
static struct span incident_field(const struct incident *i, size_t field)
{
	const char *const values[MESSAGE_FIELDS] = { [MESSAGE_TYPE] = subject_type_names[i->type],
						     [MESSAGE_NAME] = i->name,
						     [MESSAGE_TITLE] = i->title,
						     [MESSAGE_STATE] = i->state,
						     [MESSAGE_GROUP] = i->group,
						     [MESSAGE_ZONE] = i->zone,
						     [MESSAGE_CAUSE] = i->cause,
						     [MESSAGE_BLAME] = i->blame };

	return field == MESSAGE_OUTPUT ? wording_tail(i->output, WORDING_OUTPUT_BYTES)
				       : span_or_empty(values[field]);
}

static struct span common_field(const struct notification *n, size_t field)
{
	struct span first = incident_field(&n->incidents[0], field);

	for (size_t i = 1; i < n->incident_count; i++)
		if (!span_equal(first, incident_field(&n->incidents[i], field)))
			return span_str("");
	return first;
}

static void set_field(struct message *m, size_t field, struct span value)
{
	struct buf text = BUF_INIT(MESSAGE_BODY_BYTES);

	printable_add(&text, value, field == MESSAGE_TEXT || field == MESSAGE_OUTPUT);
	m->fields[field] = arena_copy(&m->arena, buf_span(&text));
	buf_release(&text);
}

static const char *priority_of(const struct notification *n, enum severity severity)
{
	if (n->is_resolved)
		return "low";
	return severity == SEVERITY_CRITICAL ? "high" : "default";
}

void message_render(struct message *m, const struct notification *n)
{
	struct wording_totals totals = wording_totals(n);
	struct buf text = BUF_INIT(MESSAGE_BODY_BYTES);
	char number[NUM_TEXT_BYTES], time[CLOCK_TEXT_BYTES];
	size_t number_len = num_put(n->incident_count, number);

	*m = (struct message){ .arena = ARENA_INIT };
	set_field(m, MESSAGE_ID, span_str(n->id));
	set_field(m, MESSAGE_STATUS, span_str(n->is_resolved ? "resolved" : "firing"));
	set_field(m, MESSAGE_MONITOR, span_str(n->monitor));
	wording_add_summary(&text, n);
	set_field(m, MESSAGE_SUMMARY, buf_span(&text));
	buf_reset(&text);
	wording_add_text(&text, n);
	set_field(m, MESSAGE_TEXT, buf_span(&text));
	buf_reset(&text);
	/* Link to the subject's page if there is one incident, and otherwise to the overview. */
	wording_add_link(&text, "", n, n->incident_count == 1 ? n->incidents : NULL);
	set_field(m, MESSAGE_URL, buf_span(&text));
	buf_release(&text);
	set_field(m, MESSAGE_COUNT, span_of(number, number_len));
	set_field(m, MESSAGE_SEVERITY, span_str(severity_names[totals.severity]));
	set_field(m, MESSAGE_PRIORITY, span_str(priority_of(n, totals.severity)));
	set_field(m, MESSAGE_STARTED, span_str(clock_text(totals.started_ms, time)));
	set_field(m, MESSAGE_ENDED,
		  span_str(n->is_resolved ? clock_text(totals.ended_ms, time) : ""));
	/* The remaining fields are empty unless all incidents have the same value. */
	for (size_t field = MESSAGE_TYPE; field < MESSAGE_FIELDS; field++)
		set_field(m, field, common_field(n, field));
}

void message_release(struct message *m)
{
	arena_release(&m->arena);
}

/* --- JSON. */

/* Add a member. An empty value becomes null, except for the output. */
static void add_member(struct json_write *j, size_t field, struct span value)
{
	struct buf text = BUF_INIT(MESSAGE_BODY_BYTES);

	if ((field == MESSAGE_CAUSE || field == MESSAGE_BLAME) && span_equal(value, span_str("-")))
		value.len = 0;
	printable_add(&text, value, field == MESSAGE_TEXT || field == MESSAGE_OUTPUT);
	if (value.len == 0 && field != MESSAGE_OUTPUT)
		json_null(j, message_field_names[field]);
	else
		json_text(j, message_field_names[field], buf_span(&text));
	buf_release(&text);
}

/* Append the JSON object for one incident of a notification. */
static void add_incident(struct json_write *j, const struct notification *n,
			 const struct incident *incident)
{
	struct buf url = BUF_INIT(MESSAGE_BODY_BYTES);
	bool is_resolved = n->is_resolved;
	char time[CLOCK_TEXT_BYTES];

	json_begin_object(j, NULL);
	json_text(j, "id", span_str(incident->id));
	/* The fields from MESSAGE_TYPE on describe a single incident. */
	for (size_t field = MESSAGE_TYPE; field < MESSAGE_FIELDS; field++) {
		/* The severity is not among these fields; it is written before the cause. */
		if (field == MESSAGE_CAUSE)
			add_member(j, MESSAGE_SEVERITY,
				   span_str(severity_names[incident->severity]));
		add_member(j, field, incident_field(incident, field));
	}
	add_member(j, MESSAGE_STARTED, span_str(clock_text(incident->started_ms, time)));
	add_member(j, MESSAGE_ENDED,
		   span_str(is_resolved ? clock_text(incident->ended_ms, time) : ""));
	wording_add_link(&url, "", n, incident);
	add_member(j, MESSAGE_URL, buf_span(&url));
	buf_release(&url);
	json_boolean(j, "retired", is_resolved && incident->is_retired);
	json_end_object(j);
}

void message_write_json(const struct message *m, const struct notification *n, struct buf *out)
{
	struct json_write j = json_writer(out, JSON_STYLE_BYTES);

	json_begin_object(&j, NULL);
	json_text(&j, "id", span_str(n->id));
	add_member(&j, MESSAGE_STATUS, span_str(m->fields[MESSAGE_STATUS]));
	add_member(&j, MESSAGE_MONITOR, span_str(n->monitor));
	add_member(&j, MESSAGE_SUMMARY, span_str(m->fields[MESSAGE_SUMMARY]));
	add_member(&j, MESSAGE_TEXT, span_str(m->fields[MESSAGE_TEXT]));
	json_begin_array(&j, "incidents");
	for (size_t i = 0; i < n->incident_count; i++)
		add_incident(&j, n, &n->incidents[i]);
	json_end_array(&j);
	json_close(&j);
}

uint64_t message_key(const struct notification *n, const char *receiver)
{
	uint64_t seed = xxh3(span_str(receiver), n->reminder), sum = 0;

	/* A sum does not depend on the order of the incidents. */
	for (const struct incident *i = n->incidents; i < n->incidents + n->incident_count; i++)
		sum += xxh3(span_str(i->state), xxh3(span_str(i->id), seed));
	return sum;
}
