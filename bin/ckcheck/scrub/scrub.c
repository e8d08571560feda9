/*
 * Runs `ckcheck scrub`, which rereads the files of an archive to detect bit rot.
 *
 * A scrub loads the archive, reads as many files as its budget of bytes or time allows, and repairs
 * the corrupt ones if that was requested. It checks the PAR2 recovery sets last, because a damaged
 * set can only be rewritten from intact files. The budget does not limit repairs.
 *
 * config->restored has the paths of --restore, and is empty in an ordinary scrub. A run is
 * "partial" if --only or --restore selects its files. A target is a file that the run will try to
 * repair, and s->lines is the manifest together with its state.
 */
#include "bin/ckcheck/scrub/scrub.h"

#include <string.h>

#include "base/mem.h"
#include "base/shell_quote.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/lines/line_verdict.h"
#include "bin/ckcheck/lines/manifest_tree.h"
#include "bin/ckcheck/manifest/entry_name.h"
#include "bin/ckcheck/recovery/recovery_record.h"
#include "bin/ckcheck/scan/chdir.h"
#include "bin/ckcheck/scrub/reading.h"
#include "bin/ckcheck/scrub/schedule.h"
#include "bin/ckcheck/scrub/set_check.h"
#include "bin/ckcheck/scrub/symlink_check.h"
#include "bin/ckcheck/scrub/verdicts.h"

#include "base/banned.h"

/*
 * Read the other files of each recovery set that holds a file to be repaired (a target). Those that
 * are corrupt become targets too, so s->target_count may grow during the loop.
 */
static void read_neighbors(struct scrub *s)
{
	bool *is_read = mem_zalloc(s->recovery.set_count, sizeof(*is_read));

	for (size_t t = 0; t < s->target_count; t++) {
		const struct manifest_edit_line *target = s->targets[t].line;
		const struct recovery_set *set;

		for (size_t k = 0; (set = recovery_set_of(&s->recovery, target, k)) != NULL; k++) {
			if (is_read[set - s->recovery.sets])
				continue;
			is_read[set - s->recovery.sets] = true;
			for (size_t m = 0; m < set->member_count; m++) {
				const struct manifest_edit_line *line =
					recovery_line_of(&s->recovery, &set->members[m]);

				/* The line is NULL if the manifest no longer lists this member. */
				if (line != NULL &&
				    s->files[line->first].finding != FINDING_MISSING)
					reading_submit(s, line->first);
			}
			hash_pool_drain(s->pool);
		}
	}
	mem_free(is_read);
}

static void repair_targets(struct scrub *s, bool is_forced)
{
	const struct recovery_repair_options options = { .is_forced = is_forced,
							 .is_quiet = s->config->check.is_quiet,
							 .others = s->others,
							 .other_count = s->other_count,
							 .jobs = s->config->check.jobs,
							 .progress = hash_pool_progress(s->pool) };

	recovery_repair(&s->recovery, s->targets, s->target_count, &options);
	reading_note_outcomes(s, s->targets, s->target_count);
}

/* Repair the files that this run or an earlier one has found corrupt, for --repair. */
static void repair_files(struct scrub *s)
{
	const bool is_forced = false; /* leave files alone that may have been edited */

	/*
	 * The budget may not have covered all files that were found corrupt earlier. Read those
	 * now, which makes them targets, if another copy or a recovery set could repair them.
	 */
	for (size_t i = 0; i < s->recheck_count; i++) {
		const struct manifest_edit_line *line = &s->lines.items[s->queue[i]];

		if (line_verdict_worst(&s->lines, line)->condition == CONDITION_CORRUPT &&
		    (s->other_count > 0 || recovery_set_of(&s->recovery, line, 0) != NULL))
			reading_submit(s, s->queue[i]);
	}
	hash_pool_drain(s->pool);
	if (s->target_count == 0)
		return;
	if (!s->is_partial) /* --only ignores other files */
		read_neighbors(s);
	reading_save(s); /* remember the corruption even if the repair is killed */
	repair_targets(s, is_forced);
}

/* End a run of --only or --restore, which does not verify the recovery sets. */
static void finish_partial(struct scrub *s)
{
	hash_pool_close(s->pool);
	verdicts_finish(s);
	recovery_record_store(&s->recovery, false);
	reading_save(s);
}

/* Append a prefix and a quoted path to a command, unless the path is NULL. */
static void add_argument(struct buf *command, const char *prefix, const char *path)
{
	if (path != NULL)
		buf_addf(command, " %s%s", prefix, HINT_PATH(path));
}

/*
 * Return whether the run may use its budget, or log why not. A budget is refused if the state
 * belongs to another copy of the tree. Such a state counts no file as verified, so if one were
 * copied here before each run, every run would read the same first files.
 */
