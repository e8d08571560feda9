/*
 * Merges the lines of an archive's manifest with those of its copy.
 *
 * The loaded lines are taken out of the manifest in memory, and are appended to it again one by
 * one, each from the version that wins. The names that only the copy lists follow at the end.
 */
#include "engine/ckcheck/archive/manifest_merge.h"

#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "collections/map.h"
#include "engine/ckcheck/archive/manifest_copy.h"
#include "engine/ckcheck/lines/line_verdict.h"
#include "engine/ckcheck/lines/origins.h"
#include "engine/ckcheck/scan/chdir.h"
#include "engine/ckcheck/scan/hash_pool.h"
#include "engine/ckcheck/scan/walk.h"

#include "base/banned.h"

/* What has become of the file of an entry in the copy. */
enum whereabouts {
	FILE_IN_PLACE, /* or not examined */
	FILE_DISPLACED, /* the entry's name may no longer lead to it */
	FILE_RENAMED, /* it is the file of a disputed line */
	FILE_CONVERTED /* it matches the entry, which the manifest has with another algorithm */
};

struct merge {
	struct manifest_edit *result;
	struct manifest_edit loaded; /* only the lines and their index */
	struct manifest_copy copy;
	struct map symlinks; /* the name of each link in the copy -> index of its line */
	enum whereabouts *files; /* by the index of the entry's first line in the copy */
};

static bool is_usable(const struct merge *m, const struct manifest_edit_line *old)
{
	return old != NULL && old->name != NULL && !old->has_extra &&
	       (old->has_record || !m->copy.needs_record);
}

/* Return whether two lines may have the same algorithm, so that their checksums can be compared. */
static bool is_comparable(const struct manifest_edit_line *a, const struct manifest_edit_line *b)
{
	return ((a->algs | a->algs_fallback) & (b->algs | b->algs_fallback)) != 0;
}

/* Return the line of the entry `first` that has the checksum of `wanted`, or NULL. */
static const struct manifest_edit_line *find_equal(const struct manifest_edit *lines,
						   const struct manifest_edit_line *first,
						   const struct manifest_edit_line *wanted)
{
	while (first != NULL &&
	       !(is_comparable(first, wanted) && span_equal(first->digest, wanted->digest)))
		first = manifest_edit_next(lines, first);
	return first;
}

/*
 * Return whether the file is missing, or still in the version that the copy's line `old` describes.
 */
static bool has_old_version(const struct manifest_edit_line *old,
			    const struct manifest_edit_line *loaded)
{
	struct stamp now;
	struct stat st;

	if (subtree_stat(&subtree_named, old->name, &st) < 0)
		return true;
	now = stamp_of(&st);
	if (!stamp_is_none(&old->stamp))
		return stamp_age(&now, &old->stamp) == STAMP_SAME;
	/* Without a record, the file must be newer than the loaded line, but not than the copy. */
	return stamp_age(&now, &loaded->stamp) == STAMP_NEWER &&
	       stamp_age(&now, &old->stamp) != STAMP_NEWER;
}

/* Return whether another program has added or changed the entry that starts at this loaded line. */
static bool is_foreign_entry(const struct merge *m, size_t index)
{
	const struct manifest_edit_line *loaded = &m->loaded.items[index], *old;

	if (loaded->name == NULL || loaded->is_symlink || loaded->first != index)
		return false;
	old = manifest_edit_find(&m->copy.lines, span_str(loaded->name));
	return old == NULL || find_equal(&m->loaded, loaded, old) == NULL;
}

/* Dispute the first line of a foreign entry if its file belongs to another entry of the copy. */
static void dispute_if_renamed(struct merge *m, struct origins *origins,
			       struct manifest_edit_line *loaded)
{
	const struct manifest_edit *copy = &m->copy.lines;
	const struct manifest_edit_line *own = manifest_edit_find(copy, span_str(loaded->name));
	const struct origin *origin;
	struct stamp now;
	struct stat st;
	bool may_hide_damage;

