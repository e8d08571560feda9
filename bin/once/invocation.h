/*
 * One call of once run. invocation.c decides from the record what the call must do, and
 * attempts.c runs the command.
 */
#ifndef ONCE_INVOCATION_H
#define ONCE_INVOCATION_H

#include "os/out.h"
#include "bin/once/shared/command.h"
#include "bin/once/shared/common.h"

/* The table in run.c describes each option. */
struct run_config {
	struct once_options common;
	struct command_options command;
	/* --keep-for (0: forever) and --wait (UINT64_MAX: not set), --lost-after (0: not set) */
	uint64_t kept_ms, wait_ms, lost_ms;
	const char *text, *slot, *match; /* NULL: none */
	/* --keep always, --no-wait, --quiet and --diverge */
	int keeps_all, never_waits, is_quiet, may_diverge;
	int status_fd; /* 0: none */
};

struct invocation {
	const struct run_config *config;
	struct once_target target;
	const char *base_key; /* the key without its slot; NULL: there is no --slot */
	char *const *argv;
	uint64_t print; /* fingerprint of the command */
	uint64_t kept_s; /* the lifetime of the result, or REQUEST_FOREVER; 0: none was chosen */
	uint64_t wait_ms; /* UINT64_MAX: no limit */
	bool has_default_wait; /* no option was given: wait for a recovery, and to store a result */
	/* The outcome, for --status-fd. */
	const char *result_name; /* NULL until there is one */
	unsigned code; /* the command's exit status */
	bool is_part; /* the replayed output was truncated */
	bool is_late; /* the command was terminated at its time limit */
};

/* Replay the stored result, or run the command. Return the exit status. */
enum exit_code invocation_run(struct invocation *in, struct out *out);

/* Return whether the command may run again after a crash, without a probe or an operator. */
bool invocation_may_rerun(const struct invocation *in);

/*
 * Claim the record that was last read, run the command with retries, and store the result. A
 * crashed record gets the probe of --on-crash first. Return the exit status, or EXIT_RETRY without
 * setting result_name if another process has changed the record.
 */
enum exit_code attempts_run(struct invocation *in);

#endif
