/*
 * Gives access to Intel's ISA-L, a library of fast CRC and compression routines, which is loaded on
 * first use. The library is optional: without it, codec/crc/crc, codec/crc/crc_any,
 * codec/archive/gz and codec/archive/inflate use slower implementations.
 */
#ifndef CODEC_ACCEL_ISAL_H
#define CODEC_ACCEL_ISAL_H

#include <isa-l/crc.h>
#include <isa-l/crc64.h>
#include <isa-l/igzip_lib.h>

#include "os/dynlib.h"

/* This X-macro generates both the struct members and the list of symbol names. */
#define ISAL_FUNCTIONS(X) \
	X(crc32_gzip_refl) \
	X(crc32_ieee) \
	X(crc32_iscsi) \
	X(crc64_ecma_norm) \
	X(crc64_ecma_refl) \
	X(crc64_iso_norm) \
	X(crc64_iso_refl) \
	X(crc64_jones_norm) \
	X(crc64_jones_refl) \
	X(isal_deflate) \
	X(isal_deflate_init) \
	X(isal_inflate) \
	X(isal_inflate_init)

struct isal {
	ISAL_FUNCTIONS(DYNLIB_MEMBER)
};

/* Return the function table, or NULL if ISA-L is not installed. Thread-safe. */
const struct isal *isal_load(void);

#endif
