/*
 * Where the blocks of a PAR2 set are now: in their files, elsewhere in these, or in others.
 */
#ifndef INTEGRITY_PAR2_BLOCKS_H
#define INTEGRITY_PAR2_BLOCKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include "base/err.h"
#include "cli/opt.h"
#include "integrity/par2/volumes.h"
#include "integrity/repair/repair_rules.h"

/* Where a slice was found. */
struct block_location {
	bool is_known;
	uint32_t source;
	uint64_t offset;
};

struct blocks {
	const struct volumes *volumes;
	enum file_state *states; /* of each file of the set */
	struct stat *stats; /* of each before it was read; zeros: none was there */
	struct block_location *locations; /* of each slice of the set */
	char **sources; /* paths: first the files of the set, then others */
	size_t source_count;
	size_t lost; /* slices that were found nowhere */
};

/*
 * Reads all files of the set with `jobs` threads. What is damaged or missing is searched for in
 * damaged files, in `others`, and, for a missing file, in those of its size in the same folder.
 * 0 or a negative errno; a file that cannot be read is no error but a state, and told on stderr.
 */
int blocks_find(struct blocks *b, const struct volumes *volumes, struct opt_operands others,
		uint64_t jobs, struct err *err) __attribute__((warn_unused_result));
void blocks_release(struct blocks *b);

/* Bytes of a slice of the set from `at` on, as slice_read; its place is known. */
int blocks_read(const struct blocks *b, struct slice_reader *reader, size_t slice, uint64_t at,
		char *to, size_t size) __attribute__((warn_unused_result));

/* Whether each slice that was found is where it belongs. */
bool blocks_are_in_place(const struct blocks *b);

/* Whether a file has any slice that belongs to it: if not, it may be another one. */
bool blocks_file_has_own(const struct blocks *b, size_t file);

/* How many slices of a file were found nowhere. */
size_t blocks_count_lost(const struct blocks *b, const struct par2_file *file);

/* Return whether a file differs from the set and may have been edited since the set was written. */
bool blocks_file_is_newer(const struct blocks *b, size_t file);

#endif
