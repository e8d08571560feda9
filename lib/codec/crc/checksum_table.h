/*
 * The checksums that have a name. Used by codec/crc/checksum and its test.
 */
#ifndef CODEC_CRC_CHECKSUM_TABLE_H
#define CODEC_CRC_CHECKSUM_TABLE_H

#include "codec/crc/checksum.h"

/* A constant of more than 64 bits; a macro, because C has no literals for them. */
#define CHECKSUM_WIDE(high, low) ((crc_word)(high) << 64 | (low))

/* Ends with one of kind CHECKSUM_NONE. */
extern const struct checksum checksum_table[];

#endif
