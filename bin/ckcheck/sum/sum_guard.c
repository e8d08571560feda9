/*
 * Compares the files that `ckcheck sum -o` has hashed with the manifest that it is about to
 * replace.
 *
 * Where no update runs, a scrub reports every edit as a failure, and `sum -o` is the way to record
 * it. There, a file counts as damaged only if it has kept its mtime, or has failed and is no edit.
 */
#include "bin/ckcheck/sum/sum_guard.h"

#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "base/shell_quote.h"
#include "os/log.h"
#include "bin/ckcheck/archive/known_failure.h"
#include "bin/ckcheck/lines/judgement.h"
#include "bin/ckcheck/lines/line_verdict.h"
#include "bin/ckcheck/lines/manifest_edit.h"
#include "bin/ckcheck/lines/mount_points.h"
#include "bin/ckcheck/scan/sidecars.h"
#include "bin/ckcheck/scan/walk.h"
#include "bin/ckcheck/state/state_source.h"

#include "base/banned.h"

struct sum_guard {
	const char *manifest;
	char *state, *copy;
	struct manifest_edit lines;
	bool is_maintained; /* by an update, here or in the tree of which this one is a copy */
	struct judgement judgement;
	uint32_t displaced_algs; /* of the entries whose files may have other names now */
	struct failure_sample damaged;
	struct failure_sample unmounted; /* directories */
};

struct presence_facts {
	const struct judgement *judgement;
	const struct walk_limits *limits;
};

/* Load a version of the manifest. Its faults do not matter, because it is about to be replaced. */
static bool load(struct sum_guard *guard, const char *path, const char *directory)
{
	const struct manifest_edit_options options = {
		.manifest = path, .state = path == guard->manifest ? NULL : guard->state
	};
	const struct verify_config config = { .alg = -1, .directory = directory };

	return manifest_edit_peek(&guard->lines, &options, &config);
}

static uint32_t algs_of(const struct sum_guard *guard, const struct manifest_edit_line *line)
{
	return manifest_edit_is_ambiguous(&guard->lines, line)
		       ? line->algs | line->algs_fallback
		       : manifest_edit_alg_of(&guard->lines, line);
}

struct sum_guard *sum_guard_new(const char *manifest, const char *directory)
{
	struct sum_guard *guard = mem_zalloc(1, sizeof(*guard));

	guard->manifest = manifest;
	guard->state = sidecars_path(manifest, SIDECAR_STATE);
	guard->copy = sidecars_path(guard->state, SIDECAR_COPY);
	if (state_source_has_other_data(guard->state) == 0 &&
	    (load(guard, manifest, directory) || load(guard, guard->copy, directory))) {
		guard->is_maintained =
			guard->lines.history.updated_s != 0 || guard->lines.is_copied_archive;
		return guard;
	}
	mem_free(guard->state);
	mem_free(guard->copy);
	mem_free(guard);
	return NULL;
}

void sum_guard_free(struct sum_guard *guard)
{
	if (guard == NULL)
		return;
	judgement_release(&guard->judgement);
	manifest_edit_release(&guard->lines);
	mem_free(guard->state);
	mem_free(guard->copy);
	mem_free(guard);
}

const struct manifest_edit *sum_guard_lines(const struct sum_guard *guard)
{
	return guard == NULL ? NULL : &guard->lines;
}

/* Return whether the job computes the checksum of this line. It has room for one simple one. */
static bool can_compare(const struct manifest_edit_line *line, const struct hash_job *job)
{
	struct manifest_edit_extra extra;

	if (job->part_size > 0)
		return false;
	if (!manifest_edit_is_special(line))
		return true;
	extra = manifest_edit_extra_of(line);
	return line->algs == 0 && strcmp(extra.checksum.name, job->checksum.name) == 0;
}

/* Return the old entry of a job's file, or NULL. */
static const struct manifest_edit_line *find_entry(const struct sum_guard *guard,
						   const struct hash_job *job)
{
	return manifest_edit_find(&guard->lines, span_str(job->path));
}

