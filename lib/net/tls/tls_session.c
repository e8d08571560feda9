/*
 * Performs the TLS handshake on a non-blocking socket, and encrypts and decrypts its data.
 *
 * libssl does not touch the socket: it reads and writes two buffers of the session, through a
 * custom BIO. Unlike with BIO_s_mem, the buffers are freed whenever they are empty, so an idle
 * session holds none.
 *
 * A write encrypts the caller's data one piece at a time. If the socket accepts only part of an
 * encrypted piece, the session keeps the rest, but reports the whole piece as not written. The
 * caller therefore keeps that data queued, and waits until the socket is writable. When the caller
 * passes the same data again, the session counts it as written without encrypting it a second time.
 */
#include "net/tls/tls_session.h"

#include <errno.h>
#include <pthread.h>
#include <sys/socket.h>

#include "base/assert.h"
#include "base/buf.h"
#include "base/mem.h"
#include "net/tls/tls_binding.h"
#include "net/tls/tls_certificates.h"
#include "net/tls/tls_failure.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	RECORD_BYTES = 16 << 10, /* the most plain text in one record */
	PIECE_BYTES = 60 << 10, /* the most that one system call reads or writes */
	READ_BYTES_MIN = 4 << 10,
	OUT_BYTES_MAX = 1 << 20, /* a piece, or a handshake with a long certificate chain */
	NAME_BYTES = 256
};

struct tls_session {
	struct tls_binding binding;
	int fd;
	struct buf in, out; /* ciphertext */
	size_t in_used, out_sent;
	size_t unreported_bytes; /* plain text that is encrypted, but not yet reported as written */
	uint64_t sent_bytes;
	uint64_t client_expiry_s; /* on a server, of the client's certificate; otherwise 0 */
	bool is_established;
	bool has_received; /* application data has arrived */
	bool has_ended; /* the end of input was reached */
	int error, write_error; /* after write_error, input can still be read */
	char failure[TLS_FAILURE_BYTES];
	bool has_refused_certificate;
	char *name; /* the common name of binding.presented; NULL: none */
};

/* --- The memory BIO */

static struct tls_session *session_of(BIO *bio)
{
	return tls_library_load(NULL)->BIO_get_data(bio);
}

/* Give libssl ciphertext from the input buffer. If that is empty, tell libssl to retry later. */
static int bio_read(BIO *bio, char *bytes, int size)
{
	struct tls_session *s = session_of(bio);
	size_t left = s->in.size - s->in_used, n = left < (size_t)size ? left : (size_t)size;

	if (n == 0) {
		s->binding.lib->BIO_set_flags(bio, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY);
		return -1;
	}
	s->binding.lib->BIO_clear_flags(bio, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY);
	memcpy(bytes, s->in.data + s->in_used, n);
	s->in_used += n;
	if (s->in_used == s->in.size) {
		buf_release(&s->in);
		s->in_used = 0;
	}
	return (int)n;
}

static int bio_write(BIO *bio, const char *bytes, int size)
{
	struct tls_session *s = session_of(bio);

	s->binding.lib->BIO_clear_flags(bio, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY);
	buf_add(&s->out, span_of(bytes, (size_t)size));
	return buf_error(&s->out) < 0 ? -1 : size;
}

static long bio_control(BIO *bio, int command, long number, void *pointer)
{
	(void)bio, (void)number, (void)pointer;
	return command == BIO_CTRL_FLUSH;
}

static BIO_METHOD *bio_method;

static void create_bio_method(void)
{
	const struct tls_library *lib = tls_library_load(NULL);

	bio_method = lib->BIO_meth_new(BIO_TYPE_SOURCE_SINK, "holdfast buffers");
	assert(bio_method != NULL); /* fails only if out of memory */
	(void)lib->BIO_meth_set_read(bio_method, bio_read);
	(void)lib->BIO_meth_set_write(bio_method, bio_write);
	(void)lib->BIO_meth_set_ctrl(bio_method, bio_control);
}

/* --- The peer's name */

static bool is_valid_name(const unsigned char *text, int size)
{
	for (int i = 0; i < size; i++)
		if (text[i] < ' ' || text[i] == 0x7f)
			return false;
	return size > 0 && size < NAME_BYTES;
}

