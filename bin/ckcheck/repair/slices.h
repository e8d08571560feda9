/*
 * Reads and hashes slices, which are the fixed-size pieces into which PAR2 and parity sets divide a
 * file. The manual calls them blocks. A slice that extends past the end of its file is padded with
 * zeros.
 */
#ifndef CKCHECK_REPAIR_SLICES_H
#define CKCHECK_REPAIR_SLICES_H

#include <stddef.h>
#include <stdint.h>

#include "cli/progress.h"
#include "codec/digest/digest_many.h"
#include "codec/manifest/par2.h"
#include "bin/ckcheck/scan/subtree.h"

enum {
	SLICES_BATCH = DIGEST_MANY_BATCH,
	SLICES_STRIP_BYTES = 32 << 10,
	SLICES_ROW_BYTES =
		SLICES_STRIP_BYTES + 64, /* padded so that rows map to different cache sets */
	SLICES_BUFFER_BYTES = SLICES_BATCH * SLICES_ROW_BYTES
};

/* Reads ranges from many files, and keeps the most recent file open. */
struct slice_reader {
	int fd;
	const char *path; /* borrowed; must stay valid until another file is read */
	struct progress *progress; /* or NULL */
	const struct subtree *tree; /* holds the files */
};

#define SLICE_READER_INIT(files, meter) \
	((struct slice_reader){ .fd = -1, .tree = (files), .progress = (meter) })

/*
 * Read `size` bytes of `path` at `offset` into `to`. Bytes at or after the file offset `end`, or
 * past the end of the file, are set to zero. Return 0 or a negative errno.
 */
[[nodiscard]] int slice_read(struct slice_reader *r, const char *path, uint64_t offset,
			     uint64_t end, char *to, size_t size);

/* Close the open file, if any. The reader can be used again. */
void slice_reader_release(struct slice_reader *r);

/*
 * Add bytes [at, at + size) of `count` slices (at most SLICES_BATCH) to the MD5s in `results`.
 * rows[i] points to those bytes of slice i. A call with at == 0 starts new MD5s. The MD5s are final
 * once at + size reaches slice_size. `size` must be a multiple of 64, except in that last call.
 */
void slices_hash(struct par2_slice *results, const char *const *rows, size_t count, uint64_t at,
		 size_t size, uint64_t slice_size);

/* Slices of one size that are hashed together. */
struct slice_batch {
	const struct subtree *tree;
	struct progress *progress; /* or NULL */
	uint64_t slice_size;
	size_t count;
	struct slice_place {
		const char *path;
		uint64_t offset, file_size;
	} places[SLICES_BATCH];
};

/*
 * Set the MD5 in results[i] for each slice of the batch. `buffer` must hold SLICES_BUFFER_BYTES.
 * Return 0 or a negative errno. If the batch has several files, it opens each of them again for
 * every SLICES_STRIP_BYTES of a slice.
 */
[[nodiscard]] int slice_batch_hash(const struct slice_batch *batch, struct par2_slice *results,
				   char *buffer);

#endif
