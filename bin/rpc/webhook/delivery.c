/*
 * Decides whether an authenticated webhook request (a "delivery") runs the method that it
 * addresses, and chooses the arguments and the idempotency key of the job.
 *
 * A request that does not satisfy the method's `webhook-event` or `match` settings was not meant
 * for the method, and is logged as a "mismatch". A request that satisfies them, but whose body does
 * not supply valid arguments, is logged as "invalid".
 */
#include "bin/rpc/webhook/delivery.h"

#include <errno.h>
#include <string.h>

#include "codec/digest/hmac.h"
#include "codec/hash/xxh.h"
#include "codec/hex.h"
#include "bin/rpc/webhook/payload.h"

#include "base/banned.h"

static void decline(struct delivery_context *context, struct http_request *request,
		    const struct hook_delivery *d, unsigned status, const char *reason)
{
	delivery_log_record(&context->log, d, DELIVERY_INVALID, reason);
	delivery_reply_line(request, status, reason);
}

static void report_mismatch(struct delivery_context *context, struct http_request *request,
			    const struct hook_delivery *d, const struct method *m,
			    struct err *reason)
{
	delivery_log_record(&context->log, d, DELIVERY_MISMATCH, reason->text);
	(void)err_wrap(reason, 0, "not run");
	delivery_reply_line(request, m->ignores_mismatch ? 200 : 422, reason->text);
}

static int check_event(const struct method *m, const char *event, struct err *err)
{
	for (size_t i = 0; i < m->event_count; i++)
		if (strcasecmp(m->events[i], event) == 0)
			return 0;
	if (m->event_count == 0)
		return 0;
	return err_set(err, -EACCES, "the method does not accept the event \"%s\"", event);
}

/*
 * Check the body against the method's `match` conditions. Return 0, -EBADMSG if a field is
 * ambiguous, or another negative errno for a mismatch.
 */
static int check_matches(struct conditions list, struct payload *payload, struct err *err)
{
	for (size_t i = 0; i < list.count; i++) {
		const struct condition *c = &list.items[i];
		struct span value;
		int r = payload_field(payload, span_str(c->name), &value, err);

		if (r == -ENOENT && c->is_optional)
			continue;
		if (r == 0)
			r = condition_check(c, value, err);
		if (r < 0)
			return r;
	}
	return 0;
}

/*
 * Take the method's arguments from the fields of the body: append them to `out`, and count them in
 * *start. The job table checks their values.
 */
static int read_arguments(struct conditions list, struct payload *payload, struct buf *out,
			  struct call_start *start, struct err *err)
{
	for (size_t i = 0; i < list.count; i++) {
		const struct condition *c = &list.items[i];
		struct span value;
		int r = payload_field(payload, span_str(c->name), &value, err);

		if (r == -ENOENT && c->is_optional)
			continue;
		if (r < 0)
			return r;
		/* An earlier optional field is missing, and this one would take its position. */
		if (start->count < i)
			return err_set(err, -EINVAL, "the field %s requires the field %s", c->name,
				       list.items[start->count].name);
		buf_add(out, value);
		buf_add_char(out, '\0');
		start->count++;
	}
	start->arguments = buf_span(out);
	return 0;
}

/*
 * Return the hash to which the delivery ID is bound, or 0. GitLab rebuilds a redelivery from its
 * log, so the body may differ; its IDs are random and do not collide.
 */
static uint64_t hash_body(const struct hook_delivery *d, enum signature_scheme scheme,
			  struct span body)
{
	if (scheme == SIGNATURE_GITHUB) /* the key itself depends on the body */
		return 0;
	if (d->id[0] == '\0' || scheme == SIGNATURE_GITLAB)
		return 0;
	return xxh3(body, 0) | 1; /* never 0 */
}

static bool claims_wiki_event(const struct hook_delivery *d, enum signature_scheme scheme)
{
	return scheme == SIGNATURE_GITHUB && strcmp(d->event, "wiki") == 0;
}

/*
 * Return whether this is a wiki event of Gitea, whose body is the same for each edit of a page. The
 * event's name is not signed, so the body must confirm it.
 */
