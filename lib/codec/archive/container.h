/*
 * Files that carry checksums of what is in them: gzip, zlib, zip (with zip64) and PNG. A test reads
 * one from end to end, unpacks it, and compares all of these checksums. What is unpacked is not
 * kept, and an archive inside of another is not opened: memory does not grow with the input, and
 * deflate gives at most 1032 bytes for each that it reads.
 */
#ifndef CODEC_ARCHIVE_CONTAINER_H
#define CODEC_ARCHIVE_CONTAINER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/span.h"
#include "codec/archive/inflate.h"
#include "codec/byte_reader.h"

enum {
	/* Of a reader for container_test: an entry in the directory of a zip file has less. */
	CONTAINER_ROOM_BYTES = 256 << 10
};

enum container_kind {
	CONTAINER_OTHER, /* none of these */
	CONTAINER_GZIP,
	CONTAINER_ZLIB,
	CONTAINER_ZIP,
	CONTAINER_PNG
};

/*
 * What a file is by its first four bytes, or else by the end of its name: damage may have hit
 * either. A zlib stream begins with two bytes that also begin some texts, so without the name it is
 * one only where `guesses` is set.
 */
enum container_kind container_kind(struct span name, struct span first, bool guesses);

/*
 * 0 where all is well; *trailing_out is then the number of bytes behind the end, which no checksum
 * covers (zeros behind gzip are padding and do not count). -EBADMSG where it is damaged, -ENOTSUP
 * where a part of it is of a kind that cannot be tested; or the error of the reader, which is at
 * the start.
 */
int container_test(enum container_kind kind, struct byte_reader *reader, struct inflater *inflater,
		   uint64_t *trailing_out, struct err *err) __attribute__((warn_unused_result));

#endif
