/*
 * PNG images: chunks with a CRC-32 each, and the image in a zlib stream. Private to
 * codec/archive/container, but for the fuzzer.
 */
#ifndef CODEC_ARCHIVE_PNG_H
#define CODEC_ARCHIVE_PNG_H

#include <stdbool.h>

#include "codec/archive/inflate.h"

bool png_has_magic(struct span first);

/* 0 and the reader is behind the last chunk; -EBADMSG, or the error of the reader. */
int png_test(struct byte_reader *reader, struct inflater *inflater, struct err *err)
	__attribute__((warn_unused_result));

#endif
