/*
 * Implements a link, which is one connection between two cluster members: performs the handshake,
 * and then sends and receives frames (messages).
 *
 * The handshake has these steps:
 *
 * - If the cluster has a secret key, TLS proves that both sides know it.
 * - Each side sends a HELLO frame, which names both members. TLS alone does not say which member
 *   the peer is, and an attacker could even route a connection back to the member that opened it.
 * - Each side answers an acceptable HELLO with READY. READY says what the sender remembers of the
 *   recipient's data directory (the "evidence" of core/cluster/incarnations.h).
 * - The recipient compares that evidence with its directory, because only the recipient knows the
 *   directory's current version. If the directory was lost or rolled back, the recipient sends
 *   LOST.
 * - Otherwise, each side sends BEGIN when it starts to take part in the cluster.
 *
 * Once a side has both sent and received BEGIN, it has a session, in which the application
 * exchanges frames. Each side sends BEGIN before any application frame, so no frame of a session is
 * missed.
 *
 * A session can move to a new link, called a renewal, as when the secret key is replaced. No BEGIN
 * is sent on a renewal. Each side sends SWITCH as its last frame on the old link, and reads from
 * the renewal only after it has received the other side's SWITCH, so the session's frames stay in
 * order.
 *
 * While a session moves, the old link is the renewal's `predecessor`, and the renewal is its
 * `successor`. The old link is_retired once this side has sent SWITCH, and its switched_to is
 * nonzero once the peer's SWITCH has arrived.
 */
#include "net/peer/link.h"

#include <errno.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/version.h"
#include "codec/wire.h"
#include "net/limit.h"
#include "net/socket.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	READ_BYTES = 1 << 18,
	KEPT_BYTES_MAX = 1 << 20, /* a larger buffer is released when empty */
	UNAUTHENTICATED_BYTES_MAX = 1024, /* frame size limit before authentication */
	MOVING_MS = 20, /* minimum interval between FRAME_MOVING reports */
	PING_INTERVAL_MS = 500, /* interval between round-trip measurements */
	PING_QUEUE_BYTES_MAX = 16 << 10 /* a longer queue would distort the measurement */
};

static const char peer_has_key_reason[] = "has a key, but this member has none";

void link_fail(struct link *l, const char *why)
{
	if (l->is_broken)
		return;
	l->is_broken = true;
	if (l->predecessor != NULL)
		l->predecessor->is_broken = true;
	if (l->successor != NULL)
		l->successor->is_broken = true;
	if (why != NULL)
		l->owner->on_warning(l, why);
	l->owner->on_broken(l->owner->net);
}

static void watch(struct link *l)
{
	bool waits_to_write =
		l->state == LINK_CONNECTING || l->state == LINK_SECURING || l->is_socket_full;

	stream_watch(l->stream, (l->predecessor == NULL ? LOOP_READABLE : 0) |
					(waits_to_write ? LOOP_WRITABLE : 0));
}

/* Fail a link after an error of its stream. The loss of the connection is not worth a warning. */
static void fail_stream(struct link *l, int error)
{
	link_fail(l, error == -EPROTO ? "sent corrupt TLS data" : NULL);
}

/* Fail a link during the handshake, without destroying the response that tells the peer why. */
static void reject(struct link *l, const char *why)
{
	l->owner->on_warning(l, why);
	l->state = LINK_LINGERING;
	l->is_socket_full = false;
	watch(l);
	if (l->is_dialer || stream_linger(l->stream))
		link_fail(l, NULL);
}

static void clear_buffer(struct buf *b)
{
	if (b->cap > KEPT_BYTES_MAX)
		buf_release(b);
	else
		buf_reset(b);
}

/* --- Output */

void link_send(struct link *l, uint8_t type, const struct span *parts, size_t count)
{
	if (l->is_broken || l->is_retired || l->state == LINK_CLOSED)
		return;
	frame_write(&l->out_sequence, &l->out, type, parts, count);
	l->last_sent_ms = loop_now_ms(l->owner->config->loop);
	if (buf_error(&l->out) < 0)
		link_fail(l, "send queue overflowed; closing the session");
}

