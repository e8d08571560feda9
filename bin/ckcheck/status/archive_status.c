/*
 * Summarizes the health of an archive for `ckcheck status`, from its state file and its PAR2
 * recovery sets, and lists its problems.
 *
 * Files that a scrub has found edited or missing normally do not count as a problem, because the
 * next update records them. They do count if their changed blocks use up the redundancy of a
 * recovery set, or if that update does not happen.
 *
 * A renewal is the part of an update that brings the recovery sets up to date. history.is_renewing
 * is set while one is under way or unfinished, and in->is_busy says that an update or scrub is
 * running now.
 */
#include "bin/ckcheck/status/archive_status.h"

#include <stdio.h>
#include <sys/statvfs.h>

#include "base/array.h"
#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/lines/line_birth.h"
#include "bin/ckcheck/lines/line_verdict.h"
#include "bin/ckcheck/lines/mount_points.h"
#include "bin/ckcheck/recovery/recovery_record.h"
#include "bin/ckcheck/state/state_damage.h"

#include "base/banned.h"

#define ACCEPT_HINT \
	"to keep a file, add --accept PATH to the usual update command once, or --accept-from " \
	"FILE for many"
#define RESTORE_HINT \
	"to restore a file, run the scrub with --restore PATH and without -b, and with --from " \
	"DIR if there is another copy"

enum {
	DAY_S = 24 * 3600,
	CYCLE_MAX_AGES = 40, /* the longest scrub cycle, as a multiple of --max-age */
	CLOCK_SKEW_S = 3600 /* how far in the future a run may be and still count as recent */
};

enum file_condition archive_status_condition(const struct manifest_edit *edit, size_t index)
{
	const struct manifest_edit_line *line = &edit->items[index];

	if (line->name == NULL || line->first != index)
		return CONDITION_COUNT;
	return (enum file_condition)line_verdict_worst(edit, line)->condition;
}

bool archive_status_is_removed(const struct manifest_edit *edit, size_t index)
{
	return archive_status_condition(edit, index) == CONDITION_MISSING &&
	       line_verdict_has_failed(edit, &edit->items[index]);
}

static enum file_presence presence_of(const void *is_missing, size_t index)
{
	return ((const bool *)is_missing)[index] ? PRESENCE_VANISHED : PRESENCE_FOUND;
}

bool archive_status_survey(struct manifest_edit *edit)
{
	bool *is_missing = mem_zalloc(edit->count, sizeof(*is_missing));
	const struct mount_points_query query = { .lines = edit,
						  .presence = presence_of,
						  .context = is_missing };
	struct failure_sample unmounted = { .count = 0 };
	struct subtree_cursor cursor;
	size_t once_verified = 0, still_verified = 0;

	subtree_cursor_init(&cursor, &edit->tree);
	for (size_t i = 0; i < edit->count; i++) {
		const struct manifest_edit_line *line = &edit->items[i];
		struct subtree_file file;
		int r;

		if (line->name == NULL || line->first != i || line->is_symlink)
			continue; /* only the first line of each regular file counts */
		r = line_birth_examine(edit, &cursor, i, &file);
		if (r == SUBTREE_OUTSIDE)
			continue; /* status cannot look up a name that leads out of the tree */
		/*
		 * If the file has been replaced, the lookup has just cleared its verified_s and set
		 * has_lost_verification.
		 */
		once_verified += (line->verified_s != 0 || line->has_lost_verification) ? 1 : 0;
		still_verified += (r == 0 && line->verified_s != 0) ? 1 : 0;
		is_missing[i] = subtree_is_missing(&edit->tree, r);
	}
	subtree_cursor_release(&cursor);
	/* Find the disks on which files are missing and no listed file proves a mount. */
	mount_points_find_unmounted(&query, &unmounted);
	mem_free(is_missing);
	/* A disk also seems absent if most of the verified files are gone or replaced. */
	return unmounted.count > 0 || 2 * still_verified < once_verified;
}

