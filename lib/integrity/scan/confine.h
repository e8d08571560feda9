/*
 * Restricts a manifest or set that the user did not choose to the regular files below a directory.
 * Symbolic links and ".." are allowed as long as they lead to such a file.
 *
 * The check precedes the open, so it does not stop a process that replaces files at the same time.
 */
#ifndef INTEGRITY_SCAN_CONFINE_H
#define INTEGRITY_SCAN_CONFINE_H

#include <stdbool.h>

struct confine {
	const char *root; /* canonical path of the directory; NULL allows everything */
	char *directory; /* private: the last directory that was found to be below root */
};

/*
 * Return why the file at `path` must not be read, or NULL if it may be. A missing file is judged by
 * its nearest existing directory. Call confine_release whenever the working directory changes.
 */
const char *confine_refusal(struct confine *c, const char *path);

/* Return whether `path`, of any type, is the canonical directory `root` or leads below it. */
bool confine_is_below(const char *root, const char *path);

/* Log how to check a manifest or set for which a file was refused. */
void confine_log_hint(const char *manifest);

/* Free the cached directory. `c` stays usable. */
void confine_release(struct confine *c);

#endif
