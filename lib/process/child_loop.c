/*
 * Runs commands concurrently on the event loop, and reports their output and results to callbacks.
 *
 * SIGCHLD does not identify every child that has exited, so each SIGCHLD checks all commands. A
 * public function never invokes a callback directly. It sets a timer for the command instead, and
 * the callback runs later from the event loop.
 */
#include "process/child_loop.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "base/mem.h"
#include "collections/list.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	PIECE_BYTES = 1 << 16
};

struct child_stream {
	struct child_task *task;
	int number;
	struct loop_poll *poll; /* NULL if there is no pipe, or it is closed */
	bool is_paused, is_at_end;
};

struct child_task {
	struct child child;
	struct child_callbacks calls;
	struct child_loop *owner;
	struct child_task *next, **prev_next;
	struct loop_timer *timer;
	struct child_stream streams[3];
	bool is_reported; /* on_end has been called; the task only remains to be freed */
};

struct child_loop {
	struct loop *loop;
	struct child_task *tasks;
	struct child_task *reported; /* tasks with is_reported set */
	char piece[PIECE_BYTES];
};

static void end_stream(struct child_stream *s)
{
	loop_poll_free(s->poll);
	s->poll = NULL;
	child_pipes_close(&s->task->child.pipes, s->number);
}

static void free_task(struct child_task *t)
{
	for (int i = 0; i < 3; i++)
		end_stream(&t->streams[i]);
	loop_timer_free(t->timer);
	LIST_UNLINK(t);
	child_release(&t->child);
	mem_free(t);
}

/* Free finished tasks just before the loop sleeps, so that closing pipes delays no response. */
static void free_finished(void *arg)
{
	struct child_loop *l = arg;

	while (l->reported != NULL)
		free_task(l->reported);
}

/* Read one piece of output and pass it to on_output. Return false if none is available. */
static bool read_piece(struct child_stream *s)
{
	struct child_task *t = s->task;
	char *piece = t->owner->piece;
	int64_t n;

	if (s->poll == NULL || s->is_paused)
		return false;
	n = child_pipes_read(&t->child.pipes, s->number, piece, PIECE_BYTES);
	s->is_at_end = n == 0;
	/* Close a stream that ends before the command is over, or it would keep waking the loop. */
	if (n == 0 && !t->child.is_over)
		end_stream(s);
	if (n <= 0)
		return false;
	/* The callback returns false to pause the stream. */
	if (!t->calls.on_output(t->calls.arg, s->number, span_of(piece, (size_t)n))) {
		s->is_paused = true;
		loop_poll_set(s->poll, 0);
	}
	return true;
}

/* Finish the task if the command has exited and its output has been consumed. */
static void poll_task(void *arg)
{
	struct child_task *t = arg;
	bool is_all_read = true;

	/*
	 * The timer can fire after on_end, if a callback has called child_task_stop, for example.
	 */
	if (t->is_reported)
		return;
	loop_timer_set(t->timer, child_poll(&t->child));
	if (!t->child.is_over)
		return;
	for (int i = STDOUT_FILENO; i <= STDERR_FILENO; i++) {
		struct child_stream *s = &t->streams[i];

		while (read_piece(s))
			; /* bounded by the pipe's capacity */
		is_all_read = is_all_read && (s->is_at_end || s->poll == NULL);
	}
	/* Paused output delays the end, except after a timeout, which discards it. */
	if (is_all_read || t->child.result.is_late) {
		LIST_UNLINK(t);
		LIST_PUSH(&t->owner->reported, t); /* free_finished frees it later */
		t->is_reported = true;
		t->calls.on_end(t->calls.arg, &t->child.result);
	} else if (t->calls.on_end_delayed != NULL) {
		t->calls.on_end_delayed(t->calls.arg);
	}
}

