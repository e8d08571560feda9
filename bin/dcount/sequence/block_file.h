/*
 * Reads and writes the file in which `dcount next --file` keeps its block of numbers.
 *
 * The file has a line with the next number, the last number and a checksum. The counter's name
 * follows, and then a NUL and the block's origin. A file of 1.0.0-rc.10 ends after the name.
 */
#ifndef DCOUNT_SEQUENCE_BLOCK_FILE_H
#define DCOUNT_SEQUENCE_BLOCK_FILE_H

#include <stdint.h>

#include "base/exit.h"

struct block {
	int64_t next, last; /* the unissued numbers, inclusive */
	/* Hashes of the URL and the identity of the store that has reserved them; 0: unknown. */
	uint64_t url_hash, identity_hash;
};

struct block_file {
	const char *path, *name; /* name is that of the counter */
	int fd;
};

/*
 * Create and lock the file, and read its block. A new file has an empty block. Log a failure, and
 * return EXIT_MALFORMED if the file is corrupt or belongs to another counter. In any case, the
 * caller releases file->fd.
 */
enum exit_code block_file_open(struct block_file *file, struct block *out);

/* Write and sync the block. Log a failure. */
enum exit_code block_file_save(const struct block_file *file, const struct block *block);

#endif
