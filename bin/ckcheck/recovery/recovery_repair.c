/*
 * Repairs the requested files of an archive from other copies of the tree (`ckcheck scrub --from`)
 * and from the archive's PAR2 recovery sets.
 *
 * The other copies are tried first. Copying is cheaper than PAR2 decoding, and each file that is
 * restored this way supplies intact blocks for rebuilding the remaining files of its set.
 *
 * A target is a listed file that the caller wants repaired. The files of a set are its members, and
 * a candidate is a target that is a member of the current set. Solving a set means computing its
 * lost blocks. That is done once, and s->solve_result is NOT_SOLVED (positive) before, and 0 or a
 * negative errno afterwards.
 */
#include "bin/ckcheck/recovery/recovery_repair.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "base/mem.h"
#include "base/num.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/ckcheck/lines/authority.h"
#include "bin/ckcheck/par2/rebuild.h"
#include "bin/ckcheck/recovery/file_repair.h"
#include "bin/ckcheck/recovery/other_copy.h"
#include "bin/ckcheck/recovery/set_sources.h"
#include "bin/ckcheck/scan/failure_sample.h"

#include "base/banned.h"

enum {
	NOT_SOLVED = 1 /* a solve_result: rebuild_solve has yet to run */
};

struct candidate {
	struct repair_candidate file;
	const struct recovery_member *member;
};

struct set_repair {
	struct file_repair files;
	struct recovery *recovery;
	const struct recovery_set *set; /* the fields from here on describe the current set */
	struct candidate *candidates;
	size_t count;
	struct set_sources sources;
	struct rebuild rebuild;
	int solve_result; /* of rebuild_solve, or NOT_SOLVED */
	struct err solve_err;
	const char *name; /* of the file that is being repaired */
	size_t file; /* its index among the PAR2 files */
};

/* --- Repairing from one set. */

/*
 * Compute the lost blocks of the set, once, if the current file needs any. They are stored next to
 * the file, so that a repair needs no space on the recovery disk.
 */
static int compute_lost_blocks(struct set_repair *s, struct err *err)
{
	int r;

	if (blocks_count_lost(&s->sources.blocks, &s->sources.volumes.set->files[s->file]) == 0)
		return 0;
	if (s->solve_result > 0) { /* NOT_SOLVED: no earlier file has computed the blocks */
		char *directory = file_repair_directory(&s->files.lines->tree, s->name);

		s->solve_result = rebuild_solve(&s->rebuild, directory, s->files.options->jobs,
						&s->solve_err);
		mem_free(directory);
	}
	r = s->solve_result;
	/*
	 * Too few recovery blocks (-ENODATA) is final. After any other error, try again for the
	 * next file, whose directory may be usable.
	 */
	if (r < 0 && r != -ENODATA) {
		rebuild_release(&s->rebuild);
		rebuild_init(&s->rebuild, &s->sources.blocks);
		s->solve_result = NOT_SOLVED;
	}
	return r < 0 ? err_copy(err, r, &s->solve_err) : 0;
}

static int fill(void *context, int fd, struct err *err)
{
	struct set_repair *s = context;
	const int r = compute_lost_blocks(s, err);

	return r < 0 ? r : rebuild_write(&s->rebuild, s->file, fd, err);
}

/* Rebuild one file from the current set and replace it, or set the outcome of the failure. */
static void repair_member(struct set_repair *repair, struct candidate *candidate)
{
	struct err err;
	int r = 0;

	repair->name = candidate->file.target->line->name;
	repair->file = repair->sources.files[candidate->member - repair->set->members];
	if (repair->file == SIZE_MAX) /* the member is not among the PAR2 files */
		r = err_set(&err, -ENODATA, "%s does not describe it", repair->set->path);
	/* Solve first if the file is missing, so that a failure creates no directories. */
	if (r == 0 && candidate->file.seen.st_nlink == 0)
		r = compute_lost_blocks(repair, &err);
	if (r == 0)
		r = file_repair_replace(&repair->files, &candidate->file, fill, repair, &err);
	if (r < 0)
		file_repair_fail(&repair->files, candidate->file.target, r, &err);
	if (candidate->file.saved == NULL)
		return;
	/*
	 * Other files of the set may still need blocks of the old version, so read those from the
	 * saved copy. If its directory cannot be opened, their repairs report that.
	 */
	(void)subtree_add(&repair->files.lines->tree, repair->recovery->directory, &subtree_own);
	set_sources_redirect(&repair->sources, repair->name, candidate->file.saved);
	mem_free(candidate->file.saved);
}

