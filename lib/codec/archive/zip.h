/*
 * zip archives: a directory at the end, with the CRC-32 of each entry. Private to
 * codec/archive/container, but for the fuzzer.
 */
#ifndef CODEC_ARCHIVE_ZIP_H
#define CODEC_ARCHIVE_ZIP_H

#include <stdbool.h>

#include "codec/archive/inflate.h"

bool zip_has_magic(struct span first);

/* As container_test. A source whose size is not known is -ENOTSUP. */
int zip_test(struct byte_reader *reader, struct inflater *inflater, uint64_t *trailing_out,
	     struct err *err) __attribute__((warn_unused_result));

#endif
