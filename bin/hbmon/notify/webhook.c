/*
 * Builds, signs and sends the HTTP request that delivers an alert to a webhook receiver.
 *
 * The built-in templates (ntfy and Slack) need no special features: a user could configure the same
 * requests in a [receiver] section.
 */
#include "bin/hbmon/notify/webhook.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/mem.h"
#include "base/num.h"
#include "base/text.h"
#include "codec/base64.h"
#include "codec/digest/hmac.h"
#include "codec/protocol/webhook_key.h"
#include "os/clock.h"
#include "os/fs/key_file.h"
#include "os/fs/trust.h"
#include "bin/hbmon/notify/receiver_settings.h"
#include "bin/hbmon/notify/template.h"

#include "base/banned.h"

enum {
	HEADERS_BYTES = 1024,
	ID_BYTES = 48,
	SIGNATURE_BYTES = (HMAC_BYTES + 2) / 3 * 4
};

static const struct built_in {
	const char *content_type, *body;
	struct {
		const char *name, *value;
	} headers[3]; /* terminated by a NULL name */
} built_ins[] = {
	[RECEIVER_TEMPLATE_NTFY] = { "text/plain; charset=utf-8",
				     "{{text}}",
				     { { "X-Title", "{{summary}}" },
				       { "X-Priority", "{{priority}}" } } },
	[RECEIVER_TEMPLATE_SLACK] = { "application/json",
				      "{\"text\": \"{{summary|slack}}\\n\\n{{text|slack}}\", "
				      "\"mrkdwn\": false, \"unfurl_links\": false}",
				      { { NULL, NULL } } },
	[RECEIVER_NO_TEMPLATE] = { "application/json", NULL, { { NULL, NULL } } },
};

struct webhook {
	struct arena arena;
	const char *name, *method, *content_type;
	const struct built_in *built_in;
	struct span body; /* the template; NULL data for the JSON object */
	enum template_syntax syntax;
	struct hmac *key; /* NULL to send unsigned requests */
};

/* --- Configuration. */

/*
 * Set and validate the template of the body: from body-file, body or the built-in template. If
 * there is none, leave w->body unset, so that the default JSON object is sent.
 */
static int read_body(struct webhook *w, const struct receiver_settings *settings, struct err *err)
{
	const char *inline_body = settings->body != NULL ? settings->body : w->built_in->body;
	struct buf text = BUF_INIT(TEMPLATE_BYTES);
	struct span body;
	int r = 0;

	if (settings->body_file != NULL) {
		r = trust_read(settings->body_file, TRUST_INPUT, &text, NULL, err);
		if (r == 0)
			r = text_decode(&text, err);
		if (r < 0)
			(void)err_wrap(err, r, "cannot read %s", settings->body_file);
	} else if (inline_body == NULL) {
		return 0;
	}
	body = settings->body_file != NULL ? buf_span(&text) : span_str(inline_body);
	w->body = span_of(arena_copy(&w->arena, body), body.len);
	buf_release(&text);
	return r < 0 ? r : template_check(w->body, w->syntax, NULL, err);
}

static int read_key(struct webhook *w, const char *path, struct err *err)
{
	struct buf text = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	struct hmac_key key;
	int r = key_file_check_exists(path, err);

	if (r == 0)
		r = key_file_read(path, KEY_FILE_BYTES_MIN, &text, err);
	if (r == 0)
		r = webhook_key_prepare(buf_span(&text), KEY_FILE_BYTES_MIN, &key, err);
	if (r == 0) {
		w->key = hmac_new(SPAN_LITERAL(""));
		hmac_use(w->key, &key);
	}
	buf_release(&text);
	return r;
}

