/*
 * Enforces the limits on long-running API calls, such as watches, by counting the calls per kind,
 * per user and per client address. A counter is freed when it drops to zero.
 *
 * This file also ends a response stream if its login token is revoked, or if its client has
 * required a leader and this member is cut off from the cluster.
 */
#include "bin/paxosd/api/slots.h"

#include <string.h>

#include "base/assert.h"
#include "base/limit.h"
#include "base/mem.h"
#include "collections/list.h"
#include "net/limit.h"
#include "bin/paxosd/api/auth.h"

#include "base/banned.h"

enum {
	LEADER_CHECK_MS = 250,
	HELD_BYTES_MAX = 128 << 20 /* the memory that counts as much as all connections */
};

enum scope {
	SCOPE_USER,
	SCOPE_ADDRESS,
	SCOPE_TOTAL,
	SCOPE_COUNT
};

static const struct {
	uint32_t sixteenths; /* of all connections; 0: no limit */
	const char *reason;
} limits[][SCOPE_COUNT] = {
	[API_SLOT_STREAM] = { [SCOPE_USER] = { 8, "too many streams for one user" },
			      [SCOPE_ADDRESS] = { 4, "too many streams from one address" },
			      [SCOPE_TOTAL] = { 12, "too many streams" } },
	[API_SLOT_LOGIN] = { [SCOPE_ADDRESS] = { 1, "too many pending logins from one address" },
			     [SCOPE_TOTAL] = { 2, "too many pending logins" } },
};

struct api_slot {
	struct api_call *call;
	struct tree_node *counters[SCOPE_COUNT]; /* in api->slot_counts; NULL: not limited */
	struct api_slot *next, **prev_next; /* in api->stream_slots, or both NULL */
	uintptr_t weight; /* the number of connections that it counts as */
	enum api_slot_kind kind;
	bool requires_leader;
};

/*
 * Return the counter for the call's user, its address or all calls of this kind, creating it if
 * needed. Return NULL if no limit applies in that scope.
 */
static struct tree_node *counter_of(const struct api_call *call, enum api_slot_kind kind,
				    enum scope scope)
{
	const struct address *address = api_peer_address(call);
	/* The counter's key is the kind, the scope, and then the user's name or the network. */
	char key[2 + LIMIT_NAME_BYTES] = { (char)kind, (char)scope };
	size_t size = 2;

	if (limits[kind][scope].sixteenths == 0)
		return NULL; /* this kind has no limit in this scope */
	if (scope == SCOPE_USER) {
		if (call->caller.user.len == 0)
			return NULL; /* an anonymous client */
		assert(call->caller.user.len <= LIMIT_NAME_BYTES);
		memcpy(key + size, call->caller.user.data, call->caller.user.len);
		size += call->caller.user.len;
	} else if (scope == SCOPE_ADDRESS) {
		uint64_t network;

		if (address == NULL || address_is_loopback(address))
			return NULL;
		network = address_network(address);
		memcpy(key + size, &network, sizeof(network));
		size += sizeof(network);
	}
	return tree_add(&call->api->slot_counts, span_of(key, size));
}

static void require_leader(struct api *api, struct api_slot *slot)
{
	if (api->leader_slot_count++ == 0)
		loop_timer_set(api->leader_timer, loop_now_ms(api->loop) + LEADER_CHECK_MS);
	slot->requires_leader = true;
}