static bool is_wiki_event(const struct hook_delivery *d, enum signature_scheme scheme,
			  struct payload *payload)
{
	struct span value;
	struct err err;

	return claims_wiki_event(d, scheme) &&
	       payload_field(payload, SPAN_LITERAL("page"), &value, &err) == 0 &&
	       payload_field(payload, SPAN_LITERAL("action"), &value, &err) == 0;
}

/*
 * Return the idempotency key. The github scheme signs only the body, and Gitea replays a delivery
 * under a new ID, so there the key is a collision-resistant hash of the body, written to text.
 * For a wiki event, the hash also covers the ID.
 */
static struct span choose_key(const struct hook_delivery *d, enum signature_scheme scheme,
			      struct payload *payload, char text[static 2 * HMAC_BYTES + 1])
{
	uint8_t sum[HMAC_BYTES];
	struct hmac *h;

	if (scheme != SIGNATURE_GITHUB)
		return span_str(d->id);
	h = hmac_new(span_str(is_wiki_event(d, scheme, payload) ? d->id : ""));
	hmac_add(h, payload->json);
	hmac_end(h, sum);
	hmac_free(h);
	hex_encode(span_of(sum, sizeof(sum)), text);
	return span_of(text, 2 * sizeof(sum));
}

/* Submit the job if the body matches the method's conditions and supplies its arguments. */
static void serve_payload(struct delivery_context *context, struct http_request *request,
			  const struct hook_delivery *d, const struct method *m,
			  struct payload *payload, enum signature_scheme scheme)
{
	struct buf arguments = BUF_INIT(m->arguments.count * (PAYLOAD_FIELD_BYTES_MAX + 1));
	char key[2 * HMAC_BYTES + 1] = "";
	struct call_start start = { .method = span_str(d->method),
				    .key = choose_key(d, scheme, payload, key),
				    .input_hash = hash_body(d, scheme, payload->json) };
	const struct job_request job = { .method = m,
					 .start = &start,
					 .caller = &d->caller,
					 .input = payload->json,
					 .is_webhook = true,
					 .ignores_changes = scheme == SIGNATURE_STANDARD,
					 .event = span_str(d->event),
					 .delivery = span_str(d->id),
					 .is_direct = m->webhook_reply == METHOD_REPLY_OUTPUT };
	struct err err;
	int r = check_matches(m->matches, payload, &err);

	if (r == -EBADMSG) /* a field is ambiguous */
		decline(context, request, d, 400, err.text);
	else if (r < 0)
		report_mismatch(context, request, d, m, &err);
	else if (read_arguments(m->arguments, payload, &arguments, &start, &err) < 0)
		decline(context, request, d, 422, err.text);
	else
		delivery_reply_submit(context, request, d, &job);
	buf_release(&arguments);
}

void delivery_serve(struct delivery_context *context, struct http_request *request,
		    const struct hook_delivery *d, enum signature_scheme scheme,
		    const struct method *m)
{
	static const char pong[] = "not run: a ping only confirms that the secret is correct";
	struct payload payload = { .json = request->body };
	bool is_github = scheme == SIGNATURE_GITHUB;
	bool uses_fields =
		m->matches.count > 0 || m->arguments.count > 0 || claims_wiki_event(d, scheme);
	/* The command gets JSON even if GitHub has been told to send a form, so decode that. */
	bool needs_json =
		uses_fields || (is_github && span_starts(request->body, SPAN_LITERAL("payload=")));
	struct err err;

	if (is_github && strcmp(d->event, "ping") == 0) {
		delivery_log_record(&context->log, d, DELIVERY_PING, pong);
		delivery_reply_line(request, 200, pong);
	} else if (check_event(m, d->event, &err) < 0) {
		report_mismatch(context, request, d, m, &err);
	} else if (needs_json && payload_open(&payload, request->body, &err) < 0) {
		decline(context, request, d, 400, err.text);
	} else {
		serve_payload(context, request, d, m, &payload, scheme);
		payload_release(&payload);
	}
}
