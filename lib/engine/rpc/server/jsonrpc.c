/*
 * An HTTP request holds one call or a batch. The response is sent when every call with an id has
 * finished, and every notification has started or been refused. A notification with an idempotency
 * key is awaited to its end, because only then is it known whether it ran.
 */
#include "engine/rpc/server/jsonrpc.h"

#include <unistd.h>

#include "base/exit.h"
#include "base/mem.h"
#include "base/utf8.h"
#include "codec/base64.h"
#include "codec/json/json_string.h"
#include "daemon/metrics_server.h"
#include "engine/rpc/refusal.h"
#include "engine/rpc/server/jsonrpc_parse.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	BATCH_MAX = 1000,
	OUTPUT_MAX = 8 << 20, /* bytes per stream; rpc call has no limit */
	ANSWER_MAX = 64 << 20,
	MIXED_STATUS = 424, /* of a batch whose calls have different HTTP statuses */
	PARSE_ERROR = -32700,
	INVALID_REQUEST = -32600,
	METHOD_NOT_FOUND = -32601,
	INVALID_PARAMS = -32602,
	INTERNAL_ERROR = -32603,
	REFUSED = -32000 /* minus the value of enum call_refusal */
};

static const char json_type[] = "application/json";
static const char too_much[] = "the output is too large for JSON-RPC; use rpc call";
static const char webhook_hint[] = "this address serves JSON-RPC 2.0; send a webhook to "
				   "/hooks/METHOD at the server's hook-listen address";
static const char all_too_much[] =
	"{\"jsonrpc\": \"2.0\", \"error\": {\"code\": -32603, \"message\": \"the response is "
	"too large; use a smaller batch\"}, \"id\": null}";

struct jsonrpc_request {
	struct rpc_server *server;
	struct http_request *request; /* the HTTP request to answer */
	struct jsonrpc_call *calls; /* all but the notifications that have run or started */
	size_t waiting; /* how many of those have not finished */
	bool is_batch, is_replayed, has_key;
	unsigned status; /* 0 until the first call has an outcome */
};

struct jsonrpc_call {
	struct jsonrpc_call *next;
	struct jsonrpc_request *owner; /* NULL for a notification that is no longer awaited */
	struct command *command; /* NULL once the call has ended */
	struct buf id, output, errors, answer;
	size_t index; /* in the batch */
	bool is_notification, has_json_result, has_started, is_cut;
};

/* --- Responses. */

static void add_head(struct jsonrpc_call *c, const char *member)
{
	buf_addf(&c->answer, "{\"jsonrpc\": \"2.0\", \"%s\": ", member);
}

static void add_tail(struct jsonrpc_call *c)
{
	buf_addf(&c->answer, ", \"id\": %s}", c->id.size == 0 ? "null" : c->id.data);
}

/* Append an error. data may be NULL. A notification has no id, so its index identifies it. */
static void add_error(struct jsonrpc_call *c, int code, const char *message, const char *data)
{
	add_head(c, "error");
	buf_addf(&c->answer, "{\"code\": %d, \"message\": ", code);
	json_string_write(&c->answer, span_str(message));
	if (c->is_notification) {
		buf_addf(&c->answer, ", \"data\": {\"notification\": %zu, \"reason\": ", c->index);
		json_string_write(&c->answer, span_str(data == NULL ? message : data));
		buf_add_char(&c->answer, '}');
	} else if (data != NULL) {
		buf_add_str(&c->answer, ", \"data\": ");
		json_string_write(&c->answer, span_str(data));
	}
	buf_add_char(&c->answer, '}');
	add_tail(c);
}

/* Append the member "NAME" as a string, or "NAME_base64" if text is not valid UTF-8. */
static void add_text(struct buf *out, const char *name, struct span text)
{
	char *room;

	if (utf8_is_valid(text)) {
		buf_addf(out, "\"%s\": ", name);
		json_string_write(out, text);
		return;
	}
	buf_addf(out, "\"%s_base64\": \"", name);
	room = buf_room(out, base64_size(text.len));
	if (room != NULL) {
		base64_encode(text, room);
		buf_commit(out, base64_size(text.len));
	}
	buf_add_char(out, '"');
}

