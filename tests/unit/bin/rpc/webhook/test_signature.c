/*
 * Webhook credentials, against the vectors in GitHub's "Validating webhook deliveries", the test
 * suite of the Standard Webhooks libraries, and the example token of RFC 6750.
 */
#include "bin/rpc/webhook/signature.h"

#include <errno.h>

#include "base/buf.h"
#include "net/http/http_parse.h"
#include "unit/unit.h"

#define GITHUB_SECRET "It's a Secret to Everybody"
#define GITHUB_BODY "Hello, World!"
#define GITHUB_SUM "757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"
#define GITHUB_HEADER "X-Hub-Signature-256: sha256=" GITHUB_SUM "\r\n"

#define STANDARD_SECRET "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
#define STANDARD_BODY "{\"test\": 2432232314}"
#define STANDARD_ID "webhook-id: msg_p5jXN8AQM9LWM0D4loKWxJek\r\n"
#define STANDARD_TIME "webhook-timestamp: 1614265330\r\n"
#define STANDARD_SUM "g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="
#define STANDARD_SIGNATURE "webhook-signature: v1," STANDARD_SUM "\r\n"
#define STANDARD_HEADERS STANDARD_ID STANDARD_TIME STANDARD_SIGNATURE
#define OTHER_SUM "Ceo5qEr07ixe2NLpvHk3FH9bwy/WavXrAFQ/9tdO6mc="

#define TOKEN "mF_9.B5f-4.1JqM"

enum {
	SIGNED_AT_S = 1614265330
};

struct trial {
	enum signature_scheme scheme;
	const char *secret, *body;
	uint64_t now_s;
	struct signature_delivery delivery;
	enum signature_verdict early; /* the verdict on the headers alone */
	struct err err;
};

static struct span find_header(const void *arg, const char *name)
{
	return http_parse_header(span_str(arg), name);
}

static struct trial trial_of(enum signature_scheme scheme, const char *secret, const char *body)
{
	return (struct trial){
		.scheme = scheme, .secret = secret, .body = body, .now_s = SIGNED_AT_S
	};
}

/* Verify the request with these headers, and check that both steps agree. */
static enum signature_verdict judge(struct trial *t, const char *headers)
{
	struct signature_request request = { .header = find_header,
					     .arg = headers,
					     .now_s = t->now_s };
	struct signature_secret secret;
	enum signature_verdict verdict;

	assert_int_equal(signature_secret_init(&secret, t->scheme, span_str(t->secret), NULL), 0);
	t->early = signature_check_headers(&secret, &request, NULL);
	request.body = span_str(t->body);
	t->err.text[0] = '\0';
	verdict = signature_verify(&secret, &request, &t->delivery, &t->err);
	assert_true(t->early == SIGNATURE_NEEDS_BODY || t->early == verdict);
	assert_true((verdict == SIGNATURE_VALID) == (t->err.text[0] == '\0'));
	return verdict;
}

static void expect_early(struct trial *t, const char *headers, enum signature_verdict wanted)
{
	assert_int_equal(judge(t, headers), wanted);
	assert_int_equal(t->early, wanted);
}

static void test_signature__the_published_vector_of_github_is_valid(void **state)
{
	struct trial t = trial_of(SIGNATURE_GITHUB, GITHUB_SECRET "\r\n", GITHUB_BODY);

	(void)state;
	assert_int_equal(judge(&t, GITHUB_HEADER "x-github-delivery: 72d3162e\r\n"
						 "X-GitHub-Event: push\r\n"),
			 SIGNATURE_VALID);
	assert_int_equal(t.early, SIGNATURE_NEEDS_BODY);
	assert_span(t.delivery.id, "72d3162e");
	assert_span(t.delivery.event, "push");
	t.body = GITHUB_BODY "\n";
	assert_int_equal(judge(&t, GITHUB_HEADER), SIGNATURE_REFUSED);
	t = trial_of(SIGNATURE_GITHUB, GITHUB_SECRET ".", GITHUB_BODY);
	assert_int_equal(judge(&t, GITHUB_HEADER), SIGNATURE_REFUSED);
}

