/*
 * Serves the Observe method of etcd's election API, which streams the successive leaders of a named
 * election to a client (an observer). These are elections among clients, not among cluster members.
 *
 * An observer gets every leader, and every value that a leader proclaims, in order. For each
 * revision that changed a key under the election's name, this file looks up the leader at that
 * revision.
 *
 * Each lookup scans all keys under the name, and can be slow, because the name may be any prefix
 * that the user can read. All observers therefore share one time slice. When the slice is used up,
 * a timer continues the work later with the next observer.
 */
#include "bin/paxosd/api/observe.h"

#include "base/assert.h"
#include "base/mem.h"
#include "collections/list.h"
#include "os/clock.h"
#include "bin/paxosd/api/auth.h"
#include "bin/paxosd/api/kv.h"
#include "bin/paxosd/api/queue.h"
#include "bin/paxosd/api/slots.h"
#include "bin/paxosd/api/watch.h"

#include "base/banned.h"

enum {
	CHANGES = 4096 /* changes scanned per read */
};

struct api_observer {
	struct api_observer *next, **prev_next;
	struct api_call *call;
	struct kv_watch cursor;
	uint64_t sent_create, sent_mod; /* revisions of the leader key that was last sent */
	bool is_blocked; /* until its client has read the pending data */
	char keys[]; /* storage for cursor.keys */
};

static void end_observer(struct api_call *call)
{
	struct api_observer *observer = call->observer;

	if (call->api->next_observer == observer)
		call->api->next_observer = observer->next;
	LIST_UNLINK(observer);
	mem_free(observer);
}

/* Send the leader at a revision if it has changed. Return false if the stream ended. */
static bool send_leader(struct api_observer *observer, uint64_t revision)
{
	struct api_call *call = observer->call;
	struct api *api = call->api;
	const struct kv_item *leader = api_queue_first(api, observer->cursor.keys, revision);
	Api__LeaderResponse *response;
	enum kv_error error;

	if (leader == NULL)
		return true;
	if (leader->create_revision == observer->sent_create &&
	    leader->mod_revision == observer->sent_mod)
		return true; /* the client already has this leader and value */
	/* The user may have lost the right to read since the stream began. */
	error = api_check_keys(call, KV_ACCESS_READ, &observer->cursor.keys);
	if (error != KV_OK) {
		api_fail_service(call, error);
		return false;
	}
	observer->sent_create = leader->create_revision;
	observer->sent_mod = leader->mod_revision;
	response = api_response(api, &api__leader_response__descriptor, revision);
	response->kv = api_kv_item(leader, &api->arena);
	return api_send(call, &response->base);
}

/*
 * Send an observer the leader of each changed revision that it has not seen. Return false if the
 * time slice ran out first. Return true if the observer has caught up, must wait for its client, or
 * has ended and been freed.
 */
static bool feed_observer(struct api_observer *observer, uint64_t until_us)
{
	struct api *api = observer->call->api;
	const struct kv_events *events = &api->events;

	while (!observer->is_blocked && observer->cursor.next_revision <= api_revision(api)) {
		uint64_t last_revision = 0;

		if (kv_watch_read(replica_kv(api->replica), &observer->cursor, &api->events) !=
		    KV_OK) {
			/* The history was compacted, so skip to the oldest known leader. */
			observer->cursor.next_revision = events->compact_revision + 1;
			if (!send_leader(observer, events->compact_revision))
				return true; /* the stream has ended */
		}
		/*
		 * Send once per revision. When stopping early, move the cursor back to the first
		 * unsent revision, because the read has advanced it past all these events.
		 */
		for (size_t i = 0; i < events->count; i++) {
			uint64_t revision = events->events[i].item.mod_revision;

			if (revision == last_revision)
				continue; /* several keys changed in this revision */
			if (!api_may_send(observer->call)) {
				observer->cursor.next_revision = revision;
				observer->is_blocked = true; /* until the client has read more */
				return true;
			}
			if (!send_leader(observer, revision))
				return true; /* the stream has ended */
			last_revision = revision;
			if (clock_now_us() >= until_us) {
				observer->cursor.next_revision = revision + 1;
				return false;
			}
		}
		if (clock_now_us() >= until_us)
			return false;
	}
	return true;
}

/* Feed the observers for one time slice, starting where the previous slice stopped. */
static void feed_observers(void *arg)
{
	struct api *api = arg;
	uint64_t until_us = clock_now_us() + API_WATCH_TURN_US;
	struct api_observer *observer = api->next_observer;

	/*
	 * are_observers_lagging requests another slice. A slice that resumes in the middle of the
	 * list skips the observers before that point, so it always needs another.
	 */
	api->are_observers_lagging = observer != NULL;
	if (observer == NULL)
		observer = api->observers;
	for (; observer != NULL; observer = api->next_observer) {
		api->next_observer = observer->next; /* feeding may free the observer */
		if (!feed_observer(observer, until_us)) {
			api->are_observers_lagging = true; /* the time ran out */
			break;
		}
	}
	if (api->are_observers_lagging)
		loop_timer_set(api->observer_timer, loop_now_ms(api->loop));
}

static void on_applied(void *arg)
{
	struct api *api = arg;

	if (api->observers != NULL && !api->are_observers_lagging)
		feed_observers(api);
}

static void on_drained(struct api_request *request)
{
	struct api_call *call = request->user;

	if (!call->observer->is_blocked)
		return;
	call->observer->is_blocked = false;
	call->api->are_observers_lagging = true;
	loop_timer_set(call->api->observer_timer, loop_now_ms(call->api->loop));
}

/* Start the stream after the linearizable read: send the current leader, and watch from there. */
static void start_observing(struct api_call *call)
{
	struct api_observer *observer = call->observer;
	enum kv_error error = api_check_keys(call, KV_ACCESS_READ, &observer->cursor.keys);
	uint64_t revision = api_revision(call->api);

	if (error != KV_OK) {
		api_fail_service(call, error);
		return;
	}
	if (!api_slot_acquire(call, API_SLOT_STREAM))
		return;
	observer->cursor.next_revision = revision + 1;
	api_start_stream(call);
	(void)send_leader(observer, revision); /* nothing follows if the stream ended */
}

/* Register an observer of an election. It starts once this member is up to date. */
void api_observe(struct api_call *call, const ProtobufCMessage *message)
{
	struct api *api = call->api;
	struct span name = message_span(((const Api__LeaderRequest *)message)->name);
	struct api_observer *observer;

	if (!api_queue_check_name(call, name))
		return;
	call->held_bytes = API_QUEUE_KEYS_BYTES(name.len);
	observer = mem_zalloc(1, sizeof(*observer) + call->held_bytes);
	observer->call = call;
	/* The revision UINT64_MAX keeps the observer inactive until start_observing. */
	observer->cursor = (struct kv_watch){ .keys = api_queue_keys(observer->keys, name),
					      .next_revision = UINT64_MAX,
					      .changes_max = CHANGES };
	LIST_PUSH(&api->observers, observer);
	call->observer = observer;
	call->on_end = end_observer;
	call->request->on_drained = on_drained;
	api_read_then(call, start_observing);
}

void api_observe_open(struct api *api)
{
	api->observer_timer = loop_timer_new(api->loop, feed_observers, api);
	replica_on_applied(api->replica, on_applied, api);
	replica_on_replaced(api->replica, on_applied, api);
}

void api_observe_close(struct api *api)
{
	assert(api->observers == NULL);
	loop_timer_free(api->observer_timer);
}
