/*
 * Decides whether `hbmon wait` or `hbmon until` should give up early, because the process of --pid
 * has ended, or the command of --unless has succeeded.
 */
#ifndef HBMON_LIVE_GIVE_UP_H
#define HBMON_LIVE_GIVE_UP_H

#include "base/exit.h"
#include "bin/hbmon/live/check_runner.h"

struct give_up_options {
	uint64_t pid; /* or 0 */
	const char *unless; /* a text for SHELL_CONDITION; or NULL */
};

/* The rows of an option table, for a struct whose member give_up holds these options. */
#define GIVE_UP_OPTIONS(tag) \
	OPT_NUMBER("pid", 0, tag, give_up.pid, "PID", 1, INT32_MAX, \
		   "give up, with status 1, when this process has ended"), \
		OPT_TEXT("unless", 0, tag, give_up.unless, "COMMAND", \
			 "give up, with status 1, if COMMAND succeeds after a failed check", \
			 .is_command = true)

struct give_up {
	int pid_fd; /* readable once the process has ended; -1 without one that was running */
	/* private */
	struct give_up_options options;
	struct arena words;
	struct live_check unless;
};

/*
 * Validate the options, and find the process. Return EXIT_YES, or log a failure and return its
 * status. Release g in either case.
 */
enum exit_code give_up_open(struct give_up *g, struct give_up_options options);

/* Return whether there is a command, for which give_up_run_command needs an open runner. */
bool give_up_has_command(const struct give_up *g);

/*
 * Run the command, if there is one and the deadline has not passed. Return EXIT_YES unless it could
 * not be run or a signal has arrived; then log any failure, and return the status for the verb.
 */
enum exit_code give_up_run_command(struct give_up *g, struct check_runner *runner);

/* Return whether the process has ended, or the latest run of the command has succeeded. */
bool give_up_is_due(const struct give_up *g);

/* Log why give_up_is_due is true, and return EXIT_NO. */
enum exit_code give_up_report(const struct give_up *g);

/* After a timeout, log whether the command has hung or ended with an error. */
void give_up_report_deadline(const struct give_up *g);

void give_up_release(struct give_up *g);

#endif
