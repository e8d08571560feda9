/*
 * An observer gets every leader and every value that a leader proclaims, in order: for each
 * revision that changed a key under the name, the leader at that revision is looked up.
 */
#include "api/observe.h"

#include "base/assert.h"
#include "base/mem.h"
#include "core/kv/kv.h"
#include "api/auth.h"
#include "api/kv.h"
#include "api/queue.h"
#include "api/slots.h"

#include "base/banned.h"

enum {
	QUEUE_BYTES = 1 << 20 /* an observer that has not taken so much is cut off */
};

struct api_observer {
	struct api_observer *next, **link; /* *link points here */
	struct api_call *call;
	struct kv_watch place;
	uint64_t sent_create, sent_mod; /* of the leader's key, as it was told last */
	char keys[]; /* what place.keys views */
};

static void end_observer(struct api_call *call)
{
	struct api_observer *observer = call->observer;

	*observer->link = observer->next;
	if (observer->next != NULL)
		observer->next->link = observer->link;
	mem_free(observer);
}

/* Tells who led at a revision, if that is news. False where the stream ended. */
static bool send_leader(struct api_observer *observer, uint64_t revision)
{
	struct api_call *call = observer->call;
	struct api *api = call->api;
	const struct kv_item *leader = api_queue_first(api, observer->place.keys, revision);
	Api__LeaderResponse *response;

	if (leader == NULL || (leader->create_revision == observer->sent_create &&
			       leader->mod_revision == observer->sent_mod))
		return true;
	if (http_stream_queued_bytes(call->request) > QUEUE_BYTES) {
		http_drop(call->request);
		api_end(call);
		return false;
	}
	observer->sent_create = leader->create_revision;
	observer->sent_mod = leader->mod_revision;
	response = api_response(api, &api__leader_response__descriptor, revision);
	response->kv = api_kv_item(leader, &api->arena);
	return api_send(call, &response->base);
}

static void send_to_all(void *arg)
{
	struct api *api = arg;
	struct api_observer *next;

	for (struct api_observer *o = api->observers; o != NULL; o = next) {
		const struct kv *kv = replica_kv(api->replica);
		uint64_t last = 0;

		next = o->next;
		if (kv_watch_read(kv, &o->place, &api->events) != KV_OK) {
			/* Too far behind to know who led meanwhile. */
			o->place.next_revision = api->events.compact_revision;
			continue;
		}
		for (size_t i = 0; i < api->events.count; i++) {
			uint64_t revision = api->events.events[i].item.mod_revision;

			if (revision != last && !send_leader(o, revision))
				break;
			last = revision;
		}
	}
}

static void begin(struct api_call *call)
{
	struct api_observer *observer = call->observer;
	enum kv_error error = api_check_read(call, &observer->place.keys);
	uint64_t revision = api_revision(call->api);

	if (error != KV_OK) {
		api_fail(call, API_UNKNOWN, kv_error_text(error));
		return;
	}
	if (!api_slot_acquire(call, API_SLOT_STREAM))
		return;
	observer->place.next_revision = revision + 1;
	api_start_stream(call);
	(void)send_leader(observer, revision); /* if it ended there is nothing more to do */
}

void api_observe(struct api_call *call, const ProtobufCMessage *message)
{
	struct api *api = call->api;
	struct span name = message_span(((const Api__LeaderRequest *)message)->name);
	struct api_observer *observer;

	observer = mem_zalloc(1, sizeof(*observer) + API_QUEUE_KEYS_BYTES(name.len));
	observer->call = call;
	observer->place = (struct kv_watch){ .keys = api_queue_keys(observer->keys, name),
					     .next_revision = UINT64_MAX };
	observer->next = api->observers;
	observer->link = &api->observers;
	if (observer->next != NULL)
		observer->next->link = &observer->next;
	api->observers = observer;
	call->observer = observer;
	call->on_end = end_observer;
	api_read_then(call, begin);
}

void api_observe_open(struct api *api)
{
	replica_on_applied(api->replica, send_to_all, api);
}
