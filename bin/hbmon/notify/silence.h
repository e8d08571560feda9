/*
 * Maintains a silence in Prometheus Alertmanager for the incidents that are acknowledged or in
 * maintenance. Alertmanager would otherwise keep sending reminders about them.
 *
 * The monitor creates one silence at each URL of the receiver. The silence matches the incidents by
 * ID, and therefore never covers a later incident. It expires soon unless the monitor renews it, so
 * the monitor need not remember it across a restart.
 */
#ifndef HBMON_NOTIFY_SILENCE_H
#define HBMON_NOTIFY_SILENCE_H

#include "bin/hbmon/notify/http_delivery.h"

/* These identify the silences of monitors. */
#define SILENCE_AUTHOR "hbmon"
#define SILENCE_COMMENT "Acknowledged or in maintenance"

struct silence;

/* The parts of a silence, as the contents of JSON strings. id is empty for a new silence. */
struct silence_fields {
	struct span id, start, end, incidents;
};

/* Append the body of a request that creates or replaces a silence. */
void silence_write(const struct silence_fields *f, struct buf *out);

/* Create a silence of no incidents. Both arguments are borrowed; receiver is a name for the log. */
struct silence *silence_new(struct http_delivery *http, const char *receiver);

/* Let the new s continue the silences of old, pairing their URLs in order. Either may be NULL. */
void silence_inherit(struct silence *s, const struct silence *old);

/* Return whether a request is running. s may be NULL. */
bool silence_is_busy(const struct silence *s);

/* Free s, which may be NULL. Its requests must have been canceled. */
void silence_free(struct silence *s);

/*
 * Silence exactly the incidents whose IDs are listed in ids, separated by "|". Call this whenever
 * they may have changed, and at least every ALERTMANAGER_REFRESH_MS. Failures are logged.
 */
void silence_update(struct silence *s, struct span ids);

/* Return the UUID in a response such as {"silenceID":"..."}, or an empty span. */
struct span silence_read_id(struct span response);

#endif