	if (own != NULL && m->files[own->first] == FILE_IN_PLACE)
		return;
	if (subtree_stat_regular(&copy->tree, loaded->name, &st) < 0)
		return;
	now = stamp_of(&st);
	now.access = file_access_of(&st);
	origin = origins_find(origins, loaded->name, &now, /* copies */ NULL);
	if (origin == NULL || &copy->items[origin->line] == own)
		return;
	may_hide_damage =
		find_equal(&m->loaded, loaded, &copy->items[origin->line]) == NULL &&
		change_judge(&copy->tree, loaded->name, &now, &origin->stamp, NULL) != CHANGE_EDIT;
	if (!may_hide_damage && m->result->mode != EDIT_MANIFEST)
		return;
	loaded->is_disputed = true;
	m->files[origin->line] = FILE_RENAMED;
}

/* Set is_disputed in the loaded lines, and fill m->files. */
static void find_renames(struct merge *m, const struct walk_limits *limits)
{
	struct manifest_edit *copy = &m->copy.lines;
	struct origins origins;
	size_t next = 0;

	while (next < m->loaded.count && !is_foreign_entry(m, next))
		next++;
	if (next == m->loaded.count)
		return; /* no file needs to be examined */
	origins_init(&origins, copy);
	for (size_t i = 0; i < copy->count; i++)
		if (is_usable(m, &copy->items[i]) &&
		    !walk_excludes(limits, ".", copy->items[i].name) &&
		    origins_add_if_displaced(&origins, copy, i))
			m->files[i] = FILE_DISPLACED;
	for (; next < m->loaded.count; next++)
		if (is_foreign_entry(m, next))
			dispute_if_renamed(m, &origins, &m->loaded.items[next]);
	origins_release(&origins);
	for (size_t i = 0; i < copy->count; i++)
		copy->items[i].state = LINE_KEPT; /* the verb examines the files again */
}

/* Return whether a loaded entry has no line that can be compared with the copy's line `old`. */
static bool has_other_algorithm(const struct merge *m, const struct manifest_edit_line *old,
				const struct manifest_edit_line *loaded)
{
	while (loaded != NULL && !is_comparable(old, loaded))
		loaded = manifest_edit_next(&m->loaded, loaded);
	return loaded == NULL;
}

struct conversion_job {
	struct hash_job hash;
	size_t line; /* in the copy */
};

static void on_conversion_read(void *context, void *done)
{
	const struct conversion_job *job = done;
	struct merge *m = context;

	if (job->hash.verdict == HASH_DONE && hash_match_name(&job->hash) != NULL)
		m->files[job->line] = FILE_CONVERTED;
}

/* Use the old checksums to verify the unedited files whose algorithm has changed. */
static void verify_conversions(struct merge *m, const struct verify_config *config)
{
	const struct hash_pool_config reading = { .jobs = config->jobs,
						  .job_size = sizeof(struct conversion_job),
						  .done = on_conversion_read,
						  .context = m,
						  .progress =
							  (enum progress_mode)config->progress };
	const struct manifest_edit *copy = &m->copy.lines;
	struct hash_pool *pool = NULL;

	for (size_t i = 0; i < copy->count; i++) {
		const struct manifest_edit_line *old = &copy->items[i], *loaded;
		struct conversion_job *job;

		if (!is_usable(m, old) || old->is_symlink || old->first != i)
			continue;
		loaded = manifest_edit_find(&m->loaded, span_str(old->name));
		if (loaded == NULL || m->files[i] == FILE_RENAMED ||
		    !has_other_algorithm(m, old, loaded) || !has_old_version(old, loaded))
			continue;
		if (pool == NULL)
			pool = hash_pool_open(&reading);
		job = hash_pool_job(pool, span_str(old->name));
		job->line = i;
		manifest_edit_prepare_job(copy, old, &job->hash);
		hash_pool_submit(pool);
	}
	if (pool != NULL)
		hash_pool_close(pool);
}

