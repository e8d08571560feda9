/*
 * Converts event causes to and from text. See hbmon-watch(1) for the causes of state changes.
 */
#include "bin/hbmon/event/event_cause.h"

#include <stdio.h>

#include "base/array.h"
#include "base/num.h"

#include "base/banned.h"

/* The causes up to CAUSE_ISOLATED are named in peer_cause_names. */
static const char *const names[] = {
	[CAUSE_STABLE] = "stable",
	[CAUSE_MAINTENANCE] = "maintenance",
	[CAUSE_DEGRADED] = "degraded",
	[CAUSE_RECOVERED] = "recovered",
	[CAUSE_ACKNOWLEDGED] = "acknowledged",
	[CAUSE_FORGOTTEN] = "forgotten",
	[CAUSE_MISCONFIGURED] = "misconfigured",
	[CAUSE_PENDING] = "pending",
	[CAUSE_DUPLICATE] = "duplicate",
	[CAUSE_REFUSED] = "refused",
	[CAUSE_NO_RESPONSE] = "timeout",
	[CAUSE_DNS] = "dns",
	[CAUSE_TLS] = "tls",
	[CAUSE_PROTOCOL] = "protocol",
	[CAUSE_BODY] = "body",
	[CAUSE_SLOW] = "slow",
	[CAUSE_CERTIFICATE] = "certificate",
	[CAUSE_PARTIAL] = "partial",
	[CAUSE_INTERMITTENT] = "intermittent",
	[CAUSE_HTTP_STATUS] = "status",
	[CAUSE_TIMEOUT] = "late",
	[CAUSE_START_FAILED] = "failed",
	[CAUSE_UNREAD] = "unread",
};

static const char *kind_name(enum event_cause_kind kind)
{
	return kind <= CAUSE_ISOLATED ? peer_cause_names[kind] : names[kind];
}

static bool has_status(enum event_cause_kind kind)
{
	return kind == CAUSE_EXIT || kind == CAUSE_HTTP_STATUS;
}

struct event_cause event_cause_from_peer(enum peer_cause cause, uint8_t exit_status)
{
	return (struct event_cause){ .kind = (enum event_cause_kind)cause,
				     .status = cause == PEER_EXIT ? exit_status : 0 };
}

enum peer_cause event_cause_to_peer(struct event_cause cause)
{
	return cause.kind <= CAUSE_ISOLATED ? (enum peer_cause)cause.kind : PEER_NO_CAUSE;
}

const char *event_cause_text(struct event_cause cause, char buffer[static EVENT_CAUSE_TEXT_BYTES])
{
	if (!has_status(cause.kind))
		return kind_name(cause.kind);
	(void)snprintf(buffer, EVENT_CAUSE_TEXT_BYTES, "%s:%u", kind_name(cause.kind),
		       cause.status);
	return buffer;
}

struct event_cause event_cause_parse(struct span text)
{
	size_t colon = span_find(text, ':');
	bool has_colon = colon < text.len;
	uint64_t status = 0;

	if (has_colon && num_parse(span_from(text, colon + 1), 0, UINT16_MAX, &status) < 0)
		return (struct event_cause){ .kind = CAUSE_NONE };
	for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
		enum event_cause_kind kind = (enum event_cause_kind)i;

		/* A cause with a status must have one, as in "exit:3", and any other must not. */
		if (has_status(kind) == has_colon &&
		    span_equal(span_of(text.data, colon), span_str(kind_name(kind))))
			return (struct event_cause){ .kind = kind, .status = (uint16_t)status };
	}
	return (struct event_cause){ .kind = CAUSE_NONE };
}
