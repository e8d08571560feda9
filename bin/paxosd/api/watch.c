/*
 * Serves the Watch method of the API: creates and cancels the watches on a client's stream, and
 * sends their events and progress notifications. A response with revision N in its header is sent
 * only after all events of its watch up to N, so a client can always resume after the last revision
 * that it saw.
 *
 * The requests of a stream are executed in batches. A batch that creates a watch first waits for a
 * linearizable read. Otherwise, a member that is behind, as after every start, would report old
 * changes as new, and would use stale permissions. The next batch is collected meanwhile. No more
 * requests are read while that next batch is full, or while the client does not read its responses.
 *
 * A stream counts against the limit on long-running calls (bin/paxosd/api/slots.h) only while it
 * has watches, so a client without read permission cannot exhaust that limit. A stream without
 * watches is ended after a few of its requests to create a watch have been refused.
 *
 * Work is done in time slices. A stream with work to do is in one of two queues: `ready`, which is
 * served as soon as log entries have been applied, or `lagging`, which a timer serves so that slow
 * streams do not delay the others. Within a stream, `pending` lists the watches that may have
 * something to send. The other watches are idle: watch/index.c wakes them when a key changes, and
 * has examined all changes up to scanned_revision.
 */
#include "bin/paxosd/api/watch.h"

#include <errno.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "codec/hash/xxh.h"
#include "core/kv/kv.h"
#include "core/kv/request/limit.h"
#include "net/limit.h"
#include "os/clock.h"
#include "bin/paxosd/api/auth.h"
#include "bin/paxosd/api/kv.h"
#include "bin/paxosd/api/slots.h"
#include "bin/paxosd/watch/index.h"

#include "base/banned.h"

enum {
	NO_WATCH_ID = -1, /* in a response that concerns no single watch */
	MESSAGE_BYTES = 1 << 20, /* target size of the keys and values in one message */
	CHANGES = 1 << 18, /* changes that all watches may scan in vain per time slice */
	WATCH_BYTES = 400, /* memory of a watch without its keys */
	STREAM_BYTES_MAX = 32 << 20, /* memory of the watches of a stream */
	TOTAL_BYTES_MAX = 512 << 20, /* memory of all watches */
	PROGRESS_MS = 600000, /* default interval between progress notifications */
	LAG_MS = 2, /* pause between the time slices of lagging streams */
	REFUSALS_MAX = 16, /* in a row, on a stream without watches */
	PROMPT_REQUESTS = 4, /* a stream may handle this many even after the time slice */
	BATCH_REQUESTS = 1024,
	BATCH_BYTES = 1 << 20 /* a batch ends once its keys exceed this size */
};

struct watch_options {
	struct kv_watch cursor; /* next_revision is the requested start, or 0 for the next change */
	int64_t id; /* 0: choose one */
	bool wants_progress;
};

struct api_watch_request {
	struct api_watch_request *next;
	Api__WatchRequest__RequestUnionCase kind;
	struct watch_options options; /* of a cancel request, only the ID */
	bool has_negative_start;
	char keys[]; /* storage for options.cursor.keys */
};

/* Return a response for the watch with this ID, allocated in the arena. */
static Api__WatchResponse *response_of(struct api *api, uint64_t revision, int64_t id)
{
	Api__WatchResponse *response =
		api_response(api, &api__watch_response__descriptor, revision);

	response->watch_id = id;
	return response;
}

/* Return the cancel_reason for an authorization error in the words of etcd, or NULL for KV_OK. */
static const char *denial_of(const struct api_stream *stream, enum kv_error error)
{
	if (error == KV_OK)
		return NULL;
	api_log_refused(stream->call, error);
	if (error == KV_ERR_USER_EMPTY)
		return "rpc error: code = InvalidArgument desc = etcdserver: user name is empty";
	if (error == KV_ERR_AUTH_TOKEN)
		return "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token";
	return "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
}

/* --- Progress notifications. */

static uint64_t due_ms(const struct api *api, const struct api_watch *watch)
{
	return watch->sent_ms +
	       (api->config.watch_progress_ms == 0 ? PROGRESS_MS : api->config.watch_progress_ms);
}

/* Start a new interval until the watch's next progress notification. */
static void restart_interval(struct api *api, struct api_watch *watch)
{
	struct api_watches *all = api->watches;

	if (!watch->wants_progress)
		return;
	watch->sent_ms = loop_now_ms(api->loop);
	if (fifo_is_empty(&all->progress_queue))
		loop_timer_set(all->notify_timer, due_ms(api, watch));
	fifo_push(&all->progress_queue, &watch->notify_link);
}