/*
 * Fill in the numbers of files by condition, their total size, the time of the oldest verification,
 * and the share that was verified recently.
 */
static void count_files(struct archive_status *s, uint64_t now_s)
{
	const struct manifest_edit *edit = s->lines;
	uint64_t recent_files = 0, recent_bytes = 0, oldest_s = UINT64_MAX;

	for (size_t i = 0; i < edit->count; i++) {
		enum file_condition condition = archive_status_condition(edit, i);
		uint64_t verified_s = edit->items[i].verified_s, size;

		if (condition == CONDITION_COUNT)
			continue; /* a comment, or a further line of the same file */
		size = recovery_size_of(edit, &edit->items[i]);
		s->files++;
		s->bytes += size;
		s->conditions[condition]++;
		s->removed_files += archive_status_is_removed(edit, i) ? 1 : 0;
		s->never_verified_files += verified_s == 0 ? 1 : 0;
		oldest_s = verified_s < oldest_s ? verified_s : oldest_s;
		if (condition == CONDITION_GOOD && verified_s != 0 &&
		    verified_s + (uint64_t)STATUS_RECENT_DAYS * DAY_S >= now_s) {
			recent_files++;
			recent_bytes += size;
		}
	}
	if (s->files == 0)
		return;
	s->oldest_verified_s = oldest_s;
	/* The share is by size, unless all files are empty. */
	s->recent_ratio = s->bytes > 0 ? (double)recent_bytes / (double)s->bytes
				       : (double)recent_files / (double)s->files;
}

/* Insert a problem, keeping the worst ones first, and return it for the caller to set its text. */
static struct status_problem *add_problem(struct archive_status *s, enum nagios level,
					  const char *hint)
{
	size_t at = s->problem_count;

	assert(s->problem_count < STATUS_PROBLEMS_MAX);
	s->level = level > s->level ? level : s->level;
	for (; at > 0 && s->problems[at - 1].level < level; at--)
		s->problems[at] = s->problems[at - 1];
	s->problem_count++;
	s->problems[at] = (struct status_problem){ .level = level, .hint = hint };
	return &s->problems[at];
}

/*
 * Add a problem for each kind of bad file or set that occurs. Unprotected files count only if
 * expects_sets says that the archive should have recovery sets.
 */
static void check_counts(struct archive_status *s, bool expects_sets)
{
	/* Missing files that had failed before (removed_files) have their own entry. */
	const uint64_t missing = s->conditions[CONDITION_MISSING] - s->removed_files;
	/* A tree on which no update has ever finished is a copy that is only scrubbed. */
	const bool is_copy = s->lines->history.updated_s == 0;
	const struct {
		uint64_t count;
		enum nagios level;
		const char *noun, *hint;
	} checks[] = {
		{ s->conditions[CONDITION_CORRUPT], NAGIOS_CRITICAL, "corrupt file",
		  "run the usual scrub command with --repair, and restore what it cannot repair "
		  "from a backup" },
		{ s->conditions[CONDITION_DOUBTFUL], NAGIOS_CRITICAL, "doubtful file",
		  is_copy ? RESTORE_HINT
			  : LINE_VERDICT_RENAMED_HINT "; " ACCEPT_HINT "; " RESTORE_HINT },
		{ s->conditions[CONDITION_UNREADABLE], NAGIOS_CRITICAL, "unreadable file",
		  VERIFY_UNREADABLE_HINT },
		{ s->removed_files, NAGIOS_CRITICAL, "damaged and missing file",
		  is_copy ? LINE_VERDICT_COPY_HINT : LINE_VERDICT_REMOVED_HINT },
		/* In a copy, no update will ever record that a file is missing. */
		{ is_copy ? missing : 0, NAGIOS_CRITICAL, "missing file", LINE_VERDICT_COPY_HINT },
		/* Otherwise, missing files matter once an update has reported them. */
		{ s->lines->history.missing_files > 0 ? missing : 0, NAGIOS_WARNING, "missing file",
		  "restore the files; only if they were deleted deliberately, add --delete to "
		  "the usual update command, which discards their checksums" },
		{ s->recovery.damaged_sets, NAGIOS_WARNING, "damaged recovery set",
		  "run the usual scrub command with --repair" },
		{ expects_sets ? s->recovery.unprotected_files : 0, NAGIOS_WARNING,
		  "unprotected file",
		  "run the usual update command with --protect PERCENT; if it uses "
		  "--recovery-dir, give that option to status too" },
	};

	for (size_t i = 0; i < ARRAY_COUNT(checks); i++)
		if (checks[i].count > 0)
			(void)snprintf(add_problem(s, checks[i].level, checks[i].hint)->text,
				       STATUS_PROBLEM_BYTES, "%llu %s%s",
				       (unsigned long long)checks[i].count, checks[i].noun,
				       num_plural(checks[i].count));
}

