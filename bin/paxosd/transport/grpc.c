/*
 * Carries the requests and responses of paxosd's API as protobuf messages over gRPC.
 *
 * Each call holds at most one incoming message that its handler has not read yet. If the handler
 * reads a message as soon as it arrives, the message is decoded directly from the connection's
 * buffer. Otherwise the message is copied, and the call accepts no more input until the handler has
 * read it.
 */
#include "bin/paxosd/transport/grpc.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "codec/protocol/protobuf.h"
#include "net/grpc/grpc_server.h"
#include "net/loop.h"

#include "base/banned.h"

enum {
	DEADLINE_SLACK_MS = 20 /* lets a handler report its own timeout first */
};

struct grpc_request {
	struct api_request request;
	struct grpc_call *call;
	struct api_grpc_method method;
	struct span input; /* the unread message, if has_input */
	char *held; /* storage for input, or NULL */
	bool has_input, is_input_ended, is_paused;
	bool is_started; /* the API has the request */
	bool is_waiting; /* receive has returned -EAGAIN, so on_input is due */
	bool *is_released; /* tells on_message that the request has ended; or NULL */
	struct loop_timer *deadline; /* NULL if the client has set none */
};

static_assert(offsetof(struct grpc_request, request) == 0, "the two are cast to each other");

static struct grpc_request *grpc_of(struct api_request *request)
{
	return (struct grpc_request *)request;
}

static struct grpc_call *call_of(const struct api_request *request)
{
	return ((const struct grpc_request *)request)->call;
}

static void release(struct grpc_request *r)
{
	if (r->is_released != NULL)
		*r->is_released = true;
	loop_timer_free(r->deadline);
	mem_free(r->held);
	mem_free(r);
}

static void end_with(struct grpc_request *r, enum api_code code, const char *text)
{
	grpc_finish(r->call, code, text);
	release(r);
}

/* --- The client */

static const struct address *address(const struct api_request *request)
{
	return grpc_peer_address(call_of(request));
}

static bool own_address(const struct api_request *request, struct address *out)
{
	return grpc_own_address(call_of(request), out);
}

static const struct tls_session *tls(const struct api_request *request)
{
	return grpc_tls(call_of(request));
}

static bool is_local(const struct api_request *request)
{
	return grpc_is_local_peer(call_of(request));
}

static void set_anonymous(struct api_request *request, bool is_anonymous)
{
	grpc_set_anonymous(call_of(request), is_anonymous);
	if (request->user_key != 0)
		grpc_set_user(call_of(request), request->user_key);
}

/* --- Input */

/*
 * The token lives as long as the call, and on_message keeps an unread message. Pausing keeps
 * further messages from being decompressed before the API asks for them.
 */
static void hold(struct api_request *request)
{
	grpc_of(request)->is_paused = true;
	grpc_pause_input(call_of(request));
}

static int decode(struct span bytes, const ProtobufCMessageDescriptor *type, struct arena *arena,
		  ProtobufCMessage **message_out, struct err *err)
{
	int error = protobuf_read(type, bytes, arena, message_out, err);

	if (error == -EDOM && type == &api__range_request__descriptor)
		return err_set(err, error, "etcdserver: invalid sort option");
	if (error == -EBADMSG)
		return err_wrap(err, error, "grpc: error unmarshalling request");
	return error;
}

/*
 * Decode the call's unread message, if it has one, and let the client send more. Return -EAGAIN if
 * no message has arrived yet, or -ENODATA if the input has ended.
 */
static int receive(struct api_request *request, const ProtobufCMessageDescriptor *type,
		   struct arena *arena, ProtobufCMessage **message_out, struct err *err)
{
	struct grpc_request *r = grpc_of(request);
	int error;

	if (r->is_paused) {
		grpc_hold_input(r->call, 0); /* no bytes are held any longer */
		grpc_resume_input(r->call);
	}
	r->is_paused = false;
	/* After -EAGAIN, the handler must be notified when input arrives. */
	r->is_waiting = !r->has_input && !r->is_input_ended;
	if (!r->has_input)
		return r->is_input_ended ? -ENODATA : -EAGAIN;
	error = decode(r->input, type, arena, message_out, err);
	request->message_bytes = r->input.len;
	r->has_input = false;
	mem_free(r->held);
	r->held = NULL;
	return error;
}

