/*
 * Identifies the directory tree that an archive's state file describes, to distinguish that tree
 * from its copies.
 *
 * The tree is identified by its absolute path, or by its path from the state file's directory. That
 * directory is identified by its inode and birth time, or by its path if those are unstable. Device
 * numbers are not used, because they change between boots. A directory in a file system snapshot
 * can therefore be told from the original only by its path.
 */
#include "bin/ckcheck/state/state_tree.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "base/path.h"
#include "codec/hash/xxh.h"
#include "os/fd.h"
#include "bin/ckcheck/scan/sidecars.h"
#include "bin/ckcheck/scan/subtree.h"
#include "bin/ckcheck/state/stamp.h"

#include "base/banned.h"

/* Hash the inode and birth time of a directory or, if they are unstable, its path. */
static uint64_t identify(const char *directory)
{
	const int fd = subtree_open(&subtree_own, directory, O_PATH | O_DIRECTORY);
	uint64_t hash;
	struct statx stx;

	if (fd >= 0 && stamp_is_dependable(&subtree_own, directory) &&
	    statx(fd, "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME, &stx) == 0) {
		const bool has_birth = (stx.stx_mask & STATX_BTIME) != 0;
		const uint64_t fields[] = { stx.stx_ino,
					    has_birth ? (uint64_t)stx.stx_btime.tv_sec : 0,
					    has_birth ? stx.stx_btime.tv_nsec : 0 };

		hash = xxh3(span_of(fields, sizeof(fields)), 0);
	} else {
		hash = xxh3(span_str(directory), 0);
	}
	fd_release(fd);
	return hash;
}

uint64_t state_tree_home(const char *state)
{
	char *directory = path_dir(state);
	const uint64_t hash = xxh3(span_str(path_name(state)), identify(directory));

	mem_free(directory);
	return hash;
}

/* Hash the relative path between the directories of two files, which have absolute paths. */
static uint64_t hash_route(const char *from, const char *to)
{
	size_t common = 0;
	uint64_t steps_up = 0;

	for (size_t i = 0; from[i] == to[i] && from[i] != '\0'; i++)
		if (from[i] == '/')
			common = i + 1;
	for (const char *c = from + common; *c != '\0'; c++)
		steps_up += *c == '/';
	return xxh3(span_of(to + common, (size_t)(path_name(to) - to) - common), steps_up);
}

struct state_tree state_tree_here(const char *state)
{
	char *inside = sidecars_path("file", ""), *here = path_dir(inside);
	const struct state_tree tree = { .home = state_tree_home(state),
					 .path = xxh3(span_str(here), 0),
					 .route = hash_route(state, inside) };

	mem_free(inside);
	mem_free(here);
	return tree;
}

bool state_tree_is_same(const struct state_tree *now, const struct state_tree *then)
{
	return then->path == 0 || now->path == then->path || now->route == then->route;
}