void sum_guard_begin(struct sum_guard *guard)
{
	const struct archive_case *core;

	if (guard == NULL)
		return;
	for (size_t i = 0; i < guard->lines.count && !guard->is_maintained; i++)
		guard->lines.items[i].stamp.has_failed = false; /* the condition still shows it */
	guard->lines.tree = subtree_anywhere;
	judgement_init(&guard->judgement, &guard->lines, &guard->lines.tree);
	judgement_survey(&guard->judgement);
	core = &guard->judgement.core;
	for (size_t i = 0; i < core->record_count; i++)
		for (const struct manifest_edit_line *line =
			     &guard->lines.items[core->records[i].tag];
		     line != NULL; line = manifest_edit_next(&guard->lines, line))
			if (!manifest_edit_is_special(line) && !stamp_is_none(&line->stamp))
				guard->displaced_algs |= algs_of(guard, line);
}

void sum_guard_prepare_job(const struct sum_guard *guard, struct hash_job *job)
{
	if (guard == NULL || job->part_size > 0)
		return;
	job->algs |= guard->displaced_algs;
	for (const struct manifest_edit_line *line = find_entry(guard, job); line != NULL;
	     line = manifest_edit_next(&guard->lines, line))
		if (!manifest_edit_is_special(line))
			job->algs |= algs_of(guard, line);
		else if (line->algs == 0 && job->checksum.kind == CHECKSUM_NONE)
			job->checksum = manifest_edit_extra_of(line).checksum;
}

static bool matches(const struct sum_guard *guard, const struct manifest_edit_line *line,
		    const struct hash_job *job)
{
	if (!can_compare(line, job))
		return true;
	if (line->algs == 0)
		return memcmp(job->checksum_value, line->digest.data, line->digest.len) == 0;
	for (uint32_t algs = algs_of(guard, line); algs != 0; algs &= algs - 1)
		if (memcmp(job->digests[__builtin_ctz(algs)], line->digest.data,
			   line->digest.len) == 0)
			return true;
	return false;
}

/* Return the first line of an entry that the job's file does not match, or NULL. */
static const struct manifest_edit_line *find_mismatch(const struct sum_guard *guard,
						      const struct manifest_edit_line *line,
						      const struct hash_job *job)
{
	while (line != NULL && matches(guard, line, job))
		line = manifest_edit_next(&guard->lines, line);
	return line;
}

/* Without a comparison, a failure lasts until its file is replaced or gets another mtime. */
static void add_uncompared(struct sum_guard *guard, const struct manifest_edit_line *line)
{
	if (guard->is_maintained)
		return; /* there, sum_guard_end finds every failure whose file has not matched */
	line = line_verdict_worst(&guard->lines, line);
	if (line_verdict_is_failure(line->condition) &&
	    known_failure_is_present(line, &subtree_anywhere))
		failure_sample_add(&guard->damaged, line->name);
}

void sum_guard_add_result(struct sum_guard *guard, const struct hash_job *job)
{
	const struct manifest_edit_line *own, *mismatch;
	uint8_t buffer[DIFFERENCE_DIGESTS_BYTES];
	struct difference d;
	struct stat st;

	if (guard == NULL)
		return;
	own = find_entry(guard, job);
	if (own != NULL && !can_compare(own, job)) {
		add_uncompared(guard, own);
		own = NULL;
	}
	if (job->part_size > 0)
		return;
	mismatch = find_mismatch(guard, own, job);
	if (own != NULL && mismatch == NULL) {
		judgement_note_match(&guard->judgement, own->first);
		if (own->source != SOURCE_FOREIGN)
			return;
	}
	if (subtree_stat(&subtree_anywhere, job->path, &st) < 0)
		return;
	d = difference_of_job(job, NO_LINE, &(struct stamp){}, job->algs, buffer);
	d.stamp = stamp_of(&st);
	d.stamp.access = file_access_of(&st);
	d.device = st.st_dev;
	if (mismatch != NULL)
		d.line = (size_t)(mismatch - guard->lines.items);
	else if (judgement_judge_early(&guard->judgement, &d).verdict != ARCHIVE_UNDECIDED)
		return;
	(void)judgement_add_file(&guard->judgement, &d, /* is_read */ true);
}

