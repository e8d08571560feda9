/*
 * Converts programs to requests of the etcd v3 API, and its responses to replies.
 *
 * Both conversions recurse into nested transactions. The depth is bounded by LIMIT_KV_TXN_DEPTH for
 * programs, and by the JSON parser's limit for responses.
 */
#include "client/etcd/etcd.h"

#include <errno.h>
#include <string.h>

#include "base/assert.h"

#include "base/banned.h"

/* --- Requests. */

static Api__RangeRequest *range_request(const struct kv_range *range, struct arena *arena)
{
	Api__RangeRequest *r = arena_alloc(arena, 1, sizeof(*r));

	api__range_request__init(r);
	r->key = message_bytes(range->keys.key);
	r->range_end = message_bytes(range->keys.end);
	r->limit = (int64_t)range->limit;
	r->revision = (int64_t)range->revision;
	r->sort_order = (Api__RangeRequest__SortOrder)range->order;
	r->sort_target = (Api__RangeRequest__SortTarget)range->target;
	r->keys_only = range->is_keys_only;
	r->count_only = range->is_count_only;
	r->min_mod_revision = (int64_t)range->min_mod;
	r->max_mod_revision = (int64_t)range->max_mod;
	r->min_create_revision = (int64_t)range->min_create;
	r->max_create_revision = (int64_t)range->max_create;
	return r;
}

static Api__PutRequest *put_request(const struct kv_put *put, struct arena *arena)
{
	Api__PutRequest *r = arena_alloc(arena, 1, sizeof(*r));

	api__put_request__init(r);
	r->key = message_bytes(put->key);
	r->value = message_bytes(put->value);
	r->lease = (int64_t)put->lease;
	r->prev_kv = put->wants_prev;
	r->ignore_value = put->ignores_value;
	r->ignore_lease = put->ignores_lease;
	return r;
}

static Api__DeleteRangeRequest *delete_request(const struct kv_delete *del, struct arena *arena)
{
	Api__DeleteRangeRequest *r = arena_alloc(arena, 1, sizeof(*r));

	api__delete_range_request__init(r);
	r->key = message_bytes(del->keys.key);
	r->range_end = message_bytes(del->keys.end);
	r->prev_kv = del->wants_prev;
	return r;
}

/* The operand is encoded even if it is 0 or empty, because its field selects the union case. */
static Api__Compare *compare_message(const struct kv_compare *compare, struct arena *arena)
{
	Api__Compare *c = arena_alloc(arena, 1, sizeof(*c));

	api__compare__init(c);
	c->key = message_bytes(compare->keys.key);
	c->range_end = message_bytes(compare->keys.end);
	c->result = (Api__Compare__CompareResult)compare->result;
	c->target = (Api__Compare__CompareTarget)compare->target;
	switch (compare->target) {
	case KV_COMPARE_VERSION:
		c->target_union_case = API__COMPARE__TARGET_UNION_VERSION;
		c->version = compare->number;
		break;
	case KV_COMPARE_CREATE:
		c->target_union_case = API__COMPARE__TARGET_UNION_CREATE_REVISION;
		c->create_revision = compare->number;
		break;
	case KV_COMPARE_MOD:
		c->target_union_case = API__COMPARE__TARGET_UNION_MOD_REVISION;
		c->mod_revision = compare->number;
		break;
	case KV_COMPARE_VALUE:
		c->target_union_case = API__COMPARE__TARGET_UNION_VALUE;
		c->value = message_bytes(compare->value);
		break;
	case KV_COMPARE_LEASE:
		c->target_union_case = API__COMPARE__TARGET_UNION_LEASE;
		c->lease = compare->number;
		break;
	}
	return c;
}

/* The position in a program that is being converted to messages. */
struct op_cursor {
	const struct kv_program *program;
	size_t op, compare;
	struct arena *arena;
};

static Api__TxnRequest *txn_request(struct op_cursor *at, const struct kv_txn *txn);

