/*
 * Each POST is a stream with any number of watches, which the messages in its body create and
 * cancel. A response with revision N in its header follows all changes up to N, so a client can
 * always resume after the last revision that it saw.
 *
 * The body is complete before the stream starts, so a stream without watches has nothing more to
 * send and ends.
 */
#include "api/watch.h"

#include <errno.h>
#include <string.h>

#include "api/auth.h"
#include "api/kv.h"
#include "api/slots.h"
#include "base/assert.h"
#include "base/mem.h"
#include "codec/protocol/message.h"
#include "collections/list.h"
#include "core/kv/kv.h"
#include "core/kv/limit.h"
#include "net/limit.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	MESSAGE_BYTES = 1 << 20, /* target size of the keys and values in one message */
	CHANGES = 1 << 18, /* changes that all watches may scan per time slice */
	TURN_US = 5000, /* default length of a time slice */
	LAG_MS = 50, /* retry interval for lagging streams */
	PROGRESS_MS = 600000 /* interval between progress notifications */
};

struct api_watch {
	struct api_watch *next;
	int64_t id;
	struct kv_watch cursor;
	uint64_t start_revision; /* as requested, or 0; no progress is reported before it */
	bool wants_progress;
	uint64_t sent_ms;
	uint64_t announced_revision; /* the client knows that it has all events up to here */
	char keys[]; /* storage for cursor.keys */
};

struct api_stream {
	struct api_stream *next, **prev_next;
	struct api_call *call;
	struct api_watch *watches, **end; /* in creation order */
	size_t count;
	int64_t next_id, highest_id;
	bool is_behind; /* paused for a slow client or for the next time slice */
	bool owes_progress; /* a progress request is waiting for its response */
};

static Api__WatchResponse *response_of(struct api *api, uint64_t revision, int64_t id)
{
	Api__WatchResponse *response =
		api_response(api, &api__watch_response__descriptor, revision);

	response->watch_id = id;
	return response;
}

/* Return the revision up to which all events have been sent. */
static uint64_t sent_revision(const struct api *api, const struct api_watch *watch)
{
	uint64_t revision = api_revision(api), sent = watch->cursor.next_revision - 1;

	return sent < revision ? sent : revision;
}

static void remove_watch(struct api_stream *stream, struct api_watch **link)
{
	struct api_watch *watch = *link;

	*link = watch->next;
	if (watch->next == NULL)
		stream->end = link;
	stream->count--;
	stream->call->api->watch_count--;
	mem_free(watch);
}

static void end_stream(struct api_call *call)
{
	struct api_stream *stream = call->stream;

	while (stream->watches != NULL)
		remove_watch(stream, &stream->watches);
	LIST_UNLINK(stream);
	mem_free(stream);
}

/* --- Sending events. */

/* Cancel a watch whose next revision was compacted. Return false if the stream ended. */
static bool cancel_compacted(struct api_stream *stream, struct api_watch **link)
{
	struct api *api = stream->call->api;
	Api__WatchResponse *response = response_of(api, 0, (*link)->id);

	response->canceled = true;
	response->compact_revision = (int64_t)api->events.compact_revision;
	remove_watch(stream, link);
	return api_send(stream->call, &response->base);
}

/* Return why the user of a stream may not read keys, in the words of etcd, or NULL. */
static const char *denial_of(const struct api_stream *stream, const struct kv_keys *keys)
{
	enum kv_error error = api_check_read(stream->call, keys);

	if (error == KV_OK)
		return NULL;
	api_log_denial(stream->call, error);
	if (error == KV_ERR_USER_EMPTY)
		return "rpc error: code = InvalidArgument desc = etcdserver: user name is empty";
	return "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
}

/* Cancel a watch and tell the client why. Return false if the stream ended. */
static bool cancel_with_reason(struct api_stream *stream, struct api_watch **link,
			       const char *reason)
{
	struct api *api = stream->call->api;
	Api__WatchResponse *response = response_of(api, 0, (*link)->id);

	response->canceled = true;
	response->cancel_reason = arena_copy(&api->arena, span_str(reason));
	remove_watch(stream, link);
	return api_send(stream->call, &response->base);
}

/* Cancel a watch whose next message is too large to send. Return false if the stream ended. */
static bool cancel_too_large(struct api_stream *stream, struct api_watch **link, uint64_t revision)
{
	char reason[LIMIT_ERR_BYTES];

	(void)snprintf(reason, sizeof(reason),
		       "holdfast: the events of revision %llu exceed %d MB: create the watch with "
		       "\"fragment\"",
		       (unsigned long long)revision, LIMIT_HTTP_QUEUE_BYTES >> 20);
	return cancel_with_reason(stream, link, reason);
}