/* Return a copy of the common name in UTF-8, or NULL if it is missing, ambiguous or malformed. */
static char *copy_common_name(const struct tls_library *lib, const X509_NAME *subject)
{
	unsigned char *text = NULL;
	char *name = NULL;
	int at = lib->X509_NAME_get_index_by_NID(subject, NID_commonName, -1), size = 0;

	if (at >= 0 && lib->X509_NAME_get_index_by_NID(subject, NID_commonName, at) < 0)
		size = lib->ASN1_STRING_to_UTF8(
			&text,
			lib->X509_NAME_ENTRY_get_data(lib->X509_NAME_get_entry(subject, at)));
	if (is_valid_name(text, size))
		name = mem_copy(text, (size_t)size);
	lib->CRYPTO_free(text, "", 0);
	return name;
}

static void find_name(struct tls_session *s)
{
	const struct tls_library *lib = s->binding.lib;

	if (s->binding.presented != NULL && s->name == NULL)
		s->name = copy_common_name(lib, lib->X509_get_subject_name(s->binding.presented));
}

/* Count a client that has a verified certificate. */
static void count_issuer(struct tls_binding *b)
{
	char *name;

	if (b->presented == NULL || !b->lib->SSL_is_server(b->ssl))
		return;
	name = copy_common_name(b->lib, b->lib->X509_get_issuer_name(b->presented));
	tls_binding_count_issuer(b, name);
	mem_free(name);
}

/* --- Failures */

/* End the session. text continues "the client" or "the server". */
static int fail(struct tls_session *s, int error, const char *text)
{
	(void)snprintf(s->failure, sizeof(s->failure), "the %s%s",
		       s->binding.lib->SSL_is_server(s->binding.ssl) ? "client" : "server", text);
	return s->error = error;
}

static int describe_errno(struct tls_session *s, int error)
{
	struct err err;

	(void)err_set_errno(&err, error);
	(void)snprintf(s->failure, sizeof(s->failure), "%.*s", TLS_FAILURE_BYTES - 1, err.text);
	return error;
}

/*
 * End the session after an error of libssl: send its alert, and record the reason and the peer's
 * name for the log. Return the error.
 */
static int fail_in_library(struct tls_session *s)
{
	int error;

	(void)tls_session_flush(s); /* the alert is a courtesy */
	error = tls_failure_describe(&s->binding, s->failure);
	s->has_refused_certificate =
		!s->binding.uses_key && (tls_session_is_untrusted(s) ||
					 ERR_GET_REASON(s->binding.lib->ERR_peek_last_error()) ==
						 SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE);
	s->binding.lib->ERR_clear_error();
	find_name(s);
	/*
	 * -EKEYREJECTED tells a client that its request was never read. Do not claim that once the
	 * peer has sent data, whatever its alert says.
	 */
	return s->error = s->has_received ? -EPROTO : error;
}

bool tls_session_is_untrusted(const struct tls_session *s)
{
	return s->binding.lib->SSL_get_verify_result(s->binding.ssl) != X509_V_OK;
}

/* Return the error that has ended the session, or 0. */
static int check_usable(struct tls_session *s)
{
	const char *why = s->error == 0 ? tls_binding_recheck(&s->binding) : NULL;

	if (s->error == 0 && s->client_expiry_s != 0 && clock_wall_ms() / 1000 > s->client_expiry_s)
		why = "'s certificate has expired";
	if (why == NULL)
		return s->error;
	s->has_refused_certificate = !s->binding.uses_key;
	return fail(s, -EKEYREVOKED, why);
}

bool tls_session_has_refused_certificate(const struct tls_session *s)
{
	return s != NULL && s->has_refused_certificate;
}

/* --- The socket */

/* Convert the result of send or recv. An interrupted call is retried at the next event. */
static int64_t io_result(ssize_t n)
{
	if (n >= 0)
		return n;
	return errno == EINTR ? -EAGAIN : -errno;
}

/*
 * Read ciphertext from the socket, if the input buffer is empty. size is only a suggestion. Return
 * 0, -EAGAIN or an error. The end of input gives 0, and sets s->has_ended.
 */
static int receive(struct tls_session *s, size_t size)
{
	int64_t n;

	if (s->in.size > 0)
		return 0;
	if (size < READ_BYTES_MIN)
		size = READ_BYTES_MIN;
	else if (size > PIECE_BYTES)
		size = PIECE_BYTES;
	n = io_result(recv(s->fd, buf_room(&s->in, size), size, 0));
	if (n > 0) {
		buf_commit(&s->in, (size_t)n);
		return 0;
	}
	buf_release(&s->in);
	s->has_ended = n == 0;
	if (n < 0 && n != -EAGAIN)
		s->error = describe_errno(s, (int)n);
	return (int)n;
}

