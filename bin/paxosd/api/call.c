/*
 * Manages each API request (a call) of paxosd from its arrival to its end: submits its read or
 * write to the replica, and sends its response.
 *
 * Calls are recycled through a free list, so starting one normally allocates nothing.
 */
#include "bin/paxosd/api/call.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "codec/hash/xxh.h"
#include "core/kv/kv.h"
#include "os/clock.h"
#include "bin/paxosd/api/auth.h"
#include "bin/paxosd/api/slots.h"

#include "base/banned.h"

enum {
	TIMEOUT_MS = 7000, /* as in etcd: 5 s plus two elections */
	QUEUE_BYTES = 1 << 20 /* a stream pauses while more than this is unread */
};

/* Cancel a pending call whose client has disconnected. */
static void on_gone(struct api_request *request)
{
	struct api_call *call = request->user;

	if (call->refusal != KV_OK)
		api_log_refused(call, call->refusal);
	replica_cancel(call->api->replica, call);
	api_end(call);
}

struct api_call *api_start(struct api *api, struct api_request *request,
			   const struct api_route *route)
{
	struct api_call *call = api->free_calls;

	if (call == NULL)
		call = mem_alloc(sizeof(*call));
	else
		api->free_calls = call->next;
	*call = (struct api_call){ .api = api, .request = request, .route = route };
	call->start_us = clock_now_us();
	call->code = API_CANCELED; /* until there is a response */
	request->user = call;
	request->on_gone = on_gone;
	if (route != NULL)
		api_count_start(call);
	return call;
}

uint64_t api_revision(const struct api *api)
{
	struct kv_status status;

	kv_status(replica_kv(api->replica), &status);
	return status.revision;
}

Api__ResponseHeader *api_header(struct api *api, uint64_t revision)
{
	Api__ResponseHeader *header = arena_alloc(&api->arena, 1, sizeof(*header));
	struct replica_status status;

	replica_status(api->replica, &status);
	api__response_header__init(header);
	header->cluster_id = status.cluster;
	header->member_id = status.self;
	header->revision = (int64_t)revision;
	header->raft_term = status.epoch;
	return header;
}

void api_end(struct api_call *call)
{
	struct api *api = call->api;

	/* This has no effect if a response has already logged the real outcome. */
	api_log_outcome(call, "the client disconnected");
	if (call->on_end != NULL)
		call->on_end(call);
	if (call->slot != NULL)
		api_slot_release(call);
	if (call->route != NULL)
		api_count_end(call);
	mem_free((char *)(uintptr_t)call->caller.user.data);
	mem_free(call->kept);
	mem_free(call->denial);
	*call = (struct api_call){ .next = api->free_calls };
	api->free_calls = call;
}

int api_receive(struct api_call *call, ProtobufCMessage **message_out, struct err *err)
{
	return call->request->transport->receive(call->request, call->route->type,
						 &call->api->arena, message_out, err);
}

const struct address *api_peer_address(const struct api_call *call)
{
	return call->request->transport->address(call->request);
}

const struct tls_session *api_tls(const struct api_call *call)
{
	return call->request->transport->tls(call->request);
}

bool api_is_local_peer(const struct api_call *call)
{
	return call->request->transport->is_local(call->request);
}

void api_set_anonymous(struct api_call *call, bool is_anonymous)
{
	if (call->caller.user.len > 0)
		call->request->user_key = xxh3(call->caller.user, 0);
	call->request->transport->set_anonymous(call->request, is_anonymous);
}

void api_fail_too_large(struct api_call *call)
{
	api_fail(call, API_RESOURCE_EXHAUSTED, "holdfast: the answer is too large");
}

static void end_successfully(struct api_call *call)
{
	api_log_outcome(call, "done");
	call->code = API_OK;
	api_end(call);
}

void api_answer_written(struct api_call *call, struct buf *body)
{
	if (buf_error(body) < 0) {
		api_fail_too_large(call);
		return;
	}
	call->request->transport->answer_encoded(call->request, body);
	end_successfully(call);
}

void api_answer(struct api_call *call, const ProtobufCMessage *message)
{
	int r = call->request->transport->answer(call->request, message);

	arena_reset(&call->api->arena);
	if (r < 0)
		api_fail_too_large(call);
	else
		end_successfully(call);
}

void api_start_stream(struct api_call *call)
{
	if (!call->is_streaming)
		call->request->transport->start_stream(call->request);
	call->is_streaming = true;
}

