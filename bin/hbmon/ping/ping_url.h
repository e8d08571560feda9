/*
 * Parses the URLs with which periodic jobs report over HTTP. They have the same form as those of
 * the healthchecks.io service:
 *
 *	/ping/ID[/start|/fail|/log|/EXIT-STATUS][?rid=RUN]
 */
#ifndef HBMON_PING_PING_URL_H
#define HBMON_PING_PING_URL_H

#include <stdint.h>

#include "base/span.h"

enum {
	PING_URL_TOKEN_BYTES = 64
};

enum ping_action {
	PING_START,
	PING_END,
	PING_LOG
};

/* The spans point into the request. */
struct ping_url {
	struct span id;
	enum ping_action action;
	uint8_t status; /* for PING_END; /fail stands for 1 */
	struct span run_id; /* may be empty */
};

/* Return whether text consists of 1 to PING_URL_TOKEN_BYTES letters, digits, "-" and "_". */
bool ping_url_is_token(struct span text);

/*
 * Parse the path and the query of a request. Extra slashes around the action are ignored, and so is
 * "create=0" or "create=1" of healthchecks.
 *
 * Return 0, -ENOENT for a path outside the scheme, -EINVAL for an invalid rid, or -ENOTSUP for a
 * success with any other parameter. A job must not stay up by mistake, so:
 *
 * - A success is accepted only if every part of its URL is understood.
 * - A failure, which is "fail" or any nonzero integer, is accepted with any query.
 */
[[nodiscard]] int ping_url_parse(struct span path, struct span query, struct ping_url *out);

#endif
