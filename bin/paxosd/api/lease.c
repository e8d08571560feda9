/*
 * Serves the API methods that grant, renew, revoke and inspect leases.
 *
 * Every request, even a renewal, is either written to the replicated log or answered after a
 * linearizable read. A successful response therefore means that a quorum knows the lease, so the
 * response stays valid whichever member becomes the next leader.
 */
#include "bin/paxosd/api/lease.h"

#include <errno.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "collections/fifo.h"
#include "core/kv/kv.h"
#include "core/kv/lease.h"
#include "core/kv/request/limit.h"
#include "net/limit.h"
#include "bin/paxosd/api/auth.h"
#include "bin/paxosd/api/slots.h"

#include "base/banned.h"

enum {
	TTL_MIN_S = 2, /* as in etcd with its default election timeout */
	RENEWALS_MAX = 256, /* unanswered renewals of one stream */
	RENEWALS_AT_ONCE = 16, /* renewals that a stream starts before it yields to other clients */
	LISTED_AT_ONCE = 1024, /* leases that a listing examines before it yields likewise */
	/* Limits on the renewals that wait for the log. */
	PENDING_USER_MAX = 512,
	PENDING_TOTAL_MAX = 4096,
	PENDING_USER_RESERVED = 16 /* allowed even if other users have reached the total */
};

/* One user's share of the log. Clients without a user have one share together. */
struct share {
	struct api *api;
	struct tree_node *node; /* in api->renewal_shares */
	size_t references; /* streams and pending renewals */
	size_t pending;
	struct fifo waiting; /* the streams that wait for their turn */
};

struct renewal {
	struct fifo_link link;
	struct api_call *call; /* NULL after the stream: link is in api->abandoned_renewals */
	struct share *share;
	uint64_t lease;
	bool is_done; /* the fields below are set */
	enum replica_result result;
	enum kv_error denial;
	uint64_t revision, ttl_s;
};

struct api_renewals {
	struct fifo_link link; /* in share->waiting */
	struct api_call *call;
	struct share *share;
	bool has_share_turn; /* may start one renewal ahead of the waiting streams */
	struct loop_turn loop_turn; /* for more of the event loop's time */
	struct fifo queue; /* the unanswered renewals, oldest first */
	size_t count;
	bool has_input_ended; /* or a renewal was denied, which will end the stream */
	bool is_submitting; /* start_renewal is calling the replica */
};

/* A response with all leases, which is built over several turns of the event loop. */
struct api_lease_list {
	struct loop_turn turn;
	struct buf body;
	uint64_t next_id; /* the listing continues at this ID or the next higher one */
	bool has_items;
};

static void on_granted(void *arg, enum replica_result result, const struct kv_reply *reply);

/* Any user may revoke or use a lease that has no keys yet, so its ID must be unpredictable. */
uint64_t api_choose_lease(struct api_call *call)
{
	uint8_t bytes[32];
	uint64_t id;

	api_random(call, bytes);
	memcpy(&id, bytes, sizeof(id));
	id &= INT64_MAX;
	return id == 0 ? 1 : id;
}

static void grant(struct api_call *call)
{
	struct kv_entry *entry = api_entry(call, KV_ENTRY_LEASE_GRANT);

	entry->lease = call->is_id_chosen_by_server ? api_choose_lease(call) : call->id;
	entry->ttl_s = call->ttl_s;
	api_write(call, on_granted, call);
}

/* Respond to a request for a lease, once the store has applied the grant. */
static void on_granted(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct api_call *call = arg;
	struct api *api = call->api;
	Api__LeaseGrantResponse *response;

	if (result == REPLICA_DONE && reply->error == KV_ERR_LEASE_EXISTS &&
	    call->is_id_chosen_by_server) {
		grant(call); /* the random ID was taken, so try another */
		return;
	}
	if (api_has_failed(call, result, reply))
		return;
	response = api_response(api, &api__lease_grant_response__descriptor, reply->revision);
	response->id = (int64_t)reply->lease;
	response->ttl = (int64_t)reply->ttl_s;
	api_answer(call, &response->base);
}

/*
 * Return whether the store has room for the lease that call requests. A long lease must leave the
 * reserve free, so that records which expire after days cannot prevent locks.
 *
 * This is decided before the grant is proposed, because members of every version must apply a
 * logged grant alike. Grants that are still in flight may therefore take a little of the reserve.
 */
