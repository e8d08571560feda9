/*
 * What members of a group tell each other about all of them: a message, and as many updates as have
 * room behind it. It travels inside of a frame that names its sender (codec/protocol/heartbeat).
 *
 *	gossip_write(&message, &w);                       // a struct wire_writer
 *	while (gossip_write_update(&w, &update)) ...      // false: no room, and nothing written
 *
 *	r = gossip_read(&message, &updates, bytes);
 *	while (gossip_next(&updates, &update)) ...        // stops at what is malformed
 */
#ifndef CODEC_PROTOCOL_GOSSIP_H
#define CODEC_PROTOCOL_GOSSIP_H

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"
#include "codec/wire.h"

enum {
	GOSSIP_BYTES = 360, /* of a message: its frame stays below UDP_BYTES */
	GOSSIP_ADDRESS_BYTES = 18 /* of an address: see gossip_address */
};

enum gossip_type {
	GOSSIP_PING = 1,
	GOSSIP_ACK, /* with the number of the ping */
	GOSSIP_PING_REQUEST, /* to another member, which is to ping `about` */
	GOSSIP_NACK, /* from that one: no answer yet */
	GOSSIP_NEWS, /* updates alone */
	GOSSIP_JOIN, /* asks for all members */
	GOSSIP_LIST /* the answer, in several messages */
};

enum gossip_state {
	GOSSIP_ALIVE,
	GOSSIP_SUSPECT,
	GOSSIP_DEAD,
	GOSSIP_LEFT
};

struct gossip_message {
	enum gossip_type type;
	uint64_t number;
	struct span about; /* the name of the member that is asked, or asked for */
};

/* IP address and port, 6 or 18 bytes; size 0: the one that the message came from. */
struct gossip_address {
	uint8_t size;
	uint8_t bytes[GOSSIP_ADDRESS_BYTES];
};

struct gossip_update {
	enum gossip_state state;
	uint64_t incarnation; /* higher ones count more; only the member itself takes a new one */
	uint32_t accuser; /* of GOSSIP_SUSPECT: a hash of the name of who suspects it */
	struct gossip_address address;
	struct span name;
};

void gossip_write(const struct gossip_message *m, struct wire_writer *w);
bool gossip_write_update(struct wire_writer *w, const struct gossip_update *u);

/* 0 or -EBADMSG. Names are views of the bytes. */
int gossip_read(struct gossip_message *out, struct wire *updates, struct span bytes)
	__attribute__((warn_unused_result));
bool gossip_next(struct wire *updates, struct gossip_update *out);

#endif
