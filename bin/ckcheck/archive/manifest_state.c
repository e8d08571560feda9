/*
 * Loads the per-file records of an archive's state file into the lines of the manifest in memory,
 * and writes the records back.
 *
 * The records are normally in the order of the lines, so they are applied as they are read, without
 * an index. An index of the lines is built only when a record is out of place.
 *
 * A record holds the file's "stamp": its size, timestamps and inode when it was last read. The
 * header holds the "stops": flags that keep updates from recording edits or deletions unattended,
 * because an accident is suspected or the state lacks some failures.
 */
#include "bin/ckcheck/archive/manifest_state.h"

#include <errno.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "base/shell_quote.h"
#include "collections/key_table.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/ckcheck/scan/sidecars.h"
#include "bin/ckcheck/scan/subtree.h"
#include "bin/ckcheck/state/witness.h"

#include "base/banned.h"

struct loader {
	struct manifest_edit *lines;
	size_t next; /* the line that the next record is expected to describe */
	uint64_t now_s;
	struct buf scratch;
	struct key_table table; /* indexes `keys` */
	struct line_key {
		uint64_t key;
		size_t line;
	} *keys; /* NULL until the index is built */
	size_t key_cap;
};

/*
 * For a manifest that does not exist: return EXIT_NO_INPUT, after logging, if both STATE.new and
 * MANIFEST.previous exist. An update was then interrupted while it replaced the manifest, which on
 * SMB has no name for a moment.
 */
static enum exit_code check_interrupted(const struct manifest_edit *edit)
{
	char *pending = sidecars_path(edit->state, SIDECAR_PENDING);
	char *previous = sidecars_path(edit->path, SIDECAR_PREVIOUS);
	const char *path = pending;
	enum exit_code code = EXIT_YES;
	struct stat st;
	int r = subtree_lstat(&subtree_own, path, &st);

	if (r == 0) {
		path = previous;
		r = subtree_lstat(&subtree_own, path, &st);
	}
	if (subtree_is_unknown(r)) {
		subtree_log_error(path, r);
		code = exit_from_errno(r);
	} else if (r == 0) {
		log_error_hint(LOG_TEXT("%s: the manifest is missing after an interrupted update",
					edit->name),
			       "for a new archive, remove %s; otherwise run: cp -p %s %s",
			       HINT_PATH(pending), HINT_PATH(previous), HINT_PATH(edit->name));
		code = EXIT_NO_INPUT;
	}
	mem_free(pending);
	mem_free(previous);
	return code;
}

/*
 * For a manifest that does not exist: return EXIT_NO_INPUT, after logging, if it has a copy at
 * `copy`. `evidence` is what the user must remove to start anew.
 */
static enum exit_code check_no_copy(const struct manifest_edit *edit, const char *copy,
				    const char *evidence)
{
	const bool is_recovery = evidence == edit->recovery;
	struct stat st;
	const int r = subtree_lstat(&subtree_own, copy, &st);

	if (subtree_is_unknown(r)) {
		subtree_log_error(copy, r);
		return exit_from_errno(r);
	}
	if (r < 0)
		return EXIT_YES;
	log_error_hint(LOG_TEXT("%s: the manifest is missing, but it has %s", edit->name,
				is_recovery ? "recovery data" : "a copy"),
		       "for a new archive, %sremove %s; otherwise restore it, and then its former "
		       "mode: cp -p %s %s",
		       is_recovery ? "use another --recovery-dir or " : "", HINT_PATH(evidence),
		       HINT_PATH(copy), HINT_PATH(edit->name));
	return EXIT_NO_INPUT;
}

enum exit_code manifest_state_check_missing(const struct manifest_edit *edit)
{
	char *backup = path_join(span_str(edit->recovery), SPAN_LITERAL(RECOVERY_MANIFEST_COPY));
	enum exit_code code = check_no_copy(edit, backup, edit->recovery);

	if (code == EXIT_YES)
		code = check_interrupted(edit);
	if (code == EXIT_YES)
		code = check_no_copy(edit, edit->copy, edit->copy);
	mem_free(backup);
	return code;
}

enum exit_code manifest_state_check_no_failure(const struct manifest_edit *edit)
{
	const struct state_paths paths = { .state = edit->state, .recovery = edit->recovery };
	struct state_source source;
	const bool has_failure = state_source_open(&source, &paths, &edit->identity) == 0 &&
				 source.has_header && state_source_has_failure(&source);