/* Convert the operation at the cursor, with any nested ones, and advance the cursor past them. */
static Api__RequestOp *next_op(struct op_cursor *at)
{
	Api__RequestOp *r = arena_alloc(at->arena, 1, sizeof(*r));
	const struct kv_op *op = &at->program->ops[at->op++];

	api__request_op__init(r);
	/* The union numbers its cases as enum kv_op_type does. */
	r->request_case = (Api__RequestOp__RequestCase)op->type;
	if (op->type == KV_OP_RANGE)
		r->request_range = range_request(&op->range, at->arena);
	else if (op->type == KV_OP_PUT)
		r->request_put = put_request(&op->put, at->arena);
	else if (op->type == KV_OP_DELETE)
		r->request_delete_range = delete_request(&op->del, at->arena);
	else if (op->type == KV_OP_TXN)
		r->request_txn = txn_request(at, &op->txn);
	return r;
}

static Api__RequestOp **next_ops(struct op_cursor *at, size_t count)
{
	Api__RequestOp **list = arena_alloc(at->arena, count, sizeof(*list));

	for (size_t i = 0; i < count; i++)
		list[i] = next_op(at);
	return list;
}

static Api__TxnRequest *txn_request(struct op_cursor *at, const struct kv_txn *txn)
{
	Api__TxnRequest *r = arena_alloc(at->arena, 1, sizeof(*r));

	api__txn_request__init(r);
	r->n_compare = txn->compare_count;
	r->compare = arena_alloc(at->arena, r->n_compare, sizeof(r->compare[0]));
	for (size_t i = 0; i < r->n_compare; i++)
		r->compare[i] = compare_message(&at->program->compares[at->compare++], at->arena);
	r->n_success = txn->success_count;
	r->success = next_ops(at, r->n_success);
	r->n_failure = txn->failure_count;
	r->failure = next_ops(at, r->n_failure);
	return r;
}

/* Each type of top-level operation has its own URL path. */
struct etcd_call etcd_call_of(const struct kv_program *program, bool may_be_stale,
			      struct arena *arena)
{
	struct op_cursor at = { .program = program, .arena = arena };
	const Api__RequestOp *op = next_op(&at);
	struct etcd_call call = { .kind = etcd_is_read(program) ? ETCD_READ : ETCD_WRITE,
				  .arena = arena };

	switch (program->ops[0].type) {
	case KV_OP_RANGE:
		op->request_range->serializable = may_be_stale;
		call.path = "/v3/kv/range";
		call.request = &op->request_range->base;
		call.answer = &api__range_response__descriptor;
		break;
	case KV_OP_PUT:
		call.path = "/v3/kv/put";
		call.request = &op->request_put->base;
		call.answer = &api__put_response__descriptor;
		break;
	case KV_OP_DELETE:
		call.path = "/v3/kv/deleterange";
		call.request = &op->request_delete_range->base;
		call.answer = &api__delete_range_response__descriptor;
		break;
	case KV_OP_TXN:
		call.path = "/v3/kv/txn";
		call.request = &op->request_txn->base;
		call.answer = &api__txn_response__descriptor;
		break;
	case KV_OP_NONE:
		assert(!"a program does something");
	}
	return call;
}

bool etcd_is_read(const struct kv_program *program)
{
	for (size_t i = 0; i < program->op_count; i++)
		if (program->ops[i].type != KV_OP_RANGE && program->ops[i].type != KV_OP_TXN)
			return false;
	return true;
}

/* --- Responses. */

const Api__ResponseHeader *etcd_header(const ProtobufCMessage *answer)
{
	const ProtobufCFieldDescriptor *first = &answer->descriptor->fields[0];
	const Api__ResponseHeader *header;

	assert(first->descriptor == &api__response_header__descriptor);
	memcpy(&header, (const char *)answer + first->offset, sizeof(header));
	return header;
}

struct kv_item etcd_item(const Api__KeyValue *kv)
{
	if (kv == NULL)
		return (struct kv_item){ 0 };
	return (struct kv_item){
		.key = message_span(kv->key),
		.value = message_span(kv->value),
		.create_revision = message_number(kv->create_revision),
		.mod_revision = message_number(kv->mod_revision),
		.version = message_number(kv->version),
		.lease = message_number(kv->lease),
	};
}

static void add_items(struct kv_reply *reply, Api__KeyValue *const *list, size_t count)
{
	struct kv_result *result = &reply->results[reply->result_count - 1];

	for (size_t i = 0; i < count; i++) {
		struct kv_item item = etcd_item(list[i]);

		kv_reply_add_item(reply, &item);
	}
	result->item_count = reply->item_count - result->first_item;
}

