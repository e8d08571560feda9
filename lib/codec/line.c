/*
 * Splits a byte stream at a separator byte into records, such as lines, and returns many records
 * per call.
 *
 * To find the separators, it compares 64 bytes at a time to build a bit mask, and then iterates
 * over the set bits, as in stage 1 of simdjson (Langdale and Lemire, VLDB 2019). On short lines,
 * calling memchr for each record would cost about 50% more.
 */
#include "codec/line.h"

#include <string.h>

#ifdef __SSE2__
#include <emmintrin.h>
#endif

#include "base/assert.h"
#include "base/mem.h"

#include "base/banned.h"

enum {
	STEP = 64,
	FIRST_CAP = 64 << 10,
	LONG_CAP = 256 << 10 /* grow up to this size while reads fill the buffer */
};

static_assert((int)LINE_SLACK >= (int)STEP, "the last step reads into the slack");

void line_open(struct line *l, char separator, size_t record_max)
{
	*l = (struct line){
		.data = mem_alloc(FIRST_CAP + LINE_SLACK),
		.cap = FIRST_CAP,
		.record_max = record_max,
		.separator = separator,
		.number = 1,
	};
	memset(l->data + FIRST_CAP, 0, LINE_SLACK);
}

void line_release(struct line *l)
{
	mem_free(l->data);
	l->data = NULL;
}

char *line_room(struct line *l, size_t *size_out)
{
	size_t partial_size = l->end - l->start; /* of the incomplete record */
	/* The last read has filled the buffer, so the input is probably long. */
	bool wants_larger_reads = l->end == l->cap && l->cap < LONG_CAP;

	assert(!l->is_ended);
	if (partial_size > l->record_max)
		return NULL;
	/* Drop the records that have been returned. */
	if (l->start > 0) {
		memmove(l->data, l->data + l->start, partial_size);
		l->scanned -= l->start;
		l->start = 0;
		l->end = partial_size;
	}
	if (partial_size > l->cap / 2 || wants_larger_reads) {
		l->cap *= 2;
		l->data = mem_resize(l->data, l->cap + LINE_SLACK, 1);
		memset(l->data + l->cap, 0, LINE_SLACK);
	}
	/*
	 * Read at most record_max bytes plus a separator, so that the length check does not depend
	 * on the sizes of reads.
	 */
	*size_out = l->cap - l->end;
	if (*size_out > l->record_max - partial_size)
		*size_out = l->record_max - partial_size + 1;
	assert(*size_out > 0);
	return l->data + l->end;
}

void line_fed(struct line *l, size_t size)
{
	assert(size <= l->cap - l->end);
	l->end += size;
	l->is_ended = size == 0;
}

/* Return a mask in which bit i is set if bytes[i] equals c. */
static uint64_t match(const char *bytes, char c)
{
	uint64_t mask = 0;
#ifdef __SSE2__
	__m128i wanted = _mm_set1_epi8(c);

	for (unsigned i = 0; i < STEP / 16; i++) {
		__m128i part = _mm_loadu_si128((const void *)(bytes + (size_t)16 * i));
		unsigned bits = (unsigned)_mm_movemask_epi8(_mm_cmpeq_epi8(part, wanted));

		mask |= (uint64_t)bits << (16 * i);
	}
#else
	for (unsigned i = 0; i < STEP; i++)
		mask |= (uint64_t)(bytes[i] == c) << i;
#endif
	return mask;
}

size_t line_batch(struct line *l, struct span *records, size_t max)
{
	size_t start = l->start, at = l->scanned, count = 0;

	l->number += l->batch_count; /* the record number of records[0] */
	for (; at < l->end && count < max; at += STEP) {
		uint64_t mask = match(l->data + at, l->separator); /* one bit per separator */

		if (l->end - at < STEP) /* ignore matches beyond the end of the data */
			mask &= ((uint64_t)1 << (l->end - at)) - 1;
		/* Visit the set bits, lowest first. Each one ends a record. */
		for (; mask != 0 && count < max; mask &= mask - 1) {
			size_t separator_at = at + (size_t)__builtin_ctzll(mask);

			records[count++] = span_of(l->data + start, separator_at - start);
			start = separator_at + 1;
		}
	}
	l->start = start;
	/*
	 * A full batch may have left separators in the last step, so rescan from the next record.
	 */
	l->scanned = count == max ? start : l->end;
	/* The input has ended in a record without a separator. */
	if (l->is_ended && count < max && l->start < l->end) {
		records[count++] = span_of(l->data + l->start, l->end - l->start);
		l->start = l->scanned = l->end;
	}
	l->batch_count = count;
	return count;
}
