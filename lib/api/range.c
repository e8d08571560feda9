/*
 * The range route. A linearizable range first waits until this member has applied all acknowledged
 * writes; a serializable range is read immediately.
 *
 * A small range is answered in one step. A larger one is read one piece per loop iteration, at the
 * revision of the first piece, so that it does not block other requests. A range that is not sorted
 * by key produces its first piece only after all keys have been read and sorted.
 *
 * A response of up to UNCHUNKED_BYTES_MAX is sent only when it is complete. If a compaction
 * overtakes a read of the current revision, the read restarts. Compactions may outpace an
 * incremental read, so the third and last attempt starts with a piece of LAST_TRY_BYTES.
 *
 * A larger response is streamed at the client's pace and is never held in memory as a whole. When a
 * compaction approaches, reading runs ahead as far as the stream's queue allows. Once streaming has
 * started, an error can only be reported by closing the connection.
 */
#include "api/range.h"

#include "api/auth.h"
#include "api/kv.h"
#include "base/assert.h"
#include "base/mem.h"
#include "core/kv/kv.h"
#include "net/limit.h"

#include "base/banned.h"

enum {
	FIRST_BYTES = 64 << 10, /* small, because many ranges may start in one iteration */
	PIECE_BYTES = 256 << 10, /* takes less than a millisecond */
	UNCHUNKED_BYTES_MAX = 4 << 20,
	LAST_TRY_BYTES = 16 << 20,
	RESTARTS_MAX = 2,
	SORTED_BYTES = 64 << 20, /* memory limit for sorting by another field than the key */
	CHECK_MS = 100, /* interval for checking whether a compaction is near */
	NEAR_REVISIONS = 1000 /* a revision this recent is assumed safe from compaction */
};

struct api_range_cursor {
	struct api_range_cursor *older, *newer;
	struct api_range_cursors *list; /* the list that contains this cursor */
	struct api_call *call;
	uint64_t revision; /* the revision being read */
	struct kv_cursor keys;
	struct buf body; /* not sent yet */
	bool has_items;
};

static void add_to_list(struct api_range_cursor *r, struct api_range_cursors *list)
{
	r->list = list;
	r->newer = NULL;
	r->older = list->newest;
	*(r->older == NULL ? &list->oldest : &r->older->newer) = r;
	list->newest = r;
}

static void remove_from_list(struct api_range_cursor *r)
{
	*(r->older == NULL ? &r->list->oldest : &r->older->newer) = r->newer;
	*(r->newer == NULL ? &r->list->newest : &r->newer->older) = r->older;
}

static void end_cursor(struct api_call *call)
{
	struct api_range_cursor *r = call->cursor;

	remove_from_list(r);
	kv_cursor_release(&r->keys);
	buf_release(&r->body);
	mem_free(r);
}

/* --- Writing the response incrementally */

static void write_items(struct api_range_cursor *r, const struct kv_reply *reply)
{
	struct arena *arena = &r->call->api->arena;

	for (size_t i = 0; i < reply->item_count; i++) {
		arena_reset(arena);
		r->call->request->transport->encode_range_item(
			&r->body, api_kv_item(&reply->items[i], arena), !r->has_items);
		r->has_items = true;
	}
}

static void write_start(struct api_range_cursor *r, const struct kv_reply *reply)
{
	r->call->request->transport->encode_range_begin(&r->body,
							api_header(r->call->api, reply->revision));
	write_items(r, reply);
}

static void write_end(struct api_range_cursor *r, const struct kv_result *result)
{
	struct api_range_end end = { r->has_items, result->has_more, result->count };

	r->call->request->transport->encode_range_end(&r->body, &end);
}

/* --- Reading. */

/* Write the first piece from api->reply, and queue a cursor for the rest. */
static void resume_later(struct api_call *call, const struct kv_cursor *keys)
{
	struct api_range_cursor *r = mem_zalloc(1, sizeof(*r));
	struct api *api = call->api;

	r->call = call;
	r->keys = *keys;
	buf_init(&r->body, LIMIT_HTTP_REPLY_BYTES);
	r->revision = call->range.revision > 0 ? call->range.revision : api->reply.revision;
	write_start(r, &api->reply);
	add_to_list(r, &api->cursors);
	call->cursor = r;
	call->on_end = end_cursor;
}

/* Read about wanted bytes. Respond if that completes the range; otherwise continue later. */
static void begin(struct api_call *call, size_t wanted)
{
	struct api *api = call->api;
	struct kv_cursor keys = kv_cursor_of(&call->range);
	enum kv_error error = api_check_read(call, &call->range.keys);

	if (error == KV_OK)
		error = kv_cursor_read(replica_kv(api->replica), &keys, wanted, &api->reply);
	if (error == KV_OK && !keys.is_done) {
		resume_later(call, &keys);
		return;
	}
	kv_cursor_release(&keys);
	if (error != KV_OK)
		api_fail_kv(call, error);
	else
		api_answer(call,
			   api_kv_range_response(&api->reply, api_header(api, api->reply.revision),
						 &api->arena));
}

static void restart(struct api_call *call)
{
	end_cursor(call);
	call->on_end = NULL;
	if (++call->restart_count > RESTARTS_MAX)
		api_fail_kv(call, KV_ERR_WORK_LIMIT);
	else
		begin(call, call->restart_count == RESTARTS_MAX ? LAST_TRY_BYTES : FIRST_BYTES);
}

