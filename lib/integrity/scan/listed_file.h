/*
 * Opens the files of an archive or a recovery set, whose names another user may control.
 *
 * safe_path_resolve_strict decides which links are trusted. The rules are enforced on descriptors,
 * so exchanging a file or a directory at any moment cannot defeat them.
 */
#ifndef INTEGRITY_SCAN_LISTED_FILE_H
#define INTEGRITY_SCAN_LISTED_FILE_H

#include <errno.h>
#include <stdbool.h>
#include <sys/stat.h>

#include "base/err.h"
#include "base/span.h"

/* Which symbolic links in a path are followed. */
enum link_policy {
	LINKS_ALL, /* as open(2) does; the type of the file is not checked either */
	LINKS_TRUSTED,
	LINKS_TRUSTED_DIRECTORIES /* never one in the last component */
};

/* Errors, in addition to those of open(2). */
enum {
	LISTED_LEASED = -EAGAIN, /* the wait for a lease has timed out (os/fd.h) */
	LISTED_NOT_REGULAR = -ENXIO,
	LISTED_UNTRUSTED_LINK = -EXDEV
};

/* Open a regular file for reading. Return a descriptor or a negative errno. */
int listed_file_open(const char *path, enum link_policy links) __attribute__((warn_unused_result));

/*
 * Get the status of the file that listed_file_open would open. Return 0 or a negative errno. `st`
 * is also set for LISTED_NOT_REGULAR.
 */
int listed_file_stat(const char *path, enum link_policy links, struct stat *st);

/* Return whether an error of these functions means that the file counts as missing. */
bool listed_file_is_missing(int error);

/* Describe an error of these functions in `err`, and return it. */
int listed_file_explain(struct err *err, int error);

/* Remembers a directory, to examine many files in a row quickly. */
struct listed_cursor {
	struct span directory; /* private: of the previous file, with the final slash */
	bool is_plain; /* private: `directory` exists, and has no links */
	int fd; /* private: of `directory`, or negative if it is not open */
};

#define LISTED_CURSOR_INIT { .directory = { .data = "" }, .is_plain = true, .fd = -1 }

/*
 * Like listed_file_stat, but a concurrent rename can defeat the rules, so use it only to decide
 * what to open. `links` must not be LINKS_ALL, and `path` must stay valid until the next call.
 */
int listed_cursor_stat(struct listed_cursor *c, const char *path, enum link_policy links,
		       struct stat *st);

/* Close the cursor's directory. */
void listed_cursor_release(struct listed_cursor *c);

#endif
