/*
 * Stores the lines of a manifest in memory, and finds, adds and rewrites them. manifest_open.c,
 * manifest_read.c and manifest_save.c connect them with the files on disk.
 *
 * A file may have several lines, one for each algorithm. They form a list: `first` is the index of
 * its first line, and `next` that of another line, or 0 at the end.
 */
#include "bin/ckcheck/lines/manifest_edit.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/path.h"
#include "codec/hex.h"
#include "os/clock.h"
#include "bin/ckcheck/manifest/entry_name.h"

#include "base/banned.h"

static struct manifest_edit_line *append_line(struct manifest_edit *edit)
{
	assert(edit->count < UINT32_MAX);
	edit->items = mem_room(edit->items, edit->count, &edit->cap, sizeof(edit->items[0]));
	edit->items[edit->count] = (struct manifest_edit_line){ .first = (uint32_t)edit->count };
	return &edit->items[edit->count++];
}

/*
 * Copy a line's `extra` (or NULL), digest and text into one piece of memory, in that order. To save
 * memory, omit the start of the text if it is just the digest in hexadecimal.
 */
static void store_text(struct manifest_edit *edit, struct manifest_edit_line *line,
		       struct span text, struct span digest,
		       const struct manifest_edit_extra *extra)
{
	size_t extra_size = extra == NULL ? 0 : sizeof(*extra);
	char digits[2 * LIMIT_DIGEST_BYTES] = "", *memory;

	hex_encode(digest, digits);
	line->omits_digits = digest.len > 0 && span_starts(text, span_of(digits, 2 * digest.len));
	if (line->omits_digits)
		text = span_from(text, 2 * digest.len);
	memory = arena_alloc(&edit->arena, extra_size + digest.len + text.len + 1, 1);
	if (extra != NULL)
		memcpy(memory, extra, sizeof(*extra));
	memory += extra_size;
	memcpy(memory, digest.data, digest.len);
	if (text.len > 0)
		memcpy(memory + digest.len, text.data, text.len);
	memory[digest.len + text.len] = '\0';
	line->has_extra = extra != NULL;
	line->digest = span_of(memory, digest.len);
	line->text_size = (uint32_t)text.len;
}

static struct span stored_text(const struct manifest_edit_line *line)
{
	return span_of(line->digest.data + line->digest.len, line->text_size);
}

struct span manifest_edit_text(const struct manifest_edit_line *line, struct buf *scratch)
{
	char digits[2 * LIMIT_DIGEST_BYTES] = "";

	if (!line->omits_digits)
		return stored_text(line);
	hex_encode(line->digest, digits);
	buf_reset(scratch);
	buf_add(scratch, span_of(digits, 2 * line->digest.len));
	buf_add(scratch, stored_text(line));
	assert(buf_error(scratch) == 0);
	return buf_span(scratch);
}

static struct span name_at(const void *lines, size_t index)
{
	const struct manifest_edit *edit = lines;

	return path_strip_dot(edit->items[index].name);
}

bool manifest_edit_has_name(const struct manifest_edit *edit, struct span name)
{
	return key_table_find(&edit->names, name_at, edit, name) != KEY_TABLE_NONE;
}

struct manifest_edit_line *manifest_edit_find(const struct manifest_edit *edit, struct span name)
{
	size_t index = key_table_find(&edit->names, name_at, edit, entry_name_strip_dot(name));

	if (index == KEY_TABLE_NONE || edit->items[index].state == LINE_REMOVED)
		return NULL;
	return &edit->items[index];
}

/*
 * Add the last line to the index of names. If a retained line already has its name, link the new
 * line into that line's list instead.
 */
static void index_last_line(struct manifest_edit *edit)
{
	uint32_t index = (uint32_t)edit->count - 1;
	struct manifest_edit_line *line = &edit->items[index];
	const size_t first = key_table_find_or_add(&edit->names, name_at, edit,
						   path_strip_dot(line->name), index);

	if (first == index)
		return;
	if (edit->items[first].state == LINE_REMOVED) {
		key_table_move(&edit->names, name_at, edit, first, index);
		return;
	}
	/* Insert it into the list, directly after the first line. */
	line->first = (uint32_t)first;
	line->next = edit->items[line->first].next;
	edit->items[line->first].next = index;
}

