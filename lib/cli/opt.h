/*
 * Table-driven command-line parsing. A tool is a table of verbs, and each verb has a table of
 * options. The tables drive the parser, --help, --version and --dump-options. Scripts in dev/ use
 * the dump to generate completions and to check the man pages.
 *
 *	static struct map_config map = { .separator = '\t' };
 *	static const struct opt map_options[] = {
 *		OPT_FLAG("quiet", 'q', map_config, is_quiet, "print only errors"),
 *		OPT_NUMBER("key", 'k', map_config, field, "FIELD", 1, 65535, "hash this field"),
 *		OPT_CHAR("separator", 0, map_config, separator, "SEP", "split fields at SEP"),
 *		{ .name = NULL },
 *	};
 *
 * The parser accepts --name, --name=value, --name value, -x, -xvalue, -x value and -xy. Options may
 * be mixed with operands. Option parsing stops at "--", or at the first word of a command that the
 * verb runs (see command_at). A negative number such as -5 is an operand.
 *
 * A usage error prints its reason on stderr, followed by a hint if there is one, and exits with
 * status 64. --help, -h, "TOOL help" and "TOOL help VERB" print help.
 */
#ifndef CLI_OPT_H
#define CLI_OPT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/exit.h"
#include "os/out.h"

/* Each kind is described at its constructor below, such as OPT_FLAG. */
enum opt_kind {
	OPT_KIND_FLAG,
	OPT_KIND_TEXT,
	OPT_KIND_CHAR,
	OPT_KIND_NUMBER,
	OPT_KIND_DECIMAL,
	OPT_KIND_SIZE,
	OPT_KIND_DURATION,
	OPT_KIND_SECONDS,
	OPT_KIND_CHOICE,
	OPT_KIND_TEXTS,
	OPT_KIND_FD,
};

enum {
	OPT_OPTIONS_MAX = 128, /* options of one verb */
	OPT_TEXTS_MAX = 16, /* values of a repeatable option, unless its row sets .max */
	OPT_TEXTS_CAPACITY = 256 /* the highest .max of a repeatable option */
};

struct opt_texts {
	size_t count;
	const char *items[OPT_TEXTS_CAPACITY]; /* point into argv */
};

/* A smaller target for an OPT_TEXTS row without .max, for settings that exist in large numbers. */
struct opt_few_texts {
	size_t count;
	const char *items[OPT_TEXTS_MAX];
};

/* What shell completion offers for an option's argument or a verb's operands. */
enum opt_hint {
	OPT_HINT_NONE,
	OPT_HINT_FILE,
	OPT_HINT_DIR,
	OPT_HINT_NAME /* the first operand is a name that `TOOL list` prints */
};

/* Options that many verbs share. Help lists only their names, and refers to their manual page. */
enum opt_topic {
	OPT_TOPIC_NONE,
	OPT_TOPIC_STORE,
	OPT_TOPIC_TLS
};

/*
 * How an option affects who can use a daemon. A reload fails if it changes an address together with
 * an access setting; see daemon_settings_reload.
 */
enum opt_access {
	OPT_ACCESS_NONE,
	OPT_ACCESS_ADDRESS, /* a listening address that access settings protect */
	OPT_ACCESS_SETTING,
	OPT_ACCESS_REVOKING /* files whose replacement revokes clients: only unsetting it counts */
};

/* A set of options of one verb; see cli/opt_value.h. */
struct opt_set {
	uint64_t bits[OPT_OPTIONS_MAX / 64]; /* by index in the option table */
};

struct opt_operands {
	char *const *items; /* NULL-terminated, so a command can be passed to execvp */
	size_t count;
	size_t dashes_at; /* the number of operands before "--", or SIZE_MAX without one */
	struct opt_set given; /* the options that the command line specified */
};

/*
 * Run a verb and return its exit status. Results go to out, which opt_main flushes and checks
 * afterwards.
 */
typedef enum exit_code opt_run(const void *config, struct opt_operands operands, struct out *out);

