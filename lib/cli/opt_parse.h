/*
 * What the parser knows of the options of a verb. Used by cli/opt alone.
 */
#ifndef CLI_OPT_PARSE_H
#define CLI_OPT_PARSE_H

#include "base/span.h"
#include "cli/opt.h"

/* The option of this name, without dashes, or letter; NULL where there is none. */
const struct opt *opt_find(const struct opt_verb *verb, struct span name);
const struct opt *opt_find_letter(const struct opt_verb *verb, char letter);

/* The question that was asked among the options, or NULL. */
const struct opt *opt_question(const struct opt_verb *verb);

#endif
