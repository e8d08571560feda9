/*
 * Keeps `ckcheck sum -o` from recording damage as good when it replaces the manifest of an archive.
 *
 * The new manifest is refused if an update would find a damaged file, keep a failure, or miss a
 * disk. Each file is hashed with its old algorithm too, so this also works if the algorithm is
 * replaced.
 */
#ifndef CKCHECK_SUM_SUM_GUARD_H
#define CKCHECK_SUM_SUM_GUARD_H

#include "bin/ckcheck/scan/hash_file.h"

struct manifest_edit;
struct sum_guard;
struct walk_limits;

/*
 * Load the old version of `manifest`, whose names are relative to `directory` unless that is NULL.
 * Return NULL, which the other functions accept, if it has no state file or cannot be loaded.
 */
struct sum_guard *sum_guard_new(const char *manifest, const char *directory);
void sum_guard_free(struct sum_guard *guard);

/* Return the old manifest with its state, or NULL. */
const struct manifest_edit *sum_guard_lines(const struct sum_guard *guard);

/* Look for renamed files. Call this before the first job, in the directory of the names. */
void sum_guard_begin(struct sum_guard *guard);

/* Add the old algorithms of its file to a job. */
void sum_guard_prepare_job(const struct sum_guard *guard, struct hash_job *job);

/*
 * Note a file that gets a line in the new manifest. Its name must be valid in the working
 * directory.
 */
void sum_guard_add_result(struct sum_guard *guard, const struct hash_job *job);

/*
 * Judge the files. Call this after the last result, in the same directory. The files that `limits`
 * excludes do not count as missing.
 */
void sum_guard_end(struct sum_guard *guard, const struct walk_limits *limits);

/* Return whether the new manifest may replace the old one. If not, log the reason. */
bool sum_guard_allows(const struct sum_guard *guard);

#endif
