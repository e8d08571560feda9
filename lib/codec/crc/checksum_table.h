/*
 * The catalog of named checksums. Only codec/crc/checksum and its test use it.
 */
#ifndef CODEC_CRC_CHECKSUM_TABLE_H
#define CODEC_CRC_CHECKSUM_TABLE_H

#include "codec/crc/checksum.h"

/* Build a constant wider than 64 bits, for which C has no literal. */
#define CHECKSUM_WIDE(high, low) ((crc_word)(high) << 64 | (low))

/* The last element has the kind CHECKSUM_NONE. */
extern const struct checksum checksum_table[];

#endif
