/*
 * Accepts and authenticates the TCP connections of senders and jobs, and reads their frames.
 *
 * A connection must authenticate within AUTH_TIMEOUT_MS. When PENDING_MAX connections are
 * unauthenticated, a new one evicts the oldest, so a flood cannot lock senders out for long.
 *
 * Once a sender has authenticated, its struct sender takes over the connection. Connections are
 * polled through two epoll sets, one for senders and one for all other connections, because an
 * event loop watcher for each connection would double the memory used per sender.
 *
 * A job stays connected while it runs. The monitor writes to that connection periodically, and
 * requires no reply, only a TCP acknowledgment from the host's kernel. A job that is paused
 * therefore still counts as alive.
 *
 * The number of job connections per name is limited, so that the holder of one secret key cannot
 * use up all file descriptors. A connection beyond that limit keeps its authentication timeout, and
 * may only report the end of a run.
 */
#include "bin/hbmon/heartbeat/tcp_listener.h"

#include <errno.h>
#include <sys/epoll.h>
#include <sys/resource.h>

#include "base/mem.h"
#include "base/num.h"
#include "collections/list.h"
#include "net/listener.h"
#include "net/socket.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/hbmon/stream/heartbeat_stream.h"

#include "base/banned.h"

enum {
	AUTH_TIMEOUT_MS = 5000,
	PENDING_MAX = 256,
	JOB_CONNECTIONS_MAX = 1024, /* for each name */
	DESCRIPTORS_PER_JOB_CONNECTION = 8, /* a name gets at most this fraction of the limit */
	JOB_CHECKS = 4, /* checks of a run's host per detection time */
	FRAMES_PER_EVENT = 16, /* a limit, so that no connection occupies the loop */
	EVENTS_PER_CALL = 64
};

/* The acknowledgment of a job report, to be sent once position is durable. */
struct receipt {
	uint64_t position;
	size_t size;
	uint8_t frame[HEARTBEAT_BYTES_MAX];
};

/* A connection that is unauthenticated or belongs to a job. */
struct connection {
	struct tcp_listener *owner;
	struct connection *next, **prev_next;
	struct heartbeat_stream stream;
	struct address from;
	struct loop_timer *timer; /* authentication timeout, or the next check of a run's host */
	struct sender *sender; /* the claimed identity; NULL before the first frame */
	uint64_t context; /* unique; counts down, to differ from any monitor_ping_context */
	uint64_t asked_us;
	struct receipt *receipt; /* pending acknowledgment, or NULL */
	struct job_link *run; /* the run in progress, or NULL */
	uint32_t failed_checks; /* consecutive checks that the run's host has not answered */
	bool is_authenticated; /* set only for jobs, as senders take over their connections */
	bool is_surplus; /* it has proved its key, but its name has too many connections */
	bool is_job;
};

/* An epoll set of connections. */
struct poll_set {
	int epoll; /* -1 if it could not be created */
	struct loop_poll *poll; /* watches the epoll descriptor */
};

struct tcp_listener {
	struct loop *loop;
	struct monitor *monitor;
	struct job_tracker *jobs;
	struct listener *listener;
	struct connection *first; /* newest first */
	uint64_t last_nonce_context;
	size_t pending_count, receipt_count;
	struct poll_set senders, others;
	bool is_surplus_reported;
};

/* --- Connections of authenticated senders. */

/* Process a frame. Return false if the connection must be closed. */
static bool read_sender_frame(struct tcp_listener *l, struct sender *s, struct span frame)
{
	struct heartbeat h;
	const struct sender *signer = monitor_read(l->monitor, frame, &h);

	if (signer == NULL)
		monitor_reject(l->monitor, frame, s->address.size == 0 ? NULL : &s->address);
	if (signer != s || h.incarnation != s->incarnation)
		return false; /* a new process must use its own connection */
	if (h.type == HEARTBEAT_PONG)
		(void)monitor_answer(s, &h, NULL); /* a stale pong is no error */
	else if (h.type == HEARTBEAT_LEAVE || h.type == HEARTBEAT_EXIT || h.type == HEARTBEAT_HUNG)
		monitor_sender_exit(s, &h);
	else
		return false;
	return true;
}

/*
 * Process the frames on a sender's connection, and handle the end of that connection.
 *
 * The kernel closes the connection of a process that has died. A reset proves nothing: a NAT that
 * has forgotten the connection sends one, and so does a firewall that rejects packets. After a
 * reset or any other error, only missing heartbeats can make the sender down.
 */
