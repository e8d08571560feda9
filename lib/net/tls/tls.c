/*
 * Relays between the outer (network) socket and the inner (plaintext) socket through libssl's
 * memory BIOs. Each direction stops reading while its destination is backed up.
 */
#include "net/tls/tls.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#include "base/buf.h"
#include "base/mem.h"
#include "collections/list.h"
#include "net/socket.h"
#include "net/tls/tls_context.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	HANDSHAKE_MS = 10000,
	POLL_MS = 5000, /* interval between checks that the peer's host responds */
	PIECE_BYTES = 64 << 10,
	FULL_BYTES = 256 << 10,
	NAME_BYTES = 256
};

struct tls {
	struct loop *loop;
	const struct tls_library *lib;
	struct tls_context context;
	struct tls_connection *first; /* linked list */
	char piece[PIECE_BYTES];
};

/* One of the two sockets of a connection. */
struct side {
	int fd;
	struct loop_poll *poll;
	struct buf out; /* queued for this socket */
	size_t sent;
	unsigned events;
	bool has_ended; /* the end of input was reached */
};

enum stage {
	SHAKING,
	OPEN, /* the caller has the plaintext socket */
	REFUSED /* the handshake failed; waiting for the peer to close */
};

struct tls_connection {
	struct tls_connection *next, **prev_next;
	struct tls *tls;
	SSL *ssl;
	BIO *in, *out; /* owned by ssl */
	struct side outer, inner;
	struct loop_timer *timer; /* the handshake timeout, then the periodic check */
	tls_ready_fn *on_ready;
	void *arg;
	enum stage stage;
	const char *refusal; /* static text: why the stage is REFUSED */
	bool is_client, has_received; /* has_received: application data has arrived */
};

static void free_side(struct side *s)
{
	loop_poll_free(s->poll);
	(void)fd_close(s->fd); /* a failure could not be reported */
	buf_release(&s->out);
}

static void free_carried(struct tls_connection *c)
{
	LIST_UNLINK(c);
	free_side(&c->outer);
	free_side(&c->inner);
	loop_timer_free(c->timer);
	c->tls->lib->SSL_free(c->ssl);
	mem_free(c);
}

/* --- Output. */

static size_t unsent_bytes(const struct side *s)
{
	return s->out.size - s->sent;
}

/* Write queued data. Return false if the socket has failed. */
static bool send_out(struct side *s)
{
	struct iovec part = { .iov_base = s->out.data + s->sent, .iov_len = unsent_bytes(s) };
	int64_t n = part.iov_len == 0 ? 0 : socket_write(s->fd, &part, 1);

	if (n < 0 && n != -EAGAIN)
		return false;
	s->sent += n < 0 ? 0 : (size_t)n;
	if (s->sent == s->out.size) {
		buf_release(&s->out);
		s->sent = 0;
	}
	return true;
}

/* Move libssl's pending output to the outer socket's queue. */
static void read_ciphertext(struct tls_connection *c)
{
	int n;

	while ((n = c->tls->lib->BIO_read(c->out, c->tls->piece, PIECE_BYTES)) > 0)
		buf_add(&c->outer.out, span_of(c->tls->piece, (size_t)n));
}

/* --- The handshake. */

static const char *failure_reason(const struct tls_connection *c)
{
	const struct tls_library *lib = c->tls->lib;
	long verified = lib->SSL_get_verify_result(c->ssl);
	unsigned long error = lib->ERR_peek_last_error();
	const char *text;

	if (c->tls->context.has_key && (error != 0 || verified != X509_V_OK))
		return "the keys differ, or the peer has none";
	if (verified != X509_V_OK)
		return lib->X509_verify_cert_error_string(verified);
	if (ERR_GET_REASON(error) == SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED)
		return "the peer requires a certificate";
	if (ERR_GET_REASON(error) == SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE)
		return "the peer has no certificate and may expect a shared key";
	if (ERR_GET_REASON(error) == SSL_R_TLSV1_ALERT_UNKNOWN_CA)
		return "the peer does not trust the issuer of this certificate";
	text = lib->ERR_reason_error_string(error);
	return text == NULL ? "the peer aborted the handshake" : text;
}

