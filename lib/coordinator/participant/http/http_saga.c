/*
 * The http:// and https:// participants: saga steps that send a request to a service, and another
 * one to compensate for it. tpc-coord-http(7) describes how responses are interpreted.
 *
 * If a step must be undone and its response is not known, the request is first sent again with the
 * same idempotency key. That yields the output that the compensation needs, and ensures that a
 * delayed first attempt cannot take effect after the compensation.
 */
#include <errno.h>
#include <string.h>

#include "base/limit.h"
#include "base/mem.h"
#include "collections/list.h"
#include "coordinator/participant/http/http_sender.h"
#include "coordinator/participant/participant.h"
#include "core/txn/http_step.h"
#include "net/http/http_loop.h"
#include "os/key_file.h"

#include "base/banned.h"

enum {
	HEADERS_BYTES = 8192, /* with the URL, this must fit into LIMIT_HTTP_HEAD_BYTES */
	/* The default body of an undo request has the input, and the output with escapes. */
	BODY_BYTES = HTTP_STEP_BODY_BYTES + 8 * TXN_OUTPUT_BYTES,
	EXCERPT_BYTES = 200 /* of the body of an error response */
};

struct service {
	char *base_url; /* without a trailing slash */
	struct http_sender *sender;
	struct step_call *calls;
};

/* A call of TXN_PREPARE or TXN_ROLLBACK. */
struct step_call {
	struct service *service;
	const struct participant_call *call;
	struct http_step step;
	const struct http_step_request *request; /* the one that was built last */
	struct buf url, headers, body;
	struct buf output;
	bool has_output; /* the step is known to have run */
	bool is_unreached; /* no attempt of the run request was sent */
	struct http_sending *sending; /* NULL if no request is in progress */
	struct step_call *next, **prev_next;
};

static void free_call(struct step_call *c)
{
	LIST_UNLINK(c);
	if (c->sending != NULL)
		http_sending_cancel(c->sending);
	buf_release(&c->url);
	buf_release(&c->headers);
	buf_release(&c->body);
	buf_release(&c->output);
	mem_free(c);
}

static void answer(struct step_call *c, enum txn_answer result, const char *why)
{
	const struct participant_call *call = c->call;
	const struct participant_report failure = { .kind = PARTICIPANT_FAILURE,
						    .line = c->request == NULL ? 0
									       : c->request->line,
						    .message = why,
						    .is_retryable = c->is_unreached };

	free_call(c);
	if (result != TXN_DONE && call->verb != TXN_ROLLBACK)
		participant_send_report(call, &failure);
	call->on_answer(call->arg, result, why);
}

/* --- Building requests. */

static int add_header(struct buf *headers, const struct http_step_header *h, struct err *err)
{
	struct buf secret = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	char *path = mem_copy(h->value.data, h->value.len);
	/* The secret leaves the host, so no other user may have chosen the file. */
	int r = h->is_file ? key_file_read_owned(path, &secret, err) : 0;

	if (r == 0 && h->is_file && !http_step_is_header_value(buf_span(&secret)))
		r = err_set(err, -EBADMSG, "%s: expected one line without control characters",
			    path);
	if (r < 0)
		(void)err_wrap(err, r, "header %.*s", (int)h->name.len, h->name.data);
	buf_add(headers, h->name);
	buf_add_str(headers, ": ");
	buf_add(headers, h->is_file ? buf_span(&secret) : h->value);
	buf_add_str(headers, "\r\n");
	buf_release(&secret);
	mem_free(path);
	return r;
}

static int build_headers(struct step_call *c, const char *key_suffix, struct err *err)
{
	int r = 0;

	buf_reset(&c->headers);
	buf_addf(&c->headers, "Idempotency-Key: %s.%s\r\n", c->call->id, key_suffix);
	for (size_t i = 0; i < c->step.header_count && r == 0; i++)
		r = add_header(&c->headers, &c->step.headers[i], err);
	if (r == 0 && buf_error(&c->headers) < 0)
		return err_set(err, -EMSGSIZE, "the headers exceed %d bytes", HEADERS_BYTES);
	return r;
}

