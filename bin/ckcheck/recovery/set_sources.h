/*
 * Opens one PAR2 recovery set for a repair, and locates the set's intact data blocks among the
 * files of the archive. Moved files and duplicates can supply blocks too, and are found by their
 * digests in the manifest.
 */
#ifndef CKCHECK_RECOVERY_SET_SOURCES_H
#define CKCHECK_RECOVERY_SET_SOURCES_H

#include "bin/ckcheck/par2/blocks.h"
#include "bin/ckcheck/recovery/recovery.h"

struct set_sources {
	struct volumes volumes;
	struct blocks blocks;
	size_t *files; /* for each member, its index among the PAR2 files, or SIZE_MAX */
};

/*
 * Read the set and its members with `jobs` threads. `progress` may be NULL. Return false after
 * logging an error. Release `s` in either case.
 */
bool set_sources_open(struct set_sources *s, const struct recovery *r,
		      const struct recovery_set *set, uint64_t jobs, struct progress *progress);
void set_sources_release(struct set_sources *s);

/* Read the blocks that were found at `path` from `copy` instead. */
void set_sources_redirect(struct set_sources *s, const char *path, const char *copy);

#endif