static void give_up(struct tls_connection *c, int error, const char *why)
{
	if (c->stage == SHAKING || (c->stage == REFUSED && !c->is_client))
		c->on_ready(c->arg, error, why);
	free_carried(c);
}

static bool is_valid_name(const unsigned char *text, int size)
{
	for (int i = 0; i < size; i++)
		if (text[i] < ' ' || text[i] == 0x7f)
			return false;
	return size > 0 && size < NAME_BYTES;
}

/* Copy the peer's common name as UTF-8, or "" if it is missing, ambiguous or malformed. */
static void find_name(const struct tls_connection *c, char name[static NAME_BYTES])
{
	const struct tls_library *lib = c->tls->lib;
	X509 *certificate = lib->SSL_get1_peer_certificate(c->ssl);
	const X509_NAME *subject;
	unsigned char *text = NULL;
	int at, size = 0;

	name[0] = '\0';
	if (certificate == NULL)
		return;
	subject = lib->X509_get_subject_name(certificate);
	at = lib->X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
	if (at >= 0 && lib->X509_NAME_get_index_by_NID(subject, NID_commonName, at) < 0)
		size = lib->ASN1_STRING_to_UTF8(
			&text,
			lib->X509_NAME_ENTRY_get_data(lib->X509_NAME_get_entry(subject, at)));
	if (is_valid_name(text, size)) {
		memcpy(name, text, (size_t)size);
		name[size] = '\0';
	}
	lib->CRYPTO_free(text, "", 0);
	lib->X509_free(certificate);
}

static void on_inner(void *arg, unsigned events);

/* Create the socket pair and pass one end to on_ready. On failure, free c and return false. */
static bool begin(struct tls_connection *c)
{
	char name[NAME_BYTES];
	int ends[2];

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) < 0) {
		give_up(c, -errno, "out of file descriptors");
		return false;
	}
	c->inner.fd = ends[0];
	c->inner.poll = loop_poll_new(c->tls->loop, ends[0], on_inner, c);
	if (c->inner.poll == NULL) {
		(void)fd_close(ends[1]); /* it was never used */
		give_up(c, -ENOSPC, "too many open connections");
		return false;
	}
	c->stage = OPEN;
	loop_timer_set(c->timer, loop_now_ms(c->tls->loop) + POLL_MS);
	find_name(c, name);
	c->on_ready(c->arg, ends[1], name);
	return true;
}

/*
 * Send the alert and linger: closing with unread input would reset the connection, and the peer
 * could lose the alert. A server reports the failure only when it closes the socket, so that its
 * limit on unauthenticated connections covers this stage too.
 */
static void refuse(struct tls_connection *c)
{
	read_ciphertext(c); /* the alert */
	(void)send_out(&c->outer);
	c->refusal = failure_reason(c);
	if (c->is_client)
		c->on_ready(c->arg, -EACCES, c->refusal);
	c->stage = REFUSED;
	socket_end(c->outer.fd);
	loop_poll_set(c->outer.poll, LOOP_READABLE);
}

/* One read per event, so that a fast sender cannot occupy the loop. */
static void drop_input(struct tls_connection *c)
{
	int64_t n = socket_read(c->outer.fd, c->tls->piece, PIECE_BYTES);

	if (n <= 0 && n != -EAGAIN)
		give_up(c, -EACCES, c->refusal);
}

/*
 * libssl treats a pre-shared key as a resumed session. A server without the key could still
 * complete the handshake with a certificate, which must not count as authentication.
 */
static bool is_authenticated(const struct tls_connection *c)
{
	return !c->tls->context.has_key || c->tls->lib->SSL_session_reused(c->ssl) == 1;
}

/* Continue the handshake. Return false if it failed, in which case c may be freed. */
static bool handshake(struct tls_connection *c)
{
	const struct tls_library *lib = c->tls->lib;
	int r;

	lib->ERR_clear_error();
	r = lib->SSL_do_handshake(c->ssl);
	if (r == 1 && is_authenticated(c))
		return begin(c);
	if (r != 1 && lib->SSL_get_error(c->ssl, r) == SSL_ERROR_WANT_READ && !c->outer.has_ended)
		return true;
	refuse(c);
	return false;
}