/* Return whether member m is no candidate, and its file f has been moved, deleted or edited. */
static bool is_changed_neighbor(const struct set_repair *s, size_t m, size_t f)
{
	const struct recovery_member *member = &s->set->members[m];
	const struct manifest_edit_line *line = recovery_line_of(s->recovery, member);
	const struct stat *st = &s->sources.blocks.stats[f];

	for (size_t i = 0; i < s->count; i++)
		if (s->candidates[i].member == member)
			return false;
	if (line == NULL || st->st_nlink == 0)
		return true; /* it is no longer listed, or no longer exists */
	/* An edit is either recorded already, or shows in the mtime of a file that was intact. */
	return line->condition == CONDITION_EDITED ||
	       (line->condition == CONDITION_GOOD && stamp_of(st).mtime_ns != line->stamp.mtime_ns);
}

/* If the set has too few recovery blocks only because other files have changed, name those. */
static void log_changed_neighbors(const struct set_repair *s)
{
	const struct blocks *blocks = &s->sources.blocks;
	struct failure_sample names = { .count = 0 };
	size_t neighbor_count = 0, neighbors_lost = 0;

	for (size_t member = 0; member < s->set->member_count; member++) {
		/* The index among the PAR2 files, or SIZE_MAX if the member has none. */
		const size_t file = s->sources.files[member];
		const size_t file_lost =
			file == SIZE_MAX
				? 0
				: blocks_count_lost(blocks, &blocks->volumes->set->files[file]);

		if (file_lost == 0 || !is_changed_neighbor(s, member, file))
			continue;
		failure_sample_add(&names, blocks->sources[file]);
		neighbor_count++;
		neighbors_lost += file_lost;
	}
	/* Would the recovery blocks suffice if these files had not changed? */
	if (neighbor_count > 0 &&
	    blocks->lost <= neighbors_lost + blocks->volumes->recovery_count) {
		log_error("%zu of the lost blocks belong to %zu other file%s of the set that "
			  "%s missing or edited%s",
			  neighbors_lost, neighbor_count, num_plural(neighbor_count),
			  neighbor_count == 1 ? "is" : "are", failure_sample_text(&names));
		log_hint("the repair is still possible: if those files were moved within the "
			 "archive, run the usual update command, but first with --dry-run and "
			 "without -q, to see that it records no accident; otherwise put them back "
			 "as they were; then repeat the repair");
	}
}

/* Repair the files in s->candidates from s->set. Only their targets are filled in so far. */
static void repair_from_set(struct set_repair *s)
{
	size_t kept = 0;

	/* Keep only the candidates that the set holds, and that need and allow a repair. */
	for (size_t i = 0; i < s->count; i++) {
		struct candidate candidate = { .file.target = s->candidates[i].file.target };

		candidate.member =
			recovery_member_of(s->recovery, s->set, candidate.file.target->line);
		if (candidate.member != NULL && file_repair_examine(&s->files, &candidate.file))
			s->candidates[kept++] = candidate;
	}
	s->count = kept;
	if (kept == 0)
		return;
	if (set_sources_open(&s->sources, s->recovery, s->set, s->files.options->jobs,
			     s->files.options->progress)) {
		rebuild_init(&s->rebuild, &s->sources.blocks);
		s->solve_result = NOT_SOLVED;
		/* A candidate may have been repaired as a hard link to an earlier one. */
		for (size_t i = 0; i < s->count; i++)
			if (s->candidates[i].file.target->outcome != OUTCOME_REPAIRED)
				repair_member(s, &s->candidates[i]);
		if (s->solve_result == -ENODATA) /* too few recovery blocks */
			log_changed_neighbors(s);
		rebuild_release(&s->rebuild);
	}
	set_sources_release(&s->sources);
}

/* --- Restoring empty files, which are in no set. */

static int fill_nothing(void *context, int fd, struct err *err)
{
	(void)context;
	(void)fd;
	(void)err;
	return 0;
}

/* Return whether a target has an outcome that no further source can change. */
static bool is_settled(const struct repair_target *target)
{
	return target->outcome > OUTCOME_LOST;
}

/*
 * Recreate the remaining targets that were empty files. The checksum decides which those are,
 * because the state may not have their sizes.
 */
