/*
 * A connection waits here for its first byte, which identifies the protocol. After a TLS handshake
 * it returns as a plaintext descriptor, and waits for its first byte again.
 *
 * A connection reaches a protocol parser only after it has been admitted. Until then it counts
 * against a fixed limit; when that is exceeded, the source with the most such connections loses its
 * oldest one.
 */
#include "rpc/server/acceptor.h"

#include <errno.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/mem.h"
#include "codec/hash/xxh.h"
#include "collections/list.h"
#include "net/listener.h"
#include "net/socket.h"
#include "net/unix_socket.h"
#include "os/fd.h"
#include "os/log.h"
#include "rpc/server/authenticate.h"

#include "base/banned.h"

enum {
	FIRST_BYTE_MS = 10000, /* timeout for the first byte */
	UNADMITTED_MAX = 256, /* and at most a quarter of the file descriptors */
	BUCKETS = 1024, /* sources of connections are counted by their hash */
	CALL_FIRST_BYTE = 0x00 /* see CALL_PREAMBLE */
};

/* A connection whose caller or protocol is not known yet. */
struct pending_connection {
	struct pending_connection *next, **prev_next;
	struct acceptor *acceptor;
	struct loop_poll *poll; /* NULL before polling starts, and after hand_over */
	int fd; /* -1 after hand_over */
	struct tls_connection *handshake; /* owns the descriptor while it is not NULL */
	uint64_t due_ms;
	size_t bucket;
	struct caller caller;
	struct address from;
	bool is_same_host; /* it comes from this host */
	bool is_unix; /* it uses a Unix socket */
	bool is_encrypted; /* it has completed a TLS handshake */
	bool is_admitted; /* the caller is authenticated and may use the server */
	bool is_unidentified; /* the name of its user could not be looked up */
	bool is_refused; /* a refusal was sent; waiting for the client to close */
};

struct acceptor {
	struct acceptor_config config;
	struct loop *loop;
	struct listener *listener;
	struct loop_timer *timer;
	struct pending_connection *first; /* newest first */
	size_t unadmitted, unadmitted_max;
	uint32_t buckets[BUCKETS]; /* connections that are not admitted, by source */
	char **paths; /* of the Unix sockets */
	size_t path_count;
	struct authenticator authenticator;
};

static void uncount(const struct pending_connection *p)
{
	if (p->is_admitted)
		return;
	p->acceptor->unadmitted--;
	p->acceptor->buckets[p->bucket]--;
}

/* Exempt a connection from the limit once its caller has been authenticated. */
static void admit(struct pending_connection *p)
{
	uncount(p);
	p->is_admitted = true;
}

static void free_pending(struct pending_connection *p)
{
	LIST_UNLINK(p);
	uncount(p);
	loop_poll_free(p->poll);
	mem_free(p);
}

static void close_pending(struct pending_connection *p)
{
	int fd = p->fd;

	tls_abort(p->handshake);
	free_pending(p);
	(void)fd_close(fd); /* a failure could not be reported to the client */
}

static void evict_one(struct acceptor *a)
{
	struct pending_connection *victim = NULL;

	for (struct pending_connection *p = a->first; p != NULL; p = p->next)
		if (!p->is_admitted &&
		    (victim == NULL || a->buckets[p->bucket] >= a->buckets[victim->bucket]))
			victim = p;
	if (victim != NULL)
		close_pending(victim);
}

/* --- Protocol detection. */

static void await_first_byte(struct pending_connection *p, int fd);

static void on_encrypted(void *arg, int fd, const char *name)
{
	struct pending_connection *p = arg;

	p->handshake = NULL;
	if (fd < 0) {
		free_pending(p);
		return;
	}
	p->is_encrypted = true;
	if (authenticate_tls_peer(&p->acceptor->authenticator, name, &p->caller))
		admit(p);
	await_first_byte(p, fd);
}

static const char *refusal_text(const struct pending_connection *p)
{
	if (p->is_unidentified)
		return "the server cannot look up the caller's user name";
	if (p->is_unix)
		return "no method of this server allows this user";
	if (p->is_encrypted)
		return "the client certificate must have exactly one valid common name";
	return "the server requires authentication with --key-file or a certificate";
}