/* --- Data. */

static void set_events(struct side *s, bool is_open)
{
	unsigned events = (is_open && !s->has_ended ? LOOP_READABLE : 0u) |
			  (s->sent < s->out.size ? LOOP_WRITABLE : 0u);

	if (s->poll == NULL || events == s->events)
		return;
	loop_poll_set(s->poll, events);
	s->events = events;
}

/* Pass input from the network to libssl. Return false if the connection has failed. */
static bool read_outer(struct tls_connection *c)
{
	int64_t n = socket_read(c->outer.fd, c->tls->piece, PIECE_BYTES);

	if (n == -EAGAIN)
		return true;
	c->outer.has_ended = n <= 0;
	return n == 0 || (n > 0 && c->tls->lib->BIO_write(c->in, c->tls->piece, (int)n) == n);
}

/*
 * In TLS 1.3 a client may send data before the server has verified its certificate. A rejection
 * alert shows that none of this data has reached the server's application.
 */
static void check_alert(const struct tls_connection *c)
{
	struct pollfd user = { .fd = c->inner.fd };
	int alert = ERR_GET_REASON(c->tls->lib->ERR_peek_last_error()) - SSL_AD_REASON_OFFSET;
	bool is_refusal = alert == SSL_AD_CERTIFICATE_REQUIRED || alert == SSL_AD_UNKNOWN_CA ||
			  (alert >= SSL_AD_BAD_CERTIFICATE && alert <= SSL_AD_CERTIFICATE_UNKNOWN);

	if (c->is_client && is_refusal && !c->has_received && poll(&user, 1, 0) == 0)
		/* The caller's end is still open. */
		c->on_ready(c->arg, -EACCES, failure_reason(c));
}

/* Decrypt into the inner socket's queue. Return false on a TLS error. */
static bool decrypt_input(struct tls_connection *c)
{
	const struct tls_library *lib = c->tls->lib;
	int n = 0;

	lib->ERR_clear_error();
	while (unsent_bytes(&c->inner) < FULL_BYTES &&
	       (n = lib->SSL_read(c->ssl, c->tls->piece, PIECE_BYTES)) > 0) {
		buf_add(&c->inner.out, span_of(c->tls->piece, (size_t)n));
		c->has_received = true;
	}
	if (unsent_bytes(&c->inner) >= FULL_BYTES)
		return true;
	n = lib->SSL_get_error(c->ssl, n);
	if (n == SSL_ERROR_SSL)
		check_alert(c);
	if (n == SSL_ERROR_ZERO_RETURN)
		c->outer.has_ended = true;
	return n == SSL_ERROR_WANT_READ || n == SSL_ERROR_ZERO_RETURN;
}

/* Pass input from the inner socket to libssl. Return false on failure. */
static bool read_inner(struct tls_connection *c)
{
	int64_t n = socket_read(c->inner.fd, c->tls->piece, PIECE_BYTES);

	if (n == -EAGAIN)
		return true;
	if (n > 0)
		return c->tls->lib->SSL_write(c->ssl, c->tls->piece, (int)n) == n;
	c->inner.has_ended = true;
	(void)c->tls->lib->SSL_shutdown(c->ssl); /* best-effort close_notify */
	return true;
}

/* Relay pending data. Close the connection when one side has ended and its data is delivered. */
static void pump(struct tls_connection *c)
{
	bool is_whole = c->stage != OPEN || decrypt_input(c);

	read_ciphertext(c);
	is_whole = is_whole && send_out(&c->outer);
	/* The caller has closed the inner socket, but data that it wrote may still be unread. */
	if (c->stage == OPEN && !send_out(&c->inner)) {
		buf_release(&c->inner.out);
		c->inner.sent = 0;
	}
	if (!is_whole || (c->inner.has_ended && unsent_bytes(&c->outer) == 0) ||
	    (c->outer.has_ended && unsent_bytes(&c->inner) == 0)) {
		give_up(c, -ECONNRESET, "the connection was closed");
		return;
	}
	set_events(&c->outer, unsent_bytes(&c->inner) < FULL_BYTES);
	set_events(&c->inner, unsent_bytes(&c->outer) < FULL_BYTES);
}

