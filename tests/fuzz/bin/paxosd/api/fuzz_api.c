/*
 * Fuzzes the JSON codec of the API. The first byte selects a message type, and the rest is the
 * body. A message that parses must encode to JSON that parses and encodes to the same bytes again.
 */
#include "base/array.h"
#include "base/limit.h"
#include "codec/protocol/message.h"

#include "fuzz/fuzz.h"

static const ProtobufCMessageDescriptor *const types[] = {
	&api__range_request__descriptor,         &api__put_request__descriptor,
	&api__delete_range_request__descriptor,  &api__txn_request__descriptor,
	&api__compaction_request__descriptor,    &api__watch_request__descriptor,
	&api__lease_grant_request__descriptor,   &api__lease_time_to_live_request__descriptor,
	&api__member_update_request__descriptor, &api__alarm_request__descriptor,
	&api__range_response__descriptor,        &api__txn_response__descriptor,
	&api__watch_response__descriptor,        &api__hash_response__descriptor,
};

enum {
	TYPE_COUNT = ARRAY_COUNT(types)
};

static void check_written(const ProtobufCMessageDescriptor *type, const ProtobufCMessage *message,
			  struct arena *arena)
{
	struct buf first = BUF_INIT(LIMIT_RECORD_BYTES), second = BUF_INIT(LIMIT_RECORD_BYTES);
	ProtobufCMessage *again;
	struct span rest;

	message_write(&first, message);
	rest = buf_span(&first);
	if (buf_error(&first) == 0) {
		fuzz_require(message_read(type, &rest, arena, &again, NULL) == 0);
		fuzz_require(rest.len == 0);
		message_write(&second, again);
		fuzz_require(span_equal(buf_span(&first), buf_span(&second)));
	}
	buf_release(&first);
	buf_release(&second);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena arena = ARENA_INIT;
	struct span rest = span_of(data, size);
	const ProtobufCMessageDescriptor *type;
	ProtobufCMessage *message;

	if (size == 0)
		return 0;
	type = types[(data[0] - (unsigned)'a') % TYPE_COUNT];
	rest = span_from(rest, 1);
	while (message_read(type, &rest, &arena, &message, NULL) == 0)
		check_written(type, message, &arena);
	arena_release(&arena);
	return 0;
}
