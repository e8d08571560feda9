/*
 * Writes the files in which `rpc fleet --output-dir` saves the result of each host. A host has up
 * to three files:
 *
 *	NAME.out	standard output, byte for byte
 *	NAME.err	standard error, byte for byte
 *	NAME.status	the state, the exit status or "-", and the reason, separated by tabs
 *
 * The files of an earlier run are renamed with the additional suffix .old, and are kept until the
 * command exits on that host again, or its output is replayed in full. A file without that suffix
 * is therefore always from the latest run that listed the host.
 *
 * Functions that return int return a negative errno on failure.
 */
#ifndef RPC_FLEET_FLEET_FILES_H
#define RPC_FLEET_FLEET_FILES_H

#include "bin/rpc/fleet/fleet_host.h"

enum {
	FLEET_FILES_NAME_BYTES = 256 /* including the NUL */
};

struct fleet_files {
	int fds[2]; /* standard output and standard error; -1 if not open */
	uint64_t sizes[2], bytes_max; /* bytes written to each stream, and their limit */
	bool is_truncated; /* a stream has exceeded bytes_max */
	bool has_write_failed; /* as on a full disk, so that a file is incomplete */
};

/*
 * Write the file name for a host and a suffix of at most 15 bytes, and return name. Different hosts
 * get different names, none of which contains a slash or starts with a dot or a dash.
 */
const char *fleet_files_name(const char *host, const char *suffix,
			     char name[static FLEET_FILES_NAME_BYTES]);

/*
 * Create the directory if necessary, and set aside the files of these hosts from an earlier run.
 * Return a descriptor of the directory, which the caller closes.
 */
[[nodiscard]] int fleet_files_prepare(const char *path, const struct fleet_host *hosts,
				      size_t count, struct err *err);

/* Create new, empty files for the two streams of a host. Close any that f has open. */
[[nodiscard]] int fleet_files_open(struct fleet_files *f, int dir_fd, const char *host,
				   struct err *err);

/* Append to standard output (stream 0) or standard error (stream 1), up to the limit. */
[[nodiscard]] int fleet_files_write(struct fleet_files *f, int stream, struct span piece,
				    struct err *err);

/* Close the streams if they are open. */
[[nodiscard]] int fleet_files_close(struct fleet_files *f, struct err *err);

/* Close the streams, delete the files that are now obsolete, and write the status file. */
[[nodiscard]] int fleet_files_finish(struct fleet_files *f, int dir_fd, const struct fleet_host *h,
				     struct err *err);

#endif
