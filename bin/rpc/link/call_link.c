/*
 * Sends and receives the frames of the call protocol on one connection, for clients and servers.
 *
 * Frames are batched into one write per loop iteration. A large output buffer is released once it
 * has been sent, and an empty input buffer when a read finds no data.
 *
 * A client can send requests faster than the server answers them. The server's link then keeps the
 * frames of one read as a backlog, and reads no more until it has delivered them. It delivers them
 * in turns with the other clients, and only as fast as the client reads the answers.
 */
#include "bin/rpc/link/call_link.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "base/version.h"
#include "net/socket.h"

#include "base/banned.h"

enum {
	VERSION_AT = 4, /* offset of the version in CALL_PREAMBLE */
	READ_BYTES = 256 << 10,
	SHORT_BYTES = 4 << 10, /* most reads are shorter than this */
	INPUT_BYTES_MAX = CALL_START_BYTES_MAX + CALL_HEAD_BYTES + READ_BYTES,
	FULL_BYTES = 1 << 20,
	TURN_FRAMES_MAX = 16, /* frames that are delivered before other clients get their turn */
	QUEUE_BYTES_MAX = 64 << 20 /* a backstop; flow control normally keeps the queue smaller */
};

struct call_link {
	struct call_link_config config;
	struct loop_timer *timer; /* sends the queue, or reports the end */
	struct loop_turn turn; /* delivers the backlog, or reads */
	struct buf in, out;
	size_t sent; /* bytes of `out` already sent */
	size_t unsent_answer_bytes; /* the unsent bytes before the last call_link_hold_queue */
	int error;
	bool was_last_read_large; /* so the next one may be large too */
	bool has_backlog; /* `in` starts with a complete frame, which had to wait */
	bool has_input_ended; /* the peer has shut down its side, but answers remain to be sent */
	bool has_preamble, has_ended, is_finishing, is_send_blocked, is_dispatching, is_freed;
};

static void release(struct call_link *l)
{
	loop_turn_cancel(&l->turn);
	stream_free(l->config.stream);
	loop_timer_free(l->timer);
	buf_release(&l->in);
	buf_release(&l->out);
	mem_free(l);
}

/*
 * End the link. The timer calls on_end, so that it never runs inside a call from the link's owner.
 */
static void finish_with(struct call_link *l, int error)
{
	if (l->has_ended)
		return;
	l->has_ended = true;
	l->error = error;
	loop_turn_cancel(&l->turn);
	stream_watch(l->config.stream, 0);
	loop_timer_set(l->timer, loop_now_ms(l->config.loop));
}

static bool has_many_unsent_answers(const struct call_link *l)
{
	return l->unsent_answer_bytes >= FULL_BYTES;
}

/* Return whether the next frame must wait, after `delivered` frames in this turn. */
static bool must_pause(const struct call_link *l, size_t delivered)
{
	if (has_many_unsent_answers(l))
		return true;
	if (!l->config.takes_turns || delivered == 0)
		return false;
	return delivered == TURN_FRAMES_MAX || !loop_has_time(l->config.loop);
}

/*
 * Check the preamble if it has just arrived, and pass each complete frame of the input to on_frame.
 * Stop at a frame that must wait for a later turn (has_backlog), when a callback has freed the
 * link, or at an error, which ends the link.
 */
