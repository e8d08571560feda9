/*
 * Connects a step to the once that encloses it, which runs either the runbook or an outer step.
 *
 * The enclosing once describes its run in an anonymous file, and sets ONCE_RUN for its command. A
 * step opens that file through /proc. The store's credentials therefore reach the steps without
 * being in the command's environment, and no step starts after the enclosing once has died.
 *
 * Each step also appends a line to the file when it starts and when it succeeds. The enclosing once
 * thus learns of a failed step even if the script ignores its exit status.
 */
#ifndef ONCE_STEP_CONTEXT_H
#define ONCE_STEP_CONTEXT_H

#include "base/arena.h"
#include "client/open/options.h"

#define STEP_VARIABLE "ONCE_RUN"

struct step_context {
	const char *key; /* of the run */
	const char *path; /* of the enclosing step; NULL if there is none */
	/* The key of the enclosing record, and its value for as long as the claim on it stands. */
	const char *claim_key, *claim_line;
	struct store_options store;
	bool is_quiet;
	bool has_log_output; /* standard output goes to the runbook's log, which is not a result */
};

/* --- The enclosing once. */

struct step_parent {
	char variable[80]; /* the change to the command's environment, as for supervisor_run */
	int fd; /* this and the following members are private */
	size_t context_size;
	bool has_log_output;
};

/* Publish the context of an attempt. If that fails, its steps report that they are not in a run. */
void step_parent_open(struct step_parent *p, const struct step_context *context);

/* In the command's process, note where standard output goes. This does not allocate. */
void step_parent_note_output(const struct step_parent *p);

/*
 * End the attempt, and return whether any step has started. If one has not succeeded, append its
 * name to unfinished.
 */
bool step_parent_close(struct step_parent *p, struct buf *unfinished);

/* --- A step. */

struct step_child {
	struct step_context context; /* has_log_output refers to this process */
	int fd, directory_fd; /* this and the following members are private */
	size_t context_size;
	char **environment;
	struct arena texts;
};

/*
 * Read the context. This process then adopts the environment and working directory of the run, so
 * that it uses the store exactly as the run does, whatever the script has changed since.
 *
 * On failure, log the reason and return the exit status. Call step_child_release in either case.
 */
enum exit_code step_child_join(struct step_child *c);
void step_child_release(struct step_child *c);

/* In the command's process, restore the step's environment and directory. Return 0 or -errno. */
int step_child_restore(const struct step_child *c) __attribute__((warn_unused_result));

/*
 * Report that the step has started or succeeded; print is the fingerprint of its command. Log any
 * failure, and return the exit status.
 */
enum exit_code step_child_report(const struct step_child *c, const char *name, uint64_t print,
				 bool has_succeeded);

/* Report that the step has failed. Call this before its standard output is closed. */
void step_child_report_failure(const struct step_child *c);

/* Report a step that has failed before step_child_join, because its options are invalid. */
void step_child_report_misuse(void);

/* Return whether standard input is a pipe from a step that has failed, and so may be incomplete. */
bool step_child_has_bad_input(const struct step_child *c);

#endif
