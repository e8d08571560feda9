/*
 * The messages with which hbmon monitors replicate their shared table. Each message is the payload
 * of one authenticated frame, which also carries the name of the sending monitor.
 *
 * STATUS is the response to PROBE, and RECEIPT acknowledges RECORDS or a complete set of FRAGMENTs.
 * A response repeats the head of its request, and is not larger than the request. The formats are:
 *
 *	head		u8 type, u8 link, u64 session, u64 sent_ms, u64 batch
 *	PROBE		head, padding
 *	STATUS		head, u64 responder, u32 lag_ms, u8 count, u8 quorum, u64 digest, members
 *	RECORDS		head, records (see shared_table.h)
 *	FRAGMENT	head, u16 total, u8 index, part of one large record
 *	RECEIPT		head, u64 responder
 *	LEAVE		head
 *	member		u32 age_ms, u32 hash of the address, u8 size, name
 */
#ifndef CORE_SHARED_SHARED_MESSAGE_H
#define CORE_SHARED_SHARED_MESSAGE_H

#include "core/shared/shared_table.h"

enum {
	SHARED_MESSAGE_BYTES = 1000,
	SHARED_BODY_BYTES = 970, /* of RECORDS, and of each FRAGMENT but the last */
	SHARED_MEMBERS_BYTES = 950
};

enum shared_message_type {
	SHARED_MESSAGE_PROBE = 1,
	SHARED_MESSAGE_STATUS, /* the response to a probe */
	SHARED_MESSAGE_RECORDS,
	SHARED_MESSAGE_FRAGMENT,
	SHARED_MESSAGE_RECEIPT, /* the response to a complete batch */
	SHARED_MESSAGE_LEAVE /* the sender is shutting down */
};

/* The monitors that a monitor is configured with. Each field is 0 while it is unknown. */
struct shared_roster {
	uint8_t count, quorum;
	uint64_t digest; /* of their names */
};

struct shared_message {
	enum shared_message_type type;
	uint8_t link; /* index of the destination in the requester's list */
	uint64_t session; /* of the requester */
	uint64_t sent_ms; /* on the requester's monotonic clock */
	uint64_t batch; /* identifies the records within the session */
	uint64_t responder; /* the responder's session */
	uint32_t lag_ms; /* the requester has all that the responder had this long ago */
	struct shared_roster roster;
	uint16_t total; /* size of the fragmented record */
	uint8_t index; /* of the fragment */
	struct span body; /* members, records or a fragment */
};

/* A monitor that the responder regards as live. */
struct shared_member {
	uint32_t age_ms; /* the responder has all that the member had this long ago */
	uint32_t address_hash; /* of its address in the responder's list */
	struct span name;
};

/* Encode a message whose body is within the limits above, and return a view of it. */
struct span shared_message_write(const struct shared_message *m,
				 uint8_t room[static SHARED_MESSAGE_BYTES]);

/* Decode a message, and validate its records or members. Return false if it is malformed. */
bool shared_message_read(struct span bytes, struct shared_message *out);

/* Append a member to the body of a status, unless that would exceed SHARED_MEMBERS_BYTES. */
void shared_member_write(const struct shared_member *member, struct wire_writer *w);

/* Decode the next member. Return false at the end, or if it is malformed. */
bool shared_member_read(struct wire *w, struct shared_member *out);

#endif
