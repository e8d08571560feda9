/*
 * The lease routes. Every request, including a renewal, goes through the log or waits for it. A
 * successful response therefore means that a quorum knows the lease, whichever member leads next.
 */
#include <errno.h>
#include <string.h>

#include "api/auth.h"
#include "base/assert.h"
#include "base/splitmix.h"
#include "core/kv/kv.h"
#include "core/kv/lease.h"
#include "core/kv/limit.h"

#include "base/banned.h"

enum {
	TTL_MIN_S = 2 /* as in etcd with its default election timeout */
};

static void on_granted(void *arg, enum replica_result result, const struct kv_reply *reply);

/* The seed differs between members and between starts, so collisions are unlikely. */
uint64_t api_choose_lease(struct api *api)
{
	uint64_t id;

	memcpy(&id, api->config.random_bytes, sizeof(id));
	id = splitmix_of(id + api->lease_count++ * SPLITMIX_STEP) & INT64_MAX;
	return id == 0 ? 1 : id;
}

static void grant(struct api_call *call)
{
	struct kv_entry *entry = api_entry(call, KV_ENTRY_LEASE_GRANT);

	entry->lease = call->has_choice ? api_choose_lease(call->api) : call->id;
	entry->ttl_s = call->ttl_s;
	replica_write(call->api->replica, entry, api_timeout(call), on_granted, call);
}

static void on_granted(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct api_call *call = arg;
	struct api *api = call->api;
	Api__LeaseGrantResponse *response;

	if (result == REPLICA_DONE && reply->error == KV_ERR_LEASE_EXISTS && call->has_choice) {
		grant(call);
		return;
	}
	if (api_has_failed(call, result, reply))
		return;
	response = api_response(api, &api__lease_grant_response__descriptor, reply->revision);
	response->id = (int64_t)reply->lease;
	response->ttl = (int64_t)reply->ttl_s;
	api_answer(call, &response->base);
}

void api_lease_grant(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__LeaseGrantRequest *request = (const Api__LeaseGrantRequest *)message;

	if (request->ttl > LIMIT_LEASE_S) {
		api_fail_kv(call, KV_ERR_LEASE_TTL_TOO_LARGE);
		return;
	}
	call->id = (uint64_t)request->id;
	call->has_choice = request->id == 0;
	call->ttl_s = request->ttl < TTL_MIN_S ? TTL_MIN_S : (uint64_t)request->ttl;
	grant(call);
}

static void on_revoked(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct api_call *call = arg;

	if (!api_has_failed(call, result, reply))
		api_answer_header(call, &api__lease_revoke_response__descriptor, reply->revision);
}

void api_lease_revoke(struct api_call *call, const ProtobufCMessage *message)
{
	struct kv_entry *entry;

	entry = api_entry(call, KV_ENTRY_LEASE_REVOKE);
	entry->lease = (uint64_t)((const Api__LeaseRevokeRequest *)message)->id;
	call->used_lease = entry->lease;
	if (entry->lease == 0)
		api_fail_kv(call, KV_ERR_LEASE_NOT_FOUND);
	else
		replica_write(call->api->replica, entry, api_timeout(call), on_revoked, call);
}

/* --- Keepalive: one body contains several requests, which are answered in order */

/* Send a renewal response. A missing lease is not an error; its response has no TTL. */
static bool send_renewal(struct api_call *call, uint64_t revision, uint64_t ttl_s)
{
	struct api *api = call->api;
	Api__LeaseKeepAliveResponse *response =
		api_response(api, &api__lease_keep_alive_response__descriptor, revision);

	response->id = (int64_t)call->id;
	response->ttl = (int64_t)ttl_s;
	return api_send(call, &response->base);
}

static void renew_next(struct api_call *call);

/* Check that the user may use the lease. If not, fail the call and return false. */
static bool may_use(struct api_call *call, uint64_t lease)
{
	bool is_allowed = kv_auth_may_lease(replica_kv(call->api->replica), call->user, lease);

	call->used_lease = lease;
	if (!is_allowed)
		api_fail_kv(call, KV_ERR_PERMISSION_DENIED);
	return is_allowed;
}

static void on_renewed(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct api_call *call = arg;

	if (result != REPLICA_DONE)
		api_fail_result(call, result);
	else if (send_renewal(call, reply->revision, reply->error == KV_OK ? reply->ttl_s : 0))
		renew_next(call);
}