static bool has_lease_left(struct api_call *call, bool may_use_reserve)
{
	const struct kv_entry *entry = api_entry(call, KV_ENTRY_LEASE_GRANT);
	uint64_t usage = kv_lease_usage(replica_kv(call->api->replica), &entry->caller);

	if (may_use_reserve || call->ttl_s <= KV_TICK_S)
		return usage < LIMIT_KV_LEASES;
	return usage < KV_LONG_LEASE_USAGE_MAX;
}

/* Grant a lease of at least TTL_MIN_S. If the request's ID is 0, the server chooses the ID. */
void api_lease_grant(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__LeaseGrantRequest *request = (const Api__LeaseGrantRequest *)message;

	if (request->ttl > LIMIT_LEASE_S) {
		api_fail_kv(call, KV_ERR_LEASE_TTL_TOO_LARGE);
		return;
	}
	call->id = (uint64_t)request->id;
	call->is_id_chosen_by_server = request->id == 0;
	call->ttl_s = request->ttl < TTL_MIN_S ? TTL_MIN_S : (uint64_t)request->ttl;
	if (!has_lease_left(call, request->use_reserve)) {
		api_fail(call, (enum api_code)kv_error_code(KV_ERR_TOO_MANY_LEASES),
			 "holdfast: the store has too many leases");
		return;
	}
	grant(call);
}

void api_lease_revoke(struct api_call *call, const ProtobufCMessage *message)
{
	struct kv_entry *entry;

	entry = api_entry(call, KV_ENTRY_LEASE_REVOKE);
	entry->lease = (uint64_t)((const Api__LeaseRevokeRequest *)message)->id;
	if (entry->lease == 0)
		api_fail_kv(call, KV_ERR_LEASE_NOT_FOUND);
	else
		api_write_and_answer(call, &api__lease_revoke_response__descriptor);
}

/*
 * --- Keepalive
 *
 * A client renews all its leases over one stream. The renewals go through the log concurrently, and
 * are answered in order. When a user's share is full, that user's streams are not read, and then
 * take turns to start one renewal each. A flood thus fails no renewal and barely delays others.
 *
 * A renewal of lease 0 needs no write, so the shares do not slow it down. The streams therefore
 * also take turns with the other clients of the event loop.
 */

static void serve_renewals(struct api_call *call);

static struct share *acquire_share(struct api *api, struct span user)
{
	struct tree_node *node = tree_add(&api->renewal_shares, user.len > 0 ? user : span_str(""));
	struct share *share = node->value;

	if (share == NULL) {
		share = node->value = mem_alloc(sizeof(*share));
		*share = (struct share){ .api = api, .node = node };
		fifo_init(&share->waiting);
	}
	share->references++;
	return share;
}

static void release_share(struct share *share)
{
	if (--share->references > 0)
		return;
	tree_remove(&share->api->renewal_shares, share->node);
	mem_free(share);
}

/* A share without room has pending renewals, whose completion resumes its streams. */
static bool has_room(const struct share *share)
{
	if (share->api->pending_renewals >= PENDING_TOTAL_MAX)
		return share->pending < PENDING_USER_RESERVED;
	return share->pending < PENDING_USER_MAX;
}

/* Return whether the share lets the stream start a renewal now. If not, queue the stream there. */
static bool claim_share(struct api_renewals *renewals)
{
	struct share *share = renewals->share;
	bool may_start =
		renewals->has_share_turn || (has_room(share) && fifo_is_empty(&share->waiting));

	renewals->has_share_turn = false;
	if (!may_start && !fifo_is_linked(&renewals->link))
		fifo_push(&share->waiting, &renewals->link);
	return may_start;
}

static void give_share_turns(struct share *share)
{
	while (!fifo_is_empty(&share->waiting) && has_room(share)) {
		struct api_renewals *renewals =
			FIFO_FIRST(&share->waiting, struct api_renewals, link);

		fifo_remove(&renewals->link);
		renewals->has_share_turn = true;
		serve_renewals(renewals->call);
	}
}

static struct renewal *oldest_renewal(const struct api_renewals *renewals)
{
	return FIFO_FIRST(&renewals->queue, struct renewal, link);
}

