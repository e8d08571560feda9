/*
 * Extracts fields from the body of a webhook delivery, which is either JSON or GitHub's form
 * encoding of JSON ("payload=%7B..."). The format is recognized from the body, because signatures
 * do not cover Content-Type.
 *
 *	r = payload_open(&payload, body, &err);
 *	r = payload_field(&payload, SPAN_LITERAL("commits.0.id"), &value, &err);
 *	payload_release(&payload);
 *
 * A path consists of member names and array indexes, separated by periods. Indexes start at 0. A
 * member whose name contains a period cannot be addressed.
 *
 * No tree is built. The memory used is one copy of a form-encoded body, plus the fields returned.
 * Each component of a path costs at most one pass over the body.
 */
#ifndef RPC_WEBHOOK_PAYLOAD_H
#define RPC_WEBHOOK_PAYLOAD_H

#include "base/arena.h"
#include "base/err.h"
#include "base/span.h"

enum {
	PAYLOAD_FIELD_BYTES_MAX = 64 << 10
};

struct payload {
	struct span json; /* the JSON text: the body itself, or the decoded form field */
	struct arena arena; /* private */
};

/* Return whether path is well-formed: no component is empty. */
bool payload_is_path(struct span path);

/*
 * Check the syntax of a body, which must remain valid until payload_release. Return 0, or -EBADMSG
 * if it is not exactly one JSON value or is nested deeper than LIMIT_JSON_DEPTH. A failure leaves
 * nothing to release.
 */
[[nodiscard]] int payload_open(struct payload *payload, struct span body, struct err *err);

/*
 * Set *value_out to the text of a field: a string without its quotes and escapes, or a number,
 * "true" or "false" exactly as the sender wrote it. The text is valid UTF-8 without NUL, is
 * followed by a NUL, and remains valid until payload_release. Errors, whose messages name the path:
 *
 *	-ENOENT		the field does not exist or is null
 *	-EINVAL		the field is an object or an array, or contains NUL or invalid UTF-8
 *	-EMSGSIZE	the field is longer than PAYLOAD_FIELD_BYTES_MAX
 *	-EBADMSG	a name on the path occurs twice in its object, so the command's own JSON
 *			parser might see another value than the one that was checked
 */
[[nodiscard]] int payload_field(struct payload *payload, struct span path, struct span *value_out,
				struct err *err);

/* Free the decoded body and the fields. A zeroed or released payload is allowed. */
void payload_release(struct payload *payload);

#endif
