/*
 * Sends each announced event as a JSON object in a POST request. Any status but 2xx, or no
 * response, is retried as action_retry.h describes.
 *
 * The headers follow Standard Webhooks (standardwebhooks.com):
 *
 * - webhook-id and Idempotency-Key, which are the same in every delivery of an event
 * - webhook-timestamp
 * - webhook-signature, if there is a key: v1,BASE64(HMAC-SHA256("ID.TIMESTAMP.BODY"))
 */
#ifndef MONITOR_ACTION_WEBHOOK_H
#define MONITOR_ACTION_WEBHOOK_H

#include "codec/digest/hmac.h"
#include "monitor/action/action_queue.h"
#include "net/http/http_loop.h"

struct webhook;

struct webhook_config {
	struct action_queue_config actions; /* webhook_new sets start and start_arg */
	struct http_loop *http;
};

struct webhook_target {
	const char *url;
	struct hmac *key; /* NULL to send unsigned requests */
	uint64_t timeout_ms; /* for each request, including the response */
	bool has_private_ca; /* selects the hint for a refused certificate */
};

/*
 * Return an error message unless url starts with http:// or https://, otherwise NULL. This is a
 * validator for struct opt.
 */
const char *webhook_validate_url(const char *url);

/*
 * Create a webhook and its action queue. Everything that config points to must outlive it. Call
 * webhook_set_target before the loop runs again.
 */
struct webhook *webhook_new(const struct webhook_config *config);

/* Direct all further requests to target. Copy its URL, and take ownership of its key. */
void webhook_set_target(struct webhook *w, const struct webhook_target *target);

/* Free the webhook, which may be NULL. Free config->http first. */
void action_webhook_free(struct webhook *w);

/* Return the webhook's action queue, which the webhook owns. */
struct action_queue *webhook_queue(const struct webhook *w);

#endif
