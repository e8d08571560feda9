/*
 * Suggests what to type instead when a user has guessed a verb or an option that does not exist.
 * The advice only accompanies the usage error: the tool never runs what the user may have meant.
 */
#ifndef CLI_OPT_ADVICE_H
#define CLI_OPT_ADVICE_H

#include "base/buf.h"
#include "cli/opt.h"

/* The guess that stands for a missing operand. */
#define OPT_ADVICE_NO_OPERAND "--"

/*
 * Return the advice for a well-known guess, or NULL. The guess is an option with its dashes, or a
 * verb if `verb` is NULL.
 */
const char *opt_advice_find(const struct opt_tool *tool, const struct opt_verb *verb,
			    const char *guess);

/* Append a sentence that lists the options of the verb or, if that is NULL, the tool's verbs. */
void opt_advice_list(const struct opt_tool *tool, const struct opt_verb *verb, struct buf *hint);

/* Write a line "advice VERB GUESSES TEXT", as opt_dump would, for each row of the tool. */
void opt_advice_dump(const struct opt_tool *tool, struct out *out);

#endif
