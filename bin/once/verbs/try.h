/*
 * Declares `once try`, which retries a failed command without an idempotency key or a store.
 */
#ifndef ONCE_VERBS_TRY_H
#define ONCE_VERBS_TRY_H

#include "cli/opt.h"

extern const struct opt_verb try_verb;

#endif