void link_flush(struct link *l)
{
	struct iovec rest;
	int64_t n;

	if (l->out.size == 0 || l->is_socket_full)
		return;
	if (l->is_broken || l->state == LINK_LINGERING)
		return; /* the link is being closed */
	rest = (struct iovec){ l->out.data + l->out_sent, l->out.size - l->out_sent };
	n = stream_write(l->stream, &rest, 1);
	if (n < 0 && n != -EAGAIN) {
		fail_stream(l, (int)n);
		return;
	}
	l->out_sent += n < 0 ? 0 : (size_t)n;
	if (l->out_sent == l->out.size) {
		clear_buffer(&l->out);
		l->out_sent = 0;
		return;
	}
	buf_compact(&l->out, &l->out_sent);
	l->is_socket_full = true;
	watch(l);
}

/* --- Handshake */

/* Start the exchange of hellos, once the connection and any TLS handshake are complete. */
static void send_hello(struct link *l)
{
	const struct peer_config *config = l->owner->config;
	struct frame_hello hello = { .version = FRAME_VERSION,
				     .cluster = config->cluster,
				     .from = config->self,
				     .to = l->peer,
				     .incarnation = config->incarnation,
				     .renewal = l->renewal };
	uint8_t bytes[FRAME_HELLO_BYTES_MAX];
	struct span part;

	memcpy(hello.protocol, config->protocol, strlen(config->protocol));
	part = span_of(bytes, frame_hello_encode(&hello, bytes));
	l->state = LINK_GREETING;
	watch(l);
	link_send(l, FRAME_HELLO, &part, 1);
	link_flush(l); /* so that the peer sees a mismatch even if this side rejects its hello */
}

static void on_connected(struct link *l)
{
	struct tls_credentials *keys = l->owner->config->keys;

	l->error = socket_error(stream_fd(l->stream));
	if (l->error < 0) {
		link_fail(l, NULL);
	} else if (keys == NULL) {
		send_hello(l);
	} else {
		l->state = LINK_SECURING;
		stream_connect_tls(l->stream, keys, "");
		watch(l);
	}
}

/*
 * Reject a hello in plain text, because this member requires TLS with its key. If the hello has
 * another protocol version, report that instead, because the peer may well have the key.
 */
static void reject_plain_hello(struct link *l)
{
	uint8_t bytes[FRAME_HELLO_BYTES_MAX];
	int64_t n = stream_read(l->stream, bytes, sizeof(bytes));
	struct err why = { .text = "has no key, but this member has one" };
	struct frame_hello hello;

	if (n > FRAME_HEAD_BYTES &&
	    frame_hello_decode(&hello, span_from(span_of(bytes, (size_t)n), FRAME_HEAD_BYTES)) == 0)
		(void)version_check("member", hello.version, FRAME_VERSION, &why); /* may set why */
	link_send(l, FRAME_KEY_REQUIRED, NULL, 0);
	link_flush(l);
	reject(l, why.text);
}

/* Start TLS on an incoming link, or reject the link, depending on its first byte. */
static void on_first_byte(struct link *l)
{
	int byte = stream_peek(l->stream);

	if (byte == TLS_FIRST_BYTE) {
		l->state = LINK_SECURING;
		stream_accept_tls(l->stream, l->owner->config->keys);
		watch(l);
	} else if (byte == 0) { /* the start of the length of a hello */
		reject_plain_hello(l);
	} else if (byte != -EAGAIN) {
		link_fail(l, byte < 0 ? NULL : "does not use TLS");
	}
}

/*
 * Send the hello if the TLS handshake has succeeded, and give the link up if it has failed. Do
 * nothing while the handshake is in progress (-EAGAIN).
 */
static void on_tls_result(struct link *l)
{
	int r = stream_status(l->stream);
	struct err why;

	if (r == 0) {
		send_hello(l);
	} else if (r == -EKEYREJECTED) {
		reject(l, "has a different key");
	} else if (r == -EPROTO) {
		(void)err_set(&why, r, "%s%s", tls_session_error(stream_tls(l->stream)),
			      l->is_dialer ? "; it may have no key, or be older than 1.0" : "");
		reject(l, why.text);
	} else if (r != -EAGAIN) {
		link_fail(l, NULL); /* the connection was lost, which needs no warning */
	}
}

