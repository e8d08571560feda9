/*
 * Searches a file for PAR2 slices at any offset, with a rolling CRC-32.
 *
 * Because a CRC is linear, sliding the window by one byte takes two table lookups: one for the byte
 * that enters and one for the byte that leaves. The two ends of the window have separate readers,
 * so the window need not fit in memory.
 */
#include "engine/ckcheck/par2/block_scan.h"

#include <string.h>

#include "base/mem.h"
#include "codec/crc/crc.h"
#include "codec/digest/digest.h"
#include "engine/ckcheck/repair/slices.h"

#include "base/banned.h"

enum {
	PIECE_BYTES = 64 << 10,
	BUCKETS = 1 << 16
};

struct scan_target {
	const struct par2_slice *slice;
	size_t number;
	uint32_t next; /* index + 1 of the next target in the bucket, or 0 */
};

struct block_scan {
	uint64_t slice_size;
	uint32_t step[256]; /* CRC table for the byte that enters */
	uint32_t leave[256]; /* CRC table for the byte that leaves */
	uint32_t start; /* contribution of the CRC's initial value */
	struct scan_target *wanted;
	size_t count, cap, left;
	uint32_t buckets[BUCKETS];
	struct slice_reader head, tail;
	const char *path;
	char entering[PIECE_BYTES], leaving[PIECE_BYTES], piece[PIECE_BYTES];
};

struct block_scan *block_scan_new(uint64_t slice_size, const struct subtree *tree,
				  struct progress *progress)
{
	struct block_scan *s = mem_zalloc(1, sizeof(*s));

	s->slice_size = slice_size;
	s->head = s->tail = (struct slice_reader)SLICE_READER_INIT(tree, progress);
	for (unsigned i = 0; i < 256; i++) {
		char byte = (char)i;

		s->step[i] = ~crc32_gzip(~(uint32_t)0, span_of(&byte, 1));
	}
	/* Joining a register with 0 has the effect of feeding it zero bytes. */
	for (unsigned bit = 1; bit < 256; bit <<= 1) {
		s->leave[bit] = crc32_join(s->step[bit], 0, slice_size);
		for (unsigned i = 1; i < bit; i++)
			s->leave[bit + i] = s->leave[bit] ^ s->leave[i];
	}
	s->start = crc32_join(~(uint32_t)0, 0, slice_size);
	return s;
}

void block_scan_free(struct block_scan *s)
{
	if (s == NULL)
		return;
	slice_reader_release(&s->head);
	slice_reader_release(&s->tail);
	mem_free(s->wanted);
	mem_free(s);
}

void block_scan_add(struct block_scan *s, const struct par2_slice *slice, size_t number)
{
	uint32_t *bucket = &s->buckets[(~slice->crc ^ s->start) % BUCKETS];

	s->wanted = mem_room(s->wanted, s->count, &s->cap, sizeof(*s->wanted));
	s->wanted[s->count++] =
		(struct scan_target){ .slice = slice, .number = number, .next = *bucket };
	*bucket = (uint32_t)s->count;
	s->left++;
}

/*
 * Compute the CRC register of the window at `offset`, with an initial value of 0. Also feed the
 * window to `digest`, unless that is NULL.
 */
static int hash_window(struct block_scan *s, uint64_t offset, struct digest *digest,
		       uint32_t *register_out)
{
	uint32_t sum = ~(uint32_t)0;

	for (uint64_t at = 0; at < s->slice_size; at += sizeof(s->piece)) {
		uint64_t left = s->slice_size - at;
		size_t size = left < sizeof(s->piece) ? (size_t)left : sizeof(s->piece);
		int r = slice_read(&s->head, s->path, offset + at, UINT64_MAX, s->piece, size);

		if (r < 0)
			return r;
		if (digest != NULL)
			digest_add(digest, span_of(s->piece, size));
		sum = crc32_gzip(sum, span_of(s->piece, size));
	}
	*register_out = ~sum;
	return 0;
}

/*
 * Report each wanted slice that equals the window. Return 1 if any does, 0 if none does, or a
 * negative errno.
 */
static int match(struct block_scan *s, uint32_t value, uint64_t offset, block_scan_found_fn *found,
		 void *context)
{
	uint32_t *link = &s->buckets[value % BUCKETS], ignored;
	uint8_t hash[LIMIT_DIGEST_BYTES];
	struct digest *digest = NULL;
	int is_found = 0, r = 0;

	while (*link != 0 && r == 0) {
		struct scan_target *target = &s->wanted[*link - 1];

		if (target->slice->crc == ~(value ^ s->start) && digest == NULL) {
			r = digest_open(&digest, DIGEST_MD5, NULL);
			if (r == 0)
				r = hash_window(s, offset, digest, &ignored);
			if (r == 0)
				r = digest_end(digest, hash);
		}
		if (r == 0 && digest != NULL &&
		    memcmp(hash, &target->slice->md5, sizeof(target->slice->md5)) == 0) {
			found(context, target->number, offset);
			*link = target->next;
			s->left--;
			is_found = 1;
		} else {
			link = &target->next;
		}
	}
	digest_free(digest);
	return r < 0 ? r : is_found;
}

/* Read the next bytes that will enter and leave the window at `offset`. */
static int read_pieces(struct block_scan *s, uint64_t offset, size_t size)
{
	int r = slice_read(&s->head, s->path, offset + s->slice_size, UINT64_MAX, s->entering,
			   size);

	return r < 0 ? r : slice_read(&s->tail, s->path, offset, UINT64_MAX, s->leaving, size);
}

int block_scan_file(struct block_scan *s, const char *path, uint64_t from, uint64_t end,
		    block_scan_found_fn *found, void *context)
{
	uint64_t offset = from;
	uint32_t value = 0;
	int r = 0;

	s->path = path;
	if (s->left > 0 && offset < end) {
		progress_expect(s->head.progress, 2 * (end - offset));
		r = hash_window(s, offset, NULL, &value);
	}
	while (r == 0 && s->left > 0 && offset < end) {
		size_t size = end - offset < PIECE_BYTES ? (size_t)(end - offset) : PIECE_BYTES;

		r = read_pieces(s, offset, size);
		for (size_t i = 0; i < size && r == 0; i++, offset++) {
			if (s->buckets[value % BUCKETS] != 0)
				r = match(s, value, offset, found, context);
			value = s->step[(value ^ (uint8_t)s->entering[i]) & 255] ^ value >> 8 ^
				s->leave[(uint8_t)s->leaving[i]];
		}
		if (r > 0) { /* skip past the match: the next slice probably follows it */
			offset += s->slice_size - 1;
			r = offset < end ? hash_window(s, offset, NULL, &value) : 0;
		}
	}
	slice_reader_release(&s->head); /* the readers must not keep the caller's path */
	slice_reader_release(&s->tail);
	return r;
}
