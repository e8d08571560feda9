/*
 * Collects the file metadata from which `ckcheck check` and `audit` tell edited files from corrupt
 * ones.
 *
 * A mismatching file with a newer mtime was either edited, or is corrupt in a copy that reset all
 * mtimes. Only when there is such a file are the matching files examined again, to see whether
 * their mtimes were reset too.
 */
#include "engine/ckcheck/manifest/verify_edits.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "engine/ckcheck/scan/sidecars.h"
#include "engine/ckcheck/scan/subtree.h"
#include "engine/ckcheck/state/change.h"

#include "base/banned.h"

bool verify_edits_open(struct verify_edits *d, const char *manifest, const struct subtree *tree)
{
	char *state = sidecars_path(manifest, SIDECAR_STATE);
	char *recovery = sidecars_path(manifest, SIDECAR_RECOVERY);
	const struct state_paths paths = { .state = state, .recovery = recovery };
	struct manifest_identity identity = { .size = 0 };
	bool is_intact = true;

	*d = (struct verify_edits){ .tree = tree,
				    .state = state,
				    .matched = BUF_INIT(SIZE_MAX),
				    .undecided = BUF_INIT(SIZE_MAX) };
	if ((subtree_has(&subtree_own, state) || subtree_has(&subtree_own, recovery)) &&
	    manifest_identity_at(manifest, &identity) == 0) {
		d->has_state =
			state_source_open(&d->source, &paths, &identity) == 0 && d->source.exists;
		d->manifest_mtime_ns = identity.mtime_ns;
		if (d->has_state)
			is_intact = state_source_check_manifest(&d->source, &paths, &identity,
								manifest);
		else
			state_source_close(&d->source);
	}
	mem_free(recovery);
	return is_intact;
}

void verify_edits_release(struct verify_edits *d)
{
	if (d->has_state)
		state_source_close(&d->source);
	buf_release(&d->matched);
	buf_release(&d->undecided);
	mem_free(d->state);
	key_table_release(&d->table);
	mem_free(d->records);
	*d = (struct verify_edits){ .has_state = false };
}

static void add_file(struct buf *list, const char *path, uint64_t key)
{
	buf_add(list, span_of(&key, sizeof(key)));
	buf_add(list, span_of(path, strlen(path) + 1));
}

/* Return the path of the file at offset *at and advance that, or return NULL at the end. */
static const char *next_file(const struct buf *list, size_t *at, uint64_t *key)
{
	const char *path;

	if (*at >= list->size)
		return NULL;
	memcpy(key, list->data + *at, sizeof(*key));
	path = list->data + *at + sizeof(*key);
	*at += sizeof(*key) + strlen(path) + 1;
	return path;
}

void verify_edits_add_match(struct verify_edits *d, const char *path, uint64_t key)
{
	if (d->has_state)
		add_file(&d->matched, path, key);
}

static struct span key_at(const void *records, size_t place)
{
	return span_of(&((const struct state_record *)records)[place].key, sizeof(uint64_t));
}

static void add_record(void *context, const struct state_record *record)
{
	struct verify_edits *d = context;

	d->records = mem_room(d->records, d->table.count, &d->record_cap, sizeof(*record));
	if (key_table_add(&d->table, key_at, d->records, key_at(record, 0)))
		d->records[d->table.count - 1] = *record;
}

/* Return the record of a line. Without one, files are compared with the manifest. */
static struct state_record record_of(struct verify_edits *d, uint64_t key)
{
	const struct state_record none = { .stamp.mtime_ns = d->manifest_mtime_ns };
	size_t place;

	if (!d->is_loaded)
		state_source_read(&d->source, add_record, d);
	d->is_loaded = true;
	place = key_table_find(&d->table, key_at, d->records, span_of(&key, sizeof(key)));
	return place == KEY_TABLE_NONE ? none : d->records[place];
}

static bool is_edit(struct verify_edits *d, const char *path, uint64_t key,
		    const struct copy_evidence *copies)
{
	const struct state_record record = record_of(d, key);
	struct stamp now;
	struct stat st;

	if (subtree_stat(d->tree, path, &st) < 0)
		return false;
	now = stamp_of(&st);
	return change_judge(d->tree, path, &now, &record.stamp, copies) == CHANGE_EDIT;
}

bool verify_edits_defer(struct verify_edits *d, const char *path, uint64_t key)
{
	if (!d->has_state || !is_edit(d, path, key, NULL))
		return false;
	add_file(&d->undecided, path, key);
	return true;
}

static void count_files(struct verify_edits *d, const struct buf *list,
			struct copy_evidence *copies)
{
	const char *path;
	uint64_t key;

	for (size_t at = 0; (path = next_file(list, &at, &key)) != NULL;) {
		const struct state_record record = record_of(d, key);
		struct stamp now;
		struct stat st;
		uint8_t marks;

		if (subtree_stat(d->tree, path, &st) < 0)
			continue;
		now = stamp_of(&st);
		marks = copy_evidence_marks(&now, &record.stamp, list == &d->undecided);
		copy_evidence_count(copies, path, marks != 0 ? marks : record.marks);
	}
}

/* Return whether the state shows that an update has run in the working directory. */
static bool is_maintained(const struct verify_edits *d)
{
	const struct archive_history *history = &d->source.header.history;
	const struct state_tree here = state_tree_here(d->state);

	return history->updated_s != 0 && here.home == history->tree.home &&
	       state_tree_is_same(&here, &history->tree);
}

void verify_edits_decide(struct verify_edits *d, verify_edits_fn *fn, void *context)
{
	struct copy_evidence copies = { .is_whole_tree = false };
	const char *path;
	uint64_t key;

	if (d->undecided.size == 0)
		return;
	copies.is_whole_tree = !is_maintained(d);
	for (size_t at = 0; (path = next_file(&d->undecided, &at, &key)) != NULL;)
		copy_evidence_watch(&copies, path);
	count_files(d, &d->matched, &copies);
	count_files(d, &d->undecided, &copies);
	for (size_t at = 0; (path = next_file(&d->undecided, &at, &key)) != NULL;)
		fn(context, path, is_edit(d, path, key, &copies));
	copy_evidence_release(&copies);
}
