/*
 * Delivers the start and end reports of a job under `hbmon run` to one monitor over TCP, and
 * reconnects after a failure.
 *
 * Each attempt resolves the monitor's name, connects to the first address that works,
 * authenticates, and sends the reports. It is safe to send a report twice, because monitors
 * recognize each run by its ID.
 */
#include "bin/hbmon/sender/job_report.h"

#include <errno.h>

#include "base/mem.h"
#include "net/lookup.h"
#include "net/socket.h"
#include "os/clock.h"
#include "os/fd.h"
#include "bin/hbmon/stream/heartbeat_stream.h"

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
	REPORTER_SENDING, /* waiting for the answer to the report at next_offset */
	REPORTER_IDLE /* connected, with nothing to send */
};

struct job_reporter {
	const struct job_queue *queue;
	struct span text;
	struct job_delivery delivery;
	enum reporter_state state;
	size_t next_offset; /* offset of the first report that this attempt has yet to deliver */
	size_t start_offset; /* offset of the start report, once has_started is set */
	bool has_ended; /* job_reporter_finish has been called */
	bool began_after_end; /* this attempt began after that call */
	struct address_list list;
	uint32_t next_address; /* index in list */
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
	struct span rest = span_from(buf_span(&reporter->queue->reports), *offset);

	if (!job_report_next(&rest, out))
		return false;
	*offset = reporter->queue->reports.size - rest.len;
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

/*
 * Return whether a failed attempt is final. It is if it began after the job had ended, unless the
 * monitor has recorded the start and so is waiting for the end.
 */
static bool should_give_up(const struct job_reporter *reporter)
{
	return reporter->began_after_end && !reporter->delivery.has_started &&
	       !reporter->queue->is_persistent;
}

/* Return the pause before the next attempt. The first attempt after the job's end has none. */
static uint64_t retry_delay_ms(const struct job_reporter *reporter)
{
	return reporter->has_ended && !reporter->began_after_end ? 0 : RETRY_MS;
}

/* Close the connection. Then either finish the delivery, or schedule the next attempt. */
static void end_attempt(struct job_reporter *reporter)
{
	/* The job has ended, and the monitor has answered all reports. */
	bool is_complete =
		reporter->has_ended && reporter->delivery.answered == reporter->queue->reports.size;

	close_stream(reporter);
	if (is_complete || should_give_up(reporter)) {
		reporter->delivery.is_done = true;
		reporter->queue->on_done(reporter->queue->arg);
		return;
	}
	loop_timer_set(reporter->timer,
		       loop_now_ms(reporter->queue->sender->loop) + retry_delay_ms(reporter));
}

static bool send_frame(const struct job_reporter *reporter, const struct heartbeat *h)
{
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	size_t size = heartbeat_sign(h, reporter->queue->sender->hmac, frame);

	return heartbeat_stream_write(&reporter->stream, span_of(frame, size));
}

static bool send_report(const struct job_reporter *reporter, struct heartbeat *h)
{
	uint64_t now_us = clock_wall_us();

	/* The stored report has a Unix time, but the monitor gets its age. */
	h->sent_us = h->sent_us < now_us ? now_us - h->sent_us : 0;
	return send_frame(reporter, h);
}

/* Send the next report, if any. Return false if the attempt is complete or has failed. */
static bool send_next(struct job_reporter *reporter)
{
	size_t end_offset = reporter->next_offset;
	struct heartbeat report;

	while (read_report(reporter, &end_offset, &report)) {
		/* Once the job has ended, skip its start report, which the end report implies. */
		if (report.type == HEARTBEAT_JOB_END || !reporter->has_ended) {
			reporter->state = REPORTER_SENDING;
			return send_report(reporter, &report);
		}
		reporter->next_offset = end_offset;
	}
	reporter->state = REPORTER_IDLE;
	return !reporter->has_ended;
}

/*
 * Process the monitor's answer to the report that was sent last, and send the next report. Return
 * false if the answer is not to that report, or if the attempt is complete or has failed.
 */
static bool read_answer(struct job_reporter *reporter, const struct heartbeat *answer)
{
	struct heartbeat report;
	size_t end_offset = reporter->next_offset;

	if (answer->type != HEARTBEAT_JOB_TAKEN || !read_report(reporter, &end_offset, &report))
		return false;
	/* An answer repeats the run's ID, and has the type of the report as its number. */
	if (answer->incarnation != report.incarnation || answer->number != (uint64_t)report.type)
		return false;
	/* The flag says that the monitor's configuration has no such job. */
	reporter->delivery.is_undeclared = (answer->flags & HEARTBEAT_UNDECLARED) != 0;
	/* The monitor has recorded the start. Each later connection must send it again. */
	if (report.type == HEARTBEAT_JOB_BEGIN && !reporter->delivery.is_undeclared) {
		reporter->delivery.has_started = true;
		reporter->start_offset = reporter->next_offset;
	}
	reporter->delivery.answered = reporter->next_offset = end_offset;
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
	if (!heartbeat_verify(reporter->queue->sender->hmac, frame))
		return false;
	if (reporter->state == REPORTER_SENDING)
		return read_answer(reporter, &h);
	/* The only other valid frame is the monitor's challenge, a ping, which a pong answers. */
	if (reporter->state != REPORTER_GREETING || h.type != HEARTBEAT_PING)
		return false;
	h.type = HEARTBEAT_PONG;
	/*
	 * Resume at the start report if the monitor has recorded it, so that it knows that the run
	 * is still alive. Otherwise, resume at the first unanswered report.
	 */
	reporter->next_offset = reporter->delivery.has_started ? reporter->start_offset
							       : reporter->delivery.answered;
	return send_frame(reporter, &h) && send_next(reporter);
}

static void connect_next(struct job_reporter *reporter);

/* Once the connection attempt has ended, introduce the job, or else try the next address. */
static void greet(struct job_reporter *reporter)
{
	struct heartbeat hello = { .type = HEARTBEAT_LINK,
				   .incarnation = reporter->queue->sender->incarnation,
				   .number = HEARTBEAT_OF_JOB,
				   .name = reporter->queue->sender->name };
	int r = socket_error(reporter->stream.fd);

	if (r < 0 || !send_frame(reporter, &hello)) {
		(void)err_set_errno(&reporter->delivery.why, r < 0 ? r : -ECONNRESET);
		connect_next(reporter);
		return;
	}
	reporter->state = REPORTER_GREETING;
	reporter->delivery.why = (struct err){ .text = "" };
	loop_timer_set(reporter->timer, UINT64_MAX); /* cancel the connect timeout */
	loop_poll_set(reporter->poll, LOOP_READABLE);
	/* Keepalives show if the monitor has given up on this host. */
	socket_watch_host(reporter->stream.fd);
}

/* A monitor gives no reason when it refuses a greeting, so name the likely one. */
static void explain_close(struct job_reporter *reporter)
{
	const char *missing_key = reporter->queue->sender->missing_key.text;
	struct err *why = &reporter->delivery.why;

	if (reporter->state != REPORTER_GREETING)
		(void)err_set(why, 0, "the monitor closed the connection");
	else if (missing_key[0] != '\0')
		(void)err_set(why, 0,
			      "the monitor closed the connection, possibly because it requires a "
			      "key; %s",
			      missing_key);
	else
		(void)err_set(why, 0,
			      "the monitor closed the connection, possibly because the keys do "
			      "not match");
}

/* Complete the connection, or process the monitor's frames. End the attempt if that fails. */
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
	/* The result is 1 for each frame, and -EAGAIN if no further frame has arrived. */
	while ((r = heartbeat_stream_read(&reporter->stream, &frame)) == 1)
		if (!read_frame(reporter, frame))
			break;
	if (r == -EAGAIN)
		return;
	/* If r is 1, read_frame has asked to stop. Otherwise, the connection has ended. */
	if (r != 1)
		explain_close(reporter);
	end_attempt(reporter);
}

