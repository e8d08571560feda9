/*
 * Unpacks what deflate has packed, and keeps nothing of it: the question is whether it is whole. By
 * ISA-L, which takes a third of the time, or by zlib where ISA-L is not installed or the input is
 * small.
 */
#ifndef CODEC_ARCHIVE_INFLATE_H
#define CODEC_ARCHIVE_INFLATE_H

#include <stdint.h>

#include "base/err.h"
#include "base/span.h"
#include "codec/byte_reader.h"

enum inflate_form {
	INFLATE_ZLIB, /* with its Adler-32 */
	INFLATE_BARE /* as in gzip and zip: the CRC-32 stands elsewhere, see inflater_crc */
};

enum inflate_result {
	INFLATE_MORE, /* it goes on */
	INFLATE_END, /* it is whole, and its own checksum fits */
	INFLATE_DAMAGED
};

struct inflater;

struct inflater *inflater_new(void);
void inflater_free(struct inflater *i); /* NULL is fine */

/* Begins a stream that is about this long. */
void inflater_begin(struct inflater *i, enum inflate_form form, uint64_t packed_size);

/* Takes the bytes of the stream off the front of *input; of INFLATE_MORE all of them. */
enum inflate_result inflater_add(struct inflater *i, struct span *input);

/* Of what was unpacked so far: its size, and the CRC-32 (of INFLATE_BARE alone). */
uint64_t inflater_size(const struct inflater *i);
uint32_t inflater_crc(const struct inflater *i);

/* What is wrong after INFLATE_DAMAGED, in words. */
const char *inflater_error(const struct inflater *i);

/*
 * A whole stream from where the reader is, no longer than `packed_size` (UINT64_MAX: not known).
 * 0 and the reader is behind it; -EBADMSG where it is damaged; or the error of the reader.
 */
int inflater_read(struct inflater *i, enum inflate_form form, struct byte_reader *from,
		  uint64_t packed_size, struct err *err) __attribute__((warn_unused_result));

#endif
