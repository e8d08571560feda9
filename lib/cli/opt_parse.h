/*
 * The lower-level functions of the command-line parser: they look up an option in a verb's table,
 * and examine the arguments of a verb. Used by the other cli/opt modules, and by the code that
 * reads the configuration files of daemons.
 */
#ifndef CLI_OPT_PARSE_H
#define CLI_OPT_PARSE_H

#include "base/err.h"
#include "base/span.h"
#include "cli/opt.h"

/* Return the option with this long name (without dashes) or letter, or NULL if there is none. */
const struct opt *opt_find(const struct opt_verb *verb, struct span name);
const struct opt *opt_find_letter(const struct opt_verb *verb, char letter);

/*
 * Return the first specified flag that has an `answer` function (see struct opt), such as
 * --show-store, or NULL. Call this after the options have been parsed.
 */
const struct opt *opt_question(const struct opt_verb *verb);

/* Why a command line was refused. */
struct opt_refusal {
	struct err err;
	char guess[64]; /* the option at fault with its dashes, OPT_ADVICE_NO_OPERAND, or empty */
	bool is_unknown_option;
};

/* Like opt_parse, but also identify the mistake, for cli/opt_advice. tool may be NULL. */
enum exit_code opt_parse_line(const struct opt_tool *tool, const struct opt_verb *verb, int argc,
			      char **argv, struct opt_operands *operands_out,
			      struct opt_refusal *refusal);

struct opt_outline {
	const char *first_operand; /* before "--"; NULL if there is none */
	bool has_command; /* there is "--", or an option such as -c */
	bool has_unknown_option;
};

/* Describe the arguments of a verb without storing, validating or rearranging them. */
struct opt_outline opt_outline(const struct opt_verb *verb, int argc, char **argv);

/*
 * Return whether the arguments of a verb contain `request`, such as "--help", in the place of an
 * option. It does not count as the value of another option, after an unknown option, or after "--".
 * If the verb runs a command, it must precede the operands, except in the form NAME --help.
 */
bool opt_asks(const struct opt_verb *verb, int argc, char **argv, const char *request);

#endif
