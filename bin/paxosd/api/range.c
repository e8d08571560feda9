/*
 * Serves the API method that reads a range of keys.
 *
 * A linearizable request first waits until this member has applied all acknowledged writes. A
 * serializable request, which may return stale data, is served immediately.
 *
 * A small range is answered in one step. A larger range is read one piece per iteration of the
 * event loop, so that it does not block other requests. Meanwhile, a pin (core/kv/pin.h) keeps the
 * range readable at its revision. If the client wants an order other than by key, the first piece
 * can be sent only after all keys have been read and sorted.
 *
 * If the transport needs the size of the response in advance, as gRPC does, the range is read
 * twice: once to measure it, without touching the values, and once to send it. For other
 * transports, up to BUFFERED_BYTES_MAX are buffered, so that most responses are sent whole.
 *
 * A response that is sent in pieces proceeds at the client's pace, and is never held in memory as a
 * whole. Once it has started, an error can be reported only by aborting the response.
 */
#include "bin/paxosd/api/range.h"

#include "base/assert.h"
#include "base/mem.h"
#include "core/kv/kv.h"
#include "core/kv/pin.h"
#include "net/limit.h"
#include "bin/paxosd/api/auth.h"
#include "bin/paxosd/api/kv.h"
#include "bin/paxosd/api/loss.h"

#include "base/banned.h"

enum {
	FIRST_BYTES = 64 << 10, /* small, because many ranges may start in one iteration */
	PIECE_BYTES = 256 << 10, /* takes less than a millisecond */
	MEASURED_PIECES_MAX = 16, /* per iteration, if they consist mostly of values */
	BUFFERED_BYTES_MAX = 4 << 20,
	SORTED_BYTES = 64 << 20, /* memory limit for sorting by another field than the key */
	CHECK_MS = 1000, /* interval for checking whether a snapshot has replaced the store */
	ORPHANED_CHECKS_MAX = 30 /* checks for which a response may hold on to a replaced store */
};

enum stage {
	STAGE_BUFFERING, /* the size is not needed, and nothing has been sent */
	STAGE_STREAMING, /* the size is not needed, and the response has started */
	STAGE_MEASURING,
	STAGE_SENDING /* the measured items */
};

struct api_range_cursor {
	struct fifo_link link; /* in api->cursors or api->blocked_cursors */
	bool is_blocked;
	struct api_call *call;
	enum stage stage;
	struct kv_pin *pin;
	struct kv_cursor keys;
	struct buf buffered; /* the start of the response, until it is sent */
	uint64_t measured_bytes, measured_count; /* of the items */
	uint64_t encoded_count;
	struct api_range_end end;
	uint32_t orphaned_checks;
};

static void set_blocked(struct api_range_cursor *cursor, bool is_blocked)
{
	struct api *api = cursor->call->api;

	cursor->is_blocked = is_blocked;
	fifo_push(is_blocked ? &api->blocked_cursors : &api->cursors, &cursor->link);
}

static void keep_loop_awake(struct api *api)
{
	loop_timer_set(api->resume_timer, loop_now_ms(api->loop));
}

static void free_store(void *kv)
{
	kv_free(kv);
}

static void do_nothing(void *arg)
{
	(void)arg;
}

/*
 * Free the cursor of a call that has ended. If a snapshot has replaced the cursor's store, and no
 * other cursor reads that store, free the store as well.
 */
static void end_cursor(struct api_call *call)
{
	struct api_range_cursor *cursor = call->cursor;
	struct kv *replaced_store = kv_pin_free(cursor->pin);

	if (replaced_store != NULL) /* freeing a large store would stall the loop */
		loop_background(call->api->loop, free_store, do_nothing, replaced_store);
	fifo_remove(&cursor->link);
	kv_cursor_release(&cursor->keys);
	buf_release(&cursor->buffered);
	mem_free(cursor);
}

static void fail(struct api_range_cursor *cursor, enum kv_error error)
{
	if (cursor->call->is_streaming)
		api_drop(cursor->call);
	else
		api_fail_kv(cursor->call, error);
}

/* --- Encoding */

static const struct api_transport *transport_of(const struct api_range_cursor *cursor)
{
	return cursor->call->request->transport;
}