bool api_slot_acquire(struct api_call *call, enum api_slot_kind kind)
{
	struct api_slot *slot = mem_zalloc(1, sizeof(*slot));
	uint64_t connections = call->api->config.connections_max;

	if (call->slot != NULL)
		api_slot_release(call);
	call->slot = slot;
	slot->call = call;
	slot->kind = kind;
	/* The call counts as one connection, and as more in proportion to its memory. */
	slot->weight = 1 + call->held_bytes * connections / HELD_BYTES_MAX;
	/*
	 * Add the call to the total, its user's and its address's counters. Refuse it if the other
	 * calls have already reached the limit of one of them.
	 */
	for (enum scope scope = 0; scope < SCOPE_COUNT; scope++) {
		struct tree_node *counter = counter_of(call, kind, scope);
		uintptr_t used_by_others;

		if (counter == NULL)
			continue;
		used_by_others = (uintptr_t)counter->value; /* the pointer holds a count */
		counter->value = (void *)(used_by_others + slot->weight);
		slot->counters[scope] = counter;
		/* The limit is given in sixteenths of all connections. */
		if (16 * (uint64_t)used_by_others >= connections * limits[kind][scope].sixteenths) {
			api_log_refusal(call, limits[kind][scope].reason, call->caller.user);
			api_fail_kv(call, KV_ERR_TOO_MANY_REQUESTS); /* releases the slot */
			return false;
		}
	}
	if (call->route->shape == API_UNARY)
		return true;
	/* List a stream, so that a revoked token or a lost leader can end it. */
	LIST_PUSH(&call->api->stream_slots, slot);
	if (call->request->requires_leader)
		require_leader(call->api, slot);
	return true;
}

void api_slot_set_idle(struct api_call *call)
{
	struct api_slot *slot = call->slot;

	for (enum scope scope = 0; scope < SCOPE_COUNT; scope++) {
		struct tree_node *counter = slot->counters[scope];

		if (counter == NULL)
			continue;
		/* The pointer holds a count. A counter that drops to zero is removed. */
		counter->value = (void *)((uintptr_t)counter->value - slot->weight);
		if (counter->value == NULL)
			tree_remove(&call->api->slot_counts, counter);
		slot->counters[scope] = NULL;
	}
	slot->kind = API_SLOT_IDLE;
}

void api_slot_release(struct api_call *call)
{
	struct api_slot *slot = call->slot;

	api_slot_set_idle(call);
	if (slot->prev_next != NULL)
		LIST_UNLINK(slot);
	if (slot->requires_leader)
		call->api->leader_slot_count--;
	mem_free(slot);
	call->slot = NULL;
}

/*
 * While any stream requires a leader, check periodically whether this member is cut off from the
 * cluster, and end those streams if it is. As in etcd, a call that waits for a lock is not ended.
 */
static void check_leader(void *arg)
{
	struct api *api = arg;
	struct api_slot *next;

	if (replica_is_cut_off(api->replica)) {
		for (struct api_slot *slot = api->stream_slots; slot != NULL; slot = next) {
			next = slot->next;
			if (slot->requires_leader)
				api_fail_result(slot->call, REPLICA_NO_LEADER);
		}
	}
	if (api->leader_slot_count > 0)
		loop_timer_set(api->leader_timer, loop_now_ms(api->loop) + LEADER_CHECK_MS);
}

/*
 * After a change to the users or roles, end the streams whose token was revoked. Even a stream that
 * sends nothing is ended, because it counts against its user's limit; an idle slot does not.
 */
static void check_tokens(void *arg)
{
	struct api *api = arg;
	uint64_t revision = kv_auth(replica_kv(api->replica))->revision;
	struct api_slot *next;

	if (revision == api->checked_auth_revision)
		return;
	api->checked_auth_revision = revision;
	for (struct api_slot *slot = api->stream_slots; slot != NULL; slot = next) {
		next = slot->next;
		if (slot->kind != API_SLOT_IDLE && api_is_revoked(slot->call))
			api_refuse(slot->call, KV_ERR_AUTH_TOKEN);
	}
}

void api_slots_open(struct api *api)
{
	if (api->config.connections_max == 0)
		api->config.connections_max = LIMIT_HTTP_CONNECTIONS;
	api->leader_timer = loop_timer_new(api->loop, check_leader, api);
	replica_on_applied(api->replica, check_tokens, api);
}

void api_slots_close(struct api *api)
{
	assert(api->slot_counts.count == 0);
	loop_timer_free(api->leader_timer);
}
