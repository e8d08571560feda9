/*
 * Implements `hbmon watch --check-config`.
 */
#ifndef HBMON_VERBS_WATCH_CHECK_H
#define HBMON_VERBS_WATCH_CHECK_H

#include "bin/hbmon/verbs/watch_options.h"

/* Validate a completed configuration and log its warnings. Return the exit status. */
enum exit_code watch_check(const struct daemon_settings *settings, const struct watch_config *c);

#endif
