/*
 * Health checks. TCP and ICMP checks try each address of a name in turn.
 *
 * A check is inconclusive if the name cannot be resolved, because the name server may be what has
 * failed. It is also inconclusive if this host has no route to the target.
 */
#include "monitor/probe/probe.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/num.h"
#include "codec/protocol/icmp.h"
#include "net/http/http_loop.h"
#include "net/lookup.h"
#include "net/socket.h"
#include "net/udp.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/random.h"
#include "process/child_loop.h"

#include "base/banned.h"

enum {
	OUTPUT_BYTES = 1024, /* command output that is kept */
	PACKET_BYTES = 512,
	GRACE_MS = 1000
};

static const char expected_target[] =
	"expected http://HOST/PATH, tcp://HOST:PORT, icmp://HOST or exec:COMMAND";

enum kind {
	TCP,
	ICMP,
	HTTP,
	EXEC
};

struct probe {
	struct loop *loop;
	enum kind kind;
	const char *target, *rest; /* rest follows the scheme */
	uint64_t timeout_ms;
	probe_fn *on_done;
	void *arg;
	uint64_t start_us;
	struct loop_timer *timer; /* the timeout of a TCP or ICMP check */
	/* TCP and ICMP */
	uint64_t number; /* identifies the current check, to discard stale lookups */
	struct address_list list;
	uint32_t at;
	int fd;
	struct loop_poll *poll;
	uint64_t nonce;
	/* HTTP and EXEC */
	bool is_resolving;
	struct err failure; /* request error that awaits the lookup; empty text if none */
	struct http_loop *http;
	struct child_loop *children;
	struct buf output;
};

static void finish(struct probe *p, enum nagios state, const char *text)
{
	struct probe_result result = { .state = state,
				       .took_us = clock_now_us() - p->start_us,
				       .text = text };

	p->number++;
	loop_timer_set(p->timer, UINT64_MAX);
	loop_poll_free(p->poll);
	p->poll = NULL;
	(void)fd_close(p->fd);
	p->fd = -1;
	p->on_done(p->arg, &result);
}

/* Return whether this host has a route to any address of the target. No packet is sent. */
static bool has_route(const struct probe *p)
{
	bool has_one = false;

	for (uint32_t i = 0; i < p->list.count && !has_one; i++) {
		int fd = udp_connect(&p->list.all[i]);

		has_one = fd >= 0;
		(void)fd_close(fd);
	}
	return has_one;
}

static void fail(struct probe *p, const char *why)
{
	finish(p, has_route(p) ? NAGIOS_CRITICAL : NAGIOS_UNKNOWN, why);
}

static void on_timeout(void *arg)
{
	struct probe *p = arg;
	char text[LIMIT_ERR_BYTES], time[NUM_TEXT_BYTES];

	(void)snprintf(text, sizeof(text), "no response within %s",
		       num_duration_text(p->timeout_ms, time));
	if (p->kind == EXEC)
		finish(p, NAGIOS_CRITICAL, text);
	else
		fail(p, text);
}

/* --- Connections and pings. */

static void try_next(struct probe *p, int error);

static void on_tcp(void *arg, unsigned events)
{
	struct probe *p = arg;
	int r = socket_error(p->fd);

	(void)events;
	if (r < 0)
		try_next(p, r);
	else
		finish(p, NAGIOS_OK, "connected");
}

static bool is_v6(const struct probe *p)
{
	return address_sockaddr(&p->list.all[p->at])->sa_family == AF_INET6;
}

static void on_icmp(void *arg, unsigned events)
{
	struct probe *p = arg;
	char packet[PACKET_BYTES];
	int64_t n;

	(void)events;
	while ((n = socket_read(p->fd, packet, sizeof(packet))) > 0)
		if (icmp_echo_is_answer(span_of(packet, (size_t)n), is_v6(p), p->nonce)) {
			finish(p, NAGIOS_OK, "answers");
			return;
		}
	if (n != -EAGAIN && n < 0)
		try_next(p, (int)n);
}

/*
 * Send an echo request from an unprivileged ICMP socket, or else from a raw socket. Return the
 * descriptor, -EPERM if neither can be opened, or another negative errno.
 */
