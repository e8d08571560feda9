/*
 * Accepts the connections of `rpc serve`, authenticates each client, and hands the connection to
 * the handler for its protocol, rpc or HTTP.
 *
 * A connection waits here for its first byte, which identifies the protocol. After a TLS handshake
 * it waits again, for the first decrypted byte, so clients that do not use ALPN work too.
 *
 * A connection reaches a protocol parser only after it has been authenticated and admitted. The
 * number of connections that are not admitted yet has a fixed limit. When that limit is exceeded,
 * the source (a remote network or a local user) with the most such connections loses its oldest
 * one. Admitted connections have a separate limit; see has_room.
 */
#include "bin/rpc/server/acceptor.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/mem.h"
#include "codec/hash/xxh.h"
#include "collections/list.h"
#include "net/listener.h"
#include "net/socket.h"
#include "net/stream.h"
#include "net/unix_socket.h"
#include "os/log.h"
#include "bin/rpc/server/authenticate.h"

#include "base/banned.h"

enum {
	STAGE_MS = 10000, /* timeout for a first byte, and for the handshake */
	UNADMITTED_MAX = 256, /* and at most a quarter of the file descriptors */
	ADMITTED_MAX = 65536, /* likewise */
	CHECK_INTERVAL_MS = 1000, /* between two checks for timeouts */
	FIRST_CALL_NUMBER = 1,
	BUCKETS = 1024, /* sources of connections are counted by their hash */
	CALL_FIRST_BYTE = 0x00 /* see CALL_PREAMBLE */
};

enum stage {
	DETECTING, /* waiting for the first byte, before or after a handshake */
	HANDSHAKING,
	REFUSED /* a refusal or an alert was sent; waiting for the client to close */
};

/* A connection whose caller or protocol is not known yet. */
struct pending_connection {
	struct pending_connection *next, **prev_next;
	struct acceptor *acceptor;
	struct stream *stream; /* NULL once a protocol handler owns it */
	enum stage stage;
	uint64_t due_ms;
	size_t bucket;
	struct caller caller;
	bool is_same_host; /* it comes from this host */
	bool is_unix; /* it uses a Unix socket */
	bool is_admitted; /* the caller is authenticated and may use the server */
	bool has_user_lookup_failed; /* the name of its user could not be looked up */
	bool is_over_limit; /* the caller is authenticated, but has too many connections */
};

struct acceptor {
	struct acceptor_config config;
	struct loop *loop;
	struct listener *listener;
	struct loop_timer *timer;
	struct pending_connection *first; /* newest first */
	size_t unadmitted, unadmitted_max;
	size_t admitted, admitted_max; /* the limit also covers the native connections */
	uint32_t buckets[BUCKETS]; /* connections that are not admitted, by source */
	char **paths; /* of the Unix sockets */
	size_t path_count;
	bool is_public; /* all local users may connect to those sockets */
	struct authenticator authenticator;
};

static void uncount(const struct pending_connection *p)
{
	if (p->is_admitted) {
		p->acceptor->admitted--;
		return;
	}
	p->acceptor->unadmitted--;
	p->acceptor->buckets[p->bucket]--;
}

/*
 * A caller may open a connection while it has fewer than remain free. So one caller gets half of
 * the limit, and a few together cannot exhaust it. Administrators are exempt.
 */
static bool has_room(const struct acceptor *a, const struct caller *caller)
{
	size_t total = a->admitted + a->config.server->connection_count, own;

	if (caller->is_admin || 2 * total < a->admitted_max)
		return true;
	own = rpc_connection_count_of(a->config.server, caller);
	for (const struct pending_connection *p = a->first; p != NULL; p = p->next)
		if (p->is_admitted && caller_is_same(&p->caller, caller))
			own++;
	return own + total < a->admitted_max;
}

