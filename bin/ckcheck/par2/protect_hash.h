/*
 * Computes the two MD5s that a new PAR2 set stores for each file: one of the first 16 KiB, and one
 * of the whole file.
 *
 * The MD5 of the first 16 KiB determines the file and set IDs, so it is needed first. The MD5 of a
 * whole file cannot be parallelized, so it runs in the background while the other processors
 * compute the recovery blocks.
 *
 *	protect_hash_first(set, tree, paths, jobs, progress);
 *	par2_seal(set);
 *	h = protect_hash_begin(set, tree, paths, jobs, progress);
 *	...
 *	protect_hash_end(h, true);
 *
 * `jobs` is the number of hashing threads (0: one per processor). `progress` may be NULL.
 */
#ifndef CKCHECK_PAR2_PROTECT_HASH_H
#define CKCHECK_PAR2_PROTECT_HASH_H

#include <stdint.h>

#include "cli/progress.h"
#include "codec/manifest/par2.h"
#include "bin/ckcheck/scan/subtree.h"

/*
 * Set md5_first for every file. `paths` is in the order of set->files. Return false, after logging,
 * if a file cannot be read.
 */
bool protect_hash_first(struct par2_set *set, const struct subtree *tree, char *const *paths,
			uint64_t jobs, struct progress *progress);

/*
 * Start hashing the whole files. `set` and `paths` must stay valid until protect_hash_end. If only
 * one thread is available, all hashing is done before this function returns.
 */
struct protect_hash *protect_hash_begin(struct par2_set *set, const struct subtree *tree,
					char *const *paths, uint64_t jobs,
					struct progress *progress);

/*
 * Wait for the hashes, store them in the set, and free `h`. If is_wanted is false, cancel the work
 * instead; the stored hashes are then invalid. Return false, after logging, if a file could not be
 * read.
 */
bool protect_hash_end(struct protect_hash *h, bool is_wanted);

#endif