/*
 * Wake the watches whose progress notification is due, and set api_watches.notify_timer for the
 * next one.
 */
static void notify_due(struct api *api)
{
	struct api_watches *all = api->watches;

	while (!fifo_is_empty(&all->progress_queue)) {
		struct api_watch *watch =
			FIFO_FIRST(&all->progress_queue, struct api_watch, notify_link);

		if (due_ms(api, watch) > loop_now_ms(api->loop)) {
			loop_timer_set(all->notify_timer, due_ms(api, watch));
			return;
		}
		watch->owes_progress = true;
		restart_interval(api, watch);
		api_watch_wake(all, watch);
	}
}

/*
 * After a compaction, schedule a progress notification for each watch that the next compaction may
 * overtake. Otherwise its client could be unable to resume although it missed nothing.
 * announced_revision is the client's position: the last revision that it knows to be complete.
 */
static void notify_compaction(struct api *api)
{
	struct api_watches *all = api->watches;
	struct kv_status status;
	uint64_t middle;

	kv_status(replica_kv(api->replica), &status);
	if (status.compact_revision == all->compact_revision)
		return; /* no new compaction */
	all->compact_revision = status.compact_revision;
	/* A watch is at risk if its client's position is in the older half of the history. */
	middle = status.compact_revision + (status.revision - status.compact_revision) / 2;
	for (struct fifo_link *link = fifo_first(&all->progress_queue); link != NULL;
	     link = fifo_next(&all->progress_queue, link)) {
		struct api_watch *watch = FIFO_ITEM(link, struct api_watch, notify_link);

		if (watch->announced_revision < middle) {
			watch->owes_progress = true;
			api_watch_wake(all, watch);
		}
	}
}

/* --- The set of watches. */

static size_t bytes_of(const struct kv_keys *keys)
{
	return WATCH_BYTES + keys->key.len + keys->end.len;
}

/* Return whether the memory limits of the stream and of the member allow a watch of keys. */
static bool has_room(const struct api_stream *stream, const struct kv_keys *keys)
{
	return stream->bytes + bytes_of(keys) <= STREAM_BYTES_MAX &&
	       stream->call->api->watches->bytes + bytes_of(keys) <= TOTAL_BYTES_MAX;
}

/* Return the stream's watch with this ID, or NULL. */
static struct api_watch *find_watch(const struct api_stream *stream, int64_t id)
{
	const struct tree_node *node = tree_find(&stream->watches, span_of(&id, sizeof(id)));

	return node == NULL ? NULL : node->value;
}

static int64_t choose_id(struct api_stream *stream)
{
	while (find_watch(stream, stream->next_id) != NULL)
		stream->next_id++;
	return stream->next_id++;
}

/* Record a start revision that is in the future. The keys sort by that revision. */
static void add_future_start(struct api_watch *watch)
{
	uint8_t key[sizeof(watch->start_revision) + sizeof(watch->id)];

	/* The key is the revision in big-endian order, followed by the ID to make it unique. */
	for (size_t i = 0; i < 8; i++)
		key[i] = (uint8_t)(watch->start_revision >> (56 - 8 * i));
	memcpy(key + 8, &watch->id, sizeof(watch->id));
	watch->start_node = tree_add(&watch->stream->future_starts, span_of(key, sizeof(key)));
	watch->start_node->value = watch;
}

/*
 * Add a watch to a stream, copying its keys. Its ID must be unused, and all->scanned_revision must
 * be the store's current revision.
 */
static struct api_watch *add_watch(struct api_stream *stream, const struct watch_options *options)
{
	struct api *api = stream->call->api;
	struct api_watches *all = api->watches;
	struct api_watch *watch = mem_alloc(sizeof(*watch));