/* Admit a connection whose caller has been authenticated, unless the caller is over its limit. */
static void admit(struct pending_connection *p)
{
	p->is_over_limit = !has_room(p->acceptor, &p->caller);
	if (p->is_over_limit)
		return;
	uncount(p);
	p->is_admitted = true;
	p->acceptor->admitted++;
}

static void close_pending(struct pending_connection *p)
{
	LIST_UNLINK(p);
	uncount(p);
	stream_free(p->stream);
	mem_free(p);
}

/* Return the name that a client claims, or "". */
static const char *claimed_name(const struct pending_connection *p,
				char name[static CALLER_NAME_BYTES])
{
	const struct tls_session *tls = stream_tls(p->stream);
	const char *claimed = tls == NULL ? "" : tls_session_claimed_name(tls);

	name[0] = '\0';
	if (p->is_unix)
		(void)snprintf(name, CALLER_NAME_BYTES, "uid:%lu", (unsigned long)p->caller.uid);
	else if (claimed[0] != '\0')
		(void)snprintf(name, CALLER_NAME_BYTES, "%s:%s",
			       p->acceptor->authenticator.has_key ? "key" : "cert", claimed);
	return name;
}

/* Log a client that was not admitted. Each `what` has its own budget of lines. */
static void report(const struct pending_connection *p,
		   void (*log)(struct audit *, const struct audit_event *), const char *what,
		   const char *reason)
{
	char name[CALLER_NAME_BYTES];

	log(p->acceptor->config.server->audit,
	    &(struct audit_event){ .what = what,
				   .address = p->is_unix ? NULL : &p->caller.address,
				   .identity = span_str(claimed_name(p, name)),
				   .detail = reason });
}

static void report_tls_failure(const struct pending_connection *p, const char *reason)
{
	char name[CALLER_NAME_BYTES];

	audit_tls_failure(p->acceptor->config.server->audit, &p->caller.address,
			  claimed_name(p, name), reason,
			  tls_session_has_refused_certificate(stream_tls(p->stream)));
}

/*
 * Close the oldest unadmitted connection of the source that has the most such connections. The list
 * of pending connections is ordered newest first.
 */
static void evict_one(struct acceptor *a)
{
	struct pending_connection *victim = NULL;

	for (struct pending_connection *p = a->first; p != NULL; p = p->next)
		if (!p->is_admitted &&
		    (victim == NULL || a->buckets[p->bucket] >= a->buckets[victim->bucket]))
			victim = p;
	if (victim == NULL)
		return;
	if (victim->stage != REFUSED)
		report(victim, audit_refusal, "connection evicted",
		       "too many unauthenticated connections");
	close_pending(victim);
}

/* --- Protocol detection. */

static void enter_stage(struct pending_connection *p, enum stage stage)
{
	p->stage = stage;
	if (stage != REFUSED)
		p->due_ms = loop_now_ms(p->acceptor->loop) + STAGE_MS;
	/* A stream becomes writable when its handshake has ended. */
	stream_watch(p->stream, stage == HANDSHAKING ? LOOP_WRITABLE : LOOP_READABLE);
}

/* Return why a connection was not admitted, as a message for its client. */
static const char *refusal_text(const struct pending_connection *p)
{
	const struct acceptor *a = p->acceptor;

	if (p->is_over_limit)
		return "the caller has too many connections";
	if (p->has_user_lookup_failed)
		return "the server cannot look up the caller's user name";
	if (p->is_unix)
		return "no method of this server allows this user";
	/* The handshake has succeeded, but yielded no name for the caller. */
	if (stream_tls(p->stream) != NULL)
		return "the client certificate must have exactly one valid common name";
	/* In the remaining cases, a TCP client has used plain text, but the server requires TLS. */
	if (a->authenticator.has_key)
		return "the server requires authentication with --key-file";
	if (a->authenticator.is_insecure)
		return "the server requires TLS; use --tls or --tls-ca";
	return "the server requires TLS and a client certificate; use --tls-ca and --tls-cert";
}