static void name_last_line(struct manifest_edit *edit, struct span name)
{
	struct manifest_edit_line *line = &edit->items[edit->count - 1];
	struct span text = stored_text(line);

	/* The text usually ends with the name, which then needs no copy. */
	line->name = span_ends(text, name) ? text.data + text.len - name.len
					   : arena_copy(&edit->arena, name);
	index_last_line(edit);
}

struct manifest_edit_line *manifest_edit_append_line(struct manifest_edit *edit,
						     const struct manifest_edit_line *source)
{
	struct manifest_edit_line *line = append_line(edit);

	*line = *source;
	line->first = (uint32_t)edit->count - 1;
	line->next = 0;
	if (line->name != NULL && !line->is_symlink)
		index_last_line(edit);
	return line;
}

/* Format an entry. The result is valid until the next call. */
static struct span format_entry(struct manifest_edit *edit, const char *name,
				enum manifest_style style, enum manifest_encoding encoding,
				uint32_t alg, const uint8_t *digest)
{
	struct span text;

	manifest_write(&edit->text, style, encoding, edit->is_zero,
		       (enum digest_id)__builtin_ctz(alg), span_str(name), digest);
	text = out_drain(&edit->text);
	return span_of(text.data, text.len - 1); /* drop the terminator */
}

static void set_entry(struct manifest_edit *edit, struct manifest_edit_line *line, const char *name,
		      uint32_t alg, const uint8_t *digest)
{
	size_t size = digest_alg((enum digest_id)__builtin_ctz(alg))->size;

	store_text(edit, line, format_entry(edit, name, line->style, line->encoding, alg, digest),
		   span_of(digest, size), NULL);
	line->algs = alg;
	line->algs_fallback = 0;
	edit->is_changed = true;
}

static struct manifest_edit_line *append_entry(struct manifest_edit *edit, const char *name)
{
	struct manifest_edit_line *line = append_line(edit);
	const int depth = subtree_root_depth(&edit->tree, name);

	line->root_depth = depth < 0 || depth > UINT8_MAX ? 0 : (uint8_t)depth;
	line->is_replaced = true; /* a checkpoint must not make a witness of a stray file */
	return line;
}

struct manifest_edit_line *manifest_edit_add(struct manifest_edit *edit, const char *name,
					     enum manifest_style style, uint32_t alg,
					     const uint8_t *digest)
{
	struct manifest_edit_line *line = append_entry(edit, name);

	line->style = (uint8_t)style;
	line->encoding = (uint8_t)edit->encoding;
	set_entry(edit, line, name, alg, digest);
	name_last_line(edit, span_str(name));
	return line;
}

void manifest_edit_rewrite(struct manifest_edit *edit, struct manifest_edit_line *line,
			   uint32_t alg, const uint8_t *digest)
{
	set_entry(edit, line, line->name, alg, digest);
}

/* The target follows the name in memory. */
static void store_symlink(struct manifest_edit *edit, struct manifest_edit_line *line,
			  struct span text, struct span name, struct span target)
{
	char *memory = arena_alloc(&edit->arena, name.len + target.len + 2, 1);

	memcpy(memory, name.data, name.len);
	memcpy(memory + name.len + 1, target.data, target.len);
	memory[name.len] = memory[name.len + 1 + target.len] = '\0';
	store_text(edit, line, text, SPAN_LITERAL(""), NULL);
	line->name = memory;
	line->is_symlink = true;
}

const char *manifest_edit_target(const struct manifest_edit_line *line)
{
	assert(line->is_symlink);
	return line->name + strlen(line->name) + 1;
}

