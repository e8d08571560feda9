/*
 * The process is blamed whenever its host has answered, even if only to refuse the connection.
 */
#include "monitor/probe/probe_attempt.h"

#include <errno.h>
#include <netinet/in.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include "base/num.h"
#include "codec/protocol/icmp.h"
#include "monitor/probe/probe_http.h"
#include "codec/regex.h"
#include "net/socket.h"
#include "os/fd.h"
#include "os/random.h"

#include "base/banned.h"

enum {
	PACKET_BYTES = 512,
	READ_BYTES = 32 << 10
};

/* --- Results. */

static void end(struct probe_attempt *a, enum probe_outcome outcome, enum event_cause_kind cause,
		const char *text)
{
	bool has_answered = a->phase != PROBE_PHASE_CONNECT || cause == CAUSE_REFUSED;

	a->result.outcome = outcome;
	a->result.cause.kind = cause;
	a->result.blame = has_answered ? PROBE_BLAME_PROCESS : PROBE_BLAME_UNKNOWN;
	(void)err_set(&a->result.detail, 0, "%s", text);
	a->phase = PROBE_PHASE_DONE;
	stream_free(a->stream);
	a->stream = NULL;
	buf_release(&a->body);
}

static void end_with_errno(struct probe_attempt *a, enum probe_outcome outcome,
			   enum event_cause_kind cause, int error)
{
	struct err err;

	(void)err_set_errno(&err, error);
	end(a, outcome, cause, err.text);
}

/* Handle an error that came back from the network while connecting or pinging. */
static void fail_to_connect(struct probe_attempt *a, int error)
{
	bool is_refused = error == -ECONNREFUSED || error == -ECONNRESET || error == -EPIPE;

	end_with_errno(a, PROBE_FAILED,
		       is_refused            ? CAUSE_REFUSED
		       : error == -ETIMEDOUT ? CAUSE_NO_RESPONSE
					     : CAUSE_UNREACHABLE,
		       error);
	if (error == -EHOSTUNREACH)
		a->result.blame = PROBE_BLAME_HOST;
}

/* Return whether the error means that this process or host has run out of something. */
static bool is_shortage(int error)
{
	return error == -EMFILE || error == -ENFILE || error == -ENOMEM || error == -ENOBUFS ||
	       error == -ENOSPC || error == -EAGAIN;
}

/* Handle an error that occurred before any packet left this host. */
static void fail_to_start(struct probe_attempt *a, int error)
{
	if (error == -ECONNREFUSED)
		fail_to_connect(a, error);
	else if (error == -ENETUNREACH || error == -EHOSTUNREACH || error == -EAFNOSUPPORT ||
		 error == -EADDRNOTAVAIL || (a->step->is_redirected && !is_shortage(error)))
		end_with_errno(a, PROBE_UNCHECKED, CAUSE_UNREACHABLE, error);
	else if ((error == -EPERM || error == -EACCES) && a->step->url.scheme == PROBE_ICMP)
		end(a, PROBE_UNCHECKED, CAUSE_START_FAILED,
		    "this user may not send pings (see net.ipv4.ping_group_range)");
	else
		end_with_errno(a, PROBE_UNCHECKED, CAUSE_START_FAILED, error);
}

/* Handle an error of an established connection. */
static void fail_in_stream(struct probe_attempt *a, int error)
{
	const struct tls_session *session = stream_tls(a->stream);
	struct err err;

	if (session == NULL ||
	    (a->phase != PROBE_PHASE_HANDSHAKE && error != -EKEYREJECTED && error != -EPROTO)) {
		end_with_errno(a, PROBE_FAILED, CAUSE_PROTOCOL, error);
		return;
	}
	tls_client_explain(a->step->tls, tls_session_error(session), &err);
	end(a, PROBE_FAILED, CAUSE_TLS, err.text);
}

/* --- HTTP. */

static bool on_body(void *arg, struct span piece)
{
	struct probe_attempt *a = arg;

	if (piece.len > PROBE_HTTP_READ_BYTES - a->received)
		piece.len = PROBE_HTTP_READ_BYTES - a->received;
	a->received += piece.len;
	if (a->step->spec->body_match != NULL)
		buf_add(&a->body, piece);
	return a->received < PROBE_HTTP_READ_BYTES;
}

static void reject_status(struct probe_attempt *a, unsigned status)
{
	struct err err;

	(void)err_set(&err, 0, "status %u, expected %s", status, a->step->spec->status);
	end(a, PROBE_FAILED, CAUSE_HTTP_STATUS, err.text);
	a->result.cause.status = (uint16_t)status;
	a->is_redirect = ((status >= 301 && status <= 303) || status == 307 || status == 308) &&
			 a->location.size > 0 && buf_error(&a->location) == 0;
}

