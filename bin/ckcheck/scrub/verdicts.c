/*
 * Prints the result for each file of a `ckcheck scrub` run, and decides which results make the run
 * fail.
 *
 * Edited and missing files normally do not fail a scrub, because the next `ckcheck update` will
 * record them. They do fail it if a disk seems not to be mounted, if most files have vanished, or
 * if no update can be expected to record them soon.
 *
 * A finding is what this run has found out about a file. A file that was not read has FINDING_NONE,
 * unless count_findings gives it the bad verdict of an earlier run. A "removed failure" is a file
 * that had failed verification and is now missing, which always fails the run.
 *
 * history.updated_s is 0 if no update has ever finished in this tree. history.stops is nonzero if
 * update will record no edit or deletion without the user's decision.
 */
#include "bin/ckcheck/scrub/verdicts.h"

#include "os/clock.h"
#include "os/log.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/lines/line_verdict.h"
#include "bin/ckcheck/lines/mount_points.h"
#include "bin/ckcheck/scrub/reading.h"
#include "bin/ckcheck/state/state_damage.h"

#include "base/banned.h"

#define ACCEPT_HINT \
	"if you changed a file yourself, add --accept PATH to the usual update command once, " \
	"or --accept-from FILE for many"
#define KEEP_HINT \
	"if the change is deliberate, record it with 'ckcheck update' in the original tree, and " \
	"copy the manifest again"

enum {
	DAY_S = 24 * 3600,
	VANISHED_ROWS_MAX = 5, /* with -q, for a disk that seems not to be mounted */
	MISSING_FILES_MAX = 5, /* so many files may vanish even from a small archive */
	OVERDUE_DAYS = 35, /* long enough for a monthly update */
	OVERDUE_DAYS_AT_RISK = 7, /* if the changes have used up the redundancy of a set */
};

static const char *verdict_of(enum finding finding)
{
	static const char *const verdicts[FINDING_COUNT] = {
		[FINDING_OK] = "OK",
		[FINDING_REPAIRED] = "REPAIRED",
		[FINDING_UNKNOWN] = "UNKNOWN",
		[FINDING_EDITED] = "EDITED",
		[FINDING_MISSING] = "MISSING",
		[FINDING_UNSTABLE] = "UNSTABLE",
		[FINDING_UNREADABLE] = "UNREADABLE",
		[FINDING_CORRUPT] = "FAILED",
		[FINDING_DOUBTFUL] = "FAILED",
	};

	return verdicts[finding];
}

void verdicts_write(struct scrub *s, size_t index, const struct hash_job *job)
{
	const enum finding finding = s->files[index].finding;

	s->files[index].is_reported = true;
	verify_write_result(&s->config->check, s->out, verdict_of(finding),
			    s->lines.items[index].name,
			    job != NULL && finding == FINDING_OK ? hash_match_name(job) : NULL,
			    job != NULL && job->verdict != HASH_DONE ? job->err.text : NULL);
}

static enum file_presence presence_of(const void *context, size_t index)
{
	const struct scrub *s = context;

	return s->files[index].finding == FINDING_MISSING ? PRESENCE_VANISHED : PRESENCE_FOUND;
}

/* Add the directories that seem to be unmounted to `names`, and return whether there are any. */
static bool find_unmounted(const struct scrub *s, struct failure_sample *names)
{
	const struct mount_points_query query = { .lines = &s->lines,
						  .presence = presence_of,
						  .context = s };

	mount_points_find_unmounted(&query, names);
	return names->count > 0;
}

/* Return why no update can be expected to record the changes in time, or NULL. */
static const char *find_overdue(const struct scrub *s)
{
	const uint64_t now_s = clock_wall_ms() / 1000, updated_s = s->lines.history.updated_s;
	const uint64_t days = now_s > updated_s ? (now_s - updated_s) / DAY_S : 0;
	struct recovery_summary summary;

	if (days >= OVERDUE_DAYS)
		return "no update has finished for five weeks";
	if (days < OVERDUE_DAYS_AT_RISK)
		return NULL;
	recovery_summarize(&s->recovery, &summary);
	return summary.protected_files > 0 && summary.redundancy_left <= 0
		       ? "a recovery set has no redundancy left, and no update has finished for a "
			 "week"
		       : NULL;
}

/* Return whether most of the listed files, and more than a few, are missing. */
static bool are_most_missing(const struct scrub *s)
{
	uint64_t files = 0, missing = 0;

	for (size_t i = 0; i < s->lines.count; i++) {
		if (!scrub_is_file(s, i))
			continue;
		files++;
		missing += s->files[i].finding == FINDING_MISSING;
	}
	return missing > MISSING_FILES_MAX && 2 * missing > files;
}

