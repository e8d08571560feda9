/*
 * Connections and pings try all addresses of a name, one after the other. A name that cannot be
 * looked up says nothing of the service: the name server may be the one that is down. Nor does a
 * failure while this host has no network.
 */
#include "monitor/probe.h"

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
	OUTPUT_BYTES = 1024, /* of a command that are kept */
	PACKET_BYTES = 512,
	GRACE_MS = 1000
};

enum kind {
	TCP,
	ICMP,
	HTTP,
	EXEC
};

struct check {
	struct loop *loop;
	enum kind kind;
	const char *target, *rest; /* behind the scheme */
	uint64_t timeout_ms;
	check_fn *on_done;
	void *arg;
	uint64_t start_us;
	struct loop_timer *timer; /* until it is too late */
	/* TCP and ICMP */
	uint64_t number; /* of this look: answers to earlier ones come late */
	struct address_list list;
	uint32_t at;
	int fd;
	struct loop_poll *poll;
	uint64_t nonce;
	/* HTTP and EXEC */
	bool is_looked_up;
	struct err failure; /* of a request, while the name is still looked up; text "": none */
	struct http_loop *http;
	struct child_loop *children;
	struct buf output;
};

static void finish(struct check *c, enum nagios state, const char *text)
{
	struct check_result result = { .state = state,
				       .took_us = clock_now_us() - c->start_us,
				       .text = text };

	c->number++;
	loop_timer_set(c->timer, UINT64_MAX);
	loop_poll_free(c->poll);
	c->poll = NULL;
	(void)fd_close(c->fd); /* it has said what it can */
	c->fd = -1;
	c->on_done(c->arg, &result);
}

/* Whether there is a route to any of its addresses; nothing is sent. */
static bool has_route(const struct check *c)
{
	bool has_one = false;

	for (uint32_t i = 0; i < c->list.count && !has_one; i++) {
		int fd = udp_connect(&c->list.all[i]);

		has_one = fd >= 0;
		(void)fd_close(fd); /* it was not used */
	}
	return has_one;
}

static void fail(struct check *c, const char *why)
{
	finish(c, has_route(c) ? NAGIOS_CRITICAL : NAGIOS_UNKNOWN, why);
}

static void on_late(void *arg)
{
	struct check *c = arg;
	char text[LIMIT_ERR_BYTES], time[NUM_TEXT_BYTES];

	(void)snprintf(text, sizeof(text), "no answer within %s",
		       num_duration_text(c->timeout_ms, time));
	if (c->kind == EXEC)
		finish(c, NAGIOS_CRITICAL, text);
	else
		fail(c, text);
}

/* --- Connections and pings. */

static void try_next(struct check *c, int error);

static void on_tcp(void *arg, unsigned events)
{
	struct check *c = arg;
	int r = socket_error(c->fd);

	(void)events;
	if (r < 0)
		try_next(c, r);
	else
		finish(c, NAGIOS_OK, "connected");
}

static bool is_v6(const struct check *c)
{
	return address_sockaddr(&c->list.all[c->at])->sa_family == AF_INET6;
}

static void on_icmp(void *arg, unsigned events)
{
	struct check *c = arg;
	char packet[PACKET_BYTES];
	int64_t n;

	(void)events;
	while ((n = socket_read(c->fd, packet, sizeof(packet))) > 0)
		if (icmp_echo_is_answer(span_of(packet, (size_t)n), is_v6(c), c->nonce)) {
			finish(c, NAGIOS_OK, "answers");
			return;
		}
	if (n != -EAGAIN && n < 0)
		try_next(c, (int)n);
}

/* Some hosts let everybody ping, others only root. */
static int open_icmp(struct check *c)
{
	const struct address *to = &c->list.all[c->at];
	int family = is_v6(c) ? AF_INET6 : AF_INET;
	int protocol = is_v6(c) ? (int)IPPROTO_ICMPV6 : (int)IPPROTO_ICMP;
	int fd = socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol), r;
	uint8_t echo[ICMP_ECHO_BYTES];

	if (fd < 0)
		fd = socket(family, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol);
	if (fd < 0)
		return -EPERM;
	icmp_echo_write(is_v6(c), c->nonce, echo);
	if (connect(fd, address_sockaddr(to), to->size) == 0 &&
	    send(fd, echo, sizeof(echo), MSG_NOSIGNAL) >= 0)
		return fd;
	r = -errno;
	(void)fd_close(fd); /* the first error is the one to tell */
	return r;
}

