/*
 * Collects the signs that files which `ckcheck scrub` finds changed were only renamed.
 *
 * The inode reveals a file that was renamed and also changed. The checksum reveals contents that
 * were copied from one listed name to another.
 */
#include "engine/ckcheck/scrub/renames.h"

#include "engine/ckcheck/lines/line_identity.h"

#include "base/banned.h"

static bool is_file_of_other_entry(struct manifest_edit *edit,
				   const struct manifest_edit_line *line)
{
	struct stamp now;
	struct stat st;

	if (subtree_stat_regular(&edit->tree, line->name, &st) < 0)
		return false;
	now = stamp_of(&st);
	return line_identity_has_other_entry(edit, line, &now);
}

void renames_note_mismatch(struct scrub *s, const struct manifest_edit_line *line,
			   const struct hash_job *job)
{
	const uint32_t algs = line->algs | line->algs_fallback; /* all were tried */

	if (job->verdict != HASH_DONE || s->has_renamed_file)
		return;
	s->has_renamed_file = is_file_of_other_entry(&s->lines, line);
	for (unsigned id = 0; id < DIGEST_COUNT; id++)
		if ((algs >> id & 1) != 0) /* map_add ignores a digest that it has already */
			(void)map_add(&s->unexpected_digests,
				      span_of(job->digests[id], line->digest.len), 0);
}

bool renames_are_suspected(const struct scrub *s)
{
	uint64_t changes = 0;
	bool has_unread = false;

	for (size_t i = 0; i < s->lines.count; i++) {
		const struct scrub_file *file = &s->files[i];

		if (!scrub_is_file(s, i) || file->finding == FINDING_OK ||
		    file->finding == FINDING_REPAIRED)
			continue;
		if (file->finding == FINDING_MISSING ||
		    map_find(&s->unexpected_digests, s->lines.items[i].digest) != NULL)
			return true;
		if (file->finding == FINDING_DOUBTFUL || file->finding == FINDING_EDITED) {
			changes++;
			has_unread |= !file->is_submitted;
		}
	}
	/* A file that the budget has left out may hide the signs. A rename changes two names. */
	return s->has_renamed_file || (has_unread && changes > 1);
}