	*watch = (struct api_watch){ .stream = stream,
				     .id = options->id != 0 ? options->id : choose_id(stream),
				     .cursor = options->cursor,
				     .start_revision = options->cursor.next_revision,
				     .wants_progress = options->wants_progress };
	watch->id_node = tree_add(&stream->watches, span_of(&watch->id, sizeof(watch->id)));
	assert(watch->id_node->value == NULL);
	watch->id_node->value = watch;
	/* Remember a future start, because no progress may be reported before it. */
	if (watch->start_revision > all->scanned_revision)
		add_future_start(watch);
	/* Without a start revision, the watch begins with the next change. */
	if (watch->start_revision == 0)
		watch->cursor.next_revision = all->scanned_revision + 1;
	watch->cursor.bytes_max = MESSAGE_BYTES;
	watch->announced_revision = watch->cursor.next_revision - 1;
	restart_interval(api, watch);
	api_watch_index_add(all, watch, &options->cursor.keys);
	/* The watch either waits for a change, or first has past events to send. */
	if (watch->cursor.next_revision > all->scanned_revision)
		api_watch_make_idle(all, watch);
	else
		fifo_push(&stream->pending, &watch->link);
	stream->bytes += bytes_of(&watch->cursor.keys);
	all->bytes += bytes_of(&watch->cursor.keys);
	api->watch_count++;
	return watch;
}

/* Remove a watch from its stream and free it. */
static void remove_watch(struct api_watch *watch)
{
	struct api_stream *stream = watch->stream;
	struct api *api = stream->call->api;

	api->watch_count--;
	api->watches->bytes -= bytes_of(&watch->cursor.keys);
	stream->bytes -= bytes_of(&watch->cursor.keys);
	api_watch_index_remove(api->watches, watch);
	fifo_remove(&watch->notify_link);
	if (watch->start_node != NULL)
		tree_remove(&stream->future_starts, watch->start_node);
	tree_remove(&stream->watches, watch->id_node);
	mem_free(watch);
	if (stream->watches.count == 0)
		api_slot_set_idle(stream->call); /* it no longer counts as a long-running call */
}

/*
 * --- Sending. The functions that send return false if the stream ended.
 *
 * The pending watches of a stream take turns, one message each. The fragments of a revision are the
 * exception: etcd's Go client discards them if any other response comes in between.
 */

/* Start a time slice, which all streams share. */
static void start_turn(struct api *api)
{
	api_shared_response_reset(&api->watches->shared);
	api->watches->changes_left = CHANGES;
	api->watches->until_us = clock_now_us() + API_WATCH_TURN_US;
}

/* Return whether the time slice has not been used up. */
static bool has_time(const struct api *api)
{
	return api->watches->changes_left > 0 && clock_now_us() < api->watches->until_us;
}

/* Return whether a stream that has just handled `count` requests may handle another. */
static bool has_time_for_request(const struct api_stream *stream, size_t count)
{
	return count < PROMPT_REQUESTS || clock_now_us() < stream->call->api->watches->until_us;
}

/*
 * Cancel a stream's first pending watch, and tell the client why: with the text in reason, or with
 * compact_revision if its events were compacted. Return false if the stream has ended.
 */
static bool end_watch(struct api_watch *watch, const char *reason, uint64_t compact_revision)
{
	struct api_stream *stream = watch->stream;
	struct api *api = stream->call->api;
	Api__WatchResponse *response = response_of(api, 0, watch->id);

	response->canceled = true;
	response->cancel_reason = arena_copy(&api->arena, span_str(reason));
	response->compact_revision = (int64_t)compact_revision;
	stream->is_fragmenting = false;
	remove_watch(watch);
	return api_send(stream->call, &response->base);
}

static bool cancel_too_large(struct api_watch *watch, uint64_t revision)
{
	char reason[LIMIT_ERR_BYTES];

	(void)snprintf(reason, sizeof(reason),
		       "holdfast: the events of revision %llu exceed %d MB: create the watch with "
		       "\"fragment\"",
		       (unsigned long long)revision, LIMIT_HTTP_QUEUE_BYTES >> 20);
	return end_watch(watch, reason, 0);
}

/* Return a response with api->events, allocated in the arena. */
static Api__WatchResponse *events_response(struct api *api, uint64_t revision, int64_t id)
{
	Api__WatchResponse *response = response_of(api, revision, id);

	response->fragment = api->events.is_fragment;
	response->n_events = api->events.count;
	response->events = api_kv_events(&api->events, &api->arena);
	return response;
}