	state_source_close(&source);
	if (!has_failure)
		return EXIT_YES;
	log_error_hint(LOG_TEXT("%s: the manifest is missing, but its state has a FAILED file",
				edit->name),
		       "copy the manifest from the original tree or a backup; only for a new "
		       "archive, remove %s, after which an update records damaged files as good",
		       HINT_PATH(edit->state));
	return EXIT_NO_INPUT;
}

enum exit_code manifest_state_retire_failed(struct manifest_edit *edit)
{
	char *path = sidecars_path(edit->state, SIDECAR_FAILED);
	const bool is_obsolete =
		edit->has_state_header && !edit->is_state_damaged && edit->stray_failures == 0;
	enum exit_code code = EXIT_YES;
	struct stat st;
	const int r = subtree_stat_regular(&subtree_own, path, &st);

	if (r == 0 && is_obsolete && edit->is_writing)
		(void)subtree_remove(&subtree_own, path); /* the next run tries again */
	edit->is_merge_incomplete = !is_obsolete && (r == 0 || subtree_is_unknown(r));
	if (edit->is_merge_incomplete && edit->mode != EDIT_NOTHING) {
		log_error_hint(
			LOG_TEXT("cannot use %s: %s may hold the only good checksum of a "
				 "FAILED file",
				 edit->name, path),
			"run 'ckcheck diff %s %s', or 'ckcheck check %s' if their algorithms "
			"differ; restore each file or line that is wrong, and then remove %s",
			HINT_PATH(path), HINT_PATH(edit->name), HINT_PATH(path), HINT_PATH(path));
		code = EXIT_NO;
	}
	mem_free(path);
	return code;
}

/* Return whether an unrelated file has the name of the state, so that no state can be saved. */
static bool is_unrelated_file(const struct manifest_edit *edit, const struct state_source *source)
{
	if (!source->is_damaged)
		return false;
	if (source->header.history.tree.home == state_tree_home(edit->state))
		return false; /* the backup copy or STATE.new shows that the state was kept here */
	return state_source_has_other_data(edit->state) > 0;
}

enum exit_code manifest_state_open(struct manifest_edit *edit, struct state_source *source)
{
	const struct state_paths paths = { .state = edit->state, .recovery = edit->recovery };
	/*
	 * Compute the manifest's checksum only if it is a regular file. Opening a named pipe here
	 * would take its writer away from the parser.
	 */
	int r = S_ISREG(edit->before.st_mode) ? manifest_identity_at(edit->path, &edit->identity)
					      : 0;
	struct err err;

	if (r == -EIO) {
		log_error_hint(LOG_TEXT("cannot read %s: input/output error", edit->name),
			       "restore it from a backup, such as %s/" RECOVERY_MANIFEST_COPY,
			       edit->recovery);
		return EXIT_IO;
	}
	/* The parser reports later if the manifest is missing, or access to it is denied. */
	if (subtree_is_unknown(r) && r != -EACCES) {
		subtree_log_error(edit->name, r);
		return exit_from_errno(r);
	}
	r = state_source_open(source, &paths, &edit->identity);
	if (r == -EPROTO) {
		log_error_hint(LOG_TEXT("cannot read %s: written by another version of ckcheck",
					edit->state),
			       "use that version, or a later one");
		return EXIT_MALFORMED;
	}
	if (r < 0) {
		(void)err_set_errno(&err, r);
		log_error_hint(LOG_TEXT("cannot read %s: %s", edit->state, err.text), "%s",
			       r == -EACCES ? "give this user read access to it and to the manifest"
					    : "choose another location with --state FILE");
		return exit_from_errno(r);
	}
	if (is_unrelated_file(edit, source)) {
		sidecars_log_not_state(edit->state);
		return EXIT_USAGE;
	}
	return state_source_check_manifest(source, &paths, &edit->identity, edit->name)
		       ? EXIT_YES
		       : EXIT_MALFORMED;
}

static struct span key_at(const void *keys, size_t place)
{
	return span_of(&((const struct line_key *)keys)[place].key, sizeof(uint64_t));
}

static uint64_t key_of(const struct manifest_edit_line *line, struct buf *scratch)
{
	return state_file_key(manifest_edit_text(line, scratch));
}