/* Append an error for a command that ran, with its output. message needs no escaping. */
static void add_failure(struct jsonrpc_call *c, int code, const char *message)
{
	add_head(c, "error");
	buf_addf(&c->answer, "{\"code\": %d, \"message\": \"%s\", \"data\": {", code, message);
	add_text(&c->answer, "output", buf_span(&c->output));
	buf_add_str(&c->answer, ", ");
	add_text(&c->answer, "errors", buf_span(&c->errors));
	buf_add_str(&c->answer, "}}");
	add_tail(c);
}

static void add_exit_status(struct jsonrpc_call *c, const struct call_end *end)
{
	struct err message;

	(void)err_set(&message, 0, "%sexit status %u",
		      end->is_late ? "terminated at its deadline, " : "", end->code);
	add_failure(c, end->is_late ? EXIT_DEADLINE : end->code, message.text);
}

static void add_result(struct jsonrpc_call *c)
{
	struct span text = buf_span(&c->output);

	while (text.len > 0 && text.data[text.len - 1] == '\n')
		text.len--;
	if (c->has_json_result && !json_pull_is_valid(text)) {
		add_failure(c, INTERNAL_ERROR, "the command ran, but its output is not JSON");
		return;
	}
	add_head(c, "result");
	if (c->has_json_result) {
		buf_add(&c->answer, text);
	} else if (utf8_is_valid(text)) {
		json_string_write(&c->answer, text);
	} else {
		buf_add_char(&c->answer, '{');
		add_text(&c->answer, "output", buf_span(&c->output));
		buf_add_char(&c->answer, '}');
	}
	add_tail(c);
}

/*
 * Merge the HTTP status of one call into that of the request. A mixed batch must not get a status
 * such as 503, on which a client would repeat the calls that ran.
 */
static void merge_status(struct jsonrpc_request *r, unsigned status)
{
	r->status = r->status == 0 || r->status == status ? status : MIXED_STATUS;
}

static void add_refusal(struct jsonrpc_call *c, const struct call_refused *why)
{
	struct err err;

	if (why->why == CALL_LEAVING && c->has_started) {
		add_error(c, INTERNAL_ERROR, "the server stopped while the command was running",
			  NULL);
		merge_status(c->owner, 500);
		return;
	}
	call_explain_refusal(why, &err);
	if (why->why == CALL_NO_METHOD)
		add_error(c, METHOD_NOT_FOUND, "Method not found", NULL);
	else
		add_error(c, REFUSED - (int)why->why, err.text, NULL);
	merge_status(c->owner, refusal_meaning_of(why->why).http_status);
}

static void free_call(struct jsonrpc_call *c)
{
	buf_release(&c->id);
	buf_release(&c->output);
	buf_release(&c->errors);
	buf_release(&c->answer);
	mem_free(c);
}

static void free_request(struct jsonrpc_request *r)
{
	while (r->calls != NULL) {
		struct jsonrpc_call *c = r->calls;

		r->calls = c->next;
		free_call(c);
	}
	mem_free(r);
}

static void send_response(struct jsonrpc_request *r)
{
	struct buf all = BUF_INIT(ANSWER_MAX);

	if (r->is_batch)
		buf_add_char(&all, '[');
	for (struct jsonrpc_call *c = r->calls; c != NULL; c = c->next) {
		buf_add(&all, buf_span(&c->answer));
		if (c->next != NULL)
			buf_add_str(&all, ", ");
	}
	if (r->is_batch)
		buf_add_char(&all, ']');
	if (r->is_replayed)
		r->request->headers = "Idempotent-Replayed: true\r\n";
	if (r->calls == NULL)
		http_reply(r->request, 204, NULL, SPAN_LITERAL(""));
	else if (buf_error(&all) < 0)
		http_reply(r->request, 500, json_type, span_str(all_too_much));
	else
		http_reply_buf(r->request, r->status, json_type, &all);
	buf_release(&all);
	free_request(r);
}

/* --- Events from commands. */

static bool on_output(void *arg, int stream, struct span piece)
{
	struct jsonrpc_call *c = arg;
	struct buf *to = stream == STDOUT_FILENO ? &c->output : &c->errors;

	if (c->is_notification)
		return true;
	buf_add(to, piece);
	if (buf_error(to) < 0 && !c->is_cut) {
		c->is_cut = true;
		command_stop(c->command);
	}
	return true;
}

static void finish(struct jsonrpc_call *c)
{
	struct jsonrpc_request *r = c->owner;

	c->command = NULL;
	if (buf_error(&c->answer) < 0) {
		buf_reset(&c->answer);
		add_error(c, INTERNAL_ERROR, too_much, NULL);
	}
	if (--r->waiting == 0)
		send_response(r);
}

