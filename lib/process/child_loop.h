/*
 * Many commands at once on net/loop, for daemons.
 *
 *	struct child_loop *commands = child_loop_new(loop);
 *
 *	config = (struct child_config){ .shell = hook, .has_group = true, .timeout_ms = 10000,
 *					.streams = { CHILD_DEV_NULL, CHILD_PIPE, CHILD_INHERIT } };
 *	calls = (struct child_callbacks){ .on_output = keep, .on_end = done, .arg = me };
 *	r = child_loop_start(commands, &config, &calls, &task);
 *
 * Streams have back-pressure: a command waits while nobody takes what it writes, and whoever writes
 * to it hears when there is room again.
 */
#ifndef PROCESS_CHILD_LOOP_H
#define PROCESS_CHILD_LOOP_H

#include "base/span.h"
#include "net/loop.h"
#include "process/child.h"

struct child_loop;
struct child_task; /* a command that runs; valid until its on_end returns */

struct child_callbacks {
	/*
	 * A piece of what it wrote on 1 or 2, where that is CHILD_PIPE. False: nothing more of this
	 * stream until child_task_resume.
	 */
	bool (*on_output)(void *arg, int stream, struct span piece);
	void (*on_room)(void *arg); /* its standard input takes more; NULL: nobody asks */
	/* Once, behind all output. When its time is over, output that nobody took is dropped. */
	void (*on_end)(void *arg, const struct child_result *result);
	void *arg; /* of all */
};

/*
 * One serves all commands of a loop: it uses one of the LOOP_SIGNALS_MAX signals. Ignores SIGPIPE
 * in this process. Process 1 must start no others.
 */
struct child_loop *child_loop_new(struct loop *loop);

/*
 * For daemons: descriptors that this process has inherited until now do not reach its commands.
 * They are for the command of a wrapper.
 */
void child_loop_hide_inherited_fds(void);

/* Kills what runs, without a word. When the loop does not run any more. */
void child_loop_free(struct child_loop *l);

/* 0, or a negative errno: it could not be started, and nothing is called. */
int child_loop_start(struct child_loop *l, const struct child_config *config,
		     const struct child_callbacks *calls, struct child_task **out)
	__attribute__((warn_unused_result));

/*
 * Writes to its standard input what there is room for, and returns how many bytes that was. Less
 * than all: on_room is called later. A command that does not read any more takes everything.
 */
size_t child_task_write(struct child_task *t, struct span bytes);

/* Its standard input ends. */
void child_task_end_input(struct child_task *t);

/* From now on on_output is called again. */
void child_task_resume(struct child_task *t, int stream);

/* As if its time were over: on_end follows. */
void child_task_stop(struct child_task *t);

void child_task_signal(const struct child_task *t, int number);

#endif
