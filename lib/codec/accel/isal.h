/*
 * The functions of ISA-L that are used. It is fast, and nothing depends on it: where it is missing,
 * codec/crc/crc, codec/crc/crc_any, codec/archive/gz and codec/archive/inflate do the same more
 * slowly.
 */
#ifndef CODEC_ACCEL_ISAL_H
#define CODEC_ACCEL_ISAL_H

#include <isa-l/crc.h>
#include <isa-l/crc64.h>
#include <isa-l/igzip_lib.h>

#include "os/dynlib.h"

/* An X-macro, so that none can be forgotten. */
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

/* On any thread; NULL where it is not installed. */
const struct isal *isal_load(void);

#endif
