/*
 * Keeps `ckcheck parity --replace` from discarding the parity that could repair a corrupt file. A
 * file counts as corrupt if it does not match the old set, although its mtime and its ctime are
 * both older than that set.
 */
#ifndef CKCHECK_STANDALONE_PARITY_GUARD_H
#define CKCHECK_STANDALONE_PARITY_GUARD_H

#include <sys/stat.h>

#include "bin/ckcheck/raid/raid_set.h"

/* A zeroed guard allows every replacement. */
struct parity_guard {
	struct raid_set old;
	const struct parity_set *set; /* the new one */
	struct parity_set *regrouped; /* its checksums by the old block size, if that is another */
};

/*
 * Load the old set from the first readable parity file of `set`, whose checksums are about to be
 * computed.
 */
void parity_guard_open(struct parity_guard *guard, const struct subtree *tree,
		       const struct parity_set *set);
void parity_guard_release(struct parity_guard *guard);

/* Note the bytes at offset `at` of a data file, as for parity_add_crc. */
void parity_guard_add(struct parity_guard *guard, size_t file, uint64_t at, struct span bytes);

/* Return whether no data file is corrupt, and otherwise log that. `stats` describes these files. */
bool parity_guard_allows(const struct parity_guard *guard, const struct stat *stats);

#endif
