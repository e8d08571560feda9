/*
 * Passes the files of `ckcheck check` and `audit` that differ from their records to the core.
 *
 * The files that match are only remembered. They are examined again if a verdict depends on whether
 * the tree is a copy.
 */
#include "bin/ckcheck/check/verify_edits.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "bin/ckcheck/manifest/manifest_file.h"
#include "bin/ckcheck/scan/sidecars.h"
#include "bin/ckcheck/scan/subtree.h"

#include "base/banned.h"

struct verify_edits_file {
	const char *path; /* in the arena of the lines */
	const char *alg; /* by which it matches the manifest's line, or NULL */
	uint32_t file; /* in the core, or ARCHIVE_NONE if only the state shows its damage */
};

/*
 * Compare the manifest with its copy. Neither may be loaded if -r has found a packed one, because
 * it would be unpacked without a bound.
 */
static void compare_with_copy(struct verify_edits *edits)
{
	char *path = sidecars_path(edits->state, SIDECAR_COPY);
	struct manifest_identity copy;
	const int r = manifest_identity_at(path, &copy);
	bool may_differ;
	struct err err;

	edits->may_load = !edits->config->is_recursive ||
			  (manifest_file_check_plain(edits->manifest, &err) == 0 &&
			   (r < 0 || manifest_file_check_plain(path, &err) == 0));
	if (r == -ENOENT) /* the line of a failure may be gone with the copy */
		may_differ = state_source_has_failure(&edits->source);
	else /* a copy that cannot be read may differ; the merge finds out whether that matters */
		may_differ = r < 0 || copy.checksum != edits->checksum;
	edits->differs_from_copy = edits->may_load && may_differ;
	mem_free(path);
}

bool verify_edits_open(struct verify_edits *edits, const char *manifest, const struct subtree *tree)
{
	char *state = sidecars_path(manifest, SIDECAR_STATE);
	char *recovery = sidecars_path(manifest, SIDECAR_RECOVERY);
	const struct state_paths paths = { .state = state, .recovery = recovery };
	struct manifest_identity identity = { .size = 0 };
	bool is_intact = true, may_have_state;

	*edits = (struct verify_edits){ .tree = tree,
					.state = state,
					.manifest = sidecars_path(manifest, ""),
					.matched = BUF_INIT(SIZE_MAX) };
	/* The recovery directory may have a backup copy of a lost state. */
	may_have_state = subtree_has(&subtree_own, state) || subtree_has(&subtree_own, recovery);
	if (may_have_state && manifest_identity_at(manifest, &identity) == 0) {
		edits->has_state = state_source_open(&edits->source, &paths, &identity) == 0 &&
				   edits->source.exists;
		if (edits->has_state)
			is_intact = state_source_check_manifest(&edits->source, &paths, &identity,
								manifest);
		else
			state_source_close(&edits->source);
	}
	edits->checksum = identity.checksum;
	mem_free(recovery);
	return is_intact;
}

void verify_edits_release(struct verify_edits *edits)
{
	if (edits->has_state)
		state_source_close(&edits->source);
	buf_release(&edits->matched);
	judgement_release(&edits->judgement);
	if (edits->lines != nullptr)
		manifest_edit_release(edits->lines);
	mem_free(edits->lines);
	mem_free(edits->undecided);
	mem_free(edits->manifest);
	mem_free(edits->state);
	*edits = (struct verify_edits){ .has_state = false };
}

/* Load the archive, unless that has been tried. Return whether it is loaded. */
static bool load(struct verify_edits *edits)
{
	const struct manifest_edit_options options = { .manifest = edits->manifest };
	const struct verify_config config = { .alg = edits->config->alg,
					      .is_zero = edits->config->is_zero,
					      .limits = edits->config->limits };
	struct manifest_edit *lines;

	if (!edits->may_load)
		return edits->lines != nullptr;
	edits->may_load = false;
	lines = mem_alloc(sizeof(*lines));
	if (!manifest_edit_peek(lines, &options, &config)) {
		mem_free(lines);
		return false;
	}
	edits->lines = lines;
	judgement_init(&edits->judgement, lines, edits->tree);
	return true;
}

void verify_edits_begin(struct verify_edits *edits, const struct verify_config *config)
{
	if (!edits->has_state || edits->source.header.history.updated_s == 0)
		return; /* where no update has run, only the manifest counts */
	edits->config = config;
	compare_with_copy(edits);
	edits->is_maintained =
		state_file_is_maintained_here(edits->state, &edits->source.header.history);
	if (edits->differs_from_copy && load(edits))
		edits->extra_algs = edits->lines->extra_algs;
}

static enum verify_edits_verdict note_match(struct verify_edits *edits, const char *path)
{
	if (edits->has_state)
		buf_add(&edits->matched, span_of(path, strlen(path) + 1));
	return VERIFY_OK;
}

/* Return the line of an entry that the file does not match, or NULL if none could be compared. */
static const struct manifest_edit_line *find_mismatch(const struct manifest_edit *lines,
						      const struct manifest_edit_line *line,
						      const struct difference *d)
{
	for (; line != nullptr; line = manifest_edit_next(lines, line))
		if ((manifest_edit_alg_of(lines, line) & d->algs) != 0 &&
		    !difference_has_digest(d, line->digest))
			return line;
	return nullptr;
}

