/*
 * The files of a new PAR2 set: one with checksums alone, and volumes with 1, 2, 4 and more recovery
 * blocks.
 */
#ifndef INTEGRITY_PAR2_PROTECT_WRITE_H
#define INTEGRITY_PAR2_PROTECT_WRITE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include "base/err.h"
#include "cli/progress.h"
#include "codec/manifest/par2.h"
#include "os/out.h"

struct protect_write {
	const struct par2_set *set; /* sealed; the checksums of slices are filled in */
	char *const *paths; /* of its files, in their order */
	const struct stat *stats; /* of them, in any order */
	const char *stem; /* the new files are "STEM.par2" and "STEM.vol..." */
	size_t recovery_count;
	uint64_t jobs;
	struct progress *progress;
	struct out *json; /* or NULL; gets a row for each file once all are written */
	/*
	 * Asked when all slices are read: 0 where nothing has changed meanwhile and files have
	 * their checksums, or an error and nothing stays.
	 */
	int (*confirm)(void *context, struct err *err);
	void *context;
};

/* They get their names at the end, "STEM.par2" last. 0 or a negative errno. */
int protect_write(const struct protect_write *config, struct err *err)
	__attribute__((warn_unused_result));

/* The JSON object for a file that was written and holds so many recovery blocks. */
void protect_write_row(struct out *out, const char *path, uint64_t blocks, uint64_t block_size);

#endif
