/*
 * Converts the requests of the etcd API to programs for the store (core/kv/request/program.h), and
 * converts the store's replies and events to API responses.
 *
 * Both conversions recurse into nested transactions. The depth of the recursion is bounded, because
 * requests are decoded only up to LIMIT_JSON_DEPTH or LIMIT_PROTOBUF_DEPTH, and a reply has the
 * same nesting as its request.
 */
#include "bin/paxosd/api/kv.h"

#include "base/assert.h"

#include "base/banned.h"

struct kv_keys api_kv_keys(ProtobufCBinaryData key, ProtobufCBinaryData end)
{
	return (struct kv_keys){ .key = message_span(key), .end = message_span(end) };
}

/* The API and the store use the same enum values. */
static_assert((int)KV_SORT_DESCEND == (int)API__RANGE_REQUEST__SORT_ORDER__DESCEND, "sort order");
static_assert((int)KV_SORT_VALUE == (int)API__RANGE_REQUEST__SORT_TARGET__VALUE, "sort target");
static_assert((int)KV_COMPARE_LEASE == (int)API__COMPARE__COMPARE_TARGET__LEASE, "target");
static_assert((int)KV_COMPARE_NOT_EQUAL == (int)API__COMPARE__COMPARE_RESULT__NOT_EQUAL, "result");
static_assert((int)KV_OP_RANGE == (int)API__RESPONSE_OP__RESPONSE_RESPONSE_RANGE &&
		      (int)KV_OP_PUT == (int)API__RESPONSE_OP__RESPONSE_RESPONSE_PUT &&
		      (int)KV_OP_DELETE == (int)API__RESPONSE_OP__RESPONSE_RESPONSE_DELETE_RANGE &&
		      (int)KV_OP_TXN == (int)API__RESPONSE_OP__RESPONSE_RESPONSE_TXN,
	      "operations");

/*
 * Convert an upper bound. A negative one matches no key, and so does 1, the empty store's revision.
 */
static uint64_t max_revision(int64_t bound)
{
	return bound < 0 ? 1 : (uint64_t)bound;
}

struct kv_range api_kv_range(const Api__RangeRequest *range)
{
	return (struct kv_range){
		.keys = api_kv_keys(range->key, range->range_end),
		.revision = message_number(range->revision),
		.limit = message_number(range->limit),
		.order = (enum kv_sort_order)range->sort_order,
		.target = (enum kv_sort_target)range->sort_target,
		.is_keys_only = range->keys_only,
		.is_count_only = range->count_only,
		.min_mod = message_number(range->min_mod_revision),
		.max_mod = max_revision(range->max_mod_revision),
		.min_create = message_number(range->min_create_revision),
		.max_create = max_revision(range->max_create_revision),
	};
}

struct kv_op api_kv_put(const Api__PutRequest *put)
{
	return (struct kv_op){
		.type = KV_OP_PUT,
		.put = {
			.key = message_span(put->key),
			.value = message_span(put->value),
			.lease = (uint64_t)put->lease,
			.wants_prev = put->prev_kv,
			.ignores_value = put->ignore_value,
			.ignores_lease = put->ignore_lease,
		},
	};
}

struct kv_delete api_kv_delete(const Api__DeleteRangeRequest *del)
{
	return (struct kv_delete){ .keys = api_kv_keys(del->key, del->range_end),
				   .wants_prev = del->prev_kv };
}

/* Return the number to compare with, or 0 if the request sets the field of a different target. */
static int64_t compared_number(const Api__Compare *compare)
{
	Api__Compare__TargetUnionCase given = compare->target_union_case;

	switch ((enum kv_compare_target)compare->target) {
	case KV_COMPARE_VERSION:
		return given == API__COMPARE__TARGET_UNION_VERSION ? compare->version : 0;
	case KV_COMPARE_CREATE:
		return given == API__COMPARE__TARGET_UNION_CREATE_REVISION
			       ? compare->create_revision
			       : 0;
	case KV_COMPARE_MOD:
		return given == API__COMPARE__TARGET_UNION_MOD_REVISION ? compare->mod_revision : 0;
	case KV_COMPARE_LEASE:
		return given == API__COMPARE__TARGET_UNION_LEASE ? compare->lease : 0;
	case KV_COMPARE_VALUE:
		return 0;
	}
	return 0;
}

