/*
 * Table-driven command-line parsing for all tools. Each tool has a table of verbs (subcommands),
 * and each verb has a table of options. The parser uses these tables, and the output of --help,
 * --version and --dump-options is generated from them. Scripts in dev/ read the output of
 * --dump-options to generate shell completions and to check the man pages.
 *
 * Each row of an option table names the member of the verb's config struct that receives the value:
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
 * be mixed with operands. Option parsing stops at "--" or, if the verb runs a command, at the first
 * word of that command. A negative number such as -5 is an operand.
 *
 * After a usage error, the tool prints the reason and any hint on stderr, and exits with status 64.
 * --help, -h, "TOOL help" and "TOOL help VERB" print help.
 */
#ifndef CLI_OPT_H
#define CLI_OPT_H

#include <stddef.h>
#include <stdint.h>

#include "base/exit.h"
#include "os/out.h"

/* The type of an option's value. Each kind is described below at its macro, such as OPT_FLAG. */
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
	OPT_OPTIONS_MAX = 128 /* the most options that one verb can have */
};

/*
 * The values of a repeatable option. Their number has no limit, unless the option's row sets .max.
 * The array lasts as long as the strings, which belong to argv or to the loaded configuration.
 */
struct opt_texts {
	size_t count;
	const char **items;
	size_t cap; /* private */
};

/* What shell completion offers for an option's argument or a verb's operands. */
enum opt_hint {
	OPT_HINT_NONE,
	OPT_HINT_FILE,
	OPT_HINT_DIR,
	OPT_HINT_NAME /* the first operand is a name that `TOOL list` prints */
};

/*
 * Marks an option as one of a group that many verbs share. Help lists only the names of such
 * options, and refers to the manual page that describes them.
 */
enum opt_topic {
	OPT_TOPIC_NONE,
	OPT_TOPIC_STORE,
	OPT_TOPIC_TLS
};

/*
 * How an option affects who can use a daemon. A new listening address takes effect only after a
 * restart. If a reload changed both an address and an access setting, the setting that is meant for
 * the new address would apply to the old one, so such a reload fails; see daemon_settings_reload.
 *
 * OPT_ACCESS_REVOKING is for an option that names a key file or a similar file, which is replaced
 * to revoke clients. Such a replacement is always allowed; only unsetting the option counts as a
 * change of access.
 */
