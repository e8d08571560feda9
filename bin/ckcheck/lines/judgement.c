/*
 * Turns manifest lines into records, and the results of reading into files, for the core.
 *
 * The "relatives" of a file are the entries that have its inode, as for a hard link or a rename, or
 * its base name and mtime ("twins"), as for a snapshot. Their records are added on demand.
 */
#include "bin/ckcheck/lines/judgement.h"

#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "codec/hash/xxh.h"
#include "os/clock.h"
#include "bin/ckcheck/lines/line_birth.h"
#include "bin/ckcheck/scan/name_fold.h"

#include "base/banned.h"

constexpr size_t CHECKSUMS_BYTES = DIGEST_COUNT * (1 + LIMIT_DIGEST_BYTES);

/* A copy from Windows or macOS may spell a base name differently (name_fold.h). */
static uint64_t hash_name(const char *path)
{
	const char *name = path_name(path), *backslash = strrchr(name, '\\');
	struct buf folded = BUF_INIT(SIZE_MAX);
	const uint64_t hash =
		xxh3(name_fold(span_str(backslash == nullptr ? name : backslash + 1), &folded), 0);

	buf_release(&folded);
	return hash;
}

void judgement_init(struct judgement *j, struct manifest_edit *lines, const struct subtree *tree)
{
	*j = (struct judgement){ .core = { .hash_name = hash_name,
					   .wall_ms = clock_wall_ms(),
					   .is_recording = lines->mode == EDIT_MANIFEST },
				 .lines = lines,
				 .tree = tree,
				 .arena = ARENA_INIT };
	subtree_cursor_init(&j->cursor, tree);
}

void judgement_release(struct judgement *j)
{
	if (j->lines == nullptr)
		return;
	archive_case_release(&j->core);
	copy_evidence_release(&j->copies);
	chains_release(&j->by_inode);
	chains_release(&j->by_twin);
	subtree_cursor_release(&j->cursor);
	arena_release(&j->arena);
	mem_free(j->records);
	*j = (struct judgement){};
}

bool judgement_doubts_line(const struct manifest_edit *lines, const struct manifest_edit_line *line)
{
	if (lines->history.updated_s == 0 || line->stamp.has_failed)
		return false;
	return line->source == SOURCE_FOREIGN || stamp_is_none(&line->stamp);
}

/* --- Records. */

struct archive_record *judgement_record_of(const struct judgement *j, size_t line)
{
	const size_t first = j->lines->items[line].first;

	if (j->records == nullptr || first >= j->lines->loaded_count || j->records[first] == 0)
		return nullptr;
	return &j->core.records[j->records[first] - 1];
}

/* Return the record of an entry, with the stamp of one of its lines, but without its place. */
static struct archive_record describe_entry(const struct judgement *j, size_t index)
{
	const struct manifest_edit_line *line = &j->lines->items[index];
	const struct manifest_edit_line *first = &j->lines->items[line->first];
	struct archive_record record = { .name = first->name,
					 .stamp = line->stamp,
					 .tag = line->first,
					 .marks = first->marks & MARKS_OF_CHAIN,
					 .is_foreign = first->source == SOURCE_FOREIGN };

	for (line = first; line != nullptr; line = manifest_edit_next(j->lines, line)) {
		if (line->digest.len > record.checksum.len)
			record.checksum = line->digest;
		record.stamp.has_failed |= line->stamp.has_failed;
	}
	return record;
}

/* Set the place of a record from the metadata of the file at its name. */
static void find_place(struct judgement *j, struct archive_record *record)
{
	const struct manifest_edit_line *line = &j->lines->items[record->tag];
	const struct stamp *then = &record->stamp;
	struct subtree_file file;
	struct stamp now;
	int r;

	record->place = PLACE_MISSING;
	if (line->state == LINE_MISSING)
		return;
	r = subtree_cursor_examine(&j->cursor, line->name, &file);
	if (subtree_is_missing(j->tree, r))
		return;
	record->place = PLACE_TAKEN;
	if (r < 0)
		return;
	now = stamp_of(&file.st);
	record->device = file.st.st_dev;
	record->has_own_file = now.inode == then->inode;
	if (then->has_failed || line->condition != CONDITION_GOOD)
		return;
	if (stamp_is_none(then) ? stamp_age(&now, then) != STAMP_NEWER
				: stamp_equal(&now, then) ||
					  (record->has_own_file && now.mtime_ns == then->mtime_ns))
		record->place = PLACE_INTACT;
}