/* Send api->events in one message. Return -EMSGSIZE, with nothing sent, if they are too large. */
static int send_events(struct api *api, struct api_watch *watch)
{
	struct api_shared_response *shared = &api->watches->shared;
	struct api_call *call = watch->stream->call;
	uint64_t revision = watch->cursor.next_revision - 1;

	if (api->events.bytes > LIMIT_HTTP_QUEUE_BYTES)
		return -EMSGSIZE;
	watch->stream->is_fragmenting = api->events.is_fragment;
	watch->announced_revision = api->events.events[api->events.count - 1].item.mod_revision;
	watch->owes_progress = false;
	restart_interval(api, watch);
	/* Only small gRPC responses are cached. Encode any other for this watch alone. */
	if (call->request->transport->send_protobuf == NULL /* not gRPC */ ||
	    !api_shared_response_can_keep(&api->events)) {
		Api__WatchResponse *response = events_response(api, revision, watch->id);

		return api_try_send(call, &response->base) ? 0 : -EMSGSIZE;
	}
	/*
	 * Watches with the same events share one encoding, which is made with the watch ID 0.
	 * Replace it if it holds other events.
	 */
	if (!api_shared_response_matches(shared, revision, &api->events)) {
		api_shared_response_keep(shared, &api->events, events_response(api, revision, 0));
		arena_reset(&api->arena);
	}
	return api_shared_response_send(shared, call->request, watch->id);
}

/* Make a watch that has caught up idle, and send its progress notification if one is due. */
static bool finish_watch(struct api *api, struct api_watch *watch)
{
	uint64_t revision = api->watches->scanned_revision;
	bool is_due = watch->owes_progress && revision >= watch->start_revision;

	api_watch_make_idle(api->watches, watch);
	watch->owes_progress = false;
	if (!is_due)
		return true;
	watch->announced_revision = revision;
	restart_interval(api, watch);
	return api_send(watch->stream->call, &response_of(api, revision, watch->id)->base);
}

/*
 * Read the next events of a stream's first pending watch, and send them. Return false if the stream
 * has ended.
 */
static bool feed_watch(struct api *api, struct api_watch *watch)
{
	struct api_watches *all = api->watches;
	struct api_stream *stream = watch->stream;
	const struct kv_events *events = &api->events;
	size_t unmatched;

	watch->cursor.changes_max = all->changes_left;
	if (kv_watch_read(replica_kv(api->replica), &watch->cursor, &api->events) != KV_OK)
		return end_watch(watch, "", events->compact_revision); /* it was compacted */
	/*
	 * changes_left is the number of changes that may still be scanned in this time slice
	 * without finding an event. Subtract those of this read, but stop at 0.
	 */
	unmatched = events->changes - events->count;
	all->changes_left -= unmatched < all->changes_left ? unmatched : all->changes_left;
	if (events->count > 0) {
		/* The user may have lost the right to read since the watch was created. */
		const char *denial = denial_of(
			stream, api_check_keys(stream->call, KV_ACCESS_READ, &watch->cursor.keys));

		if (denial != NULL)
			return end_watch(watch, denial, 0);
		if (send_events(api, watch) < 0)
			return cancel_too_large(watch, events->events[0].item.mod_revision);
	}
	if (watch->cursor.next_revision > all->scanned_revision)
		return finish_watch(api, watch); /* it has caught up */
	/* Move it to the back of the queue, unless more fragments of a revision must follow. */
	if (!stream->is_fragmenting)
		fifo_push(&stream->pending, &watch->link);
	return true;
}

/*
 * Answer a progress request, unless that must wait. Return false if the stream has ended.
 *
 * A client resumes every watch of the stream after the reported revision, so it must be neither
 * ahead of nor behind what any watch was sent, nor before the start of a watch. As in etcd, a
 * stream without watches gets no response.
 */
static bool answer_progress(struct api *api, struct api_stream *stream)
{
	const struct tree_node *latest = tree_last(&stream->future_starts);
	uint64_t revision = api->watches->scanned_revision;

	if (!fifo_is_empty(&stream->pending))
		return true; /* a watch still has events to send */
	if (latest != NULL && revision < ((const struct api_watch *)latest->value)->start_revision)
		return true; /* a watch starts in the future */
	stream->owes_progress = false;
	return stream->watches.count == 0 ||
	       api_send(stream->call, &response_of(api, revision, NO_WATCH_ID)->base);
}

/*
 * Serve the pending watches while the client keeps up and time remains, and then answer a progress
 * request if that is safe. The store must have been scanned. Return false if the stream ended.
 */
static bool feed_stream(struct api_stream *stream)
{
	struct api *api = stream->call->api;

	while (!fifo_is_empty(&stream->pending) && api_may_send(stream->call) && has_time(api))
		if (!feed_watch(api, FIFO_FIRST(&stream->pending, struct api_watch, link)))
			return false;
	return !stream->owes_progress || answer_progress(api, stream);
}

