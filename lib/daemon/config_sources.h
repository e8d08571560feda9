/*
 * Reads the files that make up a daemon's configuration: first the main file, FILE, and then the
 * fragments, which are the files FILE.d/NAME.conf, in bytewise order of their names.
 *
 * Each file, and the directory FILE.d, must be trusted, which means that only root or the daemon's
 * user can change it (os/fs/trust.h). Only regular files and /dev/null are read, so that a named
 * pipe cannot block a running daemon.
 */
#ifndef DAEMON_CONFIG_SOURCES_H
#define DAEMON_CONFIG_SOURCES_H

#include <stddef.h>

#include "base/arena.h"
#include "base/err.h"
#include "codec/ini_syntax.h"

enum {
	CONFIG_SOURCES_FILE_BYTES = 8 << 20
};

struct config_sources {
	struct ini_source *items;
	size_t count;
	size_t cap; /* private */
	bool has_main_file;
	struct arena memory; /* private */
};

/*
 * Read path and its fragments. If is_optional, path itself need not exist. /dev/null has no
 * fragments. Call config_sources_release after a failure too. Return 0 or a negative errno:
 *
 * -EACCES  a file is unreadable, or an untrusted user can change it
 * -EINVAL  a file is too large or not a regular file
 */
[[nodiscard]] int config_sources_read(struct config_sources *sources, const char *path,
				      bool is_optional, struct err *err);

/* Return false if the directory of a client's default file is absent or hidden (file_is_hidden). */
bool config_sources_are_reachable(const char *path);

/* Free the paths and the contents. */
void config_sources_release(struct config_sources *sources);

#endif
