/*
 * Runs blocking operations on a directory in threads that can be abandoned, because a system call
 * on a hung file system may never return. Unlike a thread of the event loop's shared pool
 * (loop_work), a stuck thread holds up neither the work on other directories nor exit(3).
 *
 * A worker is the object to which operations are submitted. All workers of a process that have the
 * same path share a few threads, so repeated attempts on a hung directory do not accumulate
 * threads. Call these functions only from the loop's thread.
 */
#ifndef TPC_COORD_PARTICIPANT_FILE_FILE_WORKER_H
#define TPC_COORD_PARTICIPANT_FILE_FILE_WORKER_H

#include "base/err.h"
#include "net/loop.h"

struct file_worker;
struct file_task;

/* Each task ends with exactly one call of either `done` or `discard`. */
struct file_task_type {
	loop_fn *run; /* called in a thread; it may use only memory that its argument owns */
	loop_fn *done; /* called on the loop after `run` */
	loop_fn *discard; /* frees the argument of an abandoned task, in any thread */
};

/* Create a worker. On failure, set err and return NULL. */
struct file_worker *file_worker_new(struct loop *loop, const char *path, struct err *err);

/* Free a worker, all of whose tasks must be done or abandoned. */
void file_worker_free(struct file_worker *w);

/* Queue a task. The result is valid until `done` is called or the task is abandoned. */
struct file_task *file_worker_submit(struct file_worker *w, const struct file_task_type *type,
				     void *arg);

/* Block until `run` has returned, or until deadline_ms. Return whether it has returned. */
bool file_task_wait(struct file_task *t, uint64_t deadline_ms);

/* Give up on a task. If it is queued, it never runs; if it is running, it continues. */
void file_task_abandon(struct file_task *t);

#endif