/* The body is never quoted, because it may reflect the secrets of the request. */
static void judge_body(struct probe_attempt *a, unsigned status)
{
	const char *pattern = a->step->spec->body_match;
	struct err err, limit;
	int r = pattern == NULL ? 1 : regex_match_line(pattern, buf_span(&a->body), &limit);

	if (r < 0) {
		(void)err_set(&err, 0, "status %u, but matching the body exceeded %s", status,
			      limit.text);
		end(a, PROBE_FAILED, CAUSE_BODY, err.text);
		return;
	}
	if (r == 1) {
		(void)err_set(&err, 0, "status %u", status);
		end(a, PROBE_PASSED, CAUSE_NONE, err.text);
		return;
	}
	(void)err_set(&err, 0, "status %u, but %s does not match %s", status,
		      a->received < PROBE_HTTP_READ_BYTES ? "the body"
							  : "the first MiB of the body",
		      pattern);
	end(a, PROBE_FAILED, CAUSE_BODY, err.text);
}

static void read_response(struct probe_attempt *a)
{
	char room[READ_BYTES];
	int64_t n = stream_read(a->stream, room, sizeof(room));
	struct span bytes = span_of(room, n < 0 ? 0 : (size_t)n);
	enum http_parse_result parsed;
	unsigned status;

	if (n < 0) {
		if (n != -EAGAIN)
			fail_in_stream(a, (int)n);
		return;
	}
	parsed = http_response(&a->response, &bytes, on_body, a);
	status = a->response.status;
	if (status != 0 && probe_http_status_is_listed(a->step->spec->status, status) != 1)
		reject_status(a, status);
	else if (parsed == HTTP_PARSE_DONE || a->received == PROBE_HTTP_READ_BYTES)
		judge_body(a, status);
	else if (n == 0)
		end(a, PROBE_FAILED, CAUSE_PROTOCOL,
		    "the server closed the connection without a complete response");
	else if (parsed == HTTP_PARSE_BAD)
		end(a, PROBE_FAILED, CAUSE_PROTOCOL, "the response is not valid HTTP");
}

/* A server may respond and close before it has read everything, so only a read reports errors. */
static void write_request(struct probe_attempt *a)
{
	const struct buf *request = &a->step->request;
	struct iovec rest = { request->data + a->sent, request->size - a->sent };
	int64_t n = stream_write(a->stream, &rest, 1);

	if (n != -EAGAIN)
		a->sent = n < 0 ? request->size : a->sent + (size_t)n;
	stream_watch(a->stream, LOOP_READABLE | (a->sent < request->size ? LOOP_WRITABLE : 0));
}

static void start_exchange(struct probe_attempt *a)
{
	a->phase = PROBE_PHASE_EXCHANGE;
	http_response_start(&a->response);
	a->response.is_head = a->step->is_head;
	a->response.location = &a->location;
	write_request(a);
}

static void start_handshake(struct probe_attempt *a)
{
	struct span name = a->step->url.host;
	struct tls_credentials *credentials;
	char host[PROBE_URL_HOST_BYTES + 1];
	struct err err;

	if (tls_client_credentials(a->step->tls, &credentials, &err) < 0) {
		end(a, PROBE_UNCHECKED, CAUSE_START_FAILED, err.text);
		return;
	}
	(void)snprintf(host, sizeof(host), "%.*s", (int)name.len, name.data);
	a->phase = PROBE_PHASE_HANDSHAKE;
	stream_connect_tls(a->stream, credentials, host);
}

static void end_handshake(struct probe_attempt *a)
{
	int r = stream_status(a->stream);

	if (r == 0) {
		a->result.certificate_expires_ms =
			tls_session_peer_expiry_s(stream_tls(a->stream)) * 1000;
		start_exchange(a);
	} else if (r != -EAGAIN) {
		fail_in_stream(a, r);
	}
}

/* --- Connections and pings. */

/* Return 0 if the next descriptor will be at most fd_max, and otherwise a negative errno. */
static int check_descriptors(int fd_max)
{
	int fd = eventfd(0, EFD_CLOEXEC);

	if (fd < 0)
		return -errno;
	(void)fd_close(fd); /* only its number was needed */
	return fd > fd_max ? -EMFILE : 0;
}

