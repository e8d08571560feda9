/*
 * once status, show, list, forget and gc: inspect and delete stored records.
 */
#ifndef ONCE_VERBS_RECORDS_H
#define ONCE_VERBS_RECORDS_H

#include "cli/opt.h"

extern const struct opt_verb status_verb, show_verb, list_verb, forget_verb, gc_verb;

#endif