/* --- Executing requests. The functions that return bool return false if the stream ended. */

/* Return the reason for refusing a watch, using etcd's text where it has one, or NULL. */
static const char *reason_to_refuse(struct api_stream *stream,
				    const struct api_watch_request *request)
{
	const struct kv_keys *keys = &request->options.cursor.keys;
	enum kv_error error;

	if (request->has_negative_start)
		return kv_error_text(KV_ERR_COMPACTED); /* it precedes all history */
	error = api_check_again(stream->call);
	if (error == KV_OK)
		error = api_check_keys(stream->call, KV_ACCESS_READ, keys);
	if (error != KV_OK)
		return denial_of(stream, error);
	if (keys->key.len > LIMIT_KV_KEY_BYTES || keys->end.len > LIMIT_KV_KEY_BYTES)
		return kv_error_text(KV_ERR_REQUEST_TOO_LARGE);
	/* An empty end means a single key, and a single NUL means no upper bound. */
	if (keys->end.len > 0 && !span_equal(keys->end, span_of("", 1)) &&
	    span_compare(keys->end, keys->key) <= 0)
		return "mvcc: watcher range is empty";
	if (request->options.id != 0 && find_watch(stream, request->options.id) != NULL)
		return "mvcc: duplicate watch ID provided on the WatchStream";
	if (!has_room(stream, keys))
		return "holdfast: too many watches";
	return NULL;
}

/*
 * Create a watch, or refuse it, and send the response. A refusal is reported as a watch that is
 * both created and canceled. Return false if the stream has ended.
 */
static bool create(struct api_stream *stream, const struct api_watch_request *request)
{
	struct api *api = stream->call->api;
	const char *refusal = reason_to_refuse(stream, request);
	Api__WatchResponse *response;

	/* With its first watch, the stream starts to count as a long-running call. */
	if (refusal == NULL && stream->watches.count == 0 &&
	    !api_slot_acquire(stream->call, API_SLOT_STREAM))
		return false;
	/* Count consecutive refusals, but only while the stream has no watches. */
	if (refusal != NULL && stream->watches.count == 0)
		stream->refusals++;
	else
		stream->refusals = 0;
	if (stream->refusals > REFUSALS_MAX) {
		api_log_refusal(stream->call, "too many refused watches",
				stream->call->caller.user);
		api_fail(stream->call, API_RESOURCE_EXHAUSTED,
			 "holdfast: too many refused watches");
		return false;
	}
	response = response_of(api, api->watches->scanned_revision, NO_WATCH_ID);
	response->created = true;
	if (refusal == NULL) {
		response->watch_id = add_watch(stream, &request->options)->id;
	} else {
		response->canceled = true;
		response->cancel_reason = arena_copy(&api->arena, span_str(refusal));
	}
	return api_send(stream->call, &response->base);
}

/* Cancel a watch. An unknown ID gets no response. */
static bool cancel(struct api_stream *stream, int64_t id)
{
	struct api *api = stream->call->api;
	struct api_watch *watch = find_watch(stream, id);
	Api__WatchResponse *response;

	if (watch == NULL)
		return true;
	remove_watch(watch);
	response = response_of(api, api->watches->scanned_revision, id);
	response->canceled = true;
	return api_send(stream->call, &response->base);
}

/* Execute one request of a stream, or ignore an empty one. Return false if the stream ended. */
static bool execute(struct api_stream *stream, const struct api_watch_request *request)
{
	switch (request->kind) {
	case API__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST:
		return create(stream, request);
	case API__WATCH_REQUEST__REQUEST_UNION_CANCEL_REQUEST:
		return cancel(stream, request->options.id);
	case API__WATCH_REQUEST__REQUEST_UNION_PROGRESS_REQUEST:
		stream->owes_progress = true;
		return feed_stream(stream);
	case API__WATCH_REQUEST__REQUEST_UNION__NOT_SET:
	case _API__WATCH_REQUEST__REQUEST_UNION__CASE_IS_INT_SIZE:
		break;
	}
	return true;
}

static bool can_execute(const struct api_stream *stream)
{
	return stream->requests != NULL && !stream->awaits_read && !stream->is_fragmenting;
}