static void restore_empty_files(struct file_repair *repair)
{
	const int empty_fd = memfd_create("empty", MFD_CLOEXEC);

	for (size_t i = 0; i < repair->target_count && empty_fd >= 0; i++) {
		struct repair_candidate candidate = { .target = &repair->targets[i] };
		struct err err;
		int r;

		if (is_settled(candidate.target))
			continue;
		if (file_repair_check(repair->lines, candidate.target->line, empty_fd, &err) < 0)
			continue; /* its checksum is not that of an empty file */
		if (!file_repair_examine(repair, &candidate))
			continue;
		r = file_repair_replace(repair, &candidate, fill_nothing, NULL, &err);
		if (r < 0)
			file_repair_fail(repair, candidate.target, r, &err);
		mem_free(candidate.saved);
	}
	fd_release(empty_fd);
}

/* --- Grouping the targets by set. */

struct attempt {
	const struct recovery_set *set;
	int64_t blocks_left; /* of the set */
	struct repair_target *target;
};

static int compare_attempts(const void *a, const void *b)
{
	const struct attempt *x = a, *y = b;

	if (x->blocks_left != y->blocks_left)
		return x->blocks_left > y->blocks_left ? -1 : 1;
	if (x->set != y->set)
		return x->set < y->set ? -1 : 1;
	return x->target < y->target ? -1 : x->target > y->target;
}

/*
 * Return an attempt for each unsettled target and each set that holds it, sorted by set. The sets
 * with the most recovery blocks left come first. The caller frees the array.
 */
static struct attempt *list_attempts(const struct recovery *r, struct repair_target *targets,
				     size_t count, size_t *total_out)
{
	int64_t *blocks_left = mem_zalloc(r->set_count, sizeof(*blocks_left));
	struct attempt *attempts = NULL;
	size_t total = 0, cap = 0;

	for (size_t i = 0; i < r->set_count; i++)
		blocks_left[i] = recovery_blocks_left(r, &r->sets[i]);
	for (size_t i = 0; i < count; i++) {
		const struct recovery_set *set;

		if (is_settled(&targets[i]))
			continue;
		for (size_t k = 0; (set = recovery_set_of(r, targets[i].line, k)) != NULL; k++) {
			targets[i].outcome = OUTCOME_LOST; /* until one of the sets repairs it */
			attempts = mem_room(attempts, total, &cap, sizeof(*attempts));
			attempts[total++] =
				(struct attempt){ .set = set,
						  .blocks_left = blocks_left[set - r->sets],
						  .target = &targets[i] };
		}
	}
	if (total > 0)
		qsort(attempts, total, sizeof(*attempts), compare_attempts);
	mem_free(blocks_left);
	*total_out = total;
	return attempts;
}

static struct aliases *find_aliases(const struct manifest_edit *edit)
{
	struct aliases *aliases = aliases_new();

	for (size_t i = 0; i < edit->count; i++)
		if (edit->items[i].name != NULL && edit->items[i].first == i)
			aliases_add(aliases, edit->items[i].name, edit->items[i].digest);
	aliases_search(aliases, &edit->tree, "");
	return aliases;
}

void recovery_repair(struct recovery *r, struct repair_target *targets, size_t count,
		     const struct recovery_repair_options *options)
{
	struct set_repair repair = { .recovery = r,
				     .files = { .lines = r->lines,
						.options = options,
						.recovery = r->exists ? r->directory : NULL,
						.targets = targets,
						.target_count = count } };
	struct attempt *attempts;
	size_t attempt_count;

	manifest_edit_report(r->lines); /* save and print the damage before any repair */
	if (r->aliases == NULL && count > 0)
		r->aliases = find_aliases(r->lines);
	repair.files.aliases = r->aliases;
	if (options->other_count > 0)
		other_copy_repair(&repair.files);
	attempts = list_attempts(r, targets, count, &attempt_count);
	/* Repair all targets of one set together. */
	repair.candidates = mem_zalloc(attempt_count, sizeof(*repair.candidates));
	for (size_t i = 0; i < attempt_count;) {
		repair.set = attempts[i].set;
		for (repair.count = 0; i < attempt_count && attempts[i].set == repair.set; i++)
			repair.candidates[repair.count++].file.target = attempts[i].target;
		repair_from_set(&repair);
	}
	if (options->is_forced)
		restore_empty_files(&repair.files);
	if (repair.files.has_distrusted) /* root has refused to repair from this archive */
		authority_log_hint(r->lines);
	mem_free(repair.candidates);
	mem_free(attempts);
}