static void renew_next(struct api_call *call)
{
	struct api *api = call->api;
	ProtobufCMessage *message;
	struct kv_entry *entry;
	struct err err;
	int error;

	for (;;) {
		error = api_receive(call, &message, &err);
		if (error < 0)
			break;
		if (call->message_count++ == LIMIT_API_LIST) {
			api_fail(call, API_INVALID_ARGUMENT,
				 "holdfast: too many renewals in one request");
			return;
		}
		call->id = (uint64_t)((const Api__LeaseKeepAliveRequest *)message)->id;
		if (!may_use(call, call->id))
			return;
		if (call->id != 0) {
			entry = api_entry(call, KV_ENTRY_LEASE_RENEW);
			entry->lease = call->id;
			replica_write(api->replica, entry, api_timeout(call), on_renewed, call);
			return;
		}
		if (!send_renewal(call, api_revision(api), 0))
			return;
	}
	/* Malformed input after valid messages ends the stream normally. */
	if (error == -ENODATA || call->is_streaming)
		api_finish(call);
	else
		api_fail(call, API_UNKNOWN, err.text);
}

void api_lease_keepalive(struct api_call *call, const ProtobufCMessage *message)
{
	(void)message;
	renew_next(call);
}

/* --- Queries */

static void answer_timetolive(struct api_call *call)
{
	struct api *api = call->api;
	const struct kv *kv = replica_kv(api->replica);
	const struct kv_lease *lease = call->id == 0 ? NULL : kv_lease_find(kv, call->id);
	int64_t left_ms = replica_lease_left_ms(api->replica, call->id);
	Api__LeaseTimeToLiveResponse *response;

	if (!may_use(call, call->id))
		return;
	response =
		api_response(api, &api__lease_time_to_live_response__descriptor, api_revision(api));
	response->id = (int64_t)call->id;
	response->ttl = -1;
	if (lease != NULL) {
		response->ttl = left_ms > 0 ? left_ms / 1000 : 0;
		response->grantedttl = (int64_t)lease->ttl_s;
	}
	if (lease != NULL && call->wants_keys &&
	    kv_lease_keys(kv, call->id, &api->reply) == KV_OK) {
		response->n_keys = api->reply.item_count;
		response->keys =
			arena_alloc(&api->arena, response->n_keys, sizeof(response->keys[0]));
		for (size_t i = 0; i < response->n_keys; i++)
			response->keys[i] = message_bytes(api->reply.items[i].key);
	}
	api_answer(call, &response->base);
}

void api_lease_timetolive(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__LeaseTimeToLiveRequest *request = (const Api__LeaseTimeToLiveRequest *)message;

	call->id = (uint64_t)request->id;
	call->wants_keys = request->keys;
	api_read_then(call, answer_timetolive);
}

/* Return whether to list a lease for this user. Only root sees leases without keys. */
static bool may_see(const struct api_call *call, const struct kv_lease *lease)
{
	const struct kv *kv = replica_kv(call->api->replica);

	return kv_auth_is_root(kv, call->user) ||
	       (lease->key_count > 0 && kv_auth_may_lease(kv, call->user, lease->id));
}

static void answer_leases(struct api_call *call)
{
	struct api *api = call->api;
	const struct kv *kv = replica_kv(api->replica);
	Api__LeaseLeasesResponse *response;
	const struct kv_lease *lease = kv_lease_first(kv);
	struct kv_status status;
	Api__LeaseStatus *all;

	kv_status(kv, &status);
	response = api_response(api, &api__lease_leases_response__descriptor, status.revision);
	response->leases = arena_alloc(&api->arena, status.lease_count, sizeof(*response->leases));
	all = arena_alloc(&api->arena, status.lease_count, sizeof(*all));
	for (; lease != NULL; lease = kv_lease_next(lease)) {
		Api__LeaseStatus *next = &all[response->n_leases];

		if (!may_see(call, lease))
			continue;
		api__lease_status__init(next);
		next->id = (int64_t)lease->id;
		response->leases[response->n_leases++] = next;
	}
	api_answer(call, &response->base);
}

void api_lease_leases(struct api_call *call, const ProtobufCMessage *message)
{
	(void)message;
	api_read_then(call, answer_leases);
}