/* Add the reply's items to the measured size, and return the size of their values. */
static size_t measure_items(struct api_range_cursor *cursor, const struct kv_reply *reply)
{
	size_t value_bytes = 0;
	Api__KeyValue item;

	for (size_t i = 0; i < reply->item_count; i++) {
		api_kv_fill_item(&item, &reply->items[i]);
		cursor->measured_bytes += transport_of(cursor)->range_item_bytes(&item);
		value_bytes += item.value.len;
	}
	cursor->measured_count += reply->item_count;
	return value_bytes;
}

static void encode_items(struct api_range_cursor *cursor, const struct kv_reply *reply,
			 struct buf *out)
{
	Api__KeyValue item;

	for (size_t i = 0; i < reply->item_count; i++) {
		api_kv_fill_item(&item, &reply->items[i]);
		transport_of(cursor)->encode_range_item(out, &item, cursor->encoded_count++ == 0);
	}
}

static void record_end_fields(struct api_range_cursor *cursor, uint64_t item_count)
{
	const struct kv_result *result = &cursor->call->api->reply.results[0];

	cursor->end = (struct api_range_end){ item_count > 0, result->has_more, result->count };
}

/* --- Sending */

static void on_drained(struct api_request *request)
{
	struct api_call *call = request->user;

	if (!call->cursor->is_blocked)
		return;
	set_blocked(call->cursor, false);
	keep_loop_awake(call->api);
}

/* Start the response with the buffered bytes. Return false if that has ended the call. */
static bool start_pieces(struct api_range_cursor *cursor, uint64_t total_bytes)
{
	struct api_call *call = cursor->call;

	call->is_streaming = true;
	call->request->on_drained = on_drained;
	transport_of(cursor)->start_pieces(call->request, total_bytes);
	if (transport_of(cursor)->send_piece(call->request, buf_span(&cursor->buffered)) < 0) {
		api_drop(call);
		return false;
	}
	buf_release(&cursor->buffered);
	return true;
}

static void wait_for_client(struct api_range_cursor *cursor)
{
	if (api_queued_bytes(cursor->call) > 0)
		set_blocked(cursor, true);
}

/* Send api->range_piece, which may be empty, and end the call if it is the last piece. */
static void send_piece(struct api_range_cursor *cursor, bool is_last)
{
	struct api_call *call = cursor->call;
	struct buf *piece = &call->api->range_piece;

	if (is_last)
		transport_of(cursor)->encode_range_end(piece, &cursor->end);
	if (piece->size > 0 && transport_of(cursor)->send_piece(call->request, buf_span(piece)) < 0)
		api_drop(call);
	else if (is_last)
		api_finish(call);
	else
		wait_for_client(cursor);
}

/* Send the items in api->reply, which have not been measured. */
static void stream_items(struct api_range_cursor *cursor)
{
	struct api *api = cursor->call->api;

	buf_reset(&api->range_piece);
	encode_items(cursor, &api->reply, &api->range_piece);
	record_end_fields(cursor, cursor->encoded_count);
	send_piece(cursor, cursor->keys.is_done);
}

/*
 * Send the items in api->reply, during the second pass over a range whose size the first pass has
 * measured. The response ends as soon as all measured_count items are sent; the rest of the range
 * need not be scanned, because the first pass has counted its keys.
 */
static void send_measured_items(struct api_range_cursor *cursor)
{
	struct api *api = cursor->call->api;
	const Api__RangeResponse *part =
		(Api__RangeResponse *)api_kv_response(&api->reply, NULL, &api->arena);
	int error = 0;

	if (part->n_kvs > 0)
		error = transport_of(cursor)->send_range_items(cursor->call->request, part->kvs,
							       part->n_kvs);
	cursor->encoded_count += part->n_kvs;
	assert(cursor->encoded_count == cursor->measured_count || !cursor->keys.is_done);
	arena_reset(&api->arena);
	buf_reset(&api->range_piece); /* send_piece adds only the closing fields, if any */
	if (error < 0)
		api_drop(cursor->call);
	else
		send_piece(cursor, /* is_last */ cursor->encoded_count == cursor->measured_count);
}

/* Buffer the items in api->reply. Respond if they are the last, or if the buffer is full. */
static void buffer_items(struct api_range_cursor *cursor)
{
	encode_items(cursor, &cursor->call->api->reply, &cursor->buffered);
	if (cursor->keys.is_done) {
		record_end_fields(cursor, cursor->encoded_count);
		transport_of(cursor)->encode_range_end(&cursor->buffered, &cursor->end);
		api_answer_written(cursor->call, &cursor->buffered);
	} else if (cursor->buffered.size > BUFFERED_BYTES_MAX && start_pieces(cursor, 0)) {
		cursor->stage = STAGE_STREAMING;
		wait_for_client(cursor);
	}
}

