/*
 * Creates, renews and deletes the silences with which this monitor stops Alertmanager's reminders
 * about incidents that are acknowledged or in maintenance.
 *
 * To update a silence, the monitor posts it again with its ID. If the matchers and the start time
 * (to the second) are unchanged, Alertmanager extends the silence. Otherwise Alertmanager replaces
 * the silence without a gap, and returns a new ID.
 *
 * A silence also suppresses the recovery notices of its alerts. It is therefore replaced or deleted
 * as soon as one of its incidents should no longer be silenced.
 */
#include "bin/hbmon/notify/silence.h"

#include <ctype.h>
#include <stdio.h>

#include "base/mem.h"
#include "base/num.h"
#include "codec/json/json_write.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	RENEW_MS = 20000, /* less than ALERTMANAGER_REFRESH_MS, so that each refresh renews */
	LIFETIME_MS = 120000,
	UUID_BYTES = 36
};

/* The silence at one URL. */
struct member {
	struct silence *owner;
	char id[UUID_BYTES + 1]; /* empty if there is none */
	uint64_t start_ms, sent_ms; /* Unix time of its start, and of the last request */
	struct buf body;
	bool is_busy, needs_update, is_failing;
};

struct silence {
	struct http_delivery *http;
	const char *receiver;
	struct buf ids;
	size_t count;
	struct member members[];
};

struct span silence_read_id(struct span response)
{
	for (size_t i = 0, run = 0; i < response.len; i++) {
		char c = response.data[i];

		run = isxdigit((unsigned char)c) || c == '-' ? run + 1 : 0;
		if (run == UUID_BYTES)
			return span_of(response.data + i + 1 - run, run);
	}
	return SPAN_LITERAL("");
}

static void update_member(struct member *m);

/* Store the ID that one Alertmanager has returned for the silence, and send any pending change. */
static void on_response(void *arg, const struct err *error, struct span response)
{
	struct member *member = arg;
	struct span id = error == NULL ? silence_read_id(response) : SPAN_LITERAL("");

	/* After an error, try once more without the ID: Alertmanager may have lost the silence. */
	member->needs_update |= error != NULL && member->id[0] != '\0';
	if (error != NULL && !member->is_failing)
		log_warning_cause(error, "[receiver %s]: cannot silence alerts",
				  member->owner->receiver);
	member->is_failing = error != NULL;
	/* A new ID means a new silence, which started with this request. */
	if (!span_equal(id, span_str(member->id)))
		member->start_ms = member->sent_ms;
	(void)snprintf(member->id, sizeof(member->id), "%.*s", (int)id.len, id.data);
	buf_release(&member->body);
	member->is_busy = false;
	update_member(member);
}

void silence_write(const struct silence_fields *f, struct buf *out)
{
	struct json_write j = json_writer(out, JSON_STYLE_BYTES);

	json_begin_object(&j, NULL);
	json_raw_text(&j, "id", f->id);
	json_raw_text(&j, "startsAt", f->start);
	json_raw_text(&j, "endsAt", f->end);
	json_text(&j, "createdBy", SPAN_LITERAL(SILENCE_AUTHOR));
	json_text(&j, "comment", SPAN_LITERAL(SILENCE_COMMENT));
	json_begin_array(&j, "matchers");
	json_begin_object(&j, NULL);
	json_text(&j, "name", SPAN_LITERAL("incident"));
	json_boolean(&j, "isRegex", true);
	json_raw_text(&j, "value", f->incidents);
	json_end_object(&j);
	json_end_array(&j);
	json_end_object(&j);
}

static void write_body(struct member *m)
{
	char start[CLOCK_TEXT_BYTES], end[CLOCK_TEXT_BYTES];
	uint64_t start_ms = m->id[0] == '\0' ? m->sent_ms : m->start_ms;

	silence_write(
		&(struct silence_fields){
			.id = span_str(m->id),
			.start = span_str(clock_text(start_ms - start_ms % 1000, start)),
			.end = span_str(clock_text(m->sent_ms + LIFETIME_MS, end)),
			.incidents = buf_span(&m->owner->ids) },
		&m->body);
}

/* Create, renew, replace or delete the silence at one URL, if that is due. */
static void update_member(struct member *member)
{
	const struct silence *silence = member->owner;
	struct http_delivery_request request = { .url_index = (size_t)(member - silence->members),
						 .path = "/api/v2/silences",
						 .headers = "",
						 .on_response = on_response,
						 .arg = member };
	char path[sizeof("/api/v2/silence/") + UUID_BYTES];
	uint64_t now_ms = clock_wall_ms();

	if (member->is_busy)
		return; /* on_response calls this again */
	if (silence->ids.size == 0 && member->id[0] == '\0')
		return; /* no incident needs a silence, and none exists */
	if (!member->needs_update && now_ms - member->sent_ms < RENEW_MS)
		return; /* it is unchanged, and not yet due for renewal */
	member->is_busy = true;
	member->needs_update = false;
	member->sent_ms = now_ms;
	buf_init(&member->body, MESSAGE_BODY_BYTES);
	if (silence->ids.size > 0) {
		write_body(member);
	} else {
		/* No incident needs the silence any longer. */
		(void)snprintf(path, sizeof(path), "/api/v2/silence/%s", member->id);
		request.path = path;
		request.method = "DELETE";
	}
	request.body = buf_span(&member->body);
	http_delivery_start(silence->http, &request);
}

struct silence *silence_new(struct http_delivery *http, const char *receiver)
{
	size_t count = http_delivery_url_count(http);
	struct silence *s = mem_zalloc(1, sizeof(*s) + count * sizeof(s->members[0]));

	s->http = http;
	s->count = count;
	s->receiver = receiver;
	buf_init(&s->ids, MESSAGE_BODY_BYTES);
	for (size_t i = 0; i < count; i++)
		s->members[i].owner = s;
	return s;
}

void silence_inherit(struct silence *s, const struct silence *old)
{
	if (s == NULL || old == NULL)
		return;
	for (size_t i = 0; i < num_min(s->count, old->count); i++) {
		memcpy(s->members[i].id, old->members[i].id, sizeof(s->members[i].id));
		s->members[i].start_ms = old->members[i].start_ms;
	}
}

bool silence_is_busy(const struct silence *s)
{
	for (size_t i = 0; s != NULL && i < s->count; i++)
		if (s->members[i].is_busy)
			return true;
	return false;
}

void silence_free(struct silence *s)
{
	if (s == NULL)
		return;
	for (size_t i = 0; i < s->count; i++)
		buf_release(&s->members[i].body);
	buf_release(&s->ids);
	mem_free(s);
}

void silence_update(struct silence *s, struct span ids)
{
	bool is_changed = !span_equal(ids, buf_span(&s->ids));

	buf_reset(&s->ids);
	buf_add(&s->ids, ids);
	for (size_t i = 0; i < s->count; i++) {
		s->members[i].needs_update |= is_changed;
		update_member(&s->members[i]);
	}
}
