/*
 * Slices of files, which users call blocks: read with zeros behind the end, and hashed many at a
 * time.
 */
#ifndef INTEGRITY_REPAIR_SLICES_H
#define INTEGRITY_REPAIR_SLICES_H

#include <stddef.h>
#include <stdint.h>

#include "cli/progress.h"
#include "codec/manifest/par2.h"

enum {
	SLICES_BATCH = MD5_ROWS,
	SLICES_STRIP_BYTES = 32 << 10,
	SLICES_ROW_BYTES =
		SLICES_STRIP_BYTES + 64, /* so that they use different sets of the cache */
	SLICES_BUFFER_BYTES = SLICES_BATCH * SLICES_ROW_BYTES
};

/* Reads parts of many files; the file that was read last stays open. */
struct slice_reader {
	int fd;
	const char *path; /* a view: valid until the next file is read */
	struct progress *progress; /* or NULL */
};

#define SLICE_READER_INIT(progress_meter) \
	{ \
		.fd = -1, .path = NULL, .progress = (progress_meter) \
	}

/*
 * Bytes of path from `offset` on; those from `end` on, and behind the end of the file, are zeros.
 * 0 or a negative errno.
 */
int slice_read(struct slice_reader *r, const char *path, uint64_t offset, uint64_t end, char *to,
	       size_t size) __attribute__((warn_unused_result));
void slice_reader_release(struct slice_reader *r);

/*
 * Adds bytes at..at + size of `count` slices, at most SLICES_BATCH, to their MD5s, which are
 * ready with the last byte of a slice. size is a multiple of 64, but for the last one.
 */
void slices_hash(struct par2_slice *results, const char *const *rows, size_t count, uint64_t at,
		 size_t size, uint64_t slice_size);

/* Neighbouring slices of one file. */
struct slice_run {
	const char *path;
	uint64_t file_size, slice_size;
	size_t first, count; /* at most SLICES_BATCH */
	struct par2_slice *results;
	struct progress *progress; /* or NULL */
	int error; /* 0 or a negative errno */
};

/* room has SLICES_BUFFER_BYTES. */
void slice_run_hash(struct slice_run *run, char *buffer);

#endif
