/*
 * Searches a file for PAR2 slices at any offset, with a rolling CRC-32.
 *
 * Because a CRC is linear, sliding the window by one byte takes two table lookups: one for the byte
 * that enters and one for the byte that leaves. The two ends of the window have separate readers,
 * so the window need not fit in memory.
 *
 * The window has the size of a slice. The slices that are wanted are in a hash table, s->buckets,
 * by their CRC. An empty bucket is 0.
 */
#include "bin/ckcheck/par2/block_scan.h"

#include <string.h>

#include "base/mem.h"
#include "codec/crc/crc.h"
#include "codec/digest/digest.h"
#include "bin/ckcheck/repair/slices.h"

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
	uint32_t enter_crc[256]; /* CRC table for the byte that enters */
	uint32_t leave_crc[256]; /* CRC table for the byte that leaves */
	uint32_t initial_crc; /* contribution of the CRC's initial value */
	struct scan_target *wanted;
	size_t count, cap, unfound_count;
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
	s->head = s->tail = SLICE_READER_INIT(tree, progress);
	/* The CRC register after each possible byte. The two ~ cancel those within crc32_gzip. */
	for (unsigned i = 0; i < 256; i++) {
		char byte = (char)i;

		s->enter_crc[i] = ~crc32_gzip(~(uint32_t)0, span_of(&byte, 1));
	}
	/*
	 * What a byte still contributes slice_size bytes later, when it leaves the window.
	 * crc32_join with 0 feeds a register that many zero bytes. It is needed only for single
	 * bits: since a CRC is linear, the other entries are XORs of those.
	 */
	for (unsigned bit = 1; bit < 256; bit <<= 1) {
		s->leave_crc[bit] = crc32_join(s->enter_crc[bit], 0, slice_size);
		for (unsigned i = 1; i < bit; i++)
			s->leave_crc[bit + i] = s->leave_crc[bit] ^ s->leave_crc[i];
	}
	/* What the standard initial value, all ones, contributes to the CRC of a window. */
	s->initial_crc = crc32_join(~(uint32_t)0, 0, slice_size);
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
	uint32_t *bucket = &s->buckets[(~slice->crc ^ s->initial_crc) % BUCKETS];

	s->wanted = mem_room(s->wanted, s->count, &s->cap, sizeof(*s->wanted));
	s->wanted[s->count++] =
		(struct scan_target){ .slice = slice, .number = number, .next = *bucket };
	*bucket = (uint32_t)s->count;
	s->unfound_count++;
}

/*
 * Compute the CRC register of the window at `offset`, with an initial value of 0. Also feed the
 * window to `digest`, unless that is NULL.
 */
static int hash_window(struct block_scan *s, uint64_t offset, struct digest *digest,
		       uint32_t *register_out)
{
	/* crc32_gzip inverts the register on entry and on return, so this stands for 0. */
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
 * Report each wanted slice that equals the window at `offset`, whose CRC register is window_crc,
 * and remove it from the hash table. Return 1 if any does, 0 if none does, or a negative errno.
 */
static int report_matches(struct block_scan *s, uint32_t window_crc, uint64_t offset,
			  block_scan_found_fn *found, void *context)
{
	uint32_t *link = &s->buckets[window_crc % BUCKETS], unused_crc;
	uint8_t window_md5[LIMIT_DIGEST_BYTES];
	struct digest *digest = NULL;
	int is_found = 0, r = 0;

	/* Walk the bucket's chain. A link is an index into s->wanted plus 1, or 0 at the end. */
	while (*link != 0 && r == 0) {
		struct scan_target *target = &s->wanted[*link - 1];
		/* Convert the raw register to a standard CRC-32 for the comparison. */
		bool crc_matches = target->slice->crc == ~(window_crc ^ s->initial_crc);

		/* Compute the window's MD5 only once, at the first slice whose CRC matches. */
		if (crc_matches && digest == NULL) {
			r = digest_open(&digest, DIGEST_MD5, NULL);
			if (r == 0)
				r = hash_window(s, offset, digest, &unused_crc);
			if (r == 0)
				r = digest_end(digest, window_md5);
		}
		if (r == 0 && digest != NULL &&
		    memcmp(window_md5, &target->slice->md5, sizeof(target->slice->md5)) == 0) {
			found(context, target->number, offset);
			*link = target->next; /* do not search for this slice again */
			s->unfound_count--;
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
	uint32_t window_crc = 0;
	int r = 0;

	s->path = path;
	if (s->unfound_count > 0 && offset < end) {
		/* Each byte is read twice: as it enters the window, and as it leaves. */
		progress_expect(s->head.progress, 2 * (end - offset));
		r = hash_window(s, offset, NULL, &window_crc);
	}
	while (r == 0 && s->unfound_count > 0 && offset < end) {
		size_t piece_size =
			end - offset < PIECE_BYTES ? (size_t)(end - offset) : PIECE_BYTES;

		/*
		 * Fill s->entering and s->leaving with the next bytes at the two ends of the
		 * window. Then slide it byte by byte, until r is 1 (a match) or an error.
		 */
		r = read_pieces(s, offset, piece_size);
		for (size_t i = 0; i < piece_size && r == 0; i++, offset++) {
			if (s->buckets[window_crc % BUCKETS] != 0)
				r = report_matches(s, window_crc, offset, found, context);
			/* Roll the CRC: add the entering byte, and cancel the leaving one. */
			window_crc = s->enter_crc[(window_crc ^ (uint8_t)s->entering[i]) & 255] ^
				     window_crc >> 8 ^ s->leave_crc[(uint8_t)s->leaving[i]];
		}
		if (r > 0) { /* skip past the match: the next slice probably follows it */
			offset += s->slice_size - 1; /* the loop has already added 1 */
			r = offset < end ? hash_window(s, offset, NULL, &window_crc) : 0;
		}
	}
	slice_reader_release(&s->head); /* the readers must not keep the caller's path */
	slice_reader_release(&s->tail);
	return r;
}