static void add_compare(const Api__Compare *compare, struct kv_program *program)
{
	bool has_value = compare->target_union_case == API__COMPARE__TARGET_UNION_VALUE;

	kv_program_add_compare(
		program,
		(struct kv_compare){
			.keys = api_kv_keys(compare->key, compare->range_end),
			.result = (enum kv_compare_result)compare->result,
			.target = (enum kv_compare_target)compare->target,
			.number = compared_number(compare),
			.value = has_value ? message_span(compare->value) : SPAN_LITERAL(""),
		});
}

/* Append one operation of a transaction to program. An empty one is rejected later. */
static void add_op(const Api__RequestOp *op, struct kv_program *program)
{
	switch (op->request_case) {
	case API__REQUEST_OP__REQUEST_REQUEST_RANGE:
		kv_program_add_op(program,
				  (struct kv_op){ .type = KV_OP_RANGE,
						  .range = api_kv_range(op->request_range) });
		return;
	case API__REQUEST_OP__REQUEST_REQUEST_PUT:
		kv_program_add_op(program, api_kv_put(op->request_put));
		return;
	case API__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE:
		kv_program_add_op(program,
				  (struct kv_op){ .type = KV_OP_DELETE,
						  .del = api_kv_delete(op->request_delete_range) });
		return;
	case API__REQUEST_OP__REQUEST_REQUEST_TXN:
		api_kv_add_txn(op->request_txn, program);
		return;
	case API__REQUEST_OP__REQUEST__NOT_SET:
	case _API__REQUEST_OP__REQUEST__CASE_IS_INT_SIZE:
		break;
	}
	kv_program_add_op(program, (struct kv_op){ .type = KV_OP_NONE });
}

void api_kv_add_txn(const Api__TxnRequest *txn, struct kv_program *program)
{
	kv_program_add_op(program, (struct kv_op){
					   .type = KV_OP_TXN,
					   .txn = { .compare_count = (uint32_t)txn->n_compare,
						    .success_count = (uint32_t)txn->n_success,
						    .failure_count = (uint32_t)txn->n_failure },
				   });
	for (size_t i = 0; i < txn->n_compare; i++)
		add_compare(txn->compare[i], program);
	for (size_t i = 0; i < txn->n_success; i++)
		add_op(txn->success[i], program);
	for (size_t i = 0; i < txn->n_failure; i++)
		add_op(txn->failure[i], program);
}

void api_kv_fill_item(Api__KeyValue *kv, const struct kv_item *item)
{
	api__key_value__init(kv);
	kv->key = message_bytes(item->key);
	kv->value = message_bytes(item->value);
	kv->create_revision = (int64_t)item->create_revision;
	kv->mod_revision = (int64_t)item->mod_revision;
	kv->version = (int64_t)item->version;
	kv->lease = (int64_t)item->lease;
}

Api__KeyValue *api_kv_item(const struct kv_item *item, struct arena *arena)
{
	Api__KeyValue *kv = arena_alloc(arena, 1, sizeof(*kv));

	api_kv_fill_item(kv, item);
	return kv;
}

/* Convert the items of a result to an array of pointers, as protobuf-c represents lists. */
static Api__KeyValue **key_values(const struct kv_reply *reply, const struct kv_result *result,
				  struct arena *arena)
{
	Api__KeyValue **list = arena_alloc(arena, result->item_count, sizeof(*list));
	Api__KeyValue *all = arena_alloc(arena, result->item_count, sizeof(*all));

	assert(result->item_count <= reply->item_count - result->first_item);
	for (size_t i = 0; i < result->item_count; i++) {
		api_kv_fill_item(&all[i], &reply->items[result->first_item + i]);
		list[i] = &all[i];
	}
	return list;
}

static ProtobufCMessage *range_response(const struct kv_reply *reply,
					const struct kv_result *result, Api__ResponseHeader *header,
					struct arena *arena)
{
	Api__RangeResponse *range = arena_alloc(arena, 1, sizeof(*range));

