/*
 * The MD5 of the files of a new PAR2 set: that of their first bytes, by which files and set are
 * named, and that of whole files. The latter is one long chain of steps, so it is made while the
 * other processors do what else there is.
 *
 *	protect_hash_first(set, paths, jobs, progress)  ->  par2_seal(set)  ->
 *	struct protect_hash *h = protect_hash_begin(set, paths, jobs, progress);
 *	...
 *	protect_hash_end(h, true)
 */
#ifndef INTEGRITY_PAR2_PROTECT_HASH_H
#define INTEGRITY_PAR2_PROTECT_HASH_H

#include <stdbool.h>
#include <stdint.h>

#include "cli/progress.h"
#include "codec/manifest/par2.h"

/*
 * paths are those of the files, in the order of the set. False, with a message, where a file cannot
 * be read.
 */
bool protect_hash_first(struct par2_set *set, char *const *paths, uint64_t jobs,
			struct progress *progress);

/* The set and its paths stay where they are until it ends. */
struct protect_hash *protect_hash_begin(struct par2_set *set, char *const *paths, uint64_t jobs,
					struct progress *progress);

/*
 * Waits until the files have their checksums; or, where they are not wanted any more, only until it
 * has stopped. False, with a message, where a file could not be read.
 */
bool protect_hash_end(struct protect_hash *h, bool is_wanted);

#endif
