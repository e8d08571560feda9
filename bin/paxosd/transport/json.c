/*
 * Carries the requests and responses of paxosd's API as JSON over HTTP/1.1.
 *
 * Responses are encoded exactly as etcd's JSON gateway (grpc-gateway) encodes them, because some
 * clients compare the bytes.
 */
#include "bin/paxosd/transport/json.h"

#include <errno.h>
#include <stddef.h>

#include "base/array.h"
#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "codec/json/json_pull.h"
#include "codec/json/json_write.h"
#include "net/http/http_server.h"

#include "base/banned.h"

struct json_request {
	struct api_request request;
	struct http_request *http;
	struct buf *scratch;
	struct span input; /* the unread part of the body */
	char *held_token, *held_input; /* the copies that `hold` has made, or NULL */
	bool is_streaming; /* the response headers have been sent */
};

static_assert(offsetof(struct json_request, request) == 0, "the two are cast to each other");

static const char content_type[] = "application/json";

static struct json_request *json_of(struct api_request *request)
{
	return (struct json_request *)request;
}

static struct http_request *http_of(const struct api_request *request)
{
	return ((const struct json_request *)request)->http;
}

static void release(struct api_request *request)
{
	mem_free(json_of(request)->held_token);
	mem_free(json_of(request)->held_input);
	mem_free(request);
}

/* --- The client */

static const struct address *address(const struct api_request *request)
{
	return http_peer_address(http_of(request));
}

static bool own_address(const struct api_request *request, struct address *out)
{
	return http_own_address(http_of(request), out);
}

static const struct tls_session *tls(const struct api_request *request)
{
	return http_tls(http_of(request));
}

static bool is_local(const struct api_request *request)
{
	return http_is_local_peer(http_of(request));
}

static void set_anonymous(struct api_request *request, bool is_anonymous)
{
	http_of(request)->is_anonymous = is_anonymous;
}

/* --- Input */

static void hold(struct api_request *request)
{
	struct json_request *json = json_of(request);

	assert(json->held_token == NULL);
	json->held_token = mem_copy(request->token.data, request->token.len);
	request->token.data = json->held_token;
	json->held_input = mem_copy(json->input.data, json->input.len);
	json->input.data = json->held_input;
	http_hold_input(json->http, json->input.len);
}

/* Free the copy of the body. The request may stay open for much longer. */
static void release_input(struct json_request *json)
{
	mem_free(json->held_input);
	json->held_input = NULL;
	json->input = SPAN_LITERAL("");
	http_hold_input(json->http, 0);
}

static bool is_blank(struct span text)
{
	struct json_pull pull;

	json_pull_init(&pull, text);
	return json_pull_is_end(&pull);
}

/* Decode the next JSON message from the unread part of the body. */
static int receive(struct api_request *request, const ProtobufCMessageDescriptor *type,
		   struct arena *arena, ProtobufCMessage **message_out, struct err *err)
{
	struct json_request *json = json_of(request);
	size_t before = json->input.len;
	int r = message_read(type, &json->input, arena, message_out, err);
	size_t used = before - json->input.len;

	/* Free the copy of the body as soon as no further message can come from it. */
	if (json->held_input != NULL && (r < 0 || is_blank(json->input)))
		release_input(json);
	/*
	 * As in etcd's gateway, malformed text after a valid message only ends the input.
	 * message_bytes is the size of the previous message, and 0 if there was none.
	 */
	if (r < 0 && request->message_bytes > 0)
		return -ENODATA;
	request->message_bytes = used;
	return r;
}

static void unread(struct api_request *request)
{
	json_of(request)->input = http_of(request)->body;
	request->message_bytes = 0;
}

/* --- Output */

/* The HTTP status of each gRPC code, as grpc-gateway maps it and as Go's net/http spells it. */
static const struct {
	unsigned number;
	const char *text;
} statuses[] = {
	{ 200, "OK" },
	{ 408, "Request Timeout" },
	{ 500, "Internal Server Error" },
	{ 400, "Bad Request" },
	{ 504, "Gateway Timeout" },
	{ 404, "Not Found" },
	{ 409, "Conflict" },
	{ 403, "Forbidden" },
	{ 429, "Too Many Requests" },
	{ 400, "Bad Request" },
	{ 409, "Conflict" },
	{ 400, "Bad Request" },
	{ 501, "Not Implemented" },
	{ 500, "Internal Server Error" },
	{ 503, "Service Unavailable" },
	{ 500, "Internal Server Error" },
	{ 401, "Unauthorized" },
};

static void answer_encoded(struct api_request *request, struct buf *body)
{
	http_reply_buf(http_of(request), 200, content_type, body);
	release(request);
}

static int answer(struct api_request *request, const ProtobufCMessage *message)
{
	struct buf *body = json_of(request)->scratch;

	buf_reset(body);
	message_write(body, message);
	if (buf_error(body) < 0)
		return -EMSGSIZE;
	answer_encoded(request, body);
	return 0;
}

static void start_stream(struct api_request *request)
{
	json_of(request)->is_streaming = true;
	http_stream_start(http_of(request), content_type);
}

/* Each message of a stream is one chunk, which contains {"result":...} and a newline. */
static int send_message(struct api_request *request, const ProtobufCMessage *message)
{
	struct buf *body = json_of(request)->scratch;
	struct json_write j = json_writer(body, JSON_STYLE_GO);

	buf_reset(body);
	json_begin_object(&j, NULL);
	json_key(&j, "result");
	message_write(body, message);
	json_close(&j);
	if (buf_error(body) < 0)
		return -EMSGSIZE;
	return http_stream_send(http_of(request), buf_span(body));
}

