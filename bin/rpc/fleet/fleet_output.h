/*
 * Presents the output and the outcome of each host of `rpc fleet`, with bounded memory. There are
 * four forms: prefixed lines, groups of identical results, JSON, or only files in a directory.
 *
 * In the first two forms, which are for people, control characters are always escaped, and every
 * line from a host has a prefix. A host can therefore neither control the user's terminal nor pose
 * as another host.
 */
#ifndef RPC_FLEET_FLEET_OUTPUT_H
#define RPC_FLEET_FLEET_OUTPUT_H

#include "os/out.h"
#include "bin/rpc/fleet/fleet_host.h"

enum fleet_output_form {
	FLEET_OUTPUT_LINES, /* each line as it arrives, after the name of its host */
	FLEET_OUTPUT_GROUPS, /* at the end, each distinct result with the hosts that had it */
	FLEET_OUTPUT_JSON, /* one object when a host ends */
	FLEET_OUTPUT_NONE /* only the files in the directory */
};

struct fleet_output_config {
	enum fleet_output_form form;
	const char *directory; /* also write files there (see fleet_files.h); may be NULL */
	uint64_t file_bytes_max; /* of each stream in the directory */
	bool may_truncate_files; /* the user has chosen that limit, so reaching it is no failure */
	const struct fleet_host *hosts; /* borrowed; the functions below take an index into it */
	size_t count;
	struct out *out; /* standard output; borrowed */
};

struct fleet_output;

/* Create the output. Return 0, or a negative errno if the directory cannot be prepared. */
[[nodiscard]] int fleet_output_open(struct fleet_output **out,
				    const struct fleet_output_config *config, struct err *err);

/* Prepare for a host that is about to start. Return false after an error, which is logged. */
bool fleet_output_begin(struct fleet_output *o, size_t index);

/* Release the descriptors of a host that has begun, until it begins again or ends. */
void fleet_output_pause(struct fleet_output *o, size_t index);

/* Add a piece of a host's standard output (stream 1) or standard error (stream 2). */
void fleet_output_add(struct fleet_output *o, size_t index, int stream, struct span piece);

/* Report the outcome of a host. Call this once for every host, even if it has not begun. */
void fleet_output_end(struct fleet_output *o, size_t index);

/* Return whether a write has failed, so that output has been lost. */
bool fleet_output_has_failed(const struct fleet_output *o);

/* Write what remains and free o. Return false if output has been lost. */
bool fleet_output_close(struct fleet_output *o);

#endif
