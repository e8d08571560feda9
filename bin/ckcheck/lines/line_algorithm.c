/*
 * Chooses the hash algorithm of a manifest line, whose text may fit several. The functions are
 * declared in manifest_edit.h.
 */
#include "bin/ckcheck/lines/manifest_edit.h"

#include <string.h>

#include "base/path.h"
#include "os/log.h"

#include "base/banned.h"

void manifest_edit_prepare_job(const struct manifest_edit *edit,
			       const struct manifest_edit_line *line, struct hash_job *job)
{
	uint32_t algs = line->algs | line->algs_fallback;
	uint32_t likely = algs & edit->verified_algs; /* other files have matched by these */
	const struct manifest_edit_extra extra = manifest_edit_extra_of(line);

	job->source = HASH_CONFINED;
	job->tree = &edit->tree;
	job->detects_writer = true;
	/* Try the likely algorithms first, and the other candidates only after a mismatch. */
	job->algs = likely != 0 ? likely : line->algs;
	if (!line->has_extra)
		job->algs |= edit->extra_algs;
	job->algs_fallback = algs & ~job->algs;
	/*
	 * As a last resort, also try rare algorithms with this digest size. That does not apply to
	 * update (EDIT_MANIFEST), to an algorithm from -a, or to a multipart digest.
	 */
	if (edit->mode != EDIT_MANIFEST && !edit->is_alg_given && extra.part_count == 0)
		job->algs_guess = manifest_guess_algs(line->style, line->digest.len);
	job->part_count = extra.part_count;
	job->checksum = extra.checksum;
	job->expects_size = extra.has_size;
	job->expected_size = extra.size;
	memcpy(job->expected, line->digest.data, line->digest.len);
}

uint32_t manifest_edit_algs_read(const struct manifest_edit *edit,
				 const struct manifest_edit_line *line, const struct hash_job *job)
{
	const enum digest_id matched = hash_match(job);

	if (line->has_extra)
		return 0;
	/* After a mismatch, all candidates have been tried. */
	return edit->extra_algs | (matched == DIGEST_COUNT ? line->algs | line->algs_fallback
							   : (uint32_t)1 << matched);
}

static const char *unsupported_of(const struct manifest_edit *edit,
				  const struct manifest_edit_line *line)
{
	if (edit->is_alg_given || line->style == MANIFEST_TAGGED || line->style == MANIFEST_OPENSSL)
		return NULL;
	return manifest_unsupported(span_str(path_name(edit->name)), line->digest.len);
}

bool manifest_edit_is_ambiguous(const struct manifest_edit *edit,
				const struct manifest_edit_line *line)
{
	uint32_t algs = line->algs | line->algs_fallback;
	bool may_be_xxh128 = !edit->is_alg_given && algs == 1u << DIGEST_MD5 &&
			     line->style == MANIFEST_UNTAGGED && line->encoding == MANIFEST_HEX;
	bool has_several_algs = (algs & (algs - 1)) != 0;

	return (has_several_algs || may_be_xxh128 || unsupported_of(edit, line) != NULL) &&
	       (algs & edit->verified_algs) == 0;
}

const char *manifest_edit_unsupported(const struct manifest_edit *edit)
{
	const char *name = NULL;

	for (size_t i = 0; i < edit->count && name == NULL && edit->verified_algs == 0; i++)
		name = unsupported_of(edit, &edit->items[i]);
	return name;
}

uint32_t manifest_edit_alg_of(const struct manifest_edit *edit,
			      const struct manifest_edit_line *line)
{
	uint32_t algs = (line->algs | line->algs_fallback) & edit->verified_algs;

	algs = algs != 0 ? algs : line->algs;
	return algs & -algs;
}

uint32_t manifest_edit_resolve_alg(struct manifest_edit *edit,
				   const struct manifest_edit_line *line)
{
	uint32_t alg = manifest_edit_alg_of(edit, line);

	if (manifest_edit_is_ambiguous(edit, line) &&
	    (manifest_algs_of_name(span_str(path_name(edit->name))) & alg) == 0)
		log_warning("%s: no file matches its checksum, so the algorithm is assumed to "
			    "be %s (override with -a)",
			    edit->name, digest_names[__builtin_ctz(alg)]);
	edit->verified_algs |= alg;
	return alg;
}
