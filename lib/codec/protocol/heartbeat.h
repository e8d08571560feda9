/*
 * Heartbeats on the wire, version 1. One frame is one datagram, and is the same on a stream, since
 * its head says how long it is. All numbers are big-endian:
 *
 *	0 "HB", 2 version, 3 type, 4 flags, 6 key number, 8 XXH3 of the name,
 *	16 incarnation, 24 sequence number or nonce, 32 time of sending in us, 40 interval in us,
 *	44 zero, 46 size of what follows, 48 fields: type, size, bytes; then 16 bytes of
 *	HMAC-SHA256 over all before, or zeros where there is no key.
 *
 * Each sender has a key of its own, made of the monitor's key and its name: whoever steals it can
 * speak for that sender alone. The same holds for monitors that ask each other. The number of a key
 * is made of the key: a monitor that accepts an old one and its successor knows which it is.
 *
 *	r = heartbeat_sign(&beat, hmac, frame);             // the size
 *	r = heartbeat_read(&beat, span_of(frame, size));    // names the sender, proves nothing
 *	if (heartbeat_verify(hmac, span_of(frame, size)))
 */
#ifndef CODEC_PROTOCOL_HEARTBEAT_H
#define CODEC_PROTOCOL_HEARTBEAT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/span.h"
#include "codec/digest/hmac.h"

enum {
	HEARTBEAT_HEAD_BYTES = 48,
	HEARTBEAT_MAC_BYTES = 16,
	HEARTBEAT_NAME_BYTES = 64, /* the longest name */
	HEARTBEAT_OUTPUT_BYTES = 1000, /* of a job */
	HEARTBEAT_BYTES_MAX = 1280 /* of a frame; there is room for fields of later versions */
};

enum heartbeat_type {
	HEARTBEAT_BEAT = 1,
	HEARTBEAT_PING, /* from the monitor, with a nonce; only the process itself can answer */
	HEARTBEAT_PONG, /* the answer, with the same nonce */
	HEARTBEAT_LINK, /* first on a stream; `number` is one of heartbeat_link */
	HEARTBEAT_LEAVE, /* ends as planned */
	HEARTBEAT_EXIT, /* its command has ended, with `status` */
	HEARTBEAT_JOB_BEGIN, /* of the run `incarnation`; `sent_us` is how long ago that was */
	HEARTBEAT_JOB_END, /* the same, with `status` */
	HEARTBEAT_JOB_TAKEN, /* the monitor has heard one of these; `number` is its type */
	HEARTBEAT_HUNG, /* its command says nothing more; a later beat takes that back */
	/* Between monitors, whose name it is. `number` is a nonce. */
	HEARTBEAT_QUESTION, /* about the senders in `views` */
	HEARTBEAT_VIEWS, /* the answer */
	HEARTBEAT_RELAY, /* a pong in `output` that came here, but answers another monitor */
	HEARTBEAT_GOSSIP /* between group members; `output` holds a gossip message */
};

enum heartbeat_flag {
	HEARTBEAT_TELL_ALL = 1, /* answer to all monitors: the direct way may be broken */
	HEARTBEAT_NO_LINK = 2, /* the monitor has no connection of the sender */
	HEARTBEAT_IS_HUNG = 4, /* pong: the command is hung */
	HEARTBEAT_START_FAILED = 8 /* pong: the command failed with `status` before it was ready */
};

enum heartbeat_link {
	HEARTBEAT_OF_PROCESS = 1, /* the end of the stream is that of the sender */
	HEARTBEAT_OF_JOB /* for reports */
};

struct heartbeat {
	enum heartbeat_type type;
	uint16_t flags; /* of a ping or a pong: a sum of heartbeat_flag */
	uint16_t key_number; /* heartbeat_read: see heartbeat_key_number */
	uint64_t incarnation; /* another one for each start of the sender */
	uint64_t number; /* of a beat, from 1; of a ping and a pong the nonce */
	uint64_t sent_us; /* on the sender's clock, which never goes back */
	uint64_t token; /* HEARTBEAT_PONG: fencing token of the sender's lock, or 0 */
	uint32_t interval_us; /* until its next beat */
	uint8_t status; /* HEARTBEAT_EXIT, HEARTBEAT_JOB_END, HEARTBEAT_START_FAILED */
	uint32_t every_s, grace_s, ran_s; /* HEARTBEAT_JOB_*: see core/detect/job.h */
	struct span output; /* HEARTBEAT_JOB_END: the last that it wrote; a view of the frame */
	struct span views; /* see heartbeat_view_next; a view of the frame */
	struct span name; /* heartbeat_read: a view of the frame */
};

/* Whether it has 1 to 64 bytes, all of them printable ASCII but for blanks. */
bool heartbeat_name_is_valid(struct span name);

/* The key of a sender, or of a monitor among others. hmac has the monitor's key. */
void heartbeat_key(struct hmac *hmac, struct span name, uint8_t key[static HMAC_BYTES]);
void heartbeat_observer_key(struct hmac *hmac, struct span name, uint8_t key[static HMAC_BYTES]);

/* That in frames signed with this key: 1 to 65535, or 0 where hmac is NULL. */
uint16_t heartbeat_key_number(struct hmac *hmac);

/* The same in a file, for the sender: its name, a tab, 64 hexadecimal digits. */
enum {
	HEARTBEAT_KEY_TEXT_BYTES = HEARTBEAT_NAME_BYTES + 1 + 2 * HMAC_BYTES
};

/* Returns the size of the text, without a newline. */
size_t heartbeat_key_write(struct span name, const uint8_t key[static HMAC_BYTES],
			   char text[static HEARTBEAT_KEY_TEXT_BYTES]);

/* The name is a view of the text, which has no newline. False where it is no such text. */
bool heartbeat_key_read(struct span text, struct span *name, uint8_t key[static HMAC_BYTES]);

/* Writes a frame and returns its size. hmac has the sender's key, or is NULL. */
size_t heartbeat_sign(const struct heartbeat *h, struct hmac *hmac,
		      uint8_t frame[static HEARTBEAT_BYTES_MAX]);

/* 0, or -EBADMSG for what is no whole frame of this version. */
int heartbeat_read(struct heartbeat *out, struct span frame) __attribute__((warn_unused_result));

/* How long the frame is that starts with these HEARTBEAT_HEAD_BYTES; 0: it is none. */
size_t heartbeat_size(struct span head);

/* Whether a frame that was read is of who has the key; hmac as in heartbeat_sign. */
bool heartbeat_verify(struct hmac *hmac, struct span frame);

/*
 * What a monitor knows of one sender. In a question only name and incarnation count, so an answer
 * is as long as its question.
 */
struct heartbeat_view {
	uint8_t view; /* enum locate_view */
	uint32_t silent_ms; /* since anything was heard of it */
	uint64_t incarnation;
	struct span name;
};

enum {
	HEARTBEAT_VIEWS_BYTES = 360 /* of a frame: it stays below UDP_BYTES */
};

/* False where it has no room. */
bool heartbeat_view_add(struct buf *views, const struct heartbeat_view *v);

/* The next one; false after the last, and where the rest is malformed. */
bool heartbeat_view_next(struct span *views, struct heartbeat_view *out);

/*
 * Which numbers were seen, so that a copy of a datagram counts once (as RFC 6479 has it): the
 * highest and the 63 before it. What is older counts as seen.
 */
struct heartbeat_window {
	uint64_t highest; /* 0: none yet */
	uint64_t seen; /* bit i: highest - i */
};

/* False where the number was seen before. */
bool heartbeat_window_add(struct heartbeat_window *w, uint64_t number);

#endif
