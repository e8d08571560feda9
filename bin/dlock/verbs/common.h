/*
 * Declares the verbs of dlock and the helpers that they share.
 */
#ifndef DLOCK_VERBS_COMMON_H
#define DLOCK_VERBS_COMMON_H

#include <stddef.h>
#include <stdint.h>

#include "base/exit.h"
#include "cli/opt.h"
#include "client/open/kubernetes.h"
#include "client/open/options.h"
#include "client/recipes/lock.h"

extern const struct opt_verb run_verb, guard_verb, who_verb, list_verb, check_verb, break_verb;
extern const struct opt_verb acquire_verb, renew_verb, release_verb;

/*
 * Option table rows for --no-wait and its flock(1) aliases. struct config must have an int member
 * is_try.
 */
#define NO_WAIT_OPTION(config, long_name, short_name, hides) \
	OPT_FLAG(long_name, short_name, config, is_try, "exit with status 75 if the lock is held", \
		 .is_hidden = hides, .conflicts = "wait")
#define NO_WAIT_OPTIONS(config) \
	NO_WAIT_OPTION(config, "no-wait", 'n', false), \
		NO_WAIT_OPTION(config, "nonblock", 0, true), NO_WAIT_OPTION(config, "nb", 0, true)

/* The option table row for --also. struct config must have a struct opt_texts member also. */
#define ALSO_OPTION(config) \
	OPT_TEXTS("also", 0, config, also, "NAME", \
		  "take this lock too, without risk of deadlock (repeatable)", \
		  .max = LOCK_NAMES_MAX - 1)

/* The store options of client/open/options.h, extended by the store that holds only locks. */
#define LOCK_STORE_OPTIONS STORE_OPTION_ROWS(store_url_validate_for_locks, ", kubernetes:")
#define LOCK_STORE_OPTIONS_DEFAULTS \
	{ .timeout_ms = STORE_DEFAULT_TIMEOUT_MS, .open_kubernetes = store_open_kubernetes }

/* Return whether name is a valid lock name. Log an error if it is not. */
bool common_check_name(const char *name);

/* Like common_check_name, for a name and the arguments of --also. */
bool common_check_names(const char *name, const struct opt_texts *also);

/* Parse a fencing token, from 1 to INT64_MAX. Log an error and return false if text is invalid. */
bool common_parse_token(const char *text, uint64_t *out);

#endif