static void add_fixed_problem(struct archive_status *s, enum nagios level, const char *text,
			      const char *hint)
{
	(void)snprintf(add_problem(s, level, hint)->text, STATUS_PROBLEM_BYTES, "%s", text);
}

/*
 * Return whether a job that last finished at finished_s, or never if that is 0, is overdue. A job
 * that has never run is overdue only once the archive is older than max_age_s. A time that is more
 * than CLOCK_SKEW_S in the future counts as overdue too.
 */
static bool is_overdue(const struct archive_history *h, uint64_t finished_s, uint64_t now_s,
		       uint64_t max_age_s)
{
	uint64_t since_s = finished_s != 0 ? finished_s : h->created_s;

	return since_s > now_s ? since_s - now_s > CLOCK_SKEW_S : now_s - since_s > max_age_s;
}

/* Return when a file was last verified, or else when it entered the state. */
static uint64_t waiting_since_s(const struct manifest_edit *edit,
				const struct manifest_edit_line *line)
{
	const uint64_t listed_s =
		stamp_is_none(&line->stamp) ? line->stamp.mtime_ns / 1000000000 : 0;

	if (line->verified_s != 0)
		return line->verified_s;
	return listed_s > edit->history.created_s ? listed_s : edit->history.created_s;
}

/* Return whether a good regular file has waited longer than cycle_s for a verification. */
static bool is_neglected(const struct manifest_edit *edit, size_t index, uint64_t now_s,
			 uint64_t cycle_s)
{
	if (archive_status_condition(edit, index) != CONDITION_GOOD ||
	    edit->items[index].is_symlink)
		return false;
	/*
	 * This run has found the file replaced, and has cleared its verified_s. The file would seem
	 * to have waited ever since the state was created.
	 */
	if (edit->items[index].has_lost_verification)
		return false;
	return waiting_since_s(edit, &edit->items[index]) + cycle_s < now_s;
}

/*
 * Add a problem if files have waited longer than cycle_s for a verification. Even scrubs that
 * finish on time may never reach some of the files.
 */
static void check_coverage(struct archive_status *s, uint64_t now_s, uint64_t cycle_s)
{
	static const char hint[] =
		"raise the budget of the scrub, and give each backup disk its own --state FILE";
	const struct manifest_edit *edit = s->lines;
	size_t count = 0;

	for (size_t i = 0; i < edit->count; i++)
		count += is_neglected(edit, i, now_s, cycle_s) ? 1 : 0;
	if (count > 0)
		(void)snprintf(add_problem(s, NAGIOS_WARNING, hint)->text, STATUS_PROBLEM_BYTES,
			       "scrub has not reached %zu file%s for %llu days", count,
			       num_plural(count), (unsigned long long)(cycle_s / DAY_S));
}

/*
 * Add a problem if the update or scrub job has not finished within max_age_s, or if the state file
 * cannot show whether they have.
 */
