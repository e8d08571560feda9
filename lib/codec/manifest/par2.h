/*
 * PAR2 2.0: packets, and the set of files that they describe. A set is read from packets in any
 * order, doubled ones included; or it is filled with files, sealed, and written.
 *
 *	par2_header_read(bytes, &h)  ->  the packet's hash is checked by the caller  ->
 *	par2_add(set, h.type, body, &err)  ->  par2_finish(set, &err)
 *
 * Files are cut into slices, users call them blocks. The last slice of a file is padded with zeros.
 * Reads and writes nothing itself.
 */
#ifndef CODEC_MANIFEST_PAR2_H
#define CODEC_MANIFEST_PAR2_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "codec/hash/md5.h"

enum {
	LIMIT_PAR2_FILES = 65536, /* files of a PAR2 set */
	LIMIT_PAR2_SLICE_BYTES = 1 << 30, /* a block of a PAR2 set */
	LIMIT_PAR2_PACKET_BYTES = 2 << 20, /* a PAR2 packet that describes files */
	LIMIT_PAR2_INDEX_BYTES = 128 << 20 /* all of them */
};

enum {
	PAR2_HEADER_BYTES = 64,
	PAR2_HASHED_FROM = 32, /* the hash of a packet covers it from here on */
	PAR2_RECOVERY_HEAD_BYTES = PAR2_HEADER_BYTES + 4,
	PAR2_SLICES_MAX = 32768,
	PAR2_FIRST_BYTES = 16384 /* they have a hash of their own, by which files are named */
};

enum par2_type {
	PAR2_MAIN,
	PAR2_FILE,
	PAR2_CHECKSUMS,
	PAR2_RECOVERY,
	PAR2_CREATOR,
	PAR2_OTHER
};

struct par2_header {
	enum par2_type type;
	uint64_t size; /* of the packet, this header included */
	struct md5 hash, set;
};

struct par2_slice {
	struct md5 md5;
	uint32_t crc;
};

struct par2_file {
	struct md5 id, md5, md5_first;
	uint64_t size;
	char *name; /* owned; relative, below the folder of the set, with slashes */
	struct par2_slice *slices; /* owned */
	size_t slice_count;
	size_t slice_first; /* its number in the set */
};

struct par2_set {
	struct md5 id;
	uint64_t slice_size;
	struct par2_file *files; /* in the order of the set */
	size_t file_count, slice_count;
	struct par2_packets *packets; /* private: what was read so far */
};

/* False where these bytes do not begin a packet. */
bool par2_header_read(const char bytes[static PAR2_HEADER_BYTES], struct par2_header *header);

/* Where the next packet may begin in the bytes, or their length. */
size_t par2_find(struct span bytes);

/* The exponent of a recovery packet, whose body starts with these bytes. */
uint32_t par2_exponent(const char bytes[static 4]);

struct par2_set *par2_new(void);
void par2_free(struct par2_set *set); /* NULL is fine */

/* One packet that is whole; those of other kinds and doubled ones change nothing. */
int par2_add(struct par2_set *set, enum par2_type type, struct span body, struct err *err)
	__attribute__((warn_unused_result));

/* All packets are there: fills the files. An error says what is missing or not allowed. */
int par2_finish(struct par2_set *set, struct err *err) __attribute__((warn_unused_result));

/* How many slices a file of this size has. */
uint64_t par2_slices_of(uint64_t size, uint64_t slice_size);

/* Room for one more file, zeroed; valid until the next call. For a set that is to be written. */
struct par2_file *par2_add_file(struct par2_set *set);

/*
 * The files have names, sizes and the hash of their first bytes: gives ids to them and to the set,
 * and puts them in their order.
 */
void par2_seal(struct par2_set *set);

/* Appends all packets but those of recovery slices. */
void par2_write(const struct par2_set *set, const char *creator, struct buf *to);

/*
 * What stands before the data of a recovery slice. The hash is that of the bytes from
 * PAR2_HASHED_FROM on and of the data: put it in with par2_put_hash.
 */
void par2_recovery_head(const struct par2_set *set, uint32_t exponent,
			char head[static PAR2_RECOVERY_HEAD_BYTES]);
void par2_put_hash(char *packet, const struct md5 *hash);

#endif