/* Send api->events in one message. Return false, with nothing sent, if they are too large. */
static bool send_events(struct api_stream *stream, struct api_watch *watch)
{
	struct api *api = stream->call->api;
	Api__WatchResponse *response;

	if (api->events.bytes > LIMIT_HTTP_QUEUE_BYTES)
		return false;
	response = response_of(api, watch->cursor.next_revision - 1, watch->id);
	response->fragment = api->events.is_fragment;
	response->n_events = api->events.count;
	response->events = api_kv_events(&api->events, &api->arena);
	watch->sent_ms = loop_now_ms(api->loop);
	watch->announced_revision = api->events.events[api->events.count - 1].item.mod_revision;
	return api_try_send(stream->call, &response->base);
}

static bool has_time(const struct api *api)
{
	return api->changes_left > 0 && clock_now_us() < api->watch_until_us;
}

static void start_turn(struct api *api)
{
	api->changes_left = CHANGES;
	api->watch_until_us = clock_now_us() + api->config.watch_turn_us;
}

/*
 * Send a watch's pending events while the client keeps up and time remains, and advance *link to
 * the next watch. Return false if the stream ended.
 */
static bool feed_watch(struct api_stream *stream, struct api_watch ***link)
{
	struct api_watch *watch = **link;
	struct api *api = stream->call->api;

	while (watch->cursor.next_revision <= api_revision(api)) {
		enum kv_error error;
		const char *denial;

		if (!api_may_send(stream->call) || !has_time(api)) {
			stream->is_behind = true;
			break;
		}
		watch->cursor.changes_max = api->changes_left;
		error = kv_watch_read(replica_kv(api->replica), &watch->cursor, &api->events);
		api->changes_left -= api->events.changes < api->changes_left ? api->events.changes
									     : api->changes_left;
		if (error != KV_OK)
			return cancel_compacted(stream, *link);
		if (api->events.count == 0 && api->changes_left > 0)
			break;
		/* The user may have lost the right to read since the watch was created. */
		denial = denial_of(stream, &watch->cursor.keys);
		if (denial != NULL)
			return cancel_with_reason(stream, *link, denial);
		if (api->events.count > 0 && !send_events(stream, watch))
			return cancel_too_large(stream, *link,
						api->events.events[0].item.mod_revision);
	}
	*link = &watch->next;
	return true;
}

/*
 * Answer a pending progress request if that is safe. A client resumes every watch of the stream
 * after the reported revision, so it must be neither ahead of nor behind what any watch was sent,
 * nor before the start of a watch. Return false if the stream ended.
 */
static bool answer_progress(struct api_stream *stream)
{
	struct api *api = stream->call->api;
	uint64_t revision;

	if (!stream->owes_progress || stream->is_behind)
		return true;
	revision = api_revision(api);
	for (const struct api_watch *watch = stream->watches; watch != NULL; watch = watch->next)
		if (revision < watch->start_revision)
			return true;
	stream->owes_progress = false;
	return api_send(stream->call, &response_of(api, revision, -1)->base);
}

static bool feed_watches(struct api_stream *stream)
{
	struct api_watch **link = &stream->watches;

	stream->is_behind = false;
	while (*link != NULL)
		if (!feed_watch(stream, &link))
			return false;
	return answer_progress(stream);
}

/* Send what is due, and end the stream if it has no watch left. Return false if it ended. */
static bool feed_stream(struct api_stream *stream)
{
	if (!feed_watches(stream))
		return false;
	if (stream->count > 0)
		return true;
	api_finish(stream->call);
	return false;
}

static struct kv_status status_of(const struct api *api)
{
	struct kv_status status;

	kv_status(replica_kv(api->replica), &status);
	return status;
}

/* Return whether the client's last known revision is in the older half of the retained history. */
static bool is_left_behind(const struct api_watch *watch, const struct kv_status *status)
{
	return watch->announced_revision <
	       status->compact_revision + (status->revision - status->compact_revision) / 2;
}

/*
 * Send progress notifications to watches that have been idle for long or that a compaction may soon
 * overtake. Otherwise a client could be unable to resume although it missed nothing. Return false
 * if the stream ended.
 */
static bool send_progress(struct api_stream *stream)
{
	struct api *api = stream->call->api;
	struct kv_status status = status_of(api);
	uint64_t now_ms = loop_now_ms(api->loop);

	for (struct api_watch *watch = stream->watches; watch != NULL; watch = watch->next) {
		if (!watch->wants_progress || stream->is_behind ||
		    status.revision < watch->start_revision ||
		    (now_ms - watch->sent_ms < PROGRESS_MS && !is_left_behind(watch, &status)))
			continue;
		watch->sent_ms = now_ms;
		watch->announced_revision = sent_revision(api, watch);
		if (!api_send(stream->call,
			      &response_of(api, sent_revision(api, watch), watch->id)->base))
			return false;
	}
	return true;
}

