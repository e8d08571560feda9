/*
 * Frames between members: a length, a type, the payload, and a check over all of it and over how
 * many frames came before. With a key the check is half an HMAC-SHA256, and nothing can be forged,
 * left out, repeated or put in another order; without one it is a CRC-32C against accidents.
 *
 *	frame_write(&to, &out, type, parts, count);
 *	while ((result = frame_read(&from, bytes, &frame)) == FRAME_COMPLETE) {
 *		use(frame.type, frame.payload);
 *		bytes = span_from(bytes, frame.size);
 *	}
 *
 * A session starts with a hello of both sides, not sealed by a key: who one is, whom one wants, and
 * bytes that never come again. The keys of the session are made of both hellos.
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
	FRAME_READY = 2, /* proves the key; nothing else comes before it */
	FRAME_PING = 3, /* with a time that FRAME_PONG says back, or with nothing */
	FRAME_LOST = 4, /* the other side is not the member that was known: net/peer/peer */
	FRAME_RECORDED = 5, /* this side has stored the incarnation of the other */
	FRAME_BEGIN = 6, /* and takes part: what its users say may follow */
	FRAME_PONG = 7,
	FRAME_MOVING = 8, /* part of a large frame has come */
	FRAME_OWN = 16, /* types from here on belong to the users of sessions */
	FRAME_VERSION = 3,
	FRAME_PROTOCOL_BYTES = 16,
	FRAME_HELLO_BYTES_MAX = 128,
};

/* One direction of a session. Zeroed: no key, first frame. */
struct frame_auth {
	struct hmac *hmac; /* NULL: no key */
	uint64_t number; /* of the next frame */
};

struct frame {
	uint8_t type;
	struct span payload; /* a view of the bytes */
	size_t size; /* of the frame in the stream */
};

enum frame_result {
	FRAME_MORE, /* the frame is not whole yet */
	FRAME_COMPLETE,
	FRAME_BAD, /* nothing behind it can be trusted */
};

/* Appends a frame; the buffer tells where it has no room. */
void frame_write(struct frame_auth *auth, struct buf *out, uint8_t type, const struct span *parts,
		 size_t count);

enum frame_result frame_read(struct frame_auth *auth, struct span bytes, struct frame *out);

struct frame_hello {
	uint16_t version;
	uint64_t cluster, from, to;
	bool has_key;
	char protocol[FRAME_PROTOCOL_BYTES + 1];
	uint64_t boot, session; /* together never the same again */
	uint64_t incarnation; /* of the data folder */
};

/* Returns how many bytes. */
size_t frame_hello_encode(const struct frame_hello *hello, uint8_t bytes[FRAME_HELLO_BYTES_MAX]);

/* -EBADMSG where it is none. */
int frame_hello_decode(struct frame_hello *out, struct span bytes)
	__attribute__((warn_unused_result));

/*
 * The key of one direction: of what the dialing side sends where is_dialer. Hellos are given as
 * their bytes. Frees what the seal had.
 */
void frame_auth_derive_key(struct frame_auth *auth, struct span shared_key,
			   struct span dialer_hello, struct span other_hello, bool is_dialer);
void frame_auth_release(struct frame_auth *auth);

#endif
