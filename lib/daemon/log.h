/*
 * Structured logging for daemons: one event per line on standard error, as text or JSON.
 *
 *	DAEMON_LOG(&journal, INFO, "peer", "linked", "member", name);
 *
 *	2026-11-21T09:30:00.123Z info peer: linked member=b
 *	{"time":"2026-11-21T09:30:00.123Z","level":"info","area":"peer",...,"member":"b"}
 *
 * The area is one word that names a part of the daemon, the text is fixed for each kind of event,
 * and keys are single words; programs may match on all three. A value that is empty or contains
 * spaces, quotes, backslashes or control characters is written as a JSON string.
 */
#ifndef DAEMON_LOG_H
#define DAEMON_LOG_H

#include <stdbool.h>

enum daemon_log_level {
	DAEMON_LOG_INFO,
	DAEMON_LOG_WARNING,
	DAEMON_LOG_ERROR
};

struct daemon_log {
	bool is_json;
};

/*
 * Log one event. words holds the area, the text, alternating keys and values, and NULL. A value
 * must not be NULL. A pair that would make the line exceed LIMIT_LOG_LINE_BYTES is omitted. Write
 * errors are ignored.
 */
void daemon_log_line(const struct daemon_log *j, enum daemon_log_level level,
		     const char *const *words);

/* Log one event: DAEMON_LOG(log, LEVEL, area, text, key, value, ...). */
#define DAEMON_LOG(j, level, ...) \
	daemon_log_line((j), DAEMON_LOG_##level, (const char *const[]){ __VA_ARGS__, NULL })

#endif
