/*
 * An HTTP request holds one call or a batch. The response is sent when the last call with an id has
 * finished. Notifications, which have no id, run without being waited for.
 */
#include "rpc/server/jsonrpc.h"

#include <string.h>
#include <unistd.h>

#include "base/exit.h"
#include "base/mem.h"
#include "base/utf8.h"
#include "codec/base64.h"
#include "codec/json/json_read.h"
#include "codec/json/json_string.h"
#include "daemon/metrics_server.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	BATCH_MAX = 1000,
	OUTPUT_MAX = 8 << 20, /* bytes per stream; rpc call has no limit */
	ANSWER_MAX = 64 << 20,
	PARSE_ERROR = -32700,
	INVALID_REQUEST = -32600,
	METHOD_NOT_FOUND = -32601,
	INVALID_PARAMS = -32602,
	INTERNAL_ERROR = -32603,
	REFUSED = -32000 /* minus the value of enum call_refusal */
};

static const char json_type[] = "application/json";
static const char too_much[] = "the output is too large for JSON-RPC; use rpc call";
static const char all_too_much[] =
	"{\"jsonrpc\": \"2.0\", \"error\": {\"code\": -32603, \"message\": \"the response is "
	"too large; use a smaller batch\"}, \"id\": null}";

struct jsonrpc_request {
	struct rpc_server *server;
	struct http_request *request; /* the HTTP request to answer */
	struct jsonrpc_call *calls; /* the calls that get a response */
	size_t waiting; /* how many of those have not finished */
	bool is_batch, is_replayed, has_key;
	unsigned status;
};

