/*
 * Decodes the JSON messages of the etcd v3 API into C structs, guided by each message's protobuf-c
 * descriptor. LIMIT_JSON_DEPTH bounds the recursion.
 *
 * The error messages for a value of the wrong type use the wording of etcd's HTTP gateway
 * (grpc-gateway 1 with Go's encoding/json), because clients display those messages, and some
 * clients compare them with expected text.
 */
#include "codec/protocol/message.h"

#include <errno.h>
#include <string.h>

#include "base/assert.h"
#include "base/num.h"
#include "codec/base64.h"
#include "codec/json/json_pull.h"

#include "base/banned.h"

enum {
	NAME_BYTES = 64 /* longer than any name in the schema */
};

struct message_reader {
	struct json_pull json;
	struct arena *arena;
	struct err *err;
	size_t list_max;
};

/* An initializer would zero the parser's large error buffer for every message. */
static void reader_init(struct message_reader *r, struct arena *arena, size_t list_max,
			struct err *err)
{
	r->arena = arena;
	r->err = err;
	r->list_max = list_max;
}

/* A value from json_pull_value. The contents of an object or array are still to be read. */
struct value {
	enum json_pull_kind kind;
	struct span raw;
};

static int read_message(struct message_reader *r, const ProtobufCMessageDescriptor *type,
			struct value value, ProtobufCMessage **out);

/* Return the gateway's name for an enum, such as etcdserverpb.RangeRequest_SortOrder. */
static const char *enum_name(const ProtobufCEnumDescriptor *type, char name[static NAME_BYTES * 2])
{
	size_t skipped = strlen(type->package_name) + 1;
	char *dot;

	assert(strlen(type->name) < NAME_BYTES);
	(void)snprintf(name, (size_t)NAME_BYTES * 2, "etcdserverpb.%s", type->name + skipped);
	dot = strchr(name + strlen("etcdserverpb."), '.');
	if (dot != NULL)
		*dot = '_';
	return name;
}

/*
 * Return the Go type that the gateway's error messages name for a field. It may be stored in name.
 */
static const char *go_type_name(const ProtobufCFieldDescriptor *field,
				char name[static NAME_BYTES * 2])
{
	switch ((int)field->type) { /* the schema has no other types */
	case PROTOBUF_C_TYPE_INT64:
		return "int64";
	case PROTOBUF_C_TYPE_UINT64:
		return "uint64";
	case PROTOBUF_C_TYPE_UINT32:
		return "uint32";
	case PROTOBUF_C_TYPE_BOOL:
		return "bool";
	case PROTOBUF_C_TYPE_STRING:
		return "string";
	case PROTOBUF_C_TYPE_BYTES:
		return "[]uint8";
	case PROTOBUF_C_TYPE_MESSAGE:
		return "map[string]json.RawMessage";
	case PROTOBUF_C_TYPE_ENUM:
		return enum_name(field->descriptor, name);
	default:
		assert(!"a type that the schema does not use");
		return "";
	}
}

/* Return how much of an untrusted value to quote in an error message. */
static int display_length(struct span text)
{
	return (int)(text.len < NAME_BYTES ? text.len : NAME_BYTES);
}

static int wrong_type(struct message_reader *r, struct value value, const char *target)
{
	static const char *const kinds[] = {
		[JSON_PULL_NONE] = "",         [JSON_PULL_NULL] = "null",
		[JSON_PULL_BOOL] = "bool",     [JSON_PULL_NUMBER] = "number",
		[JSON_PULL_STRING] = "string", [JSON_PULL_ARRAY] = "array",
		[JSON_PULL_OBJECT] = "object",
	};

	if (r->json.error != 0)
		return err_set(r->err, -EBADMSG, "%s", r->json.reason.text);
	return err_set(r->err, -EBADMSG, "json: cannot unmarshal %s into Go value of type %s",
		       kinds[value.kind], target);
}

/* Parse an integer with an optional minus sign. A negative result is stored in two's complement. */
static bool parse_integer(struct span text, bool is_signed, uint64_t *out)
{
	bool is_negative = span_starts(text, SPAN_LITERAL("-"));
	uint64_t max = is_signed ? (uint64_t)INT64_MAX + is_negative : UINT64_MAX, number;

	if (num_parse(span_from(text, is_negative), 0, max, &number) < 0)
		return false;
	if (is_negative && !is_signed && number != 0)
		return false;
	*out = is_negative ? -number : number;
	return true;
}

/* Decode an integer, which may be a JSON number or a string of digits. */
static int read_integer(struct message_reader *r, const ProtobufCFieldDescriptor *field,
			struct value value, uint64_t *out)
{
	char name[NAME_BYTES * 2];