static void send_ready(struct link *l, uint64_t incarnation)
{
	const struct peer_config *config = l->owner->config;
	struct peer_evidence evidence = { .incarnation = 0 };
	uint8_t bytes[2 * sizeof(uint64_t)];
	struct wire_writer w = wire_writer(bytes, sizeof(bytes));
	struct span part = span_of(bytes, sizeof(bytes));

	if (config->on_hello != NULL)
		evidence = config->on_hello(config->arg, l->peer, incarnation);
	wire_put_u64(&w, evidence.incarnation);
	wire_put_u64(&w, evidence.generation);
	l->state = LINK_CONFIRMING;
	link_send(l, FRAME_READY, &part, 1);
}

/* Check the peer's first frame, which must be an acceptable hello, and answer it with READY. */
static void on_hello(struct link *l, const struct frame *frame)
{
	struct frame_hello hello;
	struct err mismatch;
	const char *why; /* the reason to reject the hello, or NULL */

	if (frame->type == FRAME_KEY_REQUIRED) {
		link_fail(l, peer_has_key_reason);
		return;
	}
	if (frame->type != FRAME_HELLO || frame_hello_decode(&hello, frame->payload) < 0) {
		link_fail(l, "sent an invalid hello");
		return;
	}
	if (version_check("member", hello.version, FRAME_VERSION, &mismatch) == 0)
		why = l->owner->validate_hello(l, &hello);
	else
		why = mismatch.text;
	if (why != NULL) {
		link_fail(l, why);
		return;
	}
	/* The side that connects says whether this link is a renewal. */
	if (!l->is_dialer)
		l->renewal = hello.renewal;
	send_ready(l, hello.incarnation);
}

bool link_is_authenticated(const struct link *l)
{
	return l->owner->config->keys != NULL || l->is_dialer;
}

/*
 * Handle the peer's READY. The link comes up if this member's data directory agrees with the peer's
 * evidence. Otherwise the directory was lost or rolled back, and this side sends LOST.
 */
static void on_ready(struct link *l, const struct frame *frame)
{
	const struct peer_config *config = l->owner->config;
	struct wire w = wire_reader(frame->payload);
	struct peer_evidence evidence;

	evidence.incarnation = wire_u64(&w);
	evidence.generation = wire_u64(&w);
	if (frame->type != FRAME_READY || wire_done(&w) < 0) {
		link_fail(l, "sent an unexpected frame during the handshake");
		return;
	}
	if (config->on_evidence == NULL || config->on_evidence(config->arg, l->peer, evidence)) {
		l->state = LINK_UP;
		l->owner->on_up(l);
		return;
	}
	l->state = LINK_REFUSED;
	link_send(l, FRAME_LOST, NULL, 0);
	link_flush(l);
	/* Believe only an authenticated peer, or an attacker could shut down a member. */
	l->is_accusation_unverified = !link_is_authenticated(l);
	if (config->on_lost != NULL && !l->is_accusation_unverified)
		config->on_lost(config->arg, l->peer);
}

/* --- Sessions */

static void report_session(struct link *l)
{
	const struct peer_config *config = l->owner->config;

	if (!l->has_begun || !l->has_peer_begun || l->is_session_reported || l->is_broken)
		return;
	l->is_session_reported = true;
	config->on_link(config->arg, l->peer, l->session, true);
}

void link_begin(struct link *l)
{
	link_send(l, FRAME_BEGIN, NULL, 0);
	l->has_begun = true;
	report_session(l);
}

/* Let a renewal read, once its predecessor has delivered the peer's last frame. */
static void finish_switch(struct link *l)
{
	struct link *old = l->predecessor;

	if (old->switched_to != l->renewal) {
		link_fail(l, NULL);
		return;
	}
	old->successor = l->predecessor = NULL;
}

