/*
 * Connects an output relay to the event loop.
 *
 * The loop would make a descriptor non-blocking, but other processes share the destinations. It
 * therefore watches an epoll instance, which in turn watches what the relay is waiting for.
 */
#include "bin/hbmon/sender/job_output.h"

#include <errno.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "base/mem.h"
#include "codec/protocol/heartbeat.h"
#include "os/clock.h"
#include "os/fd.h"
#include "process/relay/credentials.h"
#include "process/relay/output_relay.h"

#include "base/banned.h"

struct job_output {
	struct loop *loop;
	loop_fn *on_end;
	void *arg;
	struct output_relay relay;
	struct output_capture tail;
	bool is_open, has_exited;
	int epoll_fd;
	struct pollfd watched[STDERR_FILENO + 1]; /* by stream: what epoll_fd has */
	struct loop_poll *poll; /* of epoll_fd */
	struct loop_timer *linger_timer;
};

static void watch_stream(struct job_output *o, int stream)
{
	const struct pollfd wanted = output_relay_event(&o->relay, stream);
	struct epoll_event event = { .events = wanted.events == POLLIN ? EPOLLIN : EPOLLOUT,
				     .data.fd = stream };

	if (wanted.fd == o->watched[stream].fd)
		return;
	/* The old descriptor may be closed, and the new one may be watched for the other stream. */
	(void)epoll_ctl(o->epoll_fd, EPOLL_CTL_DEL, o->watched[stream].fd, nullptr);
	(void)epoll_ctl(o->epoll_fd, EPOLL_CTL_ADD, wanted.fd, &event);
	o->watched[stream] = wanted;
}

/* Call on_end if the output is complete, and otherwise wait for the next event. */
static void proceed(void *arg)
{
	struct job_output *o = arg;

	if (o->has_exited && child_pipes_linger(&o->relay.pipes, /* may_wait */ true)) {
		loop_timer_set(o->linger_timer, clock_now_ms() + CHILD_LINGER_POLL_MS);
	} else if (o->has_exited && output_relay_drain(&o->relay, /* may_wait */ true)) {
		o->on_end(o->arg);
		return;
	}
	watch_stream(o, STDOUT_FILENO);
	if (!o->relay.config.merges)
		watch_stream(o, STDERR_FILENO);
}

static void on_event(void *arg, unsigned)
{
	struct job_output *o = arg;
	struct epoll_event events[2];
	const int count = epoll_wait(o->epoll_fd, events, 2, 0);

	for (int i = 0; i < count; i++)
		output_relay_advance(&o->relay, events[i].data.fd);
	proceed(o);
}

struct job_output *job_output_new(struct loop *loop, loop_fn *on_end, void *arg)
{
	struct job_output *o = mem_alloc(sizeof(*o));

	*o = (struct job_output){
		.loop = loop,
		.on_end = on_end,
		.arg = arg,
		.tail = { .kept = BUF_INIT(HEARTBEAT_OUTPUT_BYTES), .keeps_end = true },
		.epoll_fd = -1,
		.watched = { [STDOUT_FILENO] = { .fd = -1 }, [STDERR_FILENO] = { .fd = -1 } },
	};
	return o;
}

int job_output_open(struct job_output *o, int streams[static 3])
{
	const struct output_relay_config config = {
		.out_fd = STDOUT_FILENO,
		.out = &o->tail,
		.err = &o->tail,
		.passes_broken_pipe = true,
		.escapes = true,
		.merges = output_relay_is_same_file(STDOUT_FILENO, STDERR_FILENO),
	};
	int r = output_relay_open(&o->relay, config);

	o->is_open = true;
	o->linger_timer = loop_timer_new(o->loop, proceed, o);
	if (r < 0)
		return r;
	o->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	if (o->epoll_fd < 0)
		return -errno;
	o->poll = loop_poll_new(o->loop, o->epoll_fd, on_event, o);
	if (o->poll == nullptr)
		return -ENOSPC;
	loop_poll_set(o->poll, LOOP_READABLE);
	for (int stream = STDOUT_FILENO; stream <= STDERR_FILENO; stream++)
		streams[stream] = output_relay_child_fd(&o->relay, stream);
	proceed(o);
	return 0;
}

void job_output_note_exit(struct job_output *o)
{
	if (!o->is_open) {
		o->on_end(o->arg);
		return;
	}
	o->has_exited = true;
	child_pipes_end(&o->relay.pipes, CHILD_LINGER_MS);
	proceed(o);
}

int job_output_close(struct job_output *o)
{
	if (!o->is_open)
		return 0;
	o->is_open = false;
	loop_timer_free(o->linger_timer);
	loop_poll_free(o->poll);
	fd_release(o->epoll_fd);
	return output_relay_detach(&o->relay);
}

void job_output_append(struct job_output *o, struct span text)
{
	output_capture_add(&o->tail, text);
}

struct span job_output_tail(struct job_output *o)
{
	struct span tail;

	credentials_mask_log(&o->tail);
	tail = buf_span(&o->tail.kept);
	while (output_capture_is_cut(&o->tail) && tail.len > 0 &&
	       ((uint8_t)tail.data[0] & 0xc0) == 0x80)
		tail = span_from(tail, 1);
	return tail;
}

void job_output_free(struct job_output *o)
{
	buf_release(&o->tail.kept);
	mem_free(o);
}
