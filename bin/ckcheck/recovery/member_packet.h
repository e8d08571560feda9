/*
 * Encodes and decodes the body of ckcheck's own PAR2 packet (PAR2_MEMBERS), which lists the files
 * ("members") of a recovery set with their digests from the manifest. Other PAR2 programs ignore
 * this packet. This module performs no I/O.
 *
 * The body has this layout, with big-endian integers:
 *
 *	u64 block size, u16 recovery blocks, u8 redundancy in percent, u16 members
 *	u32 length, base directory at the time of writing
 *	for each member, in ascending order of names:
 *		u16 length of the prefix that the name shares with the previous one
 *		u16 length, rest of the name
 *		u64 file size
 *		u8 length, digest
 *	up to three bytes of padding
 */
#ifndef CKCHECK_RECOVERY_MEMBER_PACKET_H
#define CKCHECK_RECOVERY_MEMBER_PACKET_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/span.h"
#include "codec/wire.h"

enum {
	LIMIT_SET_MEMBERS = 1024,
	LIMIT_SET_NAME_BYTES = 4096, /* of a member's name, and of the base directory */
	LIMIT_MEMBER_PACKET_BYTES = 5 << 20
};

struct member_packet_head {
	uint64_t block_size;
	uint32_t recovery_count, redundancy;
	size_t member_count;
	struct span base; /* empty, or ends with a slash */
};

struct member_packet_entry {
	struct span name, digest;
	uint64_t size;
};

/*
 * Append the body for head->member_count entries, which must be sorted by name and within the
 * limits. Return 0, or -EMSGSIZE if `body` is full.
 */
[[nodiscard]] int member_packet_write(const struct member_packet_head *head,
				      const struct member_packet_entry *entries, struct buf *body);

struct member_packet_reader {
	struct member_packet_head head;
	uint32_t block_count; /* data blocks of the entries read so far */
	struct wire wire; /* private, like all fields below */
	size_t read_count, name_size;
	char name[LIMIT_SET_NAME_BYTES];
};

/* Start to read an untrusted body, which must stay valid. Return whether its head is valid. */
bool member_packet_open(struct member_packet_reader *p, struct span body);

/*
 * Read the next of p->head.member_count entries, which is valid until the next call. Its name
 * satisfies path_is_inside. Return false if the body is malformed; then discard all its entries.
 */
bool member_packet_next(struct member_packet_reader *p, struct member_packet_entry *entry_out);

/* Return whether `base` is empty, or is a path of acceptable length that ends with a slash. */
bool member_packet_is_base(struct span base);

#endif
