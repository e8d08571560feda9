/*
 * Recognizes the file of a manifest entry under another name.
 *
 * The index of inodes is a hash table with one bucket for each line. Several entries can have the
 * same inode, for example as hard links, so each bucket is a linked list. A link is the index of a
 * line plus 1, and 0 ends a list. `next_distinct` leads past the following entries with the same
 * checksum, so that a search does not visit each hard link of a file.
 */
#include "engine/ckcheck/lines/line_identity.h"

#include "base/mem.h"
#include "base/splitmix.h"
#include "engine/ckcheck/lines/line_birth.h"

#include "base/banned.h"

enum line_identity line_identity_compare(const struct subtree *tree, const char *path,
					 const struct stamp *now, const struct stamp *then)
{
	uint32_t birth;

	if (stamp_is_none(then) || now->inode != then->inode)
		return IDENTITY_OTHER;
	if (now->size == then->size && stamp_age(now, then) == STAMP_SAME)
		return IDENTITY_SAME;
	birth = line_birth_of_path(tree, path);
	if (birth == 0 || then->birth == 0)
		return IDENTITY_UNKNOWN;
	return birth == then->birth ? IDENTITY_SAME : IDENTITY_OTHER;
}

static uint32_t *bucket_of(const struct manifest_edit *edit, uint64_t inode)
{
	return &edit->inodes.buckets[splitmix_of(inode) % edit->inodes.count];
}

static void build_index(struct manifest_edit *edit)
{
	edit->inodes.count = edit->count;
	edit->inodes.buckets = mem_zalloc(edit->count, sizeof(edit->inodes.buckets[0]));
	edit->inodes.next = mem_zalloc(edit->count, sizeof(edit->inodes.next[0]));
	edit->inodes.next_distinct = mem_zalloc(edit->count, sizeof(edit->inodes.next[0]));
	for (uint32_t i = 0; i < edit->count; i++) {
		const struct manifest_edit_line *line = &edit->items[i];
		uint32_t *bucket = bucket_of(edit, line->stamp.inode);

		if (line->first != i || stamp_is_none(&line->stamp))
			continue;
		edit->inodes.next[i] = *bucket;
		if (*bucket != 0 && span_equal(edit->items[*bucket - 1].digest, line->digest))
			edit->inodes.next_distinct[i] = edit->inodes.next_distinct[*bucket - 1];
		else
			edit->inodes.next_distinct[i] = *bucket;
		*bucket = i + 1;
	}
}

struct manifest_edit_line *line_identity_next(struct manifest_edit *edit, uint64_t inode,
					      struct span digest,
					      const struct manifest_edit_line *previous)
{
	uint32_t link;

	if (edit->count == 0)
		return NULL;
	if (edit->inodes.count == 0)
		build_index(edit);
	link = previous == NULL ? *bucket_of(edit, inode) : edit->inodes.next[previous->first];
	while (link != 0) {
		struct manifest_edit_line *line = &edit->items[link - 1];

		if (span_equal(line->digest, digest))
			link = edit->inodes.next_distinct[link - 1];
		else if (line->stamp.inode != inode)
			link = edit->inodes.next[link - 1];
		else
			return line;
	}
	return NULL;
}

bool line_identity_has_other_entry(struct manifest_edit *edit,
				   const struct manifest_edit_line *line, const struct stamp *now)
{
	const struct span digest = edit->items[line->first].digest;
	const struct manifest_edit_line *other = NULL;

	while ((other = line_identity_next(edit, now->inode, digest, other)) != NULL)
		if (line_identity_compare(&edit->tree, line->name, now, &other->stamp) !=
		    IDENTITY_OTHER)
			return true;
	return false;
}