static void test_signature__every_digit_of_a_signature_is_compared(void **state)
{
	struct trial t = trial_of(SIGNATURE_GITHUB, GITHUB_SECRET, GITHUB_BODY);

	(void)state;
	for (size_t i = 0; i < strlen(GITHUB_SUM); i++) {
		char headers[] = GITHUB_HEADER, *digit = strchr(headers, '=') + 1 + i;

		*digit = *digit == '0' ? '1' : '0';
		assert_int_equal(judge(&t, headers), SIGNATURE_REFUSED);
	}
}

static void test_signature__a_malformed_github_header_is_refused_before_the_body(void **state)
{
	struct trial t = trial_of(SIGNATURE_GITHUB, GITHUB_SECRET, GITHUB_BODY);

	(void)state;
	expect_early(&t, "", SIGNATURE_ABSENT);
	expect_early(&t, "X-Hub-Signature: sha1=01dc10d0c83e72ed246219cdd91669667fe2ca59\r\n",
		     SIGNATURE_ABSENT);
	expect_early(&t, "X-Hub-Signature-256: sha256=\r\n", SIGNATURE_REFUSED);
	expect_early(&t, "X-Hub-Signature-256: sha256=757107ea\r\n", SIGNATURE_REFUSED);
	expect_early(&t, "X-Hub-Signature-256: sha256=" GITHUB_SUM "00\r\n", SIGNATURE_REFUSED);
	expect_early(&t, "X-Hub-Signature-256: sha512=" GITHUB_SUM "\r\n", SIGNATURE_REFUSED);
}

static void test_signature__the_published_vector_of_standard_webhooks_is_valid(void **state)
{
	struct trial t = trial_of(SIGNATURE_STANDARD, STANDARD_SECRET "\n", STANDARD_BODY);

	(void)state;
	assert_int_equal(judge(&t, STANDARD_HEADERS), SIGNATURE_VALID);
	assert_span(t.delivery.id, "msg_p5jXN8AQM9LWM0D4loKWxJek");
	assert_int_equal(judge(&t, "webhook-id: other\r\n" STANDARD_TIME STANDARD_SIGNATURE),
			 SIGNATURE_REFUSED);
	assert_int_equal(
		judge(&t, STANDARD_ID "webhook-timestamp: 1614265331\r\n" STANDARD_SIGNATURE),
		SIGNATURE_REFUSED);
	t.body = "{\"test\": 2432232315}";
	assert_int_equal(judge(&t, STANDARD_HEADERS), SIGNATURE_REFUSED);
}

static void test_signature__one_of_several_signatures_suffices(void **state)
{
	struct trial t = trial_of(SIGNATURE_STANDARD, STANDARD_SECRET, STANDARD_BODY);
	struct buf many = BUF_INIT(4096);

	(void)state;
	assert_int_equal(judge(&t, STANDARD_ID STANDARD_TIME "webhook-signature: v1," OTHER_SUM
							     " v1a,x v1, v1," STANDARD_SUM
							     " v1," OTHER_SUM "\r\n"),
			 SIGNATURE_VALID);
	assert_int_equal(judge(&t, STANDARD_ID STANDARD_TIME "webhook-signature: v1," OTHER_SUM
							     " v2," STANDARD_SUM "\r\n"),
			 SIGNATURE_REFUSED);
	buf_add_str(&many, STANDARD_ID STANDARD_TIME "webhook-signature:");
	for (int i = 0; i < 17; i++)
		buf_add_str(&many, " v1," STANDARD_SUM);
	buf_add_str(&many, "\r\n");
	expect_early(&t, many.data, SIGNATURE_REFUSED);
	buf_release(&many);
}

