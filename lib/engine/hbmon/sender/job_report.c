/*
 * Delivers the start and end reports of a job under `hbmon run` to one monitor over TCP, and
 * reconnects after a failure.
 *
 * Each attempt resolves the monitor's name, connects to the first address that works,
 * authenticates, and sends the reports. It is safe to send a report twice, because monitors
 * recognize each run by its ID.
 */
#include "engine/hbmon/sender/job_report.h"

#include <errno.h>

#include "base/mem.h"
#include "engine/hbmon/heartbeat_stream.h"
#include "net/lookup.h"
#include "net/socket.h"
#include "os/clock.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	CONNECT_MS = 1500, /* connect timeout for each address but the last */
	CONNECT_LAST_MS = 4000,
	RETRY_MS = 500 /* between attempts; a monitor that has restarted waits for two seconds */
};

enum reporter_state {
	REPORTER_WAITING, /* for the next attempt, unless the delivery is done */
	REPORTER_RESOLVING,
	REPORTER_CONNECTING,
	REPORTER_GREETING, /* waiting for the monitor's challenge */
	REPORTER_SENDING, /* waiting for the answer to the report at `next` */
	REPORTER_IDLE /* connected, with nothing to send */
};

struct job_reporter {
	const struct job_outbox *outbox;
	struct span text;
	struct job_delivery delivery;
	enum reporter_state state;
	size_t next; /* offset of the first report that this attempt has yet to deliver */
	size_t start; /* offset of the start report, once has_started is set */
	bool has_ended; /* job_reporter_finish has been called */
	bool is_last_attempt; /* this attempt began after that call */
	struct address_list list;
	uint32_t at;
	struct heartbeat_stream stream; /* fd is -1 while disconnected */
	struct loop_poll *poll;
	struct loop_timer *timer; /* the connect timeout, or the next attempt */
};

bool job_report_next(struct span *reports, struct heartbeat *out)
{
	size_t size = heartbeat_size(*reports);

	if (size == 0 || size > reports->len ||
	    heartbeat_read(out, span_of(reports->data, size)) < 0)
		return false;
	*reports = span_from(*reports, size);
	return true;
}

/* Parse the report at *offset, and advance the offset. Return false if there is none. */
static bool read_report(const struct job_reporter *d, size_t *offset, struct heartbeat *out)
{
	struct span rest = span_from(buf_span(&d->outbox->reports), *offset);

	if (!job_report_next(&rest, out))
		return false;
	*offset = d->outbox->reports.size - rest.len;
	return true;
}

static void close_stream(struct job_reporter *d)
{
	loop_poll_free(d->poll);
	d->poll = NULL;
	loop_timer_set(d->timer, UINT64_MAX);
	fd_release(d->stream.fd); /* unanswered reports are sent again */
	heartbeat_stream_release(&d->stream);
	d->stream.fd = -1;
	d->state = REPORTER_WAITING;
}

static void end_attempt(struct job_reporter *d)
{
	bool is_complete = d->has_ended && d->delivery.answered == d->outbox->reports.size;

	close_stream(d);
	if (is_complete ||
	    (d->is_last_attempt && !d->delivery.has_started && !d->outbox->is_persistent)) {
		d->delivery.is_done = true;
		d->outbox->on_done(d->outbox->arg);
		return;
	}
	loop_timer_set(d->timer, loop_now_ms(d->outbox->sender->loop) +
					 (d->has_ended && !d->is_last_attempt ? 0 : RETRY_MS));
}

static bool send_frame(const struct job_reporter *d, const struct heartbeat *h)
{
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	size_t size = heartbeat_sign(h, d->outbox->sender->hmac, frame);

	return heartbeat_stream_write(&d->stream, span_of(frame, size));
}

static bool send_report(const struct job_reporter *d, struct heartbeat *h)
{
	uint64_t now_us = clock_wall_us();

	h->sent_us = h->sent_us < now_us ? now_us - h->sent_us : 0;
	return send_frame(d, h);
}

/* Send the next report, if any. Return false if the attempt is complete or has failed. */
static bool send_next(struct job_reporter *d)
{
	size_t after = d->next;
	struct heartbeat h;

	while (read_report(d, &after, &h)) {
		if (h.type == HEARTBEAT_JOB_END || !d->has_ended) {
			d->state = REPORTER_SENDING;
			return send_report(d, &h);
		}
		d->next = after; /* the end implies the start */
	}
	d->state = REPORTER_IDLE;
	return !d->has_ended;
}

static bool read_answer(struct job_reporter *d, const struct heartbeat *h)
{
	struct heartbeat report;
	size_t after = d->next;

	if (h->type != HEARTBEAT_JOB_TAKEN || !read_report(d, &after, &report) ||
	    h->incarnation != report.incarnation || h->number != (uint64_t)report.type)
		return false;
	d->delivery.is_undeclared = (h->flags & HEARTBEAT_UNDECLARED) != 0;
	if (report.type == HEARTBEAT_JOB_BEGIN && !d->delivery.is_undeclared) {
		d->delivery.has_started = true;
		d->start = d->next;
	}
	d->delivery.answered = d->next = after;
	return send_next(d);
}