/* Set the URL and the body. Only the undo request can refer to the step's own output. */
static int build_request(struct step_call *c, const struct http_step_request *request,
			 struct err *err)
{
	struct txn_parameters earlier = c->call->earlier_outputs;
	struct txn_parameter *outputs = mem_zalloc(earlier.count + 1, sizeof(outputs[0]));
	struct http_step_values values = { .parameters = c->call->parameters,
					   .outputs = { outputs, earlier.count } };
	struct buf path = BUF_INIT(HTTP_STEP_PATH_BYTES);
	int r;

	for (size_t i = 0; i < earlier.count; i++)
		outputs[i] = earlier.items[i];
	if (c->has_output && request == &c->step.undo)
		outputs[values.outputs.count++] =
			(struct txn_parameter){ .name = span_str(c->call->name),
						.value = buf_span(&c->output) };
	c->request = request;
	buf_reset(&c->url);
	buf_reset(&c->body);
	r = http_step_build(request, &values, &path, &c->body, err);
	buf_add_str(&c->url, c->service->base_url);
	buf_add(&c->url, buf_span(&path));
	buf_release(&path);
	mem_free(outputs);
	return r;
}

static int build_undo(struct step_call *c, struct err *err)
{
	struct buf input = BUF_INIT(BODY_BYTES);
	int r = build_request(c, &c->step.run, err);

	buf_move(&input, &c->body);
	if (r == 0)
		r = build_request(c, &c->step.undo, err);
	if (r == 0 && c->body.size == 0 && strcmp(c->step.undo.method, "DELETE") != 0)
		http_step_write_default_undo(buf_span(&input), buf_span(&c->output), &c->body);
	buf_release(&input);
	return r;
}

/* Send the request that was built last. If its headers are unavailable, answer `failure`. */
static void send_request(struct step_call *c,
			 void (*on_done)(void *arg, const struct http_sending_result *result),
			 enum txn_answer failure)
{
	struct http_sending_request request = { .method = c->request->method,
						.url = c->url.data,
						.body = buf_span(&c->body),
						.deadline_ms = c->call->deadline_ms,
						.is_brief = c->call->verb == TXN_ROLLBACK,
						.on_done = on_done,
						.arg = c };
	struct err err;

	if (build_headers(c, c->request == &c->step.run ? "run" : "undo", &err) < 0) {
		answer(c, failure, err.text);
		return;
	}
	request.headers = c->headers.data;
	c->sending = http_sender_start(c->service->sender, &request);
}

/* --- Interpreting responses. */

static bool is_success(const struct http_sending_result *result)
{
	return result->status / 100 == 2;
}

/*
 * Return whether this is the service's verdict on the request, so that no attempt took effect.
 * Other statuses may come from a gateway, which knows nothing about an earlier attempt.
 */
static bool is_rejection(const struct http_sending_result *result)
{
	return result->status == 402 || result->status == 422;
}

/* Return whether repeating a request that has failed may give another response. */
static bool may_change(const struct http_sending_result *result)
{
	static const unsigned statuses[] = { 0, 401, 403, 404, 407, 408, 409, 425, 429 };

	for (size_t i = 0; i < sizeof(statuses) / sizeof(statuses[0]); i++)
		if (result->status == statuses[i])
			return true;
	return result->status >= 502;
}

/* Note that the sending has ended, and describe its result. */
static struct err end_sending(struct step_call *c, const struct http_sending_result *result)
{
	struct span excerpt = result->body;
	struct err why;

	c->sending = NULL;
	while (excerpt.len > EXCERPT_BYTES || span_ends(excerpt, SPAN_LITERAL("\n")))
		excerpt.len = excerpt.len > EXCERPT_BYTES ? EXCERPT_BYTES : excerpt.len - 1;
	if (result->status == 0)
		(void)err_set(&why, 0, "%s", result->reason.text);
	else
		(void)err_set(&why, 0, "status %u%s%.*s", result->status,
			      excerpt.len > 0 ? ": " : "", (int)excerpt.len,
			      excerpt.len > 0 ? excerpt.data : "");
	(void)err_wrap(&why, 0, "%s %.200s", c->request->method, c->url.data);
	return why;
}

