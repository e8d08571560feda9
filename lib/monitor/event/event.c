/*
 * A copy is one piece of memory: the struct, and behind it the texts.
 */
#include "monitor/event/event.h"

#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "codec/tsv.h"
#include "os/clock.h"

#include "base/banned.h"

#define FIELD(member, of_kind) \
	{ \
		.name = #member, .kind = of_kind, .offset = offsetof(struct event, member) \
	}

#define HIDDEN(member, of_kind) \
	{ \
		.name = #member, .kind = of_kind, .offset = offsetof(struct event, member), \
		.is_hidden = true \
	}

const struct event_field event_fields[] = {
	{ .name = "time", .kind = EVENT_FIELD_TIME, .offset = offsetof(struct event, time_ms) },
	FIELD(name, EVENT_FIELD_TEXT),
	FIELD(state, EVENT_FIELD_TEXT),
	FIELD(previous, EVENT_FIELD_TEXT),
	FIELD(cause, EVENT_FIELD_TEXT),
	FIELD(silent_ms, EVENT_FIELD_NUMBER),
	FIELD(number, EVENT_FIELD_NUMBER),
	FIELD(address, EVENT_FIELD_TEXT),
	FIELD(output, EVENT_FIELD_BYTES),
	FIELD(blame, EVENT_FIELD_TEXT),
	FIELD(condition, EVENT_FIELD_TEXT),
	FIELD(incarnation, EVENT_FIELD_NUMBER),
	FIELD(token, EVENT_FIELD_NUMBER),
	HIDDEN(is_job, EVENT_FIELD_FLAG),
	HIDDEN(is_announced, EVENT_FIELD_FLAG),
	HIDDEN(announced, EVENT_FIELD_TEXT),
	HIDDEN(announced_degraded, EVENT_FIELD_FLAG),
	HIDDEN(has_hidden_failure, EVENT_FIELD_FLAG),
	HIDDEN(maintenance_until_ms, EVENT_FIELD_NUMBER),
	HIDDEN(is_acknowledged, EVENT_FIELD_FLAG),
	HIDDEN(since_ms, EVENT_FIELD_TIME),
	HIDDEN(up_since_ms, EVENT_FIELD_NUMBER),
	HIDDEN(reason, EVENT_FIELD_TEXT),
	HIDDEN(incident, EVENT_FIELD_NUMBER),
	HIDDEN(interval_us, EVENT_FIELD_NUMBER),
	HIDDEN(is_done, EVENT_FIELD_FLAG),
	{ .name = NULL },
};

uint64_t event_field_number(const struct event *e, const struct event_field *f)
{
	const void *member = (const char *)e + f->offset;

	return f->kind == EVENT_FIELD_FLAG ? *(const bool *)member : *(const uint64_t *)member;
}

struct span event_bytes(const struct event *e, const struct event_field *f)
{
	const void *member = (const char *)e + f->offset;
	const char *text = f->kind == EVENT_FIELD_BYTES ? NULL : *(const char *const *)member;

	if (f->kind == EVENT_FIELD_BYTES)
		return *(const struct span *)member;
	return span_str(text == NULL ? "-" : text);
}

static bool is_bytes(const struct event_field *f)
{
	return f->kind == EVENT_FIELD_TEXT || f->kind == EVENT_FIELD_BYTES;
}

struct event *event_copy(const struct event *e)
{
	size_t size = sizeof(*e);
	struct event *copy;
	char *end;