static size_t bytes_of_request(const struct api_watch_request *request)
{
	const struct kv_keys *keys = &request->options.cursor.keys;

	return sizeof(*request) + keys->key.len + keys->end.len;
}

/* Execute the current batch while the time slice lasts. Return false if the stream ended. */
static bool execute_requests(struct api_stream *stream)
{
	for (size_t count = 0; can_execute(stream) && has_time_for_request(stream, count);
	     count++) {
		struct api_watch_request *request = stream->requests;
		bool is_open;

		stream->requests = request->next;
		stream->request_bytes -= bytes_of_request(request);
		is_open = execute(stream, request);
		mem_free(request);
		if (!is_open)
			return false;
	}
	return true;
}

/* --- Receiving requests. */

/* Convert a request to create a watch. The result holds its own copy of the keys. */
static struct api_watch_request *new_create_request(const Api__WatchCreateRequest *message)
{
	struct kv_keys keys = api_kv_keys(message->key, message->range_end);
	struct api_watch_request *request;
	struct kv_watch *cursor;

	if (keys.key.len == 0)
		keys.key = span_of("", 1); /* the smallest possible key */
	request = mem_zalloc(1, sizeof(*request) + keys.key.len + keys.end.len);
	memcpy(request->keys, keys.key.data, keys.key.len);
	if (keys.end.len > 0)
		memcpy(request->keys + keys.key.len, keys.end.data, keys.end.len);
	request->has_negative_start = message->start_revision < 0;
	request->options.id = message->watch_id;
	request->options.wants_progress = message->progress_notify;
	cursor = &request->options.cursor;
	cursor->keys.key = span_of(request->keys, keys.key.len);
	cursor->keys.end = span_of(request->keys + keys.key.len, keys.end.len);
	cursor->next_revision = (uint64_t)message->start_revision;
	cursor->wants_prev = message->prev_kv;
	cursor->may_fragment = message->fragment;
	for (size_t i = 0; i < message->n_filters; i++) {
		if (message->filters[i] == API__WATCH_CREATE_REQUEST__FILTER_TYPE__NOPUT)
			cursor->no_puts = true;
		if (message->filters[i] == API__WATCH_CREATE_REQUEST__FILTER_TYPE__NODELETE)
			cursor->no_deletes = true;
	}
	return request;
}

/* Copy a decoded request into one that can wait in a batch. The caller frees it. */
static struct api_watch_request *new_request(const Api__WatchRequest *message)
{
	struct api_watch_request *request;

	if (message->request_union_case == API__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST)
		request = new_create_request(message->create_request);
	else
		request = mem_zalloc(1, sizeof(*request));
	request->kind = message->request_union_case;
	if (request->kind == API__WATCH_REQUEST__REQUEST_UNION_CANCEL_REQUEST)
		request->options.id = message->cancel_request->watch_id;
	return request;
}

/* Return whether the stream may have unread requests, and its next batch has room for one. */
static bool can_receive(const struct api_stream *stream)
{
	const struct api_call *call = stream->call;
	/* An anonymous client is about to be refused, so collect only a few requests. */
	bool is_anonymous = call->caller.user.len == 0 &&
			    !kv_auth_is_root(replica_kv(call->api->replica), &call->caller);

	return stream->has_input &&
	       stream->next_batch.count < (is_anonymous ? REFUSALS_MAX : BATCH_REQUESTS) &&
	       stream->next_batch.key_bytes <= BATCH_BYTES;
}

static bool can_start_batch(const struct api_stream *stream)
{
	return stream->requests == NULL && stream->next_batch.count > 0;
}

/* Return whether the client must read before it is sent more. on_drained follows. */
static bool is_blocked(const struct api_stream *stream)
{
	return stream->call->is_streaming && !api_may_send(stream->call);
}

static void add_request(struct api_watch_batch *batch, struct api_watch_request *request)
{
	const struct kv_keys *keys = &request->options.cursor.keys;

	if (batch->count++ == 0)
		batch->first = request;
	else
		batch->last->next = request;
	batch->last = request;
	batch->key_bytes += keys->key.len + keys->end.len;
	batch->has_creation |= request->kind == API__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
}

/*
 * Read requests into the stream's next batch, until that is full or the input or time runs out.
 * Return false if a malformed request has ended the stream.
 */