/* A row of an option table. Write it with one of the constructors below. */
struct opt {
	const char *name; /* long name without dashes; NULL ends a table */
	char letter; /* 0: none */
	enum opt_kind kind;
	/* The argument's name in help, such as FILE. If it is PERCENT, a number may end in %. */
	const char *argument;
	const char *help; /* one phrase, in lower case, without a period */
	size_t offset, size; /* of the target member in the verb's config */
	int value; /* what a flag stores */
	uint64_t min, max; /* inclusive bounds of numbers, sizes and durations; see OPT_TEXTS_MAX */
	const char *const *choices; /* OPT_CHOICE: NULL-terminated */
	/* OPT_TEXT, OPT_TEXTS: return the reason why text is invalid, or NULL if it is valid. */
	const char *(*validate)(const char *text);
	/*
	 * Long names, separated by spaces, of the options that cannot be combined with this one.
	 * A flag also conflicts with any option that stores another value at the same offset.
	 */
	const char *conflicts;
	enum opt_hint hint;
	enum opt_topic topic;
	enum opt_access access;
	bool is_operand; /* replaces the first operand, so a command starts one position earlier */
	bool is_command; /* gives the command, so that its arguments need not follow "--" */
	bool is_reloadable; /* a daemon adopts a new value on SIGHUP; otherwise it must restart */
	bool is_command_line_only; /* not a key in the configuration file of a daemon */
	bool is_hidden; /* omitted from help and completions; for test hooks and aliases */
	/*
	 * For a query flag such as --show-store: runs instead of the verb, and no operands are
	 * required. If the tool's first verb has the flag, the verb may be omitted too.
	 */
	opt_run *answer;
};

/*
 * The constructors of rows. Their parameters are, in this order:
 *
 *	name, letter	the long name, and the short name or 0
 *	tag, member	the value is stored in this member of `struct tag`
 *	arg		the argument's name in help; a flag has none
 *	low, high	for the numeric kinds: inclusive bounds, in the unit of the member
 *	...		the help text, and then any other fields, such as .hint = OPT_HINT_FILE
 *
 * Each comment starts with the type that the member must have. A row does not compile if the member
 * has another type, or if a parameter is missing.
 */

/* int: set to 1. */
#define OPT_FLAG(name, letter, tag, member, ...) \
	OPT_FLAG_VALUE(name, letter, tag, member, 1, __VA_ARGS__)

/* int: set to `number`, so that several flags can share a member. */
#define OPT_FLAG_VALUE(name, letter, tag, member, number, ...) \
	OPT_ROW(OPT_KIND_FLAG, OPT_IF_INT, name, letter, tag, member, .value = (number), \
		.help = __VA_ARGS__)

/* const char *: points into argv. */
#define OPT_TEXT(name, letter, tag, member, arg, ...) \
	OPT_ROW(OPT_KIND_TEXT, OPT_IF_TEXT, name, letter, tag, member, .argument = (arg), \
		.help = __VA_ARGS__)

/* struct opt_texts or struct opt_few_texts: each occurrence appends a value. */
#define OPT_TEXTS(name, letter, tag, member, arg, ...) \
	OPT_ROW(OPT_KIND_TEXTS, OPT_IF_TEXTS, name, letter, tag, member, .argument = (arg), \
		.help = __VA_ARGS__)

/* char: one byte, or an escape such as \t, \0 or \n. */
#define OPT_CHAR(name, letter, tag, member, arg, ...) \
	OPT_ROW(OPT_KIND_CHAR, OPT_IF_CHAR, name, letter, tag, member, .argument = (arg), \
		.help = __VA_ARGS__)

/* uint64_t: an integer. */
#define OPT_NUMBER(name, letter, tag, member, arg, low, high, ...) \
	OPT_ROW(OPT_KIND_NUMBER, OPT_IF_UINT64, name, letter, tag, member, .argument = (arg), \
		.min = (low), .max = (high), .help = __VA_ARGS__)

/* uint64_t: thousandths, so 0.35 is stored as 350. */
#define OPT_DECIMAL(name, letter, tag, member, arg, low, high, ...) \
	OPT_ROW(OPT_KIND_DECIMAL, OPT_IF_UINT64, name, letter, tag, member, .argument = (arg), \
		.min = (low), .max = (high), .help = __VA_ARGS__)

/* uint64_t: bytes, written as 64K, 1M or 2G. */
#define OPT_SIZE(name, letter, tag, member, arg, low, high, ...) \
	OPT_ROW(OPT_KIND_SIZE, OPT_IF_UINT64, name, letter, tag, member, .argument = (arg), \
		.min = (low), .max = (high), .help = __VA_ARGS__)

/* uint64_t: milliseconds, written with a unit, as 500ms, 10s or 5m. */
#define OPT_DURATION(name, letter, tag, member, arg, low, high, ...) \
	OPT_ROW(OPT_KIND_DURATION, OPT_IF_UINT64, name, letter, tag, member, .argument = (arg), \
		.min = (low), .max = (high), .help = __VA_ARGS__)

