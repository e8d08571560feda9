/*
 * Encodes and decodes the packets of PAR2 2.0 files, which ckcheck uses to repair damaged files.
 * The packets describe a "recovery set": a group of files that are protected by the same recovery
 * data. This module performs no I/O.
 *
 * Each file is divided into slices of equal size, which messages and manuals call blocks. The last
 * slice of a file is padded with zeros.
 *
 * To read a set, process its packets in any order; duplicates are allowed. For each packet, call
 * par2_header_read, verify the packet's hash, and call par2_add. Then call par2_finish. The caller
 * must also skip the packets of other sets, and set set->id if it is needed.
 *
 * To write a set, call par2_add_file for each file, and then par2_split and par2_seal. Fill in the
 * MD5 of each file and the checksums of its slices, and then call par2_write.
 */
#ifndef CODEC_MANIFEST_PAR2_H
#define CODEC_MANIFEST_PAR2_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "codec/hash/md5.h"

enum {
	LIMIT_PAR2_FILES = 65536, /* number of files in a set */
	LIMIT_PAR2_SLICE_BYTES = 1 << 30, /* size of one slice */
	LIMIT_PAR2_PACKET_BYTES = 2 << 20, /* size of one metadata packet */
	LIMIT_PAR2_INDEX_BYTES = 128 << 20 /* total size of the metadata packets */
};

enum {
	PAR2_HEADER_BYTES = 64,
	PAR2_HASHED_FROM = 32, /* offset at which the hashed part of a packet starts */
	PAR2_RECOVERY_HEAD_BYTES = PAR2_HEADER_BYTES + 4,
	PAR2_SLICES_MAX = 32768,
	PAR2_FIRST_BYTES = 16384 /* length of the file prefix whose hash is part of the file ID */
};

enum par2_type {
	PAR2_MAIN,
	PAR2_FILE,
	PAR2_CHECKSUMS,
	PAR2_RECOVERY,
	PAR2_CREATOR,
	PAR2_MEMBERS, /* specific to holdfast: bin/ckcheck/recovery/member_packet.h */
	PAR2_OTHER
};

struct par2_header {
	enum par2_type type;
	uint64_t size; /* packet size in bytes, including the header */
	struct md5 hash, set; /* MD5 of the packet from PAR2_HASHED_FROM on; ID of its set */
};

struct par2_slice {
	struct md5 md5;
	uint32_t crc; /* CRC-32; both checksums include the padding */
};

struct par2_file {
	struct md5 id, md5, md5_first; /* md5_first covers the first PAR2_FIRST_BYTES */
	uint64_t size;
	char *name; /* owned; a slash-separated path relative to the set's directory */
	struct par2_slice *slices; /* owned */
	size_t slice_count;
	size_t slice_first; /* index of the file's first slice in the set */
};

struct par2_set {
	struct md5 id;
	uint64_t slice_size; /* in bytes; a multiple of 4 */
	struct par2_file *files; /* in the order of the main packet */
	size_t file_count, slice_count;
	struct par2_packets *packets; /* private: the packets read so far */
};

/* Decode a packet header. Return false if the bytes are not a valid header. */
bool par2_header_read(const char bytes[static PAR2_HEADER_BYTES], struct par2_header *header);

/* Return the offset of the first packet magic number in bytes, or bytes.len if there is none. */
size_t par2_find(struct span bytes);

/* Return the exponent stored in the first four bytes of a recovery packet's body. */
uint32_t par2_exponent(const char bytes[static 4]);

/* Create an empty set, to be freed with par2_free. */
struct par2_set *par2_new(void);
void par2_free(struct par2_set *set); /* set may be NULL */

/*
 * Add the body of a verified packet. Only main, file description and checksum packets are used, and
 * duplicates are ignored. Return 0, or -EBADMSG with a reason in err.
 */
[[nodiscard]] int par2_add(struct par2_set *set, enum par2_type type, struct span body,
			   struct err *err);

/*
 * Fill in set->files after all packets have been added. Return 0, or -EBADMSG if a packet is
 * missing or a file name is unsafe.
 */
[[nodiscard]] int par2_finish(struct par2_set *set, struct err *err);

/* Return the number of slices in a file of `size` bytes. */
uint64_t par2_slices_of(uint64_t size, uint64_t slice_size);

/*
 * Append a zeroed file to a set that will be written. The pointer is valid until the next call. The
 * set frees the name and slices, which must come from base/mem.
 */
struct par2_file *par2_add_file(struct par2_set *set);

/* Set the slice size of a set that will be written, and allocate the slices of its files. */
void par2_split(struct par2_set *set, uint64_t slice_size);

/*
 * Compute the IDs of the files and the set, sort the files and number their slices. Call this only
 * once. The caller must have called par2_split, and set each file's name, size and md5_first.
 */
void par2_seal(struct par2_set *set);

/* Append one packet to `to`, and reset `body` for reuse. The set must be sealed. */
void par2_write_packet(const struct par2_set *set, enum par2_type type, struct buf *body,
		       struct buf *to);

/* Append all packets except the recovery slices. Use buf_error to detect overflow. */
void par2_write(const struct par2_set *set, const char *creator, struct buf *to);

/*
 * Write the header and exponent that precede the data of a recovery slice. The caller then hashes
 * head from PAR2_HASHED_FROM on, followed by the data, and calls par2_put_hash.
 */
void par2_recovery_head(const struct par2_set *set, uint32_t exponent,
			char head[static PAR2_RECOVERY_HEAD_BYTES]);

/* Store a packet's hash in its header. */
void par2_put_hash(char *packet, const struct md5 *hash);

#endif
