/*
 * Who has not proven who he is within a few seconds must go; so must the one that came first, when
 * too many are in that state: strangers cannot keep senders out for long.
 *
 * A sender that has proven itself has its connection in its struct sender, for there are many, and
 * hardly anything comes from them. So connections are in epoll sets of their own, one for these and
 * one for others: a watcher of the loop for each would need as much memory as all else that is
 * known of a sender.
 */
#include "monitor/receiver/tcp_listener.h"

#include <errno.h>
#include <sys/epoll.h>

#include "base/mem.h"
#include "collections/list.h"
#include "monitor/heartbeat_stream.h"
#include "net/listener.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	AUTH_TIMEOUT_MS = 5000,
	PENDING_MAX = 256,
	QUIET_MS = 60000, /* between two messages about strangers */
	EVENTS = 64 /* at a time */
};

/* What says that a report was kept, once it is. */
struct receipt {
	uint64_t position;
	size_t size;
	uint8_t frame[HEARTBEAT_BYTES_MAX];
};

/* That of a stranger, or of a job. */
struct connection {
	struct tcp_listener *owner;
	struct connection *next, **prev_next;
	struct heartbeat_stream stream;
	struct loop_timer *timer; /* until it is proven */
	struct sender *sender; /* as it says itself; NULL: it has said nothing yet */
	uint64_t context; /* of its ping: never that of another one, nor a count of changes */
	uint64_t asked_us;
	struct receipt *receipt; /* NULL: none waits */
	bool is_authenticated; /* then it is of a job */
	bool is_job;
};

/* Connections of one kind. */
struct poll_set {
	int epoll; /* -1: none */
	struct loop_poll *poll; /* of that */
};

struct tcp_listener {
	struct loop *loop;
	struct monitor *monitor;
	struct job_tracker *jobs;
	struct listener *listener;
	struct connection *first; /* the newest */
	uint64_t last_context;
	size_t pending_count, receipt_count;
	uint64_t warned_ms; /* when somebody was refused, and that was said; 0: never */
	struct poll_set senders, others;
};

/* --- Those of members. */

/* False: the connection is of no use. */
static bool read_sender_frame(struct tcp_listener *l, struct sender *s, struct span frame)
{
	struct heartbeat h;

	if (monitor_read(l->monitor, frame, &h) != s || h.incarnation != s->incarnation)
		return false; /* another process has a connection of its own */
	if (h.type == HEARTBEAT_PONG)
		(void)monitor_answer(s, &h, NULL); /* one that is late says nothing */
	else if (h.type == HEARTBEAT_LEAVE || h.type == HEARTBEAT_EXIT || h.type == HEARTBEAT_HUNG)
		monitor_sender_exit(s, &h);
	else
		return false;
	return true;
}

/*
 * The kernel closes the connection of a process that has died. A reset proves nothing: a NAT that
 * has forgotten the connection sends one, and so does a firewall that rejects packets. After a
 * reset or any other error, only missing heartbeats can make the sender down.
 */
static void read_sender(struct tcp_listener *l, struct sender *s)
{
	struct span frame;
	int r;

	while ((r = heartbeat_stream_read(&s->link, &frame)) == 1)
		if (!read_sender_frame(l, s, frame)) {
			sender_disconnect(s);
			return;
		}
	if (r == -EAGAIN)
		return;
	sender_disconnect(s);
	s->was_reset = r == -ECONNRESET;
	if (r == 0)
		monitor_link_end(s);
}

/*
 * For one event, then again: a connection that was closed here may still be open in a child that
 * has just been forked, and its events would never end.
 */
static int arm_sender(const struct tcp_listener *l, int operation, struct sender *s)
{
	struct epoll_event event = { .events = EPOLLIN | EPOLLONESHOT, .data.ptr = s };

	return epoll_ctl(l->senders.epoll, operation, s->link.fd, &event);
}

/* What is left comes with the next turn. */
static void on_senders_readable(void *arg, unsigned events)
{
	struct tcp_listener *l = arg;
	struct epoll_event ready[EVENTS];
	int count = epoll_wait(l->senders.epoll, ready, EVENTS, 0);

	(void)events;
	for (int i = 0; i < count; i++) {
		struct sender *s = ready[i].data.ptr;

		if (sender_is_connected(s))
			read_sender(l, s);
		if (sender_is_connected(s) && arm_sender(l, EPOLL_CTL_MOD, s) < 0)
			sender_disconnect(s);
	}
}

/* --- Others. */

/* A child that has just been forked may have it too: then closing it is not enough. */
static void unregister(const struct connection *c)
{
	if (c->stream.fd >= 0)
		(void)epoll_ctl(c->owner->others.epoll, EPOLL_CTL_DEL, c->stream.fd, NULL);
}

static void drop(void *arg)
{
	struct connection *c = arg;

	LIST_UNLINK(c);
	c->owner->pending_count -= !c->is_authenticated;
	c->owner->receipt_count -= c->receipt != NULL;
	loop_timer_free(c->timer);
	unregister(c);
	(void)fd_close(c->stream.fd); /* it was silent */
	heartbeat_stream_release(&c->stream);
	mem_free(c->receipt);
	mem_free(c);
}

static bool send_challenge(struct connection *c, const struct heartbeat *h)
{
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	size_t size = monitor_ping(c->sender, h->incarnation, c->context, frame);

	c->asked_us = clock_now_us();
	return heartbeat_stream_write(&c->stream, span_of(frame, size));
}

