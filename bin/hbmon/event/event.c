/*
 * Copies, formats and parses the events of a monitor. A copied event occupies a single allocation,
 * which holds the struct followed by its strings.
 */
#include "bin/hbmon/event/event.h"

#include <string.h>

#include "base/array.h"
#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "codec/tsv.h"

#include "base/banned.h"

#define FIELD(member, of_type) \
	{ .name = #member, .type = of_type, .offset = offsetof(struct event, member) }

#define HIDDEN(member, of_type) \
	{ .name = #member, \
	  .type = of_type, \
	  .offset = offsetof(struct event, member), \
	  .is_hidden = true }

#define ENUM(member, value_names, last, hidden) \
	{ .name = #member, \
	  .type = EVENT_FIELD_ENUM, \
	  .offset = offsetof(struct event, member), \
	  .names = (value_names), \
	  .name_count = (last) + 1, \
	  .is_hidden = (hidden) }

/* Widths in the numeric form of a state or cause. The common values fit in one packed byte. */
enum {
	STATE_BITS = 3,
	CAUSE_BITS = 6
};

static_assert(PEER_LEFT < 1 << STATE_BITS && CAUSE_UNREAD < 1 << CAUSE_BITS,
	      "each enum fits its bits");
static_assert(sizeof(enum peer_state) == 1 && sizeof(enum suppression_condition) == 1 &&
		      sizeof(enum subject_type) == 1,
	      "EVENT_FIELD_ENUM is one byte");
static_assert(EVENT_TEXT_BYTES >= (int)NUM_TEXT_BYTES &&
		      EVENT_TEXT_BYTES >= (int)EVENT_CAUSE_TEXT_BYTES,
	      "one buffer fits every field");

/* The name of each kind of event, other than a state change, in output. */
static const char *const event_kind_names[] = {
	[EVENT_STATE_CHANGE] = "-",
	[EVENT_HOOK] = "hook",
	[EVENT_DROPPED] = "dropped",
};

const char *const subject_type_names[] = {
	[SUBJECT_SENDER] = "sender",   [SUBJECT_JOB] = "job",       [SUBJECT_PROBE] = "probe",
	[SUBJECT_MONITOR] = "monitor", [SUBJECT_QUORUM] = "quorum", [SUBJECT_RECEIVER] = "receiver",
};

const struct event_field event_fields[] = {
	{ .name = "time", .type = EVENT_FIELD_TIME, .offset = offsetof(struct event, time_ms) },
	FIELD(name, EVENT_FIELD_TEXT),
	FIELD(state, EVENT_FIELD_STATE),
	ENUM(previous, peer_state_names, PEER_LEFT, false),
	FIELD(cause, EVENT_FIELD_CAUSE),
	FIELD(silent_ms, EVENT_FIELD_NUMBER),
	FIELD(number, EVENT_FIELD_NUMBER),
	FIELD(address, EVENT_FIELD_TEXT),
	FIELD(output, EVENT_FIELD_BYTES),
	FIELD(blame, EVENT_FIELD_TEXT),
	ENUM(condition, suppression_condition_names, SUPPRESSION_CONDITION_MAINTENANCE, false),
	FIELD(incarnation, EVENT_FIELD_NUMBER),
	FIELD(token, EVENT_FIELD_NUMBER),
	ENUM(type, subject_type_names, SUBJECT_RECEIVER, false),
	HIDDEN(is_announced, EVENT_FIELD_FLAG),
	ENUM(announced, peer_state_names, PEER_LEFT, true),
	HIDDEN(announced_degraded, EVENT_FIELD_FLAG),
	HIDDEN(has_hidden_failure, EVENT_FIELD_FLAG),
	HIDDEN(maintenance_until_ms, EVENT_FIELD_NUMBER),
	HIDDEN(is_acknowledged, EVENT_FIELD_FLAG),
	HIDDEN(since_ms, EVENT_FIELD_TIME),
	HIDDEN(up_since_ms, EVENT_FIELD_NUMBER),
	HIDDEN(reason, EVENT_FIELD_CAUSE),
	HIDDEN(incident, EVENT_FIELD_NUMBER),
	HIDDEN(interval_us, EVENT_FIELD_NUMBER),
	HIDDEN(is_declared, EVENT_FIELD_FLAG),
	HIDDEN(is_done, EVENT_FIELD_FLAG),
	HIDDEN(warnings, EVENT_FIELD_NUMBER),
	{ .name = NULL },
};

static const void *member_of(const struct event *e, const struct event_field *f)
{
	return (const char *)e + f->offset;
}

bool event_has_value(const char *text)
{
	return text != NULL && text[0] != '\0' && strcmp(text, "-") != 0;
}

uint64_t event_field_number(const struct event *e, const struct event_field *f)
{
	const void *member = member_of(e, f);

	if (f->type == EVENT_FIELD_FLAG)
		return *(const bool *)member;
	if (f->type == EVENT_FIELD_ENUM)
		return *(const uint8_t *)member;
	if (f->type == EVENT_FIELD_STATE)
		return (uint64_t)e->kind << STATE_BITS | e->state;
	if (f->type == EVENT_FIELD_CAUSE) {
		const struct event_cause *cause = member;

		return (uint64_t)cause->status << CAUSE_BITS | cause->kind;
	}
	return *(const uint64_t *)member;
}

/* Store a value that event_field_number returned. */
static void set_number(struct event *e, const struct event_field *f, uint64_t number)
{
	void *member = (char *)e + f->offset;

	if (f->type == EVENT_FIELD_FLAG) {
		*(bool *)member = number != 0;
	} else if (f->type == EVENT_FIELD_ENUM) {
		*(uint8_t *)member = (uint8_t)number;
	} else if (f->type == EVENT_FIELD_STATE) {
		e->state = (enum peer_state)(number % (1 << STATE_BITS));
		e->kind = (enum event_kind)(number >> STATE_BITS);
	} else if (f->type == EVENT_FIELD_CAUSE) {
		struct event_cause *cause = member;

		cause->kind = (enum event_cause_kind)(number % (1 << CAUSE_BITS));
		cause->status = (uint16_t)(number >> CAUSE_BITS);
	} else {
		*(uint64_t *)member = number;
	}
}

static struct span field_bytes(const struct event *e, const struct event_field *f)
{
	const void *member = member_of(e, f);
	const char *text = f->type == EVENT_FIELD_BYTES ? NULL : *(const char *const *)member;

	if (f->type == EVENT_FIELD_BYTES)
		return *(const struct span *)member;
	return span_str(text == NULL ? "-" : text);
}

static bool is_string(const struct event_field *f)
{
	return f->type == EVENT_FIELD_TEXT || f->type == EVENT_FIELD_BYTES;
}

struct span event_field_text(const struct event *e, const struct event_field *f,
			     char buffer[static EVENT_TEXT_BYTES])
{
	switch (f->type) {
	case EVENT_FIELD_TIME:
		return span_str(clock_text(event_field_number(e, f), buffer));
	case EVENT_FIELD_NUMBER:
	case EVENT_FIELD_FLAG:
		buffer[num_put(event_field_number(e, f), buffer)] = '\0';
		return span_str(buffer);
	case EVENT_FIELD_ENUM:
		/* A report of dropped events concerns no sender, so it has no previous state. */
		return span_str(e->kind == EVENT_DROPPED ? "-"
							 : f->names[event_field_number(e, f)]);
	case EVENT_FIELD_STATE:
		return span_str(e->kind == EVENT_STATE_CHANGE ? peer_state_names[e->state]
							      : event_kind_names[e->kind]);
	case EVENT_FIELD_CAUSE:
		return span_str(
			event_cause_text(*(const struct event_cause *)member_of(e, f), buffer));
	case EVENT_FIELD_TEXT:
	case EVENT_FIELD_BYTES:
		break;
	}
	return field_bytes(e, f);
}

struct event *event_copy(const struct event *e)
{
	size_t size = sizeof(*e);
	struct event *copy;
	char *end;

	for (const struct event_field *f = event_fields; f->name != NULL; f++)
		size += is_string(f) ? field_bytes(e, f).len + 1 : 0;
	copy = mem_alloc(size);
	*copy = *e;
	copy->references = 1;
	/* Copy each string behind the struct, with a NUL, and point its member at the copy. */
	end = (char *)(copy + 1);
	for (const struct event_field *f = event_fields; f->name != NULL; f++) {
		struct span bytes = is_string(f) ? field_bytes(e, f) : span_of(NULL, 0);
		char *member = (char *)copy + f->offset;

		if (!is_string(f))
			continue;
		if (bytes.len > 0)
			memcpy(end, bytes.data, bytes.len);
		end[bytes.len] = '\0';
		if (f->type == EVENT_FIELD_BYTES)
			*(struct span *)(void *)member = span_of(end, bytes.len);
		else
			*(const char **)(void *)member = end;
		end += bytes.len + 1;
	}
	return copy;
}

struct event *event_retain(struct event *e)
{
	e->references++;
	return e;
}

void event_release(struct event *e)
{
	if (--e->references == 0)
		mem_free(e);
}

/*
 * --- The packed encoding.
 *
 * Numbers are varints, with seven bits per byte and the high bit clear in the last byte. Times are
 * XORed with the first time, and all flags share one number. A string is preceded by twice its
 * length, or replaced by 2 * index + 1 if it is one of the following words.
 */

static const char *const words[] = { "-", "unknown", "process", "host" };

enum {
	WORDS = ARRAY_COUNT(words)
};

/* An output buffer. If at is NULL, only the size is computed. */
struct pack_buffer {
	char *at;
	size_t size;
};

static void pack_bytes(struct pack_buffer *p, struct span bytes)
{
	if (p->at != NULL && bytes.len > 0)
		memcpy(p->at + p->size, bytes.data, bytes.len);
	p->size += bytes.len;
}

static void pack_number(struct pack_buffer *p, uint64_t number)
{
	char byte = (char)(number & 0x7f);

	while (number >= 0x80) {
		byte = (char)(byte | 0x80);
		pack_bytes(p, span_of(&byte, 1));
		number >>= 7;
		byte = (char)(number & 0x7f);
	}
	pack_bytes(p, span_of(&byte, 1));
}

static void pack_text(struct pack_buffer *p, struct span text)
{
	for (size_t i = 0; i < WORDS; i++)
		if (span_equal(text, span_str(words[i]))) {
			pack_number(p, 2 * i + 1);
			return;
		}
	pack_number(p, 2 * text.len);
	pack_bytes(p, text);
	pack_bytes(p, span_of("", 1));
}

/* Return whether a field has its own packed value. Flags share one, and the name is omitted. */
static bool is_packed_separately(const struct event_field *f)
{
	return f->type != EVENT_FIELD_FLAG && f->offset != offsetof(struct event, name);
}

/* Append the compact encoding of e to p: all flags as one number, and then the other fields. */
static void pack(struct pack_buffer *p, const struct event *e)
{
	uint64_t flags = 0, base_ms = 0;
	unsigned bit = 0;

	for (const struct event_field *f = event_fields; f->name != NULL; f++)
		if (f->type == EVENT_FIELD_FLAG)
			flags |= event_field_number(e, f) << bit++;
	pack_number(p, flags);
	for (const struct event_field *f = event_fields; f->name != NULL; f++) {
		if (!is_packed_separately(f))
			continue;
		if (is_string(f)) {
			pack_text(p, field_bytes(e, f));
		} else {
			uint64_t number = event_field_number(e, f);
			/*
			 * The first field, the event's time, is stored in full. Other times are
			 * XORed with it, which clears their high bits and makes them shorter.
			 */
			uint64_t mask = f->type == EVENT_FIELD_TIME ? base_ms : 0;

			pack_number(p, number ^ mask);
			base_ms = e->time_ms;
		}
	}
}

char *event_pack(const struct event *e)
{
	struct pack_buffer p = { .at = NULL };

	pack(&p, e);
	p.at = mem_alloc(p.size);
	p.size = 0;
	pack(&p, e);
	return p.at;
}

static uint64_t unpack_number(const char **at)
{
	uint64_t number = 0;

	for (unsigned bits = 0;; bits += 7) {
		uint8_t byte = (uint8_t)*(*at)++;

		number |= (uint64_t)(byte & 0x7f) << bits;
		if (byte < 0x80)
			return number;
	}
}

static struct span unpack_text(const char **at)
{
	uint64_t head = unpack_number(at);
	struct span text = span_of(*at, head / 2);

	if (head % 2 == 1)
		return span_str(words[head / 2]);
	*at += text.len + 1;
	return text;
}

struct event event_unpack(const char *packed, const char *name)
{
	struct event e = { .name = name };
	uint64_t flags = unpack_number(&packed); /* a bit for each flag, lowest first */

	for (const struct event_field *f = event_fields; f->name != NULL; f++) {
		void *member = (char *)&e + f->offset;

		if (f->type == EVENT_FIELD_FLAG) {
			*(bool *)member = flags % 2 == 1;
			flags /= 2;
		} else if (!is_packed_separately(f)) {
			continue; /* the name */
		} else if (f->type == EVENT_FIELD_BYTES) {
			*(struct span *)member = unpack_text(&packed);
		} else if (is_string(f)) {
			*(const char **)member = unpack_text(&packed).data;
		} else {
			uint64_t number = unpack_number(&packed);
			/* Times are XORed with the first field, e.time_ms, which starts as 0. */
			uint64_t mask = f->type == EVENT_FIELD_TIME ? e.time_ms : 0;

			set_number(&e, f, number ^ mask);
		}
	}
	return e;
}

/* A subject may be named "-", and a command may print it. Elsewhere it stands for no value. */
static bool is_absent(const struct event *e, const struct event_field *f, struct span text,
		      enum row_form form)
{
	if (f->offset == offsetof(struct event, name))
		return e->kind == EVENT_DROPPED;
	if (f->offset == offsetof(struct event, incarnation) ||
	    f->offset == offsetof(struct event, token))
		return form == ROW_JSON && event_field_number(e, f) == 0; /* TSV shows the 0 */
	return f->type == EVENT_FIELD_BYTES ? text.len == 0 : !event_has_value(text.data);
}

void event_write(const struct event *e, struct out *out, enum row_form form)
{
	char buffer[EVENT_TEXT_BYTES];
	struct row row;

	row_open(&row, out, form);
	for (const struct event_field *f = event_fields; f->name != NULL && !f->is_hidden; f++)
		if (is_absent(e, f, event_field_text(e, f, buffer), form))
			row_nothing(&row, f->name);
		else if (f->type == EVENT_FIELD_NUMBER)
			row_number(&row, f->name, event_field_number(e, f));
		else
			row_text(&row, f->name, event_field_text(e, f, buffer));
	row_close(&row);
}

/* --- The journal format. Times are written as numbers, and separators in strings are escaped. */

void event_save(const struct event *e, struct out *out)
{
	char buffer[EVENT_TEXT_BYTES];

	for (const struct event_field *f = event_fields; f->name != NULL; f++) {
		if (f != event_fields)
			out_char(out, '\t');
		if (f->type == EVENT_FIELD_TIME)
			out_add(out, span_of(buffer, num_put(event_field_number(e, f), buffer)));
		else
			tsv_field(out, event_field_text(e, f, buffer));
	}
}

/* Return the index of text in names, or count if it is not there. */
static size_t find_name(const char *const *names, size_t count, struct span text)
{
	size_t i = 0;

	while (i < count && !span_equal(text, span_str(names[i])))
		i++;
	return i;
}

/* Parse the state column into kind and state. Return false if the text is not recognized. */
static bool parse_state(struct event *e, struct span text)
{
	size_t state = find_name(peer_state_names, PEER_LEFT + 1, text);
	size_t kind = find_name(event_kind_names, EVENT_DROPPED + 1, text);

	if (state <= PEER_LEFT)
		kind = EVENT_STATE_CHANGE;
	else if (kind == EVENT_STATE_CHANGE || kind > EVENT_DROPPED)
		return false;
	e->kind = (enum event_kind)kind;
	e->state = kind == EVENT_STATE_CHANGE ? (enum peer_state)state : PEER_UNKNOWN;
	return true;
}

/*
 * Parse a field that is not text or bytes. Another version of hbmon may have written a cause or
 * enum value that this one lacks; it is read as 0, so that the state in the event is not lost.
 */
static bool parse_scalar(struct event *e, const struct event_field *f, struct span text)
{
	uint64_t number;

	if (f->type == EVENT_FIELD_STATE)
		return parse_state(e, text);
	if (f->type == EVENT_FIELD_CAUSE) {
		*(struct event_cause *)(void *)((char *)e + f->offset) = event_cause_parse(text);
		return true;
	}
	if (f->type == EVENT_FIELD_ENUM) {
		number = find_name(f->names, f->name_count, text);
		set_number(e, f, number < f->name_count ? number : 0);
		return true;
	}
	if (num_parse(text, 0, f->type == EVENT_FIELD_FLAG ? 1 : UINT64_MAX, &number) < 0)
		return false;
	set_number(e, f, number);
	return true;
}

/* Parse one field into e. A string is appended to texts, and e points there. */
static bool load_field(struct event *e, const struct event_field *f, struct span field,
		       struct buf *texts)
{
	char *member = (char *)e + f->offset;
	size_t from = texts->size;

	if (!is_string(f))
		return parse_scalar(e, f, field);
	if (tsv_parse(texts, field) < 0)
		return false;
	buf_add_char(texts, '\0');
	if (buf_error(texts) < 0)
		return false;
	if (f->type == EVENT_FIELD_BYTES)
		*(struct span *)(void *)member =
			span_of(texts->data + from, texts->size - from - 1);
	else
		*(const char **)(void *)member = texts->data + from;
	return true;
}

struct event *event_load(struct span line)
{
	/* e points into this buffer, which must not move. Unescaping never lengthens a field. */
	struct buf texts = BUF_INIT(line.len + EVENT_FIELDS_MAX);
	struct event e = { .name = NULL }, *copy = NULL;
	struct span field;
	const struct event_field *f = event_fields;

	(void)buf_room(&texts, line.len + EVENT_FIELDS_MAX);
	while (f->name != NULL && span_cut(&line, '\t', &field) && load_field(&e, f, field, &texts))
		f++;
	if (f->name == NULL && line.data == NULL) /* every field was read, and nothing is left */
		copy = event_copy(&e);
	buf_release(&texts);
	return copy;
}