/* uint64_t: milliseconds, like OPT_DURATION, but a bare number such as 5 or 0.5 means seconds. */
#define OPT_SECONDS(name, letter, tag, member, arg, low, high, ...) \
	OPT_ROW(OPT_KIND_SECONDS, OPT_IF_UINT64, name, letter, tag, member, .argument = (arg), \
		.min = (low), .max = (high), .help = __VA_ARGS__)

/* int: the index of the argument in `names`, a NULL-terminated array. */
#define OPT_CHOICE(name, letter, tag, member, arg, names, ...) \
	OPT_ROW(OPT_KIND_CHOICE, OPT_IF_INT, name, letter, tag, member, .argument = (arg), \
		.choices = (names), .help = __VA_ARGS__)

/* int: an open descriptor, which child processes do not inherit. */
#define OPT_FD(name, letter, tag, member, arg, ...) \
	OPT_ROW(OPT_KIND_FD, OPT_IF_INT, name, letter, tag, member, .argument = (arg), \
		.help = __VA_ARGS__)

/* The row for --json. The struct must have an int member is_json. */
#define OPT_JSON(tag) OPT_FLAG("json", 'j', tag, is_json, "print one JSON object per line")

/* Private to the constructors. if_type expands to the _Generic associations of the valid types. */
#define OPT_ROW(row_kind, if_type, long_name, short_name, tag, member, ...) \
	{ .name = (long_name), \
	  .letter = (short_name), \
	  .kind = (row_kind), \
	  .offset = _Generic(&((struct tag *)0)->member, if_type(offsetof(struct tag, member))), \
	  .size = sizeof(((struct tag *)0)->member), \
	  __VA_ARGS__ }
#define OPT_IF_INT(at) int * : (at)
#define OPT_IF_CHAR(at) char * : (at)
#define OPT_IF_UINT64(at) uint64_t * : (at)
#define OPT_IF_TEXT(at) const char ** : (at)
#define OPT_IF_TEXTS(at) struct opt_texts * : (at), struct opt_few_texts * : (at)

/* A heading in a list of verbs or options in --help. Groups are in the order of that list. */
struct opt_group {
	const char *title; /* NULL terminates a list */
	const char *first; /* the name of the first verb or option under the heading */
};

struct opt_verb {
	const char *name;
	const char *summary;
	const char *page; /* the manual page that describes the verb; NULL: that of the tool */
	const char *operands; /* as shown in help, such as "FILE..."; "" for none */
	const char *instead; /* advice added to an operand count error; may be NULL */
	enum opt_hint hint;
	size_t operands_min, operands_max;
	/*
	 * Position (starting at 1) of the operand that begins a command, or 0 if there is none. All
	 * later arguments, including options, belong to that command.
	 */
	size_t command_at;
	bool needs_dashes; /* the command must follow "--" */
	/* Warn if an argument of the command is a long option of the verb, unless after "--". */
	bool warns_of_late_options;
	const struct opt *options;
	const struct opt_group *groups; /* NULL: all options are listed under one heading */
	void *config; /* filled by the parser; its initial contents are the defaults */
	opt_run *run;
};

struct opt_tool {
	const char *name;
	const char *summary;
	const struct opt_verb *const *verbs; /* terminated by NULL */
	/*
	 * The verb to run if the first argument is not a verb, or NULL if a verb is required. A
	 * file operand that is spelled like a verb must then be written with its directory:
	 * ./check.
	 */
	const char *default_verb;
	bool shows_default_options; /* --help lists the options of the default verb */
	const struct opt_group *groups; /* NULL: all verbs are listed under one heading */
	const char *examples; /* lines for the end of --help, each ending in a newline; or NULL */
};

/*
 * Serve as the body of main: select the verb, parse its arguments, run it, and check that the
 * output was written. Return the exit status.
 */
int opt_main(const struct opt_tool *tool, int argc, char **argv);

/*
 * Parse one verb's arguments into verb->config. argv[0] is the first argument after the verb's
 * name. The operands are moved to the front of argv, and *operands_out points to them. Return
 * EXIT_YES, or EXIT_USAGE with the reason in err.
 */
struct err;
enum exit_code opt_parse(const struct opt_verb *verb, int argc, char **argv,
			 struct opt_operands *operands_out, struct err *err);

#endif
