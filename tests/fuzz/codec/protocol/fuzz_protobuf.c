/*
 * Fuzzes the protobuf decoder. The input is decoded as each of several requests, which together
 * have every kind of field in the schema. An accepted message must stay within the limits, survive
 * encoding and decoding, and be one that the JSON encoder can write.
 */
#include "base/array.h"
#include "base/assert.h"
#include "codec/protocol/protobuf.h"
#include "fuzz/fuzz.h"

enum {
	OUTPUT_BYTES = 1 << 28
};

static void check_transaction(const Api__TxnRequest *txn, size_t depth);

static void check_operations(Api__RequestOp *const *ops, size_t count, size_t depth)
{
	assert(count <= LIMIT_API_LIST);
	for (size_t i = 0; i < count; i++) {
		if (ops[i]->request_case == API__REQUEST_OP__REQUEST_REQUEST_TXN)
			check_transaction(ops[i]->request_txn, depth + 2);
		if (ops[i]->request_case == API__REQUEST_OP__REQUEST_REQUEST_RANGE)
			assert((unsigned)ops[i]->request_range->sort_target <=
			       API__RANGE_REQUEST__SORT_TARGET__VALUE);
	}
}

static void check_transaction(const Api__TxnRequest *txn, size_t depth)
{
	assert(depth <= LIMIT_PROTOBUF_DEPTH);
	assert(txn->n_compare <= LIMIT_API_LIST);
	for (size_t i = 0; i < txn->n_compare; i++)
		assert((unsigned)txn->compare[i]->target <= API__COMPARE__COMPARE_TARGET__LEASE);
	check_operations(txn->success, txn->n_success, depth);
	check_operations(txn->failure, txn->n_failure, depth);
}

static void check_round_trip(const ProtobufCMessage *message, struct arena *arena)
{
	struct buf encoded = BUF_INIT(OUTPUT_BYTES), before = BUF_INIT(OUTPUT_BYTES),
		   after = BUF_INIT(OUTPUT_BYTES);
	ProtobufCMessage *again;

	protobuf_write(&encoded, message);
	assert(protobuf_read(message->descriptor, buf_span(&encoded), arena, &again, NULL) == 0);
	message_write(&before, message);
	message_write(&after, again);
	assert(span_equal(buf_span(&before), buf_span(&after)));
	buf_release(&encoded);
	buf_release(&before);
	buf_release(&after);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const ProtobufCMessageDescriptor *const types[] = {
		&api__txn_request__descriptor,
		&api__watch_request__descriptor,
		&api__member_add_request__descriptor,
		&api__auth_user_add_request__descriptor,
		&api__auth_role_grant_permission_request__descriptor,
	};
	struct arena arena = ARENA_INIT;

	for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
		ProtobufCMessage *message;
		struct err err;

		if (protobuf_read(types[i], span_of(data, size), &arena, &message, &err) < 0)
			continue;
		if (types[i] == &api__txn_request__descriptor)
			check_transaction((const Api__TxnRequest *)message, 1);
		check_round_trip(message, &arena);
	}
	arena_release(&arena);
	return 0;
}