/* Return whether a line with a failure has come back, and `algs` cannot show that it matches. */
static bool has_uncompared_failure(const struct manifest_edit *lines,
				   const struct manifest_edit_line *line, uint32_t algs)
{
	return line->source == SOURCE_ALTERED && line->stamp.has_failed &&
	       (manifest_edit_alg_of(lines, line) & algs) == 0;
}

/* Return whether a file that mismatches no line of its entry counts as the recorded one. */
static bool is_recorded(const struct manifest_edit_line *line, const struct difference *d)
{
	return line->source == SOURCE_ALTERED ||
	       (line->source == SOURCE_RECORDED && difference_has_digest(d, line->digest));
}

static enum verify_edits_verdict defer(struct verify_edits *edits, const char *path,
				       const char *alg, uint32_t file)
{
	edits->undecided = mem_room(edits->undecided, edits->undecided_count, &edits->undecided_cap,
				    sizeof(edits->undecided[0]));
	edits->undecided[edits->undecided_count++] = (struct verify_edits_file){
		.path = arena_copy(&edits->lines->arena, span_str(path)), .alg = alg, .file = file
	};
	return VERIFY_LATER;
}

/* Give the core a file that differs from its line, or matches a foreign one. */
static enum verify_edits_verdict add_file(struct verify_edits *edits, struct difference *d,
					  const char *alg)
{
	const struct manifest_edit_line *line = &edits->lines->items[d->line];
	struct stat st;
	uint32_t file;

	if (subtree_stat(edits->tree, d->path, &st) < 0)
		return alg != nullptr ? VERIFY_OK : VERIFY_FAILED;
	d->stamp = stamp_of(&st);
	d->stamp.access = file_access_of(&st);
	file = judgement_add_file(&edits->judgement, d, /* is_read */ true);
	if (alg == nullptr &&
	    archive_is_in_place(&d->stamp, &line->stamp, edits->judgement.core.wall_ms))
		return VERIFY_FAILED;
	return defer(edits, d->path, alg, file);
}

enum verify_edits_verdict verify_edits_judge(struct verify_edits *edits, const struct hash_job *job,
					     uint32_t algs)
{
	const char *alg = hash_match_name(job);
	const struct manifest_edit_line *line, *mismatch;
	uint8_t buffer[DIFFERENCE_DIGESTS_BYTES];
	struct difference d;

	if (alg != nullptr && !edits->differs_from_copy)
		return note_match(edits, job->path);
	/* In a tree that no update maintains, no change is an edit. */
	if (alg == nullptr && !edits->is_maintained)
		return VERIFY_FAILED;
	line = load(edits) ? manifest_edit_find(edits->lines, span_str(job->path)) : nullptr;
	if (line != nullptr && line->has_lost_failure)
		return defer(edits, job->path, alg, ARCHIVE_NONE);
	if (alg != nullptr && (line == nullptr || line->source == SOURCE_RECORDED))
		return note_match(edits, job->path);
	if (line == nullptr)
		return VERIFY_FAILED;
	/* After a mismatch, all candidates have been tried. */
	algs = (alg != nullptr ? job->algs : algs) | edits->extra_algs;
	if (line->has_extra || job->part_count > 0)
		algs = 0; /* no plain digests can be compared */
	if (alg != nullptr && has_uncompared_failure(edits->lines, line, algs))
		return defer(edits, job->path, alg, ARCHIVE_NONE);
	d = difference_of_job(job, line->first, &(struct stamp){}, algs, buffer);
	d.matches_line = alg != nullptr && line->source == SOURCE_FOREIGN;
	mismatch = find_mismatch(edits->lines, line, &d);
	if (mismatch != nullptr)
		d.line = (size_t)(mismatch - edits->lines->items);
	if (mismatch != nullptr || !is_recorded(line, &d))
		return add_file(edits, &d, alg);
	/*
	 * It is the file that the last update has recorded, whatever the manifest says. That update
	 * may have run since the manifest was opened.
	 */
	(void)note_match(edits, job->path);
	return alg != nullptr ? VERIFY_OK : VERIFY_EDITED;
}

static void judge_all(struct verify_edits *edits)
{
	struct judgement *j = &edits->judgement;
	const struct buf *matched = &edits->matched;

	judgement_survey(j);
	for (size_t at = 0; at < matched->size; at += strlen(matched->data + at) + 1) {
		const struct manifest_edit_line *line =
			manifest_edit_find(edits->lines, span_str(matched->data + at));

		if (line != nullptr)
			judgement_note_match(j, line->first);
	}
	if (edits->is_maintained)
		judgement_count_copies(j, /* is_whole_tree */ false);
	judgement_finish(j);
}

void verify_edits_decide(struct verify_edits *edits, verify_edits_fn *fn, void *context)
{
	if (edits->undecided_count > 0)
		judge_all(edits);
	for (size_t i = 0; i < edits->undecided_count; i++) {
		const struct verify_edits_file *file = &edits->undecided[i];
		enum verify_edits_verdict verdict =
			file->alg != nullptr ? VERIFY_OK : VERIFY_EDITED;

		if (file->file == ARCHIVE_NONE ||
		    edits->judgement.core.files[file->file].verdict == ARCHIVE_DAMAGED)
			verdict = VERIFY_FAILED;
		if (verdict == VERIFY_FAILED && file->alg != nullptr)
			failure_sample_add(&edits->hidden, file->path);
		fn(context, file->path, verdict, file->alg);
	}
	judgement_release(&edits->judgement); /* its descriptors belong to this directory */
}
