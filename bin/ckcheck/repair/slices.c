/*
 * Reads and hashes the fixed-size blocks ("slices") into which PAR2 and parity sets divide files. A
 * short slice is padded with zeros.
 *
 * Several slices are hashed together. A slice may be larger than memory, so each step reads
 * only a small strip of every slice, and the strips together fit in the L2 cache.
 */
#include "bin/ckcheck/repair/slices.h"

#include <string.h>

#include "os/fd.h"

#include "base/banned.h"

int slice_read(struct slice_reader *r, const char *path, uint64_t offset, uint64_t end, char *to,
	       size_t size)
{
	size_t wanted = 0; /* the part of `size` that lies before `end` */
	int64_t n = 0;

	if (offset < end)
		wanted = end - offset < size ? (size_t)(end - offset) : size;
	/* Open the file, unless it is the one that is open already. */
	if (wanted > 0 && (r->path == NULL || strcmp(r->path, path) != 0)) {
		slice_reader_release(r);
		r->fd = subtree_open_regular(r->tree, path, NULL);
		if (r->fd < 0)
			return r->fd;
		r->path = path;
	}
	if (wanted > 0)
		n = fd_read_at(r->fd, to, wanted, offset);
	if (n < 0)
		return (int)n;
	if (n > 0)
		progress_add(r->progress, path, (uint64_t)n);
	memset(to + n, 0, size - (size_t)n);
	return 0;
}

void slice_reader_release(struct slice_reader *r)
{
	fd_release(r->fd);
	r->fd = -1;
	r->path = NULL;
}

void slices_hash(struct par2_slice *results, const char *const *rows, size_t count, uint64_t at,
		 size_t size, uint64_t slice_size)
{
	struct digest_stream streams[SLICES_BATCH];
	struct digest_piece pieces[SLICES_BATCH] = { 0 };

	/*
	 * Between calls, results[i].md5 holds the internal state of the MD5. After the last call,
	 * that state is the digest.
	 */
	for (size_t i = 0; i < count; i++) {
		streams[i] = (struct digest_stream){ .size = at };
		memcpy(streams[i].words, &results[i].md5, sizeof(struct md5));
		pieces[i] = (struct digest_piece){ .bytes = span_of(rows[i], size),
						   .stream = &streams[i] };
		if (at + size == slice_size) /* the last piece */
			pieces[i].result = (uint8_t *)&results[i].md5;
	}
	digest_many(DIGEST_MD5, pieces, count);
	for (size_t i = 0; i < count; i++)
		memcpy(&results[i].md5, streams[i].words, sizeof(struct md5));
}

int slice_batch_hash(const struct slice_batch *batch, struct par2_slice *results, char *buffer)
{
	struct slice_reader reader = SLICE_READER_INIT(batch->tree, batch->progress);
	const char *rows[SLICES_BATCH];
	size_t size;
	int r = 0;

	for (size_t i = 0; i < SLICES_BATCH; i++)
		rows[i] = buffer + i * SLICES_ROW_BYTES;
	for (uint64_t at = 0; at < batch->slice_size && r == 0; at += size) {
		uint64_t left = batch->slice_size - at;

		size = left < SLICES_STRIP_BYTES ? (size_t)left : SLICES_STRIP_BYTES;
		for (size_t i = 0; i < batch->count && r == 0; i++) {
			const struct slice_place *place = &batch->places[i];

			r = slice_read(&reader, place->path, place->offset + at, place->file_size,
				       buffer + i * SLICES_ROW_BYTES, size);
		}
		if (r == 0)
			slices_hash(results, rows, batch->count, at, size, batch->slice_size);
	}
	slice_reader_release(&reader);
	return r;
}