/* Take a notification out of its request. It frees itself when its command ends. */
static void disown(struct jsonrpc_call *c)
{
	struct jsonrpc_call **at = &c->owner->calls;

	while (*at != c)
		at = &(*at)->next;
	*at = c->next;
	c->owner = NULL;
}

/* Stop waiting for a notification whose command has started. */
static void acknowledge(struct jsonrpc_call *c)
{
	struct jsonrpc_request *r = c->owner;

	disown(c);
	merge_status(r, 200);
	if (--r->waiting == 0)
		send_response(r);
}

static void on_start(void *arg)
{
	struct jsonrpc_call *c = arg;

	c->has_started = true;
	if (c->is_notification && c->owner != NULL && !c->owner->has_key)
		acknowledge(c);
}

static void on_end(void *arg, const struct call_end *end)
{
	struct jsonrpc_call *c = arg;

	if (c->owner != NULL)
		c->owner->is_replayed = end->is_replayed;
	if (c->is_notification) {
		if (c->owner != NULL)
			acknowledge(c);
		free_call(c);
		return;
	}
	if (c->is_cut)
		add_error(c, INTERNAL_ERROR, too_much, NULL);
	else if (end->is_cut)
		add_error(c, INTERNAL_ERROR, "the command ran, but the stored output is truncated",
			  NULL);
	else if (end->code == 0 && !end->is_late)
		add_result(c);
	else
		add_exit_status(c, end);
	merge_status(c->owner, 200);
	finish(c);
}

static void on_refused(void *arg, const struct call_refused *why)
{
	struct jsonrpc_call *c = arg;

	if (c->owner == NULL) {
		free_call(c); /* the executor has logged the refusal */
		return;
	}
	add_refusal(c, why);
	finish(c);
}

/* The client has disconnected. Its notifications stay in the queue, since they need no response. */
static void on_gone(struct http_request *request)
{
	struct jsonrpc_request *r = request->user;

	for (struct jsonrpc_call *next, *c = r->calls; c != NULL; c = next) {
		next = c->next;
		if (c->command != NULL && c->is_notification)
			disown(c);
		else if (c->command != NULL)
			command_detach(c->command);
	}
	free_request(r);
}

/* --- Requests. */

/* Add a call at the end of the list, so that the responses are in the order of the calls. */
static struct jsonrpc_call *add_call(struct jsonrpc_request *r)
{
	struct jsonrpc_call *c = mem_zalloc(1, sizeof(*c)), **at = &r->calls;

	c->owner = r;
	buf_init(&c->id, LIMIT_RECORD_BYTES);
	buf_init(&c->output, OUTPUT_MAX);
	buf_init(&c->errors, OUTPUT_MAX);
	buf_init(&c->answer, ANSWER_MAX);
	for (; *at != NULL; at = &(*at)->next)
		c->index++;
	*at = c;
	return c;
}

/* Answer and log a call that is too malformed to reach the executor. detail may be NULL. */
static void reject(struct jsonrpc_call *c, struct span method, int code, const char *detail)
{
	const char *message = code == PARSE_ERROR       ? "Parse error"
			      : code == INVALID_REQUEST ? "Invalid Request"
							: "Invalid params";
	const struct call_record record = { .caller = http_peer_of(c->owner->request),
					    .method = method,
					    .began_us = clock_now_us() };
	const struct call_refused why = { .why = CALL_BAD,
					  .text = span_str(detail == NULL ? message : detail) };

	call_log_refusal(c->owner->server->call_log, &record, &why);
	add_error(c, code, message, detail);
	merge_status(c->owner, 400);
}

