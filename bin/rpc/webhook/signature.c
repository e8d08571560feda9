/*
 * Verifies the signature or token of a webhook delivery, and extracts its ID and event name.
 *
 * The formats are defined by "Validating webhook deliveries" (GitHub), "Webhooks" (GitLab), the
 * Standard Webhooks specification 1.0.0, and RFC 6750, section 2.1.
 *
 * Tokens are compared by their MACs, which have a fixed length, so that the time of the comparison
 * does not reveal the length of the secret.
 */
#include "bin/rpc/webhook/signature.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <strings.h>

#include "base/array.h"
#include "base/num.h"
#include "base/url.h"
#include "codec/base64.h"
#include "codec/hex.h"
#include "codec/protocol/webhook_key.h"

#include "base/banned.h"

enum {
	SUM_BASE64_BYTES = (HMAC_BYTES + 2) / 3 * 4,
	SUMS_MAX = 16 /* signatures in one webhook-signature header */
};

/* What the headers say about the body. */
struct claim {
	uint8_t sums[SUMS_MAX][HMAC_BYTES];
	size_t count;
	struct span id, timestamp; /* signed before the body in Standard Webhooks */
};

static const char *const scheme_names[] = { [SIGNATURE_GITHUB] = "github",
					    [SIGNATURE_GITLAB] = "gitlab",
					    [SIGNATURE_STANDARD] = "standard",
					    [SIGNATURE_BEARER] = "bearer" };

static struct span header(const struct signature_request *request, const char *name)
{
	return span_trim(request->header(request->arg, name));
}

static bool is_printable(struct span text)
{
	for (size_t i = 0; i < text.len; i++)
		if ((unsigned char)text.data[i] < 0x20 || (unsigned char)text.data[i] > 0x7e)
			return false;
	return true;
}

static enum signature_verdict refuse(struct err *err, enum signature_verdict verdict,
				     const char *reason)
{
	(void)err_set(err, 0, "%s", reason);
	return verdict;
}

/* Compute the MAC of the parts, joined by periods. */
static void compute_sum(const struct signature_secret *secret, const struct span *parts,
			size_t count, uint8_t sum[static HMAC_BYTES])
{
	struct hmac *h = hmac_new(SPAN_LITERAL(""));

	hmac_use(h, &secret->key);
	for (size_t i = 0; i < count; i++) {
		if (i > 0)
			hmac_add(h, SPAN_LITERAL("."));
		hmac_add(h, parts[i]);
	}
	hmac_end(h, sum);
	hmac_free(h);
}

/* --- Secrets. */

int signature_scheme_parse(struct span name, enum signature_scheme *out, struct err *err)
{
	for (size_t i = 0; i < ARRAY_COUNT(scheme_names); i++) {
		if (span_equal(name, span_str(scheme_names[i]))) {
			*out = (enum signature_scheme)i;
			return 0;
		}
	}
	return err_set(err, -EINVAL, "the scheme must be github, gitlab, standard or bearer");
}

const char *signature_scheme_name(enum signature_scheme scheme)
{
	return scheme_names[scheme];
}

int signature_secret_init(struct signature_secret *secret, enum signature_scheme scheme,
			  struct span text, struct err *err)
{
	const struct span label = SPAN_LITERAL("holdfast secret ID");
	uint8_t sum[HMAC_BYTES];

	while (span_ends(text, SPAN_LITERAL("\n")) || span_ends(text, SPAN_LITERAL("\r")))
		text.len--;
	if (text.len == 0)
		return err_set(err, -EINVAL, "the secret is empty");
	if (text.len > SIGNATURE_SECRET_BYTES_MAX)
		return err_set(err, -EINVAL, "the secret is longer than %d bytes",
			       SIGNATURE_SECRET_BYTES_MAX);
	*secret = (struct signature_secret){ .scheme = scheme };
	hmac_prepare(text, &secret->key);
	/* The ID is the MAC of a fixed label, so it does not reveal the secret. */
	compute_sum(secret, &label, 1, sum);
	hex_encode(span_of(sum, sizeof(secret->id) / 2), secret->id);
	/* is_standard: requests are signed as in the Standard Webhooks specification. */
	secret->is_standard = scheme == SIGNATURE_STANDARD ||
			      (scheme == SIGNATURE_GITLAB && webhook_key_is_encoded(text));
	if (secret->is_standard)
		return webhook_key_prepare(text, /* size_min */ 1, &secret->key, err);
	if (scheme == SIGNATURE_GITHUB)
		return 0; /* the text itself is the signing key */
	/* Any other secret is a token, which the sender puts into a header. */
	if (!is_printable(text) || span_trim(text).len != text.len)
		return err_set(
			err, -EINVAL,
			"a token must be one line of printable ASCII without spaces around it");
	compute_sum(secret, &text, 1, secret->token_sum);
	return 0;
}

bool signature_is_token(const struct signature_secret *secret)
{
	return !secret->is_standard && secret->scheme != SIGNATURE_GITHUB;
}

