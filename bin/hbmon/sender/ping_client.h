/*
 * Reports one run of a job to a ping URL of Healthchecks, or of a monitor's ping-listen.
 *
 * The URL is a secret, so no message contains it. Failures are only logged as warnings.
 *
 *	client = ping_client_start(loop, url);                 // as the job starts
 *	ping_client_finish(client, status, output);            // from the loop; this stops it
 *	ping_client_free(client);
 */
#ifndef HBMON_SENDER_PING_CLIENT_H
#define HBMON_SENDER_PING_CLIENT_H

#include "base/err.h"
#include "base/span.h"
#include "net/loop.h"

struct ping_client;

/* Return whether text is meant as a URL, even a mistyped one, and not as addresses or a name. */
bool ping_client_is_url(const char *text);

/* Return 0, or a negative errno if reports cannot be sent to url. err does not quote it. */
[[nodiscard]] int ping_client_check_url(const char *url, struct err *err);

/*
 * Set *out to the URL in a secret file, which the caller frees. Return 0 or a negative errno. err
 * quotes neither the URL, nor a path that names no file.
 */
[[nodiscard]] int ping_client_read_url(const char *path, char **out, struct err *err);

/* Begin to report the start of a run. url has been checked, and is borrowed. */
struct ping_client *ping_client_start(struct loop *loop, const char *url);

/*
 * Report the end of the run, and stop the loop within 30 seconds. output is copied, and has at
 * most HEARTBEAT_OUTPUT_BYTES.
 */
void ping_client_finish(struct ping_client *c, uint8_t status, struct span output);

/* Return whether the end has been reported, or has been given up. */
bool ping_client_is_done(const struct ping_client *c);

/* After ping_client_finish, allow at most five more seconds, because hbmon must stop. */
void ping_client_hurry(struct ping_client *c);

/* Warn if a report has not been delivered, and free the client. */
void ping_client_free(struct ping_client *c);

#endif