static uint32_t add_record(struct judgement *j, const struct archive_record *record)
{
	if (j->records == nullptr)
		j->records = mem_zalloc(j->lines->loaded_count, sizeof(j->records[0]));
	j->records[record->tag] = archive_add_record(&j->core, record) + 1;
	return j->records[record->tag] - 1;
}

uint32_t judgement_add_record(struct judgement *j, size_t line)
{
	const struct archive_record *known = judgement_record_of(j, line);
	struct archive_record record;

	if (known != nullptr)
		return (uint32_t)(known - j->core.records);
	record = describe_entry(j, line);
	find_place(j, &record);
	return add_record(j, &record);
}

void judgement_add_open_records(struct judgement *j)
{
	for (size_t i = 0; i < j->lines->loaded_count; i++) {
		const struct manifest_edit_line *line = &j->lines->items[i];
		const bool is_open = line->state == LINE_MISSING || line->stamp.has_failed ||
				     line->stamp.has_former_inode ||
				     (line->marks & MARK_WAITING) != 0;

		if (is_open && manifest_edit_is_entry(j->lines, line->first) &&
		    line->state != LINE_REMOVED)
			(void)judgement_add_record(j, i);
	}
}

void judgement_survey(struct judgement *j)
{
	judgement_add_open_records(j);
	for (size_t i = 0; i < j->lines->loaded_count; i++) {
		struct archive_record record;

		if (!manifest_edit_is_entry(j->lines, i) || judgement_record_of(j, i) != nullptr)
			continue;
		record = describe_entry(j, i);
		find_place(j, &record);
		if (record.place != PLACE_INTACT)
			(void)add_record(j, &record);
	}
}

void judgement_note_match(struct judgement *j, size_t line)
{
	struct archive_record *record = judgement_record_of(j, line);

	if (record != nullptr && record->file == ARCHIVE_NONE) /* unless another line differs */
		record->place = PLACE_INTACT;
}

/* --- Relatives. */

static uint64_t twin_key(const char *path, const struct stamp *stamp)
{
	return xxh3(span_str(path_name(path)), stamp->mtime_ns);
}

static struct chains_cursor find_relatives(struct judgement *j, struct chains *index, uint64_t key)
{
	while (index->count < j->lines->loaded_count) {
		const struct manifest_edit_line *line = &j->lines->items[index->count];

		/* Of two files that arrive in one update, neither is the original. */
		if (!manifest_edit_is_entry(j->lines, index->count) ||
		    stamp_is_none(&line->stamp) || (line->marks & MARK_NEW) != 0)
			chains_skip(index);
		else if (index == &j->by_inode)
			chains_add(index, line->stamp.inode);
		else
			chains_add(index, twin_key(line->name, &line->stamp));
	}
	return chains_find(index, key);
}

static bool is_comparable(const struct archive_observation *file, struct span checksum)
{
	for (size_t at = 0; at < file->checksums.len; at += 1 + (uint8_t)file->checksums.data[at])
		if ((uint8_t)file->checksums.data[at] == checksum.len)
			return true;
	return file->checksums.len == 0;
}

/*
 * Add the records of the relatives that one index has for a file. If the file is unlisted, they
 * matter only if one of them has another checksum.
 */
static void add_relatives_in(struct judgement *j, const struct archive_observation *file,
			     struct chains *index, uint64_t key)
{
	struct chains_cursor cursor = find_relatives(j, index, key);
	uint32_t lines[ARCHIVE_CANDIDATES_MAX];
	bool do_matter = file->own != ARCHIVE_NONE;
	size_t count = 0;

