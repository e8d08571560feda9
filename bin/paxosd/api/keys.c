/*
 * Serves the API methods that change the store: put, delete, transaction, compaction of the
 * history, and raising the revision. Each handler proposes the request as a log entry, and builds
 * the response from the store's reply.
 *
 * One log entry may do only a limited amount of work, so that it does not block other requests. A
 * deletion of too many keys is therefore split into several entries. If the client has asked for
 * the deleted values, such a deletion is refused instead.
 */
#include "base/mem.h"
#include "client/store_trace.h"
#include "core/kv/kv.h"
#include "bin/paxosd/api/auth.h"
#include "bin/paxosd/api/call.h"
#include "bin/paxosd/api/kv.h"
#include "bin/paxosd/api/loss.h"

#include "base/banned.h"

static void on_written(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct api_call *call = arg;
	struct api *api = call->api;

	if (!api_has_failed(call, result, reply))
		api_answer(call,
			   api_kv_response(reply, api_header(api, reply->revision), &api->arena));
}

static void delete_keys(struct api_call *call, struct kv_delete del);

/*
 * Handle the result of one entry of a range deletion: delete the next part, or respond.
 * call->range.keys is the part that remains, and has an empty key if nothing does.
 */
static void on_delete(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct api_call *call = arg;
	ProtobufCMessage *response;

	/* If an earlier batch has deleted keys, report any failure as an unknown outcome. */
	if (call->deleted_count > 0 && (result != REPLICA_DONE || reply->error != KV_OK)) {
		api_fail_result(call, REPLICA_UNKNOWN);
		return;
	}
	if (api_has_failed(call, result, reply))
		return;
	call->deleted_count += reply->results[0].count;
	if (call->range.keys.key.len > 0) { /* part of the range remains */
		delete_keys(call, (struct kv_delete){ .keys = call->range.keys });
		return;
	}
	response =
		api_kv_response(reply, api_header(call->api, reply->revision), &call->api->arena);
	((Api__DeleteRangeResponse *)response)->deleted = (int64_t)call->deleted_count;
	api_answer(call, response);
}

void api_put(struct api_call *call, const ProtobufCMessage *message)
{
	kv_program_add_op(&api_entry(call, KV_ENTRY_WRITE)->program,
			  api_kv_put((const Api__PutRequest *)message));
	api_write(call, on_written, call);
}

/* Delete as many keys as one entry may, and keep the remaining range in the call. */
static void delete_keys(struct api_call *call, struct kv_delete del)
{
	struct kv_program *program = &api_entry(call, KV_ENTRY_WRITE)->program;
	const struct kv *kv = replica_kv(call->api->replica);
	struct kv_keys remaining = { .key = { .len = 0 }, .end = del.keys.end }; /* none so far */
	char *previous_storage = call->kept; /* del may still point into it */

	call->kept = NULL;
	/*
	 * kv_limit_delete_range shortens del.keys, and returns true, if the range is too large for
	 * one entry. That is not allowed if the client wants the deleted values. It scans the
	 * range, so it is called only for a client that may delete the range.
	 */
	if (!del.wants_prev && kv_auth_may(kv, &call->caller, KV_ACCESS_WRITE, &del.keys) &&
	    kv_limit_delete_range(kv, &del.keys)) {
		remaining.key = del.keys.end; /* the new, shortened end */
		remaining = api_keep_keys(call, &remaining);
	}
	call->range.keys = remaining;
	kv_program_add_op(program, (struct kv_op){ .type = KV_OP_DELETE, .del = del });
	api_write(call, on_delete, call);
	mem_free(previous_storage);
}

void api_delete_range(struct api_call *call, const ProtobufCMessage *message)
{
	delete_keys(call, api_kv_delete((const Api__DeleteRangeRequest *)message));
}

/* call->range.keys has the transaction's first key, which tells its namespace. */
static void on_txn(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct api_call *call = arg;
	Api__ResponseHeader *header;

	if (api_has_failed(call, result, reply))
		return;
	header = api_loss_header(call->api, reply->revision, call->range.keys.key);
	api_answer(call, api_kv_response(reply, header, &call->api->arena));
}

void api_txn(struct api_call *call, const ProtobufCMessage *message)
{
	struct kv_program *program = &api_entry(call, KV_ENTRY_WRITE)->program;

	api_kv_add_txn((const Api__TxnRequest *)message, program);
	if (call->kept == NULL) /* a denied call may be handled again */
		call->range.keys.key = api_keep(call, store_trace_first_key(program));
	api_write(call, on_txn, call);
}

/* Discard the history before the requested revision. */
void api_compact(struct api_call *call, const ProtobufCMessage *message)
{
	int64_t revision = ((const Api__CompactionRequest *)message)->revision;
	struct kv_entry *entry = api_entry(call, KV_ENTRY_COMPACT);
	struct kv_status status;

	kv_status(replica_kv(call->api->replica), &status);
	if (revision == 0 && status.compact_revision == 0) {
		/* Revision 0 has no history before it, so there is nothing to compact. */
		api_answer_header(call, &api__compaction_response__descriptor, status.revision);
		return;
	}
	if (revision <= 0) {
		api_fail_kv(call, KV_ERR_COMPACTED);
		return;
	}
	api_log_action(call, "compact", "revision %lld", (long long)revision);
	entry->revision = (uint64_t)revision;
	api_write_and_answer(call, &api__compaction_response__descriptor);
}

void api_raise_revision(struct api_call *call, const ProtobufCMessage *message)
{
	int64_t revision = ((const Api__RaiseRevisionRequest *)message)->revision;
	struct kv_entry *entry = api_entry(call, KV_ENTRY_RAISE);

	if (revision < 0 || (uint64_t)revision > KV_RAISE_MAX) {
		api_fail(call, API_INVALID_ARGUMENT,
			 "holdfast: the revision must be between 0 and 2^62");
		return;
	}
	api_log_action(call, "raise-revision", "revision %lld", (long long)revision);
	entry->revision = (uint64_t)revision;
	api_write_and_answer(call, &api__raise_revision_response__descriptor);
}