/* From here on its end counts. False: the connection is of no use. */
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

static bool authenticate(struct connection *c, const struct heartbeat *pong)
{
	if (!monitor_is_answer(c->sender, pong, c->context))
		return false;
	if (!c->is_job)
		return monitor_confirm(c->sender, pong) && transfer_to_sender(c);
	c->is_authenticated = true;
	c->owner->pending_count--;
	loop_timer_set(c->timer, UINT64_MAX);
	return true;
}

/* Only what was kept is acknowledged; the rest comes again. */
static bool send_receipt(struct connection *c)
{
	struct receipt *r = c->receipt;
	bool is_sent;

	if (r == NULL || !job_tracker_is_durable(c->owner->jobs, r->position))
		return true;
	is_sent = heartbeat_stream_write(&c->stream, span_of(r->frame, r->size));
	c->receipt = NULL;
	c->owner->receipt_count--;
	mem_free(r);
	return is_sent;
}

static bool accept_report(struct connection *c, const struct heartbeat *h)
{
	struct heartbeat taken = { .type = HEARTBEAT_JOB_TAKEN,
				   .incarnation = h->incarnation,
				   .number = h->type,
				   .name = h->name };
	uint64_t position;

	/* The next one comes when this one is acknowledged. */
	if ((h->type != HEARTBEAT_JOB_BEGIN && h->type != HEARTBEAT_JOB_END) ||
	    c->receipt != NULL || !job_tracker_add_report(c->owner->jobs, h, &position))
		return false;
	c->receipt = mem_alloc(sizeof(*c->receipt));
	c->receipt->position = position;
	c->receipt->size = monitor_sign(c->sender, &taken, c->receipt->frame);
	c->owner->receipt_count++;
	return send_receipt(c);
}

void tcp_listener_acknowledge(struct tcp_listener *l)
{
	struct connection *next;

	for (struct connection *c = l->first; c != NULL && l->receipt_count > 0; c = next) {
		next = c->next;
		if (!send_receipt(c))
			drop(c);
	}
}

/* The name may be wrong too, but who looks for a sender that stays away finds it here. */
static void warn_refused(struct tcp_listener *l, struct span name)
{
	uint64_t now_ms = loop_now_ms(l->loop);

	if (name.len == 0 || (l->warned_ms != 0 && now_ms - l->warned_ms < QUIET_MS))
		return;
	l->warned_ms = now_ms;
	log_warning("rejected %.*s: its key is not derived from this monitor's key (logged at "
		    "most once a minute)",
		    (int)name.len, name.data);
}

/* False: the connection is of no use, or its member has it. */
static bool read_frame(struct connection *c, struct span frame)
{
	struct heartbeat h = { .name = { .len = 0 } };
	struct sender *s = monitor_read(c->owner->monitor, frame, &h);

	if (s == NULL)
		warn_refused(c->owner, h.name);
	if (s == NULL || (c->sender != NULL && c->sender != s))
		return false;
	if (c->is_authenticated)
		return accept_report(c, &h);
	if (c->sender != NULL)
		return h.type == HEARTBEAT_PONG && authenticate(c, &h);
	c->sender = s;
	c->is_job = h.number == HEARTBEAT_OF_JOB;
	return h.type == HEARTBEAT_LINK && send_challenge(c, &h);
}

static void read_other(struct connection *c)
{
	struct span frame;
	int r;

	while ((r = heartbeat_stream_read(&c->stream, &frame)) == 1)
		if (!read_frame(c, frame))
			break;
	if (r != -EAGAIN)
		drop(c);
}

/* One at a time, for one may end others. What is left comes with the next turn. */
static void on_others_readable(void *arg, unsigned events)
{
	const struct tcp_listener *l = arg;
	struct epoll_event ready;

	(void)events;
	for (int i = 0; i < EVENTS && epoll_wait(l->others.epoll, &ready, 1, 0) == 1; i++)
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

static void on_connection(void *arg, int fd, const struct address *from)
{
	struct tcp_listener *owner = arg;
	struct epoll_event event = { .events = EPOLLIN };
	struct connection *c;
	struct err err;

	(void)from;
	if (fd < 0) {
		err_set_errno(&err, fd);
		log_error("cannot accept a connection: %s", err.text);
		return;
	}
	if (owner->pending_count == PENDING_MAX)
		drop_oldest_pending(owner);
	c = mem_zalloc(1, sizeof(*c));
	*c = (struct connection){ .owner = owner,
				  .stream = { .fd = fd },
				  .context = --owner->last_context };
	LIST_PUSH(&owner->first, c);
	owner->pending_count++;
	c->timer = loop_timer_new(owner->loop, drop, c);
	loop_timer_set(c->timer, loop_now_ms(owner->loop) + AUTH_TIMEOUT_MS);
	event.data.ptr = c;
	if (epoll_ctl(owner->others.epoll, EPOLL_CTL_ADD, fd, &event) < 0)
		drop(c);
}

static void open_poll_set(struct tcp_listener *l, struct poll_set *w, loop_poll_fn *on_ready)
{
	w->epoll = epoll_create1(EPOLL_CLOEXEC);
	if (w->epoll >= 0)
		w->poll = loop_poll_new(l->loop, w->epoll, on_ready, l);
	if (w->poll != NULL)
		loop_poll_set(w->poll, LOOP_READABLE);
}

static void close_poll_set(const struct poll_set *w)
{
	loop_poll_free(w->poll);
	(void)fd_close(w->epoll); /* it holds no data */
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