static void dispatch_frames(struct call_link *l)
{
	size_t consumed_bytes = 0, delivered = 0;
	int64_t r = 0; /* a negative errno ends the link */

	/* The input begins with a preamble: a magic number, and then the protocol version. */
	if (!l->has_preamble && l->in.size >= CALL_PREAMBLE.len) {
		l->has_preamble = span_starts(buf_span(&l->in), CALL_PREAMBLE);
		consumed_bytes = CALL_PREAMBLE.len;
		/* If the magic number matches, check the version, to report a mismatch. */
		if (memcmp(l->in.data, CALL_PREAMBLE.data, VERSION_AT) == 0)
			r = version_check("rpc", (uint8_t)l->in.data[VERSION_AT],
					  CALL_PREAMBLE.data[VERSION_AT], l->config.mismatch);
		if (r == 0 && !l->has_preamble)
			r = -EBADMSG; /* it is malformed, rather than of another version */
	}
	while (l->has_preamble && !l->is_freed && !l->has_ended) {
		struct call_frame frame;

		/* r becomes the size of the next frame, 0 if that is incomplete, or an error. */
		r = call_read(span_from(buf_span(&l->in), consumed_bytes), &frame);
		l->has_backlog = r > 0 && must_pause(l, delivered);
		if (r <= 0 || l->has_backlog)
			break;
		consumed_bytes += (size_t)r;
		delivered++;
		r = l->config.on_frame(l->config.arg, &frame);
		if (r < 0)
			break;
	}
	if (l->is_freed)
		return;
	/* The owner may refuse the memory that undelivered input and unsent answers occupy. */
	if (r >= 0 && l->config.on_held != NULL)
		r = l->config.on_held(l->config.arg,
				      l->in.size - consumed_bytes + l->unsent_answer_bytes);
	if (r < 0) {
		buf_release(&l->out); /* at once, because many links can fail in one iteration */
		l->sent = 0;
		finish_with(l, (int)r);
		return;
	}
	buf_remove_front(&l->in, consumed_bytes);
}

/* Read once, and return whether that has added input. */
static bool read_input(struct call_link *l)
{
	size_t size = l->was_last_read_large ? READ_BYTES : SHORT_BYTES;
	char *room = buf_room(&l->in, size);
	int64_t n = room == NULL ? -EBADMSG : stream_read(l->config.stream, room, size);

	if (n == -EAGAIN) {
		if (l->in.size == 0)
			buf_release(&l->in);
		return false;
	}
	/* The peer has shut down its side, but must still get the answers to its requests. */
	if (n == 0 && l->unsent_answer_bytes > 0) {
		l->has_input_ended = true;
		call_link_finish(l);
		return false;
	}
	if (n <= 0) { /* an error, or the orderly end of the input */
		finish_with(l, (int)n);
		return false;
	}
	buf_commit(&l->in, (size_t)n);
	l->was_last_read_large = n >= SHORT_BYTES;
	return true;
}

static void receive(void *arg);

/* Wait for whatever lets the link continue: a turn, input, or room in the socket. */
static void set_events(struct call_link *l)
{
	unsigned events = l->is_send_blocked ? LOOP_WRITABLE : 0u;

	if (l->has_ended)
		return;
	if (l->has_backlog && !has_many_unsent_answers(l))
		loop_turn_request(l->config.loop, &l->turn, receive, l);
	if (!l->has_backlog && !l->has_input_ended)
		events |= LOOP_READABLE;
	stream_watch(l->config.stream, events);
}

/* Deliver frames from the backlog, or else from the socket. This may free the link. */
static void receive(void *arg)
{
	struct call_link *l = arg;

	if (l->has_backlog || read_input(l)) {
		l->is_dispatching = true;
		dispatch_frames(l);
		l->is_dispatching = false;
	}
	if (l->is_freed)
		release(l);
	else
		set_events(l);
}

/*
 * Write as much of the queue as the socket accepts. Once the queue is empty, end the link if
 * call_link_finish has asked for that.
 */
static void send_queue(struct call_link *l)
{
	struct span rest = span_from(buf_span(&l->out), l->sent);
	struct iovec part = { .iov_base = (char *)(uintptr_t)rest.data, .iov_len = rest.len };
	int64_t n = rest.len == 0 ? 0 : stream_write(l->config.stream, &part, 1);
	size_t written;

	if (buf_error(&l->out) < 0)
		n = -EMSGSIZE; /* the queue has exceeded its limit */
	if (n < 0 && n != -EAGAIN) {
		finish_with(l, (int)n);
		return;
	}
	written = n < 0 ? 0 : (size_t)n;
	l->sent += written;
	l->unsent_answer_bytes -= num_min(l->unsent_answer_bytes, written);
	l->is_send_blocked = l->sent < l->out.size;
	set_events(l);
	if (l->is_send_blocked) {
		buf_compact(&l->out, &l->sent); /* on a slow link, it may never become empty */
		return;
	}
	l->sent = 0;
	/* Everything has been sent. Keep the buffer for reuse, unless it is large. */
	if (l->out.size > CALL_DATA_BYTES_MAX)
		buf_release(&l->out);
	else
		buf_reset(&l->out);
	if (l->is_finishing)
		finish_with(l, 0);
}