static int open_icmp(struct probe *p)
{
	const struct address *to = &p->list.all[p->at];
	int family = is_v6(p) ? AF_INET6 : AF_INET;
	int protocol = is_v6(p) ? (int)IPPROTO_ICMPV6 : (int)IPPROTO_ICMP;
	int fd = socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol), r;
	uint8_t echo[ICMP_ECHO_BYTES];

	if (fd < 0)
		fd = socket(family, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol);
	if (fd < 0)
		return -EPERM;
	icmp_echo_write(is_v6(p), p->nonce, echo);
	if (connect(fd, address_sockaddr(to), to->size) == 0 &&
	    send(fd, echo, sizeof(echo), MSG_NOSIGNAL) >= 0)
		return fd;
	r = -errno;
	(void)fd_close(fd); /* report the earlier error */
	return r;
}

static void try_address(struct probe *p)
{
	p->fd = p->kind == TCP ? socket_connect(&p->list.all[p->at]) : open_icmp(p);
	if (p->fd == -EPERM && p->kind == ICMP) {
		finish(p, NAGIOS_UNKNOWN,
		       "this user may not send pings (see "
		       "net.ipv4.ping_group_range)");
		return;
	}
	if (p->fd >= 0)
		p->poll = loop_poll_new(p->loop, p->fd, p->kind == TCP ? on_tcp : on_icmp, p);
	if (p->poll == NULL)
		try_next(p, p->fd < 0 ? p->fd : -ENOSPC);
	else
		loop_poll_set(p->poll, p->kind == TCP ? LOOP_WRITABLE : LOOP_READABLE);
}

static void try_next(struct probe *p, int error)
{
	struct err err;

	loop_poll_free(p->poll);
	p->poll = NULL;
	(void)fd_close(p->fd);
	p->fd = -1;
	if (++p->at < p->list.count) {
		try_address(p);
		return;
	}
	(void)err_set_errno(&err, error);
	fail(p, err.text);
}

static void on_resolved(void *arg, const struct lookup *found)
{
	struct probe *p = arg;

	if (found->id != p->number)
		return;
	p->list = found->list;
	p->is_resolving = true;
	if (p->kind == HTTP && p->failure.text[0] == '\0')
		return; /* a proxy may resolve a name that this host cannot */
	if (found->result < 0)
		finish(p, NAGIOS_UNKNOWN, found->err.text);
	else if (p->kind == HTTP)
		fail(p, p->failure.text);
	else
		try_address(p);
}

/* Write the HOST:PORT of the target URL to text. The port defaults to 80. */
static void write_server(const struct probe *p, char text[static LIMIT_URL_BYTES])
{
	size_t size = strcspn(p->rest, "/?#");
	const char *user = memchr(p->rest, '@', size), *host = user == NULL ? p->rest : user + 1;
	const char *port;

	size -= (size_t)(host - p->rest);
	port = memrchr(host, ':', size);
	if (port != NULL && memchr(port, ']', size - (size_t)(port - host)) != NULL)
		port = NULL; /* the colon belongs to an IPv6 address */
	(void)snprintf(text, LIMIT_URL_BYTES, "%.*s%s", (int)size, host, port == NULL ? ":80" : "");
}

static void start_network(struct probe *p)
{
	char text[LIMIT_URL_BYTES];

	p->list.count = 0;
	p->at = 0;
	random_fill(&p->nonce, sizeof(p->nonce));
	if (p->kind == HTTP)
		write_server(p, text);
	else
		(void)snprintf(text, sizeof(text), p->kind == TCP ? "%s" : "%s:0", p->rest);
	lookup_begin(p->loop, span_str(text), p->number, on_resolved, p);
}

/* --- HTTP requests. */

static void on_http_response(void *arg, const struct http_answer *answer)
{
	struct probe *p = arg;
	char text[LIMIT_ERR_BYTES];

	if (answer->outcome == HTTP_UNKNOWN) {
		finish(p, NAGIOS_CRITICAL, answer->reason);
		return;
	}
	if (answer->outcome == HTTP_NOT_SENT) {
		(void)err_set(&p->failure, 0, "%s", answer->reason);
		if (p->is_resolving || answer->is_late)
			fail(p, answer->reason);
		return; /* otherwise on_resolved reports the failure */
	}
	(void)snprintf(text, sizeof(text), "status %u", answer->status);
	finish(p, answer->status < 400 ? NAGIOS_OK : NAGIOS_CRITICAL, text);
}

/* --- Commands. */

static bool on_output(void *arg, int stream, struct span piece)
{
	struct probe *p = arg;
	size_t left = buf_left(&p->output);

	(void)stream;
	buf_add(&p->output, span_of(piece.data, piece.len < left ? piece.len : left));
	return true;
}