void link_continue(struct link *l, struct link *old)
{
	uint8_t bytes[sizeof(uint64_t)];
	struct wire_writer w = wire_writer(bytes, sizeof(bytes));
	struct span part = span_of(bytes, sizeof(bytes));

	assert(old->is_session_reported);
	assert(old->predecessor == NULL);
	l->session = old->session;
	l->trip = old->trip;
	/* The session has already begun, so the renewal needs no BEGIN and no report. */
	l->has_begun = l->has_peer_begun = l->is_session_reported = true;
	l->predecessor = old;
	old->successor = l;
	wire_put_u64(&w, l->renewal);
	link_send(old, FRAME_SWITCH, &part, 1);
	old->is_retired = true;
	/* If the peer's SWITCH has already arrived, the renewal can be read at once. */
	if (old->switched_to != 0)
		finish_switch(l);
	watch(l);
}

static void on_switch(struct link *l, const struct frame *frame)
{
	struct wire w = wire_reader(frame->payload);

	l->switched_to = wire_u64(&w);
	if (wire_done(&w) < 0 || l->switched_to == 0)
		link_fail(l, "sent a corrupt frame");
}

void link_end(struct link *l)
{
	const struct peer_config *config = l->owner->config;

	if (!l->is_session_reported || l->is_retired)
		return;
	l->is_session_reported = false;
	config->on_link(config->arg, l->peer, l->session, false);
}

/* Answer a ping, or record the round trip of a pong. Timestamps use the pinging side's clock. */
static void on_ping(struct link *l, const struct frame *frame)
{
	const struct peer_config *config = l->owner->config;
	struct wire w = wire_reader(frame->payload);
	uint64_t timestamp_us = wire_u64(&w), took_us;

	if (wire_done(&w) < 0)
		return; /* a ping without a timestamp only keeps the link alive */
	if (frame->type == FRAME_PING) {
		link_send(l, FRAME_PONG, &frame->payload, 1);
		return;
	}
	if (l->ping_sent_us == 0 || timestamp_us != l->ping_sent_us)
		return; /* the pong does not answer the outstanding ping */
	took_us = clock_now_us() - timestamp_us;
	l->ping_sent_us = 0;
	round_trip_add(&l->trip, took_us / 1000);
	if (config->on_round_trip != NULL)
		config->on_round_trip(config->arg, l->peer, took_us);
}

/* Report that the peer is alive while a slow link carries a large frame in either direction. */
static void report_moving(struct link *l)
{
	const struct peer_config *config = l->owner->config;

	if (l->is_session_reported && config->on_moving != NULL)
		config->on_moving(config->arg, l->peer, l->session);
}

/* Handle a frame on a link whose handshake is complete. */
static void on_session_frame(struct link *l, const struct frame *frame)
{
	const struct peer_config *config = l->owner->config;

	if (frame->type == FRAME_PING || frame->type == FRAME_PONG)
		on_ping(l, frame);
	if (frame->type == FRAME_MOVING)
		report_moving(l);
	if (frame->type == FRAME_SWITCH)
		on_switch(l, frame);
	if (frame->type == FRAME_LOST)
		link_fail(l, "has a lost or rolled-back data directory, and must be replaced");
	if (frame->type == FRAME_BEGIN) {
		l->has_peer_begun = true;
		report_session(l);
	}
	/* Types from FRAME_OWN up belong to the application, once it knows of the session. */
	if (frame->type >= FRAME_OWN && l->is_session_reported)
		config->on_frame(config->arg, l->peer, l->session, frame->type, frame->payload);
}

/* Pass a received frame to the handler for the link's state. Other states ignore frames. */
static void dispatch_frame(struct link *l, const struct frame *frame)
{
	switch (l->state) {
	case LINK_GREETING:
		on_hello(l, frame);
		break;
	case LINK_CONFIRMING:
		on_ready(l, frame);
		break;
	case LINK_UP:
		/* Ignore whatever follows the peer's SWITCH, its last frame on this link. */
		if (l->switched_to == 0)
			on_session_frame(l, frame);
		break;
	case LINK_CONNECTING:
	case LINK_DETECTING:
	case LINK_SECURING:
	case LINK_LINGERING:
	case LINK_REFUSED:
	case LINK_CLOSED:
		break;
	}
}

/* Return whether the link may process frames. A renewal waits for SWITCH on its predecessor. */
static bool may_dispatch(const struct link *l)
{
	return !l->is_broken && l->state != LINK_CLOSED && l->predecessor == NULL;
}

