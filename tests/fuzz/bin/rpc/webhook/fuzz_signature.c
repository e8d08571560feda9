/*
 * Fuzzes the verification of webhooks. The input is header lines, a NUL and a body. It is also
 * tried as a secret. Both steps of the verification must agree, and a secret that is not in the
 * corpus must accept nothing.
 */
#include "bin/rpc/webhook/signature.h"

#include "fuzz/fuzz.h"
#include "net/http/http_parse.h"

static struct span find_header(const void *arg, const char *name)
{
	return http_parse_header(*(const struct span *)arg, name);
}

static bool is_accepted(enum signature_scheme scheme, struct span text,
			const struct signature_request *request)
{
	struct signature_secret secret;
	struct signature_delivery delivery;
	enum signature_verdict early, verdict;
	struct err err;

	if (signature_secret_init(&secret, scheme, text, &err) < 0)
		return false;
	early = signature_check_headers(&secret, request, &err);
	verdict = signature_verify(&secret, request, &delivery, &err);
	fuzz_require(verdict != SIGNATURE_NEEDS_BODY);
	fuzz_require(early == SIGNATURE_NEEDS_BODY || early == verdict);
	if (verdict != SIGNATURE_VALID)
		return verdict == SIGNATURE_BAD_HEADER;
	fuzz_require(delivery.id.len <= SIGNATURE_ID_BYTES_MAX);
	fuzz_require(span_find(delivery.id, '\n') == delivery.id.len);
	return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct span input = span_of(data, size);
	const struct span headers = span_of(data, span_find(input, '\0'));
	const struct signature_request request = { .header = find_header,
						   .arg = &headers,
						   .body = span_from(input, headers.len + 1),
						   .now_s = 1614265330 };

	for (enum signature_scheme s = SIGNATURE_GITHUB; s <= SIGNATURE_BEARER; s++) {
		(void)is_accepted(s, input, &request);
		(void)is_accepted(s, SPAN_LITERAL("secret"), &request);
		(void)is_accepted(s, SPAN_LITERAL("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"),
				  &request);
		fuzz_require(!is_accepted(s, SPAN_LITERAL("qT4vZx81LmWc02hRb7Ky"), &request));
	}
	return 0;
}
