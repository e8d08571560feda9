/*
 * Identifies a log directory to other hosts, by the random contents of DIR/identity. The path would
 * not identify it: a directory can be moved, and different hosts, such as CI runners, have
 * different directories at the same path.
 */
#ifndef TPC_COORD_VERBS_LOG_IDENTITY_H
#define TPC_COORD_VERBS_LOG_IDENTITY_H

#include <limits.h>

#include "base/err.h"
#include "client/step/binding.h"

struct log_identity {
	char id[KEY_IDENTITY_BYTES]; /* not terminated by NUL */
	char description[sizeof("the log /") + PATH_MAX + PATH_MAX]; /* with the absolute path */
};

/* Read the identity of a log directory, or create it. Return 0 or a negative errno. */
[[nodiscard]] int log_identity_load(struct log_identity *out, const char *dir, struct err *err);

/*
 * Like log_identity_load, but change nothing. A directory without an identity has claimed no name,
 * so it gets one that matches no claim. Return 0 or a negative errno.
 */
[[nodiscard]] int log_identity_read(struct log_identity *out, const char *dir, struct err *err);

#endif