/*
 * Finish the first pass: compute the size of the whole response, start the response with that size,
 * and rewind the cursor for the second pass, which sends the items. The response consists of the
 * header in cursor->buffered, the measured items, and the trailer.
 */
static void end_measuring(struct api_range_cursor *cursor)
{
	struct buf *trailer = &cursor->call->api->range_piece;
	uint64_t total_bytes;

	record_end_fields(cursor, cursor->measured_count);
	buf_reset(trailer);
	transport_of(cursor)->encode_range_end(trailer, &cursor->end);
	total_bytes = cursor->buffered.size + cursor->measured_bytes + trailer->size;
	if (total_bytes > API_PIECES_BYTES_MAX) {
		api_fail_too_large(cursor->call);
	} else if (cursor->measured_count == 0) {
		/* Without items, the header and the trailer are the whole response. */
		buf_add(&cursor->buffered, buf_span(trailer));
		api_answer_written(cursor->call, &cursor->buffered);
	} else if (start_pieces(cursor, total_bytes)) {
		kv_cursor_release(&cursor->keys);
		cursor->keys = kv_cursor_of(&cursor->call->range);
		cursor->stage = STAGE_SENDING;
	}
}

/* --- Reading */

/* Read the next piece into api->reply. Return false if an error has ended the call. */
static bool read_piece(struct api_range_cursor *cursor)
{
	enum kv_error error =
		kv_pin_read(cursor->pin, &cursor->keys, PIECE_BYTES, &cursor->call->api->reply);

	if (error == KV_OK && cursor->keys.sorted_bytes > SORTED_BYTES)
		error = KV_ERR_WORK_LIMIT;
	if (error != KV_OK) {
		fail(cursor, error);
		return false;
	}
	transport_of(cursor)->keep(cursor->call->request, cursor->keys.sorted_bytes);
	return true;
}

/*
 * Add the items in api->reply to the measured size of the response. Measuring does not touch the
 * values, so while the pieces consist mostly of values, read and measure further pieces at once.
 */
static void measure(struct api_range_cursor *cursor)
{
	const size_t mostly_values_bytes = PIECE_BYTES - PIECE_BYTES / MEASURED_PIECES_MAX;
	const struct kv_reply *reply = &cursor->call->api->reply;
	size_t value_bytes = measure_items(cursor, reply);

	for (int i = 1; i < MEASURED_PIECES_MAX && !cursor->keys.is_done; i++) {
		if (value_bytes < mostly_values_bytes)
			break; /* this piece was not mostly values, so it took time */
		if (!read_piece(cursor))
			return;
		value_bytes = measure_items(cursor, reply);
	}
	if (cursor->keys.is_done)
		end_measuring(cursor);
}

/* Process the piece in api->reply. This may end the call. */
static void process_piece(struct api_range_cursor *cursor)
{
	switch (cursor->stage) {
	case STAGE_BUFFERING:
		buffer_items(cursor);
		break;
	case STAGE_MEASURING:
		measure(cursor);
		break;
	case STAGE_STREAMING:
		stream_items(cursor);
		break;
	case STAGE_SENDING:
		send_measured_items(cursor);
		break;
	}
}

/*
 * Read and process one piece of one range, in each iteration of the event loop. Alternate between
 * the oldest and the newest cursor. This keeps few responses partly buffered, and keeps a smaller
 * range from waiting for a huge one.
 */
static void before_sleep(void *arg)
{
	struct api *api = arg;
	struct api_range_cursor *cursor;

	api->is_oldest_turn = !api->is_oldest_turn;
	if (fifo_is_empty(&api->cursors))
		return;
	cursor = api->is_oldest_turn ? FIFO_FIRST(&api->cursors, struct api_range_cursor, link)
				     : FIFO_LAST(&api->cursors, struct api_range_cursor, link);
	if (read_piece(cursor))
		process_piece(cursor);
	if (!fifo_is_empty(&api->cursors))
		keep_loop_awake(api);
}

static bool has_cursors(const struct api *api)
{
	return !fifo_is_empty(&api->cursors) || !fifo_is_empty(&api->blocked_cursors);
}