static void read_sender(struct tcp_listener *l, struct sender *s)
{
	struct span frame;
	int r = -EAGAIN;

	for (int i = 0; i < FRAMES_PER_EVENT && (r = heartbeat_stream_read(&s->link, &frame)) == 1;
	     i++)
		if (!read_sender_frame(l, s, frame)) {
			sender_disconnect(s);
			return;
		}
	if (r == 1 || r == -EAGAIN)
		return; /* the limit of frames is reached, or no further frame is complete */
	sender_disconnect(s);
	s->was_reset = r == -ECONNRESET;
	if (r == 0) /* end of file: the other side has closed it normally */
		monitor_link_end(s);
}

/*
 * Arm a one-shot event. A newly forked child may still hold a connection that was closed here, and
 * a persistent event for it would fire endlessly.
 */
static int arm_sender(const struct tcp_listener *l, int operation, struct sender *s)
{
	struct epoll_event event = { .events = EPOLLIN | EPOLLONESHOT, .data.ptr = s };

	return epoll_ctl(l->senders.epoll, operation, s->link.fd, &event);
}

/* Read up to EVENTS_PER_CALL connections. The rest wait for the next loop iteration. */
static void on_senders_readable(void *arg, unsigned events)
{
	struct tcp_listener *l = arg;
	struct epoll_event ready[EVENTS_PER_CALL];
	int count = epoll_wait(l->senders.epoll, ready, EVENTS_PER_CALL, 0);

	(void)events;
	for (int i = 0; i < count; i++) {
		struct sender *s = ready[i].data.ptr;

		if (sender_is_connected(s))
			read_sender(l, s);
		/*
		 * Events are one-shot, so arm the next, unless reading has closed the connection.
		 */
		if (sender_is_connected(s) && arm_sender(l, EPOLL_CTL_MOD, s) < 0)
			sender_disconnect(s);
	}
}

/* --- Unauthenticated connections, and those of jobs. */

/* Remove a connection from its epoll set. Closing is not enough if a forked child still has it. */
static void unregister(const struct connection *c)
{
	if (c->stream.fd >= 0)
		(void)epoll_ctl(c->owner->others.epoll, EPOLL_CTL_DEL, c->stream.fd, NULL);
}

static void drop(struct connection *c)
{
	job_link_close(c->run, false);
	LIST_UNLINK(c);
	c->owner->pending_count -= c->is_authenticated ? 0 : 1;
	c->owner->receipt_count -= c->receipt != NULL ? 1 : 0;
	loop_timer_free(c->timer);
	unregister(c);
	fd_release(c->stream.fd);
	heartbeat_stream_release(&c->stream);
	mem_free(c->receipt);
	mem_free(c);
}

static void drop_dead(struct connection *c)
{
	job_link_close(c->run, true);
	c->run = NULL;
	drop(c);
}

static void schedule_check(const struct connection *c)
{
	uint64_t interval_ms = job_tracker_timeout_ms(c->owner->jobs) / JOB_CHECKS;

	loop_timer_set(c->timer,
		       c->run == NULL ? UINT64_MAX : loop_now_ms(c->owner->loop) + interval_ms);
}

/* Send a frame that the job ignores, so it needs no signature. */
static void send_filler(const struct connection *c)
{
	struct heartbeat beat = { .type = HEARTBEAT_BEAT, .name = SPAN_LITERAL("-") };
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	size_t size = heartbeat_sign(&beat, NULL, frame);

	/* A broken connection is dropped when it is read. */
	(void)heartbeat_stream_write(&c->stream, span_of(frame, size));
}

/*
 * End a connection that has not authenticated in time, or check that a run's host still responds.
 */
static void on_timer(void *arg)
{
	struct connection *c = arg;

	/*
	 * A check sends a filler frame, which the host's kernel must acknowledge by the next check.
	 * The first of the JOB_CHECKS in a detection time only sends it.
	 */
	c->failed_checks = socket_unacked_bytes(c->stream.fd) == 0 ? 0 : c->failed_checks + 1;
	if (!c->is_authenticated || c->failed_checks == JOB_CHECKS - 1) {
		drop_dead(c);
		return;
	}
	if (c->failed_checks == 0)
		send_filler(c);
	schedule_check(c);
}

static bool send_challenge(struct connection *c, const struct heartbeat *h)
{
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	size_t size = monitor_ping(c->sender, h->incarnation, c->context, frame);

	c->asked_us = clock_now_us();
	return heartbeat_stream_write(&c->stream, span_of(frame, size));
}

/* Move the socket to its sender. Always return false, so that the caller frees c. */
static bool transfer_to_sender(struct connection *c)
{
	struct sender *s = c->sender;

	sender_disconnect(s);
	unregister(c);
	s->was_reset = false;
	s->link.fd = c->stream.fd;
	c->stream.fd = -1;
	s->round_trip_us = (uint32_t)(clock_now_us() - c->asked_us);
	if (arm_sender(c->owner, EPOLL_CTL_ADD, s) < 0)
		sender_disconnect(s);
	return false;
}