/* Return whether the peer has started a TLS handshake where a hello in plain text was expected. */
static bool is_unexpected_tls(const struct link *l, const struct span *input)
{
	return l->state == LINK_GREETING && stream_tls(l->stream) == NULL &&
	       input->data[0] == TLS_FIRST_BYTE;
}

/* Return whether the link has yet to complete its handshake, and so counts as unauthenticated. */
static bool is_in_handshake(const struct link *l)
{
	return l->state < LINK_UP;
}

/* Dispatch the complete frames in `in`, and move the remainder to the front. */
static void read_frames(struct link *l)
{
	struct span rest = buf_span(&l->in);
	struct frame frame;
	enum frame_result result = FRAME_MORE;

	while (may_dispatch(l)) {
		result = frame_read(&l->in_sequence, rest, &frame);
		if (result != FRAME_COMPLETE)
			break;
		dispatch_frame(l, &frame);
		rest = span_from(rest, frame.size);
	}
	if (l->is_broken || l->state == LINK_CLOSED)
		return;
	if (result == FRAME_BAD) {
		if (is_unexpected_tls(l, &rest))
			reject(l, peer_has_key_reason);
		else
			link_fail(l, "sent a corrupt frame");
		return;
	}
	if (rest.len == 0) {
		clear_buffer(&l->in);
		return;
	}
	if (is_in_handshake(l) && rest.len > UNAUTHENTICATED_BYTES_MAX) {
		link_fail(l, "sent too much data before authenticating");
		return;
	}
	memmove(l->in.data, rest.data, rest.len);
	l->in.size = rest.len;
}

/*
 * Read once from the stream, and dispatch the complete frames. While a large frame is arriving,
 * periodically tell the peer and the application that the link is making progress.
 */
static void read_more(struct link *l)
{
	size_t size = is_in_handshake(l) ? UNAUTHENTICATED_BYTES_MAX : READ_BYTES;
	char *room = buf_room(&l->in, size);
	int64_t n;

	assert(room != NULL); /* oversized frames are rejected by their header */
	n = stream_read(l->stream, room, size);
	if (n <= 0 && n != -EAGAIN) {
		fail_stream(l, (int)n);
		return;
	}
	/*
	 * With TLS, -EAGAIN means that part of a record has arrived. That counts as progress,
	 * because a slow link needs a long time for a whole record.
	 */
	if (n == -EAGAIN && stream_tls(l->stream) == NULL)
		return;
	l->received_ms = loop_now_ms(l->owner->config->loop);
	if (n > 0) {
		buf_commit(&l->in, (size_t)n);
		read_frames(l);
	}
	if (l->state != LINK_UP || l->is_broken)
		return;
	if (n > 0 && l->in.size == 0)
		return; /* no incomplete frame remains */
	if (l->received_ms - l->moved_ms < MOVING_MS)
		return; /* progress was reported only a moment ago */
	l->moved_ms = l->received_ms;
	link_send(l, FRAME_MOVING, NULL, 0);
	report_moving(l);
}

/*
 * Write and read as the socket's events allow. If the peer's SWITCH has now arrived, continue with
 * the input of the renewal that succeeds this link.
 */
static void transfer(struct link *l, unsigned events)
{
	struct link *successor = l->successor;
	bool has_input = (events & (LOOP_READABLE | LOOP_HANGUP)) != 0;

	if (events & LOOP_WRITABLE && l->is_socket_full) {
		l->is_socket_full = false;
		watch(l);
		link_flush(l);
	}
	/* A renewal is not read while its predecessor is still delivering frames. */
	if (has_input && !l->is_broken && l->predecessor == NULL)
		read_more(l);
	if (successor == NULL || l->is_broken || l->switched_to == 0)
		return; /* no switch to a renewal is due */
	finish_switch(successor);
	watch(successor);
	read_frames(successor); /* those that arrived together with READY */
}

/* Handle the events of the link's stream, according to the state of the link. */
static void on_event(void *arg, unsigned events)
{
	struct link *l = arg;

	if (l->is_broken)
		return;
	switch (l->state) {
	case LINK_CONNECTING:
		on_connected(l);
		break;
	case LINK_DETECTING:
		on_first_byte(l);
		break;
	case LINK_SECURING:
		on_tls_result(l);
		break;
	case LINK_LINGERING:
		if (stream_linger(l->stream))
			link_fail(l, NULL);
		break;
	case LINK_GREETING:
	case LINK_CONFIRMING:
	case LINK_UP:
	case LINK_REFUSED:
		transfer(l, events);
		break;
	case LINK_CLOSED:
		break;
	}
}