struct jsonrpc_call {
	struct jsonrpc_call *next;
	struct jsonrpc_request *owner; /* NULL for a notification */
	struct command *command; /* NULL once the call has ended */
	struct buf id, output, errors, answer;
	bool is_cut;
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

static void add_error(struct jsonrpc_call *c, int code, const char *message)
{
	add_head(c, "error");
	buf_addf(&c->answer, "{\"code\": %d, \"message\": ", code);
	json_string_write(&c->answer, span_str(message));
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

static bool is_json(struct span text)
{
	struct buf list = BUF_INIT(OUTPUT_MAX + 2);
	struct json_value *root = NULL;
	bool is_one;

	buf_add_char(&list, '[');
	buf_add(&list, text);
	buf_add_char(&list, ']');
	is_one = json_read_open(&root, buf_span(&list), NULL) == 0 && json_read_count(root) == 1;
	json_read_free(root);
	buf_release(&list);
	return is_one;
}

static void add_result(struct jsonrpc_call *c)
{
	struct span text = buf_span(&c->output);

	while (text.len > 0 && text.data[text.len - 1] == '\n')
		text.len--;
	add_head(c, "result");
	if (is_json(text)) {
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

static void add_failure(struct jsonrpc_call *c, const struct call_end *end)
{
	add_head(c, "error");
	buf_addf(&c->answer, "{\"code\": %u, \"message\": \"%s %u\", \"data\": {",
		 end->is_late ? (unsigned)EXIT_DEADLINE : end->code,
		 end->is_late ? "terminated at its deadline, exit status" : "exit status",
		 end->code);
	add_text(&c->answer, "output", buf_span(&c->output));
	buf_add_str(&c->answer, ", ");
	add_text(&c->answer, "errors", buf_span(&c->errors));
	buf_add_str(&c->answer, "}}");
	add_tail(c);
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

	if (c->owner == NULL)
		return true;
	buf_add(to, piece);
	if (buf_error(to) < 0 && !c->is_cut) {
		c->is_cut = true;
		command_stop(c->command);
	}
	return true;
}

static void on_input_consumed(void *arg, size_t bytes)
{
	(void)arg;
	(void)bytes; /* there was no input */
}

static void finish(struct jsonrpc_call *c)
{
	struct jsonrpc_request *r = c->owner;

	c->command = NULL;
	if (buf_error(&c->answer) < 0) {
		buf_reset(&c->answer);
		add_error(c, INTERNAL_ERROR, too_much);
	}
	if (--r->waiting == 0)
		send_response(r);
}

static void on_end(void *arg, const struct call_end *end)
{
	struct jsonrpc_call *c = arg;

	if (c->owner == NULL) {
		free_call(c);
		return;
	}
	c->owner->is_replayed = end->is_replayed;
	if (c->is_cut)
		add_error(c, INTERNAL_ERROR, too_much);
	else if (end->is_cut)
		add_error(c, INTERNAL_ERROR, "the command ran, but the stored output is truncated");
	else if (end->code == 0 && !end->is_late)
		add_result(c);
	else
		add_failure(c, end);
	finish(c);
}

/* Append the error for a refusal. Idempotency-Key conflicts also set the HTTP status. */
static void add_refusal(struct jsonrpc_call *c, const struct call_refused *why)
{
	struct err err;

	call_explain_refusal(why, &err);
	if (why->why == CALL_NO_METHOD)
		add_error(c, METHOD_NOT_FOUND, "Method not found");
	else
		add_error(c, REFUSED - (int)why->why, err.text);
	if (c->owner->has_key && why->why == CALL_KEY_RUNS)
		c->owner->status = 409;
	if (c->owner->has_key && why->why == CALL_KEY_REUSED)
		c->owner->status = 422;
}

static void on_refused(void *arg, const struct call_refused *why)
{
	struct jsonrpc_call *c = arg;

	if (c->owner == NULL) {
		free_call(c);
		return;
	}
	add_refusal(c, why);
	finish(c);
}

static void on_gone(struct http_request *request)
{
	struct jsonrpc_request *r = request->user;

	for (struct jsonrpc_call *c = r->calls; c != NULL; c = c->next)
		if (c->command != NULL)
			command_detach(c->command);
	free_request(r);
}

/* --- Parsing requests. */

/*
 * Append one NUL-terminated argument: a string as it is, any other value as JSON, preceded by
 * "NAME=" if name is not NULL. Return false if it contains a NUL or does not fit.
 */
static bool add_argument(struct buf *out, const char *name, const struct json_value *value)
{
	size_t begin = out->size;

	if (name != NULL)
		buf_addf(out, "%s=", name);
	if (json_read_kind(value) == JSON_READ_TEXT)
		buf_add(out, json_read_text(value));
	else
		json_read_copy(value, out);
	if (buf_error(out) < 0 || memchr(out->data + begin, '\0', out->size - begin) != NULL)
		return false;
	buf_add_char(out, '\0');
	return true;
}

static bool read_params(const struct json_value *params, struct buf *out, struct call_start *start)
{
	size_t count = json_read_count(params);
	const char *name = NULL;

	if (params != NULL && json_read_kind(params) != JSON_READ_ARRAY &&
	    json_read_kind(params) != JSON_READ_OBJECT)
		return false;
	if (count > CALL_ARGUMENTS_MAX)
		return false;
	for (size_t i = 0; i < count; i++) {
		const struct json_value *value = json_read_item(params, i);

		if (json_read_kind(params) == JSON_READ_OBJECT) {
			name = json_read_next_name(params, name);
			value = json_read_member(params, name);
		}
		if (!add_argument(out, name, value))
			return false;
	}
	start->count = (uint32_t)count;
	start->arguments = buf_span(out);
	return true;
}

static bool is_request(const struct json_value *value)
{
	enum json_read_kind id = json_read_kind(json_read_member(value, "id"));

	return json_read_kind(value) == JSON_READ_OBJECT &&
	       span_equal(json_read_text(json_read_member(value, "jsonrpc")),
			  SPAN_LITERAL("2.0")) &&
	       json_read_kind(json_read_member(value, "method")) == JSON_READ_TEXT &&
	       id != JSON_READ_ARRAY && id != JSON_READ_OBJECT && id != JSON_READ_BOOL;
}

static struct jsonrpc_call *new_call(struct jsonrpc_request *r)
{
	struct jsonrpc_call *c = mem_zalloc(1, sizeof(*c));

	c->owner = r;
	buf_init(&c->id, LIMIT_RECORD_BYTES);
	buf_init(&c->output, OUTPUT_MAX);
	buf_init(&c->errors, OUTPUT_MAX);
	buf_init(&c->answer, ANSWER_MAX);
	return c;
}

/* Append to the list, so that the responses are in the order of the calls. */
static void append_call(struct jsonrpc_call *c)
{
	struct jsonrpc_call **at = &c->owner->calls;

	while (*at != NULL)
		at = &(*at)->next;
	*at = c;
}

/* Answer and log a call that is too malformed to reach the executor. method may be empty. */
static void reject(struct jsonrpc_call *c, struct span method, int code, const char *message)
{
	const struct call_record record = { .caller = http_peer_of(c->owner->request),
					    .method = method,
					    .began_us = clock_now_us() };

	call_log_refusal(c->owner->server->call_log, &record,
			 &(struct call_refused){ .why = CALL_BAD, .text = span_str(message) });
	add_error(c, code, message);
}

static void start_call(struct jsonrpc_request *r, const struct json_value *value, struct span key,
		       uint64_t timeout_ms)
{
	struct rpc_server *server = r->server;
	struct jsonrpc_call *c = new_call(r);
	struct buf arguments = BUF_INIT(CALL_START_BYTES_MAX);
	struct call_start start = { .key = key, .timeout_ms = timeout_ms };
	struct call_refused why;
	const struct command_callbacks calls = { .on_output = on_output,
						 .on_input_consumed = on_input_consumed,
						 .on_end = on_end,
						 .on_refused = on_refused,
						 .arg = c };
	bool has_id = json_read_member(value, "id") != NULL || !is_request(value);

	if (has_id)
		append_call(c);
	if (!is_request(value)) {
		reject(c, SPAN_LITERAL(""), INVALID_REQUEST, "Invalid Request");
		return;
	}
	if (has_id)
		json_read_copy(json_read_member(value, "id"), &c->id);
	start.method = json_read_text(json_read_member(value, "method"));
	if (!read_params(json_read_member(value, "params"), &arguments, &start)) {
		reject(c, start.method, INVALID_PARAMS, "Invalid params");
	} else if (executor_add(server->executor, methods_find(&server->methods, start.method),
				&start, http_peer_of(r->request), &calls, &c->command, &why)) {
		command_end_input(c->command);
		r->waiting += has_id;
	} else {
		add_refusal(c, &why);
	}
	buf_release(&arguments);
	if (has_id)
		return;
	c->owner = NULL;
	if (c->command == NULL)
		free_call(c);
}

static void refuse_all(struct jsonrpc_request *r, int code, const char *message)
{
	struct jsonrpc_call *c = new_call(r);

	r->is_batch = false;
	append_call(c);
	reject(c, SPAN_LITERAL(""), code, message);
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
	struct json_value *root = NULL;
	struct span key = idempotency_key(request);
	size_t count;

	*r = (struct jsonrpc_request){
		.server = server, .request = request, .has_key = key.len > 0, .status = 200
	};
	request->user = r;
	request->on_gone = on_gone;
	if (json_read_open(&root, request->body, NULL) < 0) {
		refuse_all(r, PARSE_ERROR, "Parse error");
		send_response(r);
		return;
	}
	r->is_batch = json_read_kind(root) == JSON_READ_ARRAY;
	count = r->is_batch ? json_read_count(root) : 1;
	if (count == 0)
		refuse_all(r, INVALID_REQUEST, "Invalid Request");
	else if (count > BATCH_MAX || (r->is_batch && key.len > 0) || key.len > CALL_KEY_BYTES_MAX)
		refuse_all(r, INVALID_REQUEST,
			   "a batch may have at most 1000 calls and no Idempotency-Key; a key "
			   "may have at most 120 bytes");
	else
		for (size_t i = 0; i < count; i++)
			start_call(r, r->is_batch ? json_read_item(root, i) : root, key,
				   request->timeout_ms);
	json_read_free(root);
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
