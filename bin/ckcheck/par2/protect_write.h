/*
 * Writes a new PAR2 set: an index file that holds only the checksums, and one volume that holds
 * them too, together with the recovery blocks.
 */
#ifndef CKCHECK_PAR2_PROTECT_WRITE_H
#define CKCHECK_PAR2_PROTECT_WRITE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include "base/err.h"
#include "cli/progress.h"
#include "codec/manifest/par2.h"
#include "os/out.h"
#include "bin/ckcheck/scan/subtree.h"

struct protect_write {
	const struct par2_set *set; /* after par2_seal; receives the slice checksums */
	char *const *paths; /* in the order of set->files */
	const struct subtree *tree; /* for opening `paths` */
	/* One per input file, in any order. The new files grant no more access than any input. */
	const struct stat *stats;
	const char *stem; /* the new files are "STEM.par2" and "STEM.vol..." */
	size_t recovery_count; /* total number of recovery blocks */
	bool has_last_copy; /* the volume holds the checksums at its end too */
	bool is_private; /* the new files get mode 0600, and root hands them over */
	/* A signal that terminates the process, even after protect_write, removes the new files. */
	bool is_undone_by_signal;
	struct span first_packet; /* written before each copy of the checksums; may be empty */
	uint64_t jobs; /* number of threads; 0: one per processor */
	struct progress *progress; /* counts the bytes read; may be NULL */
	struct out *json; /* if not NULL, receives one row per file after the commit */
	/*
	 * Called after the checksums of all slices have been stored in the set. It must store the
	 * file MD5s there, and check that no input has changed. If it returns a negative errno, no
	 * file is committed.
	 */
	int (*confirm)(void *context, struct err *err);
	void *context;
};

/*
 * Compute and write the set. The files become visible only at the end, with the index file last.
 * Return 0 or a negative errno.
 */
[[nodiscard]] int protect_write(const struct protect_write *config, struct err *err);

/* Return the path of the volume of a set. The caller frees it. */
char *protect_write_volume_path(const char *stem, size_t recovery_count);

/* Write the JSON row for a newly written file that holds `blocks` recovery blocks. */
void protect_write_row(struct out *out, const char *path, uint64_t blocks, uint64_t block_size);

#endif
