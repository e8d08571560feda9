/*
 * What the verbs of dlock share, and their list. Each module owns its options and its config.
 */
#ifndef DLOCK_COMMON_H
#define DLOCK_COMMON_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/exit.h"
#include "cli/opt.h"
#include "client/open/options.h"

extern const struct opt_verb run_verb, guard_verb, who_verb, list_verb, check_verb, break_verb;
extern const struct opt_verb acquire_verb, renew_verb, release_verb;

/* --no-wait, and how flock(1) calls it; a macro, because initialisers cannot call. */
/* clang-format off */
#define NO_WAIT_OPTION(config, long_name, short_name, hides) \
	{ .name = long_name, .letter = short_name, .kind = OPT_FLAG, .value = 1, \
	  .offset = offsetof(struct config, is_try), .is_hidden = hides, \
	  .conflicts = "wait", \
	  .help = "exit with status 75 if the lock is held" }
#define NO_WAIT_OPTIONS(config) \
	NO_WAIT_OPTION(config, "no-wait", 'n', false), \
	NO_WAIT_OPTION(config, "nonblock", 0, true), \
	NO_WAIT_OPTION(config, "nb", 0, true)
/* clang-format on */

/* Says on stderr that a lock cannot have this name. */
bool common_check_name(const char *name);

/* A token out of an operand; says on stderr what is wrong. */
bool common_parse_token(const char *text, uint64_t *out);

#endif