static void check_jobs(struct archive_status *s, uint64_t now_s, uint64_t max_age_s)
{
	static const char hint[] = "check that its job runs and succeeds; if it runs less often, "
				   "set --max-age";
	const struct archive_history *h = &s->lines->history;

	if (!s->lines->has_state) {
		add_fixed_problem(
			s, NAGIOS_WARNING, "no state file",
			"run the usual update command; if it uses --state, give that option to "
			"status too");
		return;
	}
	if (s->lines->is_copied_state) {
		add_fixed_problem(s, NAGIOS_WARNING, "the state belongs to another copy or disk",
				  "check that the right disk is mounted, and name its own state "
				  "with --state FILE; to discard the other's results instead, run "
				  "the scrub once without -b");
		return;
	}
	/* Even if the state's backup was loaded, it may lack the findings of recent scrubs. */
	if (s->lines->is_state_damaged || !s->lines->has_state_header) {
		add_fixed_problem(
			s, NAGIOS_WARNING, "the state file is damaged or missing",
			"run the scrub once without -b, because earlier findings may be lost");
		return;
	}
	if (h->updated_s == 0 && h->scrubbed_s == 0) {
		add_fixed_problem(s, NAGIOS_WARNING, "no update or scrub has finished in this tree",
				  "run the usual scrub command");
		return;
	}
	/* If no update has ever finished, the tree is a copy that is only scrubbed. */
	if (h->updated_s != 0 && is_overdue(h, h->updated_s, now_s, max_age_s))
		add_fixed_problem(s, NAGIOS_WARNING, "update is overdue", hint);
	if (is_overdue(h, h->scrubbed_s, now_s, max_age_s))
		add_fixed_problem(s, NAGIOS_WARNING, "scrub is overdue", hint);
	else
		check_coverage(s, now_s, CYCLE_MAX_AGES * max_age_s);
}

/*
 * Add a problem unless the last run of `job` finished normally. `result` is an enum run_result, or
 * else the exit status of a run that failed with an error, which is always larger.
 */
static void check_result(struct archive_status *s, const char *job, uint64_t result)
{
	static const char missing_hint[] =
		"check that the disks are mounted; the output of the job names the files and "
		"says how to proceed";
	static const struct {
		enum nagios level;
		const char *text, *hint;
	} results[RUN_RESULT_COUNT] = {
		[RUN_REFUSED] = { NAGIOS_WARNING, "refused to run",
				  "run the job again to see the reason" },
		[RUN_TOO_MANY_CHANGES] = { NAGIOS_CRITICAL,
					   "stopped because too many files changed or vanished",
					   STATE_DAMAGE_STOP_HINT },
		[RUN_UNMOUNTED] = { NAGIOS_CRITICAL, "found that a disk seems not to be mounted",
				    missing_hint },
		[RUN_ALL_MISSING] = { NAGIOS_CRITICAL, "found none of the listed files",
				      missing_hint },
		[RUN_MOSTLY_MISSING] = { NAGIOS_WARNING, "found that most files are missing",
					 VERIFY_MOSTLY_MISSING_HINT },
		[RUN_EMPTIED] = { NAGIOS_WARNING, "did not record a file that became empty",
				  "to see the file and how to proceed, add --dry-run to the "
				  "usual update command" },
		[RUN_UNSAVED_DAMAGE] = { NAGIOS_CRITICAL,
					 "found damaged files, but could not save the state",
					 "check the disk and its free space, and run the scrub "
					 "again" },
	};

	if (result >= RUN_RESULT_COUNT)
		(void)snprintf(
			add_problem(s, NAGIOS_WARNING, "run the job again to see the error")->text,
			STATUS_PROBLEM_BYTES, "the last %s failed with status %llu", job,
			(unsigned long long)result);
	else if (result != RUN_FINISHED)
		(void)snprintf(add_problem(s, results[result].level, results[result].hint)->text,
			       STATUS_PROBLEM_BYTES, "the last %s %s", job, results[result].text);
}