int tls_session_flush(struct tls_session *s)
{
	if (s->out.size > 0 && s->write_error == 0) {
		int64_t n = io_result(send(s->fd, s->out.data + s->out_sent,
					   s->out.size - s->out_sent, MSG_NOSIGNAL));

		/* If the session has already failed, keep that error and its message. */
		if (n < 0 && n != -EAGAIN)
			s->write_error = s->error != 0 ? s->error : describe_errno(s, (int)n);
		s->out_sent += n < 0 ? 0 : (size_t)n;
		s->sent_bytes += n < 0 ? 0 : (uint64_t)n;
		if (s->write_error == 0 && s->out_sent < s->out.size)
			return -EAGAIN;
	}
	/* Everything has been sent or, after a write error, never will be. */
	buf_release(&s->out);
	s->out_sent = 0;
	return s->write_error;
}

/* --- The handshake */

/* Check and record the peer's identity after libssl's handshake. Return 0 or an error. */
static int finish_handshake(struct tls_session *s)
{
	/* libssl reports the use of a pre-shared key as a resumed session. */
	if (s->binding.uses_key && s->binding.lib->SSL_session_reused(s->binding.ssl) != 1)
		return fail(s, -EKEYREJECTED, " has no shared key");
	s->is_established = true;
	if (s->binding.lib->SSL_is_server(s->binding.ssl) && s->binding.presented != NULL)
		s->client_expiry_s = tls_session_peer_expiry_s(s);
	find_name(s);
	count_issuer(&s->binding);
	(void)tls_session_flush(s); /* the next write reports a failure */
	return check_usable(s);
}

int tls_session_handshake(struct tls_session *s)
{
	const struct tls_library *lib = s->binding.lib;
	int r;

	if (s->error != 0 || s->is_established)
		return s->error;
	/*
	 * Read only once per call, so that a fast sender cannot occupy the caller. A client has
	 * nothing to read until it has sent its first message.
	 */
	if (lib->SSL_is_server(s->binding.ssl) || s->sent_bytes > 0)
		(void)receive(s, RECORD_BYTES); /* an error is recorded in s */
	if (s->error != 0)
		return s->error;
	lib->ERR_clear_error();
	r = lib->SSL_do_handshake(s->binding.ssl);
	if (r == 1)
		return finish_handshake(s);
	if (lib->SSL_get_error(s->binding.ssl, r) != SSL_ERROR_WANT_READ)
		return fail_in_library(s);
	/* libssl needs more input. Send its output, and wait for the peer's answer. */
	if (s->has_ended)
		return fail(s, -ECONNRESET, " closed the connection during the TLS handshake");
	r = tls_session_flush(s);
	if (r < 0 && r != -EAGAIN)
		return s->error = r;
	return -EAGAIN;
}

/* --- Input */

static bool has_buffered_input(const struct tls_session *s)
{
	return s->in.size > 0 || s->binding.lib->SSL_pending(s->binding.ssl) > 0;
}

/* Decrypt buffered input, and return the byte count. The end of input or an error is left in s. */
static size_t decrypt(struct tls_session *s, char *bytes, size_t size, bool is_peek)
{
	const struct tls_library *lib = s->binding.lib;
	size_t total = 0, n = 0;

	while (total < size && has_buffered_input(s)) {
		int r, ssl_error;

		lib->ERR_clear_error();
		if (is_peek)
			r = lib->SSL_peek_ex(s->binding.ssl, bytes + total, size - total, &n);
		else
			r = lib->SSL_read_ex(s->binding.ssl, bytes + total, size - total, &n);
		if (r == 1) {
			total += n;
			s->has_received = true;
			continue;
		}
		ssl_error = lib->SSL_get_error(s->binding.ssl, 0);
		if (ssl_error == SSL_ERROR_ZERO_RETURN)
			s->has_ended = true; /* the peer has sent close_notify */
		else if (ssl_error != SSL_ERROR_WANT_READ)
			(void)fail_in_library(s);
		break;
	}
	return total;
}

/* Return the byte count, 0 at the end of input, -EAGAIN, or the error that ended the session. */
static int64_t read_or_peek(struct tls_session *s, void *bytes, size_t size, bool is_peek)
{
	size_t n;

	assert(s->is_established || s->error != 0);
	assert(size > 0);
	if (check_usable(s) < 0 || s->has_ended)
		return s->error;
	n = decrypt(s, bytes, size, is_peek);
	/* If the buffered input has given nothing, read from the socket once. */
	if (n == 0 && s->error == 0 && !s->has_ended && receive(s, size) == 0)
		n = decrypt(s, bytes, size, is_peek);
	if (n > 0)
		return (int64_t)n;
	return s->error != 0 || s->has_ended ? s->error : -EAGAIN;
}

int64_t tls_session_read(struct tls_session *s, void *bytes, size_t size)
{
	return read_or_peek(s, bytes, size, false);
}