/* --- Timeouts and pings */

static void send_ping(struct link *l)
{
	uint8_t bytes[sizeof(uint64_t)];
	struct wire_writer w = wire_writer(bytes, sizeof(bytes));
	struct span part = span_of(bytes, sizeof(bytes));

	l->ping_sent_us = clock_now_us();
	wire_put_u64(&w, l->ping_sent_us);
	link_send(l, FRAME_PING, &part, 1);
}

/* Return whether to measure the round trip now. A long queue would distort the measurement. */
static bool is_measurement_due(const struct link *l, uint64_t now_ms)
{
	if (l->ping_sent_us != 0 || now_ms < l->next_ping_ms)
		return false;
	return l->out.size - l->out_sent + socket_unsent_bytes(stream_fd(l->stream)) <=
	       PING_QUEUE_BYTES_MAX;
}

/* Return the warning about a handshake that has timed out, or NULL if it needs none. */
static const char *handshake_timeout_warning(const struct link *l)
{
	if (l->is_dialer)
		return NULL; /* net/peer/peer reports a member that stays unreachable */
	if (l->state >= LINK_LINGERING)
		return NULL; /* the handshake had already ended with a refusal */
	return "did not authenticate in time";
}

void link_tick(struct link *l, uint64_t now_ms)
{
	uint64_t silence_ms = l->owner->config->silence_ms;

	/* The handshake has a fixed deadline, which a trickle of bytes does not extend. */
	if (l->state != LINK_UP && now_ms - l->begun_ms > silence_ms / 2) {
		l->error = -ETIMEDOUT;
		link_fail(l, handshake_timeout_warning(l));
		return;
	}
	if (now_ms - l->received_ms > silence_ms) {
		l->error = -ETIMEDOUT;
		link_fail(l, l->state == LINK_UP ? "stopped responding" : NULL);
		return;
	}
	/* Close a link that a renewal has replaced, once both sides have sent their SWITCH. */
	if (l->is_retired && l->switched_to != 0 && l->out.size == 0)
		link_fail(l, NULL);
	if (l->state != LINK_UP)
		return;
	if (is_measurement_due(l, now_ms)) {
		l->next_ping_ms = now_ms + PING_INTERVAL_MS;
		send_ping(l);
	} else if (now_ms - l->last_sent_ms > silence_ms / 5) {
		/* Send an empty ping, so that the peer does not time an idle link out. */
		link_send(l, FRAME_PING, NULL, 0);
	}
}

/* --- Setup and cleanup */

struct link *link_new(const struct link_owner *owner, int fd, uint64_t peer, uint64_t session)
{
	struct link *l = mem_zalloc(1, sizeof(*l));

	*l = (struct link){ .owner = owner, .peer = peer, .session = session };
	l->stream = stream_new(owner->config->loop, fd, on_event, l);
	if (l->stream == NULL) {
		mem_free(l);
		return NULL;
	}
	l->begun_ms = l->received_ms = l->last_sent_ms = loop_now_ms(l->owner->config->loop);
	buf_init(&l->in, LIMIT_FRAME_BYTES + 2 * READ_BYTES);
	buf_init(&l->out, LIMIT_PEER_QUEUE_BYTES);
	l->is_dialer = peer != 0;
	l->state = l->is_dialer ? LINK_CONNECTING : LINK_DETECTING;
	/* An incoming connection can be greeted at once, unless TLS must come first. */
	if (!l->is_dialer && owner->config->keys == NULL)
		send_hello(l);
	else
		watch(l);
	return l;
}

void link_close(struct link *l)
{
	if (l->state == LINK_CLOSED)
		return;
	l->state = LINK_CLOSED;
	stream_free(l->stream);
	l->stream = NULL;
}

void link_free(struct link *l)
{
	link_close(l);
	buf_release(&l->in);
	buf_release(&l->out);
	mem_free(l);
}
