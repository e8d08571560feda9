/*
 * A status of 500 or more leaves a request in doubt, because it may come from a proxy that has lost
 * the response of the service.
 */
#include "coordinator/participant/http/http_sender.h"

#include "base/backoff.h"
#include "base/buf.h"
#include "base/mem.h"
#include "core/txn/parameter.h"
#include "net/http/http_loop.h"

#include "base/banned.h"

enum {
	BRIEF_ATTEMPTS = 4,
	RETRY_MS = 200,
	RETRY_MS_MIN = 50,
	RETRY_MS_MAX = 2000
};

struct http_sender {
	struct loop *loop;
	struct http_loop *client;
};

struct http_sending {
	struct http_sender *sender;
	struct http_sending_request request;
	struct http_exchange *exchange; /* NULL between attempts */
	struct loop_timer *retry, *deadline;
	unsigned attempts;
	bool is_stopping;
	struct http_sending_result result; /* so far */
	struct buf response;
};

struct http_sender *http_sender_new(struct loop *loop, struct err *err)
{
	struct http_sender *s = mem_zalloc(1, sizeof(*s));

	if (http_loop_open(&s->client, loop, err) < 0) {
		mem_free(s);
		return NULL;
	}
	s->loop = loop;
	return s;
}

void http_sender_free(struct http_sender *s)
{
	http_loop_free(s->client);
	mem_free(s);
}

void http_sending_cancel(struct http_sending *sending)
{
	if (sending->exchange != NULL)
		http_loop_cancel(sending->sender->client, sending->exchange);
	loop_timer_free(sending->retry);
	loop_timer_free(sending->deadline);
	buf_release(&sending->response);
	mem_free(sending);
}

static bool is_temporary(const struct http_sending *sending, const struct http_answer *a)
{
	if (a->outcome != HTTP_ANSWERED)
		return !a->is_denied;
	/* After a lost response, 409 can mean that the first attempt is still being processed. */
	return a->status >= 500 || a->status == 408 || a->status == 425 || a->status == 429 ||
	       (a->status == 409 && sending->result.is_in_doubt);
}

/* Schedule another attempt, or return false if none is left or it would come too late. */
static bool schedule_retry(struct http_sending *sending, const struct http_answer *a)
{
	uint64_t delay_ms = backoff_ms(RETRY_MS, RETRY_MS_MAX, sending->attempts - 1);
	uint64_t now_ms = loop_now_ms(sending->sender->loop), end_ms = sending->request.deadline_ms;
	uint64_t left_ms = end_ms > now_ms ? end_ms - now_ms : 0;

	if (a->retry_after_s > left_ms / 1000)
		return false;
	if (sending->request.is_brief &&
	    (sending->attempts == BRIEF_ATTEMPTS || delay_ms >= left_ms))
		return false;
	/* Shorten the last pauses, to notice an outage that ends just before the deadline. */
	if (!sending->request.is_brief && delay_ms > left_ms / 2)
		delay_ms = RETRY_MS_MIN + left_ms / 2;
	if (delay_ms < a->retry_after_s * 1000)
		delay_ms = a->retry_after_s * 1000;
	loop_timer_set(sending->retry, now_ms + delay_ms);
	return true;
}

bool http_sending_stop(struct http_sending *sending)
{
	struct http_sending_result *result = &sending->result;
	bool was_sent;

	sending->is_stopping = true;
	if (sending->exchange != NULL)
		http_loop_expire(sending->sender->client, sending->exchange);
	sending->exchange = NULL;
	was_sent = result->was_sent;
	result->is_too_large = buf_error(&sending->response) < 0;
	result->body = result->is_too_large ? SPAN_LITERAL("") : buf_span(&sending->response);
	sending->request.on_done(sending->request.arg, result);
	http_sending_cancel(sending);
	return was_sent;
}

static void on_deadline(void *arg)
{
	(void)http_sending_stop(arg); /* on_done has the result */
}

static void on_answer(void *arg, const struct http_answer *a)
{
	struct http_sending *sending = arg;
	struct http_sending_result *result = &sending->result;

	sending->exchange = NULL;
	result->status = a->outcome == HTTP_ANSWERED ? a->status : 0;
	result->was_sent |= a->outcome != HTTP_NOT_SENT;
	result->is_in_doubt |= a->outcome == HTTP_UNKNOWN || result->status >= 500;
	(void)err_set(&result->reason, 0, "%s", result->status == 0 ? a->reason : "");
	if (!sending->is_stopping && !(is_temporary(sending, a) && schedule_retry(sending, a)))
		(void)http_sending_stop(sending); /* on_done has the result */
}

/* An oversized body is read to its end, because the status still tells the outcome. */
static bool on_body(void *arg, struct span piece)
{
	struct http_sending *sending = arg;

	buf_add(&sending->response, piece);
	return true;
}

static void attempt(void *arg)
{
	struct http_sending *sending = arg;
	const struct http_sending_request *request = &sending->request;
	uint64_t now_ms = loop_now_ms(sending->sender->loop);
	const struct http_service service = { .method = request->method,
					      .headers = request->headers };
	const struct http_call call = {
		.url = request->url,
		.service = &service,
		.body = request->body.len > 0 ? request->body : SPAN_LITERAL(""),
		.timeout_ms = request->deadline_ms > now_ms ? request->deadline_ms - now_ms : 1,
		.on_body = on_body,
		.on_done = on_answer,
		.arg = sending
	};

	sending->attempts++;
	buf_reset(&sending->response);
	sending->exchange = http_loop_start(sending->sender->client, &call);
}

struct http_sending *http_sender_start(struct http_sender *s,
				       const struct http_sending_request *request)
{
	struct http_sending *sending = mem_zalloc(1, sizeof(*sending));

	sending->sender = s;
	sending->request = *request;
	sending->retry = loop_timer_new(s->loop, attempt, sending);
	sending->deadline = loop_timer_new(s->loop, on_deadline, sending);
	loop_timer_set(sending->deadline, request->deadline_ms - 1); /* before the caller aborts */
	buf_init(&sending->response, TXN_OUTPUT_BYTES);
	attempt(sending);
	return sending;
}