bool api_try_send(struct api_call *call, const ProtobufCMessage *message)
{
	int r;

	api_start_stream(call);
	r = call->request->transport->send(call->request, message);
	arena_reset(&call->api->arena);
	return r == 0;
}

bool api_send(struct api_call *call, const ProtobufCMessage *message)
{
	if (api_try_send(call, message))
		return true;
	api_drop(call);
	return false;
}

size_t api_queued_bytes(const struct api_call *call)
{
	return call->request->transport->queued_bytes(call->request);
}

bool api_may_send(const struct api_call *call)
{
	return api_queued_bytes(call) <= QUEUE_BYTES;
}

void api_finish(struct api_call *call)
{
	api_start_stream(call);
	call->request->transport->finish(call->request);
	end_successfully(call);
}

void api_drop(struct api_call *call)
{
	call->request->transport->drop(call->request);
	api_end(call);
}

void api_fail(struct api_call *call, enum api_code code, const char *text)
{
	api_fail_with_reason(call, code, text, "", "");
}

void api_fail_with_reason(struct api_call *call, enum api_code code, const char *text,
			  const char *reason, const char *hint)
{
	struct api_error error = { .code = code, .text = text, .reason = reason, .hint = hint };

	api_log_outcome(call, text);
	call->request->transport->fail(call->request, &error);
	arena_reset(&call->api->arena);
	call->code = code;
	api_end(call);
}

void api_fail_kv(struct api_call *call, enum kv_error error)
{
	assert(error != KV_OK);
	api_log_denial(call, error);
	api_fail(call, (enum api_code)kv_error_code(error), kv_error_text(error));
}

bool api_is_queue(const struct api_call *call)
{
	/* The services are v3lockpb.Lock and v3electionpb.Election. */
	return span_starts(span_str(call->route->service), SPAN_LITERAL("v3"));
}

void api_fail_service(struct api_call *call, enum kv_error error)
{
	api_log_denial(call, error);
	api_fail(call, API_UNKNOWN, kv_error_text(error));
}

uint64_t api_timeout(const struct api_call *call)
{
	uint64_t server_ms = call->api->config.timeout_ms, client_ms = call->request->timeout_ms;

	if (server_ms == 0)
		server_ms = TIMEOUT_MS;
	return client_ms != 0 && client_ms < server_ms ? client_ms : server_ms;
}

/* Fail the call with etcd's error for the replica's result, which must be a failure. */
void api_fail_result(struct api_call *call, enum replica_result result)
{
	switch (result) {
	case REPLICA_DONE:
		assert(!"not a failure");
		return;
	case REPLICA_NO_LEADER:
		api_fail(call, API_UNAVAILABLE, "etcdserver: no leader");
		return;
	case REPLICA_BUSY:
		api_fail_kv(call, KV_ERR_TOO_MANY_REQUESTS);
		return;
	case REPLICA_NO_SPACE:
		api_fail_kv(call, KV_ERR_NO_SPACE);
		return;
	case REPLICA_TOO_LARGE:
		api_fail_kv(call, KV_ERR_REQUEST_TOO_LARGE);
		return;
	case REPLICA_REFUSED:
		assert(!"only membership changes are refused");
		return;
	case REPLICA_UNKNOWN:
		/*
		 * The call had the shorter of the client's and the server's timeouts. Report the
		 * one that has expired.
		 */
		if (api_timeout(call) == call->request->timeout_ms) /* the client's */
			api_fail(call, API_DEADLINE_EXCEEDED, "context deadline exceeded");
		else
			api_fail(call, API_UNAVAILABLE, "etcdserver: request timed out");
		return;
	}
}

bool api_has_failed(struct api_call *call, enum replica_result result, const struct kv_reply *reply)
{
	if (result != REPLICA_DONE)
		api_fail_result(call, result);
	else if (reply->error != KV_OK && api_is_queue(call))
		api_fail_service(call, reply->error);
	else if (reply->error != KV_OK)
		api_fail_kv(call, reply->error);
	return result != REPLICA_DONE || reply->error != KV_OK;
}

struct kv_entry *api_entry(struct api_call *call, enum kv_entry_type type)
{
	struct kv_entry *entry = &call->api->entry;
	struct kv_program program = entry->program;

	kv_program_reset(&program);
	*entry = (struct kv_entry){ .type = type, .caller = call->caller, .program = program };
	return entry;
}