	api__range_response__init(range);
	range->header = header;
	range->n_kvs = result->item_count;
	range->kvs = key_values(reply, result, arena);
	range->more = result->has_more;
	range->count = (int64_t)result->count;
	return &range->base;
}

static ProtobufCMessage *put_response(const struct kv_reply *reply, const struct kv_result *result,
				      Api__ResponseHeader *header, struct arena *arena)
{
	Api__PutResponse *put = arena_alloc(arena, 1, sizeof(*put));

	api__put_response__init(put);
	put->header = header;
	if (result->item_count > 0)
		put->prev_kv = api_kv_item(&reply->items[result->first_item], arena);
	return &put->base;
}

static ProtobufCMessage *delete_response(const struct kv_reply *reply,
					 const struct kv_result *result,
					 Api__ResponseHeader *header, struct arena *arena)
{
	Api__DeleteRangeResponse *del = arena_alloc(arena, 1, sizeof(*del));

	api__delete_range_response__init(del);
	del->header = header;
	del->deleted = (int64_t)result->count;
	del->n_prev_kvs = result->item_count;
	del->prev_kvs = key_values(reply, result, arena);
	return &del->base;
}

/* Return the header of a nested response, which contains only the revision. */
static Api__ResponseHeader *inner_header(uint64_t revision, struct arena *arena)
{
	Api__ResponseHeader *header = arena_alloc(arena, 1, sizeof(*header));

	api__response_header__init(header);
	header->revision = (int64_t)revision;
	return header;
}

/* Convert results[*next], and advance *next past it and its nested results. */
static ProtobufCMessage *next_response(const struct kv_reply *reply, size_t *next,
				       Api__ResponseHeader *header, struct arena *arena)
{
	const struct kv_result *result = &reply->results[(*next)++];
	Api__TxnResponse *txn;

	assert(*next <= reply->result_count);
	if (result->type == KV_OP_RANGE)
		return range_response(reply, result, header, arena);
	if (result->type == KV_OP_PUT)
		return put_response(reply, result, header, arena);
	if (result->type == KV_OP_DELETE)
		return delete_response(reply, result, header, arena);
	assert(result->type == KV_OP_TXN);
	txn = (Api__TxnResponse *)message_empty(&api__txn_response__descriptor, arena);
	txn->header = header;
	txn->succeeded = result->succeeded;
	txn->n_responses = result->count;
	txn->responses = arena_alloc(arena, result->count, sizeof(txn->responses[0]));
	for (size_t i = 0; i < txn->n_responses; i++) {
		Api__ResponseOp *op = txn->responses[i] = arena_alloc(arena, 1, sizeof(*op));
		const struct kv_result *inner = &reply->results[*next];
		Api__ResponseHeader *op_header;

		/* The result of a nested transaction has no revision. */
		op_header = inner_header(inner->type == KV_OP_TXN ? 0 : inner->revision, arena);
		api__response_op__init(op);
		/* The API and the store number the kinds of operation alike. */
		op->response_case = (Api__ResponseOp__ResponseCase)inner->type;
		/* response_txn is in a union, so it can receive any of the four kinds. */
		op->response_txn = (Api__TxnResponse *)next_response(reply, next, op_header, arena);
	}
	return &txn->base;
}

ProtobufCMessage *api_kv_response(const struct kv_reply *reply, Api__ResponseHeader *header,
				  struct arena *arena)
{
	size_t next = 0;
	ProtobufCMessage *response = next_response(reply, &next, header, arena);

	assert(next == reply->result_count);
	return response;
}

Api__Event **api_kv_events(const struct kv_events *events, struct arena *arena)
{
	Api__Event **list = arena_alloc(arena, events->count, sizeof(*list));
	Api__Event *all = arena_alloc(arena, events->count, sizeof(*all));

	for (size_t i = 0; i < events->count; i++) {
		const struct kv_event *event = &events->events[i];

		api__event__init(&all[i]);
		all[i].type = event->is_deletion ? API__EVENT__EVENT_TYPE__DELETE
						 : API__EVENT__EVENT_TYPE__PUT;
		all[i].kv = api_kv_item(&event->item, arena);
		if (event->has_prev)
			all[i].prev_kv = api_kv_item(&event->prev, arena);
		list[i] = &all[i];
	}
	return list;
}