static void test_signature__a_timestamp_must_be_within_the_tolerance(void **state)
{
	struct trial t = trial_of(SIGNATURE_STANDARD, STANDARD_SECRET, STANDARD_BODY);

	(void)state;
	t.now_s = SIGNED_AT_S + SIGNATURE_TOLERANCE_S;
	assert_int_equal(judge(&t, STANDARD_HEADERS), SIGNATURE_VALID);
	t.now_s++;
	expect_early(&t, STANDARD_HEADERS, SIGNATURE_REFUSED);
	assert_non_null(strstr(t.err.text, "301 seconds in the past"));
	t.now_s = SIGNED_AT_S - SIGNATURE_TOLERANCE_S;
	assert_int_equal(judge(&t, STANDARD_HEADERS), SIGNATURE_VALID);
	t.now_s--;
	expect_early(&t, STANDARD_HEADERS, SIGNATURE_REFUSED);
	assert_non_null(strstr(t.err.text, "301 seconds in the future"));
}

static void test_signature__standard_webhooks_needs_all_three_headers(void **state)
{
	struct trial t = trial_of(SIGNATURE_STANDARD, STANDARD_SECRET, STANDARD_BODY);

	(void)state;
	expect_early(&t, STANDARD_ID STANDARD_TIME, SIGNATURE_ABSENT);
	expect_early(&t, STANDARD_ID STANDARD_SIGNATURE, SIGNATURE_REFUSED);
	assert_non_null(strstr(t.err.text, "webhook-timestamp is missing"));
	expect_early(&t, STANDARD_TIME STANDARD_SIGNATURE, SIGNATURE_REFUSED);
	expect_early(&t, STANDARD_ID STANDARD_TIME "webhook-signature: v1,\r\n", SIGNATURE_REFUSED);
}

static void test_signature__a_gitlab_token_is_judged_by_the_headers(void **state)
{
	struct trial t = trial_of(SIGNATURE_GITLAB, TOKEN "\n", "");

	(void)state;
	expect_early(&t, "X-Gitlab-Token: " TOKEN "\r\nX-Gitlab-Event: Push Hook\r\n",
		     SIGNATURE_VALID);
	assert_span(t.delivery.event, "Push Hook");
	expect_early(&t, "X-Gitlab-Token: " TOKEN "x\r\n", SIGNATURE_REFUSED);
	assert_null(strstr(t.err.text, TOKEN));
	expect_early(&t, "X-Gitlab-Token: mF_9\r\n", SIGNATURE_REFUSED);
	expect_early(&t, "X-Gitlab-Token:\r\n", SIGNATURE_ABSENT);
	expect_early(&t, "Authorization: Bearer " TOKEN "\r\n", SIGNATURE_ABSENT);
}

static void test_signature__the_id_of_gitlab_is_one_that_redeliveries_keep(void **state)
{
	struct trial t = trial_of(SIGNATURE_GITLAB, TOKEN, "");

	(void)state;
	expect_early(&t, "X-Gitlab-Token: " TOKEN "\r\nIdempotency-Key: a\r\nwebhook-id: b\r\n",
		     SIGNATURE_VALID);
	assert_span(t.delivery.id, "b");
	expect_early(&t, "X-Gitlab-Token: " TOKEN "\r\nIdempotency-Key: a\r\n", SIGNATURE_VALID);
	assert_span(t.delivery.id, "a");
	expect_early(&t,
		     "X-Gitlab-Token: " TOKEN "\r\nX-Gitlab-Event-UUID: c\r\n"
		     "X-Gitlab-Webhook-UUID: d\r\n",
		     SIGNATURE_VALID);
	assert_span(t.delivery.id, "c");
	assert_true(t.delivery.is_id_shared);
}

static void test_signature__a_gitlab_signing_token_requires_a_signature(void **state)
{
	struct trial t = trial_of(SIGNATURE_GITLAB, STANDARD_SECRET, STANDARD_BODY);

	(void)state;
	assert_int_equal(judge(&t, STANDARD_HEADERS "X-Gitlab-Event: Push Hook\r\n"),
			 SIGNATURE_VALID);
	assert_span(t.delivery.event, "Push Hook");
	expect_early(&t, "X-Gitlab-Token: " STANDARD_SECRET "\r\n", SIGNATURE_ABSENT);
}