static void try_this(struct check *c)
{
	c->fd = c->kind == TCP ? socket_connect(&c->list.all[c->at]) : open_icmp(c);
	if (c->fd == -EPERM && c->kind == ICMP) {
		finish(c, NAGIOS_UNKNOWN, "this user may not ping: see net.ipv4.ping_group_range");
		return;
	}
	if (c->fd >= 0)
		c->poll = loop_poll_new(c->loop, c->fd, c->kind == TCP ? on_tcp : on_icmp, c);
	if (c->poll == NULL)
		try_next(c, c->fd < 0 ? c->fd : -ENOSPC);
	else
		loop_poll_set(c->poll, c->kind == TCP ? LOOP_WRITABLE : LOOP_READABLE);
}

static void try_next(struct check *c, int error)
{
	struct err err;

	loop_poll_free(c->poll);
	c->poll = NULL;
	(void)fd_close(c->fd); /* it came to nothing */
	c->fd = -1;
	if (++c->at < c->list.count) {
		try_this(c);
		return;
	}
	(void)err_set_errno(&err, error);
	fail(c, err.text);
}

static void on_found(void *arg, const struct lookup *found)
{
	struct check *c = arg;

	if (found->id != c->number)
		return;
	c->list = found->list;
	c->is_looked_up = true;
	if (c->kind == HTTP && c->failure.text[0] == '\0')
		return; /* a proxy may know a name that this host does not */
	if (found->result < 0)
		finish(c, NAGIOS_UNKNOWN, found->err.text);
	else if (c->kind == HTTP)
		fail(c, c->failure.text);
	else
		try_this(c);
}

/* The server of a URL, with its port. */
static void write_server(const struct check *c, char text[static LIMIT_URL_BYTES])
{
	size_t size = strcspn(c->rest, "/?#");
	const char *user = memchr(c->rest, '@', size), *host = user == NULL ? c->rest : user + 1;
	const char *port;

	size -= (size_t)(host - c->rest);
	port = memrchr(host, ':', size);
	if (port != NULL && memchr(port, ']', size - (size_t)(port - host)) != NULL)
		port = NULL; /* a part of an IPv6 address */
	(void)snprintf(text, LIMIT_URL_BYTES, "%.*s%s", (int)size, host, port == NULL ? ":80" : "");
}

static void start_network(struct check *c)
{
	char text[LIMIT_URL_BYTES];

	c->list.count = 0;
	c->at = 0;
	random_fill(&c->nonce, sizeof(c->nonce));
	if (c->kind == HTTP)
		write_server(c, text);
	else
		(void)snprintf(text, sizeof(text), c->kind == TCP ? "%s" : "%s:0", c->rest);
	lookup_begin(c->loop, span_str(text), c->number, on_found, c);
}

/* --- Requests. */

static void on_answer(void *arg, const struct http_answer *answer)
{
	struct check *c = arg;
	char text[LIMIT_ERR_BYTES];

	if (answer->outcome == HTTP_UNKNOWN) {
		finish(c, NAGIOS_CRITICAL, answer->reason);
		return;
	}
	if (answer->outcome == HTTP_NOT_SENT) {
		(void)err_set(&c->failure, 0, "%s", answer->reason);
		if (c->is_looked_up || answer->is_late)
			fail(c, answer->reason);
		return; /* or when the name is looked up */
	}
	(void)snprintf(text, sizeof(text), "status %u", answer->status);
	finish(c, answer->status < 400 ? NAGIOS_OK : NAGIOS_CRITICAL, text);
}

/* --- Commands. */

static bool on_output(void *arg, int stream, struct span piece)
{
	struct check *c = arg;
	size_t left = buf_left(&c->output);

	(void)stream;
	buf_add(&c->output, span_of(piece.data, piece.len < left ? piece.len : left));
	return true;
}