static bool receive_requests(struct api_stream *stream)
{
	for (size_t count = 0; can_receive(stream) && has_time_for_request(stream, count);
	     count++) {
		ProtobufCMessage *message;
		struct err err;
		int r = api_receive(stream->call, &message, &err);

		if (r == -EAGAIN || r == -ENODATA) {
			/* No message is available: not yet (-EAGAIN), or never again (-ENODATA). */
			stream->has_input = false;
			stream->has_input_ended = r == -ENODATA;
			break;
		}
		if (r < 0) {
			api_fail(stream->call, API_UNKNOWN, err.text);
			return false;
		}
		add_request(&stream->next_batch, new_request((const Api__WatchRequest *)message));
		stream->request_bytes += bytes_of_request(stream->next_batch.last);
		arena_reset(&stream->call->api->arena);
	}
	return true;
}

/* --- Scheduling. */

static void scan(struct api *api)
{
	api_watch_scan(api->watches, replica_kv(api->replica), &api->events);
}

static void set_lag_timer(struct api *api)
{
	struct api_watches *all = api->watches;

	if (all->is_lag_timer_set)
		return;
	all->is_lag_timer_set = true;
	loop_timer_set(all->lag_timer, loop_now_ms(api->loop) + LAG_MS);
}

static void postpone(struct api_stream *stream)
{
	stream->is_behind = true;
	fifo_push(&stream->call->api->watches->lagging, &stream->link);
	set_lag_timer(stream->call->api);
}

/*
 * Put a stream into the queue for whatever it waits for. Also report the memory of its unexecuted
 * requests to the transport, which counts it against the server's budget.
 */
static void schedule(struct api_stream *stream)
{
	struct api_request *request = stream->call->request;
	bool has_work;

	/* declared_bytes is the amount that was last reported. */
	if (stream->declared_bytes != stream->request_bytes)
		request->transport->keep(request, stream->request_bytes);
	stream->declared_bytes = stream->request_bytes;
	fifo_remove(&stream->link);
	stream->is_behind = is_blocked(stream);
	if (stream->is_behind)
		return; /* on_drained resumes it when the client has read its responses */
	has_work = !fifo_is_empty(&stream->pending) || can_execute(stream) || can_receive(stream) ||
		   can_start_batch(stream);
	if (has_work) {
		postpone(stream); /* to the lagging queue, for the next time slice */
	} else if (stream->owes_progress) {
		/*
		 * The client's progress request cannot be answered until the store reaches the
		 * start revision of every watch. Try again when more entries have been applied.
		 */
		fifo_push(&stream->call->api->watches->ready, &stream->link);
	}
}

/* Make the next batch the current one if possible. Return whether it needs a linearizable read. */
static bool start_batch(struct api_stream *stream)
{
	if (!can_start_batch(stream))
		return false;
	stream->requests = stream->next_batch.first;
	stream->awaits_read = stream->next_batch.has_creation;
	stream->next_batch = (struct api_watch_batch){ .count = 0 };
	return stream->awaits_read;
}

static void on_confirmed(struct api_call *call);

/* Return whether the client has closed its side, and no request or watch remains. */
static bool is_finished(const struct api_stream *stream)
{
	return stream->has_input_ended && stream->requests == NULL &&
	       stream->next_batch.count == 0 && stream->watches.count == 0;
}

/*
 * Advance a stream: receive requests if may_receive is set, execute them, and send events. The
 * stream may have ended afterwards.
 */
static void serve(struct api_stream *stream, bool may_receive)
{
	if (may_receive && !is_blocked(stream)) {
		if (!receive_requests(stream))
			return;
		if (start_batch(stream)) {
			/* The batch creates a watch, so it waits for a linearizable read. */
			schedule(stream);
			api_read_then(stream->call, on_confirmed);
			return;
		}
	}
	if (!execute_requests(stream) || !feed_stream(stream))
		return; /* the stream has ended */
	if (is_finished(stream))
		api_finish(stream->call);
	else
		schedule(stream);
}

/* Serve one stream. Streams that are served at about the same time share a time slice. */
static void resume(struct api_stream *stream, bool may_receive)
{
	struct api *api = stream->call->api;

	if (clock_now_us() >= api->watches->until_us + API_WATCH_TURN_US)
		start_turn(api);
	scan(api); /* the store may have changes for which on_applied has not run yet */
	serve(stream, may_receive);
}

/* This can run inside serve, so it leaves the next batch for later rather than recurse. */
static void on_confirmed(struct api_call *call)
{
	call->stream->awaits_read = false;
	resume(call->stream, false);
}