/* Read the method, content type, body template and signing key of a [receiver] section into w. */
static int configure(struct webhook *w, const struct config_section *section, struct err *err)
{
	const struct receiver_settings *settings = section->values;
	const char *body_key = settings->body_file != NULL ? "body-file" : "body";

	w->built_in = &built_ins[settings->template];
	w->name = arena_copy(&w->arena, span_str(section->name));
	w->method = arena_copy(&w->arena,
			       span_str(settings->method != NULL ? settings->method : "POST"));
	w->content_type = settings->content_type != NULL
				  ? arena_copy(&w->arena, span_str(settings->content_type))
				  : w->built_in->content_type;
	if (!template_syntax_of(w->content_type, &w->syntax))
		return err_hint(err,
				config_section_error(section, "content-type", err,
						     "cannot escape placeholders for %s",
						     w->content_type),
				"use JSON, XML, text/html, text/plain or "
				"application/x-www-form-urlencoded");
	if (read_body(w, settings, err) < 0)
		return config_section_wrap(section, body_key, body_key, err);
	/* Without a template, the body is a JSON object. */
	if (w->body.data == NULL && w->syntax != TEMPLATE_JSON)
		return config_section_error(section, "content-type", err,
					    "this content-type requires body or body-file");
	if (settings->key_file != NULL && read_key(w, settings->key_file, err) < 0)
		return config_section_wrap(section, "key-file", "key-file", err);
	return 0;
}

int webhook_open(struct webhook **out, const struct config_section *section, struct err *err)
{
	struct webhook *w = mem_zalloc(1, sizeof(*w));
	int r = configure(w, section, err);

	if (r < 0) {
		webhook_free(w);
		return r;
	}
	*out = w;
	return 0;
}

void webhook_free(struct webhook *w)
{
	if (w == NULL)
		return;
	hmac_free(w->key);
	arena_release(&w->arena);
	mem_free(w);
}

/* --- Requests. */

/*
 * Append the headers of Standard Webhooks: the ID, the time and, if there is a key, the signature.
 */
static void add_standard_headers(struct buf *out, const struct webhook *w,
				 const struct notification *n, struct span body)
{
	char id[ID_BYTES], time[NUM_TEXT_BYTES], signature[SIGNATURE_BYTES];
	uint8_t sum[HMAC_BYTES];

	(void)snprintf(id, sizeof(id), "%s-%s-%016" PRIx64, n->id,
		       n->is_resolved ? "resolved" : "firing", message_key(n, w->name));
	(void)snprintf(time, sizeof(time), "%" PRIu64, clock_wall_ms() / 1000);
	buf_addf(out, "webhook-id: %s\r\nIdempotency-Key: %s\r\nwebhook-timestamp: %s\r\n", id, id,
		 time);
	if (w->key == NULL)
		return;
	hmac_add(w->key, span_str(id));
	hmac_add(w->key, SPAN_LITERAL("."));
	hmac_add(w->key, span_str(time));
	hmac_add(w->key, SPAN_LITERAL("."));
	hmac_add(w->key, body);
	hmac_end(w->key, sum);
	base64_encode(span_of(sum, sizeof(sum)), signature);
	buf_addf(out, "webhook-signature: v1,%.*s\r\n", SIGNATURE_BYTES, signature);
}

void webhook_send(struct webhook *w, struct http_delivery *http, const struct notification *n,
		  struct http_delivery_request request, struct buf *body)
{
	struct buf headers = BUF_INIT(HEADERS_BYTES);

	if (w->body.data == NULL)
		message_write_json(request.message, n, body);
	else
		template_expand(body, w->body, w->syntax, request.message);
	add_standard_headers(&headers, w, n, buf_span(body));
	/* Add the headers of the built-in template, unless the section overrides them. */
	for (size_t i = 0; w->built_in->headers[i].name != NULL; i++) {
		if (http_delivery_has_header(http, w->built_in->headers[i].name))
			continue;
		buf_addf(&headers, "%s: ", w->built_in->headers[i].name);
		template_expand(&headers, span_str(w->built_in->headers[i].value), TEMPLATE_HEADER,
				request.message);
		buf_add_str(&headers, "\r\n");
	}
	request.method = w->method;
	request.content_type = w->content_type;
	request.headers = headers.data;
	request.body = buf_span(body);
	http_delivery_start(http, &request);
	buf_release(&headers);
}
