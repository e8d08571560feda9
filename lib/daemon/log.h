/*
 * What a daemon tells its operator, on stderr: one event a line.
 *
 *	DAEMON_LOG(&journal, INFO, "peer", "linked", "member", name);
 *
 *	2026-11-21T09:30:00.123Z info peer: linked member=b
 *	{"time":"2026-11-21T09:30:00.123Z","level":"info","area":"peer",...,"member":"b"}
 *
 * An area names a part of the daemon and is one word, keys are words, the text is fixed for each
 * kind of event: programs may look for all three. A value with blanks or quotes in it is quoted as
 * in JSON.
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
 * The words are area and text, then keys and values in turn, then NULL. A pair that would make the
 * line too long is left out.
 */
void daemon_log_line(const struct daemon_log *j, enum daemon_log_level level,
		     const char *const *words);

/* A macro, so that a call reads as the line that it makes. */
#define DAEMON_LOG(j, level, ...) \
	daemon_log_line((j), DAEMON_LOG_##level, (const char *const[]){ __VA_ARGS__, NULL })

#endif