/* Report a stop that check_result does not show. */
static void check_stop(struct archive_status *s, const struct archive_history *h)
{
	const uint64_t last = h->update_result;

	if (h->stops == 0)
		return;
	if (h->updated_s == 0 && last == RUN_FINISHED)
		return; /* no update has run here, so this copy has only inherited the stop */
	if (last == RUN_TOO_MANY_CHANGES || last == RUN_UNMOUNTED || last == RUN_ALL_MISSING)
		return; /* the result of the update shows it */
	if (h->scrub_result == RUN_UNSAVED_DAMAGE)
		return; /* the result of the scrub shows it */
	add_fixed_problem(s, NAGIOS_CRITICAL, STATE_DAMAGE_STOP_TEXT, STATE_DAMAGE_STOP_HINT);
}

/* A job that cannot write the state cannot record that failure either. */
static void check_disk(struct archive_status *s)
{
	const uint64_t size = STATE_HEADER_BYTES + s->files * STATE_RECORD_BYTES;
	struct statvfs fs;

	if (statvfs(s->lines->state, &fs) < 0)
		return;
	if ((fs.f_flag & ST_RDONLY) != 0)
		add_fixed_problem(
			s, NAGIOS_WARNING, "the state file is on a read-only file system",
			"check the disk, and run the scrub to see the results that it cannot save");
	else if (fs.f_blocks > 0 && (uint64_t)fs.f_bavail * fs.f_frsize < size)
		add_fixed_problem(s, NAGIOS_WARNING, "the state file is on a full file system",
				  "free some space, and run the update and the scrub again");
}

void archive_status_collect(struct archive_status *s, const struct archive_status_input *in)
{
	const struct archive_history *h = &in->lines->history;
	/* A running update saves the manifest first, and then brings the sets up to date. */
	const bool is_renewing = h->is_renewing != 0 && in->is_busy;
	bool expects_sets;

	*s = (struct archive_status){ .lines = in->lines };
	count_files(s, in->now_s);
	if (in->recovery != NULL)
		recovery_summarize(in->recovery, &s->recovery);
	else
		s->recovery = recovery_record_summary(h);
	/*
	 * Use the last scrub's count of damaged sets if it is higher, because a scrub reads the
	 * sets in full. Also use it during a renewal, when a set that is being written would look
	 * damaged.
	 */
	if (is_renewing || h->damaged_sets > s->recovery.damaged_sets)
		s->recovery.damaged_sets = h->damaged_sets;
	if (s->lines->read_code != EXIT_YES)
		add_fixed_problem(s, NAGIOS_CRITICAL, "malformed lines in the manifest",
				  "correct or remove these lines");
	if (s->lines->is_merge_incomplete)
		add_fixed_problem(s,
				  s->lines->stray_failures > 0 ? NAGIOS_CRITICAL : NAGIOS_WARNING,
				  "the manifest has lost or changed lines",
				  "run a scrub, and follow its hint");
	/* Files should be protected if update has used --protect, or if there are sets. */
	expects_sets = !is_renewing && (h->redundancy > 0 || s->recovery.sets > 0);
	check_counts(s, expects_sets);
	check_result(s, "update", h->update_result);
	check_stop(s, h);
	check_result(s, "scrub", h->scrub_result);
	/* A renewal was begun, but no job is running, and none has recorded a failure. */
	if (h->is_renewing != 0 && !in->is_busy && h->update_result == RUN_FINISHED)
		add_fixed_problem(s, NAGIOS_WARNING, "the last update was interrupted",
				  "run the usual update command, with --protect");
	if (!is_renewing && s->recovery.protected_files > 0 && s->recovery.redundancy_left <= 0)
		add_fixed_problem(
			s, NAGIOS_WARNING, "no redundancy left in a recovery set",
			"its files were edited, deleted or damaged; restore those that were not "
			"changed deliberately before the next update renews the set; status "
			"--sets shows the set");
	check_disk(s);
	if (in->lacks_disk)
		add_fixed_problem(
			s, NAGIOS_WARNING, "a verified disk is absent, inaccessible or replaced",
			"mount it and give this user access; if the change is deliberate, "
			"run the usual update or scrub; omit -C to see only the recorded "
			"results");
	check_jobs(s, in->now_s, in->max_age_s);
}
