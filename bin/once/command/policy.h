/*
 * Decides what the end of an attempt means, and whether a retry follows, for every verb of `once`.
 * The functions are pure.
 */
#ifndef ONCE_COMMAND_POLICY_H
#define ONCE_COMMAND_POLICY_H

#include "cli/opt.h"
#include "process/relay/recorded_run.h"

/* The options that the verbs with a command share. */
struct command_options {
	uint64_t output_max, retries, retry_delay_ms;
	uint64_t retry_max_ms; /* --retry-max-delay; UINT64_MAX: not set */
	struct opt_texts retry_texts; /* --retry-if-output */
	uint64_t limit_ms; /* --time-limit; 0: not set */
	uint64_t idle_limit_ms; /* --idle-limit, which only `once try` has; 0: not set */
	const char *on_crash, *retry_on; /* NULL: not set */
	int reads_input;
	int crash_at; /* an enum crash_point */
};

constexpr uint64_t COMMAND_RETRY_DELAY_MS = 1000;
constexpr unsigned COMMAND_SSH_ERROR = 255; /* the status of ssh after its connection has failed */

#define COMMAND_OPTIONS_DEFAULTS \
	{ .retry_delay_ms = COMMAND_RETRY_DELAY_MS, \
	  .retry_max_ms = UINT64_MAX, \
	  .output_max = 256 << 10 }

/* The values of --on-crash, terminated by NULL. One that ends in a colon is a prefix. */
extern const char *const command_policies[];

const char *command_validate_policy(const char *text);
const char *command_validate_statuses(const char *text);

/* Return whether --on-crash is rerun, or is a probe. */
bool command_options_allow_rerun(const struct command_options *o);
bool command_options_have_probe(const struct command_options *o);

/* Return whether output contains a text of --retry-if-output, in upper or lower case. */
bool command_options_match_output(const struct command_options *o, struct span output);

/* What an attempt belongs to. The comments say when a crash may be retried. */
enum attempt_kind : uint8_t {
	ATTEMPT_OF_KEY, /* or of an item of a batch: with --on-crash rerun */
	ATTEMPT_OF_STEP, /* with --on-crash rerun, or with a probe, which runs first */
	ATTEMPT_OF_RUNBOOK, /* always, because each step has its own record */
	ATTEMPT_OF_TRY /* after a time limit, or if --retry-on lists the status */
};

struct attempt_facts {
	enum attempt_kind kind;
	struct recorded_result result;
	uint64_t retry; /* the number of retries so far */
	bool has_retry_text; /* its output has a text of --retry-if-output */
};

enum attempt_verdict : uint8_t {
	ATTEMPT_LAST, /* it has succeeded, or the options ask for no further retry */
	ATTEMPT_CANCELED, /* they ask for one, but a signal has canceled it */
	ATTEMPT_UNSAFE, /* they ask for one, but the attempt may have done its work */
	ATTEMPT_RETRY
};

/*
 * Return what follows an attempt, and set *end to how it has ended. That differs from a->result.end
 * if the command has exited with status 124 or 255, and its outcome therefore counts as unknown.
 */
enum attempt_verdict attempt_judge(const struct command_options *o, const struct attempt_facts *a,
				   enum recorded_end *end);

/* Return the pause before a retry that follows `retry` earlier ones. */
uint64_t attempt_pause_ms(const struct command_options *o, uint64_t retry, uint64_t random_bits);

#endif