/*
 * Refuse the client's first call. Further input is read and discarded, because closing a socket
 * with unread data resets the connection, and the client could lose the refusal.
 */
static void refuse(struct pending_connection *p, bool is_http)
{
	const char *text = refusal_text(p);
	const struct call_refused why = {
		.why = p->is_unidentified ? CALL_BUSY : CALL_DENIED,
		.text = span_str(text),
	};
	struct buf out = BUF_INIT(CALL_DATA_BYTES_MAX);
	struct iovec part;

	if (is_http) {
		buf_addf(&out,
			 "HTTP/1.1 %s\r\nConnection: close\r\nContent-Type: text/plain\r\n\r\n%s\n",
			 p->is_unidentified ? "503 Service Unavailable" : "403 Forbidden", text);
	} else {
		buf_add(&out, CALL_PREAMBLE);
		call_write_refused(&out, 1, &why);
	}
	part = (struct iovec){ .iov_base = out.data, .iov_len = out.size };
	(void)socket_write(p->fd, &part, 1); /* best effort; the socket buffer is empty */
	buf_release(&out);
	socket_end(p->fd);
	p->is_refused = true;
}

/* One read per event, so that a fast sender cannot occupy the loop. */
static void drop_input(struct pending_connection *p)
{
	char room[16384];
	int64_t n = socket_read(p->fd, room, sizeof(room));

	if (n <= 0 && n != -EAGAIN)
		close_pending(p);
}

/* Stop polling and return the descriptor, which the protocol handler then owns. */
static int hand_over(struct pending_connection *p)
{
	int fd = p->fd;

	loop_poll_free(p->poll);
	p->poll = NULL;
	p->fd = -1;
	return fd;
}

/* Dispatch the connection by its first byte. Return true if the caller must keep polling it. */
static bool detect_protocol(struct pending_connection *p)
{
	struct acceptor *a = p->acceptor;
	unsigned char first;
	ssize_t n = recv(p->fd, &first, 1, MSG_PEEK);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return true;
	if (n == 1 && first == TLS_FIRST_BYTE && a->config.tls != NULL && !p->is_unix &&
	    !p->is_encrypted) {
		p->due_ms = UINT64_MAX; /* the handshake has its own timeout */
		p->handshake = tls_accept(a->config.tls, hand_over(p), on_encrypted, p);
		return false;
	}
	if (n == 1 && first != TLS_FIRST_BYTE && !p->is_admitted) {
		refuse(p, first != CALL_FIRST_BYTE);
		return true;
	}
	if (n != 1 || !p->is_admitted) {
		close_pending(p);
		return false;
	}
	if (first == CALL_FIRST_BYTE) {
		rpc_connection_open(a->config.server, hand_over(p), &p->caller);
	} else {
		struct stream *stream = stream_new(a->loop, hand_over(p), NULL, NULL);

		if (stream != NULL)
			http_server_adopt(a->config.http, stream, p->is_same_host ? NULL : &p->from,
					  mem_copy(&p->caller, sizeof(p->caller)));
	}
	free_pending(p);
	return false;
}

static void on_input(void *arg, unsigned events)
{
	struct pending_connection *p = arg;

	(void)events;
	if (p->is_refused)
		drop_input(p);
	else
		(void)detect_protocol(p); /* the socket is already being polled */
}

static void await_first_byte(struct pending_connection *p, int fd)
{
	p->fd = fd;
	p->due_ms = loop_now_ms(p->acceptor->loop) + FIRST_BYTE_MS;
	if (!detect_protocol(p))
		return; /* the usual case for a local client */
	p->poll = loop_poll_new(p->acceptor->loop, fd, on_input, p);
	if (p->poll == NULL) {
		close_pending(p);
		return;
	}
	loop_poll_set(p->poll, LOOP_READABLE);
}

/* --- Accepting and identifying callers. */

