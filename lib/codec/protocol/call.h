/*
 * Calls of commands on another host: many at once over one stream of bytes. Both sides begin with
 * CALL_PREAMBLE, whose first byte no HTTP request and no TLS handshake has; then come frames:
 *
 *	type u8, call u32, length u32, payload
 *
 *	caller					server
 *						<- HELLO key scope: once, as call 0
 *	START method, arguments, time left ->
 *	INPUT... INPUT_END ->			<- OUTPUT..., ERRORS...
 *						<- END exit status: the last frame of the call
 *						<- or REFUSED, alone: it never started
 *
 * The client sends START only after HELLO, so it knows that a server which never greeted it has not
 * received the call. A server that rejects the connection sends REFUSED instead of HELLO.
 *
 * Numbers of calls are the caller's, and never used twice on one connection. Each of the three
 * streams of a call has a window: who sends may have CALL_WINDOW_BYTES and one frame on the way,
 * and a CREDIT from the other side for what it has passed on.
 */
#ifndef CODEC_PROTOCOL_CALL_H
#define CODEC_PROTOCOL_CALL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

#define CALL_PREAMBLE SPAN_LITERAL("\0rpc\1\r\n\n")

enum {
	CALL_HEAD_BYTES = 9,
	CALL_DATA_BYTES_MAX = 64 << 10, /* of INPUT, OUTPUT and ERRORS */
	CALL_START_BYTES_MAX = 3 << 20, /* more arguments than any Linux starts a command with */
	CALL_WINDOW_BYTES = 1 << 20,
	CALL_ARGUMENTS_MAX = 65536,
	CALL_METHOD_BYTES_MAX = 96,
	CALL_KEY_BYTES_MAX = 120, /* with the method and the scope it must fit into a key of once */
	CALL_SCOPE_BYTES =
		32, /* opaque; servers that send the same scope share the caller's keys */
	CALL_REASON_BYTES_MAX = 1024
};

enum call_type {
	CALL_START = 1,
	CALL_INPUT,
	CALL_INPUT_END,
	CALL_CANCEL, /* by the caller: END follows */
	CALL_CREDIT, /* of both */
	CALL_OUTPUT,
	CALL_ERRORS, /* what it writes on standard error */
	CALL_END,
	CALL_REFUSED,
	CALL_DRAINING, /* this server takes no more calls on this connection; those it has go on */
	CALL_HELLO, /* the server is ready for calls */
	CALL_TYPES
};

struct call_frame {
	enum call_type type;
	uint32_t call;
	struct span payload; /* a view */
};

/*
 * The frame at the front of the bytes, and its size: 0 where it is not whole yet, or -EBADMSG:
 * nothing behind it can be trusted.
 */
int64_t call_read(struct span bytes, struct call_frame *out) __attribute__((warn_unused_result));

/* Appends a frame. */
void call_write(struct buf *out, enum call_type type, uint32_t call, struct span payload);

struct call_start {
	struct span method;
	struct span key; /* under which the result is kept; empty: none */
	uint64_t timeout_ms; /* that are left for it; 0: no deadline */
	/* It may have been started before: only who may run twice, or has a key, starts again. */
	bool is_repeated;
	uint32_t count;
	struct span arguments; /* see call_argument */
};

/* Why no server would read it; NULL: it is fine. */
const char *call_start_validate(const struct call_start *start, const char *const *arguments);
void call_write_start(struct buf *out, uint32_t call, const struct call_start *start,
		      const char *const *arguments);
int call_read_start(struct span payload, struct call_start *out)
	__attribute__((warn_unused_result));

/* Cuts the next argument off the front: a view with a NUL behind it, and none inside. */
struct span call_argument(struct span *rest);

void call_write_credit(struct buf *out, uint32_t call, unsigned stream, uint32_t bytes);
int call_read_credit(struct span payload, unsigned *stream_out, uint32_t *bytes_out)
	__attribute__((warn_unused_result));

struct call_end {
	uint8_t code; /* as a shell says it: 128 and the signal, where one ended it */
	bool is_late; /* its time was over */
	bool is_replayed; /* this is the kept result of an earlier call with the same key */
	bool is_cut; /* and only the first part of its output was kept */
	bool is_flooded; /* ended, since it got more input than the server allows */
};

void call_write_end(struct buf *out, uint32_t call, const struct call_end *end);
int call_read_end(struct span payload, struct call_end *out) __attribute__((warn_unused_result));

/* Why a call was not started; the number of each is part of the protocol. */
#define CALL_REFUSALS(X) \
	X(CALL_BUSY, 1, "busy") /* too many run and wait */ \
	X(CALL_LEAVING, 2, "draining") \
	X(CALL_NO_METHOD, 3, "no such method") \
	X(CALL_DENIED, 4, "not allowed") \
	X(CALL_LATE, 5, "the deadline expired before the call could start") \
	X(CALL_NOT_RUNNABLE, 6, "cannot run the command of the method") \
	X(CALL_NOT_REPEATABLE, 7, "it may have run, and must not run twice") \
	X(CALL_KEY_REUSED, 8, "the idempotency key belongs to a call with different arguments") \
	X(CALL_KEY_CRASHED, 9, "the earlier call with this key crashed; its outcome is unknown") \
	X(CALL_KEY_RUNS, 10, "the earlier call with this key is still running") \
	X(CALL_BAD, 11, "malformed") \
	X(CALL_NO_STORE, 12, "the result store is unavailable") \
	X(CALL_KEY_WAITING, 13, \
	  "timed out waiting for the store or an earlier call with this key") \
	X(CALL_KEY_NOT_STORED, 14, "the command may have run, but its result could not be stored")

#define CALL_REFUSAL_ENUM(name, number, text) name = number,
enum call_refusal {
	CALL_REFUSALS(CALL_REFUSAL_ENUM)
};
#undef CALL_REFUSAL_ENUM

struct call_refused {
	enum call_refusal why;
	uint32_t retry_ms; /* when to come back; 0: whenever */
	struct span text; /* more about it, or empty */
};

/* "busy: too many open files; again in 400 ms", or "refused" for a number of a later version. */
void call_explain_refusal(const struct call_refused *refused, struct err *out);

void call_write_refused(struct buf *out, uint32_t call, const struct call_refused *refused);
int call_read_refused(struct span payload, struct call_refused *out)
	__attribute__((warn_unused_result));

#endif