/* Process a frame from the monitor. Return false if the attempt is complete or has failed. */
static bool read_frame(struct job_reporter *d, struct span frame)
{
	struct heartbeat h;

	if (heartbeat_check_version(frame, &d->delivery.why) < 0 || heartbeat_read(&h, frame) < 0)
		return false;
	if (h.type == HEARTBEAT_BEAT)
		return true; /* the monitor only checks that this host is alive */
	if (!heartbeat_verify(d->outbox->sender->hmac, frame))
		return false;
	if (d->state == REPORTER_SENDING)
		return read_answer(d, &h);
	if (d->state != REPORTER_GREETING || h.type != HEARTBEAT_PING)
		return false;
	h.type = HEARTBEAT_PONG;
	d->next = d->delivery.has_started ? d->start : d->delivery.answered;
	return send_frame(d, &h) && send_next(d);
}

static void connect_next(struct job_reporter *d);

static void greet(struct job_reporter *d)
{
	struct heartbeat hello = { .type = HEARTBEAT_LINK,
				   .incarnation = d->outbox->sender->incarnation,
				   .number = HEARTBEAT_OF_JOB,
				   .name = d->outbox->sender->name };
	int r = socket_error(d->stream.fd);

	if (r < 0 || !send_frame(d, &hello)) {
		(void)err_set_errno(&d->delivery.why, r < 0 ? r : -ECONNRESET);
		connect_next(d);
		return;
	}
	d->state = REPORTER_GREETING;
	d->delivery.why = (struct err){ .text = "" };
	loop_timer_set(d->timer, UINT64_MAX);
	loop_poll_set(d->poll, LOOP_READABLE);
	socket_watch_host(d->stream.fd); /* notices if the monitor has given up on this host */
}

static void on_stream(void *arg, unsigned events)
{
	struct job_reporter *d = arg;
	struct span frame;
	int r;

	(void)events;
	if (d->state == REPORTER_CONNECTING) {
		greet(d);
		return;
	}
	while ((r = heartbeat_stream_read(&d->stream, &frame)) == 1)
		if (!read_frame(d, frame))
			break;
	if (r == -EAGAIN)
		return;
	if (r != 1)
		(void)err_set(&d->delivery.why, 0, "the monitor closed the connection%s",
			      d->state == REPORTER_GREETING
				      ? ", possibly because the keys do not match"
				      : "");
	end_attempt(d);
}

/* Start connecting. Return false, and set the reason, if this address cannot be used. */
static bool connect_to(struct job_reporter *d, const struct address *to)
{
	struct loop *loop = d->outbox->sender->loop;

	if (!target_is_allowed(d->outbox->sender, to)) {
		(void)err_set(&d->delivery.why, 0,
			      "a non-loopback monitor requires --key-file or --insecure");
		return false;
	}
	d->stream.fd = socket_connect(to);
	if (d->stream.fd >= 0)
		d->poll = loop_poll_new(loop, d->stream.fd, on_stream, d);
	if (d->poll == NULL) {
		(void)err_set_errno(&d->delivery.why, d->stream.fd < 0 ? d->stream.fd : -ENOSPC);
		return false;
	}
	d->state = REPORTER_CONNECTING;
	loop_poll_set(d->poll, LOOP_WRITABLE);
	loop_timer_set(d->timer,
		       loop_now_ms(loop) + (d->at < d->list.count ? CONNECT_MS : CONNECT_LAST_MS));
	return true;
}

static void connect_next(struct job_reporter *d)
{
	while (d->at < d->list.count) {
		close_stream(d);
		if (connect_to(d, &d->list.all[d->at++]))
			return;
	}
	end_attempt(d);
}

static void on_resolved(void *arg, const struct lookup *found)
{
	struct job_reporter *d = arg;

	if (found->result < 0)
		d->delivery.why = found->err;
	d->list = found->list;
	d->at = 0;
	connect_next(d);
}

static void on_timer(void *arg)
{
	struct job_reporter *d = arg;

	if (d->state == REPORTER_WAITING) {
		d->state = REPORTER_RESOLVING;
		d->is_last_attempt = d->has_ended;
		lookup_begin(d->outbox->sender->loop, d->text, 0, on_resolved, d);
	} else if (!socket_is_connected(d->stream.fd)) {
		(void)err_set_errno(&d->delivery.why, -ETIMEDOUT);
		connect_next(d);
	}
}

struct job_reporter *job_reporter_new(const struct job_outbox *outbox, struct span text)
{
	struct job_reporter *d = mem_zalloc(1, sizeof(*d));

	*d = (struct job_reporter){ .outbox = outbox, .text = text, .stream = { .fd = -1 } };
	d->timer = loop_timer_new(outbox->sender->loop, on_timer, d);
	loop_timer_set(d->timer, 0);
	return d;
}

void job_reporter_finish(struct job_reporter *d)
{
	d->has_ended = true;
	if (d->state == REPORTER_WAITING)
		loop_timer_set(d->timer, 0);
	else if (d->state == REPORTER_IDLE && !send_next(d))
		end_attempt(d);
}

const struct job_delivery *job_reporter_delivery(const struct job_reporter *d)
{
	return &d->delivery;
}

void job_reporter_close(struct job_reporter *d)
{
	struct heartbeat h;
	size_t offset = d->next;

	if (d->state == REPORTER_SENDING && read_report(d, &offset, &h))
		while (read_report(d, &offset, &h))
			if (offset == d->outbox->reports.size)
				(void)send_report(d, &h); /* there is no time for a retry */
	close_stream(d);
}

void job_reporter_free(struct job_reporter *d)
{
	if (d == NULL)
		return;
	close_stream(d);
	loop_timer_free(d->timer);
	mem_free(d);
}
