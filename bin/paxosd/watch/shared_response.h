/*
 * Encodes events once for many watches. Private to bin/paxosd/api/watch.
 *
 * The responses to the watchers of one key differ only in the watch ID. The rest of the last gRPC
 * response is therefore kept in encoded form, and reused as long as the events are the same.
 */
#ifndef PAXOSD_WATCH_SHARED_RESPONSE_H
#define PAXOSD_WATCH_SHARED_RESPONSE_H

#include <stdint.h>

#include "base/buf.h"
#include "core/kv/watch.h"
#include "bin/paxosd/transport/transport.h"

struct api_shared_response {
	struct buf id; /* scratch space; all fields are private */
	struct buf rest; /* the encoded header and events, or empty */
	uint64_t revision; /* in that header */
	struct buf events; /* a copy of the kv_event structs, whose spans may be stale */
};

void api_shared_response_init(struct api_shared_response *shared);
void api_shared_response_release(struct api_shared_response *shared);

/* Discard the response, so that the next one has a current header. */
void api_shared_response_reset(struct api_shared_response *shared);

/* Return whether a response with these events is complete and small enough to be kept. */
bool api_shared_response_can_keep(const struct kv_events *events);

/* Return whether the kept response has this revision in its header, and exactly these events. */
bool api_shared_response_matches(const struct api_shared_response *shared, uint64_t revision,
				 const struct kv_events *events);

/* Encode and keep a response, which has these events and no watch ID. */
void api_shared_response_keep(struct api_shared_response *shared, const struct kv_events *events,
			      const Api__WatchResponse *response);

/* Send the kept response on a stream whose transport has send_protobuf. Return 0 or -EMSGSIZE. */
int api_shared_response_send(struct api_shared_response *shared, struct api_request *request,
			     int64_t watch_id);

#endif