/* Send the queue, and call on_room if it was full or blocked and has now drained. */
static void send_and_report_room(struct call_link *l)
{
	bool was_full = l->is_send_blocked || call_link_is_full(l);
	size_t unsent_before = l->unsent_answer_bytes;

	send_queue(l);
	/* The owner never refuses a decrease of the memory that the link holds. */
	if (l->unsent_answer_bytes < unsent_before && l->config.on_held != NULL)
		(void)l->config.on_held(l->config.arg, l->in.size + l->unsent_answer_bytes);
	if (was_full && !l->is_send_blocked && !l->has_ended)
		l->config.on_room(l->config.arg);
}

static void on_time(void *arg)
{
	struct call_link *l = arg;

	if (l->has_ended)
		l->config.on_end(l->config.arg, l->error);
	else if (!l->is_send_blocked)
		send_and_report_room(l);
}

static void on_socket(void *arg, unsigned events)
{
	struct call_link *l = arg;

	if (events & LOOP_WRITABLE && l->is_send_blocked) {
		send_and_report_room(l);
		return; /* the link may be freed; other events are reported again */
	}
	if (l->has_ended || loop_turn_is_waiting(&l->turn))
		return;
	if (l->config.takes_turns && !loop_has_time(l->config.loop))
		loop_turn_request(l->config.loop, &l->turn, receive, l);
	else
		receive(l);
}

void call_link_check_peer(struct call_link *l)
{
	struct stream *stream = l->config.stream;

	/* A session notices that its credential was withdrawn only when it is used. */
	if (stream_tls(stream) != NULL && stream_peek(stream) == -EKEYREVOKED)
		finish_with(l, -EKEYREVOKED);
	else if (socket_is_unanswered(stream_fd(stream)))
		finish_with(l, -ETIMEDOUT);
}

struct buf *call_link_out(struct call_link *l)
{
	loop_timer_set(l->timer, loop_now_ms(l->config.loop));
	return &l->out;
}

void call_link_hold_queue(struct call_link *l)
{
	l->unsent_answer_bytes = l->out.size - l->sent;
}

void call_link_send(struct call_link *l)
{
	loop_timer_set(l->timer, UINT64_MAX); /* send_queue sets it again if the link ends */
	send_queue(l);
}

const char *call_link_tls_error(const struct call_link *l)
{
	const struct tls_session *tls = stream_tls(l->config.stream);

	return tls == NULL ? "" : tls_session_error(tls);
}

bool call_link_has_refused_certificate(const struct call_link *l)
{
	return tls_session_has_refused_certificate(stream_tls(l->config.stream));
}

bool call_link_is_full(const struct call_link *l)
{
	return l->out.size - l->sent >= FULL_BYTES;
}

void call_link_finish(struct call_link *l)
{
	l->is_finishing = true;
	loop_timer_set(l->timer, loop_now_ms(l->config.loop));
}

struct call_link *call_link_new(const struct call_link_config *config)
{
	struct call_link *l = mem_zalloc(1, sizeof(*l));

	l->config = *config;
	buf_init(&l->in, INPUT_BYTES_MAX);
	buf_init(&l->out, QUEUE_BYTES_MAX);
	l->timer = loop_timer_new(config->loop, on_time, l);
	stream_set_handler(config->stream, on_socket, l);
	socket_watch_host(stream_fd(config->stream));
	stream_watch(l->config.stream, LOOP_READABLE);
	buf_add(&l->out, CALL_PREAMBLE); /* sent with the first frame */
	return l;
}

void call_link_free(struct call_link *l)
{
	if (l == NULL)
		return;
	if (!l->is_dispatching) {
		release(l);
		return;
	}
	l->is_freed = true;
	l->has_ended = true; /* suppress further callbacks */
	loop_timer_set(l->timer, UINT64_MAX);
}
