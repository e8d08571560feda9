/*
 * TLS on one non-blocking socket, independent of any event loop. libssl works on memory buffers,
 * and this module does the socket I/O. Code on net/loop uses net/stream instead.
 *
 * Reads and writes behave like those of net/socket, with two differences for the caller's polling:
 *
 * - While tls_session_has_output is true, also wait for the socket to become writable, and then
 *   call tls_session_flush.
 * - While tls_session_has_input is true, read again without waiting for the socket.
 *
 * After an error, tls_session_error describes it, and every further call fails with it, except that
 * input can still be read after the socket has refused a write:
 *
 *	-EKEYREJECTED	one side refused the other's certificate or key. No data of this session
 *			has reached the other side's application. In TLS 1.3 a client learns of
 *			its refusal only from its first read.
 *	-EKEYREVOKED	the peer's credential was withdrawn (see tls_credentials_replace), or the
 *			client's certificate has expired since the handshake
 *	-EPROTO		the peer does not speak TLS, has no common version or cipher, or sent
 *			corrupt data
 *	others		errors of the socket; -ECONNRESET if it closed during the handshake
 */
#ifndef NET_TLS_TLS_SESSION_H
#define NET_TLS_TLS_SESSION_H

#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

#include "net/tls/tls_credentials.h"

struct tls_session;

enum {
	TLS_FIRST_BYTE = 0x16 /* the first byte that a TLS client sends */
};

/* Like tls_session_error, for a client that a server refuses because it sent plain text. */
#define TLS_PLAINTEXT_REASON "the client does not use TLS"

/* Create the server side of a session. fd is borrowed. */
struct tls_session *tls_session_accept(struct tls_credentials *credentials, int fd);

/*
 * Create the client side of a session. fd is borrowed and may still be connecting.
 * The server's certificate must match host: a name, which is also sent with SNI, or an IP address
 * with or without brackets. host is copied, and is ignored with pre-shared keys.
 */
struct tls_session *tls_session_connect(struct tls_credentials *credentials, int fd,
					const char *host);

/* Free the session without any I/O. Accepts NULL. */
void tls_session_free(struct tls_session *s);

/*
 * Continue the handshake. Return 0 once it is complete, an error, or -EAGAIN to be called again
 * when the socket is readable (or writable, while there is output). The caller enforces a timeout.
 * Reads and writes are allowed only after it has returned 0.
 */
[[nodiscard]] int tls_session_handshake(struct tls_session *s);

/*
 * Return the number of bytes read, -EAGAIN, an error, or 0 at the end of input. A socket that ends
 * without close_notify also gives 0, so the protocol above must detect truncation.
 */
[[nodiscard]] int64_t tls_session_read(struct tls_session *s, void *bytes, size_t size);

/*
 * Return the number of bytes written, -EAGAIN or an error. Bytes count as written only once the
 * kernel has them. After a partial write or -EAGAIN, the next write must start with the bytes that
 * were not written, although it may divide them differently.
 */
int64_t tls_session_write(struct tls_session *s, const struct iovec *parts, size_t count);

/* Return the next byte without consuming it, -ENODATA at the end of input, -EAGAIN or an error. */
int tls_session_peek(struct tls_session *s);

/* Return whether a read has a result (data, the end or an error) without a socket event. */
bool tls_session_has_input(const struct tls_session *s);

/* Return whether encrypted bytes are waiting for the socket to become writable. */
bool tls_session_has_output(const struct tls_session *s);

/* Send buffered output. Return 0 if none is left, -EAGAIN, or an error. */
int tls_session_flush(struct tls_session *s);

/* Send close_notify if the socket has room for it. Nothing may be written afterwards. */
void tls_session_end(struct tls_session *s);

/* Return the number of encrypted bytes that have been passed to the kernel. */
uint64_t tls_session_sent_bytes(const struct tls_session *s);

/* Return 0 if the session is usable, -EAGAIN during the handshake, or the error that ended it. */
int tls_session_status(const struct tls_session *s);

/*
 * Return why the session failed, such as "the client's certificate has expired", or "" if it has
 * not. The text is the same for all failures of a kind, and is valid as long as the session.
 */
const char *tls_session_error(const struct tls_session *s);

/* Return whether the peer has presented a certificate that failed verification. */
bool tls_session_is_untrusted(const struct tls_session *s);

/* Return whether s, which may be NULL, ended because the peer's certificate is bad or missing. */
bool tls_session_has_refused_certificate(const struct tls_session *s);

/* Return whether the handshake has verified the peer, by a key or a certificate. */
bool tls_session_is_authenticated(const struct tls_session *s);

/*
 * Return the common name of the peer's verified certificate, in UTF-8. Return "" if there is no
 * such certificate, or unless it has exactly one common name of 1 to 255 bytes without control
 * characters. With a shared key, return the name of that key, if it has one. The text is valid as
 * long as the session.
 */
const char *tls_session_peer_name(const struct tls_session *s);

/*
 * Write a text that identifies the key or certificate of an authenticated peer. It is not secret,
 * and can be stored for tls_credentials_accept_peer.
 */
void tls_session_peer_id(const struct tls_session *s, char id[static TLS_PEER_ID_BYTES]);

/*
 * Return the Unix time at which the first certificate of the peer's verified chain expires, or 0 if
 * there is no such chain. The second function considers only those that are overdue for renewal.
 */
uint64_t tls_session_peer_expiry_s(const struct tls_session *s);
uint64_t tls_session_peer_overdue_expiry_s(const struct tls_session *s);

/* Return the last 95 bytes of the path of the shared key in use, or "" if there is none. */
const char *tls_session_key_file(const struct tls_session *s);

/*
 * Return the common name in the certificate that the peer presented, even if it was refused, or "".
 * With shared keys, return the name of the offered key. It proves nothing, and is meant for logs.
 */
const char *tls_session_claimed_name(const struct tls_session *s);

#endif