void api_write(struct api_call *call, replica_done_fn *done, void *arg)
{
	struct kv_entry *entry = &call->api->entry;
	enum kv_error error = KV_OK;

	if (entry->type == KV_ENTRY_WRITE)
		error = kv_program_check_within(&entry->program, call->api->config.txn_ops_max);
	if (error == KV_OK) {
		error = api_check_entry(call, entry);
		if (error != KV_OK && api_retry_denied(call, error))
			return; /* the call is handled again once this member has caught up */
	}
	/*
	 * A provisional call is one whose denial is retried, because local state may be stale. From
	 * here on, a denial is final: the store checks the entry when it applies it.
	 */
	call->is_provisional = false;
	if (error == KV_OK)
		replica_write(call->api->replica, entry, api_timeout(call), done, arg);
	else
		done(arg, REPLICA_DONE, &(struct kv_reply){ .error = error });
}

void *api_response(struct api *api, const ProtobufCMessageDescriptor *type, uint64_t revision)
{
	ProtobufCMessage *response = message_empty(type, &api->arena);
	Api__ResponseHeader *header = api_header(api, revision);

	assert(strcmp(type->fields[0].name, "header") == 0);
	memcpy((char *)response + type->fields[0].offset, &header, sizeof(header));
	return response;
}

void api_answer_header(struct api_call *call, const ProtobufCMessageDescriptor *type,
		       uint64_t revision)
{
	api_answer(call, api_response(call->api, type, revision));
}

static void on_written(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct api_call *call = arg;

	if (!api_has_failed(call, result, reply))
		api_answer_header(call, call->answer, reply->revision);
}

void api_write_and_answer(struct api_call *call, const ProtobufCMessageDescriptor *type)
{
	call->answer = type;
	api_write(call, on_written, call);
}

#define SNAPSHOT_REFUSAL \
	"holdfast: this member has no quorum or is behind, so a snapshot could lack acknowledged " \
	"writes"
#define SNAPSHOT_HINT \
	"if a majority's data is permanently lost, stop all members and run 'paxosctl restore " \
	"DATA-DIR NEW-DIR'"

/* etcd's clients show only the text, and retry a snapshot forever after API_UNAVAILABLE. */
static void fail_snapshot(struct api_call *call)
{
	if (call->request->snapshot_format == API_SNAPSHOT_ETCD)
		api_fail(call, API_FAILED_PRECONDITION, SNAPSHOT_REFUSAL "; " SNAPSHOT_HINT);
	else
		api_fail_with_reason(call, API_UNAVAILABLE, SNAPSHOT_REFUSAL, "", SNAPSHOT_HINT);
}

static void on_readable(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct api_call *call = arg;

	(void)reply;
	if (result == REPLICA_DONE)
		call->then(call);
	else if (result == REPLICA_NO_LEADER && call->route->handler == api_snapshot)
		fail_snapshot(call);
	else
		api_fail_result(call, result);
}

void api_read_then(struct api_call *call, void (*then)(struct api_call *call))
{
	call->then = then;
	call->is_provisional = false;
	replica_read(call->api->replica, api_timeout(call), on_readable, call);
}

void api_read_before_write_then(struct api_call *call, void (*then)(struct api_call *call))
{
	call->then = then;
	call->is_provisional = false;
	replica_read_before_write(call->api->replica, api_timeout(call), on_readable, call);
}

void api_read_lease_then(struct api_call *call, uint64_t lease, void (*then)(struct api_call *call))
{
	call->then = then;
	call->is_provisional = false;
	replica_read_lease(call->api->replica, lease, api_timeout(call), on_readable, call);
}

struct kv_keys api_keep_keys(struct api_call *call, const struct kv_keys *keys)
{
	size_t key_size = keys->key.len, end_size = keys->end.len;

	assert(call->kept == NULL);
	call->kept = mem_alloc(key_size + end_size);
	if (key_size > 0)
		memcpy(call->kept, keys->key.data, key_size);
	if (end_size > 0)
		memcpy(call->kept + key_size, keys->end.data, end_size);
	return (struct kv_keys){ .key = span_of(call->kept, key_size),
				 .end = span_of(call->kept + key_size, end_size) };
}

struct span api_keep(struct api_call *call, struct span bytes)
{
	assert(call->kept == NULL);
	call->kept = mem_copy(bytes.data, bytes.len);
	return span_of(call->kept, bytes.len);
}