static bool check_budget(const struct scrub *s)
{
	const struct scrub_config *c = s->config;
	struct buf arguments = BUF_INIT(SIZE_MAX);

	/* There is no budget, or the state belongs to this tree. */
	if (s->unit == UNIT_NONE || !s->lines.is_copied_state)
		return true;
	/*
	 * Allow a copy that has its own --state file, if that file is new or damaged. The foreign
	 * state is then only the backup of the original's, which was loaded in its place.
	 */
	if (c->state != NULL && !s->lines.has_state_header)
		return true;
	/* Repeat the user's options in the suggested command. */
	add_argument(&arguments, "-C ", c->check.directory);
	add_argument(&arguments, "--state ", c->state);
	add_argument(&arguments, "--recovery-dir ", c->recovery);
	add_argument(&arguments, "--hmac ", c->check.hmac);
	add_argument(&arguments, "", s->lines.name);
	log_error_hint(
		LOG_TEXT("cannot scrub with a budget: %s belongs to another copy or disk",
			 s->lines.state),
		"check that the right disk is mounted, and that it has its own --state FILE, "
		"which no job overwrites or deletes; to discard the other's results "
		"instead, run once: ckcheck scrub -q%s",
		arguments.data);
	buf_release(&arguments);
	return false;
}

/*
 * Run an ordinary scrub: read the files that the budget allows, repair them if that was requested,
 * verify the symbolic links and the recovery sets, and report and save the results.
 */
static void scrub_files(struct scrub *s)
{
	schedule_build(s);
	/*
	 * Files are listed, but none exists. Symbolic links are not counted: they do not show
	 * that a disk is mounted, and a manifest may list nothing else.
	 */
	if (s->queue_count == 0 && !s->is_partial && s->lines.names.count > 0) {
		verify_log_no_files(s->lines.name, "scrub");
		s->result = RUN_ALL_MISSING;
		s->code = exit_worse(s->code, EXIT_NO);
		return;
	}
	if (!check_budget(s)) {
		s->code = exit_worse(s->code, EXIT_USAGE);
		return;
	}
	/* Report an unwritable state file at once, but verify anyway: the disk may be failing. */
	reading_save(s);
	reading_open(s, schedule_estimate(s));
	reading_run_queue(s);
	if (s->config->is_repairing)
		repair_files(s);
	symlink_check_selected(s);
	if (s->is_partial) {
		reading_settle_edits(s);
		finish_partial(s);
		return;
	}
	/* Verify the recovery sets, and rewrite or report the damaged ones. */
	set_check_verify(s);
	hash_pool_close(s->pool);
	set_check_resolve(s);
	/* Decide about the files that looked edited, and report and save the results. */
	reading_settle_edits(s);
	verdicts_finish(s);
	s->lines.history.scrubbed_s = clock_wall_ms() / 1000;
	s->lines.history.scrub_result = s->result;
	reading_save(s);
	/* If the state could not be saved, at least note that files were unreadable or corrupt. */
	for (size_t i = 0; i < s->lines.count && s->has_save_failed; i++)
		if (s->files[i].finding >= FINDING_UNREADABLE)
			s->result = RUN_UNSAVED_DAMAGE;
}

/*
 * Give FATE_FAIL to the entries whose files were renamed over the selected file of this line, which
 * the restore will overwrite. In a chain such as `mv 2 1; mv 3 2`, update holds the rest.
 * Return the name of the first such entry, or NULL if there is none or it is selected too.
 */
static const char *mark_displaced(struct scrub *s, size_t index)
{
	const uint32_t record = judgement_overwrite(&s->judgement, index);
	size_t other;

	if (record == ARCHIVE_NONE)
		return nullptr;
	other = s->judgement.core.records[record].tag;
	return s->files[other].is_selected ? nullptr : s->lines.items[other].name;
}

/* Restore the targets, and warn of each one that has replaced the file of another entry. */
static void restore_targets(struct scrub *s)
{
	const char **displaced = mem_zalloc(s->target_count + 1, sizeof(displaced[0]));

	/* Only a target is overwritten. An intact file may just have reused another's inode. */
	for (size_t i = 0; i < s->target_count; i++)
		displaced[i] = mark_displaced(s, s->targets[i].line->first);
	for (size_t i = 0; i < s->judgement.core.record_count; i++)
		if (s->judgement.core.records[i].fate == FATE_FAIL)
			line_verdict_fail_displaced(&s->lines, s->judgement.core.records[i].tag);
	manifest_edit_report(&s->lines); /* saves these failures, in case the repair is killed */
	repair_targets(s, /* is_forced */ true);
	for (size_t i = 0; i < s->target_count; i++) {
		const char *name = s->targets[i].line->name;

		if (displaced[i] == NULL)
			continue;
		log_warning("%s was moved over %s", displaced[i], name);
		if (s->targets[i].outcome == OUTCOME_REPAIRED)
			log_hint("if that was a mistake, move the saved old version of %s to %s; "
				 "if another file has taken that name, rename it first",
				 name, displaced[i]);
	}
	mem_free(displaced);
}

