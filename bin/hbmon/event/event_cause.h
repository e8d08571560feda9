/*
 * The cause field of a monitor's event: why a sender, job or probe changed its state, or how a run
 * of the hook ended.
 */
#ifndef HBMON_EVENT_EVENT_CAUSE_H
#define HBMON_EVENT_EVENT_CAUSE_H

#include <stdint.h>

#include "base/span.h"
#include "core/detect/peer.h"

enum event_cause_kind {
	/* From the failure detector (enum peer_cause). Actions also use EXIT. */
	CAUSE_NONE = PEER_NO_CAUSE,
	CAUSE_HEARD = PEER_HEARD,
	CAUSE_RESTARTED = PEER_RESTARTED,
	CAUSE_SILENT = PEER_SILENT,
	CAUSE_GONE = PEER_GONE,
	CAUSE_EXIT = PEER_EXIT,
	CAUSE_LEAVE = PEER_LEAVE,
	CAUSE_MISSED = PEER_MISSED,
	CAUSE_HUNG = PEER_HUNG,
	CAUSE_UNREACHABLE = PEER_UNREACHABLE,
	CAUSE_ISOLATED = PEER_ISOLATED,
	/* Flap suppression and operator requests. */
	CAUSE_STABLE,
	CAUSE_MAINTENANCE,
	CAUSE_DEGRADED,
	CAUSE_RECOVERED,
	CAUSE_ACKNOWLEDGED,
	CAUSE_FORGOTTEN,
	/* Another monitor has a duplicate name or other observers. */
	CAUSE_MISCONFIGURED,
	CAUSE_PENDING, /* no run of a job has had an outcome yet */
	CAUSE_DUPLICATE, /* several senders use one name */
	/* Failures and warnings of probes, which also use UNREACHABLE, EXIT and START_FAILED. */
	CAUSE_REFUSED,
	CAUSE_NO_RESPONSE,
	CAUSE_DNS,
	CAUSE_TLS,
	CAUSE_PROTOCOL,
	CAUSE_BODY,
	CAUSE_SLOW,
	CAUSE_CERTIFICATE,
	CAUSE_PARTIAL, /* also of a monitor whose hook has failed */
	CAUSE_INTERMITTENT,
	CAUSE_HTTP_STATUS,
	/* Results of actions. */
	CAUSE_TIMEOUT,
	CAUSE_START_FAILED,
	/* Standard output was not being read. */
	CAUSE_UNREAD
} __attribute__((packed));

enum {
	EVENT_CAUSE_TEXT_BYTES = 16
};

struct event_cause {
	enum event_cause_kind kind;
	uint16_t status; /* exit status for CAUSE_EXIT, HTTP status for CAUSE_HTTP_STATUS, else 0 */
};

/* Convert a cause from the failure detector. exit_status is used only with PEER_EXIT. */
struct event_cause event_cause_from_peer(enum peer_cause cause, uint8_t exit_status);

/* Return the failure detector's cause, or PEER_NO_CAUSE if the cause has another origin. */
enum peer_cause event_cause_to_peer(struct event_cause cause);

/* Return the cause as it appears in output, such as "gone" or "exit:3". May use the buffer. */
const char *event_cause_text(struct event_cause cause, char buffer[static EVENT_CAUSE_TEXT_BYTES]);

/* Parse the result of event_cause_text. Unrecognized text yields CAUSE_NONE. */
struct event_cause event_cause_parse(struct span text);

#endif
