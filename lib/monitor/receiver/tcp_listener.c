/*
 * Who has not proven who he is within a few seconds must go; so must the one that came first, when
 * too many are in that state: strangers cannot keep senders out for long.
 *
 * A sender that has proven itself has its connection in its struct member, for there are many, and
 * hardly anything comes from them. So connections are in epoll sets of their own, one for these and
 * one for others: a watcher of the loop for each would need as much memory as all else that is
 * known of a sender.
 */
#include "monitor/receiver/tcp_listener.h"

#include <errno.h>
#include <sys/epoll.h>

#include "base/mem.h"
#include "monitor/receiver/link.h"
#include "monitor/stream.h"
#include "net/listener.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	PROOF_MS = 5000,
	UNPROVEN_MAX = 256,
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
	struct links *owner;
	struct connection *next, **at; /* at is what points here */
	struct stream stream;
	struct loop_timer *timer; /* until it is proven */
	struct member *member; /* as it says itself; NULL: it has said nothing yet */
	uint64_t context; /* of its ping: never that of another one, nor a count of changes */
	uint64_t asked_us;
	struct receipt *receipt; /* NULL: none waits */
	bool is_proven; /* then it is of a job */
	bool is_of_job;
};

/* Connections of one kind. */
struct waiting {
	int epoll; /* -1: none */
	struct loop_poll *poll; /* of that */
};

struct links {
	struct loop *loop;
	struct monitor *monitor;
	struct job_tracker *jobs;
	struct listener *listener;
	struct connection *first; /* the newest */
	uint64_t last_context;
	size_t stranger_count, receipt_count;
	uint64_t told_ms; /* when somebody was refused, and that was said; 0: never */
	struct waiting members, others;
};

/* --- Those of members. */

/* False: the connection is of no use. */
static bool read_member_frame(struct links *l, struct member *m, struct span frame)
{
	struct heartbeat h;

	if (monitor_read(l->monitor, frame, &h) != m || h.incarnation != m->incarnation)
		return false; /* another process has a connection of its own */
	if (h.type == HEARTBEAT_PONG)
		(void)monitor_answer(m, &h, NULL); /* one that is late says nothing */
	else if (h.type == HEARTBEAT_LEAVE || h.type == HEARTBEAT_EXIT || h.type == HEARTBEAT_HUNG)
		monitor_end(m, &h);
	else
		return false;
	return true;
}

/*
 * The kernel closes the connection of a process that has died. A reset proves nothing: a NAT that
 * has forgotten the connection sends one, and so does a firewall that rejects packets. After a
 * reset or any other error, only missing heartbeats can make the sender down.
 */
static void read_member(struct links *l, struct member *m)
{
	struct span frame;
	int r;

	while ((r = stream_read(&m->link, &frame)) == 1)
		if (!read_member_frame(l, m, frame)) {
			link_drop(m);
			return;
		}
	if (r == -EAGAIN)
		return;
	link_drop(m);
	m->was_reset = r == -ECONNRESET;
	if (r == 0)
		monitor_link_end(m);
}

/*
 * For one event, then again: a connection that was closed here may still be open in a child that
 * has just been forked, and its events would never end.
 */
static int watch(const struct links *l, int operation, struct member *m)
{
	struct epoll_event event = { .events = EPOLLIN | EPOLLONESHOT, .data.ptr = m };

	return epoll_ctl(l->members.epoll, operation, m->link.fd, &event);
}

/* What is left comes with the next turn. */
static void on_members(void *arg, unsigned events)
{
	struct links *l = arg;
	struct epoll_event ready[EVENTS];
	int count = epoll_wait(l->members.epoll, ready, EVENTS, 0);

	(void)events;
	for (int i = 0; i < count; i++) {
		struct member *m = ready[i].data.ptr;

		if (link_is_open(m))
			read_member(l, m);
		if (link_is_open(m) && watch(l, EPOLL_CTL_MOD, m) < 0)
			link_drop(m);
	}
}

/* --- Others. */

/* A child that has just been forked may have it too: then closing it is not enough. */
static void forget(const struct connection *c)
{
	if (c->stream.fd >= 0)
		(void)epoll_ctl(c->owner->others.epoll, EPOLL_CTL_DEL, c->stream.fd, NULL);
}

static void drop(void *arg)
{
	struct connection *c = arg;

	if (c->next != NULL)
		c->next->at = c->at;
	*c->at = c->next;
	c->owner->stranger_count -= !c->is_proven;
	c->owner->receipt_count -= c->receipt != NULL;
	loop_timer_free(c->timer);
	forget(c);
	(void)fd_close(c->stream.fd); /* it was silent */
	stream_release(&c->stream);
	mem_free(c->receipt);
	mem_free(c);
}

static bool ask(struct connection *c, const struct heartbeat *h)
{
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	size_t size = monitor_ping(c->member, h->incarnation, c->context, frame);

	c->asked_us = clock_now_us();
	return stream_write(&c->stream, span_of(frame, size));
}

/* From here on its end counts. False: the connection is of no use. */
static bool give_to_member(struct connection *c)
{
	struct member *m = c->member;

	link_drop(m);
	forget(c);
	m->was_reset = false;
	m->link.fd = c->stream.fd;
	c->stream.fd = -1;
	m->round_trip_us = (uint32_t)(clock_now_us() - c->asked_us);
	if (watch(c->owner, EPOLL_CTL_ADD, m) < 0)
		link_drop(m);
	return false;
}

