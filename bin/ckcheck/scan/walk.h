/*
 * Walks a directory tree and reports its regular files. The entries of each directory are visited
 * in byte order. Symbolic links are followed on request, and otherwise counted.
 *
 * An --exclude pattern is matched against the last path component, or against the whole path if it
 * contains a slash. A trailing slash restricts it to directories. An excluded directory is not
 * entered.
 */
#ifndef CKCHECK_SCAN_WALK_H
#define CKCHECK_SCAN_WALK_H

#include <stdint.h>
#include <sys/stat.h>

#include "cli/opt.h"
#include "cli/progress.h"
#include "bin/ckcheck/scan/subtree.h"

struct sidecars;

/*
 * Called for each regular file. path and st are valid only during the call. Return false to stop
 * the walk.
 */
typedef bool walk_fn(void *context, const char *path, const struct stat *st);

/* The user's restrictions on a walk. */
struct walk_limits {
	struct opt_texts excluded; /* glob patterns */
	int stays_on_device; /* skip directories on other file systems */
	bool is_relative; /* match paths below the starting path (not in walk_excludes) */
};

/* The option table rows for struct walk_limits. */
#define WALK_LIMITS(config, member) \
	OPT_TEXTS("exclude", 0, config, member.excluded, "PATTERN", \
		  "skip files and directories that match PATTERN"), \
		OPT_FLAG("one-file-system", 'x', config, member.stays_on_device, \
			 "skip directories on other file systems")

struct walk_config {
	const struct subtree
		*tree; /* holds the starting path, and decides which links can be followed */
	walk_fn *fn;
	walk_fn *link_fn; /* called for each link that is not followed; may be NULL */
	/* Called for every name in a directory, before any entry is visited; may be NULL. */
	void (*name_fn)(void *context, const char *directory, const char *name);
	void *context;
	const struct walk_limits *limits; /* or NULL */
	const struct sidecars *sidecars; /* names and directories to skip silently, or NULL */
	/*
	 * If set, also visit SIDECAR_REPLACED and temporary files, because any user could hide
	 * files under those names. If not, skip that directory with a warning, and skip temporary
	 * files silently unless `sidecars` is NULL.
	 */
	bool is_exhaustive;
	bool follows_links;
	bool needs_names_only; /* fn accepts a NULL st, which saves a stat call per file */
	bool ignores_vanished; /* an entry that is removed during the walk is no failure */
	bool is_quiet; /* log errors, but not what is skipped */
	bool is_silent;
	uint64_t links_skipped; /* counts the links that are not followed, if link_fn is NULL */
	uint64_t failures; /* incremented for each unreadable file or directory */
};

/*
 * Call config->fn for each regular file below the directory `path`. An error is counted in
 * config->failures and does not stop the walk. Unless is_silent is set, log each error and each
 * skipped pipe, socket or device.
 */
void walk(const char *path, struct walk_config *config);

/* Add the operands that are directories to a tree, following any link in their own paths. */
void walk_add_operands(struct subtree *subtree, struct opt_operands operands);

/*
 * Return whether an --exclude pattern keeps a walk of `directory` from the file `path`, which must
 * be spelled as the walk would spell it, apart from a leading "./".
 */
bool walk_excludes(const struct walk_limits *limits, const char *directory, const char *path);

/* Warn if symbolic links were skipped, and suggest -L. Use this only in verbs that have -L. */
void walk_log_links(const struct walk_config *config);

/* The operands whose total size walk_count computes for the progress meter. */
struct walk_sizes {
	const struct subtree *tree;
	struct opt_operands paths;
	const struct walk_limits *limits;
	bool follows_links;
};

/*
 * Return the total size in bytes, or 0 if an operand is neither a directory nor a regular file.
 * The context is a struct walk_sizes.
 */
progress_count walk_count;

#endif
