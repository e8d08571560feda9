/*
 * Each delivery uses a new connection, so a job that runs for hours does not hold one open.
 */
#include "monitor/sender/job_report.h"

#include <errno.h>

#include "base/mem.h"
#include "monitor/heartbeat_stream.h"
#include "net/lookup.h"
#include "net/socket.h"
#include "os/clock.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	REPORTS_BYTES = 1 << 20, /* enough for about a thousand runs */
	CONNECT_MS = 1500 /* connect timeout for each address but the last */
};

struct job_reporter {
	struct local_sender *sender;
	struct span text;
	loop_fn *on_idle;
	void *arg;
	struct buf reports;
	struct address_list list;
	uint32_t at;
	struct heartbeat_stream stream; /* fd is -1 while disconnected */
	struct loop_poll *poll;
	struct loop_timer *connect_timer;
	bool is_busy, is_connected;
	struct err why;
};

static void close_stream(struct job_reporter *d)
{
	loop_poll_free(d->poll);
	d->poll = NULL;
	loop_timer_set(d->connect_timer, UINT64_MAX);
	(void)fd_close(d->stream.fd); /* unacknowledged reports stay queued */
	heartbeat_stream_release(&d->stream);
	d->stream.fd = -1;
	d->is_connected = false;
}

static void finish(struct job_reporter *d)
{
	close_stream(d);
	d->is_busy = false;
	d->on_idle(d->arg);
}

static bool send_frame(struct job_reporter *d, const struct heartbeat *h)
{
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	size_t size = heartbeat_sign(h, d->sender->hmac, frame);

	return heartbeat_stream_write(&d->stream, span_of(frame, size));
}

/* Parse the first queued report. Return false if there is none. */
static bool peek_report(const struct job_reporter *d, struct heartbeat *out, size_t *size)
{
	struct span all = buf_span(&d->reports);

	*size = heartbeat_size(all);
	return *size > 0 && *size <= all.len && heartbeat_read(out, span_of(all.data, *size)) == 0;
}

static bool send_first(struct job_reporter *d)
{
	uint64_t now_us = clock_wall_ms() * 1000;
	struct heartbeat h;
	size_t size;

	if (!peek_report(d, &h, &size))
		return false;
	h.sent_us = h.sent_us < now_us ? now_us - h.sent_us : 0;
	return send_frame(d, &h);
}

static void drop_first(struct job_reporter *d)
{
	struct buf rest = BUF_INIT(REPORTS_BYTES);
	struct heartbeat h;
	size_t size;

	if (peek_report(d, &h, &size))
		buf_add(&rest, span_from(buf_span(&d->reports), size));
	buf_release(&d->reports);
	d->reports = rest;
}

/* Process a frame from the monitor. Return false if delivery is complete or has failed. */
static bool read_frame(struct job_reporter *d, struct span frame)
{
	struct heartbeat h, report;
	size_t size;

	if (heartbeat_read(&h, frame) < 0 || !heartbeat_verify(d->sender->hmac, frame) ||
	    !peek_report(d, &report, &size))
		return false;
	if (h.type == HEARTBEAT_PING) {
		h.type = HEARTBEAT_PONG;
		return send_frame(d, &h) && send_first(d);
	}
	if (h.type != HEARTBEAT_JOB_TAKEN || h.incarnation != report.incarnation ||
	    h.number != (uint64_t)report.type)
		return false;
	drop_first(d);
	return d->reports.size > 0 && send_first(d);
}

static void connect_next(struct job_reporter *d);

static void on_stream(void *arg, unsigned events)
{
	struct job_reporter *d = arg;
	struct heartbeat hello = { .type = HEARTBEAT_LINK,
				   .incarnation = d->sender->incarnation,
				   .number = HEARTBEAT_OF_JOB,
				   .name = d->sender->name };
	int r = d->is_connected ? 0 : socket_error(d->stream.fd);
	struct span frame;

	(void)events;
	if (r < 0) {
		(void)err_set_errno(&d->why, r);
		connect_next(d);
		return;
	}
	if (!d->is_connected) {
		d->is_connected = send_frame(d, &hello);
		loop_poll_set(d->poll, LOOP_READABLE);
	}
	while ((r = heartbeat_stream_read(&d->stream, &frame)) == 1)
		if (!read_frame(d, frame)) {
			finish(d);
			return;
		}
	if (r != -EAGAIN) {
		(void)err_set(&d->why, 0,
			      "the monitor closed the connection, possibly because the keys do "
			      "not match");
		finish(d);
	}
}