/* Take the caller's identity from the socket where that is possible, and count the connection. */
static void identify(struct pending_connection *p)
{
	struct acceptor *a = p->acceptor;
	bool is_authenticated;
	uint64_t origin;

	if (p->is_unix) {
		int r = authenticate_unix_peer(&a->authenticator, p->fd, &p->caller);

		is_authenticated = r == 0;
		p->is_unidentified = r == -EAGAIN;
	} else {
		is_authenticated = authenticate_anonymous(&a->authenticator, &p->caller);
	}
	/* Local users are numbered down from UINT64_MAX, which avoids all unicast networks. */
	origin = p->is_unix ? ~(uint64_t)p->caller.uid : address_network(&p->from);
	if (p->is_unix || !p->is_same_host)
		p->caller.source = origin;
	p->bucket = xxh3(span_of(&origin, sizeof(origin)), 0) % BUCKETS;
	a->buckets[p->bucket]++;
	a->unadmitted++;
	if (is_authenticated)
		admit(p);
}

static void on_connection(void *arg, int fd, const struct address *from)
{
	struct acceptor *a = arg;
	struct pending_connection *p;
	struct err err;

	if (fd < 0) { /* the listener retries */
		(void)err_set_errno(&err, fd);
		log_warning("cannot accept connections for now: %s", err.text);
		return;
	}
	p = mem_zalloc(1, sizeof(*p));
	*p = (struct pending_connection){ .acceptor = a, .fd = fd };
	LIST_PUSH(&a->first, p);
	p->is_unix = address_sockaddr(from)->sa_family == AF_UNIX;
	p->is_same_host = p->is_unix || address_is_loopback(from);
	p->from = *from;
	identify(p);
	await_first_byte(p, fd);
	if (a->unadmitted > a->unadmitted_max)
		evict_one(a);
}

static void on_time(void *arg)
{
	struct acceptor *a = arg;
	uint64_t now_ms = loop_now_ms(a->loop);
	struct pending_connection *next;

	for (struct pending_connection *p = a->first; p != NULL; p = next) {
		next = p->next;
		if (p->due_ms <= now_ms)
			close_pending(p);
	}
	rpc_connection_check_all(a->config.server);
	loop_timer_set(a->timer, now_ms + 1000);
}

/* --- Opening and closing. */

int acceptor_listen(struct acceptor *a, const char *address, struct buf *bound, struct err *err)
{
	struct address_list list = { .count = 0 }, all = { .count = 0 };
	char text[ADDRESS_LIST_MAX * ADDRESS_TEXT_BYTES];
	int r;

	if (strncmp(address, "unix:", 5) == 0) {
		int fd = methods_have_grant(&a->config.server->methods, CALLER_USER)
				 ? unix_socket_listen_public(address + 5, err)
				 : unix_socket_listen(address + 5, err);

		if (fd < 0)
			return fd;
		a->paths = mem_resize(a->paths, a->path_count + 1, sizeof(a->paths[0]));
		a->paths[a->path_count++] = mem_copy(address + 5, strlen(address + 5));
		buf_add_str(bound, address);
		return listener_adopt(a->listener, fd);
	}
	if (a->config.tls == NULL && !a->config.is_insecure)
		return err_set(err, -EINVAL,
			       "a TCP listener requires --key-file, --certificate or --insecure");
	r = address_resolve(span_str(address), &list, err);
	if (r == 0)
		r = listener_add(a->listener, &list, &all, err);
	if (r == 0)
		buf_add_str(bound, address_list_text(&all, text));
	return r;
}

struct acceptor *acceptor_new(const struct acceptor_config *config)
{
	struct acceptor *a = mem_zalloc(1, sizeof(*a));
	struct rlimit files;

	a->config = *config;
	a->authenticator = (struct authenticator){ .server = config->server,
						   .has_key = config->has_key,
						   .is_insecure = config->is_insecure };
	a->unadmitted_max = UNADMITTED_MAX;
	if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur / 4 < UNADMITTED_MAX)
		a->unadmitted_max = files.rlim_cur / 4;
	a->loop = config->server->loop;
	a->listener = listener_new(a->loop, on_connection, a);
	a->timer = loop_timer_new(a->loop, on_time, a);
	loop_timer_set(a->timer, loop_now_ms(a->loop) + 1000);
	return a;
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