/* Index a line under the key of this text. Of identical lines, only the first is indexed. */
static void index_text(struct loader *loader, size_t index, struct span text)
{
	struct line_key *slot;

	loader->keys = mem_room(loader->keys, loader->table.count, &loader->key_cap, sizeof(*slot));
	slot = &loader->keys[loader->table.count];
	*slot = (struct line_key){ .key = state_file_key(text), .line = index };
	(void)key_table_add(&loader->table, key_at, loader->keys, key_at(slot, 0));
}

static void build_index(struct loader *loader)
{
	const struct manifest_edit *edit = loader->lines;

	for (size_t i = 0; i < edit->count; i++) {
		const struct span text = manifest_edit_text(&edit->items[i], &loader->scratch);

		index_text(loader, i, text);
		/* The record may be from before a conversion to CRLF. */
		if (!edit->is_zero && span_ends(text, SPAN_LITERAL("\r")))
			index_text(loader, i, span_of(text.data, text.len - 1));
	}
}

/*
 * Return the line that has this key, or NULL. Try the next line first, because the records are
 * normally in order, and otherwise use an index that is built on first use.
 */
static struct manifest_edit_line *find_line(struct loader *loader, uint64_t key)
{
	struct manifest_edit *edit = loader->lines;
	size_t place;

	while (loader->next < edit->count && edit->items[loader->next].name == NULL)
		loader->next++; /* comments have no records */
	if (loader->next < edit->count &&
	    key_of(&edit->items[loader->next], &loader->scratch) == key)
		return &edit->items[loader->next++];
	if (loader->keys == NULL)
		build_index(loader);
	place = key_table_find(&loader->table, key_at, loader->keys, span_of(&key, sizeof(key)));
	if (place == KEY_TABLE_NONE)
		return NULL;
	loader->next = loader->keys[place].line;
	return &edit->items[loader->next++];
}

static void add_stray(struct manifest_edit *edit, const struct stamp *stamp)
{
	edit->stray_records++;
	if (!stamp->has_failed)
		return;
	edit->stray_failures++;
	(void)map_add(&edit->stray_sizes, span_of(&stamp->size, sizeof(stamp->size)), 0);
}

/* Copy a record of the state file into its line, unless that line already has a record. */
static void on_record(void *context, const struct state_record *record)
{
	struct loader *loader = context;
	struct manifest_edit_line *line = find_line(loader, record->key);

	if (line == NULL)
		add_stray(loader->lines, &record->stamp);
	if (line == NULL || line->name == NULL || line->has_record)
		return;
	line->has_record = true;
	line->stamp = record->stamp;
	/* A time in the future counts as never verified. */
	line->verified_s = record->verified_s <= loader->now_s ? record->verified_s : 0;
	line->birth = line->stamp.birth = record->birth;
	line->is_replaced = record->is_replaced != 0;
	line->stamp.may_have_former_inode = line->is_replaced && !stamp_is_none(&line->stamp) &&
					    !line->stamp.has_failed &&
					    !line->stamp.has_former_inode;
	line->condition = record->condition;
	line->is_denied = record->is_denied != 0;
	line->marks = record->marks;
	line->mount_level = record->mount_level;
	line->root_depth = record->root_depth;
}

/* Adopt a failure from the backup copy, unless the file has been verified since. */
static void on_backup_record(void *context, const struct state_record *record)
{
	struct loader *loader = context;
	struct manifest_edit_line *line =
		record->stamp.has_failed ? find_line(loader, record->key) : NULL;

	if (line == NULL || line->name == NULL)
		return; /* the record is no failure, or its file is not listed */
	if (line->stamp.has_failed || line->verified_s != record->verified_s)
		return; /* the failure is known already, or is outdated */
	line->stamp.has_failed = true;
	line->condition = record->condition;
	loader->lines->is_cache_changed = true;
}

/* Return whether the last update stopped, and the state cannot blame an absent mount for that. */
static bool has_unexplained_stop(const struct archive_history *h)
{
	return h->updated_s != 0 && h->base_mount_level == MOUNT_LEVEL_UNKNOWN &&
	       (h->update_result == RUN_TOO_MANY_CHANGES || h->update_result == RUN_UNMOUNTED ||
		h->update_result == RUN_ALL_MISSING);
}

