/*
 * Sends each announced event as a JSON object in a POST request. Any status but 2xx, or no
 * response, is retried as action_retry.h describes.
 *
 * The headers are those of Standard Webhooks (standardwebhooks.com): webhook-id, which is the same
 * when an event comes again; webhook-timestamp; and with a key webhook-signature, which is
 * v1,BASE64(HMAC-SHA256("ID.TIMESTAMP.BODY")). The id is in Idempotency-Key too.
 */
#ifndef MONITOR_ACTION_WEBHOOK_H
#define MONITOR_ACTION_WEBHOOK_H

#include "codec/digest/hmac.h"
#include "monitor/action/action_queue.h"
#include "net/http/http_loop.h"

struct webhook;

struct webhook_config {
	struct action_queue_config actions; /* start is filled here */
	struct http_loop *http;
	const char *url;
	struct hmac *key; /* NULL: requests are not signed */
	uint64_t timeout_ms;
};

/* Why this is no URL: see struct opt. */
const char *webhook_validate_url(const char *url);

/* What the config points to stays the caller's. */
struct webhook *webhook_new(const struct webhook_config *config);

/* After its http. NULL is fine. */
void webhook_free(struct webhook *w);

struct action_queue *webhook_queue(const struct webhook *w);

#endif