static void on_input(struct api_request *request)
{
	struct api_stream *stream = ((struct api_call *)request->user)->stream;

	stream->has_input = true;
	resume(stream, true);
}

static void on_drained(struct api_request *request)
{
	struct api_stream *stream = ((struct api_call *)request->user)->stream;

	if (stream->is_behind)
		resume(stream, true);
}

/* Serve each stream of a queue once, as far as a new time slice allows. Postpone the rest. */
static void serve_queue(struct api *api, struct fifo *queue)
{
	const bool may_receive = true;
	struct fifo unserved;

	if (fifo_is_empty(queue))
		return;
	/* Work on a private list, because serving a stream can put it back into the queue. */
	fifo_init(&unserved);
	fifo_append(&unserved, queue);
	start_turn(api);
	do
		serve(FIFO_FIRST(&unserved, struct api_stream, link), may_receive);
	while (!fifo_is_empty(&unserved) && has_time(api));
	if (fifo_is_empty(&unserved))
		return;
	if (queue == &api->watches->lagging) {
		/*
		 * Streams that have had a turn may be back in the queue. Put the unserved ones
		 * ahead of them. fifo_append empties its second list, so the loop below then has
		 * nothing to do.
		 */
		fifo_append(&unserved, queue);
		fifo_append(queue, &unserved);
		set_lag_timer(api);
	}
	/* The unserved streams of any other queue join the lagging queue. */
	while (!fifo_is_empty(&unserved))
		postpone(FIFO_FIRST(&unserved, struct api_stream, link));
}

static void on_applied(void *arg)
{
	struct api *api = arg;

	scan(api);
	notify_compaction(api);
	serve_queue(api, &api->watches->ready);
}

static void on_lag_time(void *arg)
{
	struct api *api = arg;

	api->watches->is_lag_timer_set = false;
	scan(api);
	serve_queue(api, &api->watches->lagging);
}

static void on_notify_time(void *arg)
{
	struct api *api = arg;

	notify_due(api);
	on_applied(api);
}

/* --- Streams. */

static void free_requests(struct api_watch_request *request)
{
	while (request != NULL) {
		struct api_watch_request *next = request->next;

		mem_free(request);
		request = next;
	}
}

/* Free a stream whose call has ended, with its watches and its unexecuted requests. */
static void end_stream(struct api_call *call)
{
	struct api_stream *stream = call->stream;

	if (stream->awaits_read)
		replica_cancel(call->api->replica, call);
	free_requests(stream->requests);
	free_requests(stream->next_batch.first);
	while (stream->watches.count > 0)
		remove_watch(tree_first(&stream->watches)->value);
	fifo_remove(&stream->link);
	mem_free(stream);
}

void api_watch(struct api_call *call, const ProtobufCMessage *message)
{
	struct api_stream *stream = mem_zalloc(1, sizeof(*stream));

	(void)message;
	stream->call = call;
	fifo_init(&stream->pending);
	call->stream = stream;
	call->on_end = end_stream;
	call->request->on_input = on_input;
	call->request->on_drained = on_drained;
	if (api_slot_acquire(call, API_SLOT_IDLE))
		on_input(call->request);
}

void api_set_watch_progress_ms(struct api *api, uint64_t interval_ms)
{
	api->config.watch_progress_ms = interval_ms;
	loop_timer_set(api->watches->notify_timer, loop_now_ms(api->loop));
}

void api_watch_open(struct api *api)
{
	struct api_watches *all = mem_zalloc(1, sizeof(*all));

	api->watches = all;
	api_shared_response_init(&all->shared);
	start_turn(api);
	all->idle_ranges.seed =
		xxh3(span_of(api->config.random_bytes, sizeof(api->config.random_bytes)), 0);
	fifo_init(&all->ready);
	fifo_init(&all->lagging);
	fifo_init(&all->progress_queue);
	all->lag_timer = loop_timer_new(api->loop, on_lag_time, api);
	all->notify_timer = loop_timer_new(api->loop, on_notify_time, api);
	replica_on_applied(api->replica, on_applied, api);
	replica_on_replaced(api->replica, on_applied, api);
}

void api_watch_close(struct api *api)
{
	assert(api->watch_count == 0);
	loop_timer_free(api->watches->lag_timer);
	loop_timer_free(api->watches->notify_timer);
	api_shared_response_release(&api->watches->shared);
	mem_free(api->watches);
}