struct manifest_edit_line *manifest_edit_put_symlink(struct manifest_edit *edit,
						     struct manifest_edit_line *line,
						     const char *name, const char *target)
{
	struct span text;

	line = line == NULL ? append_entry(edit, name) : line;
	manifest_write_symlink(&edit->text, edit->is_zero, span_str(name), span_str(target));
	text = out_drain(&edit->text);
	store_symlink(edit, line, span_of(text.data, text.len - 1), span_str(name),
		      span_str(target));
	edit->is_changed = true;
	return line;
}

void manifest_edit_set_verified(struct manifest_edit *edit, struct manifest_edit_line *line,
				struct stamp stamp)
{
	line->stamp = stamp;
	line->stamp.birth = line->birth;
	line->verified_s = (uint32_t)(clock_wall_ms() / 1000);
	line->condition = CONDITION_GOOD;
	edit->is_cache_changed = true;
}

void manifest_edit_forget_history(struct manifest_edit *edit)
{
	edit->is_copied_state |= edit->history.tree.home != 0; /* a damaged header has no home */
	edit->is_copied_archive |= edit->history.updated_s != 0;
	edit->history = (struct archive_history){ .created_s = edit->history.created_s,
						  .stops = edit->history.stops,
						  .may_lack_lines = edit->history.may_lack_lines };
	for (size_t i = 0; i < edit->count; i++) {
		edit->items[i].verified_s = 0;
		edit->items[i].root_depth = 0;
	}
	edit->is_cache_changed = true;
}

/*
 * Store the text, digest and algorithms of an entry in its line. Only an entry with a simple
 * checksum (such as a CRC), a size or a multipart digest needs a struct manifest_edit_extra.
 */
static void load_entry(struct manifest_edit *edit, struct manifest_edit_line *line,
		       struct span record, const struct manifest_entry *e)
{
	struct span digest = span_of(e->digest, e->digest_size);

	if (e->algs == 0 || e->has_size || e->part_count > 0) {
		const struct manifest_edit_extra extra = { .checksum = e->checksum,
							   .has_size = e->has_size,
							   .part_count = e->part_count,
							   .size = e->has_size ? e->size : 0 };

		store_text(edit, line, record, digest, &extra);
	} else {
		store_text(edit, line, record, digest, NULL);
	}
	line->algs = e->algs;
	line->algs_fallback = e->algs_fallback;
}

struct manifest_edit_line *manifest_edit_append_record(struct manifest_edit *edit,
						       struct span record,
						       const struct manifest_entry *entry)
{
	struct manifest_edit_line *line = append_line(edit);

	if (entry == NULL) {
		store_text(edit, line, record, SPAN_LITERAL(""), NULL);
	} else if (entry->target.len > 0) {
		store_symlink(edit, line, record, entry->name, entry->target);
	} else {
		const bool is_bagit = entry->style == MANIFEST_UNTAGGED && edit->is_bagit;

		load_entry(edit, line, record, entry);
		line->style = (uint8_t)(is_bagit ? MANIFEST_BAGIT : entry->style);
		line->encoding = (uint8_t)entry->encoding;
		/* The line of standard input gets no name, and is preserved like a comment. */
		if (!span_equal(entry->name, SPAN_LITERAL("-")))
			name_last_line(edit, entry->name);
	}
	return line;
}

struct manifest_edit_extra manifest_edit_extra_of(const struct manifest_edit_line *line)
{
	struct manifest_edit_extra extra = { .has_size = false };

	if (line->has_extra)
		memcpy(&extra, line->digest.data - sizeof(extra), sizeof(extra));
	return extra;
}

bool manifest_edit_is_special(const struct manifest_edit_line *line)
{
	return line->has_extra && (line->algs == 0 || manifest_edit_extra_of(line).part_count > 0);
}

bool manifest_edit_is_retained(const struct manifest_edit *edit,
			       const struct manifest_edit_line *line)
{
	return line->state != LINE_REMOVED && edit->items[line->first].state != LINE_REMOVED;
}

bool manifest_edit_has_entries(const struct manifest_edit *edit)
{
	for (size_t i = 0; i < edit->count; i++) {
		const struct manifest_edit_line *line = &edit->items[i];

		if (manifest_edit_is_retained(edit, line) && line->name != NULL)
			return true;
	}
	return false;
}