int tls_session_peek(struct tls_session *s)
{
	unsigned char byte = 0;
	int64_t n = read_or_peek(s, &byte, 1, true);

	if (n > 0)
		return byte;
	return n == 0 ? -ENODATA : (int)n;
}

bool tls_session_has_input(const struct tls_session *s)
{
	return s->error != 0 || (s->is_established && (s->has_ended || has_buffered_input(s)));
}

/* --- Output */

/*
 * Return the next record's plain text, which starts `skipped` bytes into parts. Small parts are
 * gathered in room, because each record costs 22 bytes and a call of the cipher.
 */
static struct span next_record(const struct iovec *parts, size_t count, size_t skipped,
			       char room[static RECORD_BYTES])
{
	size_t size = 0;

	for (size_t i = 0; i < count && size < RECORD_BYTES; i++) {
		struct span part = span_of(parts[i].iov_base, parts[i].iov_len);

		if (skipped >= part.len) {
			skipped -= part.len;
			continue;
		}
		part = span_from(part, skipped);
		skipped = 0;
		if (part.len > RECORD_BYTES - size)
			part.len = RECORD_BYTES - size;
		/* No copy is needed if this part alone fills the record, or is all that remains. */
		if (size == 0 && (part.len == RECORD_BYTES || i + 1 == count))
			return part;
		memcpy(room + size, part.data, part.len);
		size += part.len;
	}
	return span_of(room, size);
}

/*
 * Encrypt the next piece of parts, which starts `skipped` bytes into them, into the output buffer.
 * A piece has as many records as fit into PIECE_BYTES. s->unreported_bytes counts their plain text.
 * Return 0 or an error.
 */
static int encrypt_piece(struct tls_session *s, const struct iovec *parts, size_t count,
			 size_t skipped)
{
	char room[RECORD_BYTES];

	while (s->unreported_bytes + RECORD_BYTES <= PIECE_BYTES) {
		struct span record = next_record(parts, count, skipped + s->unreported_bytes, room);

		if (record.len == 0)
			break;
		s->binding.lib->ERR_clear_error();
		if (s->binding.lib->SSL_write(s->binding.ssl, record.data, (int)record.len) <= 0)
			return fail_in_library(s);
		s->unreported_bytes += record.len;
	}
	return 0;
}

/* A server that refuses our certificate may reset the connection right after its alert. */
static int explain_write_error(struct tls_session *s, int error)
{
	if (error != -EAGAIN && !s->has_received && s->error == 0)
		(void)tls_session_peek(s); /* an alert is recorded in s */
	return s->error != 0 ? s->error : error;
}

int64_t tls_session_write(struct tls_session *s, const struct iovec *parts, size_t count)
{
	size_t total = 0, written = 0;
	int r = check_usable(s);

	assert(s->is_established || s->error != 0);
	for (size_t i = 0; i < count; i++)
		total += parts[i].iov_len;
	while (r == 0 && written < total) {
		size_t n;

		/* A piece that an earlier call has encrypted, but not reported, goes first. */
		if (s->unreported_bytes == 0)
			r = encrypt_piece(s, parts, count, written);
		if (r == 0)
			r = tls_session_flush(s);
		if (r < 0)
			break;
		/* The kernel has the whole piece, so count its plain text as written. */
		n = s->unreported_bytes < total - written ? s->unreported_bytes : total - written;
		s->unreported_bytes -= n;
		written += n;
	}
	if (written > 0 || r == 0)
		return (int64_t)written; /* the next call reports any error */
	return explain_write_error(s, r);
}

bool tls_session_has_output(const struct tls_session *s)
{
	return s->out.size > 0;
}

void tls_session_end(struct tls_session *s)
{
	if (!s->is_established || s->error != 0)
		return;
	(void)s->binding.lib->SSL_shutdown(s->binding.ssl); /* the peer's reply is not awaited */
	s->binding.lib->ERR_clear_error();
	(void)tls_session_flush(s); /* best effort */
}

uint64_t tls_session_sent_bytes(const struct tls_session *s)
{
	return s->sent_bytes;
}

/* --- Setup and state */

/* Create a session whose SSL object reads and writes the session's buffers, through the BIO. */
static struct tls_session *new_session(struct tls_credentials *credentials, int fd)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	struct tls_session *s = mem_zalloc(1, sizeof(*s));
	const struct tls_library *lib;
	BIO *bio;

	(void)pthread_once(&once, create_bio_method); /* it cannot fail */
	s->fd = fd;
	buf_init(&s->in, PIECE_BYTES);
	buf_init(&s->out, OUT_BYTES_MAX);
	tls_binding_open(&s->binding, credentials);
	lib = s->binding.lib;
	bio = lib->BIO_new(bio_method);
	assert(bio != NULL); /* fails only if out of memory */
	lib->BIO_set_data(bio, s);
	lib->BIO_set_init(bio, 1);
	lib->SSL_set_bio(s->binding.ssl, bio, bio);
	return s;
}

