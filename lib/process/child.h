/*
 * A command that this process starts: its arguments, environment and streams, its time, and how it
 * ended. This is what process/child_run (one command, without a loop) and process/child_loop (many
 * at once on net/loop) have in common; use one of those.
 *
 * A command that has ended is over: what it wrote until then is read, and nobody waits for the
 * processes that it leaves behind, also where they hold its streams. When its time is over, or by
 * child_stop, it is asked to end (SIGTERM) together with all that it has started, and after a time
 * of grace what is left of them is killed.
 */
#ifndef PROCESS_CHILD_H
#define PROCESS_CHILD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "process/descendants.h"

/* In place of a descriptor of child_config. */
enum {
	CHILD_INHERIT = 0, /* what this process has there */
	CHILD_PIPE = -1, /* a pipe to this process */
	CHILD_DEV_NULL = -2 /* /dev/null */
};

struct child_variable {
	const char *name, *value; /* a NULL value removes an inherited variable */
};

struct child_config {
	char *const *argv; /* looked for in PATH; NULL at the end */
	const char *shell; /* a command for /bin/sh, instead of argv */
	const struct child_variable *variables; /* besides our own, up to a name NULL; or NULL */
	bool has_only_variables; /* `variables` is the whole environment; nothing is inherited */
	int streams[3]; /* standard input, output and error: a descriptor of ours, or see above */
	/*
	 * A process group of its own: signals from a terminal do not reach it, and it cannot read
	 * from there. For commands of daemons.
	 */
	bool has_group;
	bool has_session; /* a session of its own, and so a group but no controlling terminal */
	int parent_death_signal; /* sent to the command when this thread exits; 0: none */
	volatile pid_t *pid_out; /* the child stores its process ID here before exec; or NULL */
	/* Called with the write end of an input pipe before the command starts; or NULL. */
	void (*on_input_pipe)(void *arg, int fd);
	void *arg;
	uint64_t timeout_ms; /* 0: none */
	uint64_t grace_ms; /* from SIGTERM to SIGKILL; 0: killed at once */
};

struct child_result {
	unsigned code; /* as a shell says it: 128 and the signal, where one ended it */
	int killed_by; /* the signal that ended it, or 0 */
	size_t killed_count; /* processes, including the command, that outlived the grace period */
	bool is_late; /* its time was over */
	bool is_cut; /* child_run: more was written than was kept */
	int error; /* child_run: of the output that could not be passed on */
	int end_signal; /* child_run: the last signal that asked for an end, or 0 */
};

struct child {
	int pipes[3]; /* our ends of CHILD_PIPE, non-blocking; -1: none, or closed */
	bool is_over;
	struct child_result result; /* when it is over */
	/* private */
	int child_fds[3]; /* the command's ends: of its outputs we keep them, see child_start */
	pid_t pid;
	bool has_ended, is_terminating;
	size_t unread[3]; /* in the pipes when it ended */
	uint64_t timeout_at_ms, kill_at_ms, grace_ms, pause_ms;
	struct descendant_tree tree; /* once it is asked to end */
};

/* Starts it. 0, or a negative errno: then there is nothing to release. */
int child_start(struct child *c, const struct child_config *config)
	__attribute__((warn_unused_result));

/*
 * Replace this process with the command, which is looked up as child_start does. `variables` is its
 * whole environment. Return only on failure, with a negative errno.
 */
int child_exec(char *const *argv, const struct child_variable *variables)
	__attribute__((warn_unused_result));

/* Kills it where it is not over; closes the pipes. */
void child_release(struct child *c);

/*
 * Sees whether it is over, and ends it when its time is. To be called after each SIGCHLD, and at
 * the point of clock_now_ms that it returns (UINT64_MAX: none).
 */
uint64_t child_poll(struct child *c);

/* As if its time were over; child_poll does the rest. */
void child_stop(struct child *c);

/* To the command alone. */
void child_signal(const struct child *c, int number);

/* Reads what it wrote on 1 or 2: a number of bytes, -EAGAIN: nothing yet, or 0: the end. */
int64_t child_read(struct child *c, int stream, void *bytes, size_t size)
	__attribute__((warn_unused_result));

/* Closes our end of a pipe, where there is one. */
void child_close(struct child *c, int stream);

#endif
