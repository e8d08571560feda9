/*
 * Collects the file metadata from which `ckcheck check` and `audit` tell edited files from corrupt
 * ones.
 *
 * A mismatching file with a newer mtime was either edited, or is corrupt in a copy that reset all
 * mtimes. Only when there is such a file are the matching files examined again, to see whether
 * their mtimes were reset too.
 *
 * What a file contributes to that evidence is a set of flags, called its "marks".
 */
#include "engine/ckcheck/check/verify_edits.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "engine/ckcheck/scan/sidecars.h"
#include "engine/ckcheck/scan/subtree.h"
#include "engine/ckcheck/state/change.h"

#include "base/banned.h"

bool verify_edits_open(struct verify_edits *edits, const char *manifest, const struct subtree *tree)
{
	char *state = sidecars_path(manifest, SIDECAR_STATE);
	char *recovery = sidecars_path(manifest, SIDECAR_RECOVERY);
	const struct state_paths paths = { .state = state, .recovery = recovery };
	struct manifest_identity identity = { .size = 0 };
	bool is_intact = true, may_have_state;

	*edits = (struct verify_edits){ .tree = tree,
					.state = state,
					.matched = BUF_INIT(SIZE_MAX),
					.undecided = BUF_INIT(SIZE_MAX) };
	/* The recovery directory may have a backup copy of a lost state. */
	may_have_state = subtree_has(&subtree_own, state) || subtree_has(&subtree_own, recovery);
	if (may_have_state && manifest_identity_at(manifest, &identity) == 0) {
		edits->has_state = state_source_open(&edits->source, &paths, &identity) == 0 &&
				   edits->source.exists;
		edits->manifest_mtime_ns = identity.mtime_ns;
		if (edits->has_state)
			is_intact = state_source_check_manifest(&edits->source, &paths, &identity,
								manifest);
		else
			state_source_close(&edits->source);
	}
	mem_free(recovery);
	return is_intact;
}

void verify_edits_release(struct verify_edits *edits)
{
	if (edits->has_state)
		state_source_close(&edits->source);
	buf_release(&edits->matched);
	buf_release(&edits->undecided);
	mem_free(edits->state);
	key_table_release(&edits->table);
	mem_free(edits->records);
	*edits = (struct verify_edits){ .has_state = false };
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

void verify_edits_add_match(struct verify_edits *edits, const char *path, uint64_t key)
{
	if (edits->has_state)
		add_file(&edits->matched, path, key);
}

static struct span key_at(const void *records, size_t place)
{
	return span_of(&((const struct state_record *)records)[place].key, sizeof(uint64_t));
}

static void add_record(void *context, const struct state_record *record)
{
	struct verify_edits *edits = context;

	edits->records =
		mem_room(edits->records, edits->table.count, &edits->record_cap, sizeof(*record));
	if (key_table_add(&edits->table, key_at, edits->records, key_at(record, 0)))
		edits->records[edits->table.count - 1] = *record;
}

/* Return the record of a line. Without one, files are compared with the manifest. */
static struct state_record record_of(struct verify_edits *edits, uint64_t key)
{
	const struct state_record none = { .stamp.mtime_ns = edits->manifest_mtime_ns };
	size_t place;

	if (!edits->is_loaded)
		state_source_read(&edits->source, add_record, edits);
	edits->is_loaded = true;
	place = key_table_find(&edits->table, key_at, edits->records, span_of(&key, sizeof(key)));
	return place == KEY_TABLE_NONE ? none : edits->records[place];
}

static bool is_edit(struct verify_edits *edits, const char *path, uint64_t key,
		    const struct copy_evidence *copies)
{
	const struct state_record record = record_of(edits, key);
	struct stamp now;
	struct stat st;

	if (subtree_stat(edits->tree, path, &st) < 0)
		return false;
	now = stamp_of(&st);
	return change_judge(edits->tree, path, &now, &record.stamp, copies) == CHANGE_EDIT;
}

bool verify_edits_defer(struct verify_edits *edits, const char *path, uint64_t key)
{
	if (!edits->has_state || !is_edit(edits, path, key, NULL))
		return false;
	add_file(&edits->undecided, path, key);
	return true;
}

/*
 * Add the files of `list` to the evidence of a copy. The list is either edits->matched, or
 * edits->undecided, whose files differ from their checksums.
 */
static void count_files(struct verify_edits *edits, const struct buf *list,
			struct copy_evidence *copies)
{
	const char *path;
	uint64_t key;

	for (size_t at = 0; (path = next_file(list, &at, &key)) != NULL;) {
		const struct state_record record = record_of(edits, key);
		struct stamp now;
		struct stat st;
		uint8_t marks;

		if (subtree_stat(edits->tree, path, &st) < 0)
			continue;
		now = stamp_of(&st);
		marks = copy_evidence_marks(&now, &record.stamp,
					    /* is_changed */ list == &edits->undecided);
		/*
		 * If the mtime shows nothing new, use the marks that an earlier run has recorded.
		 */
		copy_evidence_count(copies, path, marks != 0 ? marks : record.marks);
	}
}

void verify_edits_decide(struct verify_edits *edits, verify_edits_fn *fn, void *context)
{
	struct copy_evidence copies = { .is_whole_tree = false };
	const char *path;
	uint64_t key;

	if (edits->undecided.size == 0)
		return;
	/*
	 * Gather the evidence of a copy from all files. A tree that no update maintains counts as a
	 * copy as a whole.
	 */
	copies.is_whole_tree =
		!state_file_is_maintained_here(edits->state, &edits->source.header.history);
	for (size_t at = 0; (path = next_file(&edits->undecided, &at, &key)) != NULL;)
		copy_evidence_watch(&copies, path);
	count_files(edits, &edits->matched, &copies);
	count_files(edits, &edits->undecided, &copies);
	for (size_t at = 0; (path = next_file(&edits->undecided, &at, &key)) != NULL;)
		fn(context, path, is_edit(edits, path, key, &copies));
	copy_evidence_release(&copies);
}
