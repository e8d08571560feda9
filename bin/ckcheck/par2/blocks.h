/*
 * Verifies the files of a PAR2 set, and finds an intact copy of each data block (a "slice" in PAR2)
 * for a repair. A block may be at its original position, elsewhere in a damaged file, or in another
 * file.
 */
#ifndef CKCHECK_PAR2_BLOCKS_H
#define CKCHECK_PAR2_BLOCKS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include "cli/opt.h"
#include "bin/ckcheck/par2/byte_correct.h"
#include "bin/ckcheck/par2/volumes.h"
#include "bin/ckcheck/repair/repair_rules.h"

/* Where a slice was found. `source` is an index into blocks.sources. */
struct block_location {
	bool is_known;
	bool is_corrected; /* one byte there is wrong, and `correction` replaces it */
	uint32_t source;
	uint64_t offset;
	struct byte_correction correction;
};

struct blocks {
	const struct volumes *volumes;
	enum file_state *states; /* one per file of the set */
	struct stat *stats; /* one per file, taken before reading; zeros if it is missing */
	struct block_location *locations; /* one per slice of the set */
	char **sources; /* paths of the set's files, followed by other candidates */
	size_t source_count;
	size_t lost; /* number of slices that were not found */
};

/*
 * Verify all files of the set with `jobs` threads (0: one per processor). If slices are missing,
 * search for them in the FILE_DAMAGED files, in the files named by `others`, and in the files that
 * have the size and directory of a missing file. A slice with one wrong byte counts as found.
 * Of the last group, the files that volumes->known reports as unchanged are searched only if the
 * set has too few recovery blocks otherwise.
 *
 * An unreadable file is logged and recorded in b->states. The caller must release `b`, and
 * `volumes` must outlive it.
 *
 * Unless `paths` is NULL, the set's file i is expected at paths[i] instead of under its own name.
 */
void blocks_find(struct blocks *b, const struct volumes *volumes, char *const *paths,
		 struct opt_operands others, uint64_t jobs);
void blocks_release(struct blocks *b);

/*
 * Read `size` bytes of a slice, starting at offset `at` within it, as slice_read does. The slice
 * must have been located.
 */
[[nodiscard]] int blocks_read(const struct blocks *b, struct slice_reader *reader, size_t slice,
			      uint64_t at, char *to, size_t size);

/* Return whether every located slice is at its original position. */
bool blocks_are_in_place(const struct blocks *b);

/*
 * Return whether the set's file with index `file` contains any of its own slices intact. If not, it
 * may be an unrelated file.
 */
bool blocks_file_has_own(const struct blocks *b, size_t file);

/* Return the number of a file's slices that were not found. */
size_t blocks_count_lost(const struct blocks *b, const struct par2_file *file);

/* Return whether a file differs from the set and may have been edited since the set was written. */
bool blocks_file_is_newer(const struct blocks *b, size_t file);

/* Return the file that contains a slice. */
const struct par2_file *blocks_file_of(const struct par2_set *set, size_t slice);

#endif
