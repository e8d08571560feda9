/*
 * Prints the result for each file of `ckcheck update`, such as NEW or FAILED, and the final
 * summary.
 *
 * The results go to standard output, but a new failure is held back until it has been saved
 * (manifest_edit_report). The summary goes to standard error at the end.
 */
#include "bin/ckcheck/update/report.h"

#include "base/num.h"
#include "os/log.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/lines/line_verdict.h"

#include "base/banned.h"

void update_report_row(const struct update *u, const char *verdict, const char *path)
{
	change_log_add(u->log, verdict, path, NULL);
	verify_write_row(&u->config->check, u->out, verdict, path, NULL);
}

void update_report_change(const struct update *u, const char *verdict, const char *path,
			  const char *from)
{
	change_log_add(u->log, verdict, path, from);
	if (!u->config->check.is_quiet)
		verify_write_row(&u->config->check, u->out, verdict, path, from);
}

void update_report_failed(struct update *u, const char *path, enum change_kind kind)
{
	failure_sample_add(&u->failed[kind], path);
	update_report_row(u, "FAILED", path);
}

void update_report_unreadable(struct update *u, const char *path)
{
	update_report_row(u, "UNREADABLE", path);
	u->unreadable++;
	u->code = exit_worse(u->code, EXIT_IO);
}

/*
 * Log the FAILED files, grouped by reason, with the remedy that comes first, and worsen u->code if
 * there are any.
 */
static void report_failures(struct update *u)
{
	bool has_failed = false;

	for (unsigned kind = 0; kind < CHANGE_COUNT; kind++) {
		if (u->failed[kind].count == 0)
			continue;
		has_failed = true;
		log_error("%s: %llu FAILED (%s)%s", u->lines.name,
			  (unsigned long long)u->failed[kind].count,
			  change_reason((enum change_kind)kind),
			  failure_sample_text(&u->failed[kind]));
	}
	if (!has_failed)
		return;
	u->code = exit_worse(u->code, EXIT_NO);
	if (u->blocking.count > 0)
		log_hint("other files were renamed to names that had failed%s; if that was "
			 "deliberate, as in a rotation, run the update again with --accept PATH "
			 "for these names before you restore anything, which records all the "
			 "renames",
			 failure_sample_text(&u->blocking));
	else if (u->has_refused_accept)
		log_hint("--accept DIRECTORY does not cover files that have failed before or look "
			 "corrupt; if you edited them, list them with \"find DIRECTORY "
			 "-type f -newerct 'TIME BEFORE THE EDITS' >FILE\", take out any that "
			 "had failed before the edits, and run the update with --accept-from "
			 "FILE; otherwise restore them");
	else if (u->edits.moved_failures > 0)
		log_hint("a damaged file keeps its old checksum under a new name; restore it with "
			 "'ckcheck scrub --restore PATH', keep it with --accept PATH, or delete it "
			 "and run the update with --delete --accept PATH");
	else
		log_hint("the old checksums are kept; restore each corrupt file at once, with "
			 "'ckcheck scrub --restore PATH' or from a backup, and accept each "
			 "deliberate change by running the update again with --accept PATH, or "
			 "many with --accept-from FILE");
}

static void report_missing(const struct update *u, bool has_directories)
{
	log_error("%s: %llu MISSING%s", u->lines.name, (unsigned long long)u->missing.count,
		  failure_sample_text(&u->missing));
	if (u->unrecorded.may_hide_move)
		log_hint("--delete keeps the entry of a file that may have moved to a name that "
			 "failed or could not be read or listed; resolve those errors first; only "
			 "if a file was deleted deliberately, use --delete --accept PATH, which "
			 "discards its checksum");
	else
		log_hint("their entries are kept; %sonly if the files were deleted deliberately, "
			 "use --delete, which discards their checksums",
			 has_directories ? "" : "specify a DIRECTORY to search for moved files; ");
}

/* Warn that another program has removed or changed lines, which this update has taken back. */
static void report_returned(const struct update *u)
{
	struct failure_sample files = { .count = 0 };

	if (u->lines.is_cut_off)
		log_warning("%s: its end had been lost, and was taken back", u->lines.name);
	for (size_t i = 0; i < u->lines.loaded_count; i++) {
		const struct manifest_edit_line *l = &u->lines.items[i];
		const bool is_returned = l->source == SOURCE_LOST || l->source == SOURCE_ALTERED;

		if (is_returned && l->first == i && l->state == LINE_KEPT)
			failure_sample_add(&files, l->name);
	}
	if (files.count > 0)
		log_warning("%s: the lines of %llu file%s had been lost, and were taken back%s",
			    u->lines.name, (unsigned long long)files.count, num_plural(files.count),
			    failure_sample_text(&files));
}

void update_report_summary(struct update *u, bool has_directories)
{
	const char *name = u->lines.name;

	if (u->missing.count + u->removed.count > 0)
		u->code = exit_worse(u->code, EXIT_NO);
	report_returned(u);
	report_failures(u);
	if (u->removed.count > 0) /* missing files that had failed verification before */
		line_verdict_log_removed(&u->lines, &u->removed);
	if (u->unreadable > 0)
		log_error_hint(
			LOG_TEXT("%s: %llu UNREADABLE", name, (unsigned long long)u->unreadable),
			VERIFY_UNREADABLE_HINT);
	if (u->unstable > 0)
		log_error_hint(LOG_TEXT("%s: %llu UNSTABLE", name, (unsigned long long)u->unstable),
			       "run the update again when no program is writing these files; if "
			       "one always is, add --exclude PATTERN and --delete to the usual "
			       "update command, which then also discards the checksums of "
			       "missing files");
	if (u->missing.count > 0)
		report_missing(u, has_directories);
}
