/*
 * Runs the user's command for `once KEY`, `once step` and `once try`. This module prepares the
 * command's input, runs each attempt, and pauses between retries. It does not read or write records
 * in the store.
 */
#ifndef ONCE_COMMAND_COMMAND_H
#define ONCE_COMMAND_COMMAND_H

#include "base/arena.h"
#include "base/exit.h"
#include "client/step/address.h"
#include "process/relay/held_output.h"
#include "bin/once/command/policy.h"

/* Points at which a test can make this process crash. */
enum crash_point {
	CRASH_NOWHERE,
	CRASH_LEASED,
	CRASH_CLAIMED,
	CRASH_RUNNING,
	CRASH_RAN,
	CRASH_KEPT
};

constexpr int COMMAND_INPUT_FDS = 64; /* lower descriptors are checked for input files */

/* Log "NAME: WHAT: REASON" for a negative errno, and return EXIT_IO. */
enum exit_code command_report_errno(const char *name, const char *what, int error);

/* --- Before the first attempt. */

/*
 * For --stdin, read standard input into *input, and replace it with a file that has those bytes.
 * Report a wait for input; if is_quiet, only to a terminal.
 * Log any failure, and return the exit status. The caller releases *input in any case.
 */
enum exit_code command_read_input(const struct command_options *o, bool is_quiet,
				  struct buf *input);

/* Like command_read_input, for a caller that does not need the bytes and is not quiet. */
enum exit_code command_save_input(const struct command_options *o);

/* Return whether standard input is a pipe or socket in which data is waiting. */
bool command_input_has_piped_data(void);

/* Return the fingerprint of a command, which is never 0. match may be NULL. */
uint64_t command_fingerprint(char *const *argv, const char *match, struct span input);

/* Return the fingerprint that binds a key. text is that of -c, and may be NULL. */
uint64_t command_fingerprint_of_key(const char *text, char *const *args, const char *match,
				    struct span input);

/*
 * Return -EINVAL if shell_check refuses the probe of --on-crash or the text of -c, which may be
 * NULL, or if that text would ignore its arguments.
 */
[[nodiscard]] int command_check_text(const struct command_options *o, const char *text,
				     char *const *args, struct err *err);

/*
 * Return -EINVAL if an argument or the text of -c, which may be NULL, names a pipe that a retry
 * would find empty, and otherwise 0.
 */
[[nodiscard]] int command_check_repeatable(const struct command_options *o, const char *text,
					   char *const *args, struct err *err);

/* Return the words that run text in a strict bash, with name as $0 and args from $1 on. */
char **command_for_text(struct arena *arena, const char *text, const char *name, char *const *args);

/* Block the termination signals, so that a result is recorded in any case. Store the old mask. */
void command_block_signals(sigset_t *before);

/* --- Attempts. */

struct once_command {
	const struct command_options *options;
	const char *name; /* for messages */
	/* The caller sets all but the variables, the deadline and the relays. */
	struct recorded_run run;
	struct output_relay_config output; /* by default, to our streams and to `out` and `err` */
	/* For the environment, which stays unchanged if key is NULL. */
	const char *key, *id;
	uint64_t attempt;
	struct run_address address; /* without its streams and process */
	bool hides_user;
	/* The state of the latest attempt. */
	bool is_running; /* the relay is open */
	struct output_relay relay;
	struct output_capture out, err; /* the start of stdout, and the end of stderr */
	struct recorded_result result;
	bool has_retry_text; /* its output has a text of --retry-if-output */
	bool has_reported_mismatch; /* private; a step judges its last attempt twice */
	int input_error; /* negative errno from relaying the input, or 0; already logged */
	int output_error; /* negative errno from forwarding the output, or 0 */
	uint64_t retry; /* the number of retries so far */
	struct output_capture ends[2]; /* private; of stdout and stderr, for has_retry_text */
	struct input_relay input;
	int64_t input_offsets[COMMAND_INPUT_FDS]; /* private; by descriptor, and -1 if not a file */
};

/* Initialize c, which must not move afterwards. The arguments must outlive it. */
void command_init(struct once_command *c, const struct command_options *options, const char *name);
void command_release(struct once_command *c);

/* Like command_init, for a command that will not get this process's standard input. */
void command_init_without_input(struct once_command *c, const struct command_options *options,
				const char *name);

void command_crash_if_requested(const struct once_command *c, enum crash_point point);

/*
 * Run one attempt, and set c->result. If it cannot be started, or a termination signal has already
 * arrived (c->result.end_signal), log why and return false.
 */
bool command_attempt(struct once_command *c);

/*
 * After a command from the operands could not be started, explain how `usage`, such as
 * "once step NAME", runs a shell function, if the command may be one.
 */
void command_suggest_export(const struct once_command *c, const char *usage);

/* Run the probe of --on-crash. Return its answer, EXIT_YES or EXIT_NO, or else EXIT_UNKNOWN. */
enum exit_code command_probe(struct once_command *c);

/* The parts of command_probe, for a caller that runs the probe itself. */
char **command_probe_words(const struct command_options *o, struct arena *arena,
			   bool discards_output);
enum exit_code command_probe_answer(const struct recorded_result *r, bool has_written_errors);
void command_report_inconclusive(const char *name, const struct recorded_result *r);

/*
 * Apply attempt_judge to the latest attempt, and correct c->result.end accordingly. Report a
 * failure that is not retried because no text of --retry-if-output has matched.
 */
enum attempt_verdict command_judge(struct once_command *c, enum attempt_kind kind);

/*
 * Return whether a retry would get the same input. If not, log why. A file on a descriptor other
 * than standard input must be unread. It is not rewound, because the caller may be reading it too.
 */
bool command_has_same_input(const struct once_command *c);

/* Count and announce a retry, and return the milliseconds for which to pause before it. */
uint64_t command_announce_retry(struct once_command *c);

/* Announce the retry, and sleep. If a signal arrives, record it in c->result and return false. */
bool command_pause(struct once_command *c);

/*
 * Discard the previous attempt's output with a warning, and open `held` if the next attempt's must
 * be held. Return 0 or a negative errno.
 */
[[nodiscard]] int command_hold_output(const struct once_command *c, struct held_output *held);

/* Deliver any held output, and return code. Lost output is logged, and turns 0 into EXIT_IO. */
enum exit_code command_deliver_output(struct once_command *c, struct held_output *held,
				      enum exit_code code);

#endif