/*
 * Refuse the client's first call. Further input is read and discarded, because closing a socket
 * with unread data resets the connection, and the client could lose the refusal.
 */
static void refuse(struct pending_connection *p, bool is_http)
{
	const char *text = refusal_text(p);
	/* These causes are temporary, so the client may retry. */
	bool is_busy = p->has_user_lookup_failed || p->is_over_limit;
	const struct call_refused why = {
		.why = is_busy ? CALL_BUSY : CALL_DENIED,
		.text = span_str(text),
	};
	struct buf out = BUF_INIT(CALL_DATA_BYTES_MAX);
	struct iovec part;
	bool requires_tls;

	if (is_http) {
		buf_addf(&out,
			 "HTTP/1.1 %s\r\nConnection: close\r\nContent-Type: text/plain\r\n\r\n%s\n",
			 is_busy ? "503 Service Unavailable" : "403 Forbidden", text);
	} else {
		buf_add(&out, CALL_PREAMBLE);
		call_write_refused(&out, FIRST_CALL_NUMBER, &why);
	}
	part = (struct iovec){ .iov_base = out.data, .iov_len = out.size };
	(void)stream_write(p->stream, &part, 1); /* best effort; the socket buffer is empty */
	buf_release(&out);
	stream_end(p->stream);
	requires_tls = p->acceptor->config.tls != NULL && !p->is_unix;
	if (requires_tls && stream_tls(p->stream) == NULL) /* the client has used plain text */
		report_tls_failure(p, TLS_PLAINTEXT_REASON);
	else
		report(p, is_busy ? audit_refusal : audit_auth_failure, "caller refused", text);
	enter_stage(p, REFUSED);
}

/* Answer a TLS client in plain text, from which it can tell that this address has no TLS. */
static void refuse_tls(struct pending_connection *p)
{
	static const char response[] = "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n";
	const struct iovec part = { .iov_base = (char *)(uintptr_t)response,
				    .iov_len = sizeof(response) - 1 };

	(void)stream_write(p->stream, &part, 1); /* best effort; the socket buffer is empty */
	stream_end(p->stream);
	report(p, audit_refusal, "handshake failed",
	       "the client uses TLS, but this address does not");
	enter_stage(p, REFUSED);
}

/* Pass the connection of an admitted caller to the handler of its protocol, and free p. */
static void hand_over(struct pending_connection *p, bool is_http)
{
	const struct acceptor_config *config = &p->acceptor->config;
	struct stream *stream = p->stream;

	assert(p->is_admitted);
	p->stream = NULL; /* the handler takes ownership */
	if (is_http) {
		struct caller *caller = mem_alloc(sizeof(*caller));

		*caller = p->caller;
		/* The HTTP server takes NULL for a local client, which has no per-host budget. */
		http_server_adopt(config->http, stream, p->is_same_host ? NULL : &caller->address,
				  caller);
	} else {
		rpc_connection_open(config->server, stream, &p->caller);
	}
	close_pending(p);
}

/* Dispatch the connection by its first byte, if that has arrived. This may free p. */
static void detect_protocol(struct pending_connection *p)
{
	struct tls_credentials *tls = p->acceptor->config.tls;
	int first = stream_peek(p->stream);
	bool starts_tls = first == TLS_FIRST_BYTE && stream_tls(p->stream) == NULL;
	bool is_http = first != CALL_FIRST_BYTE; /* unless it starts TLS */

	if (first == -EAGAIN)
		return;
	if (first < 0) {
		close_pending(p);
	} else if (starts_tls && (tls == NULL || p->is_unix)) {
		refuse_tls(p); /* this address does not offer TLS */
	} else if (starts_tls) {
		socket_watch_host(stream_fd(p->stream));
		stream_accept_tls(p->stream, tls);
		enter_stage(p, HANDSHAKING);
	} else if (!p->is_admitted) {
		refuse(p, is_http);
	} else {
		hand_over(p, is_http);
	}
}