void manifest_state_load_records(struct manifest_edit *edit, struct state_source *source,
				 bool uses_backup)
{
	struct loader loader = { .lines = edit,
				 .now_s = clock_wall_ms() / 1000,
				 .scratch = BUF_INIT(SIZE_MAX) };

	state_source_read(source, on_record, &loader);
	if (uses_backup)
		state_source_read_backup(source, on_record, &loader);
	/* Add any failures that could be saved only in the backup copy of the state. */
	state_source_read_unrecorded(source, on_backup_record, &loader);
	key_table_release(&loader.table);
	mem_free(loader.keys);
	buf_release(&loader.scratch);
	for (size_t i = 0; i < edit->count; i++) {
		struct manifest_edit_line *line = &edit->items[i];

		/*
		 * The header lists the algorithms by which files have matched. Trust that list only
		 * if the state knows at least one of these lines as read.
		 */
		if (!stamp_is_none(&line->stamp) || line->verified_s != 0)
			edit->verified_algs = source->header.algs;
		/*
		 * A file without a record is compared with the manifest's mtime. Store that mtime
		 * now, because saving the manifest changes it.
		 */
		if (line->name != NULL && stamp_is_none(&line->stamp) && line->stamp.mtime_ns == 0)
			line->stamp.mtime_ns = stamp_of(&edit->before).mtime_ns;
	}
}

void manifest_state_load(struct manifest_edit *edit, struct state_source *source)
{
	manifest_state_load_records(edit, source, /* uses_backup */ false);
	edit->has_state = source->exists;
	edit->has_state_header = source->has_header;
	edit->is_state_damaged = source->is_damaged;
	edit->history = source->header.history;
	if (has_unexplained_stop(&edit->history))
		edit->history.stops |= STOP_ACCIDENT;
	/*
	 * `home` identifies where the state was written. If it is elsewhere now, it has been
	 * copied, probably with its tree, and its verifications concern other files.
	 */
	if (source->exists && edit->history.tree.home != state_tree_home(edit->state))
		manifest_edit_forget_history(edit);
	edit->is_cache_changed |= source->exists && !source->is_current;
	if (source->is_damaged)
		log_warning("%s is damaged; %s", edit->state,
			    edit->is_writing ? "replacing it"
					     : "run update or scrub to replace it");
}

static bool is_recorded(const struct manifest_edit *edit, const struct manifest_edit_line *line)
{
	return line->name != NULL && manifest_edit_is_retained(edit, line);
}

static struct state_record record_of(const struct manifest_edit_line *line, struct buf *scratch)
{
	/* The stamp may still be that of a replaced file, which can turn up under another name. */
	const uint32_t birth =
		line->is_replaced || line->stamp.has_former_inode ? line->stamp.birth : line->birth;

	return (struct state_record){ .key = key_of(line, scratch),
				      .stamp = line->stamp,
				      .verified_s = line->verified_s,
				      .birth = birth,
				      .is_replaced = line->is_replaced,
				      .condition = line->condition,
				      .is_denied = line->is_denied,
				      .marks = line->marks,
				      .mount_level = line->mount_level,
				      .root_depth = line->root_depth };
}

void manifest_state_collect_damage(const struct manifest_edit *edit, struct state_damage *out)
{
	struct buf scratch = BUF_INIT(SIZE_MAX);

	*out = (struct state_damage){ .stops = edit->history.stops };
	for (size_t i = 0; i < edit->count; i++) {
		const struct manifest_edit_line *line = &edit->items[i];

		/*
		 * While the manifest has unsaved changes, include the removed lines too, because
		 * the manifest on disk still has them.
		 */
		if (line->stamp.has_failed && (edit->is_changed || is_recorded(edit, line))) {
			const struct state_record record = record_of(line, &scratch);

			state_damage_add(out, &record);
		}
	}
	buf_release(&scratch);
}

void manifest_state_write(const struct manifest_edit *edit,
			  const struct manifest_identity *manifest, struct out *out)
{
	struct state_header header = { .manifest = *manifest,
				       .algs = edit->verified_algs,
				       .history = edit->history };
	struct buf scratch = BUF_INIT(SIZE_MAX);

	for (size_t i = 0; i < edit->count; i++)
		header.record_count += is_recorded(edit, &edit->items[i]) ? 1 : 0;
	header.history.tree.home = state_tree_home(edit->state);
	state_file_write_header(out, &header);
	for (size_t i = 0; i < edit->count; i++) {
		const struct manifest_edit_line *line = &edit->items[i];
		const struct state_record record = record_of(line, &scratch);

		if (is_recorded(edit, line))
			state_file_write_record(out, &record);
	}
	buf_release(&scratch);
}
