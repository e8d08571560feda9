/*
 * Implements `once each --dry-run`.
 */
#ifndef ONCE_VERBS_EACH_PREVIEW_H
#define ONCE_VERBS_EACH_PREVIEW_H

#include "os/out.h"
#include "bin/once/batch/survey.h"

/*
 * Print the commands that the batch would run if each of them succeeded, in their order, and a
 * summary. This only reads the store. Return the exit status.
 */
enum exit_code each_preview(const struct batch_survey *s, uint64_t failures_max, struct out *out);

#endif