enum opt_access {
	OPT_ACCESS_NONE,
	OPT_ACCESS_ADDRESS, /* a listening address that access settings protect */
	OPT_ACCESS_SETTING,
	OPT_ACCESS_REVOKING /* an access setting that counts as changed only if it is unset */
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
 * The function that runs a verb and returns its exit status. config holds the parsed options. The
 * function writes its results to out, which opt_main then flushes and checks for write errors.
 */
typedef enum exit_code opt_run(const void *config, struct opt_operands operands, struct out *out);

/* A row of an option table. Write it with one of the constructor macros below, such as OPT_FLAG. */
struct opt {
	const char *name; /* long name without dashes; NULL ends a table */
	char letter; /* the short name, or 0 if there is none */
	enum opt_kind kind;
	/* The argument's name in help, such as FILE. If it is PERCENT, a number may end in %. */
	const char *argument;
	const char *help; /* one phrase, in lower case, without a period */
	size_t offset, size; /* of the member that receives the value in the verb's config struct */
	int value; /* the value that a flag stores in its member */
	uint64_t min, max; /* inclusive bounds of a value; for OPT_TEXTS, max limits the count */
	const char *const *choices; /* OPT_CHOICE: the valid values, terminated by NULL */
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
	bool is_operand; /* takes the place of the first operand, like --via in `rpc call` */
	bool is_command; /* its value is the command to run, so no "--" is required */
	bool is_reloadable; /* a daemon adopts a new value on SIGHUP; otherwise it must restart */
	bool is_command_line_only; /* cannot be set in the configuration file of a daemon */
	bool is_hidden; /* omitted from help and completions; for test hooks and aliases */
	/*
	 * For a flag that only asks for information, such as --show-store: the function that runs
	 * instead of the verb. No operands are then required. If the tool's first verb has such a
	 * flag, the user may omit the name of the verb too.
	 */
	opt_run *answer;
};

/*
 * The constructor macros for the rows of an option table. Their parameters are, in this order:
 *
 *	name, letter	the long name, and the short name or 0
 *	tag, member	the value is stored in this member of `struct tag`
 *	arg		the argument's name in help; a flag has none
 *	low, high	for the numeric kinds: inclusive bounds, in the unit of the member
 *	...		the help text, and then any other fields, such as .hint = OPT_HINT_FILE
 *
 * The comment on each macro starts with the C type that the member must have. A row does not
 * compile if the member has another type, or if a parameter is missing.
 */

/* int: set to 1 if the flag is given. */
#define OPT_FLAG(name, letter, tag, member, ...) \
	OPT_FLAG_VALUE(name, letter, tag, member, 1, __VA_ARGS__)

/* int: set to `number`, so that several flags can share a member. */
#define OPT_FLAG_VALUE(name, letter, tag, member, number, ...) \
	OPT_ROW(OPT_KIND_FLAG, OPT_IF_INT, name, letter, tag, member, .value = (number), \
		.help = __VA_ARGS__)

/* const char *: the argument itself, which points into argv. */
#define OPT_TEXT(name, letter, tag, member, arg, ...) \
	OPT_ROW(OPT_KIND_TEXT, OPT_IF_TEXT, name, letter, tag, member, .argument = (arg), \
		.help = __VA_ARGS__)

/* struct opt_texts: each occurrence appends a value. */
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

/* uint64_t: a decimal number in thousandths, so 0.35 is stored as 350. */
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

/* int: the number of an open file descriptor, which child processes will not inherit. */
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
#define OPT_IF_TEXTS(at) struct opt_texts * : (at)

/*
 * A heading in the list of verbs or options that --help prints. An array of groups must be in the
 * same order as the verbs or options.
 */
struct opt_group {
	const char *title; /* NULL terminates a list */
	const char *first; /* the name of the first verb or option under the heading */
};

struct opt_verb {
	const char *name;
	const char *summary;
	const char *page; /* the manual page that describes the verb; NULL: that of the tool */
	const char *operands; /* as shown in help, such as "FILE..."; "" for none */
	const char *instead; /* advice for a wrong number of operands; may be NULL */
	enum opt_hint hint;
	size_t operands_min, operands_max;
	/*
	 * For a verb that runs a command: the position (starting at 1) of the operand that begins
	 * the command. All later arguments, including options, belong to that command. 0 for other
	 * verbs.
	 */
	size_t command_at;
	bool needs_dashes; /* the command must follow "--" */
	/*
	 * Warn if an argument of the command is spelled like a long option of the verb, because the
	 * user has probably put the option too late. Arguments after "--" cause no warning.
	 */
	bool warns_of_late_options;
	const struct opt *options;
	const struct opt_group *groups; /* NULL: all options are listed under one heading */
	void *config; /* filled by the parser; its initial contents are the defaults */
	opt_run *run;
	/* Lines for the verb's help, each ending in a newline. common/examples.bats runs them. */
	const char *example;
};

struct opt_tool {
	const char *name;
	const char *summary;
	const struct opt_verb *const *verbs; /* terminated by NULL */
	/*
	 * The verb to run if the first argument is not a verb, or NULL if a verb is required. With
	 * a default verb, a file that has the name of a verb must be written with its directory, as
	 * in ./check.
	 */
	const char *default_verb;
	/*
	 * The verbs that load each library of os/required_library only at its first use, separated
	 * by spaces, or "*" for all. That use must precede the first change that the verb makes.
	 */
	const char *lazy_verbs;
	bool needs_store; /* there is no default store, so the examples in help first name one */
	bool shows_default_options; /* --help lists the options of the default verb */
	const struct opt_group *groups; /* NULL: all verbs are listed under one heading */
	const char *examples; /* lines for the end of --help, each ending in a newline; or NULL */
};

/*
 * Serve as the body of main: select the verb, parse its arguments, run it, and check that the
 * output was written. Return the exit status, or die of SIGINT as cancel_exit describes.
 */
int opt_main(const struct opt_tool *tool, int argc, char **argv);

/* Like opt_main, for a caller that has more to do after the verb and calls cancel_exit itself. */
enum exit_code opt_main_run(const struct opt_tool *tool, int argc, char **argv);

/*
 * Parse one verb's arguments into verb->config. argv[0] is the first argument after the verb's
 * name. The operands are moved to the front of argv, and *operands_out points to them. Return
 * EXIT_YES, or EXIT_USAGE with the reason in err.
 */
struct err;
enum exit_code opt_parse(const struct opt_verb *verb, int argc, char **argv,
			 struct opt_operands *operands_out, struct err *err);

#endif