/* Return whether a file that the core calls damaged must keep the checksum of this record. */
static bool is_protected(const struct sum_guard *guard, const struct archive_observation *file,
			 const struct archive_record *record)
{
	const struct manifest_edit_line *line = &guard->lines.items[record->tag];
	const bool is_own = file->own == (size_t)(record - guard->judgement.core.records);

	if (stamp_is_none(&record->stamp))
		return false; /* nothing shows damage */
	if (manifest_edit_is_special(line) && !is_own)
		return false; /* the two have not been compared */
	return guard->is_maintained || stamp_age(&file->stamp, &record->stamp) == STAMP_SAME ||
	       (file->reason == CHANGE_IN_COPY && line_verdict_is_failure(line->condition));
}

static enum file_presence presence_of(const void *context, size_t index)
{
	const struct presence_facts *facts = context;
	const struct archive_record *record = judgement_record_of(facts->judgement, index);

	if (record == nullptr || record->place != PLACE_MISSING)
		return PRESENCE_FOUND;
	if (record->trace != TRACE_NONE)
		return PRESENCE_MOVED;
	return walk_excludes(facts->limits, ".", record->name) ? PRESENCE_IGNORED
							       : PRESENCE_VANISHED;
}

static void find_unmounted(struct sum_guard *guard, const struct walk_limits *limits)
{
	const struct presence_facts facts = { .judgement = &guard->judgement, .limits = limits };
	const struct mount_points_query query = { .lines = &guard->lines,
						  .presence = presence_of,
						  .context = &facts };

	mount_points_find_unmounted(&query, &guard->unmounted);
}

void sum_guard_end(struct sum_guard *guard, const struct walk_limits *limits)
{
	const struct archive_case *core;
	bool *is_damaged;

	if (guard == NULL)
		return;
	core = &guard->judgement.core;
	if (core->file_count > 0)
		judgement_count_copies(&guard->judgement, /* is_whole_tree */ false);
	judgement_finish(&guard->judgement);
	is_damaged = mem_zalloc(core->record_count + 1, sizeof(*is_damaged));
	for (size_t i = 0; i < core->file_count; i++) {
		const struct archive_observation *file = &core->files[i];
		const uint32_t record = file->origin != ARCHIVE_NONE ? file->origin : file->own;

		if (file->verdict == ARCHIVE_DAMAGED &&
		    is_protected(guard, file, &core->records[record]))
			is_damaged[record] = true;
	}
	for (size_t i = 0; i < core->record_count; i++) {
		const struct archive_record *record = &core->records[i];
		const bool is_intact =
			record->place == PLACE_INTACT || record->trace == TRACE_VACATED;

		if (record->fate == FATE_FAIL && guard->is_maintained)
			is_damaged[i] = true;
		if (is_damaged[i] || (record->stamp.has_failed && !is_intact))
			failure_sample_add(&guard->damaged, record->name);
	}
	mem_free(is_damaged);
	if (guard->is_maintained)
		find_unmounted(guard, limits);
	judgement_release(&guard->judgement); /* its descriptors belong to this directory */
}

bool sum_guard_allows(const struct sum_guard *guard)
{
	if (guard == NULL)
		return true;
	if (guard->lines.is_merge_incomplete && guard->lines.stray_failures > 0) {
		log_error_hint(LOG_TEXT("cannot write %s: it has lost the lines of damaged files, "
					"and its copy cannot be used",
					guard->manifest),
			       "run a scrub, and follow its hint");
		return false;
	}
	if (guard->unmounted.count > 0) {
		log_error_hint(LOG_TEXT("cannot write %s: listed files are missing from %llu "
					"director%s (is a disk not mounted?)%s",
					guard->manifest, (unsigned long long)guard->unmounted.count,
					guard->unmounted.count == 1 ? "y" : "ies",
					failure_sample_text(&guard->unmounted)),
			       "mount the disk; if the files were deleted on purpose, name them or "
			       "their directory with --exclude");
		return false;
	}
	if (guard->damaged.count == 0)
		return true;
	log_error_hint(LOG_TEXT("cannot write %s: it would lose the good checksum of %llu damaged "
				"file%s%s",
				guard->manifest, (unsigned long long)guard->damaged.count,
				num_plural(guard->damaged.count),
				failure_sample_text(&guard->damaged)),
		       "restore each file with 'ckcheck scrub --restore PATH' or from a backup, or "
		       "keep it with 'ckcheck update --accept PATH'; to start anew, remove %s",
		       HINT_PATH(guard->state));
	return false;
}
