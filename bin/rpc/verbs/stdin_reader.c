/*
 * Reads standard input from the event loop without changing its blocking mode.
 *
 * Other processes may share standard input, and the event loop would make it non-blocking if it
 * polled that descriptor directly. The loop therefore polls an epoll descriptor that watches
 * standard input. A regular file cannot be polled, but is always readable, so the loop polls an
 * eventfd that is always readable too. A timer would wait a millisecond between two reads.
 */
#include "bin/rpc/verbs/stdin_reader.h"

#include <errno.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	PIECE_BYTES = 256 << 10
};

struct stdin_reader {
	struct loop *loop;
	stdin_reader_fn *on_piece;
	void *arg;
	int epoll_fd;
	struct loop_poll *poll;
	struct loop_timer *timer;
	size_t wanted;
	bool is_in_callback, is_freed;
	char piece[PIECE_BYTES];
};

static void release(struct stdin_reader *reader)
{
	loop_poll_free(reader->poll);
	loop_timer_free(reader->timer);
	fd_release(reader->epoll_fd);
	mem_free(reader);
}

static void arm(struct stdin_reader *reader)
{
	if (reader->poll != NULL)
		loop_poll_set(reader->poll, reader->wanted > 0 ? LOOP_READABLE : 0);
	else
		loop_timer_set(reader->timer,
			       reader->wanted > 0 ? loop_now_ms(reader->loop) : UINT64_MAX);
}

/* Read at most the requested amount, and pass it to the callback, which may free the reader. */
static void read_piece(void *arg)
{
	struct stdin_reader *reader = arg;
	size_t size = reader->wanted < PIECE_BYTES ? reader->wanted : PIECE_BYTES;
	struct err err;
	int64_t n;

	if (size == 0)
		return;
	n = fd_read(STDIN_FILENO, reader->piece, size);
	if (n < 0) {
		(void)err_set_errno(&err, (int)n);
		log_error_cause(&err, "cannot read standard input");
	}
	reader->wanted = 0; /* the callback may request more */
	reader->is_in_callback = true;
	reader->on_piece(reader->arg, span_of(reader->piece, n < 0 ? 0 : (size_t)n), n < 0);
	reader->is_in_callback = false;
	if (reader->is_freed)
		release(reader);
	else
		arm(reader);
}

static void on_event(void *arg, unsigned events)
{
	(void)events;
	read_piece(arg);
}

struct stdin_reader *stdin_reader_new(struct loop *loop, stdin_reader_fn *on_piece, void *arg)
{
	struct stdin_reader *reader =
		mem_alloc(sizeof(*reader)); /* avoid zeroing the large buffer */
	struct epoll_event event = { .events = EPOLLIN };

	reader->loop = loop;
	reader->on_piece = on_piece;
	reader->arg = arg;
	reader->wanted = 0;
	reader->is_in_callback = reader->is_freed = false;
	reader->poll = NULL;
	reader->timer = loop_timer_new(loop, read_piece, reader);
	reader->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	if (reader->epoll_fd >= 0 &&
	    epoll_ctl(reader->epoll_fd, EPOLL_CTL_ADD, STDIN_FILENO, &event) < 0) {
		fd_release(reader->epoll_fd);
		reader->epoll_fd = eventfd(1, EFD_CLOEXEC);
	}
	/* If no descriptor is free, poll stays NULL, and the timer triggers the reads. */
	if (reader->epoll_fd >= 0)
		reader->poll = loop_poll_new(loop, reader->epoll_fd, on_event, reader);
	return reader;
}

void stdin_reader_request(struct stdin_reader *reader, size_t bytes)
{
	reader->wanted = bytes;
	if (!reader->is_in_callback)
		arm(reader);
}

void stdin_reader_free(struct stdin_reader *reader)
{
	if (reader == NULL)
		return;
	reader->is_freed = true;
	if (!reader->is_in_callback)
		release(reader);
}