	for (unsigned seen = 0; seen < ARCHIVE_CANDIDATES_MAX && chains_next(&cursor); seen++) {
		const struct span checksum = describe_entry(j, cursor.place).checksum;

		if (cursor.place == file->tag || !is_comparable(file, checksum) ||
		    j->lines->items[cursor.place].state == LINE_REMOVED)
			continue;
		do_matter |= !archive_has_checksum(file, checksum);
		lines[count++] = cursor.place;
	}
	for (size_t i = 0; i < count && do_matter; i++)
		(void)judgement_add_record(j, lines[i]);
}

static void add_relatives(struct judgement *j, const struct archive_observation *file)
{
	add_relatives_in(j, file, &j->by_inode, file->stamp.inode);
	if (file->own == ARCHIVE_NONE && stamp_is_precise(&file->stamp))
		add_relatives_in(j, file, &j->by_twin, twin_key(file->name, &file->stamp));
}

bool judgement_has_recorded(struct judgement *j, const struct difference *d)
{
	struct chains_cursor cursor = find_relatives(j, &j->by_inode, d->stamp.inode);

	for (unsigned seen = 0; seen < ARCHIVE_CANDIDATES_MAX && chains_next(&cursor); seen++) {
		const struct manifest_edit_line *line = &j->lines->items[cursor.place];

		if (line->source != SOURCE_FOREIGN && difference_has_digest(d, line->digest))
			return true;
	}
	return false;
}

/* --- Files. */

/* Write the digests of a file as the core expects them, and return them. */
static struct span pack_checksums(const struct difference *d, char buffer[static CHECKSUMS_BYTES])
{
	const uint8_t *digest = d->digests;
	size_t size = 0;

	for (uint32_t algs = d->algs; algs != 0; algs &= algs - 1) {
		const size_t digest_size = digest_alg((enum digest_id)__builtin_ctz(algs))->size;

		buffer[size++] = (char)digest_size;
		memcpy(buffer + size, digest, digest_size);
		size += digest_size;
		digest += digest_size;
	}
	return span_of(buffer, size);
}

static struct archive_observation describe_file(const struct judgement *j,
						const struct difference *d)
{
	return (struct archive_observation){ .name = d->path,
					     .stamp = d->stamp,
					     .device = d->device,
					     .tag = d->line == NO_LINE
							    ? ARCHIVE_NONE
							    : j->lines->items[d->line].first,
					     .own = ARCHIVE_NONE,
					     .repaired = ARCHIVE_NONE,
					     .has_line = d->matches_line };
}

struct archive_observation judgement_judge_early(struct judgement *j, const struct difference *d)
{
	struct archive_observation file = describe_file(j, d);
	char buffer[CHECKSUMS_BYTES];

	file.checksums = pack_checksums(d, buffer);
	if (d->algs != 0)
		add_relatives(j, &file);
	archive_judge_early(&j->core, &file);
	file.checksums = (struct span){};
	return file;
}

/* Add the facts about a file that its stamp lacks. */
static void examine(struct judgement *j, struct archive_observation *file)
{
	struct subtree_file found;

	if (subtree_cursor_examine(&j->cursor, file->name, &found) < 0 ||
	    found.st.st_ino != file->stamp.inode)
		return;
	file->device = found.st.st_dev;
	file->stamp.birth = line_birth_of(&found);
	if (!j->last_disk.is_known || j->last_disk.device != file->device) {
		j->last_disk.is_dependable = stamp_is_dependable(j->tree, file->name);
		j->last_disk.device = file->device;
		j->last_disk.is_known = true;
	}
	file->is_dependable = j->last_disk.is_dependable;
}

static struct span store(struct judgement *j, struct span first, struct span second)
{
	char *both = arena_alloc(&j->arena, first.len + second.len + 1, 1);

	if (first.len > 0)
		memcpy(both, first.data, first.len);
	memcpy(both + first.len, second.data, second.len);
	return span_of(both, first.len + second.len);
}