static void remove_oldest_renewal(struct api_renewals *renewals)
{
	struct renewal *renewal = oldest_renewal(renewals);

	fifo_remove(&renewal->link);
	renewals->count--;
	mem_free(renewal);
}

/*
 * Free the state of a keepalive stream that has ended.
 *
 * Pending renewals are not canceled. They stay in the log's queue anyway, so they must count
 * against the user's share until they are done, or a client could exceed it by resetting streams.
 */
static void end_renewals(struct api_call *call)
{
	struct api_renewals *renewals = call->renewals;

	while (!fifo_is_empty(&renewals->queue)) {
		struct renewal *renewal = oldest_renewal(renewals);

		if (renewal->is_done) {
			remove_oldest_renewal(renewals);
		} else {
			renewal->call = NULL;
			fifo_push(&call->api->abandoned_renewals, &renewal->link);
		}
	}
	fifo_remove(&renewals->link);
	loop_turn_cancel(&renewals->loop_turn);
	release_share(renewals->share);
	mem_free(renewals);
}

/*
 * Answer a renewal that is done. A missing lease is not an error; its response has no TTL. Return
 * false if the stream ended.
 */
static bool answer_renewal(struct api_call *call, const struct renewal *renewal)
{
	Api__LeaseKeepAliveResponse *response;

	if (renewal->denial != KV_OK) {
		api_refuse(call, renewal->denial);
		return false;
	}
	if (renewal->result != REPLICA_DONE) {
		api_fail_result(call, renewal->result);
		return false;
	}
	response = api_response(call->api, &api__lease_keep_alive_response__descriptor,
				renewal->revision);
	response->id = (int64_t)renewal->lease;
	response->ttl = (int64_t)renewal->ttl_s;
	return api_send(call, &response->base);
}

/*
 * Record the result of a renewal, and resume its stream. Each user may have only a limited number
 * of pending renewals (its share), so also resume the user's other streams that wait for room in
 * the share.
 */
static void on_renewed(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct renewal *renewal = arg;
	struct share *share = renewal->share;
	/* If this runs inside start_renewal, the stream's loop is active and continues itself. */
	bool is_inside_submit = renewal->call != NULL && renewal->call->renewals->is_submitting;

	share->pending--;
	share->api->pending_renewals--;
	renewal->is_done = true;
	renewal->result = result;
	if (result == REPLICA_DONE) {
		renewal->revision = reply->revision;
		renewal->ttl_s = reply->error == KV_OK ? reply->ttl_s : 0;
	}
	if (renewal->call == NULL) { /* the stream has ended */
		fifo_remove(&renewal->link);
		mem_free(renewal);
	} else if (!is_inside_submit) {
		serve_renewals(renewal->call);
	}
	if (!is_inside_submit)
		give_share_turns(share);
	release_share(share);
}

static void propose_renewal(struct renewal *renewal)
{
	struct api_call *call = renewal->call;
	struct kv_entry *entry = api_entry(call, KV_ENTRY_LEASE_RENEW);

	entry->lease = renewal->lease;
	replica_write(call->api->replica, entry, api_timeout(call), on_renewed, renewal);
}

/*
 * Check a renewal's token again after a linearizable read, and propose the renewal. Complete it
 * without a write if the read has failed, the stream has ended (call is NULL), or the token is
 * denied.
 */
static void on_caught_up(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct renewal *renewal = arg;

	(void)reply;
	if (result != REPLICA_DONE) {
		on_renewed(renewal, result, NULL);
		return;
	}
	if (renewal->call != NULL)
		renewal->denial = api_check_again(renewal->call);
	if (renewal->call != NULL && renewal->denial == KV_OK)
		propose_renewal(renewal);
	else
		on_renewed(renewal, REPLICA_UNKNOWN, NULL); /* only a denial is reported */
}

/*
 * Authorize a renewal and propose it. It joins the stream's queue even if it needs no write, so
 * that the responses keep the order of the requests.
 */