static bool has_room_for_job(const struct tcp_listener *l, const struct sender *s)
{
	uint64_t limit = JOB_CONNECTIONS_MAX, count = 0;
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files) == 0)
		limit = num_min(limit, files.rlim_cur / DESCRIPTORS_PER_JOB_CONNECTION);
	for (const struct connection *c = l->first; c != NULL; c = c->next)
		count += c->is_authenticated && c->sender == s;
	return count < limit;
}

static void warn_surplus(struct tcp_listener *l)
{
	if (!l->is_surplus_reported)
		log_warning_hint(
			"a job has too many runs at once, so a killed one can go unnoticed",
			"give the runs different names, or raise the limit on open files");
	l->is_surplus_reported = true;
}

/*
 * Check the answer to the challenge. Return false if c must be freed, either because the answer is
 * not accepted or because a sender has taken over the socket.
 */
static bool authenticate(struct connection *c, const struct heartbeat *pong)
{
	if (!monitor_is_answer(c->sender, pong, c->context))
		return false;
	if (!c->is_job)
		return monitor_confirm(c->sender, pong, NULL) && transfer_to_sender(c);
	/* A job connection beyond the limit remains pending, and keeps its timeout. */
	c->is_surplus = !has_room_for_job(c->owner, c->sender);
	if (c->is_surplus) {
		warn_surplus(c->owner);
		return true;
	}
	c->is_authenticated = true;
	c->owner->pending_count--;
	loop_timer_set(c->timer, UINT64_MAX); /* cancel the authentication timeout */
	return true;
}

/*
 * Send the pending acknowledgment if its report is durable. After a write error, the connection is
 * still read to its end, because the job may have sent its last report just before it exited.
 */
static void send_receipt(struct connection *c)
{
	struct receipt *r = c->receipt;

	if (r == NULL || !job_tracker_is_durable(c->owner->jobs, r->position))
		return;
	(void)heartbeat_stream_write(&c->stream, span_of(r->frame, r->size));
	c->receipt = NULL;
	c->owner->receipt_count--;
	mem_free(r);
}

/*
 * Record a job's report of the start or end of a run, and acknowledge it once it is durable. Return
 * false if the connection must be closed.
 */
static bool accept_report(struct connection *c, const struct heartbeat *h)
{
	struct heartbeat acknowledgment = { .type = HEARTBEAT_JOB_TAKEN,
					    .incarnation = h->incarnation,
					    .number = h->type,
					    .name = h->name };
	enum job_receipt result;
	uint64_t position;

	if (h->type != HEARTBEAT_JOB_BEGIN && h->type != HEARTBEAT_JOB_END)
		return false;
	if (h->type == HEARTBEAT_JOB_BEGIN && c->is_surplus)
		return false; /* a connection beyond the limit may only report an end */
	result = job_tracker_add_report(c->owner->jobs, h, &c->run, &position);
	if (result == JOB_RECEIPT_FULL)
		return false; /* the job exceeds its rate limit */
	if (result == JOB_RECEIPT_UNDECLARED)
		acknowledgment.flags = HEARTBEAT_UNDECLARED;
	if (!c->is_surplus) /* a surplus connection keeps its authentication timeout */
		schedule_check(c);
	/*
	 * An earlier receipt may still be pending, because a job that is about to exit sends its
	 * end without waiting. The new receipt then replaces it.
	 */
	if (c->receipt == NULL) {
		c->receipt = mem_alloc(sizeof(*c->receipt));
		c->owner->receipt_count++;
	}
	c->receipt->position = position;
	c->receipt->size = monitor_sign(c->sender, &acknowledgment, c->receipt->frame);
	send_receipt(c);
	return true;
}

void tcp_listener_acknowledge(struct tcp_listener *l)
{
	for (struct connection *c = l->first; c != NULL && l->receipt_count > 0; c = c->next)
		send_receipt(c);
}

/* Process a frame. Return false if c must be freed, after an error or a transfer to its sender. */
static bool read_frame(struct connection *c, struct span frame)
{
	struct heartbeat h;
	struct sender *s = monitor_read(c->owner->monitor, frame, &h);

	if (s == NULL)
		monitor_reject(c->owner->monitor, frame, &c->from);
	if (heartbeat_check_version(frame, NULL) < 0)
		send_filler(c); /* tells the sender our version */
	if (s == NULL)
		return false;
	if (c->sender != NULL && c->sender != s)
		return false; /* a connection must keep its name */
	/*
	 * After the handshake, only a job's connection is still read here. A surplus one has passed
	 * the handshake too, but exceeds the limit of connections for its name.
	 */
	if (c->is_authenticated || c->is_surplus)
		return accept_report(c, &h);
	/* The second frame must answer the challenge. */
	if (c->sender != NULL)
		return h.type == HEARTBEAT_PONG && authenticate(c, &h);
	/* The first frame states the name, and whether a sender or a job is connecting. */
	c->sender = s;
	c->is_job = h.number == HEARTBEAT_OF_JOB;
	return h.type == HEARTBEAT_LINK && send_challenge(c, &h);
}