/* Return whether the copy's entry replaces the loaded one. Both are given by their first lines. */
static bool does_copy_win(const struct merge *m, const struct manifest_edit_line *old_first,
			  const struct manifest_edit_line *loaded_first)
{
	const struct manifest_edit *copy = &m->copy.lines;
	bool has_equal = false;

	for (const struct manifest_edit_line *old = old_first; old != NULL;
	     old = manifest_edit_next(copy, old)) {
		const bool is_equal = find_equal(&m->loaded, loaded_first, old) != NULL;

		has_equal = has_equal || is_equal;
		if (is_equal || !is_usable(m, old))
			continue;
		if (line_verdict_has_failed(copy, old))
			return true;
		if (loaded_first->is_disputed || m->files[old->first] == FILE_RENAMED)
			return true;
		for (const struct manifest_edit_line *loaded = loaded_first; loaded != NULL;
		     loaded = manifest_edit_next(&m->loaded, loaded))
			if (is_comparable(old, loaded))
				return has_old_version(old, loaded);
	}
	/* Unless a checksum is equal, the algorithm has changed. */
	return !has_equal && is_usable(m, old_first) &&
	       m->files[old_first->first] != FILE_CONVERTED &&
	       has_old_version(old_first, loaded_first);
}

/*
 * Append a line of the copy that the manifest lacks. An update writes it in the manifest's format.
 */
static void restore_line(struct merge *m, const struct manifest_edit_line *old)
{
	struct manifest_edit *edit = m->result;
	struct manifest_edit_line *line = manifest_edit_append_line(edit, old);
	const struct manifest_edit_line *loaded =
		manifest_edit_find(&m->loaded, span_str(old->name));
	const bool has_other_terminator = m->copy.lines.is_zero != edit->is_zero;

	line->is_returned = true;
	line->has_disputed_file = m->files[old->first] == FILE_RENAMED;
	line->is_converted = loaded != NULL && has_other_algorithm(m, old, loaded);
	if (edit->mode != EDIT_MANIFEST)
		return;
	edit->is_changed = true;
	if (line->is_symlink && has_other_terminator) {
		(void)manifest_edit_put_symlink(edit, line, old->name, manifest_edit_target(old));
	} else if (!line->is_symlink && (has_other_terminator || line->style != edit->style)) {
		const bool fits =
			manifest_can_name(edit->style, edit->is_zero, span_str(old->name));

		line->style = (uint8_t)(fits ? edit->style : MANIFEST_TAGGED);
		manifest_edit_rewrite(edit, line, manifest_edit_alg_of(edit, old),
				      (const uint8_t *)old->digest.data);
	}
}

static void restore_entry(struct merge *m, const struct manifest_edit_line *old)
{
	for (; old != NULL; old = manifest_edit_next(&m->copy.lines, old))
		if (is_usable(m, old))
			restore_line(m, old);
}

static void copy_record(struct manifest_edit_line *line, const struct manifest_edit_line *source)
{
	line->stamp = source->stamp;
	line->verified_s = source->verified_s;
	line->birth = source->birth;
	line->condition = source->condition;
	line->marks = source->marks;
	line->mount_level = source->mount_level;
	line->root_depth = source->root_depth;
	line->is_denied = source->is_denied;
	line->is_replaced = source->is_replaced;
}

/*
 * Append a loaded line. `old` is the copy's line with the same contents, or NULL. A record is keyed
 * by the text of its line, so a run that leaves the copy as it is uses the copy's text.
 */
static void keep_line(struct merge *m, const struct manifest_edit_line *loaded,
		      const struct manifest_edit_line *old)
{
	const bool uses_old_text = old != NULL && m->result->mode != EDIT_MANIFEST;
	const bool uses_old_record = old != NULL && old->has_record && !loaded->has_record;

	copy_record(manifest_edit_append_line(m->result, uses_old_text ? old : loaded),
		    uses_old_record ? old : loaded);
}

/* Handle a line whose name the copy lacks. `first` is the first loaded line of that name. */
static void add_foreign_line(struct merge *m, const struct manifest_edit_line *loaded,
			     const struct manifest_edit_line *first)
{
	if (!first->is_disputed)
		manifest_edit_append_line(m->result, loaded)->is_foreign = true;
	else if (m->result->mode == EDIT_MANIFEST && loaded == first)
		(void)manifest_edit_append_line(m->result, loaded); /* it has is_disputed */
}

