/*
 * Logs refused connections, streams and logins.
 *
 * Any peer can cause a refusal, so each reason is logged at most once in ten seconds. The next line
 * for that reason reports how many were suppressed.
 */
#ifndef PAXOSD_REFUSAL_LOG_H
#define PAXOSD_REFUSAL_LOG_H

#include <stdint.h>

#include "base/span.h"
#include "daemon/log.h"
#include "net/address.h"

enum {
	REFUSAL_LOG_REASONS = 16
};

/* Set log and leave the rest zero. */
struct refusal_log {
	const struct daemon_log *log;
	struct refusal_reason {
		const char *text;
		uint64_t quiet_until_ms, suppressed;
	} reasons[REFUSAL_LOG_REASONS]; /* private */
};

/*
 * Log a refusal to the struct refusal_log at arg. reason is one of at most REFUSAL_LOG_REASONS
 * string literals. address may be NULL and user may be empty.
 */
void refusal_log_add(void *arg, const char *reason, const struct address *address,
		     struct span user);

/*
 * Log that the connection limit was reached. is_evicted is true if an idle connection was closed,
 * and false if the new connection was refused. Each case is a separate reason for refusal_log_add,
 * with the same rate limit. Matches http_server_config.on_full.
 */
void refusal_log_full(void *arg, const struct address *address, bool is_evicted);

#endif