/* Report the command's first line of output, without Nagios performance data. */
static void on_command_end(void *arg, const struct child_result *result)
{
	struct probe *p = arg;
	enum nagios state =
		result->code <= NAGIOS_WARNING ? (enum nagios)result->code : NAGIOS_CRITICAL;
	char text[LIMIT_ERR_BYTES];
	struct span all = buf_span(&p->output), line = { .len = 0 }, words = { .len = 0 };

	if (result->is_late) {
		on_timeout(p);
		return;
	}
	if (all.len > 0 && span_cut(&all, '\n', &line))
		(void)span_cut(&line, '|', &words);
	words = span_trim(words);
	if (words.len == 0)
		(void)snprintf(text, sizeof(text), "exit status %u", result->code);
	else
		(void)snprintf(text, sizeof(text), "%.*s", (int)words.len, words.data);
	finish(p, state, text);
}

static void start_command(struct probe *p)
{
	struct child_config command = { .shell = p->rest,
					.streams = { CHILD_DEV_NULL, CHILD_PIPE, CHILD_INHERIT },
					.has_group = true,
					.timeout_ms = p->timeout_ms,
					.grace_ms = GRACE_MS };
	struct child_callbacks calls = { .on_output = on_output,
					 .on_end = on_command_end,
					 .arg = p };
	struct child_task *task;
	struct err err;
	int r;

	buf_reset(&p->output);
	p->list.count = 1; /* there is no name to resolve */
	r = child_loop_start(p->children, &command, &calls, &task);
	if (r < 0) {
		(void)err_set_errno(&err, r);
		finish(p, NAGIOS_UNKNOWN, err.text);
	}
}

/* --- Public functions. */

int probe_set_tls(struct probe *p, const struct tls_options *options, struct err *err)
{
	return http_client_set_tls(http_loop_client(p->http), options, err);
}

void probe_start(struct probe *p)
{
	p->start_us = clock_now_us();
	p->is_resolving = false;
	p->failure.text[0] = '\0';
	if (p->kind == EXEC) {
		start_command(p);
		return;
	}
	start_network(p);
	if (p->kind == HTTP)
		(void)http_client_start(http_loop_client(p->http),
					&(struct http_call){ .url = p->target,
							     .timeout_ms = p->timeout_ms,
							     .is_isolated = true,
							     .on_done = on_http_response,
							     .arg = p });
	else
		loop_timer_set(p->timer, loop_now_ms(p->loop) + p->timeout_ms);
}

static bool find_kind(struct probe *p)
{
	static const struct {
		const char *scheme;
		enum kind kind;
	} kinds[] = { { "tcp://", TCP },
		      { "icmp://", ICMP },
		      { "http://", HTTP },
		      { "https://", HTTP },
		      { "exec:", EXEC } };
	char text[LIMIT_URL_BYTES];

	for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
		if (span_starts(span_str(p->target), span_str(kinds[i].scheme))) {
			p->kind = kinds[i].kind;
			p->rest = p->target + strlen(kinds[i].scheme);
			(void)snprintf(text, sizeof(text), p->kind == ICMP ? "%s:0" : "%s",
				       p->rest);
			return p->rest[0] != '\0' &&
			       (p->kind > ICMP || address_is_valid(span_str(text)));
		}
	return false;
}

const char *probe_validate_target(const char *target)
{
	return find_kind(&(struct probe){ .target = target }) ? NULL : expected_target;
}

struct probe *probe_new(struct loop *loop, const char *target, uint64_t timeout_ms,
			probe_fn *on_done, void *arg, struct err *err)
{
	struct probe *p = mem_zalloc(1, sizeof(*p));
	int r = 0;

	*p = (struct probe){ .loop = loop,
			     .target = target,
			     .timeout_ms = timeout_ms,
			     .on_done = on_done,
			     .arg = arg,
			     .fd = -1 };
	buf_init(&p->output, OUTPUT_BYTES);
	p->timer = loop_timer_new(loop, on_timeout, p);
	if (!find_kind(p))
		r = err_set(err, -EINVAL, "invalid target; %s", expected_target);
	else if (p->kind == HTTP)
		r = http_loop_open(&p->http, loop, err);
	else if (p->kind == EXEC)
		p->children = child_loop_new(loop);
	if (r == 0)
		return p;
	probe_free(p);
	return NULL;
}

void probe_set_timeout(struct probe *p, uint64_t timeout_ms)
{
	p->timeout_ms = timeout_ms;
}

void probe_free(struct probe *p)
{
	if (p == NULL)
		return;
	http_loop_free(p->http);
	child_loop_free(p->children);
	loop_poll_free(p->poll);
	(void)fd_close(p->fd);
	loop_timer_free(p->timer);
	buf_release(&p->output);
	mem_free(p);
}