static void start_renewal(struct api_call *call, uint64_t lease)
{
	struct api_renewals *renewals = call->renewals;
	struct renewal *renewal = mem_alloc(sizeof(*renewal));
	struct api *api = call->api;

	*renewal = (struct renewal){ .call = call,
				     .share = renewals->share,
				     .lease = lease,
				     .result = REPLICA_DONE,
				     .denial = api_check_again(call) };
	fifo_push(&renewals->queue, &renewal->link);
	renewals->count++;
	if (renewal->denial == KV_OK)
		renewal->denial = api_check_lease(call, lease);
	if (renewal->denial != KV_OK || lease == 0) {
		/* Answer without a write: lease 0 never exists, and a denial ends the stream. */
		renewals->has_input_ended = renewal->denial != KV_OK;
		renewal->revision = api_revision(api);
		renewal->is_done = true;
		return;
	}
	renewals->share->references++;
	renewals->share->pending++;
	api->pending_renewals++;
	renewals->is_submitting = true; /* on_renewed may run before the replica returns */
	/* If this member may have missed a revocation of the token, it catches up first. */
	if (call->has_verified_token && !api_may_trust_tokens(api))
		replica_read(api->replica, api_timeout(call), on_caught_up, renewal);
	else
		propose_renewal(renewal);
	renewals->is_submitting = false;
}

static void on_loop_turn(void *call);

/*
 * Return whether a stream that has just read `count` messages may read another. If not, queue it
 * for a turn of the event loop.
 */
static bool claim_time(struct api_renewals *renewals, size_t count, bool is_its_turn)
{
	struct loop *loop = renewals->call->api->loop;

	if (count == 0 && is_its_turn)
		return true;
	if (count < RENEWALS_AT_ONCE && loop_has_time(loop))
		return true;
	loop_turn_request(loop, &renewals->loop_turn, on_loop_turn, renewals->call);
	return false;
}

/*
 * Send the responses of a keepalive stream's completed renewals, in order, and start more renewals
 * while there is input and the client keeps up. Finish the stream after its last response.
 *
 * Each renewal needs time in this turn of the event loop, and room within its user's limit on
 * pending renewals (the share). is_its_turn means that the stream has already waited for one of
 * these. It may then start one renewal even if the loop has no time.
 */
static void advance_renewals(struct api_call *call, bool is_its_turn)
{
	struct api_renewals *renewals = call->renewals;
	ProtobufCMessage *message;
	struct err err;

	for (size_t read_count = 0;; read_count++) {
		int r;

		/* Answer and remove the completed renewals at the head of the queue. */
		while (renewals->count > 0 && oldest_renewal(renewals)->is_done) {
			if (!answer_renewal(call, oldest_renewal(renewals)))
				return; /* the stream has ended */
			remove_oldest_renewal(renewals);
		}
		if (renewals->has_input_ended || renewals->count == RENEWALS_MAX)
			break;
		if (call->is_streaming && !api_may_send(call))
			break; /* the client must first read its responses */
		if (!claim_time(renewals, read_count, is_its_turn))
			break; /* queued for a later turn of the event loop */
		if (!claim_share(renewals))
			break; /* queued until the user has fewer pending renewals */
		r = api_receive(call, &message, &err);
		if (r == -EAGAIN)
			break; /* no request has arrived yet */
		if (r == -ENODATA) {
			renewals->has_input_ended = true;
		} else if (r < 0) {
			api_fail(call, API_UNKNOWN, err.text);
			return;
		} else {
			start_renewal(call,
				      (uint64_t)((const Api__LeaseKeepAliveRequest *)message)->id);
			arena_reset(&call->api->arena);
		}
	}
	renewals->has_share_turn = false; /* an unused turn ahead of other streams lapses */
	if (renewals->has_input_ended && renewals->count == 0)
		api_finish(call);
}

static void serve_renewals(struct api_call *call)
{
	advance_renewals(call, call->renewals->has_share_turn);
}

static void on_loop_turn(void *call)
{
	advance_renewals(call, true);
}

static void on_stream_ready(struct api_request *request)
{
	serve_renewals(request->user);
}

void api_lease_keepalive(struct api_call *call, const ProtobufCMessage *message)
{
	(void)message;
	if (!api_slot_acquire(call, API_SLOT_KEEPALIVE))
		return;
	call->renewals = mem_zalloc(1, sizeof(*call->renewals));
	call->renewals->call = call;
	call->renewals->share = acquire_share(call->api, call->caller.user);
	fifo_init(&call->renewals->queue);
	call->on_end = end_renewals;
	call->request->on_input = call->request->on_drained = on_stream_ready;
	serve_renewals(call);
}

void api_lease_open(struct api *api)
{
	fifo_init(&api->abandoned_renewals);
}

