/*
 * Reads the percentage of --protect and the directories of an archive from its state.
 */
#include "bin/ckcheck/update/defaults.h"

#include <errno.h>
#include <string.h>

#include "base/path.h"
#include "bin/ckcheck/lines/manifest_tree.h"

#include "base/banned.h"

uint64_t update_defaults_redundancy(const struct update *u)
{
	const struct manifest_edit *edit = &u->lines;
	const bool is_recorded_directory =
		(edit->history.has_recovery_option != 0) == edit->has_recovery_option;
	const uint64_t recorded = edit->history.redundancy > 100 ? 0 : edit->history.redundancy;
	struct stat st;

	if (u->config->redundancy > 0 || !is_recorded_directory || edit->has_other_writer)
		return u->config->redundancy;
	/* A missing --recovery-dir means that its disk is not mounted, which --protect reports. */
	if (edit->has_recovery_option)
		return recorded;
	/* So does a dangling link in the default place. */
	return subtree_lstat(&subtree_own, edit->recovery, &st) == -ENOENT ? 0 : recorded;
}

static bool has_working_directory(struct opt_operands directories)
{
	struct path_aliases aliases;

	for (size_t d = 0; d < directories.count; d++) {
		path_aliases_find(&aliases, directories.items[d]);
		for (size_t i = 0; i < aliases.count; i++)
			if (aliases.directories[i][0] == '\0' ||
			    strcmp(aliases.directories[i], ".") == 0)
				return true;
	}
	return false;
}

/* Map each recorded directory to the index of a line below it. */
static void collect_roots(const struct manifest_edit *edit, struct map *roots)
{
	for (size_t i = 0; i < edit->count; i++) {
		const struct manifest_edit_line *line = &edit->items[i];

		if (line->name != NULL && line->root_depth > 0)
			(void)map_add(roots, manifest_tree_recorded_root(line),
				      i); /* keeps the first */
	}
}

/* Return the recorded directory of a line as its name spells it, with any leading "./". */
static char *spell_root(struct manifest_edit *edit, const struct manifest_edit_line *line)
{
	const struct span root = manifest_tree_recorded_root(line);

	return arena_copy(&edit->arena,
			  span_of(line->name, (size_t)(root.data - line->name) + root.len));
}

static struct opt_operands recorded_directories(struct manifest_edit *edit)
{
	struct map roots = { .count = 0 };
	size_t count = 0;
	char **paths;

	collect_roots(edit, &roots);
	paths = arena_alloc(&edit->arena, roots.count + 2, sizeof(*paths));
	if (edit->history.walks_base != 0)
		paths[count++] = arena_copy(&edit->arena, SPAN_LITERAL("."));
	for (size_t i = 0; i < roots.count; i++) {
		char *path = spell_root(edit, &edit->items[roots.entries[i].value]);
		struct stat st;

		/* The files of a directory that is gone are simply missing. */
		if (!subtree_is_missing(&edit->tree, subtree_stat(&edit->tree, path, &st)))
			paths[count++] = path;
	}
	paths[count] = NULL;
	map_release(&roots);
	return (struct opt_operands){ .items = paths, .count = count };
}

struct opt_operands update_defaults_directories(struct update *u, struct opt_operands operands)
{
	const struct update_config *c = u->config;

	if (has_working_directory(operands))
		u->lines.history.walks_base = 1;
	if (operands.count > 0 || !c->is_deleting || c->accepted.count > 0 ||
	    c->accepted_list != NULL)
		return operands;
	return recorded_directories(&u->lines);
}
