/*
 * Checks one IP address of a health check's target, with a TCP connection, an ICMP ping, a dialog
 * with a database, a TLS handshake or an HTTP request.
 *
 * A failure is attributed to the target's process, and not to its host, whenever the host has
 * answered, even if only to refuse the connection.
 *
 * For an HTTP or TLS check, this module opens the TCP connection itself, and then passes the socket
 * to libcurl. If libcurl made the connection, a missing route on this host could not be told apart
 * from an error that came back from the network.
 */
#include "bin/hbmon/probe/probe_attempt.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/num.h"
#include "base/printable.h"
#include "codec/protocol/icmp.h"
#include "codec/regex.h"
#include "net/socket.h"
#include "net/unix_socket.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/random.h"
#include "bin/hbmon/probe/probe_http.h"

#include "base/banned.h"

enum {
	PACKET_BYTES = 512,
	DATABASE_PACKET_BYTES =
		4096 /* holds all that follows a login; unread data causes a reset */
};

static const struct probe_kind *kind_of(const struct probe_attempt *a)
{
	return probe_kind_of(a->step->url.scheme);
}

/* --- Results. */

/* Store the result of an attempt, and close its connection. This does not call on_done. */
static void end_attempt(struct probe_attempt *a, enum probe_outcome outcome,
			enum event_cause_kind cause, const char *text)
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
	end_attempt(a, PROBE_FAILED, answer->is_tls_failure ? CAUSE_TLS : CAUSE_PROTOCOL,
		    PRINTABLE_ERR(&err));
}

static void end_with_errno(struct probe_attempt *a, enum probe_outcome outcome,
			   enum event_cause_kind cause, int error)
{
	struct err err;

	(void)err_set_errno(&err, error);
	end_attempt(a, outcome, cause, err.text);
}

static enum event_cause_kind cause_of_error(int error)
{
	if (error == -ECONNREFUSED || error == -ECONNRESET || error == -EPIPE)
		return CAUSE_REFUSED;
	return error == -ETIMEDOUT ? CAUSE_NO_RESPONSE : CAUSE_UNREACHABLE;
}

