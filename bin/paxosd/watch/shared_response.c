/*
 * Caches an encoded watch response, so that it can be sent to other watches with the same events
 * without being encoded again.
 *
 * Those responses differ only in the watch ID. The fields of a protobuf message may come in any
 * order, so each response is sent as its own watch ID followed by the cached bytes of all other
 * fields.
 */
#include "bin/paxosd/watch/shared_response.h"

#include "base/assert.h"
#include "codec/protocol/flat_message.h"
#include "codec/protocol/protobuf.h"

#include "base/banned.h"

enum {
	WATCH_ID_FIELD = 2,
	/* Larger responses are not kept. Copying them costs more than encoding them anyway. */
	EVENTS_MAX = 256,
	EVENT_BYTES_MAX = 64 << 10, /* of their keys and values together */
	BUFFER_BYTES = 1 << 20 /* more than any response within these limits needs */
};

void api_shared_response_init(struct api_shared_response *shared)
{
	buf_init(&shared->id, BUFFER_BYTES);
	buf_init(&shared->rest, BUFFER_BYTES);
	buf_init(&shared->events, BUFFER_BYTES);
}

void api_shared_response_release(struct api_shared_response *shared)
{
	buf_release(&shared->id);
	buf_release(&shared->rest);
	buf_release(&shared->events);
}

void api_shared_response_reset(struct api_shared_response *shared)
{
	buf_reset(&shared->rest);
	buf_reset(&shared->events);
}

bool api_shared_response_can_keep(const struct kv_events *events)
{
	return !events->is_fragment && events->count <= EVENTS_MAX &&
	       events->bytes <= EVENT_BYTES_MAX;
}

bool api_shared_response_matches(const struct api_shared_response *shared, uint64_t revision,
				 const struct kv_events *events)
{
	const struct kv_event *kept = (const void *)shared->events.data;

	if (shared->revision != revision || shared->events.size != events->count * sizeof(*kept))
		return false;
	for (size_t i = 0; i < events->count; i++) {
		const struct kv_event *event = &events->events[i];

		if (event->item.mod_revision != kept[i].item.mod_revision ||
		    event->sub != kept[i].sub || event->has_prev != kept[i].has_prev)
			return false;
	}
	return true;
}

void api_shared_response_keep(struct api_shared_response *shared, const struct kv_events *events,
			      const Api__WatchResponse *response)
{
	assert(response->watch_id == 0);
	api_shared_response_reset(shared);
	shared->revision = (uint64_t)response->header->revision;
	buf_add(&shared->events, span_of(events->events, events->count * sizeof(*events->events)));
	protobuf_write(&shared->rest, &response->base);
	assert(shared->rest.size > 0);
}

int api_shared_response_send(struct api_shared_response *shared, struct api_request *request,
			     int64_t watch_id)
{
	buf_reset(&shared->id);
	flat_message_add_integer(&shared->id, WATCH_ID_FIELD, (uint64_t)watch_id);
	return request->transport->send_protobuf(request, buf_span(&shared->id),
						 buf_span(&shared->rest));
}