static bool is_v6(const struct probe_attempt *a)
{
	return address_sockaddr(&a->address)->sa_family == AF_INET6;
}

/*
 * Send an echo request from an unprivileged ICMP socket, or else from a raw socket. Return the
 * descriptor or a negative errno.
 */
static int send_ping(struct probe_attempt *a)
{
	int family = is_v6(a) ? AF_INET6 : AF_INET;
	int protocol = is_v6(a) ? (int)IPPROTO_ICMPV6 : (int)IPPROTO_ICMP;
	int fd = socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol), r;
	uint8_t echo[ICMP_ECHO_BYTES];

	if (fd < 0)
		fd = socket(family, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol);
	if (fd < 0)
		return -errno;
	random_fill(&a->nonce, sizeof(a->nonce));
	icmp_echo_write(is_v6(a), a->nonce, echo);
	if (connect(fd, address_sockaddr(&a->address), a->address.size) == 0 &&
	    send(fd, echo, sizeof(echo), MSG_NOSIGNAL) >= 0)
		return fd;
	r = -errno;
	(void)fd_close(fd); /* report the earlier error */
	return r;
}

static void read_ping_reply(struct probe_attempt *a)
{
	char packet[PACKET_BYTES];
	int64_t n = stream_read(a->stream, packet, sizeof(packet));

	if (n > 0 && icmp_echo_is_answer(span_of(packet, (size_t)n), is_v6(a), a->nonce))
		end(a, PROBE_PASSED, CAUSE_NONE, "answers");
	else if (n < 0 && n != -EAGAIN)
		fail_to_connect(a, (int)n);
}

static void end_connect(struct probe_attempt *a)
{
	int r = socket_error(stream_fd(a->stream));

	/* Some services reset a connection right after accepting it. */
	if (a->step->url.scheme == PROBE_TCP && (r == 0 || r == -ECONNRESET || r == -EPIPE))
		end(a, PROBE_PASSED, CAUSE_NONE, "connected");
	else if (r < 0)
		fail_to_connect(a, r);
	else if (a->step->tls != NULL)
		start_handshake(a);
	else
		start_exchange(a);
}

static void on_event(void *arg, unsigned events)
{
	struct probe_attempt *a = arg;

	if (a->step->url.scheme == PROBE_ICMP)
		read_ping_reply(a);
	else if (a->phase == PROBE_PHASE_CONNECT)
		end_connect(a);
	else if (a->phase == PROBE_PHASE_HANDSHAKE)
		end_handshake(a);
	else if (events & LOOP_READABLE)
		read_response(a);
	else
		write_request(a);
	if (a->phase == PROBE_PHASE_DONE)
		a->step->on_done(a->step->arg, a);
}

/* --- Public functions. */

void probe_attempt_start(struct probe_attempt *a, const struct probe_step *step,
			 const struct address *address)
{
	bool is_ping = step->url.scheme == PROBE_ICMP;
	int fd;

	*a = (struct probe_attempt){ .address = *address,
				     .phase = PROBE_PHASE_CONNECT,
				     .location = BUF_INIT(PROBE_URL_BYTES),
				     .step = step,
				     .body = BUF_INIT(PROBE_HTTP_READ_BYTES) };
	fd = check_descriptors(step->fd_max);
	if (fd == 0)
		fd = is_ping ? send_ping(a) : socket_connect(address);
	if (fd >= 0)
		a->stream = stream_new(step->loop, fd, on_event, a);
	if (a->stream == NULL)
		fail_to_start(a, fd < 0 ? fd : -ENOSPC);
	else
		stream_watch(a->stream, is_ping ? LOOP_READABLE : LOOP_WRITABLE);
}

void probe_attempt_expire(struct probe_attempt *a)
{
	char time[NUM_TEXT_BYTES];
	const char *what = "response";
	struct err err;

	if (a->phase == PROBE_PHASE_DONE)
		return;
	if (a->phase == PROBE_PHASE_HANDSHAKE)
		what = "TLS handshake";
	else if (a->phase == PROBE_PHASE_CONNECT && a->step->url.scheme != PROBE_ICMP)
		what = "connection";
	else if (a->response.status != 0)
		what = "complete body";
	(void)err_set(&err, 0, "no %s within %s", what,
		      num_duration_text(a->step->spec->timeout_ms, time));
	end(a, PROBE_FAILED, CAUSE_NO_RESPONSE, err.text);
}

void probe_attempt_release(struct probe_attempt *a)
{
	stream_free(a->stream);
	buf_release(&a->location);
	buf_release(&a->body);
}
