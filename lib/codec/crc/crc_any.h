/*
 * The register of a CRC of any width up to 128 bits and any polynomial. What is done before the
 * first byte and behind the last one is left to codec/crc/checksum.
 *
 * A register is kept so that its lowest byte meets the next byte of the text: a reflected one as it
 * is, another one at the upper end of a word whose bytes are then turned round.
 */
#ifndef CODEC_CRC_CRC_ANY_H
#define CODEC_CRC_CRC_ANY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"

/* A typedef, because ISO C has no name for this type, and __extension__ allows it here alone. */
__extension__ typedef unsigned __int128 crc_word;

enum {
	CRC_WORD_BITS = 128
};

/* Zeroed at first; all of it is private. Once it is prepared, several threads may use it. */
struct crc_any {
	crc_word polynomial;
	unsigned width;
	bool is_reflected;
	crc_word remainders[256]; /* of a byte */
	uint64_t slices[8][256]; /* up to 64 bits: of a byte with 0 to 7 zeros behind it */
};

/* Takes no time where it is prepared for the same already. The polynomial lacks its highest bit. */
void crc_any_prepare(struct crc_any *c, unsigned width, crc_word polynomial, bool is_reflected);

/* A number of `width` bits whose highest one is the highest power, as a register; and back. */
crc_word crc_any_register(const struct crc_any *c, crc_word number);
crc_word crc_any_number(const struct crc_any *c, crc_word reg);

/* The register behind these bytes. */
crc_word crc_any_add(const struct crc_any *c, crc_word reg, struct span bytes);

/*
 * The register behind two texts, where the second one was begun with 0. The factor is that of its
 * number of bytes; to compute it takes longer than to join.
 */
crc_word crc_any_factor(const struct crc_any *c, uint64_t size);
crc_word crc_any_join(const struct crc_any *c, crc_word first, crc_word second, crc_word factor);

/* The lowest `width` bits in the other order. */
crc_word crc_any_reflect(crc_word value, unsigned width);

#endif