/* The message is still in the connection's buffer, from which on_message will copy it. */
static void unread(struct api_request *request)
{
	assert(grpc_of(request)->is_released != NULL);
	grpc_of(request)->has_input = true;
}

/* --- Output */

static void start_stream(struct api_request *request)
{
	(void)request; /* the response headers go out with the first message */
}

static int send_message(struct api_request *request, const ProtobufCMessage *message)
{
	uint8_t *room =
		grpc_send_room(call_of(request), protobuf_c_message_get_packed_size(message));

	if (room == NULL)
		return -EMSGSIZE;
	(void)protobuf_c_message_pack(message, room); /* returns the size again */
	return 0;
}

static int send_protobuf(struct api_request *request, struct span head, struct span tail)
{
	char *room = grpc_send_room(call_of(request), head.len + tail.len);

	if (room == NULL)
		return -EMSGSIZE;
	if (head.len > 0)
		memcpy(room, head.data, head.len);
	memcpy(room + head.len, tail.data, tail.len);
	return 0;
}

static void finish(struct api_request *request)
{
	end_with(grpc_of(request), API_OK, "");
}

static int answer(struct api_request *request, const ProtobufCMessage *message)
{
	int error = send_message(request, message);

	if (error == 0)
		finish(request);
	return error;
}

static void fail(struct api_request *request, const struct api_error *error)
{
	end_with(grpc_of(request), error->code, error->text);
}

static void drop(struct api_request *request)
{
	grpc_reset(call_of(request));
	release(grpc_of(request));
}

static size_t queued_bytes(const struct api_request *request)
{
	return grpc_queued_bytes(call_of(request));
}

static void keep(struct api_request *request, uint64_t bytes)
{
	grpc_keep(call_of(request), bytes);
}

/* --- A range response in pieces. Concatenated encodings of a type decode as one message. */

static void encode_range_begin(struct buf *out, const Api__ResponseHeader *header)
{
	Api__RangeResponse part = API__RANGE_RESPONSE__INIT;

	part.header = (Api__ResponseHeader *)(uintptr_t)header;
	protobuf_write(out, &part.base);
}

/* Return the size of a varint. */
static size_t varint_bytes(size_t number)
{
	size_t size = 1;

	for (; number >= 0x80; number >>= 7)
		size++;
	return size;
}

static size_t range_item_bytes(const Api__KeyValue *item)
{
	size_t size = protobuf_c_message_get_packed_size(&item->base);

	return 1 + varint_bytes(size) + size; /* the tag, the length and the item */
}

static void encode_range_end(struct buf *out, const struct api_range_end *end)
{
	Api__RangeResponse part = API__RANGE_RESPONSE__INIT;

	part.more = end->has_more;
	part.count = (int64_t)end->count;
	protobuf_write(out, &part.base);
}

static void encode_lease(struct buf *out, const Api__LeaseStatus *item, bool is_first)
{
	Api__LeaseLeasesResponse part = API__LEASE_LEASES_RESPONSE__INIT;
	Api__LeaseStatus *only = (Api__LeaseStatus *)(uintptr_t)item;

	(void)is_first;
	part.n_leases = 1;
	part.leases = &only;
	protobuf_write(out, &part.base);
}

static void answer_encoded(struct api_request *request, struct buf *body)
{
	if (grpc_send(call_of(request), buf_span(body)) < 0)
		drop(request);
	else
		finish(request);
}

static void start_pieces(struct api_request *request, uint64_t total_bytes)
{
	int error = grpc_send_begin(call_of(request), total_bytes);

	assert(error == 0); /* total_bytes is at most API_PIECES_BYTES_MAX */
}

static int send_piece(struct api_request *request, struct span piece)
{
	return grpc_send_piece(call_of(request), piece);
}

/* The values go straight from the store to the call's queue. */
static int send_range_items(struct api_request *request, Api__KeyValue **items, size_t count)
{
	Api__RangeResponse part = API__RANGE_RESPONSE__INIT;
	uint8_t *room;

	part.n_kvs = count;
	part.kvs = items;
	room = grpc_send_piece_room(call_of(request),
				    protobuf_c_message_get_packed_size(&part.base));
	if (room == NULL)
		return -EMSGSIZE;
	(void)protobuf_c_message_pack(&part.base, room); /* returns the size again */
	return 0;
}