/* --- Credentials in headers. */

static enum signature_verdict check_token(const struct signature_secret *secret, struct span token,
					  struct err *err)
{
	uint8_t sum[HMAC_BYTES];

	compute_sum(secret, &token, 1, sum);
	if (!hmac_equal(sum, secret->token_sum, HMAC_BYTES))
		return refuse(err, SIGNATURE_REFUSED, "the token is wrong");
	return SIGNATURE_VALID;
}

static enum signature_verdict check_gitlab(const struct signature_secret *secret,
					   const struct signature_request *request, struct err *err)
{
	struct span token = header(request, "X-Gitlab-Token");

	if (token.len == 0)
		return refuse(
			err, SIGNATURE_ABSENT,
			"X-Gitlab-Token is missing; set the webhook's secret token in GitLab");
	return check_token(secret, token, err);
}

static enum signature_verdict check_bearer(const struct signature_secret *secret,
					   const struct signature_request *request, struct err *err)
{
	const struct span prefix = SPAN_LITERAL("Bearer ");
	struct span value = header(request, "Authorization");

	if (value.len < prefix.len || strncasecmp(value.data, prefix.data, prefix.len) != 0)
		return refuse(err, SIGNATURE_ABSENT, "Authorization: Bearer is missing");
	return check_token(secret, span_trim(span_from(value, prefix.len)), err);
}

static enum signature_verdict read_github(const struct signature_request *request,
					  struct claim *claim, struct err *err)
{
	const struct span prefix = SPAN_LITERAL("sha256=");
	struct span value = header(request, "X-Hub-Signature-256");

	if (value.len == 0)
		return refuse(err, SIGNATURE_ABSENT,
			      "X-Hub-Signature-256 is missing; set the webhook's secret in GitHub");
	if (!span_starts(value, prefix) || value.len - prefix.len != (size_t)2 * HMAC_BYTES ||
	    hex_decode(span_from(value, prefix.len), claim->sums[0]) < 0)
		return refuse(err, SIGNATURE_REFUSED,
			      "X-Hub-Signature-256 is not sha256= and 64 hexadecimal digits");
	claim->count = 1;
	return SIGNATURE_NEEDS_BODY;
}

/* Collect the well-formed signatures of version 1. Return false if there are too many. */
static bool read_sums(struct span list, struct claim *claim)
{
	const struct span prefix = SPAN_LITERAL("v1,");
	struct span word;

	while (span_word(&list, &word)) {
		uint8_t sum[SUM_BASE64_BYTES];
		size_t size;

		if (!span_starts(word, prefix) || word.len != prefix.len + SUM_BASE64_BYTES)
			continue; /* another version, or the wrong length */
		if (base64_decode(span_from(word, prefix.len), sum, &size, NULL) < 0 ||
		    size != HMAC_BYTES)
			continue;
		if (claim->count == SUMS_MAX)
			return false;
		memcpy(claim->sums[claim->count++], sum, HMAC_BYTES);
	}
	return true;
}

/*
 * Read the Standard Webhooks headers into *claim, and check the timestamp. Return
 * SIGNATURE_NEEDS_BODY if only the signatures remain to be verified, or else a refusal.
 */
static enum signature_verdict read_standard(const struct signature_request *request,
					    struct claim *claim, struct err *err)
{
	struct span list = header(request, "webhook-signature");
	uint64_t sent_s, distance_s;

	if (list.len == 0)
		return refuse(err, SIGNATURE_ABSENT, "webhook-signature is missing");
	if (!read_sums(list, claim))
		return refuse(err, SIGNATURE_REFUSED, "webhook-signature has too many signatures");
	if (claim->count == 0)
		return refuse(err, SIGNATURE_REFUSED,
			      "webhook-signature has no signature of the form v1,BASE64");
	claim->id = header(request, "webhook-id");
	claim->timestamp = header(request, "webhook-timestamp");
	if (claim->id.len == 0)
		return refuse(err, SIGNATURE_REFUSED, "webhook-id is missing");
	if (num_parse(claim->timestamp, 0, UINT64_MAX, &sent_s) < 0)
		return refuse(err, SIGNATURE_REFUSED,
			      "webhook-timestamp is missing or is not a number of seconds");
	distance_s = sent_s > request->now_s ? sent_s - request->now_s : request->now_s - sent_s;
	if (distance_s <= SIGNATURE_TOLERANCE_S)
		return SIGNATURE_NEEDS_BODY;
	(void)err_set(err, 0,
		      "webhook-timestamp is %" PRIu64 " seconds in the %s, and the limit is %d; "
		      "check both clocks",
		      distance_s, sent_s > request->now_s ? "future" : "past",
		      SIGNATURE_TOLERANCE_S);
	return SIGNATURE_REFUSED;
}

