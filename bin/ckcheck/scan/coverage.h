/*
 * Counts the files in a directory tree that `ckcheck check -r` could not verify, because no
 * manifest, PAR2 set or parity set lists them. Files are identified by device and inode, so the
 * spelling of a name does not matter, and hard links count once.
 */
#ifndef CKCHECK_SCAN_COVERAGE_H
#define CKCHECK_SCAN_COVERAGE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

/* Zero-initialize it. All fields are private. */
struct coverage {
	struct coverage_file *files;
	size_t count, cap;
	bool is_sorted;
	uint64_t good, bad; /* verdicts */
};

/* Add a file of the tree. All files must be added before the first verdict. */
void coverage_add_file(struct coverage *c, const struct stat *st);

/* Count the verdict for a listed file, which may be missing. Do nothing if `c` is NULL. */
void coverage_add_verdict(struct coverage *c, const char *path, bool is_ok);

/* Log the counts. If is_quiet is set, do so only if some files are not covered. */
void coverage_log(struct coverage *c, size_t manifest_count, bool is_quiet);

/* Free the list of files. */
void coverage_release(struct coverage *c);

#endif