struct totals {
	struct failure_sample files[FINDING_COUNT];
	struct failure_sample removed; /* missing files that had failed; not in `files` */
};

static bool is_removed_failure(const struct scrub *s, size_t index)
{
	return s->files[index].finding == FINDING_MISSING &&
	       line_verdict_has_failed(&s->lines, &s->lines.items[index]);
}

/*
 * Give each file that was not read the finding of an earlier run, and add all files with a problem
 * to the totals.
 */
static void count_findings(struct scrub *s, struct totals *t)
{
	for (size_t i = 0; i < s->lines.count; i++) {
		const struct manifest_edit_line *line = &s->lines.items[i];
		struct scrub_file *file = &s->files[i];

		if (!file->is_selected)
			continue;
		/* The file was not read, and the run is no --restore. */
		if (file->finding == FINDING_NONE && s->config->restored.count == 0) {
			enum file_condition before = line_verdict_worst(&s->lines, line)->condition;

			/* This run has seen the file, which ends a MISSING, but not a failure. */
			if (before != CONDITION_GOOD && before != CONDITION_MISSING)
				file->finding = (uint8_t)reading_finding_of(before);
			else if (before == CONDITION_MISSING &&
				 line_verdict_has_failed(&s->lines, line))
				file->finding = FINDING_DOUBTFUL;
		}
		if (is_removed_failure(s, i)) /* it had failed, and is now missing */
			failure_sample_add(&t->removed, line->name);
		else if (file->finding > FINDING_REPAIRED) /* all later findings are problems */
			failure_sample_add(&t->files[file->finding], line->name);
	}
}

/* Log the count of one finding, if it is not 0, and fail the run. Return whether it was logged. */
static bool log_finding(struct scrub *s, const struct totals *t, enum finding finding,
			const char *remark, enum exit_code code)
{
	if (t->files[finding].count == 0)
		return false;
	log_error("%s: %llu %s%s%s", s->lines.name, (unsigned long long)t->files[finding].count,
		  verdict_of(finding), remark, failure_sample_text(&t->files[finding]));
	s->code = exit_worse(s->code, code);
	return true;
}

/* Return whether changed files may only have been renamed, so that a restore would harm them. */
static bool renames_are_suspected(const struct scrub *s)
{
	uint64_t changes = 0;
	bool has_unread = false;

	for (size_t i = 0; i < s->lines.count; i++) {
		const struct scrub_file *file = &s->files[i];

		if (file->finding == FINDING_MISSING)
			return true;
		if (file->finding == FINDING_DOUBTFUL || file->finding == FINDING_EDITED) {
			changes++;
			has_unread |= !file->is_submitted;
		}
	}
	/* A file that the budget has left out may hide the signs. A rename changes two names. */
	return s->has_renamed_file || (has_unread && changes > 1);
}

/* Log the one remedy for doubtful files that comes first. `from` is an option for --restore. */
static void hint_at_doubtful(const struct scrub *s, const char *from)
{
	const bool is_restoring = s->config->restored.count > 0;
	const bool is_maintained = s->lines.history.updated_s != 0;

	if (is_maintained && !is_restoring && renames_are_suspected(s))
		log_hint("files may have been renamed, so first run the usual update command and "
			 "follow its hint");
	else if (!is_restoring)
		log_hint("to restore a file, run the scrub at once with --restore PATH%s and "
			 "without -b; %s",
			 from, is_maintained ? ACCEPT_HINT : KEEP_HINT);
	else if (is_maintained)
		log_hint(ACCEPT_HINT);
}

/*
 * Log a count and a hint for each kind of failure, and make the run fail accordingly. The hints
 * cannot spell out a command, because it needs the options of the user's own jobs.
 */
static void log_failures(struct scrub *s, const struct totals *t)
{
	const bool is_restoring = s->config->restored.count > 0;
	const bool has_tried_repair = s->config->is_repairing || is_restoring;
	const char *from = s->recovery.set_count > 0 ? "" : " --from OTHER-COPY";

	/* log_finding returns true if any file has the finding, after logging their number. */
	(void)log_finding(s, t, FINDING_UNKNOWN, "", EXIT_UNAVAILABLE);
	if (log_finding(s, t, FINDING_UNSTABLE, "", EXIT_IO))
		log_hint("run the scrub again when no program is writing these files");
	if (log_finding(s, t, FINDING_UNREADABLE, "", EXIT_IO))
		log_hint(VERIFY_UNREADABLE_HINT);
	if (t->removed.count > 0) { /* files that had failed, and are now missing */
		line_verdict_log_removed(&s->lines, &t->removed);
		s->code = exit_worse(s->code, EXIT_NO);
	}
	if (log_finding(s, t, FINDING_CORRUPT, " (corrupt)", EXIT_NO)) {
		if (!has_tried_repair)
			log_hint("run the scrub again with --repair%s", from);
		else if (s->recovery.directory == NULL) /* it could not be opened */
			log_hint("run the scrub with --repair when the recovery directory can be "
				 "read");
		else
			log_hint("if a file cannot be repaired, restore it from a backup");
	}
	if (log_finding(s, t, FINDING_DOUBTFUL,
			" (corrupt or edited; the timestamps do not show which)", EXIT_NO))
		hint_at_doubtful(s, from);
}