/*
 * Record in the state that the user wants the selected files restored, before anything can fail.
 * Those that are missing or changed then count as failed, until they match again.
 */
static void mark_wanted(struct scrub *s)
{
	struct subtree_cursor cursor;

	/*
	 * Damage can be recorded only in this tree's own state. If the state came from another
	 * copy, saving it makes it this tree's.
	 */
	if (s->lines.is_copied_state)
		reading_save(s);
	subtree_cursor_init(&cursor, &s->lines.tree);
	for (size_t i = 0; i < s->lines.count; i++) {
		struct manifest_edit_line *line = &s->lines.items[i];

		if (line->name == NULL || line->is_symlink || !s->files[line->first].is_selected)
			continue;
		/* Remember whether it had failed before this restore. */
		s->files[line->first].had_failed |= line->stamp.has_failed;
		line_verdict_set_wanted(&s->lines, line, &cursor);
	}
	subtree_cursor_release(&cursor);
	manifest_edit_report(&s->lines);
}

/*
 * Add a REPAIRED row to the change log for each file that had failed but now matches, as after an
 * interrupted restore, and save the log. This must happen before the state forgets the failures.
 * Otherwise, check_too_late could take a repeated restore for one that comes after an update.
 */
static void log_repairs(struct scrub *s)
{
	for (size_t i = 0; i < s->lines.count; i++)
		if (s->files[i].had_failed && s->files[i].finding == FINDING_OK)
			change_log_add(s->log, "REPAIRED", s->lines.items[i].name, NULL);
	if (!s->has_save_failed)
		s->code = exit_worse(s->code, change_log_save(s->log));
}

/*
 * Fail the run if a file that --restore names matches its checksum only because an update has
 * already recorded its change, so that the earlier version cannot be restored.
 */
static void check_too_late(struct scrub *s, const char *name)
{
	const struct manifest_edit_line *line = manifest_edit_find(&s->lines, span_str(name));
	char time[CLOCK_TEXT_BYTES];
	enum exit_code code = EXIT_YES;
	struct err err;
	int r;

	if (line == NULL || s->files[line->first].finding != FINDING_OK)
		return;
	r = change_log_find_change(s->log, line->name, time, &err);
	if (r < 0) {
		log_error_cause(&err, "cannot tell whether an update has replaced %s", name);
		code = EXIT_IO;
	} else if (r > 0) { /* the log shows such an update */
		log_error_hint(LOG_TEXT("cannot restore %s: the update of %s has recorded its "
					"current contents",
					name, time),
			       "if you need an earlier version, copy it from a backup, and add "
			       "--accept PATH to the usual update command once");
		code = EXIT_NO;
	}
	s->code = exit_worse(s->code, code);
}

/*
 * Run --restore: replace each selected file that differs from its checksum, even if it was edited.
 */
static void restore_files(struct scrub *s)
{
	const uint64_t repaired_before = s->lines.history.repaired_files;

	mark_wanted(s);
	/* No copy of --from could be opened, which has been logged and has failed the run. */
	if (s->config->from.count > 0 && s->other_count == 0) {
		reading_save(s);
		return;
	}
	reading_open(s, 0); /* no estimate for the progress meter */
	s->next_save_ms = UINT64_MAX; /* no periodic saves */
	reading_run_selected(s);
	restore_targets(s);
	symlink_check_selected(s);
	log_repairs(s);
	finish_partial(s);
	for (size_t i = 0; i < s->config->restored.count; i++)
		check_too_late(s, s->config->restored.items[i]);
	if (s->code == EXIT_YES && s->lines.history.repaired_files == repaired_before)
		log_warning_hint(
			"nothing was restored: the files match their recorded checksums",
			"a change that an update has recorded can only be undone from a backup");
}

/* Mark the files that --restore or --only names. Return false after logging an unlisted path. */
static bool select_files(struct scrub *s)
{
	const bool is_restoring = s->config->restored.count > 0;
	struct entry_selection selection = { .paths = is_restoring ? &s->config->restored
								   : &s->config->check.only };

	for (size_t i = 0; i < s->lines.count; i++)
		s->files[i].is_selected =
			scrub_is_file(s, i) &&
			entry_name_select(&selection, span_str(s->lines.items[i].name));
	if (entry_name_check_selection(&selection, is_restoring ? "restore" : "scrub"))
		return true;
	if (is_restoring)
		log_hint("a deletion that update has recorded cannot be undone");
	return false;
}

