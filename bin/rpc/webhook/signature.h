/*
 * Authenticates a webhook request (a "delivery") by its signature or token, and extracts the
 * delivery ID and the event name. Each scheme uses these headers:
 *
 *	scheme		credential		delivery ID		event
 *	github		X-Hub-Signature-256	X-GitHub-Delivery	X-GitHub-Event
 *	gitlab		X-Gitlab-Token		see below		X-Gitlab-Event
 *	standard	webhook-signature	webhook-id		none
 *	bearer		Authorization: Bearer	Idempotency-Key		none
 *
 * If a gitlab secret starts with "whsec_", it is a signing token. GitLab then signs its requests as
 * in the Standard Webhooks specification, and X-Gitlab-Token is not accepted. GitLab's delivery ID
 * is the header webhook-id or, in older versions of GitLab, Idempotency-Key. X-Gitlab-Event-UUID is
 * only a last resort, because an event that a webhook has triggered has the same UUID as the
 * original event.
 *
 * Verification has two steps, so that a server can refuse most requests before it reads the body:
 *
 *	verdict = signature_check_headers(&secret, &request, &err);     // optional
 *	...receive the body...
 *	verdict = signature_verify(&secret, &request, &delivery, &err);
 *
 * The headers suffice to accept or refuse a token, and to refuse a missing or malformed signature
 * or a stale timestamp. Tokens and signatures are compared in constant time, and messages never
 * contain them.
 *
 * Only the signature in webhook-signature protects the delivery ID and a timestamp, and no scheme
 * protects the event name. With the other credentials, an eavesdropper can replay a request under a
 * new ID, so use TLS.
 */
#ifndef RPC_WEBHOOK_SIGNATURE_H
#define RPC_WEBHOOK_SIGNATURE_H

#include <stdint.h>

#include "base/err.h"
#include "base/span.h"
#include "codec/digest/hmac.h"

enum {
	SIGNATURE_SECRET_BYTES_MAX = 4096,
	SIGNATURE_ID_BYTES_MAX = 100, /* also the limit of an event name */
	SIGNATURE_TOLERANCE_S = 300 /* how far webhook-timestamp may be from the current time */
};

enum signature_scheme {
	SIGNATURE_GITHUB,
	SIGNATURE_GITLAB,
	SIGNATURE_STANDARD,
	SIGNATURE_BEARER
};

/* A prepared secret. It owns no memory and may be copied. */
struct signature_secret {
	enum signature_scheme scheme;
	char id[17]; /* identifies the secret, without revealing it */
	bool is_standard; /* private: requests carry webhook-signature */
	struct hmac_key key; /* private */
	uint8_t token_sum[HMAC_BYTES]; /* private: the MAC of the secret itself */
};

/* Return the value of a header, whose name is not case-sensitive, or an empty span. */
typedef struct span signature_header_fn(const void *arg, const char *name);

struct signature_request {
	signature_header_fn *header;
	const void *arg;
	struct span body; /* exactly as received; signature_check_headers ignores it */
	uint64_t now_s; /* Unix time */
};

/*
 * Views of header values, in printable ASCII. Either is empty if the sender did not provide it. The
 * ID is the same in every redelivery, except in Gitea's.
 */
struct signature_delivery {
	struct span id, event;
	bool is_id_shared; /* other deliveries may have this ID, but they have another body */
};

/* Among several secrets of one route, the greatest verdict is the most informative. */
enum signature_verdict {
	SIGNATURE_ABSENT, /* the request has no credential of this scheme: status 401 */
	SIGNATURE_REFUSED, /* the credential is malformed, stale or wrong: status 401 */
	SIGNATURE_BAD_HEADER, /* authentic, but the ID or event name is unusable: status 400 */
	SIGNATURE_NEEDS_BODY, /* only from signature_check_headers */
	SIGNATURE_VALID
};

/* Parse "github", "gitlab", "standard" or "bearer". Return 0 or -EINVAL. */
[[nodiscard]] int signature_scheme_parse(struct span name, enum signature_scheme *out,
					 struct err *err);

/* Return the name that signature_scheme_parse accepts. */
const char *signature_scheme_name(enum signature_scheme scheme);

/*
 * Prepare a secret from the contents of its file, ignoring line endings at the end. For the schemes
 * standard and gitlab, "whsec_" introduces a key in base64; any other text is used as it is.
 *
 * Return 0, or -EINVAL if the secret is empty, too long or invalid base64, or if it is a token that
 * cannot be sent in a header.
 */
[[nodiscard]] int signature_secret_init(struct signature_secret *secret,
					enum signature_scheme scheme, struct span text,
					struct err *err);

/* Return whether senders transmit the secret itself, rather than a signature. */
bool signature_is_token(const struct signature_secret *secret);

/*
 * Judge a request by its headers alone. Any verdict but SIGNATURE_NEEDS_BODY is also what
 * signature_verify returns for every body. A refusal leaves a reason for the sender in err.
 */
[[nodiscard]] enum signature_verdict signature_check_headers(
	const struct signature_secret *secret, const struct signature_request *request,
	struct err *err);

/*
 * Judge a complete request, including its headers. Return SIGNATURE_VALID and set *delivery_out, or
 * return a refusal and leave a reason for the sender in err.
 */
[[nodiscard]] enum signature_verdict signature_verify(const struct signature_secret *secret,
						      const struct signature_request *request,
						      struct signature_delivery *delivery_out,
						      struct err *err);

#endif