static void test_signature__a_bearer_token_is_judged_by_the_headers(void **state)
{
	struct trial t = trial_of(SIGNATURE_BEARER, TOKEN, "");

	(void)state;
	expect_early(&t, "Authorization: bearer  " TOKEN "\r\nIdempotency-Key: \"k\"\r\n",
		     SIGNATURE_VALID);
	assert_span(t.delivery.id, "k");
	expect_early(&t, "Authorization: Bearer " TOKEN "=\r\n", SIGNATURE_REFUSED);
	expect_early(&t, "Authorization: Bearer \r\n", SIGNATURE_ABSENT);
	expect_early(&t, "Authorization: Basic " TOKEN "\r\n", SIGNATURE_ABSENT);
}

static void test_signature__an_unusable_id_or_event_is_refused(void **state)
{
	struct trial t = trial_of(SIGNATURE_GITHUB, GITHUB_SECRET, GITHUB_BODY);
	char headers[512];

	(void)state;
	assert_int_equal(judge(&t, GITHUB_HEADER "X-GitHub-Delivery: a\tb\r\n"),
			 SIGNATURE_BAD_HEADER);
	assert_int_equal(judge(&t, GITHUB_HEADER "X-GitHub-Event: \xff\r\n"), SIGNATURE_BAD_HEADER);
	for (int extra = 0; extra < 2; extra++) {
		(void)snprintf(headers, sizeof(headers),
			       GITHUB_HEADER "X-GitHub-Delivery: %0*d\r\n",
			       SIGNATURE_ID_BYTES_MAX + extra, 0);
		assert_int_equal(judge(&t, headers),
				 extra == 0 ? SIGNATURE_VALID : SIGNATURE_BAD_HEADER);
	}
}

static void expect_bad_secret(enum signature_scheme scheme, struct span text)
{
	struct signature_secret secret;

	assert_int_equal(signature_secret_init(&secret, scheme, text, NULL), -EINVAL);
}

static void test_signature__an_unusable_secret_is_refused(void **state)
{
	char large[SIGNATURE_SECRET_BYTES_MAX + 1];

	(void)state;
	memset(large, 'a', sizeof(large));
	expect_bad_secret(SIGNATURE_GITHUB, span_of(large, sizeof(large)));
	expect_bad_secret(SIGNATURE_GITHUB, SPAN_LITERAL("\n"));
	expect_bad_secret(SIGNATURE_STANDARD, SPAN_LITERAL("whsec_"));
	expect_bad_secret(SIGNATURE_GITLAB, SPAN_LITERAL("whsec_not base64"));
	expect_bad_secret(SIGNATURE_BEARER, SPAN_LITERAL("two\nlines"));
	expect_bad_secret(SIGNATURE_GITLAB, SPAN_LITERAL("blank "));
}

static bool is_token(enum signature_scheme scheme, const char *text)
{
	struct signature_secret secret;

	assert_int_equal(signature_secret_init(&secret, scheme, span_str(text), NULL), 0);
	return signature_is_token(&secret);
}

static void test_signature__only_a_secret_that_is_transmitted_is_a_token(void **state)
{
	(void)state;
	assert_true(is_token(SIGNATURE_BEARER, TOKEN));
	assert_true(is_token(SIGNATURE_GITLAB, TOKEN));
	assert_false(is_token(SIGNATURE_GITLAB, STANDARD_SECRET));
	assert_false(is_token(SIGNATURE_STANDARD, STANDARD_SECRET));
	assert_false(is_token(SIGNATURE_GITHUB, " not valid\nin a header \xff"));
}

static void test_signature__the_name_of_a_scheme_is_parsed_back(void **state)
{
	enum signature_scheme scheme;

	(void)state;
	for (enum signature_scheme s = SIGNATURE_GITHUB; s <= SIGNATURE_BEARER; s++) {
		assert_int_equal(
			signature_scheme_parse(span_str(signature_scheme_name(s)), &scheme, NULL),
			0);
		assert_int_equal(scheme, s);
	}
	assert_int_equal(signature_scheme_parse(SPAN_LITERAL("git"), &scheme, NULL), -EINVAL);
}
