/*
 * Builds and sends the HTTP request that delivers an alert to a webhook receiver. The body is a
 * JSON object, or the expansion of a template.
 *
 * The headers follow Standard Webhooks (standardwebhooks.com):
 *
 * - webhook-id and Idempotency-Key, which are the same in every delivery of a message
 * - webhook-timestamp
 * - webhook-signature, if there is a key: v1,BASE64(HMAC-SHA256("ID.TIMESTAMP.BODY"))
 */
#ifndef HBMON_NOTIFY_WEBHOOK_H
#define HBMON_NOTIFY_WEBHOOK_H

#include "bin/hbmon/notify/http_delivery.h"

struct webhook;

/* Read the template and the key of a section. Return 0, or -EINVAL with the file and line. */
[[nodiscard]] int webhook_open(struct webhook **out, const struct config_section *section,
			       struct err *err);

/* Free the webhook, which may be NULL. */
void webhook_free(struct webhook *w);

/*
 * Format n in body, and send it through http. The caller sets message, on_done and arg in request,
 * and keeps body until on_done.
 */
void webhook_send(struct webhook *w, struct http_delivery *http, const struct notification *n,
		  struct http_delivery_request request, struct buf *body);

#endif