static void merge_file(struct merge *m, const struct manifest_edit_line *loaded)
{
	const struct span name = span_str(loaded->name);
	const struct manifest_edit_line *old = manifest_edit_find(&m->copy.lines, name);
	const struct manifest_edit_line *first = &m->loaded.items[loaded->first];
	const struct manifest_edit_line *merged = manifest_edit_find(m->result, name);

	if (merged != NULL && merged->is_returned)
		return; /* the copy has won at an earlier line of this file */
	if (old == NULL)
		add_foreign_line(m, loaded, first);
	else if (merged == NULL && does_copy_win(m, old, first))
		restore_entry(m, old);
	else
		keep_line(m, loaded, find_equal(&m->copy.lines, old, loaded));
}

/* The target of a link is no checksum that could be lost, so the loaded line always wins. */
static void merge_symlink(struct merge *m, const struct manifest_edit_line *loaded)
{
	const uint64_t *index = map_find(&m->symlinks, path_strip_dot(loaded->name));
	struct manifest_edit_line *old = index == NULL ? NULL : &m->copy.lines.items[*index];

	if (old != NULL)
		old->is_reached = true;
	if (old != NULL && strcmp(manifest_edit_target(old), manifest_edit_target(loaded)) != 0)
		old = NULL;
	keep_line(m, loaded, old);
	m->result->items[m->result->count - 1].is_reached = false;
}

static void merge_lines(struct merge *m, const struct walk_limits *limits)
{
	const struct manifest_edit *copy = &m->copy.lines;

	for (size_t i = 0; i < copy->count; i++)
		if (copy->items[i].is_symlink) /* the first of several lines stays */
			(void)map_add(&m->symlinks, path_strip_dot(copy->items[i].name), i);
	for (size_t i = 0; i < m->loaded.count; i++) {
		const struct manifest_edit_line *loaded = &m->loaded.items[i];

		if (loaded->name == NULL)
			keep_line(m, loaded, NULL);
		else if (loaded->is_symlink)
			merge_symlink(m, loaded);
		else
			merge_file(m, loaded);
	}
	for (size_t i = 0; i < copy->count; i++) {
		const struct manifest_edit_line *old = &copy->items[i];

		if (old->name == NULL || old->first != i || old->is_reached)
			continue;
		if (manifest_edit_find(&m->loaded, span_str(old->name)) == NULL &&
		    !walk_excludes(limits, ".", old->name))
			restore_entry(m, old);
	}
}

enum exit_code manifest_merge(struct manifest_edit *edit, const struct verify_config *config,
			      struct state_source *source)
{
	struct merge m = { .result = edit };
	enum exit_code code = manifest_copy_load(&m.copy, edit, config, source);
	struct chdir_scope visit;

	if (m.copy.lines.count > 0 && !chdir_enter(&visit, config->directory, &subtree_named)) {
		code = EXIT_NO_INPUT;
	} else if (m.copy.lines.count > 0) {
		m.loaded = (struct manifest_edit){ .items = edit->items,
						   .count = edit->count,
						   .names = edit->names };
		edit->items = NULL;
		edit->count = edit->cap = 0;
		edit->names = (struct key_table){ .count = 0 };
		edit->verified_algs |= m.copy.lines.verified_algs;
		edit->is_cache_changed = true;
		m.files = mem_zalloc(m.copy.lines.count, sizeof(m.files[0]));
		m.copy.lines.tree = subtree_named;
		find_renames(&m, &config->limits);
		if (edit->mode == EDIT_MANIFEST)
			verify_conversions(&m, config);
		merge_lines(&m, &config->limits);
		chdir_leave(&visit);
	}
	mem_free(m.files);
	map_release(&m.symlinks);
	key_table_release(&m.loaded.names);
	mem_free(m.loaded.items);
	manifest_copy_release(&m.copy);
	return code;
}
