/*
 * Serializes and parses the description of an incident (what has failed, and why), so that monitors
 * can share it.
 *
 * Strings are stored with their terminating NUL, so that a parsed incident can point into the
 * serialized bytes.
 */
#include "bin/hbmon/alert/incident_details.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/assert.h"
#include "codec/wire.h"
#include "bin/hbmon/notify/wording.h"

#include "base/banned.h"

enum {
	TEXT_BYTES = 200, /* of the blame, which may contain two names */
	OUTPUT_BYTES = 1000
};

static void put_text(struct wire_writer *w, const char *text, size_t size_max)
{
	size_t size = text == NULL ? 0 : strnlen(text, size_max);

	wire_put_u8(w, (uint8_t)size);
	if (size > 0)
		wire_put_raw(w, span_of(text, size));
	wire_put_u8(w, 0);
}

/* Return `absent` for an empty string. Strings consist of printable ASCII characters. */
static const char *read_text(struct wire *w, const char *absent)
{
	struct span text = wire_raw(w, wire_u8(w));

	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] < ' ' || text.data[i] > '~')
			wire_fail(w);
	if (wire_u8(w) != 0)
		wire_fail(w);
	return text.len == 0 ? absent : text.data;
}

struct span incident_details_encode(const struct incident *i, char room[static ALERT_DETAILS_BYTES])
{
	struct wire_writer w = wire_writer(room, ALERT_DETAILS_BYTES);
	struct span output = wording_tail(i->output, OUTPUT_BYTES);
	int r;

	wire_put_u8(&w, i->type);
	wire_put_u8(&w, (uint8_t)i->severity);
	put_text(&w, i->name, HEARTBEAT_NAME_BYTES);
	put_text(&w, i->state, HEARTBEAT_NAME_BYTES);
	put_text(&w, i->group, HEARTBEAT_NAME_BYTES);
	put_text(&w, i->zone, HEARTBEAT_NAME_BYTES);
	put_text(&w, i->cause, HEARTBEAT_NAME_BYTES);
	put_text(&w, i->blame, TEXT_BYTES);
	wire_put_bytes(&w, output);
	r = wire_end(&w);
	assert(r == 0);
	return span_of(room, w.used);
}

struct incident incident_details_decode(const struct alert_summary *from)
{
	struct wire w = wire_reader(from->details);
	uint8_t type = wire_u8(&w), severity = wire_u8(&w);
	struct incident i = { .type = (enum subject_type)type,
			      .severity = (enum severity)severity };

	i.name = read_text(&w, "unknown");
	i.state = read_text(&w, "down");
	i.group = read_text(&w, NULL);
	i.zone = read_text(&w, NULL);
	i.cause = read_text(&w, "-");
	i.blame = read_text(&w, "-");
	i.output = wire_bytes(&w, OUTPUT_BYTES);
	if (wire_done(&w) < 0 || type >= SUBJECT_TYPES || severity > SEVERITY_WARNING)
		i = (struct incident){
			.name = "unknown", .state = "down", .cause = "-", .blame = "-"
		};
	incident_details_format_id(from->id, i.id);
	i.started_ms = from->started_ms;
	i.ended_ms = from->ended_ms;
	i.is_retired = from->is_retired;
	i.is_acknowledged = from->is_acknowledged;
	return i;
}

void incident_details_format_id(uint64_t id, char text[static INCIDENT_ID_BYTES])
{
	(void)snprintf(text, INCIDENT_ID_BYTES, "%016" PRIx64, id);
}
