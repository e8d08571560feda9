/*
 * The files of rpc fleet --output-dir. Each host has up to three:
 *
 *	NAME.out	standard output, byte for byte
 *	NAME.err	standard error, byte for byte
 *	NAME.status	the state, the exit status or "-", and the reason, separated by tabs
 *
 * Functions that return int return a negative errno on failure.
 */
#ifndef RPC_FLEET_FLEET_FILES_H
#define RPC_FLEET_FLEET_FILES_H

#include "rpc/fleet/fleet_host.h"

enum {
	FLEET_FILES_NAME_BYTES = 256 /* including the NUL */
};

struct fleet_files {
	int fds[2]; /* standard output and standard error; -1 if not open */
};

/*
 * Write the file name for a host and a suffix of at most 7 bytes, and return name. Different hosts
 * get different names, none of which contains a slash or starts with a dot or a dash.
 */
const char *fleet_files_name(const char *host, const char *suffix,
			     char name[static FLEET_FILES_NAME_BYTES]);

/*
 * Create the directory if necessary, and delete the files that an earlier run left for these hosts.
 * Return a descriptor of the directory, which the caller closes.
 */
int fleet_files_prepare(const char *path, const struct fleet_host *hosts, size_t count,
			struct err *err) __attribute__((warn_unused_result));

/* Create new, empty files for the two streams of a host. Close any that f has open. */
int fleet_files_open(struct fleet_files *f, int dir_fd, const char *host, struct err *err)
	__attribute__((warn_unused_result));

/* Append to standard output (stream 0) or standard error (stream 1). */
int fleet_files_write(const struct fleet_files *f, int stream, struct span piece, struct err *err)
	__attribute__((warn_unused_result));

/* Close the streams if they are open, and write the status file. */
int fleet_files_finish(struct fleet_files *f, int dir_fd, const struct fleet_host *h,
		       struct err *err) __attribute__((warn_unused_result));

#endif