	if (value.kind != JSON_PULL_NUMBER && value.kind != JSON_PULL_STRING)
		return wrong_type(r, value, go_type_name(field, name));
	if (parse_integer(value.raw, field->type == PROTOBUF_C_TYPE_INT64, out))
		return 0;
	/* The value is invalid. Choose the message that Go's parser gives for the same text. */
	if (value.raw.len == 0)
		return err_set(r->err, -EBADMSG, "unexpected end of JSON input");
	if (memchr("-0123456789", value.raw.data[0], 11) == NULL) /* cannot start a number */
		return err_set(r->err, -EBADMSG,
			       "invalid character '%c' looking for beginning of value",
			       value.raw.data[0]);
	return err_set(r->err, -EBADMSG,
		       "json: cannot unmarshal number %.*s into Go value of type %s",
		       display_length(value.raw), value.raw.data, go_type_name(field, name));
}

/*
 * The generated descriptors refer to this symbol of protobuf-c. With it, the tools that speak only
 * JSON need not load that library.
 */
[[gnu::weak]] const char protobuf_c_empty_string[] = "";

const ProtobufCEnumValue *message_enum_value(const ProtobufCEnumDescriptor *type, int number)
{
	for (unsigned i = 0; i < type->n_values; i++)
		if (type->values[i].value == number)
			return &type->values[i];
	return NULL;
}

static const ProtobufCEnumValue *find_enum(const ProtobufCEnumDescriptor *type, struct span name)
{
	for (unsigned i = 0; i < type->n_values; i++)
		if (span_equal(span_str(type->values[i].name), name))
			return &type->values[i];
	return NULL;
}

/* Decode an enum, which may be given by the name or by the number of its value. */
static int read_enum(struct message_reader *r, const ProtobufCFieldDescriptor *field,
		     struct value value, int *out)
{
	bool is_sort_order = field->descriptor == &api__range_request__sort_order__descriptor;
	const ProtobufCEnumValue *found;
	char name[NAME_BYTES * 2];
	const bool is_signed = true;
	uint64_t number;

	if (value.kind == JSON_PULL_STRING) {
		found = find_enum(field->descriptor, value.raw);
	} else if (value.kind != JSON_PULL_NUMBER) {
		return wrong_type(r, value, go_type_name(field, name));
	} else if (!parse_integer(value.raw, is_signed, &number) ||
		   (int64_t)number != (int32_t)number) {
		/* The number is not an integer that fits in 32 bits. */
		return err_set(r->err, -EBADMSG,
			       "json: cannot unmarshal number %.*s into Go value of type %s",
			       display_length(value.raw), value.raw.data,
			       go_type_name(field, name));
	} else {
		/* Unlike the gateway, reject unknown values, so that callers never see them. */
		found = message_enum_value(field->descriptor, (int)number);
		if (found == NULL && is_sort_order) /* clients send unknown orders to mean NONE */
			found = message_enum_value(field->descriptor, 0);
	}
	if (found == NULL)
		return err_set(r->err, -EBADMSG, "unknown value \"%.*s\" for enum %s",
			       display_length(value.raw), value.raw.data,
			       go_type_name(field, name));
	*out = found->value;
	return 0;
}

static int read_bytes(struct message_reader *r, struct value value, ProtobufCBinaryData *out)
{
	struct span text = json_pull_text(value.raw, r->arena);
	size_t size, bad;
	uint8_t *bytes;

	if (value.kind != JSON_PULL_STRING)
		return wrong_type(r, value, "[]uint8");
	bytes = arena_alloc(r->arena, text.len / 4 + 1, 3);
	if (base64_decode(text, bytes, &size, &bad) < 0)
		return err_set(r->err, -EBADMSG, "illegal base64 data at input byte %zu", bad);
	*out = (ProtobufCBinaryData){ .len = size, .data = bytes };
	return 0;
}

/* A string is stored as a C string, so a NUL would silently truncate a name or a password. */
static int read_string(struct message_reader *r, struct value value, char **out)
{
	struct span text;

	if (value.kind != JSON_PULL_STRING)
		return wrong_type(r, value, "string");
	text = json_pull_text(value.raw, r->arena);
	if (text.len > 0 && memchr(text.data, '\0', text.len) != NULL)
		return err_set(r->err, -EBADMSG, "holdfast: a string contains a NUL character");
	*out = arena_copy(r->arena, text);
	return 0;
}

/* Decode a singular field or a list item into `place`. */
static int read_value(struct message_reader *r, const ProtobufCFieldDescriptor *field,
		      struct value value, void *place)
{
	uint64_t number = 0;
	int error = 0;