/* Append a result with the revision from the response's header. */
static struct kv_result *add_result(struct kv_reply *reply, enum kv_op_type type,
				    const ProtobufCMessage *answer)
{
	struct kv_result *result = kv_reply_add_result(reply, type);
	const Api__ResponseHeader *header = etcd_header(answer);

	result->revision = header == NULL ? 0 : message_number(header->revision);
	return result;
}

static void add_range(struct kv_reply *reply, const Api__RangeResponse *range)
{
	struct kv_result *result = add_result(reply, KV_OP_RANGE, &range->base);

	result->count = message_number(range->count);
	result->has_more = range->more;
	add_items(reply, range->kvs, range->n_kvs);
}

static void add_put(struct kv_reply *reply, const Api__PutResponse *put)
{
	(void)add_result(reply, KV_OP_PUT, &put->base); /* a put result has no other fields */
	add_items(reply, &put->prev_kv, put->prev_kv != NULL);
}

static void add_delete(struct kv_reply *reply, const Api__DeleteRangeResponse *del)
{
	add_result(reply, KV_OP_DELETE, &del->base)->count = message_number(del->deleted);
	add_items(reply, del->prev_kvs, del->n_prev_kvs);
}

/* Append the results of a transaction. Return false if one has an unknown type. */
static bool add_txn(struct kv_reply *reply, const Api__TxnResponse *txn)
{
	struct kv_result *result = add_result(reply, KV_OP_TXN, &txn->base);

	result->succeeded = txn->succeeded;
	result->count = txn->n_responses;
	for (size_t i = 0; i < txn->n_responses; i++) {
		const Api__ResponseOp *op = txn->responses[i];

		if (op->response_case == API__RESPONSE_OP__RESPONSE_RESPONSE_RANGE)
			add_range(reply, op->response_range);
		else if (op->response_case == API__RESPONSE_OP__RESPONSE_RESPONSE_PUT)
			add_put(reply, op->response_put);
		else if (op->response_case == API__RESPONSE_OP__RESPONSE_RESPONSE_DELETE_RANGE)
			add_delete(reply, op->response_delete_range);
		else if (op->response_case != API__RESPONSE_OP__RESPONSE_RESPONSE_TXN)
			return false; /* an unknown type */
		else if (!add_txn(reply, op->response_txn))
			return false;
	}
	return true;
}

/* Return whether a response has one result of the right type for each operation that has run. */
static bool fits_txn(const Api__TxnRequest *request, const Api__TxnResponse *response)
{
	Api__RequestOp *const *ops = response->succeeded ? request->success : request->failure;
	size_t count = response->succeeded ? request->n_success : request->n_failure;

	if (response->n_responses != count)
		return false;
	for (size_t i = 0; i < count; i++) {
		const Api__ResponseOp *result = response->responses[i];

		/* Both unions number their cases as enum kv_op_type does. */
		if ((int)result->response_case != (int)ops[i]->request_case)
			return false;
		if (ops[i]->request_case == API__REQUEST_OP__REQUEST_REQUEST_TXN &&
		    !fits_txn(ops[i]->request_txn, result->response_txn))
			return false;
	}
	return true;
}

int etcd_check_results(const struct etcd_call *call, const ProtobufCMessage *answer,
		       struct err *err)
{
	if (call->answer == &api__txn_response__descriptor &&
	    !fits_txn((const Api__TxnRequest *)call->request, (const Api__TxnResponse *)answer))
		return err_set(err, -EBADMSG, "the response does not match the request");
	return 0;
}

int etcd_reply(struct kv_reply *reply, const ProtobufCMessage *answer, struct err *err)
{
	const ProtobufCMessageDescriptor *type = answer->descriptor;
	bool has_known_types = true;

	kv_reply_reset(reply);
	if (type == &api__range_response__descriptor)
		add_range(reply, (const Api__RangeResponse *)answer);
	else if (type == &api__put_response__descriptor)
		add_put(reply, (const Api__PutResponse *)answer);
	else if (type == &api__delete_range_response__descriptor)
		add_delete(reply, (const Api__DeleteRangeResponse *)answer);
	else
		has_known_types = add_txn(reply, (const Api__TxnResponse *)answer);
	reply->revision = reply->results[0].revision;
	/* Every real response has a header with a revision. */
	if (!has_known_types || reply->revision == 0)
		return err_set(err, -EBADMSG, "not an etcd v3 API response");
	return 0;
}