static void on_event(void *arg, unsigned events)
{
	struct tls_connection *c = arg;

	if (c->stage == REFUSED) {
		drop_input(c);
		return;
	}
	if (events & LOOP_READABLE && !c->outer.has_ended && !read_outer(c)) {
		give_up(c, -ECONNRESET, "the connection was lost");
		return;
	}
	if (c->stage == SHAKING && !handshake(c))
		return;
	pump(c);
}

static void on_inner(void *arg, unsigned events)
{
	struct tls_connection *c = arg;

	if (events & LOOP_READABLE && !c->inner.has_ended && !read_inner(c)) {
		give_up(c, -ECONNRESET, "the connection was lost");
		return;
	}
	pump(c);
}

static void on_time(void *arg)
{
	struct tls_connection *c = arg;

	if (c->stage == OPEN && !socket_is_unanswered(c->outer.fd))
		loop_timer_set(c->timer, loop_now_ms(c->tls->loop) + POLL_MS);
	else if (c->outer.poll == NULL)
		give_up(c, -ENOSPC, "too many open connections");
	else
		give_up(c, -ETIMEDOUT, "the handshake timed out");
}

/* Create a connection. The handshake starts when the socket becomes writable. */
static struct tls_connection *add(struct tls *t, int fd, tls_ready_fn *on_ready, void *arg)
{
	struct tls_connection *c = mem_zalloc(1, sizeof(*c));

	*c = (struct tls_connection){ .tls = t, .on_ready = on_ready, .arg = arg };
	c->outer.fd = fd;
	c->inner.fd = -1;
	socket_watch_host(fd);
	buf_init(&c->outer.out, 4 * FULL_BYTES);
	buf_init(&c->inner.out, 4 * FULL_BYTES);
	c->ssl = t->lib->SSL_new(t->context.ssl);
	c->in = t->lib->BIO_new(t->lib->BIO_s_mem());
	c->out = t->lib->BIO_new(t->lib->BIO_s_mem());
	t->lib->SSL_set_bio(c->ssl, c->in, c->out);
	c->timer = loop_timer_new(t->loop, on_time, c);
	c->outer.poll = loop_poll_new(t->loop, fd, on_event, c);
	loop_timer_set(c->timer, loop_now_ms(t->loop) + (c->outer.poll == NULL ? 0 : HANDSHAKE_MS));
	c->outer.events = LOOP_READABLE | LOOP_WRITABLE;
	if (c->outer.poll != NULL)
		loop_poll_set(c->outer.poll, c->outer.events);
	LIST_PUSH(&t->first, c);
	return c;
}

struct tls_connection *tls_accept(struct tls *t, int fd, tls_ready_fn *on_ready, void *arg)
{
	struct tls_connection *c = add(t, fd, on_ready, arg);

	t->lib->SSL_set_accept_state(c->ssl);
	return c;
}

void tls_abort(struct tls_connection *c)
{
	if (c != NULL)
		free_carried(c);
}

void tls_connect(struct tls *t, int fd, const char *host, tls_ready_fn *on_ready, void *arg)
{
	struct tls_connection *c = add(t, fd, on_ready, arg);
	X509_VERIFY_PARAM *wanted = t->lib->SSL_get0_param(c->ssl);

	c->is_client = true;
	t->lib->SSL_set_connect_state(c->ssl);
	if (!t->context.has_key && t->lib->X509_VERIFY_PARAM_set1_ip_asc(wanted, host) != 1)
		(void)t->lib->X509_VERIFY_PARAM_set1_host(wanted, host, 0); /* not an IP address */
}

/* --- Setup and cleanup. */

int tls_open(struct tls **out, const struct tls_config *config, struct err *err)
{
	struct tls *t = mem_zalloc(1, sizeof(*t));
	int r = tls_context_open(&t->context, config, err);

	t->loop = config->loop;
	t->lib = t->context.lib;
	if (r < 0) {
		tls_free(t);
		return r;
	}
	*out = t;
	return 0;
}

void tls_free(struct tls *t)
{
	if (t == NULL)
		return;
	while (t->first != NULL)
		free_carried(t->first);
	tls_context_release(&t->context);
	mem_free(t);
}
