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
static bool read_report(const struct job_reporter *reporter, size_t *offset, struct heartbeat *out)
{
	struct span rest = span_from(buf_span(&reporter->outbox->reports), *offset);

	if (!job_report_next(&rest, out))
		return false;
	*offset = reporter->outbox->reports.size - rest.len;
	return true;
}

static void close_stream(struct job_reporter *reporter)
{
	loop_poll_free(reporter->poll);
	reporter->poll = NULL;
	loop_timer_set(reporter->timer, UINT64_MAX);
	fd_release(reporter->stream.fd); /* unanswered reports are sent again */
	heartbeat_stream_release(&reporter->stream);
	reporter->stream.fd = -1;
	reporter->state = REPORTER_WAITING;
}

static void end_attempt(struct job_reporter *reporter)
{
	bool is_complete = reporter->has_ended &&
			   reporter->delivery.answered == reporter->outbox->reports.size;

	close_stream(reporter);
	if (is_complete || (reporter->is_last_attempt && !reporter->delivery.has_started &&
			    !reporter->outbox->is_persistent)) {
		reporter->delivery.is_done = true;
		reporter->outbox->on_done(reporter->outbox->arg);
		return;
	}
	loop_timer_set(reporter->timer,
		       loop_now_ms(reporter->outbox->sender->loop) +
			       (reporter->has_ended && !reporter->is_last_attempt ? 0 : RETRY_MS));
}

static bool send_frame(const struct job_reporter *reporter, const struct heartbeat *h)
{
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	size_t size = heartbeat_sign(h, reporter->outbox->sender->hmac, frame);

	return heartbeat_stream_write(&reporter->stream, span_of(frame, size));
}

static bool send_report(const struct job_reporter *reporter, struct heartbeat *h)
{
	uint64_t now_us = clock_wall_us();

	h->sent_us = h->sent_us < now_us ? now_us - h->sent_us : 0;
	return send_frame(reporter, h);
}

/* Send the next report, if any. Return false if the attempt is complete or has failed. */
static bool send_next(struct job_reporter *reporter)
{
	size_t after = reporter->next;
	struct heartbeat h;

	while (read_report(reporter, &after, &h)) {
		if (h.type == HEARTBEAT_JOB_END || !reporter->has_ended) {
			reporter->state = REPORTER_SENDING;
			return send_report(reporter, &h);
		}
		reporter->next = after; /* the end implies the start */
	}
	reporter->state = REPORTER_IDLE;
	return !reporter->has_ended;
}

static bool read_answer(struct job_reporter *reporter, const struct heartbeat *h)
{
	struct heartbeat report;
	size_t after = reporter->next;

	if (h->type != HEARTBEAT_JOB_TAKEN || !read_report(reporter, &after, &report) ||
	    h->incarnation != report.incarnation || h->number != (uint64_t)report.type)
		return false;
	reporter->delivery.is_undeclared = (h->flags & HEARTBEAT_UNDECLARED) != 0;
	if (report.type == HEARTBEAT_JOB_BEGIN && !reporter->delivery.is_undeclared) {
		reporter->delivery.has_started = true;
		reporter->start = reporter->next;
	}
	reporter->delivery.answered = reporter->next = after;
	return send_next(reporter);
}

/* Process a frame from the monitor. Return false if the attempt is complete or has failed. */
static bool read_frame(struct job_reporter *reporter, struct span frame)
{
	struct heartbeat h;

	if (heartbeat_check_version(frame, &reporter->delivery.why) < 0 ||
	    heartbeat_read(&h, frame) < 0)
		return false;
	if (h.type == HEARTBEAT_BEAT)
		return true; /* the monitor only checks that this host is alive */
	if (!heartbeat_verify(reporter->outbox->sender->hmac, frame))
		return false;
	if (reporter->state == REPORTER_SENDING)
		return read_answer(reporter, &h);
	if (reporter->state != REPORTER_GREETING || h.type != HEARTBEAT_PING)
		return false;
	h.type = HEARTBEAT_PONG;
	reporter->next =
		reporter->delivery.has_started ? reporter->start : reporter->delivery.answered;
	return send_frame(reporter, &h) && send_next(reporter);
}

static void connect_next(struct job_reporter *reporter);

static void greet(struct job_reporter *reporter)
{
	struct heartbeat hello = { .type = HEARTBEAT_LINK,
				   .incarnation = reporter->outbox->sender->incarnation,
				   .number = HEARTBEAT_OF_JOB,
				   .name = reporter->outbox->sender->name };
	int r = socket_error(reporter->stream.fd);

	if (r < 0 || !send_frame(reporter, &hello)) {
		(void)err_set_errno(&reporter->delivery.why, r < 0 ? r : -ECONNRESET);
		connect_next(reporter);
		return;
	}
	reporter->state = REPORTER_GREETING;
	reporter->delivery.why = (struct err){ .text = "" };
	loop_timer_set(reporter->timer, UINT64_MAX);
	loop_poll_set(reporter->poll, LOOP_READABLE);
	socket_watch_host(
		reporter->stream.fd); /* notices if the monitor has given up on this host */
}

