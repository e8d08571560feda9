/*
 * Gives access to the CRC and deflate functions of Intel's ISA-L, as in isal()->crc32_ieee(...).
 */
#ifndef CODEC_ACCEL_ISAL_LIBRARY_H
#define CODEC_ACCEL_ISAL_LIBRARY_H

#include <isa-l/crc.h>
#include <isa-l/crc64.h>
#include <isa-l/igzip_lib.h>

#include "os/required_library.h"

#define ISAL_FUNCTIONS(X) \
	X(crc16_t10dif) \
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
REQUIRED_LIBRARY_DECLARE(isal, ISAL_FUNCTIONS);

#endif
