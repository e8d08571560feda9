/*
 * Parses the events of a lincheck history in JSON format, where each event is an object.
 *
 * Numbers, strings and booleans are compared by their text, so 1 equals "1". The reason is that
 * clients often write one form and read back the other.
 */
#include <errno.h>
#include <stddef.h>

#include "base/num.h"
#include "codec/json/json_pull.h"
#include "core/history/event.h"

#include "base/banned.h"

/* The recognized members. "f" is Jepsen's name for the operation. */
enum json_field {
	PROCESS,
	TYPE,
	OP,
	F,
	KEY,
	TIME,
	VALUE,
	REVISION,
	CHANGED,
	MEMBERS
};

/* Consume the next value, including any nested values, and return its raw text. */
static struct span pull_whole(struct json_pull *json)
{
	const char *start = json->rest.data;

	json_pull_skip(json);
	return span_trim(span_of(start, (size_t)(json->rest.data - start)));
}

/* Store the raw text of each recognized member. Entries for absent members are left unchanged. */
static int read_members(struct history_event_reader *r, struct span line,
			struct span members[static MEMBERS], struct err *why)
{
	static const char *const names[MEMBERS] = { "process", "type",  "op",       "f",      "key",
						    "time",    "value", "revision", "changed" };
	struct json_pull json;
	struct span name;

	json_pull_init(&json, line);
	if (json_pull_value(&json, &name) == JSON_PULL_OBJECT)
		while (json_pull_member(&json, &r->arena, &name)) {
			struct span value = pull_whole(&json);

			for (size_t i = 0; i < MEMBERS; i++)
				if (span_equal(name, span_str(names[i])))
					members[i] = value;
		}
	return json.error == 0 ? 0 : err_set(why, -EBADMSG, "not JSON: %s", json.reason.text);
}

/*
 * Return the kind of the JSON value whose raw text is `whole`, and store its text, which is
 * unescaped for a string. An absent member, whose raw text is empty, counts as null.
 */
static enum json_pull_kind read_value(struct history_event_reader *r, struct span whole,
				      struct span *text)
{
	enum json_pull_kind kind;
	struct json_pull json;

	*text = SPAN_LITERAL("");
	if (whole.len == 0)
		return JSON_PULL_NULL;
	json_pull_init(&json, whole);
	kind = json_pull_value(&json, text);
	if (kind == JSON_PULL_STRING)
		*text = json_pull_text(*text, &r->arena);
	return kind;
}

static struct span read_string(struct history_event_reader *r, struct span whole)
{
	struct span text;

	return read_value(r, whole, &text) == JSON_PULL_STRING ? text : SPAN_LITERAL("");
}

static bool is_integer(struct span text)
{
	uint64_t ignored;

	return num_parse(span_from(text, text.data[0] == '-'), 0, UINT64_MAX, &ignored) == 0;
}

/*
 * Parse a scalar, treating an absent value as nil. Return false for an array, an object or a
 * non-integer number.
 */
static bool read_word(struct history_event_reader *r, struct span whole,
		      struct history_event_word *out)
{
	enum json_pull_kind kind = read_value(r, whole, &out->text);

	out->is_nil = kind == JSON_PULL_NULL;
	if (kind == JSON_PULL_NUMBER)
		return is_integer(out->text);
	return kind == JSON_PULL_NULL || kind == JSON_PULL_BOOL || kind == JSON_PULL_STRING;
}

/*
 * Parse the raw text of the member "value": a scalar, or the array [old, new] of a
 * compare-and-swap. Return false for anything else.
 */
static bool read_event_value(struct history_event_reader *r, struct span raw,
			     struct history_event *out)
{
	struct span items[2] = { { .data = "" }, { .data = "" } }, item;
	struct json_pull json;
	size_t count = 0;

	if (!span_starts(raw, SPAN_LITERAL("[")))
		return read_word(r, raw, &out->value);
	json_pull_init(&json, raw);
	(void)json_pull_value(&json, &item); /* the array has already been validated */
	while (json_pull_item(&json)) {
		item = pull_whole(&json);
		if (count < 2)
			items[count] = item;
		count++;
	}
	out->is_pair = count == 2;
	return out->is_pair && read_word(r, items[0], &out->value) &&
	       read_word(r, items[1], &out->second);
}

/* Parse a non-negative integer. Return false for anything else. */
static bool read_number(struct history_event_reader *r, struct span whole, uint64_t *out)
{
	struct span text;

	return read_value(r, whole, &text) == JSON_PULL_NUMBER &&
	       num_parse(text, 0, INT64_MAX, out) == 0;
}

static bool read_time(struct history_event_reader *r, struct span whole, struct history_event *out)
{
	struct span text;

	if (read_value(r, whole, &text) == JSON_PULL_NULL)
		return true;
	out->has_time = read_number(r, whole, &out->time);
	return out->has_time;
}

/*
 * Parse an event that is a JSON object. Events of the nemesis, Jepsen's fault injector, are
 * skipped. An invalid "value" is tolerated in a fail or info event, whose value is not used.
 */
enum history_event_outcome history_event_read_json(struct history_event_reader *r, struct span line,
						   struct history_event *out, struct err *why)
{
	struct span members[MEMBERS] = { { .len = 0 } };
	struct history_event_word process;

	arena_reset(&r->arena);
	if (read_members(r, line, members, why) < 0)
		return HISTORY_EVENT_MALFORMED;
	/* Jepsen calls the member "f" instead of "op". */
	out->op = read_string(r, members[members[OP].len > 0 ? OP : F]);
	if (!read_word(r, members[PROCESS], &process) || process.is_nil)
		(void)err_set(why, -EBADMSG, "\"process\" is missing or not a number or string");
	else if (!history_event_type_of(read_string(r, members[TYPE]), &out->type))
		(void)err_set(why, -EBADMSG, "\"type\" is missing or not invoke, ok, fail or info");
	else if (span_equal(process.text, SPAN_LITERAL("nemesis")))
		return HISTORY_EVENT_NOTHING;
	else if (out->op.len == 0)
		(void)err_set(why, -EBADMSG, "\"op\" or \"f\" is missing or not a string");
	else if (!read_word(r, members[KEY], &out->key))
		(void)err_set(why, -EBADMSG, "\"key\" is not a number or string");
	else if (!read_time(r, members[TIME], out))
		(void)err_set(why, -EBADMSG, "\"time\" is not a whole number");
	else if (!read_event_value(r, members[VALUE], out) &&
		 (out->type == HISTORY_EVENT_INVOKE || out->type == HISTORY_EVENT_OK))
		(void)err_set(why, -EBADMSG,
			      "\"value\" is not a number, string, null or [old, new] pair");
	else {
		/* These members are optional, and remain 0 if they are absent or not numbers. */
		(void)read_number(r, members[REVISION], &out->revision);
		(void)read_number(r, members[CHANGED], &out->changed);
		out->process = process.text;
		return HISTORY_EVENT_READ;
	}
	return HISTORY_EVENT_MALFORMED;
}