/* Handle an error that came back from the network while connecting or pinging. */
static void fail_to_connect(struct probe_attempt *a, int error)
{
	end_with_errno(a, PROBE_FAILED, cause_of_error(error), error);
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

/* Return whether the error means that this host has no way to reach the address. */
static bool is_unroutable(int error)
{
	return error == -ENETUNREACH || error == -EHOSTUNREACH || error == -EAFNOSUPPORT ||
	       error == -EADDRNOTAVAIL;
}

/*
 * End an attempt after an error that occurred before any packet left this host. The result says
 * whether the address cannot be reached from here, or this host cannot make checks at all.
 */
static void fail_to_start(struct probe_attempt *a, int error)
{
	bool is_denied = error == -EPERM || error == -EACCES;
	bool is_ping = kind_of(a)->goal == PROBE_GOAL_ECHO;
	/* If a socket can be created, the denial came from a route or firewall for this address. */
	bool is_prohibited = is_denied && !is_ping && may_open_socket(a);

	if (error == -EINVAL) /* from a blackhole route */
		error = -EHOSTUNREACH;
	if (error == -ECONNREFUSED) {
		fail_to_connect(a, error);
	} else if (is_unroutable(error) || is_prohibited) {
		end_with_errno(a, PROBE_UNCHECKED, CAUSE_UNREACHABLE, error);
	} else if (a->step->is_redirected && !is_shortage(error)) {
		/*
		 * The server has redirected to an unusable address, which is not this host's fault.
		 */
		end_with_errno(a, PROBE_UNCHECKED, CAUSE_UNREACHABLE, error);
	} else if (is_denied && is_ping) {
		end_attempt(a, PROBE_UNCHECKED, CAUSE_START_FAILED,
			    "this user may not send pings (see net.ipv4.ping_group_range)");
		(void)err_hint(&a->result.detail, 0,
			       "check a port instead, as in tcp://HOST:22; or, if no other "
			       "group needs pings, let root run: "
			       "sysctl net.ipv4.ping_group_range='%u %u'",
			       getegid(), getegid());
	} else {
		end_with_errno(a, PROBE_UNCHECKED, CAUSE_START_FAILED, error);
	}
}

static void time_out(struct probe_attempt *a, const char *what)
{
	char time[NUM_TEXT_BYTES];
	struct err err;

	(void)err_set(&err, 0, "no %s within %s", what,
		      num_duration_text(a->step->spec->timeout_ms, time));
	end_attempt(a, PROBE_FAILED, CAUSE_NO_RESPONSE, err.text);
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
	end_attempt(a, PROBE_FAILED, CAUSE_HTTP_STATUS, err.text);
	a->result.cause.status = (uint16_t)status;
	a->is_redirect = ((status >= 301 && status <= 303) || status == 307 || status == 308) &&
			 a->location.size > 0 && buf_error(&a->location) == 0;
}

/*
 * End an attempt whose status was expected: it passes if the body matches all patterns. The body is
 * never quoted, because it may reflect the secrets of the request.
 */
static void judge_body(struct probe_attempt *a, unsigned status)
{
	const struct probe_spec *spec = a->step->spec;
	struct regex_text body = { .bytes = buf_span(&a->body), .is_truncated = a->is_truncated };
	const char *pattern = "";
	struct err err, exceeded_limit;
	int match = 1; /* 1 for a match, 0 for none, or a negative errno */

	for (size_t i = 0; match == 1 && i < spec->body_match_count; i++) {
		pattern = spec->body_matches[i];
		match = regex_search(pattern, &body, &exceeded_limit);
	}
	if (match == 1) {
		(void)err_set(&err, 0, "status %u", status);
		end_attempt(a, PROBE_PASSED, CAUSE_NONE, err.text);
		return;
	}
	if (match == -EMSGSIZE)
		(void)err_set(&err, 0,
			      "status %u, but the body exceeds 1 MiB, "
			      "and the rest is needed to match %s",
			      status, pattern);
	else if (match < 0)
		(void)err_set(&err, 0, "status %u, but matching the body exceeded %s", status,
			      exceeded_limit.text);
	else
		(void)err_set(&err, 0, "status %u, but %s does not match %s", status,
			      a->is_truncated ? "the first MiB of the body" : "the body", pattern);
	end_attempt(a, PROBE_FAILED, CAUSE_BODY, err.text);
}

/*
 * Return whether the server's certificate has expired although it matches the pin. The check of a
 * pin ignores the dates. expiry_s is 0 if it is unknown.
 */
static bool is_pinned_and_expired(const struct probe_attempt *a, uint64_t expiry_s, uint64_t now_s)
{
	return a->step->spec->tls_pin != NULL && expiry_s != 0 && expiry_s < now_s;
}

static bool is_html(const char *content_type)
{
	const struct span type = span_str(content_type == NULL ? "" : content_type);

	return span_case_starts(type, SPAN_LITERAL("text/html")) ||
	       span_case_starts(type, SPAN_LITERAL("application/xhtml+xml"));
}

/* Judge the outcome of an HTTP request or TLS handshake, and end the attempt. */
static void on_answer(void *arg, const struct http_answer *answer)
{
	struct probe_attempt *a = arg;
	bool is_handshake = kind_of(a)->goal == PROBE_GOAL_HANDSHAKE;
	bool has_tls = kind_of(a)->has_tls;
	/* A body that on_body has cut off at the size limit counts as complete. */
	bool is_complete =
		answer->outcome == HTTP_ANSWERED || (answer->status != 0 && a->is_truncated);
	bool has_timed_out = a->exchange == NULL; /* probe_attempt_expire clears it */
	uint64_t expiry_s = answer->certificate_expiry_s, now_s = clock_wall_ms() / 1000;

	a->exchange = NULL;
	/* Report no expiry if either side has refused the other's certificate. */
	a->result.certificate_expires_ms = answer->is_denied ? 0 : expiry_s * 1000;
	a->result.overdue_expires_ms = answer->is_denied ? 0 : answer->overdue_expiry_s * 1000;
	a->is_page = is_html(answer->content_type);
	buf_add(&a->location, answer->location);
	buf_add(&a->cookies, answer->cookies);
	/*
	 * Find the first thing that went wrong. answer->status is 0 unless an HTTP status has
	 * arrived.
	 */
	if (has_timed_out && has_tls && answer->outcome == HTTP_NOT_SENT)
		time_out(a, "TLS handshake");
	else if (has_timed_out)
		time_out(a, answer->status != 0 ? "complete body" : "response");
	else if (answer->status != 0 && !is_expected(a, answer->status))
		reject_status(a, answer->status);
	else if (!is_complete)
		end_unanswered(a, answer);
	else if (is_pinned_and_expired(a, expiry_s, now_s))
		end_attempt(a, PROBE_FAILED, CAUSE_TLS, "the server's certificate has expired");
	else if (answer->certificate_start_s > now_s) /* this time is set only with tls-pin */
		end_attempt(a, PROBE_FAILED, CAUSE_TLS,
			    "the server's certificate is not yet valid");
	else if (is_handshake)
		end_attempt(a, PROBE_PASSED, CAUSE_NONE, "the certificate is valid");
	else
		judge_body(a, answer->status);
	/*
	 * A check that is meant to watch the certificate's expiry must not pass without knowing it.
	 */
	if (a->result.outcome == PROBE_PASSED && has_tls && expiry_s == 0 &&
	    (is_handshake || a->step->spec->certificate_warning_ms != 0))
		end_attempt(a, PROBE_UNCHECKED, CAUSE_START_FAILED,
			    "this libcurl does not report when certificates expire");
	/* After a timeout, the caller of probe_attempt_expire reads the result itself. */
	if (!has_timed_out)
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

/*
 * Have libcurl make the attempt's HTTP request or TLS handshake on the connected socket fd.
 *
 * The headers, the URL's password and the client certificate are credentials. They are sent only if
 * step->is_trusted, that is, unless a redirect has led to another server. The pin and the expected
 * name also apply only then.
 */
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
		end_attempt(a, PROBE_UNCHECKED, CAUSE_START_FAILED, PRINTABLE_ERR(&err));
		return;
	}
	if (spec->proxy != NULL)
		write_proxy(a, &proxy);
	service.proxy = spec->proxy != NULL ? proxy.data : ""; /* "" means none */
	peer.scheme = kind->curl_scheme;
	/* The socket is already connected, so this name only selects the expected certificate. */
	if (step->is_trusted && spec->tls_authority != NULL)
		peer.authority = span_str(spec->tls_authority);
	probe_http_write_url(&peer, step->is_trusted ? &spec->url : NULL, &url);
	call.url = url.data;
	/* A method other than GET sends a body, even an empty one. */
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
 * Advance the STARTTLS dialog of FTP or LDAP with what the server has sent, and start the TLS
 * handshake once the server agrees.
 *
 * libcurl 7.88 cannot do this: for FTP it blocks the thread during the handshake, and for LDAP it
 * omits the handshake and closes the socket twice.
 */
static void start_tls(struct probe_attempt *a)
{
	char packet[PACKET_BYTES];
	int64_t received = stream_read(a->stream, packet, sizeof(packet));
	struct span request = { 0 };
	bool is_closed = received <= 0 && received != -EAGAIN;
	int fd = stream_fd(a->stream);
	int progress;

	a->phase = PROBE_PHASE_EXCHANGE;
	stream_watch(a->stream, LOOP_READABLE);
	/* a->body collects all that the server has sent so far. */
	buf_add(&a->body, span_of(packet, received > 0 ? (size_t)received : 0));
	/* progress is negative if the server refuses, 1 if it awaits the handshake, or else 0. */
	progress = probe_http_starttls(kind_of(a)->dialog, buf_span(&a->body), &request);
	if (progress < 0 || is_closed || buf_error(&a->body) < 0)
		end_attempt(a, PROBE_FAILED, CAUSE_TLS, HTTP_NO_STARTTLS_REASON);
	else if (progress == 1)
		start_exchange(a);
	else if (request.len > 0 && !a->has_asked) /* ask the server for TLS, once */
		a->has_asked = send(fd, request.data, request.len, MSG_NOSIGNAL) > 0;
}

/* --- Databases. */

/* End a dialog whose connection has ended or failed before there was a verdict. */
static void end_unfinished(struct probe_attempt *a)
{
	const struct tls_session *tls = stream_tls(a->stream);
	struct err err;

	if (tls == NULL || tls_session_error(tls)[0] == '\0') {
		end_attempt(a, PROBE_FAILED, CAUSE_PROTOCOL,
			    "the connection was closed without a reply");
		return;
	}
	tls_client_explain(probe_spec_tls(a->step->spec, true), tls_session_error(tls), &err);
	if (tls_session_is_untrusted(tls))
		(void)err_hint(&err, 0, "to trust a private CA, use --tls-ca");
	end_attempt(a, PROBE_FAILED, CAUSE_TLS, PRINTABLE_ERR(&err));
}

/*
 * Send what is new in the dialog's output, and wait for room if some remains. The next read reports
 * any error.
 */
static void send_output(struct probe_attempt *a, struct span output)
{
	const struct span rest = span_from(output, a->sent);
	const struct iovec part = { .iov_base = (void *)(uintptr_t)rest.data, .iov_len = rest.len };
	const int64_t written = rest.len == 0 ? 0 : stream_write(a->stream, &part, 1);
	const bool has_failed = written < 0 && written != -EAGAIN;

	if (written > 0)
		a->sent += (size_t)written;
	stream_watch(a->stream, a->sent < output.len && !has_failed ? LOOP_READABLE | LOOP_WRITABLE
								    : LOOP_READABLE);
}

/* Collect the server's input in a->body, answer it, and end the attempt once there is a verdict. */
static void converse(struct probe_attempt *a)
{
	const struct tls_session *tls = stream_tls(a->stream);
	char packet[DATABASE_PACKET_BYTES];
	const int64_t received = stream_read(a->stream, packet, sizeof(packet));
	struct buf output = BUF_INIT(2 * PROBE_URL_BYTES);
	enum probe_verdict verdict;
	struct err detail;

	buf_add(&a->body, span_of(packet, received > 0 ? (size_t)received : 0));
	verdict = kind_of(a)->converse(&a->step->url, buf_span(&a->body), &output, &detail);
	send_output(a, buf_span(&output));
	buf_release(&output);
	if (tls != NULL && received > 0) {
		a->result.certificate_expires_ms = tls_session_peer_expiry_s(tls) * 1000;
		a->result.overdue_expires_ms = tls_session_peer_overdue_expiry_s(tls) * 1000;
	}
	switch (verdict) {
	case PROBE_VERDICT_INCOMPLETE:
		if (received <= 0 && received != -EAGAIN)
			end_unfinished(a);
		break;
	case PROBE_VERDICT_READY:
		stream_end(a->stream); /* so that the server logs no truncated TLS session */
		end_attempt(a, PROBE_PASSED, CAUSE_NONE, detail.text);
		break;
	case PROBE_VERDICT_REJECTING:
		end_attempt(a, PROBE_FAILED, CAUSE_REFUSED, detail.text);
		break;
	case PROBE_VERDICT_FOREIGN:
		end_attempt(a, PROBE_FAILED, CAUSE_PROTOCOL, detail.text);
		break;
	}
}

/* Begin the dialog with a database on a new connection, after a TLS handshake if it has one. */
static void start_dialog(struct probe_attempt *a)
{
	const struct probe_spec *spec = a->step->spec;
	struct url_host host = a->step->url.host;
	struct tls_credentials *credentials;
	struct err err;

	a->phase = PROBE_PHASE_EXCHANGE;
	if (!kind_of(a)->has_tls) {
		converse(a);
		return;
	}
	if (tls_client_credentials(probe_spec_tls(spec, true), &credentials, &err) < 0) {
		end_attempt(a, PROBE_UNCHECKED, CAUSE_START_FAILED, PRINTABLE_ERR(&err));
		return;
	}
	if (spec->tls_authority != NULL)
		host.name =
			span_of(spec->tls_authority,
				(size_t)(strrchr(spec->tls_authority, ':') - spec->tls_authority));
	/* The stream becomes writable when the handshake has ended. */
	stream_connect_tls(a->stream, credentials,
			   ERR_TEXT("%.*s", (int)host.name.len, host.name.data));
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
		end_attempt(a, PROBE_PASSED, CAUSE_NONE, "answers");
	else if (n < 0 && n != -EAGAIN)
		fail_to_connect(a, (int)n);
}

/*
 * Continue once the TCP connection has been made or has failed: end the attempt, or start TLS or
 * HTTP.
 */
static void end_connect(struct probe_attempt *a)
{
	int r = socket_error(stream_fd(a->stream));

	/* Some services reset a connection right after accepting it. */
	if (kind_of(a)->goal == PROBE_GOAL_CONNECTION &&
	    (r == 0 || r == -ECONNRESET || r == -EPIPE))
		end_attempt(a, PROBE_PASSED, CAUSE_NONE, "connected");
	else if (r < 0)
		fail_to_connect(a, r);
	else if (kind_of(a)->goal == PROBE_GOAL_DATABASE)
		start_dialog(a);
	else if (a->step->http == NULL)
		fail_to_start(a, -EMFILE); /* the HTTP client could not be created */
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
	else if (kind_of(a)->goal == PROBE_GOAL_DATABASE && a->phase == PROBE_PHASE_EXCHANGE)
		converse(a);
	else
		end_connect(a);
	if (a->phase == PROBE_PHASE_DONE)
		a->step->on_done(a->step->arg, a);
}

/*
 * Connect to the target's Unix socket, and return the descriptor or a negative errno. Unless this
 * host lacks a resource, a failure is the target's, and ends the attempt. That includes a missing
 * permission, because a service may change the mode of its socket after it has created it.
 */
static int connect_to_socket(struct probe_attempt *a)
{
	const int fd = unix_socket_try_connect(a->step->socket_path, NULL);

	if (fd == -EAGAIN)
		end_attempt(a, PROBE_FAILED, CAUSE_REFUSED, "too many connections are waiting");
	else if (fd < 0 && !is_shortage(fd))
		end_with_errno(a, PROBE_FAILED, CAUSE_REFUSED, fd);
	return fd;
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
	/*
	 * fd is a negative errno if any step fails, and ENOSPC means that the loop cannot watch it.
	 */
	fd = check_descriptors(step->fd_max);
	if (fd == 0 && step->socket_path != NULL)
		fd = connect_to_socket(a);
	else if (fd == 0)
		fd = is_ping ? send_ping(a) : socket_connect(address);
	if (a->phase == PROBE_PHASE_DONE)
		return;
	if (fd >= 0)
		a->stream = stream_new(step->loop, fd, on_event, a);
	if (a->stream == NULL)
		fail_to_start(a, fd < 0 ? fd : -ENOSPC);
	else
		stream_watch(a->stream, is_ping ? LOOP_READABLE : LOOP_WRITABLE);
}

struct probe_result probe_attempt_explain(const struct address *address, int error,
					  bool is_from_network)
{
	const struct probe_step step = { .url.scheme = URL_TCP };
	struct probe_attempt a = { .address = *address,
				   .phase = PROBE_PHASE_CONNECT,
				   .step = &step };

	if (is_from_network)
		fail_to_connect(&a, error);
	else
		fail_to_start(&a, error);
	return a.result;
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