	switch ((int)field->type) { /* the schema has no other types */
	case PROTOBUF_C_TYPE_INT64:
	case PROTOBUF_C_TYPE_UINT64:
		return read_integer(r, field, value, place);
	case PROTOBUF_C_TYPE_UINT32:
		error = read_integer(r, field, value, &number);
		if (error == 0 && number > UINT32_MAX)
			return err_set(r->err, -EBADMSG, "a number does not fit 32 bits");
		*(uint32_t *)place = (uint32_t)number;
		return error;
	case PROTOBUF_C_TYPE_BOOL:
		if (value.kind != JSON_PULL_BOOL)
			return wrong_type(r, value, "bool");
		*(protobuf_c_boolean *)place = value.raw.data[0] == 't';
		return 0;
	case PROTOBUF_C_TYPE_STRING:
		return read_string(r, value, place);
	case PROTOBUF_C_TYPE_BYTES:
		return read_bytes(r, value, place);
	case PROTOBUF_C_TYPE_MESSAGE:
		return read_message(r, field->descriptor, value, place);
	case PROTOBUF_C_TYPE_ENUM:
		return read_enum(r, field, value, place);
	default:
		assert(!"a type that the schema does not use");
		return -EBADMSG;
	}
}

static struct value pull_value(struct message_reader *r)
{
	struct value value;

	value.kind = json_pull_value(&r->json, &value.raw);
	return value;
}

static size_t value_size(const ProtobufCFieldDescriptor *field)
{
	switch ((int)field->type) { /* the schema has no other types */
	case PROTOBUF_C_TYPE_BYTES:
		return sizeof(ProtobufCBinaryData);
	case PROTOBUF_C_TYPE_BOOL:
	case PROTOBUF_C_TYPE_ENUM:
	case PROTOBUF_C_TYPE_UINT32:
		return sizeof(uint32_t);
	default: /* a 64-bit integer or a pointer */
		return sizeof(uint64_t);
	}
}

/*
 * Decode a JSON array into a repeated field of the message. The items are allocated in the arena.
 */
static int read_list(struct message_reader *r, const ProtobufCFieldDescriptor *field,
		     struct value value, char *message)
{
	size_t count = 0, cap = 0, item_size = value_size(field);
	char *items = NULL;

	if (value.kind != JSON_PULL_ARRAY)
		return wrong_type(r, value, "[]json.RawMessage");
	for (; json_pull_item(&r->json); count++) {
		int error;

		if (count == r->list_max)
			return err_set(r->err, -EMSGSIZE, "more than %zu in %s", count,
				       field->name);
		if (count == cap) { /* the arena cannot resize, so copy to a larger array */
			char *old = items;

			cap = cap == 0 ? 4 : cap * 2;
			items = arena_zalloc(r->arena, cap, item_size);
			if (count > 0)
				memcpy(items, old, count * item_size);
		}
		error = read_value(r, field, pull_value(r), items + count * item_size);
		if (error < 0)
			return error;
	}
	/* protobuf-c stores a list as a pointer and a count, which it calls the quantifier. */
	memcpy(message + field->offset, &items, sizeof(items));
	memcpy(message + field->quantifier_offset, &count, sizeof(count));
	return 0;
}

/* Find a field by its schema name. The generated lookup would need a NUL-terminated string. */
static const ProtobufCFieldDescriptor *find_exact(const ProtobufCMessageDescriptor *type,
						  struct span name)
{
	for (unsigned i = 0; i < type->n_fields; i++) {
		const char *other = type->fields[i].name;

		if (name.len > 0 && other[0] == name.data[0] && span_equal(span_str(other), name))
			return &type->fields[i];
	}
	return NULL;
}

/* Find a field by its schema name or in lowerCamelCase (prevKv for prev_kv), or return NULL. */
static const ProtobufCFieldDescriptor *find_field(const ProtobufCMessageDescriptor *type,
						  struct span name)
{
	const ProtobufCFieldDescriptor *field = find_exact(type, name);
	char snake_case[NAME_BYTES];
	size_t size = 0;

	/* The conversion can double the length, so a longer name might not fit. */
	if (field != NULL || name.len > NAME_BYTES / 2)
		return field;
	for (size_t i = 0; i < name.len; i++) {
		char c = name.data[i];
		bool is_capital = c >= 'A' && c <= 'Z';

		if (is_capital)
			snake_case[size++] = '_';
		snake_case[size++] = (char)(is_capital ? c - 'A' + 'a' : c);
	}
	return find_exact(type, span_of(snake_case, size));
}

