/*
 * Merges the lines of an archive's manifest with those of its copy.
 *
 * The loaded lines are taken out of the manifest in memory, and are appended to it again one by
 * one, each from the version that wins. The names that only the copy lists follow at the end.
 */
#include "bin/ckcheck/archive/manifest_merge.h"

#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "base/utf8.h"
#include "collections/map.h"
#include "bin/ckcheck/archive/known_failure.h"
#include "bin/ckcheck/archive/manifest_copy.h"
#include "bin/ckcheck/lines/line_verdict.h"
#include "bin/ckcheck/scan/chdir.h"
#include "bin/ckcheck/scan/walk.h"

#include "base/banned.h"

struct merge {
	struct manifest_edit *result;
	struct manifest_edit loaded; /* only the lines and their index */
	struct manifest_copy copy;
	struct map symlinks; /* the name of each link in the copy -> index of its line */
	bool *is_listed; /* for each line of a link in the copy: the manifest has its name */
};

static bool is_usable(const struct merge *m, const struct manifest_edit_line *old)
{
	if (old == NULL || old->name == NULL)
		return false;
	if (m->result->mode == EDIT_MANIFEST && manifest_edit_is_special(old))
		return false; /* an update cannot write it */
	return old->has_record || !m->copy.needs_record;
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

/* Return whether the loaded entry must yield to the copy's. Both are given by their first lines. */
static bool is_altered(const struct merge *m, const struct manifest_edit_line *old_first,
		       const struct manifest_edit_line *loaded_first)
{
	const struct manifest_edit *copy = &m->copy.lines;

	if (m->result->history.updated_s == 0 && line_verdict_has_failed(&m->loaded, loaded_first))
		return false; /* a first update takes over a failure with its line */
	for (const struct manifest_edit_line *loaded = loaded_first; loaded != NULL;
	     loaded = manifest_edit_next(&m->loaded, loaded))
		if (find_equal(copy, old_first, loaded) == NULL)
			return true;
	/* The manifest may drop one of several algorithms, but not the evidence of a failure. */
	for (const struct manifest_edit_line *old = old_first; old != NULL;
	     old = manifest_edit_next(copy, old))
		if (old->stamp.has_failed && find_equal(&m->loaded, loaded_first, old) == NULL)
			return true;
	return false;
}

/* Return whether a line starts with a byte order mark, which only a file's first line may do. */
static bool has_bom(const struct manifest_edit_line *line)
{
	struct buf scratch = BUF_INIT(SIZE_MAX);
	const struct span text = manifest_edit_text(line, &scratch);
	const bool has_mark = utf8_skip_bom(text).len < text.len;

	buf_release(&scratch);
	return has_mark;
}

/* Append a line of the copy that the manifest lacks, if possible in the manifest's format. */
static void restore_line(struct merge *m, const struct manifest_edit_line *old)
{
	struct manifest_edit *edit = m->result;
	struct manifest_edit_line *line = manifest_edit_append_line(edit, old);
	const struct manifest_edit_line *loaded =
		manifest_edit_find(&m->loaded, span_str(old->name));
	const bool needs_new_text = m->copy.lines.is_zero != edit->is_zero ||
				    (old == m->copy.lines.items && has_bom(old));

	line->source = loaded == NULL ? SOURCE_LOST : SOURCE_ALTERED;
	if (edit->mode != EDIT_MANIFEST)
		return; /* only an update writes the result */
	edit->is_changed = true;
	if (line->is_symlink && needs_new_text) {
		(void)manifest_edit_put_symlink(edit, line, old->name, manifest_edit_target(old));
	} else if (!line->is_symlink && (needs_new_text || line->style != edit->style)) {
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

static void merge_file(struct merge *m, const struct manifest_edit_line *loaded)
{
	const struct span name = span_str(loaded->name);
	const struct manifest_edit_line *old = manifest_edit_find(&m->copy.lines, name);
	const struct manifest_edit_line *first = &m->loaded.items[loaded->first];
	const struct manifest_edit_line *merged = manifest_edit_find(m->result, name);

	if (merged != NULL && merged->source == SOURCE_ALTERED)
		return; /* the copy has won at an earlier line of this file */
	if (old == NULL)
		manifest_edit_append_line(m->result, loaded)->source = SOURCE_FOREIGN;
	else if (merged == NULL && is_usable(m, old) && is_altered(m, old, first))
		restore_entry(m, old);
	else
		keep_line(m, loaded, find_equal(&m->copy.lines, old, loaded));
}

/* The target of a link is no checksum that could be lost, so the loaded line always wins. */
static void merge_symlink(struct merge *m, const struct manifest_edit_line *loaded)
{
	const uint64_t *index = map_find(&m->symlinks, path_strip_dot(loaded->name));
	const struct manifest_edit_line *old = index == NULL ? NULL : &m->copy.lines.items[*index];

	if (old != NULL)
		m->is_listed[*index] = true;
	if (old != NULL && strcmp(manifest_edit_target(old), manifest_edit_target(loaded)) != 0)
		old = NULL;
	keep_line(m, loaded, old);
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

		if (old->name == NULL || old->first != i || m->is_listed[i])
			continue;
		if (manifest_edit_find(&m->loaded, span_str(old->name)) == NULL &&
		    !walk_excludes(limits, ".", old->name) && is_usable(m, old))
			restore_entry(m, old);
	}
}

/*
 * Return the algorithms that every read must compute if the manifest has one that the copy lacks,
 * so that each file can be compared with both. Otherwise return 0.
 */
static uint32_t find_extra_algs(const struct merge *m)
{
	uint32_t candidates = 0, known = 0, algs = 0;
	bool has_new = false;

	for (size_t i = 0; i < m->copy.lines.count; i++) {
		const struct manifest_edit_line *old = &m->copy.lines.items[i];

		candidates |= old->algs | old->algs_fallback;
		known |= manifest_edit_alg_of(m->result, old);
	}
	for (size_t i = 0; i < m->loaded.count; i++) {
		const struct manifest_edit_line *loaded = &m->loaded.items[i];
		const uint32_t own = loaded->algs | loaded->algs_fallback;

		if (loaded->name == NULL || loaded->is_symlink)
			continue;
		has_new |= (own & candidates) == 0;
		if (!loaded->has_extra)
			algs |= (own & known) != 0 ? own & known : own;
	}
	return has_new && hash_probe(algs | known, NULL) == 0 ? algs | known : 0;
}

/*
 * Return the algorithms of the copy if the manifest has a name that the copy lacks, and otherwise
 * 0. That file may have been renamed, so it must be comparable with every entry.
 */
static uint32_t find_algs_for_added(const struct merge *m)
{
	uint32_t known = 0;
	bool has_added = false;

	for (size_t i = 0; i < m->result->count; i++)
		has_added |= m->result->items[i].source == SOURCE_FOREIGN;
	for (size_t i = 0; i < m->copy.lines.count && has_added; i++)
		known |= manifest_edit_alg_of(m->result, &m->copy.lines.items[i]);
	return known != 0 && hash_probe(known, NULL) == 0 ? known : 0;
}

/* Take the loaded lines out of the result, and fill it from both versions. */
static void merge_copy(struct merge *m, const struct walk_limits *limits)
{
	struct manifest_edit *edit = m->result;

	m->loaded = (struct manifest_edit){ .items = edit->items,
					    .count = edit->count,
					    .names = edit->names };
	edit->items = NULL;
	edit->count = edit->cap = 0;
	edit->names = (struct key_table){ .count = 0 };
	edit->verified_algs |= m->copy.lines.verified_algs;
	edit->is_cache_changed = true;
	edit->extra_algs = find_extra_algs(m);
	m->is_listed = mem_zalloc(m->copy.lines.count, sizeof(m->is_listed[0]));
	merge_lines(m, limits);
}

enum exit_code manifest_merge(struct manifest_edit *edit, const struct verify_config *config,
			      struct state_source *source)
{
	struct merge m = { .result = edit };
	enum exit_code code = manifest_copy_load(&m.copy, edit, config, source);
	const bool examines_files = m.copy.lines.count > 0 || edit->stray_failures > 0;
	struct chdir_scope visit;

	if (examines_files && !chdir_enter(&visit, config->directory, &subtree_named)) {
		code = EXIT_NO_INPUT;
	} else if (examines_files) {
		if (m.copy.lines.count > 0)
			merge_copy(&m, &config->limits);
		if (code == EXIT_YES)
			code = known_failure_check(edit, &m.copy.lines, source, &config->limits);
		chdir_leave(&visit);
	}
	if (edit->extra_algs != 0 && edit->mode == EDIT_MANIFEST) {
		edit->received = mem_alloc(sizeof(*edit->received));
		*edit->received = m.loaded;
	} else {
		key_table_release(&m.loaded.names);
		mem_free(m.loaded.items);
	}
	if (edit->extra_algs == 0 && m.copy.lines.count > 0)
		edit->extra_algs = find_algs_for_added(&m);
	mem_free(m.is_listed);
	map_release(&m.symlinks);
	manifest_copy_release(&m.copy);
	return code;
}