static void on_stream(void *arg, unsigned events)
{
	struct job_reporter *reporter = arg;
	struct span frame;
	int r;

	(void)events;
	if (reporter->state == REPORTER_CONNECTING) {
		greet(reporter);
		return;
	}
	while ((r = heartbeat_stream_read(&reporter->stream, &frame)) == 1)
		if (!read_frame(reporter, frame))
			break;
	if (r == -EAGAIN)
		return;
	if (r != 1)
		(void)err_set(&reporter->delivery.why, 0, "the monitor closed the connection%s",
			      reporter->state == REPORTER_GREETING
				      ? ", possibly because the keys do not match"
				      : "");
	end_attempt(reporter);
}

/* Start connecting. Return false, and set the reason, if this address cannot be used. */
static bool connect_to(struct job_reporter *reporter, const struct address *to)
{
	struct loop *loop = reporter->outbox->sender->loop;

	if (!target_is_allowed(reporter->outbox->sender, to)) {
		(void)err_set(&reporter->delivery.why, 0,
			      "a non-loopback monitor requires --key-file or --insecure");
		return false;
	}
	reporter->stream.fd = socket_connect(to);
	if (reporter->stream.fd >= 0)
		reporter->poll = loop_poll_new(loop, reporter->stream.fd, on_stream, reporter);
	if (reporter->poll == NULL) {
		(void)err_set_errno(&reporter->delivery.why,
				    reporter->stream.fd < 0 ? reporter->stream.fd : -ENOSPC);
		return false;
	}
	reporter->state = REPORTER_CONNECTING;
	loop_poll_set(reporter->poll, LOOP_WRITABLE);
	loop_timer_set(reporter->timer,
		       loop_now_ms(loop) + (reporter->at < reporter->list.count ? CONNECT_MS
										: CONNECT_LAST_MS));
	return true;
}

static void connect_next(struct job_reporter *reporter)
{
	while (reporter->at < reporter->list.count) {
		close_stream(reporter);
		if (connect_to(reporter, &reporter->list.all[reporter->at++]))
			return;
	}
	end_attempt(reporter);
}

static void on_resolved(void *arg, const struct lookup *found)
{
	struct job_reporter *reporter = arg;

	if (found->result < 0)
		reporter->delivery.why = found->err;
	reporter->list = found->list;
	reporter->at = 0;
	connect_next(reporter);
}

static void on_timer(void *arg)
{
	struct job_reporter *reporter = arg;

	if (reporter->state == REPORTER_WAITING) {
		reporter->state = REPORTER_RESOLVING;
		reporter->is_last_attempt = reporter->has_ended;
		lookup_begin(reporter->outbox->sender->loop, reporter->text, 0, on_resolved,
			     reporter);
	} else if (!socket_is_connected(reporter->stream.fd)) {
		(void)err_set_errno(&reporter->delivery.why, -ETIMEDOUT);
		connect_next(reporter);
	}
}

struct job_reporter *job_reporter_new(const struct job_outbox *outbox, struct span text)
{
	struct job_reporter *reporter = mem_zalloc(1, sizeof(*reporter));

	*reporter = (struct job_reporter){ .outbox = outbox, .text = text, .stream = { .fd = -1 } };
	reporter->timer = loop_timer_new(outbox->sender->loop, on_timer, reporter);
	loop_timer_set(reporter->timer, 0);
	return reporter;
}

void job_reporter_finish(struct job_reporter *reporter)
{
	reporter->has_ended = true;
	if (reporter->state == REPORTER_WAITING)
		loop_timer_set(reporter->timer, 0);
	else if (reporter->state == REPORTER_IDLE && !send_next(reporter))
		end_attempt(reporter);
}

const struct job_delivery *job_reporter_delivery(const struct job_reporter *reporter)
{
	return &reporter->delivery;
}

void job_reporter_close(struct job_reporter *reporter)
{
	struct heartbeat h;
	size_t offset = reporter->next;

	if (reporter->state == REPORTER_SENDING && read_report(reporter, &offset, &h))
		while (read_report(reporter, &offset, &h))
			if (offset == reporter->outbox->reports.size)
				(void)send_report(reporter, &h); /* there is no time for a retry */
	close_stream(reporter);
}

void job_reporter_free(struct job_reporter *reporter)
{
	if (reporter == NULL)
		return;
	close_stream(reporter);
	loop_timer_free(reporter->timer);
	mem_free(reporter);
}
