/*
 * The command of a run, a step or an undo: its input, its attempts and the pauses between them.
 * This module knows nothing about records.
 */
#ifndef ONCE_SHARED_COMMAND_H
#define ONCE_SHARED_COMMAND_H

#include "base/arena.h"
#include "cli/opt.h"
#include "process/recorded_run.h"
#include "address.h"

/* Points at which a test can make this process crash. */
enum crash_point {
	CRASH_NOWHERE,
	CRASH_LEASED,
	CRASH_CLAIMED,
	CRASH_RUNNING,
	CRASH_RAN,
	CRASH_KEPT
};

/* The options that once run and once step share. COMMAND_OPTIONS describes each one. */
struct command_options {
	uint64_t output_max, retries, retry_delay_ms;
	uint64_t limit_ms; /* --time-limit; 0: not set */
	const char *on_crash, *retry_on; /* NULL: not set */
	int reads_input;
	int crash_at; /* an enum crash_point */
};

#define COMMAND_OPTIONS_DEFAULTS { .retry_delay_ms = 1000, .output_max = 256 << 10 }

/* The values of --on-crash, terminated by NULL. One that ends in a colon is a prefix. */
extern const char *const command_policies[];

const char *command_validate_policy(const char *text);
const char *command_validate_statuses(const char *text);

/* Option table rows for a struct `config` whose member `command` is a struct command_options. */
/* clang-format off */
#define COMMAND_OPTIONS(config) \
	{ .name = "retries", .kind = OPT_NUMBER, .argument = "N", .max = 1000, \
	  .offset = offsetof(struct config, command.retries), \
	  .help = "retry a failed command up to N times (default: 0)" }, \
	{ .name = "retry-delay", .kind = OPT_DURATION, .argument = "TIME", \
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct config, command.retry_delay_ms), \
	  .help = "delay before the first retry, doubled for each further one (default: 1s)" }, \
	{ .name = "retry-on", .kind = OPT_TEXT, .argument = "STATUS,...", \
	  .validate = command_validate_statuses, \
	  .offset = offsetof(struct config, command.retry_on), \
	  .help = "retry only after these exit statuses" }, \
	{ .name = "time-limit", .kind = OPT_DURATION, .argument = "TIME", .min = 1, \
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct config, command.limit_ms), \
	  .help = "terminate an attempt after this long, with status 124" }, \
	{ .name = "on-crash", .kind = OPT_TEXT, .argument = "POLICY", \
	  .validate = command_validate_policy, .choices = command_policies, \
	  .offset = offsetof(struct config, command.on_crash), \
	  .help = "what to do if the outcome of the previous attempt is unknown: refuse " \
		  "(default), rerun or ask:COMMAND" }, \
	{ .name = "stdin", .kind = OPT_FLAG, .value = 1, \
	  .offset = offsetof(struct config, command.reads_input), \
	  .help = "read all of standard input first, and compare it like an argument" }, \
	{ .name = "max-out", .kind = OPT_SIZE, .argument = "SIZE", .max = 700 << 10, \
	  .offset = offsetof(struct config, command.output_max), \
	  .help = "maximum size of each stored output (default: 256K; 0: store none)" }, \
	{ .name = "crash-at", .kind = OPT_CHOICE, .argument = "STEP", .is_hidden = true, \
	  .choices = (const char *const[]){ "nowhere", "leased", "claimed", "running", "ran", \
					      "kept", NULL }, \
	  .offset = offsetof(struct config, command.crash_at), .help = "for tests: crash here" }
/* clang-format on */

/* Return whether --on-crash is rerun, or is a probe. */
bool command_options_allow_rerun(const struct command_options *o);
bool command_options_have_probe(const struct command_options *o);

/* Return whether --retry-on lists an exit status. */
bool command_options_retry_on(const struct command_options *o, unsigned code);

/* --- Before the first attempt. */

/*
 * For --stdin, read standard input into *input, and replace it with a file that has those bytes.
 * Report a wait for input; if is_quiet, only to a terminal.
 * Log any failure, and return the exit status. The caller releases *input in any case.
 */
enum exit_code command_read_input(const struct command_options *o, bool is_quiet,
				  struct buf *input);

enum command_input {
	COMMAND_INPUT_REPEATABLE, /* not a pipe or a socket, or one that is empty and closed */
	COMMAND_INPUT_IDLE,
	COMMAND_INPUT_HAS_DATA
};

/* Examine standard input without consuming it. Wait at most wait_ms while it is idle. */
enum command_input command_examine_input(int wait_ms);

/* Return the fingerprint of a command, which is never 0. match may be NULL. */
uint64_t command_fingerprint(char *const *argv, const char *match, struct span input);

/* Return the words that run text in a strict bash, with name as $0 and args from $1 on. */
char **command_for_text(struct arena *arena, const char *text, const char *name, char *const *args);

/* Block the termination signals, so that a result is recorded in any case. Store the old mask. */
void command_block_signals(sigset_t *before);

/* --- Attempts. */

struct command {
	const struct command_options *options;
	const char *name; /* for messages */
	/* The caller sets all but the variables, the deadline and the relay. */
	struct recorded_run run;
	struct output_relay_config output; /* by default, to our streams and to `out` and `err` */
	/* For the environment. */
	const char *key, *id;
	uint64_t attempt;
	struct run_address address; /* without its streams */
	bool hides_user;
	/* The state of the latest attempt. */
	bool is_running; /* the relay is open */
	struct output_relay relay;
	struct output_capture out, err; /* the start of stdout, and the end of stderr */
	struct recorded_result result;
	int output_error; /* negative errno from forwarding the output, or 0 */
	uint64_t retry; /* the number of retries so far */
	int64_t input_offset; /* private */
};

/* Initialize c, which must not move afterwards. The arguments must outlive it. */
void command_init(struct command *c, const struct command_options *options, const char *name);
void command_release(struct command *c);

void command_crash_if_requested(const struct command *c, enum crash_point point);

/* Run one attempt, and set c->result. If it cannot be started, log why and return false. */
bool command_attempt(struct command *c);

/* Run the probe of --on-crash. Return its answer, EXIT_YES or EXIT_NO, or else EXIT_UNKNOWN. */
enum exit_code command_probe(struct command *c);

/* Return whether the options ask for a retry after c->result, provided that one is safe. */
bool command_wants_retry(const struct command *c);

/* Return whether bash failed because a variable was unset. Only its message shows this. */
bool command_lacked_variable(const struct command *c);

/* Announce the retry, and sleep. If a signal arrives, record it in c->result and return false. */
bool command_pause(struct command *c);

#endif
