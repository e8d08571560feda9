/*
 * Renders an alert notification as text fields for people, such as a summary, and as JSON for
 * programs. Every type of receiver builds its message from this rendering.
 *
 * All fields are valid UTF-8 without control characters, except that the fields "text" and "output"
 * may contain newlines and tabs. The rendering does not depend on the current time, so a retry
 * sends the same message.
 */
#ifndef HBMON_NOTIFY_MESSAGE_H
#define HBMON_NOTIFY_MESSAGE_H

#include "base/arena.h"
#include "base/buf.h"
#include "bin/hbmon/notify/notification.h"

/* The placeholders of templates, and the variables of commands; see hbmon-receivers(5). */
enum message_field {
	MESSAGE_ID,
	MESSAGE_STATUS,
	MESSAGE_MONITOR,
	MESSAGE_SUMMARY,
	MESSAGE_TEXT,
	MESSAGE_COUNT,
	MESSAGE_SEVERITY,
	MESSAGE_PRIORITY,
	MESSAGE_STARTED,
	MESSAGE_ENDED,
	MESSAGE_URL,
	/* These are empty unless all incidents have the same value. */
	MESSAGE_TYPE,
	MESSAGE_NAME,
	MESSAGE_TITLE,
	MESSAGE_STATE,
	MESSAGE_GROUP,
	MESSAGE_ZONE,
	MESSAGE_CAUSE,
	MESSAGE_BLAME,
	MESSAGE_OUTPUT,
	MESSAGE_FIELDS
};

enum {
	MESSAGE_BODY_BYTES = 1 << 30 /* limit for buffers that hold all incidents */
};

extern const char *const message_field_names[MESSAGE_FIELDS];

struct message {
	const char *fields[MESSAGE_FIELDS]; /* never NULL */
	struct arena arena; /* private */
};

/* Render n, which is not needed afterwards. Release the result with message_release. */
void message_render(struct message *m, const struct notification *n);

/* Free the fields. */
void message_release(struct message *m);

/* Append the JSON object of n, which m was rendered from, and a newline. */
void message_write_json(const struct message *m, const struct notification *n, struct buf *out);

/*
 * Return a hash that is the same for each attempt to send a notification to this receiver, from any
 * monitor, and differs for other incidents, states and reminders. It ignores is_resolved.
 */
uint64_t message_key(const struct notification *n, const char *receiver);

#endif
