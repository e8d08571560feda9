/*
 * A receiver is a destination for alerts, declared by a [receiver NAME] section: Alertmanager,
 * mail, a command or a webhook. See hbmon-receivers(5).
 *
 * This module makes single delivery attempts. The caller decides what to send, when, and whether to
 * retry. Attempts never block the loop, and receivers share no queue or connection.
 */
#ifndef HBMON_NOTIFY_RECEIVER_H
#define HBMON_NOTIFY_RECEIVER_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "bin/hbmon/notify/notification.h"

struct child_loop;
struct config_section;
struct config_section_type;
struct loop;
struct silence;

/* Reference counted, so that an attempt survives a reload. */
struct receiver;

/* The timing keys of a [receiver] section. The caller applies all but timeout_ms. */
struct receiver_route {
	uint64_t after_ms; /* send only incidents that last this long unacknowledged */
	uint64_t repeat_ms; /* remind at this interval until acknowledged; 0 for never */
	uint64_t group_wait_ms; /* collect related incidents for this long */
	/*
	 * Nonzero if the destination forgets alerts: send all firing incidents again at this
	 * interval, even if they are acknowledged.
	 */
	uint64_t refresh_ms;
	uint64_t timeout_ms; /* of one command or request */
};

/* What receivers run on. Both must outlive all receivers. */
struct receiver_context {
	struct loop *loop;
	struct child_loop *children;
};

extern const struct config_section_type receiver_section;

/*
 * Create a receiver from a section that is not a pattern, and read the files that it names. The
 * section is not needed afterwards, and context is copied. If context is NULL, the receiver only
 * serves to validate the section, and cannot send. Return 0, or -EINVAL with the file and line in
 * err.
 */
[[nodiscard]] int receiver_open(struct receiver **out, const struct config_section *section,
				const struct receiver_context *context, struct err *err);

/* Add a reference, and return r. */
struct receiver *receiver_retain(struct receiver *r);

/*
 * Drop a reference. An attempt holds its own until it reports its result. Dropping the last one
 * aborts any requests to the slower members of an Alertmanager cluster. r may be NULL.
 */
void receiver_release(struct receiver *r);

/* Return the name of the section. */
const char *receiver_name(const struct receiver *r);

/* Return the timing keys, which are valid as long as r. */
const struct receiver_route *receiver_route(const struct receiver *r);

/* The settings by which a receiver selects incidents. NULL matches everything. */
struct receiver_filter {
	const char *groups, *severities;
	bool is_excluded; /* the receiver counts as absent */
};

/* Return the keys groups and severities, for receiver_settings_select. They belong to r. */
struct receiver_filter receiver_filter(const struct receiver *r);

/*
 * Receive the result of an attempt. error is NULL on success. Otherwise it is one line without
 * secrets that includes the other side's text, and is valid during the call. is_rejected means that
 * the receiver calls the message invalid (HTTP status 400, 413 or 422). The callback may start
 * another attempt and release the receiver.
 */
typedef void receiver_done_fn(void *arg, const struct err *error, bool is_rejected);

/*
 * Start an attempt. n is not needed after the call. on_done is called once, from the loop, within
 * about timeout_ms for each request; a recovery at Alertmanager takes several. Attempts may run
 * concurrently.
 */
void receiver_send(struct receiver *r, const struct notification *n, receiver_done_fn *on_done,
		   void *arg);

/*
 * Return the receiver's silence (bin/hbmon/notify/silence.h), or NULL unless it is Alertmanager.
 */
struct silence *receiver_silence(const struct receiver *r);

/* After a failed attempt, return the pause that the destination has asked for, or 0. */
uint64_t receiver_retry_after_ms(const struct receiver *r);

/*
 * Abort all running attempts of r without calling their callbacks, and kill their commands. This
 * includes the attempts of other callers, such as test messages.
 */
void receiver_cancel(struct receiver *r);

#endif
