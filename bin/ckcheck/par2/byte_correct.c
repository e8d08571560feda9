/*
 * Finds and corrects a single wrong byte in a PAR2 slice, from the slice's checksums.
 *
 * A CRC is linear, so the XOR of the actual and the expected CRC (the syndrome) depends only on the
 * error. For one wrong byte, it is the CRC register after that byte's error and the zeros that
 * follow it. Running the register backwards therefore leaves only the error's 8 bits set when it
 * reaches the wrong byte. That also happens by chance about once in 16 MiB, so MD5 confirms each
 * candidate.
 */
#include "bin/ckcheck/par2/byte_correct.h"

#include <string.h>

#include "base/mem.h"
#include "codec/crc/crc.h"
#include "bin/ckcheck/repair/slices.h"

#include "base/banned.h"

enum {
	PIECE_BYTES = 64 << 10,
	CANDIDATES_MAX = 16 /* each candidate costs one pass over the slice */
};

static const uint32_t polynomial = 0xedb88320; /* reflected */

struct search {
	const struct damaged_slice *slice;
	struct slice_reader reader;
	uint32_t undo[256]; /* reverses one byte of the CRC, indexed by the register's top byte */
	char piece[PIECE_BYTES];
};

/* Fill the table that runs the CRC register backwards by one byte. */
static void fill_undo_table(uint32_t undo[static 256])
{
	for (uint32_t top = 0; top < 256; top++) {
		uint32_t value = top << 24;

		for (unsigned bit = 0; bit < 8; bit++)
			value = value >> 31 != 0 ? (value ^ polynomial) << 1 | 1 : value << 1;
		undo[top] = value;
	}
}

/* Read the piece at `at`. Return its size, or 0 after an error. */
static size_t read_piece(struct search *s, uint64_t at)
{
	const struct damaged_slice *d = s->slice;
	size_t size = d->slice_size - at < PIECE_BYTES ? (size_t)(d->slice_size - at) : PIECE_BYTES;
	int r = slice_read(&s->reader, d->path, d->offset + at, d->offset + d->length, s->piece,
			   size);

	return r < 0 ? 0 : size;
}

/* Return the syndrome, or 0 if the slice cannot be read. */
static uint32_t read_syndrome(struct search *s)
{
	uint32_t crc = 0;

	for (uint64_t at = 0; at < s->slice->slice_size; at += PIECE_BYTES) {
		size_t size = read_piece(s, at);

		if (size == 0)
			return 0;
		crc = crc32_gzip(crc, span_of(s->piece, size));
	}
	return crc ^ s->slice->expected->crc;
}

/*
 * Return whether the slice has its expected MD5 once the byte at c->at is XORed with wrong_bits.
 * Store the corrected byte in c->value.
 */
static bool confirm(struct search *s, uint8_t wrong_bits, struct byte_correction *c)
{
	const char *row = s->piece;
	struct par2_slice result = { .crc = 0 };

	for (uint64_t at = 0; at < s->slice->slice_size; at += PIECE_BYTES) {
		size_t size = read_piece(s, at);

		if (size == 0)
			return false; /* read error */
		if (c->at >= at && c->at - at < size) /* the wrong byte is in this piece */
			c->value = (uint8_t)((uint8_t)s->piece[c->at - at] ^ wrong_bits);
		byte_correct_apply(c, at, s->piece, size);
		slices_hash(&result, &row, 1, at, size, s->slice->slice_size);
	}
	return memcmp(&result.md5, &s->slice->expected->md5, sizeof(result.md5)) == 0;
}

bool byte_correct_find(const struct damaged_slice *slice, struct byte_correction *out)
{
	struct search *s = mem_zalloc(1, sizeof(*s));
	struct byte_correction candidate = { .at = (uint32_t)slice->slice_size };
	unsigned tried = 0;
	bool is_found = false;
	uint32_t syndrome;

	s->slice = slice;
	s->reader = SLICE_READER_INIT(slice->tree, NULL);
	fill_undo_table(s->undo);
	/* It is 0 if the CRC is right or the slice is unreadable: there is nothing to find. */
	syndrome = read_syndrome(s);
	while (syndrome != 0 && candidate.at > 0 && !is_found && tried < CANDIDATES_MAX) {
		/* Run the CRC register backwards by one byte, starting at the slice's end. */
		syndrome = syndrome << 8 ^ s->undo[syndrome >> 24];
		candidate.at--;
		if (syndrome > UINT8_MAX)
			continue; /* an error in this byte alone does not explain the CRC */
		if (candidate.at >= slice->length)
			continue; /* the padding is not stored, so it cannot be wrong */
		tried++;
		is_found = confirm(s, (uint8_t)syndrome, &candidate);
	}
	if (is_found)
		*out = candidate;
	slice_reader_release(&s->reader);
	mem_free(s);
	return is_found;
}

void byte_correct_apply(const struct byte_correction *c, uint64_t at, char *bytes, size_t size)
{
	if (c->at >= at && c->at - at < size)
		bytes[c->at - at] = (char)c->value;
}
