/*
 * Each connection is in one of three lists: busy, finished (`over`) or idle (`kept`). A finished
 * request is reported only after the whole batch of events, because its on_done may cancel any
 * other.
 */
#include "net/http/http_direct.h"

#include <errno.h>
#include <sys/epoll.h>

#include "base/assert.h"
#include "base/limit.h"
#include "base/mem.h"
#include "collections/list.h"
#include "net/http/http_target.h"
#include "net/http/http_wire.h"
#include "net/limit.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	KEPT_MAX = 1024
};

struct http_direct {
	int epoll_fd; /* borrowed from the client */
	struct tls_client *tls; /* likewise */
	struct http_exchange *busy, *over, *kept;
	size_t kept_count;
	uint64_t due_ms; /* no request times out before this */
};

static struct http_wire *wire_of(struct http_exchange *x)
{
	return (struct http_wire *)x;
}

static void move(struct http_wire *w, struct http_exchange **list)
{
	LIST_UNLINK(&w->x);
	LIST_PUSH(list, &w->x);
}

/* --- Connections. */

static struct http_wire *new_wire(struct http_direct *d)
{
	struct http_wire *w = mem_zalloc(1, sizeof(*w));

	w->x.is_direct = true;
	w->epoll_fd = d->epoll_fd;
	w->fd = -1;
	buf_init(&w->head, LIMIT_HTTP_HEAD_BYTES);
	buf_init(&w->x.body, LIMIT_REPLY_BYTES);
	LIST_PUSH(&d->busy, &w->x);
	return w;
}

static void free_wire(struct http_direct *d, struct http_wire *w)
{
	d->kept_count -= w->is_kept;
	LIST_UNLINK(&w->x);
	http_wire_close(w);
	buf_release(&w->head);
	mem_free(w->tls_failure);
	buf_release(&w->x.body);
	mem_free(w);
}

static void keep_alive(struct http_direct *d, struct http_wire *w)
{
	move(w, &d->kept);
	d->kept_count++;
	w->is_kept = w->is_used = true;
}

static struct http_wire *reuse_kept(struct http_direct *d, const struct http_target *to)
{
	struct http_exchange *next;

	for (struct http_exchange *x = d->kept; x != NULL; x = next) {
		struct http_wire *w = wire_of(x);

		next = x->next;
		if (!address_equal(&w->address, &to->address) || (w->tls != NULL) != to->is_tls)
			continue;
		if (http_wire_is_alive(w)) {
			move(w, &d->busy);
			d->kept_count--;
			w->is_kept = false;
			return w;
		}
		free_wire(d, w);
	}
	return NULL;
}

/* --- Starting a request. */

static uint64_t limit_of(const struct http_wire *w)
{
	return w->sent == 0 && w->connect_late_ms < w->late_ms ? w->connect_late_ms : w->late_ms;
}

static void set_call(struct http_direct *d, struct http_wire *w, const struct http_call *call)
{
	uint64_t now_ms = clock_now_ms(), connect_ms = call->connect_timeout_ms;

	assert(call->on_done != NULL);
	w->x.call = *call;
	w->x.call.url = w->x.call.authorization = NULL;
	w->x.call.service = NULL;
	w->sent = 0;
	w->has_received = w->is_over = w->is_late = w->is_resent = false;
	w->outcome = HTTP_NOT_SENT;
	http_response_start(&w->response);
	w->error = 0;
	w->reason = NULL;
	w->late_ms = call->timeout_ms == 0 ? UINT64_MAX : now_ms + call->timeout_ms;
	/* A reused connection has no connect timeout, even if it has to be reopened. */
	w->connect_late_ms = connect_ms == 0 || w->fd >= 0 ? UINT64_MAX : now_ms + connect_ms;
	d->due_ms = limit_of(w) < d->due_ms ? limit_of(w) : d->due_ms;
}

struct http_exchange *http_direct_start(struct http_direct *d, const struct http_call *call)
{
	struct http_wire *w = NULL;
	struct http_target to;