static void keep_output(struct step_call *c, struct span output)
{
	buf_add(&c->output, output);
	c->has_output = true;
}

/* --- Undoing a step. */

static void on_undone(void *arg, const struct http_sending_result *result)
{
	struct step_call *c = arg;
	struct err why = end_sending(c, result);
	/* For a step that is known to have run, 404 more likely means that the URL is wrong. */
	bool is_gone = result->status == 410 || (result->status == 404 && !c->has_output);

	if (is_success(result) || is_gone)
		answer(c, TXN_DONE, "");
	else
		answer(c, TXN_UNKNOWN, why.text);
}

/* `doubt` says why the step's outcome is not known, if it has no output. */
static void send_undo(struct step_call *c, const char *doubt)
{
	struct err err;

	if (build_undo(c, &err) == 0) {
		send_request(c, on_undone, TXN_UNKNOWN);
	} else if (c->has_output) {
		(void)err_wrap(&err, 0, "the step ran, and cannot be undone");
		answer(c, TXN_HEURISTIC_COMMIT, err.text);
	} else {
		(void)err_set(&err, 0, "the step may have run, and undo needs its output: %s",
			      doubt);
		answer(c, TXN_HEURISTIC_HAZARD, err.text);
	}
}

static void on_repeated(void *arg, const struct http_sending_result *result)
{
	struct step_call *c = arg;
	struct err why = end_sending(c, result);

	if (is_success(result))
		keep_output(c, result->body);
	if (is_rejection(result))
		answer(c, TXN_DONE, "");
	else if (may_change(result))
		answer(c, TXN_UNKNOWN, why.text);
	else
		send_undo(c, why.text);
}

static void undo(struct step_call *c)
{
	struct err err;

	if (c->call->output != NULL)
		keep_output(c, *c->call->output);
	if (c->step.undo.method == NULL && c->has_output)
		answer(c, TXN_HEURISTIC_COMMIT, "the step ran, and has no undo request");
	else if (c->step.undo.method == NULL)
		answer(c, TXN_HEURISTIC_HAZARD, "the step may have run, and has no undo request");
	else if (c->has_output)
		send_undo(c, "");
	else if (build_request(c, &c->step.run, &err) < 0)
		answer(c, TXN_DONE, ""); /* it cannot have been sent */
	else
		send_request(c, on_repeated, TXN_UNKNOWN);
}

/* --- Running a step. */

static void warn(const struct step_call *c, const char *message)
{
	const struct participant_report warning = { .kind = PARTICIPANT_WARNING,
						    .line = c->request->line,
						    .message = message };

	participant_send_report(c->call, &warning);
}

static void on_ran(void *arg, const struct http_sending_result *result)
{
	struct step_call *c = arg;
	struct err why = end_sending(c, result);
	bool had_no_effect =
		is_rejection(result) ||
		(!result->is_in_doubt && (result->status == 0 || result->status / 100 == 4));

	if (!is_success(result)) {
		c->is_unreached = !result->was_sent;
		answer(c, had_no_effect ? TXN_REFUSED : TXN_UNKNOWN, why.text);
		return;
	}
	keep_output(c, result->body);
	if (result->is_too_large)
		warn(c, "the response is too large, so the step's output is empty");
	/* Show a mistake in the undo line now, and not only on the day when it is needed. */
	if (c->step.undo.method != NULL && build_undo(c, &why) < 0) {
		(void)err_wrap(&why, 0, "this step could not be undone");
		warn(c, why.text);
	}
	participant_send_output(c->call, buf_span(&c->output));
	answer(c, TXN_DONE, "");
}

static void run(struct step_call *c)
{
	struct err err;

	if (build_request(c, &c->step.run, &err) < 0)
		answer(c, TXN_REFUSED, err.text);
	else
		send_request(c, on_ran, TXN_REFUSED);
}

