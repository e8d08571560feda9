/*
 * Serves the lock and election methods of the etcd API. With these methods, the server queues the
 * clients, which would otherwise have to build a queue from transactions and watches.
 *
 * As in etcd, these methods report errors of the store with the gRPC status code 2 (Unknown).
 */

#include "base/mem.h"
#include "bin/paxosd/api/auth.h"
#include "bin/paxosd/api/kv.h"
#include "bin/paxosd/api/queue.h"

#include "base/banned.h"

/* --- Acquiring */

static void on_locked(struct api_waiter *waiter)
{
	struct api_call *call = waiter->call;
	struct api *api = call->api;
	Api__LockResponse *response =
		api_response(api, &api__lock_response__descriptor, api_revision(api));

	response->key = message_bytes(waiter->key);
	response->create_revision = (int64_t)waiter->revision;
	api_answer(call, &response->base);
}

void api_lock(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__LockRequest *request = (const Api__LockRequest *)message;

	api_queue_join(call, &(struct api_queue_options){ .name = message_span(request->name),
							  .value = SPAN_LITERAL(""),
							  .lease = (uint64_t)request->lease,
							  .keeps_value = true,
							  .on_turn = on_locked });
}

/* Respond to a campaign whose key has reached the head of the queue. */
static void on_elected(struct api_waiter *waiter)
{
	struct api_call *call = waiter->call;
	struct api *api = call->api;
	Api__CampaignResponse *response =
		api_response(api, &api__campaign_response__descriptor, api_revision(api));
	Api__LeaderKey *leader = arena_alloc(&api->arena, 1, sizeof(*leader));

	api__leader_key__init(leader);
	leader->name = message_bytes(waiter->name);
	leader->key = message_bytes(waiter->key);
	leader->rev = (int64_t)waiter->revision;
	leader->lease = (int64_t)waiter->lease;
	response->leader = leader;
	api_answer(call, &response->base);
}

void api_campaign(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__CampaignRequest *request = (const Api__CampaignRequest *)message;

	api_queue_join(call, &(struct api_queue_options){ .name = message_span(request->name),
							  .value = message_span(request->value),
							  .lease = (uint64_t)request->lease,
							  .on_turn = on_elected });
}

/* --- Proclaiming and releasing */

void api_unlock(struct api_call *call, const ProtobufCMessage *message)
{
	struct span key = message_span(((const Api__UnlockRequest *)message)->key);

	kv_program_add_op(&api_entry(call, KV_ENTRY_WRITE)->program,
			  (struct kv_op){ .type = KV_OP_DELETE, .del = { .keys.key = key } });
	api_write_and_answer(call, &api__unlock_response__descriptor);
}

static void on_proclaimed(void *call, enum replica_result result, const struct kv_reply *reply)
{
	if (api_has_failed(call, result, reply))
		return;
	if (reply->results[0].succeeded)
		api_answer_header(call, &api__proclaim_response__descriptor, reply->revision);
	else
		api_fail(call, API_UNKNOWN, "election: not leader");
}

/* Update the value of an election's leader, provided that the client is still the leader. */
void api_proclaim(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__ProclaimRequest *request = (const Api__ProclaimRequest *)message;
	const Api__LeaderKey *leader = request->leader;
	struct kv_program *program;

	if (leader == NULL) {
		api_fail(call, API_UNKNOWN, "\"leader\" field must be provided");
		return;
	}
	program = &api_entry(call, KV_ENTRY_WRITE)->program;
	/* Run the put only if the leader's key is still the one created at leader->rev. */
	api_add_guard(program, message_span(leader->key), (uint64_t)leader->rev);
	kv_program_add_op(program, (struct kv_op){ .type = KV_OP_PUT,
						   .put = { .key = message_span(leader->key),
							    .value = message_span(request->value),
							    .lease = (uint64_t)leader->lease } });
	api_write(call, on_proclaimed, call);
}

/* Give up leadership by deleting the leader's key. This succeeds even if it was already lost. */
void api_resign(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__LeaderKey *leader = ((const Api__ResignRequest *)message)->leader;
	struct kv_program *program;

	if (leader == NULL) {
		api_fail(call, API_UNKNOWN, "\"leader\" field must be provided");
		return;
	}
	program = &api_entry(call, KV_ENTRY_WRITE)->program;
	/* Delete the key only if it is still the one created at leader->rev. */
	api_add_guard(program, message_span(leader->key), (uint64_t)leader->rev);
	kv_program_add_op(program,
			  (struct kv_op){ .type = KV_OP_DELETE,
					  .del = { .keys.key = message_span(leader->key) } });
	api_write_and_answer(call, &api__resign_response__descriptor);
}

/* --- Querying the leader */

/* Respond with the election's current leader: the oldest key in call->range.keys. */
static void answer_leader(struct api_call *call)
{
	struct api *api = call->api;
	enum kv_error error = api_check_keys(call, KV_ACCESS_READ, &call->range.keys);
	Api__LeaderResponse *response;

	if (error != KV_OK) {
		api_fail_service(call, error);
	} else if (api_queue_first(api, call->range.keys, 0) == NULL) {
		api_fail(call, API_UNKNOWN, "election: no leader");
	} else {
		/* api_queue_first has left the leader in api->reply. */
		response = api_response(api, &api__leader_response__descriptor, api_revision(api));
		response->kv = api_kv_item(&api->reply.items[0], &api->arena);
		api_answer(call, &response->base);
	}
}

void api_leader(struct api_call *call, const ProtobufCMessage *message)
{
	struct span name = message_span(((const Api__LeaderRequest *)message)->name);

	if (!api_queue_check_name(call, name))
		return;
	call->kept = mem_alloc(API_QUEUE_KEYS_BYTES(name.len));
	call->range.keys = api_queue_keys(call->kept, name);
	api_read_then(call, answer_leader);
}