/*
 * If the TLS handshake has ended, authenticate the client and wait for its first byte. A client
 * that is not admitted is refused only then, in its own protocol.
 */
static void end_handshake(struct pending_connection *p)
{
	const struct tls_session *tls = stream_tls(p->stream);
	int status = stream_status(p->stream);

	if (status == -EAGAIN)
		return;
	if (status < 0) {
		report_tls_failure(p, tls_session_error(tls));
		enter_stage(p, REFUSED);
		return;
	}
	if (authenticate_tls_peer(&p->acceptor->authenticator, tls, &p->caller))
		admit(p);
	enter_stage(p, DETECTING);
}

static void on_event(void *arg, unsigned events)
{
	struct pending_connection *p = arg;

	(void)events;
	switch (p->stage) {
	case DETECTING:
		detect_protocol(p);
		break;
	case HANDSHAKING:
		end_handshake(p);
		break;
	case REFUSED:
		if (stream_linger(p->stream))
			close_pending(p);
		break;
	}
}

/* --- Accepting and identifying callers. */

/*
 * Authenticate the caller if that needs no TLS handshake, and count the connection against its
 * source, which is a local user or a network.
 */
static void identify(struct pending_connection *pending)
{
	struct acceptor *a = pending->acceptor;
	bool is_authenticated;
	uint64_t source;

	if (pending->is_unix) {
		int r = authenticate_unix_peer(&a->authenticator, stream_fd(pending->stream),
					       &pending->caller);

		is_authenticated = r == 0;
		pending->has_user_lookup_failed = r == -EAGAIN;
	} else {
		is_authenticated = a->config.tls == NULL &&
				   authenticate_anonymous(&a->authenticator, &pending->caller);
	}
	/* A local user's source is the complement of the UID, which is no unicast network. */
	source = pending->is_unix ? ~(uint64_t)pending->caller.uid
				  : address_network(&pending->caller.address);
	/* Leave the source 0 for loopback TCP clients, so that --per-peer counts them together. */
	if (pending->is_unix || !pending->is_same_host)
		pending->caller.source = source;
	/* Connections that are not admitted yet are counted by a hash of their source. */
	pending->bucket = xxh3(span_of(&source, sizeof(source)), 0) % BUCKETS;
	a->buckets[pending->bucket]++;
	a->unadmitted++;
	if (is_authenticated)
		admit(pending);
}

/* Begin to serve a new connection. fd is a negative errno if accepting one has failed. */
static void on_connection(void *arg, int fd, const struct address *from)
{
	struct acceptor *a = arg;
	struct pending_connection *p;
	struct err err;

	if (fd < 0) { /* the listener retries */
		(void)err_set_errno(&err, fd);
		log_warning_cause(&err, "cannot accept connections for now");
		return;
	}
	p = mem_zalloc(1, sizeof(*p));
	p->acceptor = a;
	p->stream = stream_new(a->loop, fd, on_event, p);
	if (p->stream == NULL) {
		mem_free(p);
		return;
	}
	LIST_PUSH(&a->first, p);
	p->is_unix = address_sockaddr(from)->sa_family == AF_UNIX;
	p->is_same_host = p->is_unix || address_is_loopback(from);
	if (!p->is_unix)
		p->caller.address = *from;
	identify(p);
	enter_stage(p, DETECTING);
	detect_protocol(p); /* the first byte of a local client has usually arrived */
	if (a->unadmitted > a->unadmitted_max)
		evict_one(a);
}

/*
 * Close the pending connections that have timed out, and check the established ones for dead peers.
 */
