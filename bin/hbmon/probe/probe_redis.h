/*
 * Checks whether a Redis or Valkey server answers PING. The target is a connection URL, such as an
 * application's REDIS_URL.
 */
#ifndef HBMON_PROBE_PROBE_REDIS_H
#define HBMON_PROBE_PROBE_REDIS_H

#include "bin/hbmon/probe/probe_database.h"

/* Parse such a URL. Return NULL, or the reason why text is invalid, which never quotes it. */
const char *probe_redis_parse(struct span text, struct url *out);

/* Log in if the URL has a password, and send PING. */
probe_database_fn probe_redis_converse;

#endif