void api_lease_close(struct api *api)
{
	while (!fifo_is_empty(&api->abandoned_renewals)) {
		struct renewal *renewal =
			FIFO_FIRST(&api->abandoned_renewals, struct renewal, link);

		replica_cancel(api->replica, renewal);
		on_renewed(renewal, REPLICA_UNKNOWN, NULL);
	}
	assert(api->renewal_shares.count == 0);
}

/* --- Queries */

/* Check that the caller may write all keys of the lease, or read all of them. */
static enum kv_error check_inspection(struct api_call *call)
{
	const struct kv *kv = replica_kv(call->api->replica);
	struct kv_reply *reply = &call->api->reply;
	enum kv_error error;

	if (kv_auth_may_lease(kv, &call->caller, call->id))
		return KV_OK;
	error = kv_lease_keys(kv, call->id, reply);
	for (size_t i = 0; error == KV_OK && i < reply->item_count; i++)
		error = api_check_keys(call, KV_ACCESS_READ,
				       &(struct kv_keys){ .key = reply->items[i].key });
	return error;
}

/* Respond with the remaining and the granted TTL of the lease call->id, and its keys if wanted. */
static void answer_timetolive(struct api_call *call)
{
	struct api *api = call->api;
	const struct kv *kv = replica_kv(api->replica);
	const struct kv_lease *lease = call->id == 0 ? NULL : kv_lease_find(kv, call->id);
	int64_t left_ms = replica_lease_left_ms(api->replica, call->id);
	enum kv_error error = check_inspection(call);
	Api__LeaseTimeToLiveResponse *response;

	if (error != KV_OK) {
		api_fail_kv(call, error);
		return;
	}
	response =
		api_response(api, &api__lease_time_to_live_response__descriptor, api_revision(api));
	response->id = (int64_t)call->id;
	response->ttl = -1; /* as in etcd, for a lease that does not exist */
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
	api_read_lease_then(call, call->id, answer_timetolive);
}

/* Return whether to list a lease for this user. Only root sees leases without keys. */
static bool may_see(const struct api_call *call, const struct kv_lease *lease)
{
	const struct kv *kv = replica_kv(call->api->replica);

	return kv_auth_is_root(kv, &call->caller) ||
	       (lease->key_count > 0 && kv_auth_may_lease(kv, &call->caller, lease->id));
}

static void end_list(struct api_call *call)
{
	loop_turn_cancel(&call->lease_list->turn);
	buf_release(&call->lease_list->body);
	mem_free(call->lease_list);
}

/* Add the next leases that the caller may see. Respond after the last, or else request a turn. */
static void continue_list(void *arg)
{
	struct api_call *call = arg;
	struct api_lease_list *list = call->lease_list;
	const struct api_transport *transport = call->request->transport;
	const struct kv_lease *lease = kv_lease_from(replica_kv(call->api->replica), list->next_id);

	for (int i = 0; i < LISTED_AT_ONCE && lease != NULL; i++, lease = kv_lease_next(lease)) {
		Api__LeaseStatus item = API__LEASE_STATUS__INIT;

		if (!may_see(call, lease))
			continue;
		item.id = (int64_t)lease->id;
		transport->encode_lease(&list->body, &item, /* is_first */ !list->has_items);
		list->has_items = true;
	}
	if (lease == NULL) {
		transport->encode_range_end(
			&list->body, &(struct api_range_end){ .has_items = list->has_items });
		transport->keep(call->request, 0);
		api_answer_written(call, &list->body);
		return;
	}
	list->next_id = lease->id;
	transport->keep(call->request, list->body.size);
	loop_turn_request(call->api->loop, &list->turn, continue_list, call);
}

/* Start a response with the IDs of the leases. Those that come or go meanwhile may be included. */
static void answer_leases(struct api_call *call)
{
	struct api *api = call->api;
	struct api_lease_list *list = mem_zalloc(1, sizeof(*list));

	buf_init(&list->body, LIMIT_HTTP_REPLY_BYTES);
	call->request->transport->encode_range_begin(&list->body,
						     api_header(api, api_revision(api)));
	arena_reset(&api->arena);
	call->lease_list = list;
	call->on_end = end_list;
	continue_list(call);
}

void api_lease_leases(struct api_call *call, const ProtobufCMessage *message)
{
	(void)message;
	api_read_then(call, answer_leases);
}