uint32_t judgement_add_file(struct judgement *j, const struct difference *d, bool is_read)
{
	struct archive_observation file = describe_file(j, d);
	char buffer[CHECKSUMS_BYTES];
	struct span checksums = pack_checksums(d, buffer);

	if (is_read && d->algs == 0) /* a simple checksum differs, and can match no other record */
		checksums = span_of("", 1);
	if (d->line != NO_LINE && !d->matches_line) {
		const struct archive_record *own = judgement_record_of(j, d->line);
		const struct archive_record entry = describe_entry(j, d->line);

		if (own != nullptr && own->file != ARCHIVE_NONE) {
			struct archive_observation *known = &j->core.files[own->file];

			if (known->verdict == ARCHIVE_UNDECIDED)
				known->checksums = store(j, known->checksums, checksums);
			return own->file;
		}
		file.own =
			own != nullptr ? (uint32_t)(own - j->core.records) : add_record(j, &entry);
	}
	file.name = d->line != NO_LINE ? j->lines->items[d->line].name
				       : arena_copy(&j->arena, span_str(d->path));
	file.checksums = store(j, (struct span){}, checksums);
	examine(j, &file);
	return archive_add_file(&j->core, &file);
}

uint32_t judgement_overwrite(struct judgement *j, size_t line)
{
	struct difference d = { .path = j->lines->items[line].name, .line = line };
	struct stat st;
	uint32_t file;

	if (subtree_stat_regular(j->tree, d.path, &st) < 0)
		return ARCHIVE_NONE;
	d.stamp = stamp_of(&st);
	if (stamp_equal(&d.stamp, &j->lines->items[line].stamp))
		return ARCHIVE_NONE; /* it is the entry's own file */
	file = judgement_add_file(j, &d, /* is_read */ false);
	add_relatives(j, &j->core.files[file]);
	return archive_overwrite(&j->core, file);
}

/* --- The verdicts. */

/* Return what an existing file shows. A newer one counts as changed unless it has matched. */
static uint8_t marks_of(struct judgement *j, size_t index)
{
	const struct manifest_edit_line *line = &j->lines->items[index];
	const struct archive_record *record = judgement_record_of(j, index);
	struct stamp now;
	struct stat st;
	uint8_t marks;

	if (record == nullptr || subtree_cursor_stat_regular(&j->cursor, line->name, &st) < 0)
		return line->marks;
	now = stamp_of(&st);
	marks = copy_evidence_marks(&now, &record->stamp, record->place != PLACE_INTACT,
				    j->core.wall_ms);
	return marks != 0 ? marks : line->marks;
}

void judgement_count_copies(struct judgement *j, bool is_whole_tree)
{
	j->copies.is_whole_tree = is_whole_tree;
	j->core.copies = &j->copies;
	for (size_t i = 0; i < j->core.file_count; i++)
		copy_evidence_watch(&j->copies, j->core.files[i].name);
	for (size_t i = 0; i < j->lines->loaded_count && !is_whole_tree; i++) {
		const struct manifest_edit_line *line = &j->lines->items[i];
		const struct archive_record *record = judgement_record_of(j, i);

		if (!manifest_edit_is_entry(j->lines, i) ||
		    (record != nullptr && record->place == PLACE_MISSING))
			continue;
		if (line->source != SOURCE_FOREIGN) /* it proves nothing, like a new file */
			copy_evidence_count(&j->copies, line->name, marks_of(j, i));
	}
}

void judgement_finish(struct judgement *j)
{
	j->core.wall_ms = clock_wall_ms();
	archive_judge_in_place(&j->core);
	for (size_t i = 0; i < j->core.file_count; i++) {
		const struct archive_observation *file = &j->core.files[i];

		if (file->verdict == ARCHIVE_UNDECIDED || file->verdict == ARCHIVE_UNREAD ||
		    j->core.records[file->own].stamp.has_failed)
			add_relatives(j, file);
	}
	archive_judge(&j->core);
}