/*
 * Print the rows that have had to wait. With -q, omit the changes that an update will record, but
 * print the first few missing files if has_mass_loss says that they fail the run.
 */
static void write_remaining_rows(struct scrub *s, bool are_changes_failures, bool has_mass_loss)
{
	uint64_t missing_rows = 0;

	for (size_t i = 0; i < s->lines.count; i++) {
		const enum finding finding = s->files[i].finding;
		bool is_omitted_if_quiet = false;

		if (!are_changes_failures && !is_removed_failure(s, i)) {
			if (finding == FINDING_MISSING && has_mass_loss)
				is_omitted_if_quiet = ++missing_rows > VANISHED_ROWS_MAX;
			else
				is_omitted_if_quiet =
					finding == FINDING_EDITED || finding == FINDING_MISSING;
		}
		if (finding == FINDING_NONE || s->files[i].is_reported)
			continue;
		if (!is_omitted_if_quiet || !s->config->check.is_quiet)
			verdicts_write(s, i, NULL);
	}
}

void verdicts_finish(struct scrub *s)
{
	const bool is_restoring = s->config->restored.count > 0;
	/* Update runs on this tree, and so should record the edited and missing files. */
	const bool expects_update = !s->is_partial && s->lines.history.updated_s != 0;
	struct totals totals = { 0 };
	struct failure_sample unmounted = { .count = 0 };
	const char *overdue_reason = NULL;
	bool awaits_update, is_unmounted, is_mostly_missing, are_changes_failures;

	count_findings(s, &totals);
	awaits_update =
		expects_update &&
		totals.files[FINDING_EDITED].count + totals.files[FINDING_MISSING].count > 0;
	/* Find out whether that update is overdue. One that has stopped is reported below. */
	if (awaits_update && s->lines.history.stops == 0)
		overdue_reason = find_overdue(s);
	is_unmounted = !is_restoring && find_unmounted(s, &unmounted);
	if (is_unmounted)
		s->result = RUN_UNMOUNTED;
	is_mostly_missing = expects_update && !is_unmounted && are_most_missing(s);
	if (is_mostly_missing)
		s->result = RUN_MOSTLY_MISSING;
	/* Edited and missing files fail the run unless an update will soon record them. */
	are_changes_failures = !expects_update || overdue_reason != NULL;
	write_remaining_rows(s, are_changes_failures, is_unmounted || is_mostly_missing);
	/* After the rows, log a summary and hints for each kind of failure. */
	manifest_edit_report(&s->lines);
	log_failures(s, &totals);
	if (are_changes_failures)
		(void)log_finding(s, &totals, FINDING_EDITED, " (changed since the last update)",
				  EXIT_NO);
	if (are_changes_failures || is_unmounted || is_mostly_missing)
		(void)log_finding(s, &totals, FINDING_MISSING, "", EXIT_NO);
	if (is_mostly_missing)
		log_error_hint(LOG_TEXT("%s: most listed files are missing", s->lines.name),
			       VERIFY_MOSTLY_MISSING_HINT);
	if (is_unmounted) /* the + 1 skips the colon with which the text starts */
		log_error_hint(
			LOG_TEXT("%s: listed files are missing from%s", s->lines.name,
				 failure_sample_text(&unmounted) + 1),
			"check that the disk is mounted; if the files were moved, the next "
			"update settles this; if they were lost, restore them from a backup or "
			"with --restore PATH; only if you deleted them all, run the update once "
			"with --force, which also records any number of other changes");
	if (awaits_update && s->lines.history.stops != 0) {
		log_error_hint(LOG_TEXT("%s: " STATE_DAMAGE_STOP_TEXT, s->lines.name),
			       STATE_DAMAGE_STOP_HINT);
		s->code = exit_worse(s->code, EXIT_NO);
	}
	if (overdue_reason != NULL)
		log_error_hint(
			LOG_TEXT("%s: %s", s->lines.name, overdue_reason),
			"if the changes are deliberate, record them with the usual update command");
}
