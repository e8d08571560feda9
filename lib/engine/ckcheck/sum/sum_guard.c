/*
 * Compares the files that `ckcheck sum -o` has hashed with the manifest that it is about to
 * replace.
 *
 * A first line gets is_reached if its file still matches it, and is_held if the file differs
 * although it has the recorded size and mtime, whatever its name is now. A renamed file is
 * recognized as by an update: first by its checksum, and then by its metadata.
 */
#include "engine/ckcheck/sum/sum_guard.h"

#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "base/shell_quote.h"
#include "engine/ckcheck/lines/line_verdict.h"
#include "engine/ckcheck/lines/manifest_edit.h"
#include "engine/ckcheck/lines/move_detect.h"
#include "engine/ckcheck/lines/origins.h"
#include "engine/ckcheck/scan/sidecars.h"
#include "engine/ckcheck/state/state_source.h"
#include "os/log.h"

#include "base/banned.h"

struct sum_guard {
	const char *manifest;
	char *state, *copy;
	struct manifest_edit lines;
	/* The entries whose files may have other names now, and their algorithms. */
	struct origins origins;
	struct move_detect moves;
	uint32_t displaced_algs;
};

/* Load a version of the manifest. Its faults do not matter, because it is about to be replaced. */
static bool load(struct sum_guard *guard, const char *path, const char *directory)
{
	const struct manifest_edit_options options = { .manifest = path,
						       .state = path == guard->copy ? guard->state
										    : NULL };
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
		origins_init(&guard->origins, &guard->lines);
		move_detect_init(&guard->moves);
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
	move_detect_release(&guard->moves);
	origins_release(&guard->origins);
	manifest_edit_release(&guard->lines);
	mem_free(guard->state);
	mem_free(guard->copy);
	mem_free(guard);
}

const struct manifest_edit *sum_guard_lines(const struct sum_guard *guard)
{
	return guard == NULL ? NULL : &guard->lines;
}

/*
 * Return the old entry of a job's file, or NULL if there is none whose digests the job can compute.
 */
static struct manifest_edit_line *find_entry(const struct sum_guard *guard,
					     const struct hash_job *job)
{
	struct manifest_edit_line *line;

	if (guard == NULL || job->part_size > 0)
		return NULL;
	line = manifest_edit_find(&guard->lines, span_str(job->path));
	return line == NULL || line->has_extra ? NULL : line;
}

static void add_displaced(struct sum_guard *guard, const struct manifest_edit_line *line)
{
	for (; line != NULL; line = manifest_edit_next(&guard->lines, line)) {
		move_detect_add(&guard->moves, line->digest, line->first);
		guard->displaced_algs |= algs_of(guard, line);
	}
}

void sum_guard_begin(struct sum_guard *guard)
{
	if (guard == NULL)
		return;
	guard->lines.tree = subtree_anywhere;
	for (size_t i = 0; i < guard->lines.count; i++) {
		const struct manifest_edit_line *line = &guard->lines.items[i];

		if (!line->has_extra && !stamp_is_none(&line->stamp) &&
		    origins_add_if_displaced(&guard->origins, &guard->lines, i))
			add_displaced(guard, line);
	}
}

void sum_guard_prepare_job(const struct sum_guard *guard, struct hash_job *job)
{
	if (guard != NULL && job->part_size == 0)
		job->algs |= guard->displaced_algs;
	for (const struct manifest_edit_line *line = find_entry(guard, job); line != NULL;
	     line = manifest_edit_next(&guard->lines, line))
		job->algs |= algs_of(guard, line);
}

static bool matches(const struct sum_guard *guard, const struct manifest_edit_line *line,
		    const struct hash_job *job)
{
	for (uint32_t algs = algs_of(guard, line); algs != 0; algs &= algs - 1)
		if (memcmp(job->digests[__builtin_ctz(algs)], line->digest.data,
			   line->digest.len) == 0)
			return true;
	return line->algs == 0; /* a simple checksum has not been computed */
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

/* Set is_held for an entry if the job's file, whose stamp is `now`, is a damaged version of it. */
static void hold_if_damaged(const struct sum_guard *guard, struct manifest_edit_line *first,
			    const struct hash_job *job, const struct stamp *now)
{
	const struct manifest_edit_line *line = find_mismatch(guard, first, job);

	if (line != NULL && !stamp_is_none(&line->stamp) && now->size == line->stamp.size &&
	    stamp_age(now, &line->stamp) == STAMP_SAME)
		first->is_held = true;
}

void sum_guard_add_result(struct sum_guard *guard, const struct hash_job *job)
{
	struct manifest_edit_line *own = find_entry(guard, job);
	const struct origin *origin;
	struct stamp now;
	struct stat st;

	if (guard == NULL || job->part_size > 0)
		return;
	if (own != NULL && find_mismatch(guard, own, job) == NULL) {
		own->is_reached = true;
		return;
	}
	if (move_detect_pop(&guard->moves, job) != MOVE_DETECT_NONE)
		return; /* it is the intact file of another entry */
	if (subtree_stat(&subtree_anywhere, job->path, &st) < 0)
		return;
	now = stamp_of(&st);
	now.access = file_access_of(&st);
	origin = origins_find(&guard->origins, job->path, &now, /* copies */ NULL);
	if (origin != NULL)
		hold_if_damaged(guard, &guard->lines.items[origin->line], job, &now);
	if (own != NULL)
		hold_if_damaged(guard, own, job, &now);
}

bool sum_guard_allows(const struct sum_guard *guard)
{
	struct failure_sample damaged = { .count = 0 };

	for (size_t i = 0; guard != NULL && i < guard->lines.count; i++) {
		const struct manifest_edit_line *line = &guard->lines.items[i];
		/* Where no update runs, a scrub reports every edit as a failure. */
		const bool is_maintained = guard->lines.history.updated_s != 0;

		if (line->name == NULL || line->first != i)
			continue;
		if (line->is_reached)
			continue; /* the new manifest has its good checksum */
		if (line->is_held ||
		    (is_maintained && line_verdict_has_failed(&guard->lines, line)))
			failure_sample_add(&damaged, line->name);
	}
	if (damaged.count == 0)
		return true;
	log_error_hint(LOG_TEXT("cannot write %s: it would lose the good checksum of %llu damaged "
				"file%s%s",
				guard->manifest, (unsigned long long)damaged.count,
				num_plural(damaged.count), failure_sample_text(&damaged)),
		       "restore each file with 'ckcheck scrub --restore PATH' or from a backup, or "
		       "keep it with 'ckcheck update --accept PATH'; to start anew, remove %s",
		       HINT_PATH(guard->state));
	return false;
}
