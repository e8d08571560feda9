/*
 * Options as data. A tool is a table of verbs, a verb a table of options; from the same table come
 * the parser, --help, --version, and --dump-options, from which dev/ makes the completions and
 * checks the man page.
 *
 *	static struct map_config map = { .separator = '\t' };
 *	static const struct opt map_options[] = {
 *		{ .name = "field", .letter = 'k', .kind = OPT_NUMBER, .argument = "FIELD",
 *		  .min = 1, .max = 65535, .offset = offsetof(struct map_config, field),
 *		  .help = "hash this field of the line" },
 *		{ .name = NULL },
 *	};
 *
 * Understood: --name, --name=value, --name value, -x, -xvalue, -x value, -xy, options after
 * operands (but not after a command), and -- that ends them. A number such as -5 is an operand. An
 * error is one line on stderr and exit code 64. --help, -h, TOOL help and TOOL help VERB give help.
 */
#ifndef CLI_OPT_H
#define CLI_OPT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/exit.h"
#include "os/out.h"

enum opt_kind {
	OPT_FLAG, /* int: .value is stored */
	OPT_TEXT, /* const char *: a view of argv */
	OPT_CHAR, /* char: one byte, or \t \0 \n spelt out */
	OPT_NUMBER, /* uint64_t */
	OPT_DECIMAL, /* uint64_t thousandths: 8 0.35 */
	OPT_SIZE, /* uint64_t bytes: 64K 1M 2G */
	OPT_DURATION, /* uint64_t milliseconds: 500ms 10s 5m */
	OPT_SECONDS, /* the same; a number without a unit is seconds: 5, 0.5 */
	OPT_CHOICE, /* int: index into .choices */
	OPT_TEXTS, /* struct opt_texts: each time it is given adds one */
	OPT_FD, /* int: an open descriptor, which commands that the tool starts do not have */
};

enum {
	OPT_TEXTS_MAX = 16
};

struct opt_texts {
	size_t count;
	const char *items[OPT_TEXTS_MAX]; /* views of argv */
};

/* What a shell offers behind the option. */
enum opt_hint {
	OPT_HINT_NONE,
	OPT_HINT_FILE,
	OPT_HINT_DIR,
	OPT_HINT_NAME /* of operands: the first one is a name that `TOOL list` writes */
};

struct opt_operands {
	char *const *items; /* with a NULL behind them, as execvp wants a command */
	size_t count;
};

/* Does the verb's work; the answer goes to `out`, which is flushed and checked afterwards. */
typedef enum exit_code opt_run(const void *config, struct opt_operands operands, struct out *out);

struct opt {
	const char *name; /* long name without dashes; NULL ends a table */
	char letter; /* 0: none */
	enum opt_kind kind;
	const char *argument; /* as in help: FILE, N; a number of PERCENT may end with % */
	const char *help; /* one sentence, lower case, no full stop */
	size_t offset; /* of the target in the verb's config */
	int value; /* OPT_FLAG */
	uint64_t min, max; /* numbers, sizes, durations */
	const char *const *choices; /* OPT_CHOICE, ends with NULL */
	/* OPT_TEXT: return the reason why text is invalid, or NULL if it is valid. */
	const char *(*validate)(const char *text);
	/*
	 * Long names, separated by spaces, of the options that cannot be combined with this one.
	 * A flag also conflicts with any option that stores another value at the same offset.
	 */
	const char *conflicts;
	enum opt_hint hint;
	bool is_operand; /* stands for the first operand, so that a command begins one earlier */
	bool is_hidden; /* test hooks, names known from other tools: not in help and completions */
	/*
	 * A flag that is a question: this runs instead of the verb, and no operand is missing. It
	 * may also stand where a verb is missing, if the first one has it.
	 */
	opt_run *answer;
};

/* --json of tools that write records; a macro, because initialisers cannot call. */
/* clang-format off */
#define OPT_JSON(config) \
	{ .name = "json", .letter = 'j', .kind = OPT_FLAG, .value = 1, \
	  .offset = offsetof(struct config, is_json), .help = "print one JSON object per line" }
/* clang-format on */

struct opt_verb {
	const char *name;
	const char *summary;
	const char *operands; /* as in help: "FILE..."; "" for none */
	const char *instead; /* where there are none: what to give for one; may be NULL */
	enum opt_hint hint;
	size_t operands_min, operands_max;
	/*
	 * The operand with this number (1 is the first) is a command: what stands behind it belongs
	 * to it, options included. 0: there is none.
	 */
	size_t command_at;
	const struct opt *options;
	void *config; /* filled by the parser; its defaults are its initial value */
	opt_run *run;
};

/* A heading in the list of verbs in --help. It applies from first_verb up to the next heading. */
struct opt_group {
	const char *title; /* NULL terminates a list */
	const char *first_verb;
};

struct opt_tool {
	const char *name;
	const char *summary;
	const struct opt_verb *const *verbs; /* terminated by NULL */
	/*
	 * The verb that is meant where the first word is none, or NULL: one must be named. An
	 * operand that is spelt like a verb is then written with its folder: ./check.
	 */
	const char *default_verb;
	bool shows_default_options; /* --help lists the options of the default verb */
	const struct opt_group *groups; /* NULL: all verbs are listed under one heading */
	const char *examples; /* lines for the end of --help, each ending in a newline; or NULL */
};

/* The body of main: finds the verb, parses, runs, checks the output. Returns the exit code. */
int opt_main(const struct opt_tool *tool, int argc, char **argv);

/*
 * Parses the arguments of one verb (argv[0] is the first behind the verb's name) into its config;
 * operands are moved to the front of argv and counted. EXIT_YES, or EXIT_USAGE with a reason.
 */
struct err;
enum exit_code opt_parse(const struct opt_verb *verb, int argc, char **argv,
			 struct opt_operands *operands_out, struct err *err);

#endif