/* Return whether a compaction may soon remove the revision being read. */
static bool is_near_compaction(const struct api_range_cursor *r)
{
	struct kv_status status;

	kv_status(replica_kv(r->call->api->replica), &status);
	return status.revision - r->revision > NEAR_REVISIONS &&
	       r->revision <
		       status.compact_revision + (status.revision - status.compact_revision) / 4;
}

static bool may_resume(const struct api_range_cursor *r)
{
	size_t queued = api_queued_bytes(r->call);

	return queued == 0 || (queued < LIMIT_HTTP_QUEUE_BYTES / 2 && is_near_compaction(r));
}

static void move(struct api_range_cursor *r, struct api_range_cursors *list)
{
	remove_from_list(r);
	add_to_list(r, list);
	loop_timer_set(r->call->api->resume_timer, loop_now_ms(r->call->api->loop));
}

static void on_drained(struct api_request *request)
{
	struct api_call *call = request->user;

	if (call->cursor->list != &call->api->cursors)
		move(call->cursor, &call->api->cursors);
}

/* Send the buffered data, and end the call if the range is complete. */
static void send(struct api_range_cursor *r)
{
	struct api_call *call = r->call;

	call->request->on_drained = on_drained;
	if (!call->is_streaming)
		call->request->transport->start_pieces(call->request, 0);
	call->is_streaming = true;
	if (call->request->transport->send_piece(call->request, buf_span(&r->body)) < 0) {
		api_drop(call);
		return;
	}
	buf_reset(&r->body);
	if (r->keys.is_done)
		api_finish(call);
	else if (!may_resume(r))
		move(r, &call->api->blocked_cursors);
}

static void stop(struct api_range_cursor *r, enum kv_error error)
{
	struct api_call *call = r->call;

	if (call->is_streaming) { /* part of the response is sent, so no error can follow */
		api_drop(call);
	} else if (error == KV_ERR_COMPACTED && call->range.revision == 0) {
		restart(call);
	} else {
		api_fail_kv(call, error);
	}
}

static void resume(struct api_range_cursor *r)
{
	struct api_call *call = r->call;
	struct kv_reply *reply = &call->api->reply;
	enum kv_error error =
		kv_cursor_read(replica_kv(call->api->replica), &r->keys, PIECE_BYTES, reply);

	if (error == KV_OK && r->keys.sorted_bytes > SORTED_BYTES)
		error = KV_ERR_WORK_LIMIT;
	if (error != KV_OK) {
		stop(r, error);
		return;
	}
	call->request->transport->keep(call->request, r->keys.sorted_bytes);
	write_items(r, reply);
	if (r->keys.is_done)
		write_end(r, &reply->results[0]);
	if (r->body.size > (call->is_streaming ? 0 : UNCHUNKED_BYTES_MAX)) /* may be empty */
		send(r);
	else if (r->keys.is_done)
		api_answer_written(call, &r->body);
}

/*
 * Alternate between the oldest and the newest cursor. This keeps few responses partly buffered, and
 * keeps a smaller range from waiting for a huge one.
 */
static void before_sleep(void *arg)
{
	struct api *api = arg;

	api->is_newest_next = !api->is_newest_next;
	if (api->cursors.oldest != NULL)
		resume(api->is_newest_next ? api->cursors.oldest : api->cursors.newest);
	if (api->cursors.oldest != NULL)
		loop_timer_set(api->resume_timer, loop_now_ms(api->loop));
}

/* Wake the loop for the next piece, and periodically check whether blocked cursors can resume. */
static void on_resume(void *arg)
{
	struct api *api = arg;
	uint64_t now_ms = loop_now_ms(api->loop);
	struct api_range_cursor *next;

	if (api->blocked_cursors.oldest == NULL)
		return;
	if (api->cursors.oldest == NULL)
		loop_timer_set(api->resume_timer, now_ms + CHECK_MS);
	if (now_ms < api->blocked_check_ms)
		return;
	api->blocked_check_ms = now_ms + CHECK_MS;
	for (struct api_range_cursor *r = api->blocked_cursors.oldest; r != NULL; r = next) {
		next = r->newer;
		if (may_resume(r))
			move(r, &api->cursors);
	}
}

static void begin_first(struct api_call *call)
{
	begin(call, FIRST_BYTES);
}

void api_range(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__RangeRequest *range = (const Api__RangeRequest *)message;
	struct kv_program *program;
	enum kv_error error;

	program = &api_entry(call, KV_ENTRY_NOOP)->program;
	call->range = api_kv_range(range);
	kv_program_add_op(program, (struct kv_op){ .type = KV_OP_RANGE, .range = call->range });
	error = kv_program_check(program);
	if (error != KV_OK) {
		api_fail_kv(call, error);
		return;
	}
	call->range.keys = api_keep_keys(call, &call->range.keys);
	if (range->serializable)
		begin_first(call);
	else
		api_read_then(call, begin_first);
}

void api_range_open(struct api *api)
{
	api->resume_timer = loop_timer_new(api->loop, on_resume, api);
	loop_before_sleep(api->loop, before_sleep, api);
}

void api_range_close(struct api *api)
{
	assert(api->cursors.oldest == NULL);
	assert(api->blocked_cursors.oldest == NULL);
	loop_remove_hook(api->loop, before_sleep, api);
	loop_timer_free(api->resume_timer);
}
