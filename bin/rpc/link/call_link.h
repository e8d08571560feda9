/*
 * A connection between an rpc client and server, which sends and receives the frames of the rpc
 * protocol (codec/protocol/call) on the event loop. Both the client and the server use it.
 *
 *	link = call_link_new(&(struct call_link_config){ .loop = loop, .stream = stream,
 *			.on_frame = got, .on_room = go_on, .on_end = gone, .arg = me });
 *	call_write_end(call_link_out(link), call, &end);	// sent at the end of this iteration
 *
 * A sender of bulk data pauses while call_link_is_full is true, and resumes in on_room.
 */
#ifndef RPC_LINK_CALL_LINK_H
#define RPC_LINK_CALL_LINK_H

#include "codec/protocol/call.h"
#include "net/loop.h"
#include "net/stream.h"

/* The name of the protocol for ALPN (RFC 7301). */
#define CALL_LINK_ALPN "holdfast-rpc/1"

struct call_link;

struct call_link_config {
	struct loop *loop;
	struct stream *stream; /* the link takes ownership; a TLS handshake may be in progress */
	bool takes_turns; /* share the loop's time with other clients (see struct loop_turn) */
	/* The payload is valid only during the call. A negative errno closes the connection. */
	int (*on_frame)(void *arg, const struct call_frame *frame);
	/*
	 * Report the memory that the peer makes this link hold: undelivered input, and what
	 * call_link_hold_queue has marked and the peer has not read. After a read, a negative errno
	 * closes the connection. May be NULL.
	 */
	int (*on_held)(void *arg, size_t bytes);
	void (*on_room)(void *arg); /* the send queue has drained after it was full or blocked */
	/*
	 * The last callback. error is 0 after an orderly close, otherwise a negative errno. The
	 * owner must still call call_link_free.
	 */
	void (*on_end)(void *arg, int error);
	struct err *mismatch; /* is set if the link ends with -EPROTONOSUPPORT; may be NULL */
	void *arg;
};

/* Create a link, which handles all further events of the stream. */
struct call_link *call_link_new(const struct call_link_config *config);

/*
 * Close and free the link, possibly from one of its callbacks. Queued data is discarded; use
 * call_link_finish to send it first. Accepts NULL.
 */
void call_link_free(struct call_link *link);

/*
 * Return the send queue, to which the caller appends frames during this loop iteration. If the
 * queue exceeds 64 MiB, the link ends with -EMSGSIZE.
 */
struct buf *call_link_out(struct call_link *link);

/*
 * Send the queue now. From a timer callback, the automatic send could be a millisecond later. Do
 * not call it on a link that may have ended, because that would cancel a pending on_end.
 */
void call_link_send(struct call_link *link);

/* Return why TLS failed on this link, or "" if it has not. Valid as long as the link. */
const char *call_link_tls_error(const struct call_link *link);

/* See tls_session_has_refused_certificate. */
bool call_link_has_refused_certificate(const struct call_link *link);

/* Return whether at least 1 MiB is waiting to be sent. */
bool call_link_is_full(const struct call_link *link);

/*
 * End the link with -ETIMEDOUT if data is in flight and the peer has acknowledged nothing for 30 s,
 * or with -EKEYREVOKED if the peer's credential has been withdrawn. Call it periodically.
 */
void call_link_check_peer(struct call_link *link);

/* Send the remaining queue and then end the link. on_end follows. */
void call_link_finish(struct call_link *link);

/*
 * Mark all that is queued now as answers to the peer's requests. Until they have been sent, they
 * are included in the reports to on_held, and the end of the peer's input does not end the link.
 * While 1 MiB of them is unsent, the link delivers no frames.
 */
void call_link_hold_queue(struct call_link *l);

#endif