/* Fail the reads that have held on to a replaced store for too many periodic checks. */
static void expire_orphaned(const struct fifo *cursors)
{
	struct fifo_link *next;

	for (struct fifo_link *link = fifo_first(cursors); link != NULL; link = next) {
		struct api_range_cursor *cursor = FIFO_ITEM(link, struct api_range_cursor, link);

		next = fifo_next(cursors, link);
		if (kv_pin_is_orphaned(cursor->pin) &&
		    ++cursor->orphaned_checks > ORPHANED_CHECKS_MAX)
			fail(cursor, KV_ERR_COMPACTED);
	}
}

/* Keep slow clients from holding a store that a snapshot has replaced. */
static void on_check(void *arg)
{
	struct api *api = arg;

	expire_orphaned(&api->cursors);
	expire_orphaned(&api->blocked_cursors);
	if (has_cursors(api))
		loop_timer_set(api->orphan_timer, loop_now_ms(api->loop) + CHECK_MS);
}

/*
 * Set up a range that needs more than one piece, and process its first piece, which is in
 * api->reply. The event loop reads the others.
 */
static void resume_later(struct api_call *call, const struct kv_cursor *keys)
{
	struct api_range_cursor *cursor = mem_zalloc(1, sizeof(*cursor));
	struct api *api = call->api;

	cursor->call = call;
	/* A transport that can measure items needs the size of the response in advance. */
	cursor->stage =
		transport_of(cursor)->range_item_bytes == NULL ? STAGE_BUFFERING : STAGE_MEASURING;
	/* A pin does not change the replicated state, so const can be cast away. */
	cursor->pin = kv_pin_new((struct kv *)(uintptr_t)replica_kv(api->replica), &call->range);
	cursor->keys = *keys;
	buf_init(&cursor->buffered, LIMIT_HTTP_REPLY_BYTES);
	transport_of(cursor)->encode_range_begin(
		&cursor->buffered, api_loss_header(api, api->reply.revision, call->range.keys.key));
	arena_reset(&api->arena);
	/* While cursors exist, check periodically whether a snapshot has replaced their store. */
	if (!has_cursors(api))
		loop_timer_set(api->orphan_timer, loop_now_ms(api->loop) + CHECK_MS);
	fifo_push(&api->cursors, &cursor->link);
	keep_loop_awake(api);
	call->cursor = cursor;
	call->on_end = end_cursor;
	process_piece(cursor);
}

/* Read the first piece. Respond if that completes the range; otherwise continue later. */
static void start_reading(struct api_call *call)
{
	struct api *api = call->api;
	struct kv_cursor keys = kv_cursor_of(&call->range);
	enum kv_error error = api_check_keys(call, KV_ACCESS_READ, &call->range.keys);

	if (error == KV_OK)
		error = kv_cursor_read(replica_kv(api->replica), &keys, FIRST_BYTES, &api->reply);
	if (error == KV_OK && !keys.is_done) {
		resume_later(call, &keys);
		return;
	}
	kv_cursor_release(&keys);
	if (error != KV_OK)
		api_fail_kv(call, error);
	else
		api_answer(call, api_kv_response(&api->reply,
						 api_loss_header(api, api->reply.revision,
								 call->range.keys.key),
						 &api->arena));
}

/* Validate a range request, and read it now (serializable) or once this member is up to date. */
void api_range(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__RangeRequest *range = (const Api__RangeRequest *)message;
	struct kv_program *program;
	enum kv_error error;

	/* Borrow the scratch entry's program only for validation; nothing is proposed. */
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
		start_reading(call);
	else
		api_read_then(call, start_reading);
}

void api_range_open(struct api *api)
{
	fifo_init(&api->cursors);
	fifo_init(&api->blocked_cursors);
	api->resume_timer = loop_timer_new(api->loop, do_nothing, NULL);
	api->orphan_timer = loop_timer_new(api->loop, on_check, api);
	buf_init(&api->range_piece, LIMIT_HTTP_REPLY_BYTES);
	loop_before_sleep(api->loop, before_sleep, api);
}

void api_range_close(struct api *api)
{
	assert(!has_cursors(api));
	loop_remove_hook(api->loop, before_sleep, api);
	loop_timer_free(api->resume_timer);
	loop_timer_free(api->orphan_timer);
	buf_release(&api->range_piece);
}