static void on_time(void *arg)
{
	struct acceptor *a = arg;
	uint64_t now_ms = loop_now_ms(a->loop);
	struct pending_connection *next;

	for (struct pending_connection *p = a->first; p != NULL; p = next) {
		next = p->next;
		if (p->due_ms > now_ms)
			continue;
		if (p->stage == HANDSHAKING)
			report(p, audit_refusal, "handshake timed out", NULL);
		close_pending(p);
	}
	rpc_connection_check_all(a->config.server);
	loop_timer_set(a->timer, now_ms + CHECK_INTERVAL_MS);
}

/* --- Opening and closing. */

int acceptor_listen(struct acceptor *a, const char *address, struct buf *bound, struct err *err)
{
	struct address_list resolved = { .count = 0 }, listening = { .count = 0 };
	char text[ADDRESS_LIST_MAX * ADDRESS_TEXT_BYTES];
	int r;

	if (strncmp(address, "unix:", 5) == 0) {
		const char *path = address + 5;
		int fd = a->is_public ? unix_socket_listen_public(path, err)
				      : unix_socket_listen(path, err);

		if (fd < 0)
			return fd;
		a->paths = mem_resize(a->paths, a->path_count + 1, sizeof(a->paths[0]));
		a->paths[a->path_count++] = mem_copy(path, strlen(path));
		buf_add_str(bound, address);
		return listener_adopt(a->listener, fd);
	}
	r = address_resolve(span_str(address), &resolved, err);
	if (r == 0)
		r = listener_add(a->listener, &resolved, &listening, err);
	if (r == 0)
		buf_add_str(bound, address_list_text(&listening, text));
	return r;
}

struct acceptor *acceptor_new(const struct acceptor_config *config)
{
	struct acceptor *a = mem_zalloc(1, sizeof(*a));
	struct rlimit files;

	a->config = *config;
	a->authenticator =
		(struct authenticator){ .server = config->server,
					.has_key = config->tls != NULL &&
						   tls_credentials_are_keys(config->tls) };
	/* Admitted and unadmitted connections each get at most a quarter of the descriptors. */
	a->admitted_max = ADMITTED_MAX;
	if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur / 4 < ADMITTED_MAX)
		a->admitted_max = files.rlim_cur / 4;
	a->unadmitted_max = a->admitted_max < UNADMITTED_MAX ? a->admitted_max : UNADMITTED_MAX;
	a->loop = config->server->loop;
	a->listener = listener_new(a->loop, on_connection, a);
	a->timer = loop_timer_new(a->loop, on_time, a);
	loop_timer_set(a->timer, loop_now_ms(a->loop) + CHECK_INTERVAL_MS);
	return a;
}

void acceptor_set_insecure(struct acceptor *a, bool is_insecure)
{
	a->authenticator.is_insecure = is_insecure;
}

int acceptor_set_public(struct acceptor *a, bool is_public, struct err *err)
{
	for (size_t i = 0; is_public != a->is_public && i < a->path_count; i++) {
		int r = unix_socket_set_public(a->paths[i], is_public, err);

		if (r == 0)
			continue;
		/* If this fails too, it is harmless: each peer is still authenticated. */
		while (i-- > 0)
			(void)unix_socket_set_public(a->paths[i], a->is_public, NULL);
		return r;
	}
	a->is_public = is_public;
	return 0;
}

size_t acceptor_pending_count(const struct acceptor *a)
{
	size_t count = 0;

	for (const struct pending_connection *p = a->first; p != NULL; p = p->next)
		count++;
	return count;
}

void acceptor_close(struct acceptor *a)
{
	listener_free(a->listener);
	a->listener = NULL;
	for (size_t i = 0; i < a->path_count; i++) {
		(void)unlink(a->paths[i]); /* the file may have been removed already */
		mem_free(a->paths[i]);
	}
	mem_free(a->paths);
	a->paths = NULL;
	a->path_count = 0;
}

void acceptor_free(struct acceptor *a)
{
	if (a == NULL)
		return;
	acceptor_close(a);
	while (a->first != NULL)
		close_pending(a->first);
	loop_timer_free(a->timer);
	mem_free(a);
}
