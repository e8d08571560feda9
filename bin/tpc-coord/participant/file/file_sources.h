/*
 * Ensures that all participants of one transaction get the same bytes when they copy the same
 * source file.
 *
 * Each participant opens the source files of its `put` lines itself, at a different time, so a file
 * could change in between. The first read of a path therefore records a hash of the contents, and a
 * later read fails if the contents differ. The hash detects accidents, not attacks: a user who can
 * write to a source file chooses its contents anyway.
 *
 * Several threads may use one object at once.
 */
#ifndef TPC_COORD_PARTICIPANT_FILE_FILE_SOURCES_H
#define TPC_COORD_PARTICIPANT_FILE_FILE_SOURCES_H

#include <stdint.h>
#include <sys/stat.h>

#include "base/err.h"
#include "base/span.h"

struct file_sources;

struct file_sources *file_sources_new(void);

/* Add a reference to s, which may be NULL, and return s. file_sources_free drops one. */
struct file_sources *file_sources_share(struct file_sources *s);
void file_sources_free(struct file_sources *s);

/* Record the hash of what was read from path. Return 0, or -ESTALE if an earlier one differs. */
[[nodiscard]] int file_sources_check(struct file_sources *s, const char *path, uint64_t hash,
				     struct err *err);

struct file_source {
	const char *path;
	/* Receives the contents in order, and returns 0 or a negative errno. May be NULL. */
	int (*on_block)(void *arg, struct span block);
	void *arg;
	/* Results. */
	struct stat st; /* with only those permissions that a copy may be given */
	uint64_t hash;
};

/*
 * Read a source to its end. The call blocks. After a failure, discard the blocks.
 *
 * Return 0, the error of on_block, or another negative errno, including:
 *
 * -EINVAL  the source is not a regular file; the end of a pipe may mean that its writer has failed
 * -ESTALE  the source has changed during this read, or since an earlier one
 */
[[nodiscard]] int file_sources_read(struct file_sources *s, struct file_source *source,
				    struct err *err);

#endif
