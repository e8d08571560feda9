/*
 * Chooses and checks the state directory of `hbmon watch`.
 */
#ifndef HBMON_VERBS_WATCH_STATE_H
#define HBMON_VERBS_WATCH_STATE_H

#include "bin/hbmon/verbs/watch_options.h"

/* Return whether a monitor must remember its state: it has a configuration file or a hook. */
bool watch_state_is_needed(const struct daemon_settings *settings, const struct watch_config *c);

/*
 * Return the directory that a monitor with this completed configuration uses without --state. It
 * may not exist, and the caller frees the string. Return NULL if the monitor needs no state, or
 * listens on port 0, which cannot identify it after a restart.
 */
char *watch_state_default(const struct daemon_settings *settings, const struct watch_config *c);

/* Create a result of watch_state_default unless it exists. Return 0 or a negative errno. */
[[nodiscard]] int watch_state_create(const char *directory, struct err *err);

/*
 * Check that other users cannot tamper with the state directory, because its contents determine
 * which hooks run and what input they get. Return 0 or an error of trust_check_state.
 */
[[nodiscard]] int watch_state_check(const char *directory, struct err *err);

#endif