static void finish(struct api_request *request)
{
	http_stream_end(http_of(request));
	release(request);
}

static void drop(struct api_request *request)
{
	http_drop(http_of(request));
	release(request);
}

/* Send an error as the last message of a stream, whose HTTP status has already been sent. */
static void fail_stream(struct api_request *request, const struct api_error *error)
{
	Api__StreamFailure__Reason reason = API__STREAM_FAILURE__REASON__INIT;
	Api__StreamFailure failure = API__STREAM_FAILURE__INIT;
	struct buf *body = json_of(request)->scratch;

	reason.grpc_code = (uint32_t)error->code;
	reason.http_code = statuses[error->code].number;
	reason.message = message_text(error->text);
	reason.http_status = message_text(statuses[error->code].text);
	failure.error = &reason;
	buf_reset(body);
	message_write(body, &failure.base);
	buf_add_char(body, '\n');
	(void)http_stream_send(http_of(request), buf_span(body)); /* the stream ends either way */
	finish(request);
}

/* End the request with an error: as an HTTP status and body, or as a stream's last message. */
static void fail(struct api_request *request, const struct api_error *error)
{
	struct buf *body = json_of(request)->scratch;
	Api__Failure failure = API__FAILURE__INIT;

	assert((size_t)error->code < ARRAY_COUNT(statuses));
	if (json_of(request)->is_streaming) {
		fail_stream(request, error);
		return;
	}
	failure.error = failure.message = message_text(error->text);
	failure.code = (uint32_t)error->code;
	failure.reason = message_text(error->reason);
	failure.hint = message_text(error->hint);
	buf_reset(body);
	message_write(body, &failure.base);
	http_reply(http_of(request), statuses[error->code].number, content_type, buf_span(body));
	release(request);
}

static size_t queued_bytes(const struct api_request *request)
{
	return http_stream_queued_bytes(http_of(request));
}

static void keep(struct api_request *request, uint64_t bytes)
{
	http_keep(http_of(request), bytes);
}

/* --- A range response in pieces, in the format of message_write */

static void encode_range_begin(struct buf *out, const Api__ResponseHeader *header)
{
	struct json_write j = json_writer(out, JSON_STYLE_GO);

	json_begin_object(&j, NULL);
	json_key(&j, "header");
	message_write(out, &header->base);
}

static void encode_element(struct buf *out, const char *array, const ProtobufCMessage *item,
			   bool is_first)
{
	struct json_write j = json_continue(out, JSON_STYLE_GO);

	if (is_first)
		json_begin_array(&j, array);
	json_key(&j, NULL);
	message_write(out, item);
}

static void encode_range_item(struct buf *out, const Api__KeyValue *item, bool is_first)
{
	encode_element(out, "kvs", &item->base, is_first);
}

static void encode_lease(struct buf *out, const Api__LeaseStatus *item, bool is_first)
{
	encode_element(out, "leases", &item->base, is_first);
}

static void encode_range_end(struct buf *out, const struct api_range_end *end)
{
	struct json_write j = json_continue(out, JSON_STYLE_GO);
	char digits[NUM_TEXT_BYTES];

	if (end->has_items)
		json_end_array(&j);
	if (end->has_more)
		json_boolean(&j, "more", true);
	if (end->count > 0)
		json_raw_text(&j, "count", span_of(digits, num_put(end->count, digits)));
	json_end_object(&j);
}

static void start_pieces(struct api_request *request, uint64_t total_bytes)
{
	(void)total_bytes;
	start_stream(request);
}

static int send_piece(struct api_request *request, struct span piece)
{
	return http_stream_send(http_of(request), piece);
}

static const struct api_transport transport = {
	.malformed_code = API_INVALID_ARGUMENT,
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
	.finish = finish,
	.drop = drop,
	.queued_bytes = queued_bytes,
	.keep = keep,
	.encode_range_begin = encode_range_begin,
	.encode_range_item = encode_range_item,
	.encode_range_end = encode_range_end,
	.encode_lease = encode_lease,
	.answer_encoded = answer_encoded,
	.start_pieces = start_pieces,
	.send_piece = send_piece,
};

/* --- Requests */

static void on_gone(struct http_request *http)
{
	struct api_request *request = http->user;

	request->on_gone(request);
	release(request);
}

static void on_drained(struct http_request *http)
{
	struct api_request *request = http->user;

	if (request->on_drained != NULL)
		request->on_drained(request);
}

struct api_request *api_json_request(struct http_request *http, struct buf *scratch)
{
	struct json_request *json = mem_alloc(sizeof(*json));

	*json = (struct json_request){
		.request = { .transport = &transport,
			     .token = http->authorization,
			     .timeout_ms = http->timeout_ms,
			     .requires_leader = http->requires_leader },
		.http = http,
		.scratch = scratch,
		.input = http->body,
	};
	http->user = json;
	http->on_gone = on_gone;
	http->on_drained = on_drained;
	http->headers = "Grpc-Metadata-Content-Type: application/grpc\r\n" API_CORS_HEADERS;
	return &json->request;
}

void api_json_reply_text(struct api_request *request, unsigned status, struct span text)
{
	assert(request->transport == &transport);
	http_reply(http_of(request), status, "text/plain; charset=utf-8", text);
	release(request);
}