	if (!http_target_of(call->url, &to))
		return NULL;
	/* A stream occupies its connection to the end, so leave the idle ones to other requests. */
	if (call->on_body == NULL)
		w = reuse_kept(d, &to);
	if (w == NULL)
		w = new_wire(d);
	w->address = to.address;
	w->tls = to.is_tls ? d->tls : NULL;
	set_call(d, w, call);
	http_target_write(&to, call, &w->head);
	assert(buf_error(&w->head) == 0); /* callers keep headers within the limit */
	http_wire_start(w);
	if (w->is_over)
		move(w, &d->over);
	return &w->x;
}

struct http_exchange *http_direct_refuse(struct http_direct *d, const struct http_call *call,
					 const char *reason)
{
	struct http_wire *w = new_wire(d);

	set_call(d, w, call);
	w->reason = reason;
	move(w, &d->over);
	return &w->x;
}

void http_direct_cancel(struct http_direct *d, struct http_exchange *x)
{
	free_wire(d, wire_of(x));
}

/* --- Finishing a request. */

void http_direct_event(struct http_direct *d, struct http_exchange *x, uint32_t events)
{
	struct http_wire *w = wire_of(x);

	if (w->is_kept) {
		if (!http_wire_is_alive(w))
			free_wire(d, w);
		return;
	}
	http_wire_event(w, events);
	if (w->is_over)
		move(w, &d->over);
}

static void expire_overdue(struct http_direct *d, uint64_t now_ms)
{
	struct http_exchange *next;

	d->due_ms = UINT64_MAX;
	for (struct http_exchange *x = d->busy; x != NULL; x = next) {
		struct http_wire *w = wire_of(x);

		next = x->next;
		if (limit_of(w) > now_ms) {
			d->due_ms = limit_of(w) < d->due_ms ? limit_of(w) : d->due_ms;
			continue;
		}
		http_wire_event(w, EPOLLIN); /* the delay may have been in this process */
		if (!w->is_over) {
			w->is_late = true;
			w->error = -ETIMEDOUT;
		}
		move(w, &d->over);
	}
}

/* Return the connection to the pool before calling on_done, which may start the next request. */
static void report_done(struct http_direct *d, struct http_wire *w)
{
	bool is_answered = w->outcome == HTTP_ANSWERED;
	struct http_answer answer = { .outcome = w->outcome,
				      .status = w->response.status,
				      .is_late = w->is_late,
				      .is_denied = w->error == -EKEYREJECTED };
	struct http_call call = w->x.call;
	struct buf body = w->x.body;
	struct err err;

	answer.body = buf_span(&body);
	answer.reason = is_answered ? NULL : http_wire_reason(w, &err);
	buf_init(&w->x.body, LIMIT_REPLY_BYTES);
	if (is_answered && w->response.is_kept && d->kept_count < KEPT_MAX)
		keep_alive(d, w);
	else
		free_wire(d, w);
	call.on_done(call.arg, &answer);
	buf_release(&body);
}

void http_direct_report(struct http_direct *d)
{
	struct http_exchange *over;

	if (d->due_ms != UINT64_MAX && d->due_ms <= clock_now_ms())
		expire_overdue(d, clock_now_ms());
	/*
	 * Requests that finish from here on wait for the next call, so that this loop terminates.
	 */
	over = d->over;
	d->over = NULL;
	if (over != NULL)
		over->prev_next = &over;
	while (over != NULL)
		report_done(d, wire_of(over));
}

uint64_t http_direct_due_ms(const struct http_direct *d)
{
	return d->over != NULL ? 0 : d->due_ms;
}

/* --- Setup and cleanup. */

struct http_direct *http_direct_new(int epoll_fd, struct tls_client *tls)
{
	struct http_direct *d = mem_zalloc(1, sizeof(*d));

	d->epoll_fd = epoll_fd;
	d->tls = tls;
	d->due_ms = UINT64_MAX;
	return d;
}

void http_direct_free(struct http_direct *d)
{
	struct http_exchange **lists[] = { &d->busy, &d->over, &d->kept };

	for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++)
		while (*lists[i] != NULL)
			free_wire(d, wire_of(*lists[i]));
	mem_free(d);
}
