/*
 * Checks one IP address of a health check's target, with a TCP connection, an ICMP ping, a TLS
 * handshake or an HTTP request.
 *
 * A failure is attributed to the target's process, and not to its host, whenever the host has
 * answered, even if only to refuse the connection.
 *
 * For an HTTP or TLS check, this module opens the TCP connection itself, and then passes the socket
 * to libcurl. If libcurl made the connection, a missing route on this host could not be told apart
 * from an error that came back from the network.
 */
#include "engine/hbmon/probe/probe_attempt.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include "base/printable.h"
#include "base/num.h"
#include "codec/protocol/icmp.h"
#include "codec/regex.h"
#include "engine/hbmon/probe/probe_http.h"
#include "net/socket.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/random.h"

#include "base/banned.h"

enum {
	PACKET_BYTES = 512
};

static const struct probe_kind *kind_of(const struct probe_attempt *a)
{
	return probe_kind_of(a->step->url.scheme);
}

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

static void end_unanswered(struct probe_attempt *a, const struct http_answer *answer)
{
	struct err err;

	http_answer_explain(answer, &err);
	/* A pin applies only to the target's own server, and requires a target with TLS. */
	if (answer->is_self_signed && a->step->is_trusted &&
	    probe_kind_of(a->step->spec->url.scheme)->has_tls)
		(void)err_hint(&err, 0,
			       "if you have confirmed that it is the server's own, "
			       "trust it with --tls-pin sha256//BASE64, or with --tls-ca");
	end(a, PROBE_FAILED, answer->is_tls_failure ? CAUSE_TLS : CAUSE_PROTOCOL,
	    PRINTABLE_ERR(&err));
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

/* Return whether this process may create a TCP socket for the attempt's address. */
static bool may_open_socket(const struct probe_attempt *a)
{
	int fd = socket(address_sockaddr(&a->address)->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

	fd_release(fd);
	return fd >= 0;
}

/* Handle an error that occurred before any packet left this host. */
static void fail_to_start(struct probe_attempt *a, int error)
{
	bool is_denied = error == -EPERM || error == -EACCES;
	bool is_ping = kind_of(a)->goal == PROBE_GOAL_ECHO;
	/* If a socket can be created, the denial came from a route or firewall for this address. */
	bool is_prohibited = is_denied && !is_ping && may_open_socket(a);

	if (error == -EINVAL) /* from a blackhole route */
		error = -EHOSTUNREACH;
	if (error == -ECONNREFUSED)
		fail_to_connect(a, error);
	else if (error == -ENETUNREACH || error == -EHOSTUNREACH || error == -EAFNOSUPPORT ||
		 error == -EADDRNOTAVAIL || is_prohibited ||
		 (a->step->is_redirected && !is_shortage(error)))
		end_with_errno(a, PROBE_UNCHECKED, CAUSE_UNREACHABLE, error);
	else if (is_denied && is_ping)
		end(a, PROBE_UNCHECKED, CAUSE_START_FAILED,
		    "this user may not send pings (see net.ipv4.ping_group_range)");
	else
		end_with_errno(a, PROBE_UNCHECKED, CAUSE_START_FAILED, error);
}

static void time_out(struct probe_attempt *a, const char *what)
{
	char time[NUM_TEXT_BYTES];
	struct err err;

	(void)err_set(&err, 0, "no %s within %s", what,
		      num_duration_text(a->step->spec->timeout_ms, time));
	end(a, PROBE_FAILED, CAUSE_NO_RESPONSE, err.text);
}

/* --- HTTP. */

static bool is_expected(void *arg, unsigned status)
{
	const struct probe_attempt *a = arg;

	return probe_http_status_is_listed(a->step->spec->status, status) == 1;
}

static bool on_body(void *arg, struct span piece)
{
	struct probe_attempt *a = arg;

	if (piece.len > PROBE_HTTP_READ_BYTES - a->received) {
		piece.len = PROBE_HTTP_READ_BYTES - a->received;
		a->is_truncated = true;
	}
	a->received += piece.len;
	if (a->step->spec->body_match_count > 0)
		buf_add(&a->body, piece);
	return !a->is_truncated;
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
	const struct probe_spec *spec = a->step->spec;
	struct regex_text body = { .bytes = buf_span(&a->body), .is_truncated = a->is_truncated };
	const char *pattern = "";
	struct err err, limit;
	int r = 1;

	for (size_t i = 0; r == 1 && i < spec->body_match_count; i++) {
		pattern = spec->body_matches[i];
		r = regex_search(pattern, &body, &limit);
	}
	if (r == 1) {
		(void)err_set(&err, 0, "status %u", status);
		end(a, PROBE_PASSED, CAUSE_NONE, err.text);
		return;
	}
	if (r == -EMSGSIZE)
		(void)err_set(&err, 0,
			      "status %u, but the body exceeds 1 MiB, "
			      "and the rest is needed to match %s",
			      status, pattern);
	else if (r < 0)
		(void)err_set(&err, 0, "status %u, but matching the body exceeded %s", status,
			      limit.text);
	else
		(void)err_set(&err, 0, "status %u, but %s does not match %s", status,
			      a->is_truncated ? "the first MiB of the body" : "the body", pattern);
	end(a, PROBE_FAILED, CAUSE_BODY, err.text);
}

static void on_answer(void *arg, const struct http_answer *answer)
{
	struct probe_attempt *a = arg;
	bool is_handshake = kind_of(a)->goal == PROBE_GOAL_HANDSHAKE;
	bool has_tls = kind_of(a)->has_tls;
	bool is_complete =
		answer->outcome == HTTP_ANSWERED || (answer->status != 0 && a->is_truncated);
	bool is_expired = a->exchange == NULL;
	uint64_t expiry_s = answer->certificate_expiry_s, now_s = clock_wall_ms() / 1000;

	a->exchange = NULL;
	a->result.certificate_expires_ms = answer->is_denied ? 0 : expiry_s * 1000;
	a->result.overdue_expires_ms = answer->is_denied ? 0 : answer->overdue_expiry_s * 1000;
	buf_add(&a->location, answer->location);
	buf_add(&a->cookies, answer->cookies);
	if (is_expired && has_tls && answer->outcome == HTTP_NOT_SENT)
		time_out(a, "TLS handshake");
	else if (is_expired)
		time_out(a, answer->status != 0 ? "complete body" : "response");
	else if (answer->status != 0 && !is_expected(a, answer->status))
		reject_status(a, answer->status);
	else if (!is_complete)
		end_unanswered(a, answer);
	else if (a->step->spec->tls_pin != NULL && expiry_s != 0 && expiry_s < now_s)
		end(a, PROBE_FAILED, CAUSE_TLS, "the server's certificate has expired");
	else if (answer->certificate_start_s > now_s)
		end(a, PROBE_FAILED, CAUSE_TLS, "the server's certificate is not yet valid");
	else if (is_handshake)
		end(a, PROBE_PASSED, CAUSE_NONE, "the certificate is valid");
	else
		judge_body(a, answer->status);
	if (a->result.outcome == PROBE_PASSED && has_tls && expiry_s == 0 &&
	    (is_handshake || a->step->spec->certificate_warning_ms != 0))
		end(a, PROBE_UNCHECKED, CAUSE_START_FAILED,
		    "this libcurl does not report when certificates expire");
	if (!is_expired)
		a->step->on_done(a->step->arg, a);
}

/* Append the URL of the proxy, with the connected address instead of its name. */
static void write_proxy(const struct probe_attempt *a, struct buf *out)
{
	struct url url = a->step->spec->proxy_url;
	char address[ADDRESS_TEXT_BYTES];

	url.authority = span_str(address_text(&a->address, address));
	probe_http_write_url(&url, &url, out);
}

/* Headers, the URL's password and the client certificate are all treated as credentials. */
static void send_request(struct probe_attempt *a, int fd)
{
	const struct probe_step *step = a->step;
	const struct probe_spec *spec = step->spec;
	const struct probe_kind *kind = kind_of(a);
	struct buf url = BUF_INIT(PROBE_HTTP_URL_BYTES), proxy = BUF_INIT(PROBE_HTTP_URL_BYTES);
	struct http_service service = { .method = step->method,
					.content_type = "",
					.headers = step->is_trusted ? spec->headers.data : NULL,
					.tls = probe_spec_tls(spec, step->is_trusted),
					.pin = step->is_trusted ? spec->tls_pin : NULL,
					.is_handshake = kind->goal == PROBE_GOAL_HANDSHAKE,
					.needs_expiry = true,
					.decompresses = spec->body_match_count > 0,
					.cookies = &step->cookies,
					.socket = &fd,
					.on_status = is_expected };
	struct http_call call = {
		.service = &service, .on_body = on_body, .on_done = on_answer, .arg = a
	};
	struct url peer = step->url;
	struct tls_credentials *credentials;
	struct err err;

	if (kind->has_tls && tls_client_credentials(service.tls, &credentials, &err) < 0) {
		end(a, PROBE_UNCHECKED, CAUSE_START_FAILED, PRINTABLE_ERR(&err));
		return;
	}
	if (spec->proxy != NULL)
		write_proxy(a, &proxy);
	service.proxy = spec->proxy != NULL ? proxy.data : "";
	peer.scheme = kind->curl_scheme;
	if (step->is_trusted && spec->tls_authority != NULL)
		peer.authority = span_str(spec->tls_authority);
	probe_http_write_url(&peer, step->is_trusted ? &spec->url : NULL, &url);
	call.url = url.data;
	if (step->body.len > 0)
		call.body = step->body;
	else if (step->method != NULL && strcmp(step->method, "GET") != 0)
		call.body = SPAN_LITERAL("");
	a->phase = PROBE_PHASE_EXCHANGE;
	a->exchange = http_loop_start(step->http, &call);
	buf_release(&url);
	buf_release(&proxy);
}

/* The stream is freed first, so that the request's copy of the socket stays within fd_max. */
static void start_exchange(struct probe_attempt *a)
{
	int fd = fcntl(stream_fd(a->stream), F_DUPFD_CLOEXEC, 0);

	if (fd < 0) {
		fail_to_start(a, -errno);
		return;
	}
	stream_free(a->stream);
	a->stream = NULL;
	send_request(a, fd);
	fd_release(fd);
}

/*
 * Advance STARTTLS for FTP or LDAP. libcurl 7.88 cannot: for FTP it blocks the thread during the
 * handshake, and for LDAP it omits the handshake and closes the socket twice.
 */
static void start_tls(struct probe_attempt *a)
{
	char packet[PACKET_BYTES];
	int64_t n = stream_read(a->stream, packet, sizeof(packet));
	struct span request = { 0 };
	int fd = stream_fd(a->stream), r;

	a->phase = PROBE_PHASE_EXCHANGE;
	stream_watch(a->stream, LOOP_READABLE);
	buf_add(&a->body, span_of(packet, n > 0 ? (size_t)n : 0));
	r = probe_http_starttls(kind_of(a)->dialog, buf_span(&a->body), &request);
	if (r < 0 || (n <= 0 && n != -EAGAIN) || buf_error(&a->body) < 0)
		end(a, PROBE_FAILED, CAUSE_TLS, HTTP_NO_STARTTLS_REASON);
	else if (r == 1)
		start_exchange(a);
	else if (request.len > 0 && !a->has_asked)
		a->has_asked = send(fd, request.data, request.len, MSG_NOSIGNAL) > 0;
}

/* --- Connections and pings. */

/* Return 0 if the next descriptor will be at most fd_max, and otherwise a negative errno. */
static int check_descriptors(int fd_max)
{
	int fd = eventfd(0, EFD_CLOEXEC);

	if (fd < 0)
		return -errno;
	fd_release(fd); /* only its number was needed */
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
	fd_release(fd);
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
	if (kind_of(a)->goal == PROBE_GOAL_CONNECTION &&
	    (r == 0 || r == -ECONNRESET || r == -EPIPE))
		end(a, PROBE_PASSED, CAUSE_NONE, "connected");
	else if (r < 0)
		fail_to_connect(a, r);
	else if (a->step->http == NULL)
		fail_to_start(a, -EMFILE);
	else if (kind_of(a)->dialog != PROBE_DIALOG_NONE)
		start_tls(a);
	else
		start_exchange(a);
}

static void on_event(void *arg, unsigned events)
{
	struct probe_attempt *a = arg;

	(void)events;
	if (kind_of(a)->goal == PROBE_GOAL_ECHO)
		read_ping_reply(a);
	else
		end_connect(a);
	if (a->phase == PROBE_PHASE_DONE)
		a->step->on_done(a->step->arg, a);
}

/* --- Public functions. */

void probe_attempt_start(struct probe_attempt *a, const struct probe_step *step,
			 const struct address *address)
{
	bool is_ping = probe_kind_of(step->url.scheme)->goal == PROBE_GOAL_ECHO;
	int fd;

	*a = (struct probe_attempt){ .address = *address,
				     .phase = PROBE_PHASE_CONNECT,
				     .location = BUF_INIT(PROBE_URL_BYTES),
				     .cookies = BUF_INIT(HTTP_LOOP_COOKIE_BYTES),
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
	struct http_exchange *exchange = a->exchange;
	bool is_connecting = a->phase == PROBE_PHASE_CONNECT && kind_of(a)->goal != PROBE_GOAL_ECHO;

	a->exchange = NULL;
	if (exchange != NULL)
		http_loop_expire(a->step->http, exchange);
	if (a->phase != PROBE_PHASE_DONE)
		time_out(a, is_connecting ? "connection" : "response");
}

void probe_attempt_release(struct probe_attempt *a)
{
	probe_attempt_expire(a);
	buf_release(&a->location);
	buf_release(&a->cookies);
}