static bool prove(struct connection *c, const struct heartbeat *pong)
{
	if (!monitor_is_answer(c->member, pong, c->context))
		return false;
	if (!c->is_of_job)
		return monitor_prove(c->member, pong) && give_to_member(c);
	c->is_proven = true;
	c->owner->stranger_count--;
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
	is_sent = stream_write(&c->stream, span_of(r->frame, r->size));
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
	c->receipt->size = monitor_seal(c->member, &taken, c->receipt->frame);
	c->owner->receipt_count++;
	return send_receipt(c);
}

void links_acknowledge(struct links *l)
{
	struct connection *next;

	for (struct connection *c = l->first; c != NULL && l->receipt_count > 0; c = next) {
		next = c->next;
		if (!send_receipt(c))
			drop(c);
	}
}

/* The name may be wrong too, but who looks for a sender that stays away finds it here. */
static void warn_refused(struct links *l, struct span name)
{
	uint64_t now_ms = loop_now_ms(l->loop);

	if (name.len == 0 || (l->told_ms != 0 && now_ms - l->told_ms < QUIET_MS))
		return;
	l->told_ms = now_ms;
	log_warning("%.*s was refused: its key was not made of this monitor's; for a minute no "
		    "other one is named",
		    (int)name.len, name.data);
}

/* False: the connection is of no use, or its member has it. */
static bool read_frame(struct connection *c, struct span frame)
{
	struct heartbeat h = { .name = { .len = 0 } };
	struct member *m = monitor_read(c->owner->monitor, frame, &h);

	if (m == NULL)
		warn_refused(c->owner, h.name);
	if (m == NULL || (c->member != NULL && c->member != m))
		return false;
	if (c->is_proven)
		return accept_report(c, &h);
	if (c->member != NULL)
		return h.type == HEARTBEAT_PONG && prove(c, &h);
	c->member = m;
	c->is_of_job = h.number == HEARTBEAT_OF_JOB;
	return h.type == HEARTBEAT_LINK && ask(c, &h);
}

static void read_other(struct connection *c)
{
	struct span frame;
	int r;

	while ((r = stream_read(&c->stream, &frame)) == 1)
		if (!read_frame(c, frame))
			break;
	if (r != -EAGAIN)
		drop(c);
}

/* One at a time, for one may end others. What is left comes with the next turn. */
static void on_others(void *arg, unsigned events)
{
	const struct links *l = arg;
	struct epoll_event ready;

	(void)events;
	for (int i = 0; i < EVENTS && epoll_wait(l->others.epoll, &ready, 1, 0) == 1; i++)
		read_other(ready.data.ptr);
}

static void drop_oldest_stranger(struct links *l)
{
	struct connection *oldest = NULL;

	for (struct connection *c = l->first; c != NULL; c = c->next)
		if (!c->is_proven)
			oldest = c;
	if (oldest != NULL)
		drop(oldest);
}

static void on_connection(void *arg, int fd, const struct address *from)
{
	struct links *owner = arg;
	struct epoll_event event = { .events = EPOLLIN };
	struct connection *c;
	struct err err;

	(void)from;
	if (fd < 0) {
		err_set_errno(&err, fd);
		log_error("no more connections of senders: %s", err.text);
		return;
	}
	if (owner->stranger_count == UNPROVEN_MAX)
		drop_oldest_stranger(owner);
	c = mem_zalloc(1, sizeof(*c));
	*c = (struct connection){ .owner = owner,
				  .next = owner->first,
				  .at = &owner->first,
				  .stream = { .fd = fd },
				  .context = --owner->last_context };
	if (c->next != NULL)
		c->next->at = &c->next;
	owner->first = c;
	owner->stranger_count++;
	c->timer = loop_timer_new(owner->loop, drop, c);
	loop_timer_set(c->timer, loop_now_ms(owner->loop) + PROOF_MS);
	event.data.ptr = c;
	if (epoll_ctl(owner->others.epoll, EPOLL_CTL_ADD, fd, &event) < 0)
		drop(c);
}

static void open_waiting(struct links *l, struct waiting *w, loop_poll_fn *on_ready)
{
	w->epoll = epoll_create1(EPOLL_CLOEXEC);
	if (w->epoll >= 0)
		w->poll = loop_poll_new(l->loop, w->epoll, on_ready, l);
	if (w->poll != NULL)
		loop_poll_set(w->poll, LOOP_READABLE);
}

static void close_waiting(const struct waiting *w)
{
	loop_poll_free(w->poll);
	(void)fd_close(w->epoll); /* it holds no data */
}

struct links *links_new(struct loop *loop, struct monitor *monitor, struct job_tracker *jobs)
{
	struct links *l = mem_zalloc(1, sizeof(*l));

	*l = (struct links){ .loop = loop, .monitor = monitor, .jobs = jobs };
	l->listener = listener_new(loop, on_connection, l);
	open_waiting(l, &l->members, on_members);
	open_waiting(l, &l->others, on_others);
	return l;
}

int links_listen(struct links *l, const struct address_list *list, struct address_list *bound_out,
		 struct err *err)
{
	return l->members.poll == NULL || l->others.poll == NULL
		       ? err_set(err, -EMFILE, "no room for connections")
		       : listener_add(l->listener, list, bound_out, err);
}

void links_free(struct links *l)
{
	if (l == NULL)
		return;
	while (l->first != NULL)
		drop(l->first);
	listener_free(l->listener);
	close_waiting(&l->members);
	close_waiting(&l->others);
	mem_free(l);
}
