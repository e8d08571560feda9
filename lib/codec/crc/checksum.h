/*
 * Checksums of devices and protocols: CRCs of any width up to 128 bits, by their names in the usual
 * catalogue or by their parameters, and simple sums. For the CRCs of files codec/crc/crc is faster.
 *
 *	r = checksum_parse(SPAN_LITERAL("crc:CRC-16/MODBUS"), &c, &why);
 *	checksum_begin(&run, &c);
 *	checksum_add(&run, piece);
 *	checksum_end(&run, bytes);                     // checksum_size(&c) of them
 */
#ifndef CODEC_CRC_CHECKSUM_H
#define CODEC_CRC_CHECKSUM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "codec/crc/crc_any.h"

enum {
	CHECKSUM_NAME_BYTES = 160, /* the text of parameters, with its NUL */
	CHECKSUM_BYTES = 16 /* the longest result */
};

enum checksum_kind {
	CHECKSUM_NONE, /* a zeroed struct: there is none */
	CHECKSUM_CRC,
	CHECKSUM_CKSUM, /* a CRC of the bytes and their number: POSIX, cksum */
	CHECKSUM_PARITY_EVEN, /* the bit that makes the number of ones even */
	CHECKSUM_PARITY_ODD,
	CHECKSUM_XOR, /* of all bytes: the block check character */
	CHECKSUM_LRC, /* what makes the sum of all bytes zero: ISO 1155, Modbus ASCII */
	CHECKSUM_INTERNET, /* RFC 1071 */
	CHECKSUM_FLETCHER, /* of bytes, or of little-endian words of half its width */
	CHECKSUM_ADLER /* RFC 1950 */
};

struct checksum {
	char name[CHECKSUM_NAME_BYTES]; /* as tagged manifests have it */
	enum checksum_kind kind;
	unsigned width; /* bits */
	crc_word polynomial, initial, final_xor; /* of a CRC, as all that follows */
	bool is_input_reflected, is_output_reflected;
};

/*
 * A name of the catalogue, with or without "crc:" and "CRC-" before it and in any case; or
 * parameters: "crc:width=16,poly=0x8005,init=0xffff,refin,refout,xorout=0x0". False, with a few
 * words in why, where it is neither.
 */
bool checksum_parse(struct span text, struct checksum *out, const char **why);

/* Bytes of the result, most significant first. */
size_t checksum_size(const struct checksum *c);

/* One computation after the other; zeroed before the first. */
struct checksum_run {
	const struct checksum *checksum; /* private, as all that follows */
	crc_word reg, factor; /* the latter of a part of part_size */
	uint64_t part_size;
	uint64_t low, high, position, word;
	struct crc_any crc;
};

/* c must live until the end. */
void checksum_begin(struct checksum_run *run, const struct checksum *c);
void checksum_add(struct checksum_run *run, struct span bytes);
void checksum_end(struct checksum_run *run, uint8_t result[static CHECKSUM_BYTES]);

/*
 * A CRC need not have its bytes one behind the other: any thread may sum a part, also while another
 * one adds those before it. checksum_add_part, in the order of the parts, is then as checksum_add.
 */
bool checksum_has_parts(const struct checksum_run *run);
crc_word checksum_of_part(const struct checksum_run *run, struct span bytes);
void checksum_add_part(struct checksum_run *run, crc_word part, uint64_t size);

#endif
