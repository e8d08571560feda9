/*
 * Assembles the original contents of a file from located and reconstructed PAR2 blocks.
 *
 * When a whole file is written, each block is checked against its CRC once more, because its source
 * may have changed since it was located. A patch copies no located blocks, and needs no such check.
 */
#include "bin/ckcheck/par2/rebuild.h"

#include <errno.h>

#include "base/mem.h"
#include "base/path.h"
#include "codec/crc/crc.h"
#include "os/fd.h"
#include "bin/ckcheck/par2/reconstruct.h"

#include "base/banned.h"

enum {
	PIECE_BYTES = 256 << 10
};

void rebuild_init(struct rebuild *r, const struct blocks *blocks)
{
	*r = (struct rebuild){ .blocks = blocks,
			       .reconstructed = FILE_REPLACE_INIT,
			       .piece = mem_alloc(PIECE_BYTES) };
}

void rebuild_release(struct rebuild *r)
{
	mem_free(r->lost_index);
	mem_free(r->piece);
	file_replace_release(&r->reconstructed);
}

int rebuild_solve(struct rebuild *r, const char *directory, uint64_t jobs, struct err *err)
{
	const struct par2_set *set = r->blocks->volumes->set;
	size_t lost_count = 0;
	int error = 0;

	/* Note where each lost slice will be in the temporary file. */
	r->lost_index = mem_zalloc(set->slice_count, sizeof(*r->lost_index));
	for (size_t i = 0; i < set->slice_count; i++)
		if (!r->blocks->locations[i].is_known)
			r->lost_index[i] = lost_count++;
	if (directory != NULL) {
		char *path = path_join(span_str(directory), SPAN_LITERAL("ckcheck-repair"));
		int dir_fd = subtree_open_parent(r->blocks->volumes->tree, path);

		error = dir_fd < 0 ? subtree_explain(err, dir_fd)
				   : file_replace_open_at(&r->reconstructed, dir_fd, path, err);
		fd_release(dir_fd);
		mem_free(path);
	}
	/* Without a directory, the descriptor is negative, which requests only the check. */
	return error < 0 ? error : reconstruct_blocks(r->blocks, r->reconstructed.fd, jobs, err);
}

/* Read part of a reconstructed slice into r->piece. */
static int read_reconstructed(struct rebuild *r, size_t slice, uint64_t at, size_t size)
{
	const struct volumes *v = r->blocks->volumes;
	int64_t n = fd_read_at(r->reconstructed.fd, r->piece, size,
			       r->lost_index[slice] * v->set->slice_size + at);

	if (n != (int64_t)size)
		return n < 0 ? (int)n : -EIO;
	progress_add(v->progress, v->paths[0], size);
	return 0;
}

/* Read part of a slice into r->piece, from its location or from the reconstructed blocks. */
static int read_slice(struct rebuild *r, struct slice_reader *reader, size_t slice, uint64_t at,
		      size_t size)
{
	if (r->blocks->locations[slice].is_known)
		return blocks_read(r->blocks, reader, slice, at, r->piece, size);
	return read_reconstructed(r, slice, at, size);
}

/* Append a slice to fd, without the padding of the last one. Return -EAGAIN if its CRC is wrong. */
static int write_slice(struct rebuild *r, struct slice_reader *reader, const struct par2_file *file,
		       size_t number, int fd)
{
	uint64_t slice_size = r->blocks->volumes->set->slice_size;
	uint64_t file_left = file->size - number * slice_size;
	uint32_t crc = 0;
	int error = 0;

	for (uint64_t at = 0; at < slice_size && error == 0; at += PIECE_BYTES) {
		size_t size =
			slice_size - at < PIECE_BYTES ? (size_t)(slice_size - at) : PIECE_BYTES;
		size_t unpadded_size = file_left < size ? (size_t)file_left : size;

		error = read_slice(r, reader, file->slice_first + number, at, size);
		/* The CRC covers the padding too. */
		crc = crc32_gzip(crc, span_of(r->piece, size));
		if (error == 0)
			error = fd_write(fd, span_of(r->piece, unpadded_size));
		file_left -= unpadded_size;
	}
	return error == 0 && crc != file->slices[number].crc ? -EAGAIN : error;
}

int rebuild_write(struct rebuild *r, size_t file, int fd, struct err *err)
{
	const struct par2_file *f = &r->blocks->volumes->set->files[file];
	struct slice_reader reader =
		SLICE_READER_INIT(r->blocks->volumes->tree, r->blocks->volumes->progress);
	int error = 0;

	for (size_t i = 0; i < f->slice_count && error == 0; i++)
		error = write_slice(r, &reader, f, i, fd);
	slice_reader_release(&reader);
	if (error == -EAGAIN)
		return err_set_hinted(err, error, "a file changed during the repair",
				      "run the repair again");
	return error < 0 ? err_set_errno(err, error) : 0;
}

/* Write the file's reconstructed slice `number` at its offset in fd, without padding. */
static int write_reconstructed(struct rebuild *r, const struct par2_file *file, size_t number,
			       int fd)
{
	uint64_t slice_size = r->blocks->volumes->set->slice_size, start = number * slice_size;
	uint64_t unpadded_size = file->size - start < slice_size ? file->size - start : slice_size;
	int error = 0;

	for (uint64_t at = 0; at < unpadded_size && error == 0; at += PIECE_BYTES) {
		uint64_t left = unpadded_size - at;
		size_t size = left < PIECE_BYTES ? (size_t)left : PIECE_BYTES;

		error = read_reconstructed(r, file->slice_first + number, at, size);
		if (error == 0)
			error = fd_write_at(fd, span_of(r->piece, size), start + at);
	}
	return error;
}

int rebuild_patch(struct rebuild *r, size_t file, int fd)
{
	const struct par2_file *f = &r->blocks->volumes->set->files[file];
	int error = 0;

	for (size_t i = 0; i < f->slice_count && error == 0; i++) {
		const struct block_location *location = &r->blocks->locations[f->slice_first + i];

		if (!location->is_known)
			error = write_reconstructed(r, f, i, fd);
		else if (location->is_corrected)
			error = fd_write_at(fd, span_of(&location->correction.value, 1),
					    location->offset + location->correction.at);
	}
	return error;
}
