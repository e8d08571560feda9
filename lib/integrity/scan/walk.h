/*
 * The regular files below a path, in byte order of their names folder by folder. Symbolic links are
 * followed where that is asked for, and else counted (the path itself may always be one).
 *
 * A pattern of --exclude is for the last part of a path, or, where it has a slash within, for all
 * of it; with a slash at its end it is for folders alone. An excluded folder is not entered.
 */
#ifndef INTEGRITY_SCAN_WALK_H
#define INTEGRITY_SCAN_WALK_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

#include "cli/opt.h"
#include "cli/progress.h"

/* One regular file; false ends the walk. */
typedef bool walk_fn(void *context, const char *path, const struct stat *st);

/* What the user keeps a walk from. */
struct walk_limits {
	struct opt_texts excluded; /* patterns */
	int stays_on_device; /* folders of other file systems are not entered */
};

/* The rows of an option table for them. */
#define WALK_LIMITS(config, member) \
	{ .name = "exclude", \
	  .kind = OPT_TEXTS, \
	  .argument = "PATTERN", \
	  .offset = offsetof(struct config, member.excluded), \
	  .help = "skip files and directories that match PATTERN (up to 16 times)" }, \
	{ \
		.name = "one-file-system", .letter = 'x', .kind = OPT_FLAG, .value = 1, \
		.offset = offsetof(struct config, member.stays_on_device), \
		.help = "skip directories on other file systems" \
	}

struct walk_config {
	walk_fn *fn;
	void *context;
	const struct walk_limits *limits; /* NULL: there are none */
	bool follows_links;
	bool needs_names_only; /* st may be NULL: the walk need not wait for each file */
	bool is_silent;
	uint64_t links_skipped; /* raised for each link that was not followed */
	uint64_t failures; /* raised for each file and folder that could not be read */
};

/*
 * Calls fn for each file. What cannot be entered or read is told on stderr as it comes, and so is
 * what is skipped, pipes, sockets and devices.
 */
void walk(const char *path, struct walk_config *config);

/* Warns of links that were left out, if there are any, where the verb can follow them. */
void walk_log_links(const struct walk_config *config);

/* For struct progress: what the files and folders hold. */
struct walk_sizes {
	struct opt_operands paths;
	const struct walk_limits *limits;
	bool follows_links;
};

progress_count walk_count; /* of a struct walk_sizes */

#endif
