/*
 * A long input, a part of it at a time: from a file, a pipe or memory, whatever `load` gives.
 *
 *	byte_reader_open(&r, &source, 256 << 10);
 *	while ((bytes = byte_reader_peek(&r, 8)).len >= 8)
 *		byte_reader_skip(&r, use(bytes));
 *	if (r.error < 0)
 *		...
 *	byte_reader_release(&r);
 */
#ifndef CODEC_BYTE_READER_H
#define CODEC_BYTE_READER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/span.h"

struct byte_reader_source {
	/*
	 * Up to `size` bytes from `offset` on, fewer only at the end; or a negative errno. Where
	 * the size of the source is not known, each call goes on where the last one ended.
	 */
	int64_t (*load)(void *context, void *bytes, size_t size, uint64_t offset);
	void *context;
	uint64_t size; /* UINT64_MAX: not known, as of a pipe */
};

struct byte_reader {
	const struct byte_reader_source *source;
	int error; /* 0, or the first one of the source; nothing is read after it */
	char *room; /* private, as the rest */
	size_t room_size, start, end; /* what was read and not yet skipped */
	uint64_t offset; /* of what comes behind it */
	size_t ahead; /* as much is read at once */
	bool is_at_end;
};

/* room_size is the most that byte_reader_peek can give. */
void byte_reader_open(struct byte_reader *r, const struct byte_reader_source *source,
		      size_t room_size);
void byte_reader_release(struct byte_reader *r);

/* Begins with another source, in the same room. */
void byte_reader_reset(struct byte_reader *r, const struct byte_reader_source *source);

/*
 * What comes next: at least `wanted` bytes, fewer only at the end and after an error. Valid until
 * the next call.
 */
struct span byte_reader_peek(struct byte_reader *r, size_t wanted);

/* Goes on behind `size` bytes, no more than byte_reader_peek gave. */
void byte_reader_skip(struct byte_reader *r, size_t size);

/* Goes on at an offset; only where the size of the source is known. */
void byte_reader_seek(struct byte_reader *r, uint64_t offset);

/* Where the reader is. */
uint64_t byte_reader_offset(const struct byte_reader *r);

/* Gives back the error of the source, or else -EBADMSG with `why` and where the reader is. */
int byte_reader_fail(const struct byte_reader *r, struct err *err, const char *why);

#endif
