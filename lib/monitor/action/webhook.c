/*
 * Webhook delivery. Each request in flight has an entry that owns its body until it completes.
 */
#include "monitor/action/webhook.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/buf.h"
#include "base/mem.h"
#include "base/num.h"
#include "codec/base64.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	HEADERS_BYTES_MAX = 1024,
	BODY_BYTES = 200, /* bytes of an error response to keep for the log and the event */
	ID_BYTES = 160,
	SIGNATURE_BYTES = 44 /* length of HMAC_BYTES in base64 */
};

static const char public_hint[] = "; hint: if the receiver has a public CA, use --webhook-public";

/* A request in flight. */
struct webhook_request {
	struct webhook *owner;
	struct action_slot *action; /* NULL if this entry is free */
	struct out body;
};

struct webhook {
	struct webhook_config config;
	char *url;
	struct hmac *key;
	uint64_t timeout_ms;
	bool has_private_ca;
	struct action_queue *actions;
	struct webhook_request requests[ACTION_QUEUE_RUNNING_MAX];
};

static void sign(struct hmac *key, const char *id, const char *time, struct span body,
		 struct buf *headers)
{
	uint8_t sum[HMAC_BYTES];
	char signature[SIGNATURE_BYTES];

	hmac_add(key, span_str(id));
	hmac_add(key, SPAN_LITERAL("."));
	hmac_add(key, span_str(time));
	hmac_add(key, SPAN_LITERAL("."));
	hmac_add(key, body);
	hmac_end(key, sum);
	static_assert(SIGNATURE_BYTES == (HMAC_BYTES + 2) / 3 * 4, "base64_size");
	base64_encode(span_of(sum, sizeof(sum)), signature);
	buf_add_str(headers, "webhook-signature: v1,");
	buf_add(headers, span_of(signature, sizeof(signature)));
	buf_add_str(headers, "\r\n");
}

/* Add the headers. The ID includes the time, because without --state event numbers restart at 1. */
static void add_headers(const struct webhook *w, const struct event *e, struct span body,
			struct buf *headers)
{
	char id[ID_BYTES], time[NUM_TEXT_BYTES];

	(void)snprintf(id, sizeof(id), "%s/%" PRIu64 "/%" PRIu64, e->name, e->number, e->time_ms);
	(void)snprintf(time, sizeof(time), "%" PRIu64, clock_wall_ms() / 1000);
	buf_addf(headers, "webhook-id: %s\r\nIdempotency-Key: %s\r\nwebhook-timestamp: %s\r\n", id,
		 id, time);
	if (w->key != NULL)
		sign(w->key, id, time, body, headers);
}

static void on_done(void *arg, const struct http_answer *answer)
{
	struct webhook_request *request = arg;
	struct action_slot *a = request->action;
	enum action_result result = action_retry_classify_webhook(answer);
	struct event_cause cause = { .kind = CAUSE_UNREACHABLE };
	char text[EVENT_CAUSE_TEXT_BYTES];
	struct span detail = SPAN_LITERAL("");

	out_release(&request->body);
	if (answer->outcome == HTTP_ANSWERED)
		cause = (struct event_cause){ .kind = CAUSE_HTTP_STATUS,
					      .status = (uint16_t)answer->status };
	else
		detail = span_str(answer->reason);
	if (answer->outcome == HTTP_ANSWERED && result != ACTION_DONE && answer->body.len > 0)
		detail = span_of(answer->body.data,
				 answer->body.len < BODY_BYTES ? answer->body.len : BODY_BYTES);
	if (result != ACTION_DONE && a->retry.attempt == 1)
		log_warning("--%s: %s, %s: %s%s%.*s%s", action_queue_name(a->owner), a->event->name,
			    peer_state_names[a->event->state], event_cause_text(cause, text),
			    detail.len > 0 ? ": " : "", (int)detail.len, detail.data,
			    answer->is_denied && request->owner->has_private_ca ? public_hint : "");
	request->action = NULL;
	action_finish(a, cause, detail, result);
}

static int start(void *arg, struct action_slot *a)
{
	struct webhook *w = arg;
	struct webhook_request *request = w->requests;
	struct buf headers = BUF_INIT(HEADERS_BYTES_MAX);
	struct http_call call = { .url = w->url,
				  .timeout_ms = w->timeout_ms,
				  .is_repeatable = true,
				  .on_done = on_done };

	while (request->action != NULL)
		request++; /* the queue's concurrency limit guarantees a free entry */
	request->action = a;
	out_open(&request->body, -1);
	event_write(a->event, &request->body, ROW_JSON);
	call.body = out_drain(&request->body);
	add_headers(w, a->event, call.body, &headers);
	assert(buf_error(&headers) == 0); /* names are short enough */
	call.headers = headers.data;
	call.arg = request;
	(void)http_client_start(http_loop_client(w->config.http), &call); /* never cancelled */
	buf_release(&headers);
	return 0;
}

const char *webhook_validate_url(const char *url)
{
	struct span text = span_str(url);

	return span_starts(text, SPAN_LITERAL("http://")) ||
			       span_starts(text, SPAN_LITERAL("https://"))
		       ? NULL
		       : "expected http://HOST/PATH or https://HOST/PATH";
}

struct webhook *webhook_new(const struct webhook_config *config)
{
	struct webhook *w = mem_zalloc(1, sizeof(*w));
	struct action_queue_config actions = config->actions;

	w->config = *config;
	for (size_t i = 0; i < ACTION_QUEUE_RUNNING_MAX; i++)
		w->requests[i].owner = w;
	actions.start = start;
	actions.start_arg = w;
	w->actions = action_queue_new(&actions);
	return w;
}

void webhook_set_target(struct webhook *w, const struct webhook_target *target)
{
	mem_free(w->url);
	hmac_free(w->key);
	w->url = mem_copy(target->url, strlen(target->url));
	w->key = target->key;
	w->timeout_ms = target->timeout_ms;
	w->has_private_ca = target->has_private_ca;
}

void action_webhook_free(struct webhook *w)
{
	if (w == NULL)
		return;
	for (size_t i = 0; i < ACTION_QUEUE_RUNNING_MAX; i++)
		out_release(&w->requests[i].body);
	action_queue_free(w->actions);
	mem_free(w->url);
	hmac_free(w->key);
	mem_free(w);
}

struct action_queue *webhook_queue(const struct webhook *w)
{
	return w->actions;
}