/* Start connecting. Return false, and set the reason, if this address cannot be used. */
static bool connect_to(struct job_reporter *reporter, const struct address *to)
{
	struct loop *loop = reporter->queue->sender->loop;

	if (!target_is_allowed(reporter->queue->sender, to)) {
		(void)err_set(&reporter->delivery.why, 0,
			      "a non-loopback monitor requires --key-file or --insecure");
		return false;
	}
	reporter->stream.fd = socket_connect(to);
	if (reporter->stream.fd >= 0)
		reporter->poll = loop_poll_new(loop, reporter->stream.fd, on_stream, reporter);
	/* Either the socket could not be created, or the loop cannot watch it (ENOSPC). */
	if (reporter->poll == NULL) {
		(void)err_set_errno(&reporter->delivery.why,
				    reporter->stream.fd < 0 ? reporter->stream.fd : -ENOSPC);
		return false;
	}
	reporter->state = REPORTER_CONNECTING;
	loop_poll_set(reporter->poll, LOOP_WRITABLE);
	/* The last address gets more time. */
	loop_timer_set(reporter->timer,
		       loop_now_ms(loop) + (reporter->next_address < reporter->list.count
						    ? CONNECT_MS
						    : CONNECT_LAST_MS));
	return true;
}

static void connect_next(struct job_reporter *reporter)
{
	while (reporter->next_address < reporter->list.count) {
		close_stream(reporter);
		if (connect_to(reporter, &reporter->list.all[reporter->next_address++]))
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
	reporter->next_address = 0;
	connect_next(reporter);
}

/*
 * Begin the next attempt by resolving the monitor's name, or give up on an address whose connect
 * has timed out.
 */
static void on_timer(void *arg)
{
	struct job_reporter *reporter = arg;

	if (reporter->state == REPORTER_WAITING) {
		reporter->state = REPORTER_RESOLVING;
		reporter->began_after_end = reporter->has_ended;
		lookup_begin(reporter->queue->sender->loop, reporter->text, 0, on_resolved,
			     reporter);
	} else if (!socket_is_connected(reporter->stream.fd)) {
		(void)err_set_errno(&reporter->delivery.why, -ETIMEDOUT);
		connect_next(reporter);
	}
}

struct job_reporter *job_reporter_new(const struct job_queue *queue, struct span text)
{
	struct job_reporter *reporter = mem_zalloc(1, sizeof(*reporter));

	*reporter = (struct job_reporter){ .queue = queue, .text = text, .stream = { .fd = -1 } };
	reporter->timer = loop_timer_new(queue->sender->loop, on_timer, reporter);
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
	size_t offset = reporter->next_offset;

	/* Skip the report that has been sent already, and send only the last of the others. */
	if (reporter->state == REPORTER_SENDING && read_report(reporter, &offset, &h))
		while (read_report(reporter, &offset, &h))
			if (offset == reporter->queue->reports.size)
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
