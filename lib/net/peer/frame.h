/*
 * The framing between cluster members. A frame consists of a length, a type, the payload, and a
 * check value that also covers the frame's sequence number.
 *
 * With a key, the check value is HMAC-SHA256 truncated to 16 bytes, so frames cannot be forged,
 * dropped, replayed or reordered undetected. Without a key it is a CRC-32C, which detects only
 * accidental corruption.
 *
 *	frame_write(&to, &out, type, parts, count);
 *	while ((result = frame_read(&from, bytes, &frame)) == FRAME_COMPLETE) {
 *		use(frame.type, frame.payload);
 *		bytes = span_from(bytes, frame.size);
 *	}
 *
 * Each side starts a session with an unauthenticated hello that contains its own ID, the expected
 * peer's ID and a nonce. The session keys are derived from the shared key and both hellos.
 */
#ifndef NET_PEER_FRAME_H
#define NET_PEER_FRAME_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "codec/digest/hmac.h"

enum {
	FRAME_HELLO = 1,
	FRAME_READY = 2, /* first frame after the hello; proves knowledge of the key */
	FRAME_PING = 3, /* empty, or with a timestamp that FRAME_PONG echoes */
	FRAME_LOST = 4, /* the recipient's incarnation differs from the recorded one */
	FRAME_RECORDED = 5, /* the sender has stored the recipient's incarnation */
	FRAME_BEGIN = 6, /* the sender is participating; application frames may follow */
	FRAME_PONG = 7,
	FRAME_MOVING = 8, /* part of a large frame has been received */
	FRAME_OWN = 16, /* this and higher types belong to the application */
	FRAME_VERSION = 3,
	FRAME_PROTOCOL_BYTES = 16,
	FRAME_HELLO_BYTES_MAX = 128,
};

/* The state of one direction of a session. Zero means no key, at the first frame. */
struct frame_auth {
	struct hmac *hmac; /* NULL: no key */
	uint64_t number; /* sequence number of the next frame */
};

struct frame {
	uint8_t type;
	struct span payload; /* a view of the input */
	size_t size; /* length of the whole frame */
};

enum frame_result {
	FRAME_MORE, /* the frame is incomplete */
	FRAME_COMPLETE,
	FRAME_BAD, /* corrupt or forged; the rest of the stream cannot be trusted */
};

/*
 * Append a frame whose payload is the concatenated parts, at most LIMIT_FRAME_BYTES in total.
 * buf_error reports an overflow of `out`.
 */
void frame_write(struct frame_auth *auth, struct buf *out, uint8_t type, const struct span *parts,
		 size_t count);

/* Parse and verify the first frame in bytes. *out is set only for FRAME_COMPLETE. */
enum frame_result frame_read(struct frame_auth *auth, struct span bytes, struct frame *out);

struct frame_hello {
	uint16_t version;
	/* IDs of the cluster, the sender and the recipient. `to` is 0 from the accepting side. */
	uint64_t cluster, from, to;
	bool has_key;
	char protocol[FRAME_PROTOCOL_BYTES + 1];
	uint64_t boot, session; /* together a nonce that never repeats */
	uint64_t incarnation; /* identifies the sender's data directory */
};

/* Encode a hello and return its length. */
size_t frame_hello_encode(const struct frame_hello *hello, uint8_t bytes[FRAME_HELLO_BYTES_MAX]);

/* Decode a hello. Return 0 or -EBADMSG. For an unknown version, only out->version is set. */
int frame_hello_decode(struct frame_hello *out, struct span bytes)
	__attribute__((warn_unused_result));

/*
 * Derive the session key for one direction from the shared key and both encoded hellos. is_dialer
 * is true for the frames that the connecting side sends. This resets auth, including its sequence
 * number.
 */
void frame_auth_derive_key(struct frame_auth *auth, struct span shared_key,
			   struct span dialer_hello, struct span other_hello, bool is_dialer);

/* Free the key and reset auth to zero. */
void frame_auth_release(struct frame_auth *auth);

#endif
