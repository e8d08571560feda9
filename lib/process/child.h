/*
 * Starts a child process and tracks its streams, timeout and exit status. This is the common base
 * of process/child_run (one command, no event loop) and process/child_loop (many commands on
 * net/loop); use one of those.
 *
 * When a command exits by itself, it is finished: the output written until then can be read, and
 * its remaining descendants are not waited for, even if they hold its pipes open. On timeout or
 * child_stop, the command and its descendants get SIGTERM, and SIGKILL after the grace period. A
 * descendant that is already orphaned is found only if it is in a process group or session that the
 * command leads; see has_group.
 *
 * With awaits_output, a command that has exited is finished only when its output pipes have no
 * writer, or after CHILD_LINGER_MS. A pipe that is then still held is passed to a detached cat(1),
 * which discards the rest, so that the writer does not die of SIGPIPE.
 */
#ifndef PROCESS_CHILD_H
#define PROCESS_CHILD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "process/descendants.h"

/* Special values for child_config.streams. */
enum {
	CHILD_INHERIT = 0, /* inherit this process's stream */
	CHILD_PIPE = -1, /* a pipe to this process */
	CHILD_DEV_NULL = -2 /* /dev/null */
};

enum {
	CHILD_LINGER_MS = 1000
};

/* The warning for child_result.is_output_held. */
#define CHILD_HELD_WARNING \
	"a background process still holds the command's output, and the rest is discarded; " \
	"hint: redirect its output, as in COMMAND >FILE 2>&1 &"

struct child_variable {
	const char *name, *value; /* a NULL value removes an inherited variable */
};

struct child_config {
	char *const *argv; /* NULL-terminated; argv[0] is searched in PATH */
	const char *shell; /* a command for /bin/sh, instead of argv */
	/* Changes to the environment, terminated by a NULL name; may be NULL. */
	const struct child_variable *variables;
	bool has_only_variables; /* inherit no environment; ignored if `variables` is NULL */
	int streams[3]; /* standard input, output and error: a descriptor, or a special value */
	/*
	 * Pass on no other descriptor, unless before_exec does, because a library in another thread
	 * may have opened one without close-on-exec. Has no effect before Linux 5.11.
	 */
	bool has_only_streams;
	/*
	 * Run the command in its own process group, so that it gets no signals from the terminal
	 * and cannot read from it. Intended for the commands of daemons.
	 */
	bool has_group;
	bool has_session; /* run it in a new session and group, without a controlling terminal */
	bool awaits_output; /* also read what descendants write shortly after the exit */
	int parent_death_signal; /* sent to the command when this thread exits; 0: none */
	volatile pid_t *pid_out; /* the child stores its process ID here before exec; or NULL */
	/* Called with the write end of an input pipe before the command starts; or NULL. */
	void (*on_input_pipe)(void *arg, int fd);
	/*
	 * Called in the child just before exec; or NULL. The child shares this process's memory, so
	 * it must not allocate. A negative errno keeps the command from starting.
	 */
	int (*before_exec)(void *arg);
	void *arg;
	uint64_t timeout_ms; /* from the start to SIGTERM; 0: none */
	uint64_t grace_ms; /* from SIGTERM to SIGKILL; 0: SIGKILL immediately */
};

struct child_result {
	unsigned code; /* exit status, or 128 + the signal number, as in the shell */
	int killed_by; /* the signal that terminated it, or 0 */
	size_t killed_count; /* processes, including the command, that outlived the grace period */
	bool is_late; /* it was terminated because of the timeout or child_stop */
	bool is_output_held; /* awaits_output only: a descendant has kept an output pipe open */
	bool is_cut; /* child_run only: the captured output is truncated */
	int error; /* child_run only: negative errno from forwarding the output */
	int end_signal; /* child_run only: the last termination signal received, or 0 */
};

struct child {
	int pipes[3]; /* this process's non-blocking ends of CHILD_PIPE; -1: none, or closed */
	bool is_over;
	struct child_result result; /* valid once is_over is set */
	/* private */
	int child_fds[3]; /* the command's ends; the output ends stay open, see child_start */
	pid_t pid;
	bool has_ended, is_terminating, awaits_output;
	bool is_lingering; /* the command has exited, but its output has other writers */
	size_t unread[3]; /* bytes left in the pipes when the command exited */
	uint64_t timeout_at_ms, kill_at_ms, grace_ms, pause_ms;
	struct descendant_tree tree; /* filled once termination has begun */
};

/* Start the command. Return 0, or a negative errno, in which case there is nothing to release. */
int child_start(struct child *c, const struct child_config *config)
	__attribute__((warn_unused_result));

/*
 * Replace this process with the command, which is looked up as child_start does. `variables` is its
 * whole environment. Return only on failure, with a negative errno.
 */
int child_exec(char *const *argv, const struct child_variable *variables)
	__attribute__((warn_unused_result));

/* Kill the command if it is still running, wait for it, and close the pipes. */
void child_release(struct child *c);

/*
 * Check whether the command has exited, and enforce its timeout. Return the value of clock_now_ms
 * at which to call again, or UINT64_MAX for none. Also call it after each SIGCHLD.
 */
uint64_t child_poll(struct child *c);

/* Make the timeout expire now. The next child_poll begins the termination. */
void child_stop(struct child *c);

/* Send a signal to the command, but not to its descendants. */
void child_signal(const struct child *c, int number);

/* Read from stream 1 or 2. Return the byte count, 0 at the end, or -EAGAIN if none is available. */
int64_t child_read(struct child *c, int stream, void *bytes, size_t size)
	__attribute__((warn_unused_result));

/* Close the pipe of a stream, if it has one. */
void child_close(struct child *c, int stream);

#endif