/* Schedule the timer: soon for lagging streams, periodically for progress, or never. */
static void set_timer(struct api *api)
{
	uint64_t now_ms = loop_now_ms(api->loop);
	uint64_t next_ms = api->streams == NULL ? UINT64_MAX : now_ms + PROGRESS_MS / 10;

	for (const struct api_stream *stream = api->streams; stream != NULL; stream = stream->next)
		if (stream->is_behind)
			next_ms = now_ms + LAG_MS;
	/* Frequent calls for other streams must not postpone the timer. */
	if (api->watch_wake_ms <= now_ms || next_ms < api->watch_wake_ms)
		api->watch_wake_ms = next_ms;
	loop_timer_set(api->timer, api->watch_wake_ms);
}

/* Feed the streams that are up to date. Lagging ones wait for on_time, so they delay no others. */
static void feed_all(void *arg)
{
	struct api *api = arg;
	struct api_stream *next;
	uint64_t compacted = status_of(api).compact_revision;
	bool has_compacted = compacted != api->compact_revision, is_any_lagging = false;

	api->compact_revision = compacted;
	start_turn(api);
	for (struct api_stream *stream = api->streams; stream != NULL; stream = next) {
		next = stream->next;
		if (!stream->is_behind && feed_stream(stream) &&
		    (!has_compacted || send_progress(stream)))
			is_any_lagging |= stream->is_behind;
	}
	if (is_any_lagging)
		set_timer(api);
}

static void on_time(void *arg)
{
	struct api *api = arg;
	struct api_stream *next;

	start_turn(api);
	for (struct api_stream *stream = api->streams; stream != NULL; stream = next) {
		next = stream->next;
		if (!stream->is_behind || feed_stream(stream))
			(void)send_progress(stream); /* an ended stream is already freed */
	}
	set_timer(api);
}

/* --- Handling requests. */

static struct api_watch **find_watch(struct api_stream *stream, int64_t id)
{
	struct api_watch **link = &stream->watches;

	while (*link != NULL && (*link)->id != id)
		link = &(*link)->next;
	return link;
}

static int64_t choose_id(struct api_stream *stream)
{
	while (stream->next_id <= stream->highest_id &&
	       *find_watch(stream, stream->next_id) != NULL)
		stream->next_id++;
	return stream->next_id++;
}

/* Return the reason for refusing a watch, using etcd's text where it has one, or NULL. */
static const char *refuse_watch(struct api_stream *stream, const Api__WatchCreateRequest *request)
{
	struct kv_keys keys = api_kv_keys(request->key, request->range_end);
	const char *denial = denial_of(stream, &keys);

	if (stream->count == LIMIT_API_LIST)
		return "holdfast: too many watches in a stream";
	if (denial != NULL)
		return denial;
	if (request->start_revision < 0)
		return kv_error_text(KV_ERR_COMPACTED);
	if (keys.key.len > LIMIT_KV_KEY_BYTES || keys.end.len > LIMIT_KV_KEY_BYTES)
		return kv_error_text(KV_ERR_REQUEST_TOO_LARGE);
	if (keys.end.len > 0 && !span_equal(keys.end, span_of("", 1)) &&
	    span_compare(keys.end, keys.key) <= 0)
		return "mvcc: watcher range is empty";
	if (request->watch_id != 0 && *find_watch(stream, request->watch_id) != NULL)
		return "mvcc: duplicate watch ID provided on the WatchStream";
	return NULL;
}

static struct api_watch *new_watch(struct api_stream *stream,
				   const Api__WatchCreateRequest *request)
{
	struct api *api = stream->call->api;
	struct kv_keys keys = api_kv_keys(request->key, request->range_end);
	struct api_watch *watch;

	if (keys.key.len == 0)
		keys.key = span_of("", 1); /* the smallest possible key */
	watch = mem_zalloc(1, sizeof(*watch) + keys.key.len + keys.end.len);
	memcpy(watch->keys, keys.key.data, keys.key.len);
	if (keys.end.len > 0)
		memcpy(watch->keys + keys.key.len, keys.end.data, keys.end.len);
	watch->id = request->watch_id != 0 ? request->watch_id : choose_id(stream);
	watch->start_revision = (uint64_t)request->start_revision;
	watch->wants_progress = request->progress_notify;
	watch->sent_ms = loop_now_ms(api->loop);
	watch->cursor = (struct kv_watch){
		.keys = { .key = span_of(watch->keys, keys.key.len),
			  .end = span_of(watch->keys + keys.key.len, keys.end.len) },
		.next_revision =
			watch->start_revision > 0 ? watch->start_revision : api_revision(api) + 1,
		.wants_prev = request->prev_kv,
		.may_fragment = request->fragment,
		.bytes_max = MESSAGE_BYTES,
	};
	watch->announced_revision = watch->cursor.next_revision - 1;
	for (size_t i = 0; i < request->n_filters; i++) {
		if (request->filters[i] == API__WATCH_CREATE_REQUEST__FILTER_TYPE__NOPUT)
			watch->cursor.no_puts = true;
		else
			watch->cursor.no_deletes = true;
	}
	return watch;
}

