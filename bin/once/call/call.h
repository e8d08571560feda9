/*
 * Handles one call (invocation) of `once KEY -- COMMAND`. call.c decides from the key's record in
 * the store whether to run the command, and attempts.c runs it. If the command is a script with
 * steps, core/runbook treats each retry of the script as a new call.
 */
#ifndef ONCE_CALL_CALL_H
#define ONCE_CALL_CALL_H

#include "client/step/binding.h"
#include "bin/once/command/command.h"
#include "bin/once/runbook/progress.h"
#include "bin/once/variables/key_variables.h"

enum once_result {
	ONCE_UNDECIDED, /* as after a failure of the store */
	ONCE_RAN,
	ONCE_CUT_SHORT,
	ONCE_BUSY,
	/* With the following results, no command has run and nothing has been logged. */
	ONCE_REPLAYED,
	ONCE_REUSED, /* the key belongs to another command */
	ONCE_VARIABLE_DIFFERS, /* the command is the same, but a variable that it names is not */
	ONCE_IN_DOUBT,
};

struct once_call {
	struct once_run run;
	struct run_observer observer;
	const struct command_options *options;
	char *const *argv;
	const char *base_key; /* the key without its slot; NULL: there is no --slot */
	uint64_t print, base_print; /* as in struct run_header */
	struct buf variables; /* that the command line names, from command_variables_find */
	const char
		*directory; /* from key_variables_describe_directory; NULL: the key is not bound */
	uint64_t kept_s; /* the lifetime of the result, or REQUEST_FOREVER; 0: none was chosen */
	uint64_t wait_ms; /* --wait; 0 if it is not set */
	uint64_t lost_ms; /* --lost-after; 0: not set */
	bool has_default_wait; /* no option was given: wait for a recovery, and to store a result */
	unsigned final_code; /* --keep STATUS: it finishes the run, as 0 does; 0: not set */
	bool keeps_failure, is_quiet, skips_flush;
	bool is_silent; /* print logs only after a failure; is_quiet is set too */
	bool has_own_input; /* the command gets the standard input of this process */
	bool is_exempt; /* --diverge lets the command and its variables differ from the key's */
	/* Results. */
	struct once_command *command; /* while the observer may be called; or NULL */
	enum once_result result;
	struct variable_conflict conflict; /* for ONCE_VARIABLE_DIFFERS */
	unsigned code; /* the command's exit status */
	bool is_confirmed; /* a probe or --assume-done calls it done, so its output is lost */
	bool is_output_masked; /* the stored standard output lacks a credential that was printed */
	bool is_late; /* the command was terminated at its time limit */
};

/* Put this call's command, variables and input file into the record, before claiming it. */
void once_call_bind(struct once_call *call);

/* Prepare the record for the success that --assume-done stores without a claim. */
void once_call_assume_done(struct once_call *call);

/* Put only the input file, or its absence, into the record. */
void once_call_bind_input(struct once_call *call);

/*
 * Return what the record that was last read means for this call, without contacting the store.
 * ONCE_UNDECIDED means that the command, or the probe of --on-crash, may run.
 */
enum once_result once_call_judge(struct once_call *call);

/*
 * Before a claim, check that the store has lost no data, or that --assume-done names the key, and
 * delete what an expired run has left. Log any failure, and return the exit status. After EXIT_YES,
 * read the record again unless *is_clear is set.
 */
enum exit_code once_call_clear_key(struct once_call *call, bool *is_clear);

/*
 * If this call is inside a `once step` whose ID is part of the key, bind the key to this store, so
 * that a retry of that step cannot use it in another store. Return the exit status.
 */
enum exit_code once_call_bind_store(const struct once_call *call, struct key_binding *binding);

/* Run the command if the record allows that, and set the results. Return the exit status. */
enum exit_code once_call_run(struct once_call *call);

/* Return whether the command may run again after a crash, without a probe or an operator. */
bool once_call_may_rerun(const struct once_call *call);

/*
 * Claim the record that was last read, run the command with retries, and store the result. A
 * crashed record gets the probe of --on-crash first. Return the exit status, or EXIT_RETRY without
 * a result if another process has changed the record. Only once_call_run calls this.
 */
enum exit_code once_call_attempt(struct once_call *call);

#endif
