/*
 * Handles files that are in the manifest and still exist, but that the directory walk of
 * `ckcheck update` did not visit. Decides whether each was moved or excluded.
 *
 * The walk normally visits every listed file, and this module then makes no per-file system calls.
 */
#include "bin/ckcheck/update/unreached.h"

#include <string.h>
#include <sys/stat.h>

#include "base/num.h"
#include "base/path.h"
#include "os/log.h"
#include "bin/ckcheck/manifest/entry_name.h"
#include "bin/ckcheck/scan/failure_sample.h"
#include "bin/ckcheck/scan/walk.h"

#include "base/banned.h"

struct file_id {
	uint64_t device, inode;
};

/*
 * Mark all lines of a file as LINE_MISSING, starting with its `first`. Unless the file has moved,
 * it is excluded.
 */
static void set_missing(struct update *u, size_t first, bool has_moved)
{
	size_t index = first;

	do {
		struct manifest_edit_line *l = &u->lines.items[index];

		l->state = LINE_MISSING;
		if (!has_moved)
			l->stamp.has_failed = false; /* so that --delete may remove the entry */
		index = l->next;
	} while (index != 0);
}

/* Return false if the file cannot be examined, or has hard links. */
static bool identify(const struct update *u, const char *path, struct file_id *id_out)
{
	struct stat st;

	if (subtree_stat_regular(&u->lines.tree, path, &st) < 0 || st.st_nlink > 1)
		return false;
	*id_out = (struct file_id){ .device = st.st_dev, .inode = st.st_ino };
	return true;
}

/* Return whether this is the first line of a name below `directory` that the walk has not found. */
static bool is_unreached(const struct update *u, size_t index, const char *directory)
{
	const struct manifest_edit_line *l = &u->lines.items[index];
	struct span name;

	if (update_has_note(u, l, NOTE_REACHED) || l->name == NULL || l->first != index)
		return false;
	name = path_strip_dot(l->name);
	/* entry_name_is_within takes every name to be below ".", so rule out two cases first. */
	if ((name.data[0] == '/') != (directory[0] == '/'))
		return false; /* only one of the two paths is absolute */
	if (strncmp(name.data, "../", 3) == 0 && strstr(directory, "..") == NULL)
		return false; /* only the name leads out of the working directory */
	return entry_name_is_within(l->name, directory);
}

/* Return whether the line is the first of a regular file that exists, but was not reached. */
static bool is_unreached_file(const struct update *u, size_t index, const char *directory)
{
	return is_unreached(u, index, directory) && u->lines.items[index].state != LINE_MISSING &&
	       !u->lines.items[index].is_symlink;
}

/*
 * Find the listed files that the walk has reached only under an unlisted name, with the same device
 * and inode, and mark them as moved.
 */
static void find_moved(struct update *u, struct opt_operands directories)
{
	struct map files; /* struct file_id -> index of the first line */
	struct file_id id;

	map_init(&files, 0);
	for (size_t d = 0; d < directories.count; d++)
		for (size_t i = 0; i < u->lines.loaded_count; i++)
			if (is_unreached_file(u, i, directories.items[d]) &&
			    identify(u, u->lines.items[i].name, &id))
				(void)map_add(&files, span_of(&id, sizeof(id)),
					      i); /* keeps the first */
	/* Look up each unlisted file. Their paths are stored back to back, terminated by NUL. */
	for (size_t at = 0; at < u->unlisted.size && files.count > 0;
	     at += strlen(u->unlisted.data + at) + 1) {
		const uint64_t *index = identify(u, u->unlisted.data + at, &id)
						? map_find(&files, span_of(&id, sizeof(id)))
						: NULL;

		if (index != NULL && u->lines.items[*index].state != LINE_MISSING)
			set_missing(u, *index, /* has_moved */ true);
	}
	map_release(&files);
}

/* Return whether the entry is the evidence of a failure, other than that the file became empty. */
static bool has_failed(const struct update *u, const struct manifest_edit_line *l)
{
	struct stat st;
	int r;

	if (l->condition != CONDITION_CORRUPT && l->condition != CONDITION_DOUBTFUL)
		return false;
	r = subtree_stat_regular(&u->lines.tree, l->name, &st);
	return r == 0 ? st.st_size > 0 : subtree_is_unknown(r);
}

/*
 * Mark the listed files that match --exclude as missing, so that --delete removes their entries. A
 * mistaken pattern ends the protection of files that exist, so this warns even with --quiet.
 */
static void drop_excluded(struct update *u, struct opt_operands directories)
{
	struct failure_sample names = { .count = 0 };

	for (size_t d = 0; d < directories.count; d++) {
		for (size_t i = 0; i < u->lines.loaded_count; i++) {
			const struct manifest_edit_line *l = &u->lines.items[i];

			if (!is_unreached(u, i, directories.items[d]))
				continue;
			if (l->state == LINE_MISSING && !update_must_keep(u, l))
				continue; /* an ordinary missing file, which --delete handles */
			if (!walk_excludes(&u->config->check.limits, directories.items[d], l->name))
				continue;
			if (!u->config->is_forced && has_failed(u, l))
				continue; /* dropping the checksum of a failed file needs --force */
			set_missing(u, i, /* has_moved */ false);
			update_note(u, l, NOTE_EXCLUDED);
			failure_sample_add(&names, l->name);
		}
	}
	if (names.count > 0)
		log_warning("%s: --exclude and --delete drop %llu listed file%s%s", u->lines.name,
			    (unsigned long long)names.count, num_plural(names.count),
			    failure_sample_text(&names));
}

void unreached_resolve(struct update *u, struct opt_operands directories)
{
	if (u->unlisted.size > 0)
		find_moved(u, directories);
	if (u->config->is_deleting && u->config->check.limits.excluded.count > 0)
		drop_excluded(u, directories);
}
