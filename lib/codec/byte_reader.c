/*
 * Implements a buffered reader that gets its data from a callback, and lets a parser peek, skip and
 * seek.
 *
 * Unconsumed bytes are moved to the front of the buffer before each read, so the bytes that the
 * parser peeks at are always contiguous. After a seek, the read-ahead starts small and then
 * doubles, which keeps random access cheap.
 */
#include "codec/byte_reader.h"

#include <errno.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"

#include "base/banned.h"

enum {
	ALIGNMENT = 4096,
	AHEAD_BYTES = 4096 /* initial read-ahead after a seek */
};

void byte_reader_open(struct byte_reader *r, const struct byte_reader_source *source,
		      size_t room_size)
{
	r->room = mem_alloc_aligned(ALIGNMENT, room_size);
	r->room_size = room_size;
	byte_reader_reset(r, source);
}

void byte_reader_reset(struct byte_reader *r, const struct byte_reader_source *source)
{
	*r = (struct byte_reader){
		.source = source, .room = r->room, .room_size = r->room_size, .ahead = r->room_size
	};
}

void byte_reader_release(struct byte_reader *r)
{
	mem_free(r->room);
	r->room = NULL;
}

/*
 * Move the unconsumed bytes to the front of the buffer, and load more after them, so that at least
 * `wanted` are available unless the input ends or fails.
 */
static void fill(struct byte_reader *r, size_t wanted)
{
	size_t unconsumed = r->end - r->start, size = r->ahead;
	int64_t loaded;

	/* Load the read-ahead size, but at least what is missing and at most what fits. */
	if (size < wanted - unconsumed)
		size = wanted - unconsumed;
	size = size < r->room_size - unconsumed ? size : r->room_size - unconsumed;
	/* Double the read-ahead for the next time, up to the size of the buffer. */
	r->ahead = r->ahead < r->room_size / 2 ? 2 * r->ahead : r->room_size;
	memmove(r->room, r->room + r->start, unconsumed);
	r->start = 0;
	r->end = unconsumed;
	loaded = r->source->load(r->source->context, r->room + unconsumed, size, r->offset);
	if (loaded < 0)
		r->error = (int)loaded;
	if (loaded < (int64_t)size)
		r->is_at_end = true; /* after a short read or an error */
	if (loaded > 0) {
		r->end += (size_t)loaded;
		r->offset += (uint64_t)loaded;
	}
}

struct span byte_reader_peek(struct byte_reader *r, size_t wanted)
{
	assert(wanted <= r->room_size);
	if (r->end - r->start < wanted && !r->is_at_end)
		fill(r, wanted);
	return span_of(r->room + r->start, r->end - r->start);
}

void byte_reader_skip(struct byte_reader *r, size_t size)
{
	assert(size <= r->end - r->start);
	r->start += size;
}

void byte_reader_seek(struct byte_reader *r, uint64_t offset)
{
	/* The buffer holds the r->end bytes that precede r->offset, where the next load starts. */
	uint64_t distance_back = r->offset - offset;

	if (r->error < 0)
		return;
	if (offset <= r->offset && distance_back <= r->end) {
		/* The target is in the buffer, so nothing needs to be loaded. */
		r->start = r->end - (size_t)distance_back;
		return;
	}
	assert(r->source->size != UINT64_MAX); /* UINT64_MAX: unknown, as for a pipe */
	r->start = r->end = 0;
	r->offset = offset;
	r->ahead = AHEAD_BYTES;
	r->is_at_end = false;
}

uint64_t byte_reader_offset(const struct byte_reader *r)
{
	return r->offset - (r->end - r->start);
}

int byte_reader_fail(const struct byte_reader *r, struct err *err, const char *why)
{
	if (r->error < 0)
		return err_set_errno(err, r->error);
	return err_set(err, -EBADMSG, "%s, near byte %llu", why,
		       (unsigned long long)byte_reader_offset(r));
}