/* Decode the next JSON value into a field of the message. null leaves the field unchanged. */
static int read_field(struct message_reader *r, const ProtobufCFieldDescriptor *field,
		      char *message)
{
	struct value value = pull_value(r);
	int error;

	if (value.kind == JSON_PULL_NULL)
		return 0;
	if (field->label == PROTOBUF_C_LABEL_REPEATED)
		return read_list(r, field, value, message);
	error = read_value(r, field, value, message + field->offset);
	/* Record which member of the oneof is set. The last one in the input wins. */
	if (error == 0 && (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0)
		memcpy(message + field->quantifier_offset, &field->id, sizeof(field->id));
	return error;
}

/*
 * Refuse an unknown member where it is probably a misspelling that would disable a condition: in a
 * transaction without "compare", or in a condition without an operand.
 */
static int check_unknown(struct message_reader *r, const ProtobufCMessage *message,
			 struct span name, bool has_compare)
{
	const char *lack = NULL;

	if (message->descriptor == &api__txn_request__descriptor && !has_compare)
		lack = "a transaction without \"compare\"";
	if (message->descriptor == &api__compare__descriptor &&
	    ((const Api__Compare *)message)->target_union_case ==
		    API__COMPARE__TARGET_UNION__NOT_SET)
		lack = "a condition without an operand";
	if (lack == NULL)
		return 0;
	return err_set(r->err, -EBADMSG, "holdfast: unknown field \"%.*s\" in %s",
		       display_length(name), name.data, lack);
}

/*
 * Decode a JSON object into a new message. null gives an empty message, and unknown members are
 * skipped unless check_unknown refuses them.
 */
static int read_message(struct message_reader *r, const ProtobufCMessageDescriptor *type,
			struct value value, ProtobufCMessage **out)
{
	ProtobufCMessage *message = message_empty(type, r->arena);
	struct span name, unknown = { .data = NULL };
	bool has_compare = false;

	*out = message;
	if (value.kind == JSON_PULL_NULL)
		return 0;
	if (value.kind != JSON_PULL_OBJECT)
		return wrong_type(r, value, "map[string]json.RawMessage");
	while (json_pull_member(&r->json, r->arena, &name)) {
		const ProtobufCFieldDescriptor *field = find_field(type, name);
		int error;

		if (field == NULL) {
			unknown = name;
			json_pull_skip(&r->json);
			continue;
		}
		has_compare |= field->descriptor == &api__compare__descriptor;
		error = read_field(r, field, (char *)message);
		if (error < 0)
			return error;
	}
	/* The loop also ends at a syntax error, which wrong_type then reports instead of a type. */
	if (r->json.error != 0)
		return wrong_type(r, value, "");
	return unknown.data == NULL ? 0 : check_unknown(r, message, unknown, has_compare);
}

ProtobufCMessage *message_empty(const ProtobufCMessageDescriptor *type, struct arena *arena)
{
	ProtobufCMessage *message = arena_alloc(arena, 1, type->sizeof_message);

	type->message_init(message);
	return message;
}

int message_read(const ProtobufCMessageDescriptor *type, struct span *body, struct arena *arena,
		 ProtobufCMessage **message_out, struct err *err)
{
	struct message_reader r;
	ProtobufCMessage *message;
	int error;

	reader_init(&r, arena, LIMIT_API_LIST, err);
	json_pull_init(&r.json, *body);
	if (json_pull_is_end(&r.json))
		return err_set(err, -ENODATA, "EOF");
	error = read_message(&r, type, pull_value(&r), &message);
	if (error < 0)
		return error;
	*body = r.json.rest;
	*message_out = message;
	return 0;
}

/* Read an object's first member name, leaving its value unread. Return "" if there is none. */
static struct span first_name(struct message_reader *r)
{
	struct span name, ignored;

	if (json_pull_value(&r->json, &ignored) == JSON_PULL_OBJECT &&
	    json_pull_member(&r->json, r->arena, &name))
		return name;
	return SPAN_LITERAL("");
}

const ProtobufCMessage *message_read_answer(const ProtobufCMessageDescriptor *type,
					    struct span text, struct arena *arena, struct err *err)
{
	struct message_reader r;
	ProtobufCMessage *message;
	struct span name;

	reader_init(&r, arena, SIZE_MAX, err);
	json_pull_init(&r.json, text);
	/* The first member tells a message from {"result": MESSAGE} and from an error response. */
	name = first_name(&r);
	/* "error" is not a failure if the message type itself has a field of that name. */
	if (span_equal(name, SPAN_LITERAL("error")) && find_exact(type, name) == NULL) {
		err_set(err, 0, "a failure");
		return NULL;
	}
	if (!span_equal(name, SPAN_LITERAL("result")))
		json_pull_init(&r.json, text); /* there is no wrapper, so start again */
	return read_message(&r, type, pull_value(&r), &message) < 0 ? NULL : message;
}