static const struct api_transport transport = {
	.malformed_code = API_INTERNAL,
	.address = address,
	.own_address = own_address,
	.tls = tls,
	.is_local = is_local,
	.set_anonymous = set_anonymous,
	.hold = hold,
	.receive = receive,
	.unread = unread,
	.answer = answer,
	.fail = fail,
	.start_stream = start_stream,
	.send = send_message,
	.send_protobuf = send_protobuf,
	.finish = finish,
	.drop = drop,
	.queued_bytes = queued_bytes,
	.keep = keep,
	.encode_range_begin = encode_range_begin,
	.encode_range_end = encode_range_end,
	.range_item_bytes = range_item_bytes,
	.encode_lease = encode_lease,
	.answer_encoded = answer_encoded,
	.start_pieces = start_pieces,
	.send_piece = send_piece,
	.send_range_items = send_range_items,
};

/* --- Events of the call */

static void start(struct grpc_request *r)
{
	r->is_started = true;
	r->method.start(r->method.arg, r->method.method, &r->request);
}

static void report_input(struct grpc_request *r)
{
	if (!r->is_waiting || r->request.on_input == NULL)
		return;
	r->is_waiting = false;
	r->request.on_input(&r->request);
}

/*
 * Offer a new message to the API. If the handler does not read it at once, keep a copy, and accept
 * no more input until it has.
 */
static void on_message(struct grpc_call *call, struct span message)
{
	struct grpc_request *r = call->user;
	bool is_released = false;

	if (r->is_input_ended)
		return; /* a second message for a method that takes one */
	assert(!r->has_input);
	r->input = message;
	r->has_input = true;
	r->is_input_ended = !r->method.has_input_stream;
	/* The handler may end the request and free r, which then sets this flag. */
	r->is_released = &is_released;
	if (r->is_started)
		report_input(r);
	else
		start(r);
	if (is_released)
		return;
	r->is_released = NULL;
	if (r->has_input) {
		r->held = mem_copy(message.data, message.len);
		r->input = span_of(r->held, message.len);
		grpc_hold_input(call, message.len);
		hold(&r->request); /* pause the input */
	}
}

/* Handle the end of the client's messages, which is an error if a required message is missing. */
static void on_input_end(struct grpc_call *call)
{
	struct grpc_request *r = call->user;

	if (r->is_input_ended)
		return; /* the method's only message has arrived */
	r->is_input_ended = true;
	if (r->method.has_input_stream) {
		report_input(r);
		return;
	}
	if (r->is_started)
		r->request.on_gone(&r->request);
	end_with(r, API_INTERNAL, "grpc: the request has no message");
}

static void on_drained(struct grpc_call *call)
{
	struct api_request *request = call->user;

	if (request->on_drained != NULL)
		request->on_drained(request);
}

static void on_gone(struct grpc_call *call)
{
	struct grpc_request *r = call->user;

	if (r->is_started)
		r->request.on_gone(&r->request);
	release(r);
}

static void on_deadline(void *arg)
{
	struct grpc_request *r = arg;

	if (r->is_started)
		r->request.on_gone(&r->request);
	end_with(r, API_DEADLINE_EXCEEDED, "context deadline exceeded");
}

/*
 * A compressed call that needs admission starts before its message arrives, so that the client is
 * authenticated first.
 */
void api_grpc_accept(struct loop *loop, struct grpc_call *call,
		     const struct api_grpc_method *method)
{
	struct grpc_request *r = mem_alloc(sizeof(*r));

	*r = (struct grpc_request){
		.request = { .transport = &transport,
			     .token = call->token,
			     .timeout_ms = call->timeout_ms,
			     .snapshot_format = API_SNAPSHOT_ETCD,
			     .requires_leader = call->requires_leader },
		.call = call,
		.method = *method,
	};
	call->user = r;
	call->is_stream = method->has_output_stream;
	call->on_message = on_message;
	call->on_input_end = on_input_end;
	call->on_drained = on_drained;
	call->on_gone = on_gone;
	if (call->timeout_ms != 0) {
		r->deadline = loop_timer_new(loop, on_deadline, r);
		loop_timer_set(r->deadline,
			       loop_now_ms(loop) + call->timeout_ms + DEADLINE_SLACK_MS);
	}
	if (method->has_input_stream || (method->needs_admission && call->is_compressed))
		start(r);
}