	for (const struct event_field *f = event_fields; f->name != NULL; f++)
		size += is_bytes(f) ? event_bytes(e, f).len + 1 : 0;
	copy = mem_alloc(size);
	*copy = *e;
	copy->references = 1;
	end = (char *)(copy + 1);
	for (const struct event_field *f = event_fields; f->name != NULL; f++) {
		struct span bytes = is_bytes(f) ? event_bytes(e, f) : span_of(NULL, 0);
		char *member = (char *)copy + f->offset;

		if (!is_bytes(f))
			continue;
		if (bytes.len > 0)
			memcpy(end, bytes.data, bytes.len);
		end[bytes.len] = '\0';
		if (f->kind == EVENT_FIELD_BYTES)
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
 * --- In little memory. A number has seven bits in each byte; the last byte has the eighth clear.
 * Each time is the difference (exclusive or) to the first one, and all flags are one number. Before
 * a text is twice its length, or where it is one of these words, twice its place and one.
 */

static const char *const words[] = {
	"-",      "up",        "suspect", "down", "left",  "unknown", "heard",
	"silent", "restarted", "gone",    "hung", "leave", "process", "host",
};

enum {
	WORDS = sizeof(words) / sizeof(words[0])
};

/* What is written moves behind itself; where `at` is NULL it is only counted. */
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

static bool is_packed(const struct event_field *f)
{
	return f->kind != EVENT_FIELD_FLAG && f->offset != offsetof(struct event, name);
}

static void pack(struct pack_buffer *p, const struct event *e)
{
	uint64_t flags = 0, first_ms = 0;
	unsigned bit = 0;

	for (const struct event_field *f = event_fields; f->name != NULL; f++)
		if (f->kind == EVENT_FIELD_FLAG)
			flags |= event_field_number(e, f) << bit++;
	pack_number(p, flags);
	for (const struct event_field *f = event_fields; f->name != NULL; f++)
		if (!is_packed(f)) {
			continue;
		} else if (is_bytes(f)) {
			pack_text(p, event_bytes(e, f));
		} else {
			pack_number(p, event_field_number(e, f) ^
					       (f->kind == EVENT_FIELD_TIME ? first_ms : 0));
			first_ms = e->time_ms; /* the first field */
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
		uint8_t byte = (uint8_t) * (*at)++;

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
	uint64_t flags = unpack_number(&packed);

	for (const struct event_field *f = event_fields; f->name != NULL; f++) {
		void *member = (char *)&e + f->offset;

		if (f->kind == EVENT_FIELD_FLAG) {
			*(bool *)member = flags % 2 == 1;
			flags /= 2;
		} else if (!is_packed(f)) {
			continue;
		} else if (f->kind == EVENT_FIELD_BYTES) {
			*(struct span *)member = unpack_text(&packed);
		} else if (is_bytes(f)) {
			*(const char **)member = unpack_text(&packed).data;
		} else {
			*(uint64_t *)member = unpack_number(&packed) ^
					      (f->kind == EVENT_FIELD_TIME ? e.time_ms : 0);
		}
	}
	return e;
}

void event_write(const struct event *e, struct out *out, enum row_form form)
{
	char time[CLOCK_TEXT_BYTES];
	struct row row;

	row_open(&row, out, form);
	for (const struct event_field *f = event_fields; f->name != NULL && !f->is_hidden; f++)
		if (f->kind == EVENT_FIELD_TIME)
			row_text(&row, f->name,
				 span_str(clock_text(event_field_number(e, f), time)));
		else if (f->kind == EVENT_FIELD_NUMBER)
			row_number(&row, f->name, event_field_number(e, f));
		else if (f->kind == EVENT_FIELD_BYTES && event_bytes(e, f).len == 0)
			row_nothing(&row, f->name);
		else
			row_text(&row, f->name, event_bytes(e, f));
	row_close(&row);
}

/* --- For files: times are numbers, and every byte that could end a field is escaped. */

void event_save_columns(struct out *out)
{
	for (const struct event_field *f = event_fields; f->name != NULL; f++) {
		if (f != event_fields)
			out_char(out, '\t');
		out_add(out, span_str(f->name));
	}
}

bool event_load_columns(struct span line, struct event_columns *out)
{
	struct span name;

	*out = (struct event_columns){ .count = 0 };
	while (out->count < EVENT_FIELDS_MAX && span_cut(&line, '\t', &name)) {
		const struct event_field *f = event_fields;

		while (f->name != NULL && !span_equal(name, span_str(f->name)))
			f++;
		out->fields[out->count++] = f->name == NULL ? NULL : f;
	}
	return line.data == NULL;
}

void event_save(const struct event *e, struct out *out)
{
	char digits[NUM_TEXT_BYTES];

	for (const struct event_field *f = event_fields; f->name != NULL; f++) {
		if (f != event_fields)
			out_char(out, '\t');
		if (is_bytes(f))
			tsv_field(out, event_bytes(e, f));
		else
			out_add(out, span_of(digits, num_put(event_field_number(e, f), digits)));
	}
}

/* Puts one field into e. Its text is kept behind the others in `texts`. */
static bool load_field(struct event *e, const struct event_field *f, struct span field,
		       struct buf *texts)
{
	char *member = (char *)e + f->offset;
	size_t from = texts->size;
	uint64_t flag;

	if (f->kind == EVENT_FIELD_FLAG) {
		if (num_parse(field, 0, 1, &flag) < 0)
			return false;
		*(bool *)(void *)member = flag != 0;
		return true;
	}
	if (!is_bytes(f))
		return num_parse(field, 0, UINT64_MAX, (uint64_t *)(void *)member) == 0;
	if (tsv_parse(texts, field) < 0)
		return false;
	buf_add_char(texts, '\0');
	if (buf_error(texts) < 0)
		return false;
	if (f->kind == EVENT_FIELD_BYTES)
		*(struct span *)(void *)member =
			span_of(texts->data + from, texts->size - from - 1);
	else
		*(const char **)(void *)member = texts->data + from;
	return true;
}

struct event *event_load(struct span line, const struct event_columns *columns)
{
	/* A text has as many bytes as its field, or fewer, and a NUL: nothing moves. */
	struct buf texts = BUF_INIT(line.len + EVENT_FIELDS_MAX);
	struct event e = { .name = NULL }, *copy = NULL;
	struct span field;
	size_t i = 0;

	(void)buf_room(&texts, line.len + EVENT_FIELDS_MAX);
	while (i < columns->count && span_cut(&line, '\t', &field) &&
	       (columns->fields[i] == NULL || load_field(&e, columns->fields[i], field, &texts)))
		i++;
	if (i == columns->count && line.data == NULL && e.name != NULL)
		copy = event_copy(&e);
	buf_release(&texts);
	return copy;
}