static enum signature_verdict read_credential(const struct signature_secret *secret,
					      const struct signature_request *request,
					      struct claim *claim, struct err *err)
{
	claim->count = 0;
	if (secret->is_standard)
		return read_standard(request, claim, err);
	if (secret->scheme == SIGNATURE_GITHUB)
		return read_github(request, claim, err);
	if (secret->scheme == SIGNATURE_GITLAB)
		return check_gitlab(secret, request, err);
	return check_bearer(secret, request, err);
}

/* --- Deliveries. */

/* Return the value of Idempotency-Key without its optional quotes. */
static struct span idempotency_key(const struct signature_request *request)
{
	struct span key = header(request, "Idempotency-Key");

	if (key.len >= 2 && key.data[0] == '"' && key.data[key.len - 1] == '"')
		return span_of(key.data + 1, key.len - 2);
	return key;
}

/* Extract and validate the delivery ID and the event name from the headers of the scheme. */
static enum signature_verdict read_delivery(enum signature_scheme scheme,
					    const struct signature_request *request,
					    struct signature_delivery *out, struct err *err)
{
	struct span id = SPAN_LITERAL(""), event = SPAN_LITERAL("");
	bool is_id_shared = false;

	switch (scheme) {
	case SIGNATURE_GITHUB:
		id = header(request, "X-GitHub-Delivery");
		event = header(request, "X-GitHub-Event");
		break;
	case SIGNATURE_GITLAB:
		id = header(request, "webhook-id");
		if (id.len == 0)
			id = idempotency_key(request);
		if (id.len == 0) {
			/* This is the last resort: related events have the same UUID. */
			id = header(request, "X-Gitlab-Event-UUID");
			is_id_shared = id.len > 0;
		}
		event = header(request, "X-Gitlab-Event");
		break;
	case SIGNATURE_STANDARD:
		id = header(request, "webhook-id");
		break;
	case SIGNATURE_BEARER:
		id = idempotency_key(request);
		break;
	}
	if (id.len > SIGNATURE_ID_BYTES_MAX || !is_printable(id) ||
	    event.len > SIGNATURE_ID_BYTES_MAX || !is_printable(event)) {
		(void)err_set(
			err, 0,
			"the delivery ID and the event name must each be at most %d printable "
			"ASCII characters",
			SIGNATURE_ID_BYTES_MAX);
		return SIGNATURE_BAD_HEADER;
	}
	*out = (struct signature_delivery){ .id = id,
					    .event = event,
					    .is_id_shared = is_id_shared };
	return SIGNATURE_VALID;
}

/* Return whether one of the signatures in the headers matches the text. */
static bool is_signed(const struct signature_secret *secret, const struct claim *claim,
		      struct span text)
{
	uint8_t sum[HMAC_BYTES];
	bool is_match = false;

	if (secret->is_standard) {
		const struct span parts[] = { claim->id, claim->timestamp, text };

		compute_sum(secret, parts, 3, sum);
	} else {
		compute_sum(secret, &text, 1, sum);
	}
	for (size_t i = 0; i < claim->count; i++)
		is_match |= hmac_equal(sum, claim->sums[i], HMAC_BYTES);
	return is_match;
}

/* Return whether the body is a form whose JSON is signed. GitHub signs the form, but Gitea this. */
static bool has_signed_json(const struct signature_secret *secret, const struct claim *claim,
			    struct span body)
{
	const struct span prefix = SPAN_LITERAL("payload=");
	struct buf json = BUF_INIT(body.len);
	bool is_match = secret->scheme == SIGNATURE_GITHUB && span_starts(body, prefix) &&
			url_decode_form(span_from(body, prefix.len), &json) &&
			is_signed(secret, claim, buf_span(&json));

	buf_release(&json);
	return is_match;
}

static enum signature_verdict check_body(const struct signature_secret *secret,
					 const struct claim *claim, struct span body,
					 struct err *err)
{
	if (!is_signed(secret, claim, body) && !has_signed_json(secret, claim, body))
		return refuse(err, SIGNATURE_REFUSED,
			      "the signature does not match; check that both sides have the same "
			      "secret");
	return SIGNATURE_VALID;
}

enum signature_verdict signature_check_headers(const struct signature_secret *secret,
					       const struct signature_request *request,
					       struct err *err)
{
	struct claim claim;
	struct signature_delivery ignored;
	enum signature_verdict verdict = read_credential(secret, request, &claim, err);

	if (verdict != SIGNATURE_VALID)
		return verdict;
	return read_delivery(secret->scheme, request, &ignored, err);
}

enum signature_verdict signature_verify(const struct signature_secret *secret,
					const struct signature_request *request,
					struct signature_delivery *delivery_out, struct err *err)
{
	struct claim claim;
	enum signature_verdict verdict = read_credential(secret, request, &claim, err);

	if (verdict == SIGNATURE_NEEDS_BODY)
		verdict = check_body(secret, &claim, request->body, err);
	if (verdict != SIGNATURE_VALID)
		return verdict;
	return read_delivery(secret->scheme, request, delivery_out, err);
}