/* Pass a call to the executor. start lacks only its arguments. */
static void submit(struct jsonrpc_call *c, struct call_start *start, struct span params)
{
	struct rpc_server *server = c->owner->server;
	const struct caller *caller = http_peer_of(c->owner->request);
	const struct method *method = methods_find(&server->methods, start->method);
	const struct command_callbacks calls = { .on_start = on_start,
						 .on_output = on_output,
						 .on_end = on_end,
						 .on_refused = on_refused,
						 .arg = c };
	struct jsonrpc_arguments arguments = { .text = BUF_INIT(CALL_START_BYTES_MAX) };
	struct call_refused why;
	struct err err;
	int r = 0;

	/* executor_add refuses any other caller, which must not learn the names of arguments. */
	if (method != NULL && method_allows(method, caller)) {
		r = jsonrpc_add_arguments(params, method->arguments, &arguments, &err);
		c->has_json_result = method->has_json_result;
	}
	start->count = arguments.count;
	start->arguments = buf_span(&arguments.text);
	if (r < 0) {
		reject(c, start->method, INVALID_PARAMS, err.text);
	} else if (executor_add(server->executor, method, start, caller, &calls, &c->command,
				&why)) {
		command_end_input(c->command);
		c->owner->waiting++;
	} else {
		add_refusal(c, &why);
	}
	buf_release(&arguments.text);
}

static void start_call(struct jsonrpc_request *r, const struct jsonrpc_message *message,
		       struct span key)
{
	struct jsonrpc_call *c = add_call(r);
	struct call_start start = { .key = key, .timeout_ms = r->request->timeout_ms };
	struct arena scratch = ARENA_INIT;

	if (!message->is_valid) {
		reject(c, SPAN_LITERAL(""), INVALID_REQUEST,
		       r->is_batch || message->has_version ? NULL : webhook_hint);
		return;
	}
	c->is_notification = message->id.len == 0;
	buf_add(&c->id, message->id);
	start.method = json_pull_text(message->method, &scratch);
	submit(c, &start, message->params);
	arena_release(&scratch);
}

static void refuse_all(struct jsonrpc_request *r, int code, const char *detail)
{
	r->is_batch = false;
	reject(add_call(r), SPAN_LITERAL(""), code, detail);
}

/* Return whether a body that is not JSON appears to be a webhook, such as GitHub's form. */
static bool is_webhook(const struct http_request *request)
{
	return span_starts(request->path, SPAN_LITERAL("/hooks/")) ||
	       span_starts(request->body, SPAN_LITERAL("payload="));
}

/* Return the value of the Idempotency-Key header, without its optional quotes. */
static struct span idempotency_key(const struct http_request *request)
{
	struct span key = request->idempotency_key;

	if (key.len >= 2 && key.data[0] == '"' && key.data[key.len - 1] == '"')
		key = span_of(key.data + 1, key.len - 2);
	return key;
}

static void serve_calls(struct rpc_server *server, struct http_request *request)
{
	struct jsonrpc_request *r = mem_zalloc(1, sizeof(*r));
	struct span key = idempotency_key(request);
	struct jsonrpc_body body;
	struct jsonrpc_message message;

	*r = (struct jsonrpc_request){ .server = server,
				       .request = request,
				       .has_key = key.len > 0 };
	request->user = r;
	request->on_gone = on_gone;
	if (jsonrpc_body_open(&body, request->body) < 0) {
		refuse_all(r, PARSE_ERROR, is_webhook(request) ? webhook_hint : NULL);
	} else if (body.count == 0) {
		refuse_all(r, INVALID_REQUEST, NULL);
	} else if (body.count > BATCH_MAX || (body.is_batch && r->has_key) ||
		   key.len > CALL_KEY_BYTES_MAX) {
		refuse_all(r, INVALID_REQUEST,
			   "a batch may have at most 1000 calls and no Idempotency-Key; a key "
			   "may have at most 120 bytes");
	} else {
		r->is_batch = body.is_batch;
		while (jsonrpc_body_next(&body, &message))
			start_call(r, &message, key);
	}
	if (r->waiting == 0)
		send_response(r);
}

void jsonrpc_serve(void *arg, struct http_request *request)
{
	struct rpc_server *server = arg;
	const struct caller *caller = http_peer_of(request);

	if (span_equal(request->method, SPAN_LITERAL("POST"))) {
		serve_calls(server, request);
	} else if (span_equal(request->path, SPAN_LITERAL("/metrics")) && !caller->is_trusted) {
		audit_refusal(server->audit,
			      &(struct audit_event){ .what = "request denied",
						     .identity = span_str(caller->name),
						     .detail = "this user may not read metrics" });
		http_reply(request, 403, "text/plain",
			   SPAN_LITERAL("this user may not read metrics\n"));
	} else if (!metrics_respond(&server->metrics, request)) {
		http_reply(request, 405, "text/plain",
			   SPAN_LITERAL("POST a JSON-RPC 2.0 request, or GET /livez, /readyz or "
					"/metrics\n"));
	}
}
