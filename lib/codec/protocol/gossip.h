/*
 * The wire format of the SWIM-style group membership protocol. A message is followed by as many
 * piggybacked membership updates as fit. It is carried in a heartbeat frame, which identifies the
 * sender (see codec/protocol/heartbeat.h).
 *
 *	gossip_write(&message, &w);                       // w is a struct wire_writer
 *	while (gossip_write_update(&w, &update)) ...
 *
 *	r = gossip_read(&message, &updates, bytes);
 *	while (gossip_next(&updates, &update)) ...
 */
#ifndef CODEC_PROTOCOL_GOSSIP_H
#define CODEC_PROTOCOL_GOSSIP_H

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"
#include "codec/wire.h"

enum {
	GOSSIP_BYTES = 360, /* maximum message size, which keeps its frame below UDP_BYTES */
	GOSSIP_ADDRESS_BYTES = 18 /* maximum size of a struct gossip_address's bytes */
};

enum gossip_type {
	GOSSIP_PING = 1,
	GOSSIP_ACK, /* echoes the number of the ping */
	GOSSIP_PING_REQUEST, /* asks the recipient to ping `about` (an indirect probe) */
	GOSSIP_NACK, /* the indirect probe has had no response yet */
	GOSSIP_NEWS, /* carries only updates */
	GOSSIP_JOIN, /* requests the member list */
	GOSSIP_LIST /* the response to a join, in several messages */
};

enum gossip_state {
	GOSSIP_ALIVE,
	GOSSIP_SUSPECT,
	GOSSIP_DEAD,
	GOSSIP_LEFT
};

struct gossip_message {
	enum gossip_type type;
	uint64_t number; /* identifies a probe, so that responses can be matched to it */
	struct span about; /* the name of the member being probed, or empty */
};

/* An IP address and port in 6 or 18 bytes. Size 0 stands for the message's source address. */
struct gossip_address {
	uint8_t size;
	uint8_t bytes[GOSSIP_ADDRESS_BYTES];
};

struct gossip_update {
	enum gossip_state state;
	uint64_t incarnation; /* higher values take precedence; only the member itself raises it */
	uint32_t accuser; /* GOSSIP_SUSPECT: hash of the suspecting member's name */
	struct gossip_address address;
	struct span name;
};

/* Encode a message. w must be empty and have space for GOSSIP_BYTES. */
void gossip_write(const struct gossip_message *m, struct wire_writer *w);

/* Append an update. If it would exceed GOSSIP_BYTES, write nothing and return false. */
bool gossip_write_update(struct wire_writer *w, const struct gossip_update *u);

/*
 * Decode a message, and set *updates to a reader for gossip_next. Return 0 or -EBADMSG. All decoded
 * names are views of bytes.
 */
int gossip_read(struct gossip_message *out, struct wire *updates, struct span bytes)
	__attribute__((warn_unused_result));

/*
 * Decode the next update. Return false at the end or at a malformed update. An update is malformed
 * if, for example, its name fails heartbeat_name_is_valid or its incarnation exceeds 2^62.
 */
bool gossip_next(struct wire *updates, struct gossip_update *out);

#endif