/*
 * Process the frames on a connection that is unauthenticated or belongs to a job. Drop the
 * connection if it has ended.
 */
static void read_other(struct connection *c)
{
	struct span frame;
	int r = -EAGAIN;

	for (int i = 0;
	     i < FRAMES_PER_EVENT && (r = heartbeat_stream_read(&c->stream, &frame)) == 1; i++)
		if (!read_frame(c, frame)) {
			drop(c);
			return;
		}
	if (r == 0)
		drop_dead(c); /* end of file: the kernel closes the connection of a dead process */
	else if (r < 0 && r != -EAGAIN)
		drop(c); /* a reset or another error proves nothing, so the run may reconnect */
}

/* Fetch one event at a time, because handling a connection may free others. */
static void on_others_readable(void *arg, unsigned events)
{
	const struct tcp_listener *l = arg;
	struct epoll_event ready;

	(void)events;
	for (int i = 0; i < EVENTS_PER_CALL && epoll_wait(l->others.epoll, &ready, 1, 0) == 1; i++)
		read_other(ready.data.ptr);
}

static void drop_oldest_pending(struct tcp_listener *l)
{
	struct connection *oldest = NULL;

	for (struct connection *c = l->first; c != NULL; c = c->next)
		if (!c->is_authenticated)
			oldest = c;
	if (oldest != NULL)
		drop(oldest);
}

/*
 * Add an accepted connection, which must authenticate in time. fd is a negative errno on failure.
 */
static void on_connection(void *arg, int fd, const struct address *from)
{
	struct tcp_listener *owner = arg;
	struct epoll_event event = { .events = EPOLLIN };
	struct connection *c;
	struct err err;

	if (fd < 0) {
		err_set_errno(&err, fd);
		log_error_cause(&err, "cannot accept a connection");
		return;
	}
	if (owner->pending_count == PENDING_MAX)
		drop_oldest_pending(owner);
	c = mem_zalloc(1, sizeof(*c));
	/* Each connection has its own context, from which the nonce of its challenge is derived. */
	*c = (struct connection){ .owner = owner,
				  .stream = { .fd = fd },
				  .from = *from,
				  .context = --owner->last_nonce_context };
	LIST_PUSH(&owner->first, c);
	owner->pending_count++;
	c->timer = loop_timer_new(owner->loop, on_timer, c);
	loop_timer_set(c->timer, loop_now_ms(owner->loop) + AUTH_TIMEOUT_MS);
	event.data.ptr = c;
	if (epoll_ctl(owner->others.epoll, EPOLL_CTL_ADD, fd, &event) < 0)
		drop(c);
}

static void open_poll_set(struct tcp_listener *l, struct poll_set *set, loop_poll_fn *on_ready)
{
	set->epoll = epoll_create1(EPOLL_CLOEXEC);
	if (set->epoll >= 0)
		set->poll = loop_poll_new(l->loop, set->epoll, on_ready, l);
	if (set->poll != NULL)
		loop_poll_set(set->poll, LOOP_READABLE);
}

static void close_poll_set(const struct poll_set *set)
{
	loop_poll_free(set->poll);
	fd_release(set->epoll);
}

struct tcp_listener *tcp_listener_new(struct loop *loop, struct monitor *monitor,
				      struct job_tracker *jobs)
{
	struct tcp_listener *l = mem_zalloc(1, sizeof(*l));

	*l = (struct tcp_listener){ .loop = loop, .monitor = monitor, .jobs = jobs };
	l->listener = listener_new(loop, on_connection, l);
	open_poll_set(l, &l->senders, on_senders_readable);
	open_poll_set(l, &l->others, on_others_readable);
	return l;
}

int tcp_listener_listen(struct tcp_listener *l, const struct address_list *list,
			struct address_list *bound_out, struct err *err)
{
	return l->senders.poll == NULL || l->others.poll == NULL
		       ? err_set(err, -EMFILE, "cannot create an epoll set for connections")
		       : listener_add(l->listener, list, bound_out, err);
}

void tcp_listener_pin_senders(const struct tcp_listener *l)
{
	for (const struct connection *c = l->first; c != NULL; c = c->next)
		if (c->sender != NULL)
			monitor_pin(c->sender);
}

void tcp_listener_free(struct tcp_listener *l)
{
	if (l == NULL)
		return;
	while (l->first != NULL)
		drop(l->first);
	listener_free(l->listener);
	close_poll_set(&l->senders);
	close_poll_set(&l->others);
	mem_free(l);
}