/* The first line that it wrote, without the figures of a plugin. */
static void on_command_end(void *arg, const struct child_result *result)
{
	struct check *c = arg;
	enum nagios state =
		result->code <= NAGIOS_WARNING ? (enum nagios)result->code : NAGIOS_CRITICAL;
	char text[LIMIT_ERR_BYTES];
	struct span all = buf_span(&c->output), line = { .len = 0 }, words = { .len = 0 };

	if (result->is_late) {
		on_late(c);
		return;
	}
	if (all.len > 0 && span_cut(&all, '\n', &line))
		(void)span_cut(&line, '|', &words);
	words = span_trim(words);
	if (words.len == 0)
		(void)snprintf(text, sizeof(text), "exit status %u", result->code);
	else
		(void)snprintf(text, sizeof(text), "%.*s", (int)words.len, words.data);
	finish(c, state, text);
}

static void start_command(struct check *c)
{
	struct child_config command = { .shell = c->rest,
					.streams = { CHILD_DEV_NULL, CHILD_PIPE, CHILD_INHERIT },
					.has_group = true,
					.timeout_ms = c->timeout_ms,
					.grace_ms = GRACE_MS };
	struct child_callbacks calls = { .on_output = on_output,
					 .on_end = on_command_end,
					 .arg = c };
	struct child_task *task;
	struct err err;
	int r;

	buf_reset(&c->output);
	c->list.count = 1; /* there is nothing to look up */
	r = child_loop_start(c->children, &command, &calls, &task);
	if (r < 0) {
		(void)err_set_errno(&err, r);
		finish(c, NAGIOS_UNKNOWN, err.text);
	}
}

/* --- What users call. */

void check_start(struct check *c)
{
	c->start_us = clock_now_us();
	c->is_looked_up = false;
	c->failure.text[0] = '\0';
	if (c->kind == EXEC) {
		start_command(c);
		return;
	}
	start_network(c);
	if (c->kind == HTTP)
		(void)http_client_start(http_loop_client(c->http),
					&(struct http_call){ .url = c->target,
							     .timeout_ms = c->timeout_ms,
							     .is_isolated = true,
							     .on_done = on_answer,
							     .arg = c });
	else
		loop_timer_set(c->timer, loop_now_ms(c->loop) + c->timeout_ms);
}

static bool find_kind(struct check *c)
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
		if (span_starts(span_str(c->target), span_str(kinds[i].scheme))) {
			c->kind = kinds[i].kind;
			c->rest = c->target + strlen(kinds[i].scheme);
			(void)snprintf(text, sizeof(text), c->kind == ICMP ? "%s:0" : "%s",
				       c->rest);
			return c->rest[0] != '\0' &&
			       (c->kind > ICMP || address_is_valid(span_str(text)));
		}
	return false;
}

struct check *check_new(struct loop *loop, const char *target, uint64_t timeout_ms,
			check_fn *on_done, void *arg, struct err *err)
{
	struct check *c = mem_zalloc(1, sizeof(*c));
	int r = 0;

	*c = (struct check){ .loop = loop,
			     .target = target,
			     .timeout_ms = timeout_ms,
			     .on_done = on_done,
			     .arg = arg,
			     .fd = -1 };
	buf_init(&c->output, OUTPUT_BYTES);
	c->timer = loop_timer_new(loop, on_late, c);
	if (!find_kind(c))
		r = err_set(err, -EINVAL,
			    "not a target: http://HOST/PATH, tcp://HOST:PORT, icmp://HOST or "
			    "exec:COMMAND");
	else if (c->kind == HTTP)
		r = http_loop_open(&c->http, loop, err);
	else if (c->kind == EXEC)
		c->children = child_loop_new(loop);
	if (r == 0)
		return c;
	check_free(c);
	return NULL;
}

void check_free(struct check *c)
{
	if (c == NULL)
		return;
	http_loop_free(c->http);
	child_loop_free(c->children);
	loop_poll_free(c->poll);
	(void)fd_close(c->fd); /* nobody waits for it */
	loop_timer_free(c->timer);
	buf_release(&c->output);
	mem_free(c);
}
