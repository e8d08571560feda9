/*
 * One call of once run or once step. invocation.c decides from the record what the call must do,
 * and attempts.c runs the command.
 */
#ifndef ONCE_INVOCATION_H
#define ONCE_INVOCATION_H

#include "common.h"
#include "os/out.h"
#include "step_context.h"

/* The options of both verbs. The tables in run.c describe each one. */
struct run_config {
	struct once_options common;
	/* --keep-for (0: forever), --wait (UINT64_MAX: not set), --lost-after, --max-out (bytes) */
	uint64_t kept_ms, wait_ms, lost_ms, output_max;
	/* --retries, --retry-delay, --time-limit and --end-at; the last two are 0 if not set */
	uint64_t retries, retry_delay_ms, limit_ms, end_ms;
	const char *slot, *on_crash, *match, *retry_on; /* NULL: none */
	/* --keep always, --no-wait, --no-store-wait, --replay-only, --quiet and --manual */
	int keeps_all, never_waits, skips_store_wait, only_replays, is_quiet, is_manual;
	int reruns_failed; /* --replay-ok */
	int status_fd; /* 0: none */
	int logs_to_status; /* --log-to-status */
	int ignores_program; /* --ignore-program */
	int crash_at; /* for tests: an enum crash_point in attempts.c */
};

struct invocation {
	const struct run_config *config;
	struct once_target target;
	const struct store_options *store_options;
	const struct step_child *step; /* NULL for a run */
	char *const *argv;
	uint64_t print; /* fingerprint of the command; never 0, which stands for any command */
	uint64_t kept_ms; /* 0: forever */
	uint64_t wait_ms; /* UINT64_MAX: no limit */
	bool has_default_wait; /* no option was given: wait for a recovery, and to store a result */
	bool is_quiet;
	/* The outcome, for --status-fd. */
	const char *result_name; /* NULL until there is one */
	unsigned code; /* the command's exit status */
	bool is_part; /* the replayed output was truncated */
	bool is_late; /* the command was terminated at its time limit */
};

/* Replay the stored result, or run the command. Return the exit status. */
enum exit_code invocation_run(struct invocation *in, struct out *out);

/* Log an error and return EXIT_IO if the caller needs output that was not stored completely. */
enum exit_code invocation_check_output(const struct invocation *in);

/* Return whether the command may run again after a crash, without a probe or an operator. */
bool invocation_may_rerun(const struct invocation *in);

/*
 * Claim the record that was last read, run the command with retries, and store the result. A
 * crashed record gets the probe of --on-crash first. Return the exit status, or EXIT_RETRY without
 * setting result_name if another process has changed the record.
 */
enum exit_code attempts_run(struct invocation *in);

/* Return whether a --retry-on list is valid and, if code is not 0, contains that exit status. */
bool attempts_status_is_listed(const char *list, unsigned code);

#endif