/* Handle a ready pipe: read the command's output, or report that its input has room again. */
static void on_stream(void *arg, unsigned events)
{
	struct child_stream *s = arg;
	struct child_task *t = s->task;

	(void)events;
	if (t->is_reported)
		return; /* a leftover descendant is writing */
	if (s->number != STDIN_FILENO) {
		(void)read_piece(s);
		return;
	}
	loop_poll_set(s->poll, 0);
	if (t->calls.on_room != NULL)
		t->calls.on_room(t->calls.arg);
}

static void on_child(void *arg)
{
	struct child_loop *l = arg;
	struct child_task *next;

	for (struct child_task *t = l->tasks; t != NULL; t = next) {
		next = t->next;
		poll_task(t);
	}
}

/* --- Public interface. */

int child_loop_start(struct child_loop *l, const struct child_config *config,
		     const struct child_callbacks *calls, struct child_task **out)
{
	struct child_task *t = mem_zalloc(1, sizeof(*t));
	int r = child_start(&t->child, config);

	if (r < 0) {
		mem_free(t);
		return r;
	}
	t->calls = *calls;
	t->owner = l;
	t->timer = loop_timer_new(l->loop, poll_task, t);
	LIST_PUSH(&l->tasks, t);
	for (int i = 0; i < 3; i++) {
		struct child_stream *s = &t->streams[i];

		*s = (struct child_stream){ .task = t, .number = i };
		if (t->child.pipes.fds[i] < 0)
			continue;
		s->poll = loop_poll_new(l->loop, t->child.pipes.fds[i], on_stream, s);
		if (s->poll == NULL) {
			free_task(t);
			return -ENOSPC;
		}
		loop_poll_set(s->poll, i == STDIN_FILENO ? 0 : LOOP_READABLE);
	}
	loop_timer_set(t->timer, t->child.timeout_at_ms);
	*out = t;
	return 0;
}

size_t child_task_write(struct child_task *t, struct span bytes)
{
	struct child_stream *s = &t->streams[STDIN_FILENO];
	int64_t n;

	if (s->poll == NULL)
		return bytes.len;
	n = fd_write_some(t->child.pipes.fds[STDIN_FILENO], bytes);
	if (n < 0) {
		end_stream(s);
		return bytes.len;
	}
	if ((size_t)n < bytes.len)
		loop_poll_set(s->poll, LOOP_WRITABLE);
	return (size_t)n;
}

void child_task_end_input(struct child_task *t)
{
	end_stream(&t->streams[STDIN_FILENO]);
}

void child_task_resume(struct child_task *t, int stream)
{
	struct child_stream *s = &t->streams[stream];

	s->is_paused = false;
	if (s->poll != NULL)
		loop_poll_set(s->poll, LOOP_READABLE);
	if (t->child.is_over)
		loop_timer_set(t->timer, loop_now_ms(t->owner->loop));
}

void child_task_stop(struct child_task *t)
{
	child_stop(&t->child);
	loop_timer_set(t->timer, loop_now_ms(t->owner->loop));
}

void child_task_cancel(struct child_task *t)
{
	free_task(t);
}

void child_task_signal(const struct child_task *t, int number)
{
	child_signal(&t->child, number);
}

void child_task_forward(const struct child_task *t, int number, bool is_from_terminal)
{
	child_forward(&t->child, number, is_from_terminal);
}

const struct descendant_tree *child_task_survivors(const struct child_task *t)
{
	return &t->child.tree;
}

struct child_loop *child_loop_new(struct loop *loop)
{
	struct child_loop *l = mem_zalloc(1, sizeof(*l));

	l->loop = loop;
	loop_signal(loop, SIGCHLD, on_child, l);
	loop_before_sleep(loop, free_finished, l);
	(void)sigaction(SIGPIPE, &(struct sigaction){ .sa_handler = SIG_IGN }, NULL);
	return l;
}

void child_loop_free(struct child_loop *l)
{
	if (l == NULL)
		return;
	loop_remove_hook(l->loop, free_finished, l);
	free_finished(l);
	while (l->tasks != NULL)
		free_task(l->tasks);
	mem_free(l);
}