/* A copy that cannot be opened fails the run, but the remaining copies are still used. */
static void open_others(struct scrub *s)
{
	const struct opt_texts *from = &s->config->from;

	s->others = mem_zalloc(from->count, sizeof(*s->others));
	for (size_t i = 0; i < from->count; i++)
		if (other_copy_open(&s->others[s->other_count], from->items[i]))
			s->other_count++;
		else
			s->code = exit_worse(s->code, EXIT_NO_INPUT);
}

/* Load the manifest, its state and the inventory of its sets. */
static enum exit_code load(struct scrub *s, struct opt_operands operands)
{
	const struct scrub_config *c = s->config;
	const struct manifest_edit_options options = { .manifest = operands.items[0],
						       .state = c->state,
						       .recovery = c->recovery,
						       .hmac = c->check.hmac,
						       .rows = s->out,
						       .mode = EDIT_STATE };
	enum exit_code code = manifest_edit_open(&s->lines, &options);

	if (code == EXIT_YES)
		code = manifest_edit_read(&s->lines, &c->check);
	if (code != EXIT_YES)
		return code;
	/*
	 * The files can be verified even while the disk with the recovery data is unavailable. Such
	 * an error therefore goes into s->code, and is not returned.
	 */
	s->code = recovery_open(&s->recovery, s->lines.recovery, &s->lines);
	if (s->code == EXIT_YES && c->recovery != NULL && !s->recovery.exists) {
		log_error_hint(LOG_TEXT("cannot open %s: no such directory", c->recovery),
			       "check that its disk is mounted");
		s->code = EXIT_NO_INPUT;
	}
	if (s->code != EXIT_YES) {
		/* Continue with an empty inventory. s->code makes the run fail at the end. */
		recovery_release(&s->recovery);
		s->recovery = (struct recovery){ .lines = &s->lines };
	}
	open_others(s); /* the copies that --from names */
	s->code = exit_worse(s->code, s->lines.read_code); /* for malformed lines */
	s->log = change_log_new(&s->lines);
	s->unsupported = manifest_edit_unsupported(&s->lines);
	s->files = mem_zalloc(s->lines.count, sizeof(*s->files));
	return select_files(s) ? EXIT_YES : EXIT_NO_INPUT;
}

enum exit_code scrub_run(const struct scrub_config *config, struct opt_operands operands,
			 struct out *out)
{
	struct scrub s = { .config = config,
			   .out = out,
			   .is_partial = config->restored.count + config->check.only.count > 0 };
	struct chdir_scope working_directory;
	enum exit_code setup_code;

	if (strcmp(operands.items[0], "-") == 0) {
		log_error("cannot scrub standard input: the manifest must be a file, because its "
			  "state is kept from run to run");
		return EXIT_USAGE;
	}
	if (config->from.count > 0 && !config->is_repairing && config->restored.count == 0) {
		log_error("--from requires --repair or --restore");
		return EXIT_USAGE;
	}
	setup_code = load(&s, operands);
	s.start_ms = clock_now_ms(); /* waiting for the lock does not use the budget */
	progress_limit_rate(config->rate_max);
	if (setup_code == EXIT_YES &&
	    !chdir_enter(&working_directory, config->check.directory, &subtree_named)) {
		setup_code = EXIT_NO_INPUT;
	} else if (setup_code == EXIT_YES) {
		const struct manifest_tree_config tree = { .is_restoring =
								   config->restored.count > 0 };

		setup_code = manifest_tree_open(&s.lines, &tree);
		judgement_init(&s.judgement, &s.lines, &s.lines.tree);
		if (setup_code == EXIT_YES && config->restored.count > 0)
			restore_files(&s);
		else if (setup_code == EXIT_YES)
			scrub_files(&s);
		if (setup_code == EXIT_YES)
			manifest_edit_report_all(&s.lines);
		judgement_release(&s.judgement);
		chdir_leave(&working_directory);
	}
	/* setup_code is an error that prevented the run, and s.code the result of the run. */
	if (!s.is_partial)
		manifest_edit_save_result(&s.lines, s.result, exit_worse(setup_code, s.code));
	for (size_t i = 0; i < s.other_count; i++)
		other_copy_release(&s.others[i]);
	mem_free(s.others);
	change_log_free(s.log);
	recovery_release(&s.recovery);
	manifest_edit_release(&s.lines);
	mem_free(s.files);
	mem_free(s.queue);
	mem_free(s.targets);
	return exit_worse(setup_code, s.code);
}