struct tls_session *tls_session_accept(struct tls_credentials *credentials, int fd)
{
	struct tls_session *s = new_session(credentials, fd);

	s->binding.lib->SSL_set_accept_state(s->binding.ssl);
	return s;
}

/* Require the server's certificate to match host. Return false if host is malformed. */
static bool expect_host(const struct tls_binding *b, struct span host)
{
	X509_VERIFY_PARAM *wanted = b->lib->SSL_get0_param(b->ssl);
	char name[NAME_BYTES];

	/* Remove an IPv6 address's brackets and zone, and the final dot of a name. */
	if (span_starts(host, SPAN_LITERAL("[")))
		host = span_of(host.data + 1, span_find(host, ']') - 1);
	host.len = span_find(host, '%');
	host.len -= span_ends(host, SPAN_LITERAL(".")) ? 1 : 0;
	if (host.len == 0)
		return false; /* libssl would accept any name */
	if (host.len >= sizeof(name))
		return false;
	if (host.data[0] == '.')
		return false; /* libssl would accept any subdomain */
	memcpy(name, host.data, host.len);
	name[host.len] = '\0';
	if (b->lib->X509_VERIFY_PARAM_set1_ip_asc(wanted, name) == 1)
		return true; /* it is an IP address */
	/* It is a name, which is also sent to the server (SNI). */
	b->lib->X509_VERIFY_PARAM_set_hostflags(wanted, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
	return b->lib->X509_VERIFY_PARAM_set1_host(wanted, name, 0) == 1 &&
	       b->lib->SSL_ctrl(b->ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name,
				name) == 1;
}

struct tls_session *tls_session_connect(struct tls_credentials *credentials, int fd,
					const char *host)
{
	struct tls_session *s = new_session(credentials, fd);

	s->binding.lib->SSL_set_connect_state(s->binding.ssl);
	/* With keys no CA is trusted, so this refuses a server that presents a certificate. */
	if (s->binding.uses_key)
		s->binding.lib->SSL_set_verify(s->binding.ssl, SSL_VERIFY_PEER, NULL);
	else if (!expect_host(&s->binding, span_str(host)))
		(void)fail(s, -EKEYREJECTED, "'s name is not valid in a certificate");
	return s;
}

void tls_session_free(struct tls_session *s)
{
	if (s == NULL)
		return;
	tls_binding_release(&s->binding);
	buf_release(&s->in);
	buf_release(&s->out);
	mem_free(s->name);
	mem_free(s);
}

int tls_session_status(const struct tls_session *s)
{
	return s->error != 0 || s->is_established ? s->error : -EAGAIN;
}

const char *tls_session_error(const struct tls_session *s)
{
	return s->failure;
}

bool tls_session_is_authenticated(const struct tls_session *s)
{
	return s->is_established && (s->binding.uses_key || s->binding.presented != NULL);
}

const char *tls_session_peer_name(const struct tls_session *s)
{
	return tls_session_is_authenticated(s) ? tls_session_claimed_name(s) : "";
}

void tls_session_peer_id(const struct tls_session *s, char id[static TLS_PEER_ID_BYTES])
{
	const struct tls_binding *b = &s->binding;

	if (b->uses_key)
		(void)snprintf(id, TLS_PEER_ID_BYTES, "%.*s", TLS_KEY_IDENTITY_BYTES,
			       b->key_identity);
	else
		tls_certificates_write_id(b->lib->SSL_get0_verified_chain(b->ssl), id);
}

static const STACK_OF(X509) * verified_chain(const struct tls_session *s)
{
	return s->is_established ? s->binding.lib->SSL_get0_verified_chain(s->binding.ssl) : NULL;
}

uint64_t tls_session_peer_expiry_s(const struct tls_session *s)
{
	return tls_certificates_expiry_s(verified_chain(s));
}

uint64_t tls_session_peer_overdue_expiry_s(const struct tls_session *s)
{
	return tls_certificates_overdue_expiry_s(verified_chain(s));
}

const char *tls_session_key_file(const struct tls_session *s)
{
	return s->binding.key_file;
}

const char *tls_session_claimed_name(const struct tls_session *s)
{
	return s->name == NULL ? s->binding.key_name : s->name;
}
