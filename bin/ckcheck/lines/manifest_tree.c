/*
 * Chooses and opens the root directories to which `ckcheck update` and `scrub` confine their access
 * to the files of a manifest.
 *
 * The state file does not store the root of an entry as a path, but as a depth: the number of
 * leading directories of the entry's name that form the root. A recorded root is therefore always a
 * prefix of a name in the manifest.
 */
#include "bin/ckcheck/lines/manifest_tree.h"

#include <errno.h>
#include <string.h>

#include "base/array.h"
#include "base/mem.h"
#include "base/path.h"
#include "os/log.h"
#include "bin/ckcheck/lines/manifest_edit.h"
#include "bin/ckcheck/scan/subtree.h"

#include "base/banned.h"

/* A directory that is gone can be restored only from the directory above it. */
static void add_root(struct manifest_edit *edit, struct span directory, bool is_restoring)
{
	char *path = mem_copy(directory.data, directory.len);

	while (subtree_add(&edit->tree, path, &subtree_named) == -ENOENT && is_restoring &&
	       strcmp(path, ".") != 0) {
		char *parent = path_dir(path);

		mem_free(path);
		path = parent;
	}
	mem_free(path);
}

struct span manifest_tree_recorded_root(const struct manifest_edit_line *line)
{
	const char *name = path_strip_dot(line->name).data, *end = name;

	for (unsigned i = 0; i < line->root_depth && strchr(end, '/') != NULL; i++)
		end = strchr(end, '/') + 1;
	if (end - name > 1)
		return span_of(name, (size_t)(end - name) - 1); /* without the trailing slash */
	return span_of(name, (size_t)(end - name)); /* "" or "/" */
}

static enum exit_code refuse(const struct manifest_edit *edit, const char *name)
{
	log_error_hint(LOG_TEXT("cannot use %s: it lists %s, which is outside the directories that "
				"were named",
				edit->name, name),
		       "run update with its directory as an operand, name the top of the tree with "
		       "-C, or remove that entry");
	return EXIT_DENIED;
}

/*
 * Return the depth of line i's root. `previous` is the result for line i - 1, which may be reused.
 */
static int depth_of(const struct manifest_edit *edit, size_t i, int previous)
{
	const char *name = edit->items[i].name, *before = i == 0 ? NULL : edit->items[i - 1].name;

	return before != NULL && span_equal(path_prefix(name), path_prefix(before))
		       ? previous
		       : subtree_root_depth(&edit->tree, name);
}

/*
 * Add to the tree the roots that the state records for the lines, which are the operands of earlier
 * updates. With is_restoring, replace a root that is gone with the directory above it.
 */
static void add_recorded_roots(struct manifest_edit *edit, bool is_restoring)
{
	int depth = SUBTREE_OUTSIDE;

	for (size_t i = 0; i < edit->count; i++) {
		const struct manifest_edit_line *line = &edit->items[i];

		if (line->name == NULL)
			continue;
		depth = depth_of(edit, i, depth); /* of its root in the tree so far, if any */
		/* Add the recorded root if the line has no root yet, or only a shallower one. */
		if (line->root_depth > 0 && depth < line->root_depth) {
			add_root(edit, manifest_tree_recorded_root(line), is_restoring);
			depth = subtree_root_depth(&edit->tree, line->name);
		}
	}
}

/*
 * Check that every listed file lies below a root, and refuse the manifest if one does not. If
 * may_use_working_directory is set, first try the working directory as a root for such a file.
 */
static enum exit_code assign_roots(struct manifest_edit *edit, bool may_use_working_directory)
{
	int depth = SUBTREE_OUTSIDE;

	for (size_t i = 0; i < edit->count; i++) {
		struct manifest_edit_line *line = &edit->items[i];

		if (line->name == NULL)
			continue;
		depth = depth_of(edit, i, depth);
		if (depth < 0 && may_use_working_directory) {
			add_root(edit, SPAN_LITERAL("."), /* is_restoring */ false);
			depth = subtree_root_depth(&edit->tree, line->name);
		}
		if (depth < 0)
			return refuse(edit, line->name);
		/* An update records a new, deeper root, if its depth fits into the state's byte. */
		if (edit->mode == EDIT_MANIFEST && depth > line->root_depth && depth <= UINT8_MAX) {
			line->root_depth = (uint8_t)depth;
			edit->is_cache_changed = true;
		}
	}
	return EXIT_YES;
}

static bool has_relative_names(const struct manifest_edit *edit, struct opt_operands directories)
{
	for (size_t i = 0; i < directories.count; i++)
		if (directories.items[i][0] != '/')
			return true;
	for (size_t i = 0; i < edit->count; i++)
		if (edit->items[i].name != NULL && edit->items[i].name[0] != '/')
			return true;
	return false;
}

bool manifest_tree_claim_state(struct manifest_edit *edit, bool is_forced)
{
	const struct state_tree here = state_tree_here(edit->state);
	const bool is_same = state_tree_is_same(&here, &edit->history.tree);

	edit->is_other_tree = !is_same && !is_forced;
	if (edit->is_other_tree) {
		log_error_hint(
			LOG_TEXT("cannot use %s in this directory: it is the state of another tree",
				 edit->state),
			"name that tree with -C DIR; to verify a copy, give it its own state "
			"with --state FILE; if the tree has moved, run 'ckcheck check' on it, "
			"and restore any damaged files; only then run update once without "
			"--delete and with --force, which records any number of edited or "
			"emptied files");
		return false;
	}
	if (!is_same) /* the verifications were those of other files */
		manifest_edit_forget_history(edit);
	edit->history.tree = here;
	return true;
}

static bool follows_links(const struct manifest_edit *edit,
			  const struct manifest_tree_config *config)
{
	return edit->mode == EDIT_MANIFEST ? config->follows_links
					   : edit->is_private && edit->history.follows_links != 0;
}

enum exit_code manifest_tree_open(struct manifest_edit *edit,
				  const struct manifest_tree_config *config)
{
	const char *const own_files[] = { edit->path, edit->state, edit->recovery };
	const struct opt_operands directories = config->directories;
	bool may_use_working_directory;
	enum exit_code code;

	if (has_relative_names(edit, directories) &&
	    !manifest_tree_claim_state(edit, config->is_forced))
		return EXIT_USAGE;
	subtree_init(&edit->tree,
		     follows_links(edit, config) ? SUBTREE_TRUSTED_LINKS : SUBTREE_NO_LINKS);
	for (size_t i = 0; i < directories.count; i++)
		add_root(edit, span_str(directories.items[i]), /* is_restoring */ false);
	/* The state may widen the tree only if no other user can have changed it. */
	if (edit->is_private)
		add_recorded_roots(edit, config->is_restoring);
	may_use_working_directory = edit->is_private || directories.count == 0;
	code = assign_roots(edit, may_use_working_directory);
	subtree_restrict_writes(&edit->tree, own_files, ARRAY_COUNT(own_files));
	return code;
}
