/*
 * The state records the root of each entry as a depth, which is the number of slashes to keep from
 * the start of its name. A recorded root is therefore always a prefix of a listed name.
 */
#include "integrity/manifest/manifest_tree.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "integrity/manifest/manifest_edit.h"
#include "integrity/scan/subtree.h"
#include "os/log.h"

#include "base/banned.h"

/* A directory that is gone can be restored only from the directory above it. */
static void add_root(struct manifest_edit *l, const char *directory)
{
	char *path = mem_copy(directory, strlen(directory));

	while (subtree_add(&l->tree, path, &subtree_named) == -ENOENT && l->is_private &&
	       strlen(path) > 1) {
		char *parent = path_dir(path);

		mem_free(path);
		path = parent;
	}
	mem_free(path);
}

static void add_recorded_root(struct manifest_edit *l, const struct manifest_edit_line *line)
{
	const char *name = path_strip_dot(line->name).data, *end = name;
	char *directory;

	for (unsigned i = 0; i < line->root_depth && strchr(end, '/') != NULL; i++)
		end = strchr(end, '/') + 1;
	directory = end == name ? mem_copy(".", 1) : mem_copy(name, (size_t)(end - name));
	add_root(l, directory);
	mem_free(directory);
}

static enum exit_code refuse(const struct manifest_edit *l, const char *name)
{
	log_error("cannot use %s: it lists %s, which is outside the directories that were named; "
		  "hint: give its directory to update as an operand, name the top of the tree with "
		  "-C, or remove that entry",
		  l->name, name);
	return EXIT_DENIED;
}

static struct span directory_of(const char *name)
{
	return span_of(name, (size_t)(path_name(name) - name));
}

/* Give each line its root. The recorded roots come first, because "." would hide them. */
static enum exit_code assign_roots(struct manifest_edit *l, bool takes_working_directory)
{
	const struct manifest_edit_line *previous = NULL;
	int depth = SUBTREE_OUTSIDE;

	for (size_t i = 0; i < l->count; i++) {
		struct manifest_edit_line *line = &l->items[i];

		if (line->name == NULL)
			continue;
		if (previous == NULL ||
		    !span_equal(directory_of(line->name), directory_of(previous->name)))
			depth = subtree_root_depth(&l->tree, line->name);
		previous = line;
		if (depth < 0 && (takes_working_directory || line->root_depth > 0) &&
		    l->is_private) {
			add_recorded_root(l, line);
			depth = subtree_root_depth(&l->tree, line->name);
		}
		if (depth < 0 && takes_working_directory)
			return refuse(l, line->name);
		if (depth >= 0 && depth <= UINT8_MAX && depth != line->root_depth) {
			line->root_depth = (uint8_t)depth;
			l->is_cache_changed = true;
		}
	}
	return EXIT_YES;
}

enum exit_code manifest_tree_open(struct manifest_edit *l, struct opt_operands directories,
				  bool follows_links)
{
	const char *const own_files[] = { l->path, l->state, l->recovery };
	enum exit_code code;

	subtree_init(&l->tree, follows_links ? SUBTREE_TRUSTED_LINKS : SUBTREE_NO_LINKS);
	for (size_t i = 0; i < directories.count; i++)
		add_root(l, directories.items[i]);
	if (directories.count == 0 && !l->is_private)
		add_root(l, ".");
	(void)assign_roots(l, false); /* it refuses nothing yet */
	code = assign_roots(l, true);
	subtree_restrict_writes(&l->tree, own_files, sizeof(own_files) / sizeof(own_files[0]));
	return code;
}