static bool create(struct api_stream *stream, const Api__WatchCreateRequest *request)
{
	struct api *api = stream->call->api;
	const char *reason = refuse_watch(stream, request);
	Api__WatchResponse *response = response_of(api, api_revision(api), -1);

	response->created = true;
	if (reason != NULL) {
		response->canceled = true;
		response->cancel_reason = arena_copy(&api->arena, span_str(reason));
	} else {
		struct api_watch *watch = new_watch(stream, request);

		*stream->end = watch;
		stream->end = &watch->next;
		if (watch->id > stream->highest_id)
			stream->highest_id = watch->id;
		stream->count++;
		api->watch_count++;
		response->watch_id = watch->id;
	}
	return api_send(stream->call, &response->base);
}

/* Cancel a watch. An unknown ID gets no response. Return false if the stream ended. */
static bool cancel(struct api_stream *stream, int64_t id)
{
	struct api *api = stream->call->api;
	struct api_watch **link = find_watch(stream, id);
	Api__WatchResponse *response;

	if (*link == NULL)
		return true;
	response = response_of(api, api_revision(api), id);
	response->canceled = true;
	remove_watch(stream, link);
	return api_send(stream->call, &response->base);
}

static bool execute(struct api_stream *stream, const Api__WatchRequest *request)
{
	switch (request->request_union_case) {
	case API__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST:
		return create(stream, request->create_request);
	case API__WATCH_REQUEST__REQUEST_UNION_CANCEL_REQUEST:
		return cancel(stream, request->cancel_request->watch_id);
	case API__WATCH_REQUEST__REQUEST_UNION_PROGRESS_REQUEST:
		stream->owes_progress = true;
		return feed_watches(stream);
	case API__WATCH_REQUEST__REQUEST_UNION__NOT_SET:
	case _API__WATCH_REQUEST__REQUEST_UNION__CASE_IS_INT_SIZE:
		break;
	}
	return true;
}

static struct api_stream *open_stream(struct api_call *call)
{
	struct api *api = call->api;
	struct api_stream *stream = mem_zalloc(1, sizeof(*stream));

	stream->call = call;
	stream->end = &stream->watches;
	stream->highest_id = -1;
	LIST_PUSH(&api->streams, stream);
	call->stream = stream;
	call->on_end = end_stream;
	return stream;
}

/* Execute the body's requests. Malformed input after valid ones is ignored. */
static void begin(struct api_call *call)
{
	struct api *api = call->api;
	struct api_stream *stream;
	ProtobufCMessage *next;
	uint32_t count = 0;
	struct err err;
	int error = api_receive(call, &next, &err);

	if (error < 0 && error != -ENODATA) {
		api_fail(call, API_UNKNOWN, err.text);
		return;
	}
	if (!api_slot_acquire(call, API_SLOT_STREAM))
		return;
	/* Streams that start together share one time slice, and continue as lagging streams. */
	if (clock_now_us() >= api->watch_until_us + api->config.watch_turn_us)
		start_turn(api);
	api_start_stream(call);
	stream = open_stream(call);
	for (; error == 0; error = api_receive(call, &next, NULL)) {
		if (count++ == LIMIT_API_LIST) {
			api_fail(call, API_INVALID_ARGUMENT,
				 "holdfast: too many watches in one request");
			return;
		}
		if (!execute(stream, (const Api__WatchRequest *)next))
			return;
	}
	if (feed_stream(stream))
		set_timer(api);
}

/*
 * A watch starts with a linearizable read. A member that is behind, as after every start, would
 * otherwise report old changes as new and use stale permissions.
 */
void api_watch(struct api_call *call, const ProtobufCMessage *message)
{
	(void)message;
	api_read_then(call, begin);
}

void api_watch_open(struct api *api)
{
	if (api->config.watch_turn_us == 0)
		api->config.watch_turn_us = TURN_US;
	api->timer = loop_timer_new(api->loop, on_time, api);
	replica_on_applied(api->replica, feed_all, api);
	replica_on_replaced(api->replica, feed_all, api);
}

void api_watch_close(struct api *api)
{
	assert(api->streams == NULL);
	loop_timer_free(api->timer);
}
