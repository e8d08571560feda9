/*
 * Decides whether the file of a recorded failure is still there, and finds the failures that have
 * lost their lines.
 *
 * A record has no name, so the file of such a failure is sought by its inode.
 */
#include "bin/ckcheck/archive/known_failure.h"

#include "base/mem.h"
#include "base/num.h"
#include "collections/map.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/ckcheck/lines/line_birth.h"
#include "bin/ckcheck/scan/failure_sample.h"

#include "base/banned.h"

/* The failures, one for each inode. */
struct failures {
	struct map inodes; /* -> index in `items` */
	struct manifest_edit_line *items; /* one that only the state knows has no name or digest */
	size_t cap;
	size_t kept_count; /* the first items are those of the merged lines */
};

static bool is_failed_file(const struct manifest_edit_line *line, const struct subtree_file *file)
{
	const struct stamp *then = &line->stamp;
	struct stamp now = stamp_of(&file->st);
	bool has_same_birth;

	now.birth = line_birth_of(file);
	/* exFAT, SMB and FUSE may renumber their files at every mount. */
	has_same_birth = now.birth != 0 && now.birth == then->birth;
	if (!has_same_birth && stamp_identity(&now, then, clock_wall_ms()) == IDENTITY_OTHER)
		return false;
	/* A file that has never matched has the manifest's mtime in its stamp, if that is later. */
	if (line->verified_s == 0)
		return stamp_age(&now, then) != STAMP_NEWER;
	return stamp_age(&now, then) == STAMP_SAME;
}

bool known_failure_is_present(const struct manifest_edit_line *line, const struct subtree *tree)
{
	struct subtree_cursor cursor;
	struct subtree_file file;
	int r;

	subtree_cursor_init(&cursor, tree);
	r = subtree_cursor_examine(&cursor, line->name, &file);
	subtree_cursor_release(&cursor);
	return r < 0 ? subtree_is_unknown(r) : is_failed_file(line, &file);
}

static void add_failure(struct failures *failures, const struct manifest_edit_line *line)
{
	const struct span key = span_of(&line->stamp.inode, sizeof(line->stamp.inode));
	const size_t index = failures->inodes.count;

	if (!line->stamp.has_failed || stamp_is_none(&line->stamp))
		return;
	if (!map_add(&failures->inodes, key, index))
		return; /* it is a hard link, or another line of the same file */
	failures->items = mem_room(failures->items, index, &failures->cap, sizeof(*line));
	failures->items[index] = *line;
}

static void on_record(void *context, const struct state_record *record)
{
	struct manifest_edit_line line = { .stamp = record->stamp,
					   .verified_s = record->verified_s };

	line.stamp.birth = record->birth;
	add_failure(context, &line);
}

/* Return the failure of the file with this name if no merged line has it, and otherwise NULL. */
static const struct manifest_edit_line *find_lost(const struct failures *failures,
						  struct subtree_cursor *cursor, const char *name)
{
	struct subtree_file file;
	const uint64_t *index;
	uint64_t inode;

	if (failures->inodes.count == failures->kept_count)
		return nullptr; /* every failure has its line */
	if (subtree_cursor_examine(cursor, name, &file) < 0)
		return nullptr;
	inode = file.st.st_ino;
	index = map_find(&failures->inodes, span_of(&inode, sizeof(inode)));
	if (index == nullptr || *index < failures->kept_count)
		return nullptr;
	return is_failed_file(&failures->items[*index], &file) ? &failures->items[*index] : nullptr;
}

/* Add the files that the manifest lists with another checksum than their good one. */
static void search_listed(const struct failures *failures, struct subtree_cursor *cursor,
			  struct manifest_edit *edit, struct failure_sample *files)
{
	for (size_t i = 0; i < edit->count; i++) {
		struct manifest_edit_line *line = &edit->items[i];
		const struct manifest_edit_line *failure;

		if (!manifest_edit_is_entry(edit, i) || !stamp_is_none(&line->stamp))
			continue; /* a line with a stamp was not made from the damage */
		failure = find_lost(failures, cursor, line->name);
		/* A file that was renamed may be listed with its good checksum. */
		line->has_lost_failure =
			failure != nullptr && !span_equal(failure->digest, line->digest);
		if (line->has_lost_failure)
			failure_sample_add(files, line->name);
	}
}

static enum exit_code refuse(struct manifest_edit *edit, const struct failure_sample *files)
{
	edit->is_merge_incomplete = true;
	if (edit->mode == EDIT_NOTHING)
		return EXIT_YES;
	log_error_hint(LOG_TEXT("cannot use %s: it lacks the good checksum of %llu FAILED file%s%s",
				edit->name, (unsigned long long)files->count,
				num_plural(files->count), failure_sample_text(files)),
		       "put the former line back into the manifest, or restore the file from "
		       "another copy, correct its line and touch the file; to keep the file as it "
		       "is, only touch it");
	return EXIT_NO;
}

enum exit_code known_failure_check(struct manifest_edit *edit, const struct manifest_edit *copy,
				   struct state_source *source, const struct walk_limits *limits)
{
	struct failures failures = { .cap = 0 };
	struct failure_sample files = { .count = 0 };
	struct subtree_cursor cursor;

	if (edit->stray_failures == 0)
		return EXIT_YES;
	if (edit->history.updated_s != 0 && edit->has_current_copy)
		return EXIT_YES; /* an update has written this manifest, so the state is outdated */
	for (size_t i = 0; i < edit->count; i++)
		add_failure(&failures, &edit->items[i]);
	failures.kept_count = failures.inodes.count;
	for (size_t i = 0; i < copy->count; i++)
		add_failure(&failures, &copy->items[i]);
	state_source_read(source, on_record, &failures);
	subtree_cursor_init(&cursor, &subtree_named);
	search_listed(&failures, &cursor, edit, &files);
	/* An update would add a file that the manifest has dropped as a new one. */
	for (size_t i = 0; i < copy->count; i++) {
		const char *name = copy->items[i].name;

		if (!manifest_edit_is_entry(copy, i) ||
		    manifest_edit_find(edit, span_str(name)) != nullptr)
			continue;
		if (!walk_excludes(limits, ".", name) &&
		    find_lost(&failures, &cursor, name) != nullptr)
			failure_sample_add(&files, name);
	}
	subtree_cursor_release(&cursor);
	map_release(&failures.inodes);
	mem_free(failures.items);
	return files.count == 0 ? EXIT_YES : refuse(edit, &files);
}