/* --- The participant. */

/* Check the work and the files of its headers, before any step of the transaction runs. */
static void check(struct step_call *c)
{
	struct err err;

	if (build_headers(c, "undo", &err) < 0)
		answer(c, TXN_REFUSED, err.text);
	else
		answer(c, TXN_DONE, "");
}

/* Stop the step's run request, if it is in progress. Return false if it was never sent. */
static bool interrupt(struct service *s, const char *id)
{
	for (struct step_call *c = s->calls; c != NULL; c = c->next)
		if (strcmp(c->call->id, id) == 0)
			return http_sending_stop(c->sending);
	return true;
}

static struct step_call *new_call(struct service *s, const struct participant_call *call)
{
	struct step_call *c = mem_zalloc(1, sizeof(*c));

	*c = (struct step_call){ .service = s, .call = call };
	buf_init(&c->url, LIMIT_URL_BYTES + HTTP_STEP_PATH_BYTES);
	buf_init(&c->headers, HEADERS_BYTES);
	buf_init(&c->body, BODY_BYTES);
	buf_init(&c->output, TXN_OUTPUT_BYTES);
	LIST_PUSH(&s->calls, c);
	return c;
}

static void call_service(void *participant, const struct participant_call *call)
{
	struct http_step_request malformed = { .line = 0 };
	struct step_call *c;
	struct err err;

	/* A step has nothing to commit, and nothing to undo if it was never sent. */
	if (call->verb == TXN_ROLLBACK ? !interrupt(participant, call->id)
				       : call->verb != TXN_WORK && call->verb != TXN_PREPARE) {
		call->on_answer(call->arg, TXN_DONE, "");
		return;
	}
	c = new_call(participant, call);
	if (http_step_read(&c->step, call->work, call->parameters, &malformed.line, &err) < 0) {
		c->request = &malformed;
		answer(c, call->verb == TXN_ROLLBACK ? TXN_UNKNOWN : TXN_REFUSED, err.text);
	} else if (call->verb == TXN_WORK) {
		check(c);
	} else if (call->verb == TXN_PREPARE) {
		run(c);
	} else {
		undo(c);
	}
}

static void *create(const struct participant_host *host, const char *scheme, const char *address,
		    struct err *err)
{
	struct buf url = BUF_INIT(LIMIT_URL_BYTES);
	struct span rest = span_str(address);
	struct http_sender *sender = NULL;
	struct service *s;

	buf_addf(&url, "%s:%.*s", scheme, (int)rest.len - span_ends(rest, SPAN_LITERAL("/")),
		 address);
	if (buf_error(&url) < 0 || strpbrk(address, "?#@") != NULL ||
	    http_loop_validate_url(url.data) != NULL)
		(void)err_set(err, 0,
			      "expected %s://HOST[:PORT][/PATH], without credentials or a query; "
			      "hint: a header line can authenticate",
			      scheme);
	else
		sender = http_sender_new(host->loop, err);
	if (sender == NULL) {
		buf_release(&url);
		return NULL;
	}
	s = mem_alloc(sizeof(*s));
	*s = (struct service){ .base_url = buf_detach(&url, NULL), .sender = sender };
	return s;
}

static void *create_http(const struct participant_host *host, const char *address, struct err *err)
{
	return create(host, "http", address, err);
}

static void *create_https(const struct participant_host *host, const char *address, struct err *err)
{
	return create(host, "https", address, err);
}

static void release(void *participant)
{
	struct service *s = participant;

	while (s->calls != NULL)
		free_call(s->calls);
	http_sender_free(s->sender);
	mem_free(s->base_url);
	mem_free(s);
}

const struct participant_type participant_http = {
	.scheme = "http",
	.capabilities = TXN_CAN_COMPENSATE,
	.create = create_http,
	.call = call_service,
	.release = release,
};

const struct participant_type participant_https = {
	.scheme = "https",
	.capabilities = TXN_CAN_COMPENSATE,
	.create = create_https,
	.call = call_service,
	.release = release,
};