/* Start connecting. Return false, and set d->why, if this address cannot be used. */
static bool connect_to(struct job_reporter *d, const struct address *to)
{
	if (!target_is_allowed(d->sender, to)) {
		(void)err_set(&d->why, 0,
			      "a non-loopback monitor requires --key-file or "
			      "--insecure");
		return false;
	}
	d->stream.fd = socket_connect(to);
	if (d->stream.fd >= 0)
		d->poll = loop_poll_new(d->sender->loop, d->stream.fd, on_stream, d);
	if (d->poll == NULL) {
		(void)err_set_errno(&d->why, d->stream.fd < 0 ? d->stream.fd : -ENOSPC);
		return false;
	}
	loop_poll_set(d->poll, LOOP_WRITABLE);
	if (d->at < d->list.count)
		loop_timer_set(d->connect_timer, loop_now_ms(d->sender->loop) + CONNECT_MS);
	return true;
}

static void connect_next(struct job_reporter *d)
{
	close_stream(d);
	while (d->at < d->list.count)
		if (connect_to(d, &d->list.all[d->at++]))
			return;
	finish(d);
}

static void on_connect_timeout(void *arg)
{
	struct job_reporter *d = arg;

	if (!socket_is_connected(d->stream.fd))
		connect_next(d);
}

static void on_resolved(void *arg, const struct lookup *found)
{
	struct job_reporter *d = arg;

	d->why = found->err;
	d->list = found->list;
	d->at = 0;
	if (found->result == 0)
		d->why.text[0] = '\0';
	connect_next(d);
}

void job_reporter_begin(struct job_reporter *d)
{
	if (d->is_busy || d->reports.size == 0)
		return;
	d->is_busy = true;
	d->why.text[0] = '\0';
	lookup_begin(d->sender->loop, d->text, 0, on_resolved, d);
}

struct buf *job_reporter_reports(struct job_reporter *d)
{
	return &d->reports;
}

size_t job_reporter_load(struct job_reporter *d, struct span reports)
{
	struct heartbeat h;
	size_t size = heartbeat_size(reports);

	/* Leave room for a new report. */
	while (size > 0 && size <= reports.len &&
	       size + HEARTBEAT_BYTES_MAX <= buf_left(&d->reports) &&
	       heartbeat_read(&h, span_of(reports.data, size)) == 0 &&
	       span_equal(h.name, d->sender->name)) {
		buf_add(&d->reports, span_of(reports.data, size));
		reports = span_from(reports, size);
		size = heartbeat_size(reports);
	}
	return reports.len;
}

bool job_reporter_is_idle(const struct job_reporter *d)
{
	return !d->is_busy;
}

const char *job_reporter_reason(const struct job_reporter *d)
{
	return d->why.text;
}

struct job_reporter *job_reporter_new(struct local_sender *sender, struct span text,
				      loop_fn *on_idle, void *arg)
{
	struct job_reporter *d = mem_zalloc(1, sizeof(*d));

	*d = (struct job_reporter){ .sender = sender,
				    .text = text,
				    .on_idle = on_idle,
				    .arg = arg,
				    .stream = { .fd = -1 } };
	d->connect_timer = loop_timer_new(sender->loop, on_connect_timeout, d);
	buf_init(&d->reports, REPORTS_BYTES);
	return d;
}

void job_reporter_free(struct job_reporter *d)
{
	if (d == NULL)
		return;
	close_stream(d);
	loop_timer_free(d->connect_timer);
	buf_release(&d->reports);
	mem_free(d);
}
