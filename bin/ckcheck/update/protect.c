/*
 * Finishes `ckcheck update --protect`: repairs the corrupt files that the update has found, and
 * brings the PAR2 recovery sets and the backup copies of the manifest and the state file up to
 * date.
 *
 * The manifest is saved before the sets are rewritten. If the process is killed in between, the
 * next run finds the outdated sets by comparing them with the manifest.
 */
#include "bin/ckcheck/update/protect.h"

#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "base/path.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/lines/authority.h"
#include "bin/ckcheck/recovery/identity.h"
#include "bin/ckcheck/recovery/recovery_owner.h"
#include "bin/ckcheck/recovery/recovery_record.h"
#include "bin/ckcheck/recovery/recovery_renew.h"
#include "bin/ckcheck/recovery/recovery_repair.h"
#include "bin/ckcheck/recovery/set_links.h"
#include "bin/ckcheck/scan/subtree.h"
#include "bin/ckcheck/update/postpone.h"
#include "bin/ckcheck/update/report.h"

#include "base/banned.h"

bool update_protect_defer(struct update *u, const char *path, enum change_kind kind)
{
	if (u->config->redundancy == 0)
		return false;
	(void)map_add(&u->deferred, path_strip_dot(path), kind); /* keeps the first reason */
	return true;
}

/*
 * Report a file that does not match its line and has not been repaired. If it has failed in this
 * update, u->deferred has the reason. Otherwise the condition of its line decides.
 */
static void report_damaged(struct update *u, const struct manifest_edit_line *line)
{
	const uint64_t *kind = map_find(&u->deferred, path_strip_dot(line->name));

	if (kind != NULL) {
		update_report_failed(u, line->name, (enum change_kind)(*kind));
	} else if (line->condition == CONDITION_UNREADABLE) {
		update_report_unreadable(u, line->name);
	} else if (line->condition != CONDITION_EDITED && line->condition != CONDITION_MISSING) {
		update_report_failed(u, line->name,
				     line->condition == CONDITION_CORRUPT ? CHANGE_CORRUPTION
									  : CHANGE_NOT_NEWER);
	}
}

/*
 * Repair the files that may be repaired, and report all of them. Files below an accepted directory
 * are left alone, because the user has said that their changes are deliberate.
 */
static void repair_files(void *context, struct recovery *r, struct manifest_edit_line *const *lines,
			 size_t count)
{
	struct update *u = context;
	const struct recovery_repair_options options = { .jobs = u->config->check.jobs };
	struct repair_target *targets = mem_zalloc(count, sizeof(*targets));
	size_t chosen = 0;

	for (size_t i = 0; i < count; i++) {
		if (update_is_accepted(u, lines[i]->name))
			report_damaged(u, lines[i]);
		else
			targets[chosen++].line = lines[i];
	}
	if (chosen > 0)
		recovery_repair(r, targets, chosen, &options);
	for (size_t i = 0; i < chosen; i++) {
		if (targets[i].outcome == OUTCOME_REPAIRED)
			update_report_row(u, "REPAIRED", targets[i].line->name);
		else if (targets[i].outcome != OUTCOME_INTACT)
			report_damaged(u, targets[i].line);
		if (targets[i].outcome == OUTCOME_FAILED) /* an error, which has been logged */
			u->code = exit_worse(u->code, EXIT_IO);
	}
	mem_free(targets);
}

/* Repair the files that this update, or an earlier scrub, has found to be damaged. */
static void repair_known_damage(struct update *u, struct recovery *r)
{
	struct manifest_edit_line **lines = NULL;
	size_t count = 0, cap = 0;

	for (size_t i = 0; i < u->lines.count; i++) {
		struct manifest_edit_line *l = &u->lines.items[i];

		if (l->name == NULL || l->first != i || l->state != LINE_KEPT)
			continue; /* not the first line of an existing file */
		/*
		 * Skip a file unless it is known to be corrupt, or is in u->deferred. That map has
		 * the files that failed in this update, whose report waits for the repair.
		 */
		if (l->condition != CONDITION_CORRUPT &&
		    (u->deferred.count == 0 ||
		     map_find(&u->deferred, path_strip_dot(l->name)) == NULL))
			continue;
		lines = mem_room(lines, count, &cap, sizeof(struct manifest_edit_line *));
		lines[count++] = l;
	}
	if (count > 0)
		repair_files(u, r, lines, count);
	mem_free(lines);
	map_release(&u->deferred);
}

/*
 * Create the recovery directory if it is missing. For an existing manifest, a missing
 * --recovery-dir probably means that its disk is not mounted, and creating it would fill the wrong
 * disk.
 */
static enum exit_code prepare_directory(const struct update *u, const struct recovery *r)
{
	struct err err;
	int error;

	if (r->exists)
		return EXIT_YES;
	if (u->config->recovery != NULL && u->lines.loaded_count > 0) {
		log_error_hint(LOG_TEXT("cannot write recovery data to %s: no such directory",
					u->config->recovery),
			       "check that its disk is mounted, or create it with 'mkdir -m 700'");
		return EXIT_NO_INPUT;
	}
	error = u->config->is_dry_run ? 0
				      : subtree_make_directory(&subtree_own, r->directory, 0700);
	if (error == 0)
		return EXIT_YES;
	(void)err_set_errno(&err, error);
	log_error_cause(&err, "cannot create %s", r->directory);
	return exit_not_written(error);
}

/* Bring the recovery sets up to date. A dry run only logs how much data it would protect. */
static enum exit_code renew_sets(struct update *u, struct recovery *r)
{
	const struct update_config *c = u->config;
	const struct recovery_renew_options options = {
		.redundancy = (uint32_t)c->redundancy,
		.jobs = c->check.jobs,
		.progress = (enum progress_mode)c->check.progress,
		.is_dry_run = c->is_dry_run != 0,
		.on_damage = repair_files,
		.context = u
	};
	struct recovery_renew_result result;
	enum exit_code code = recovery_renew(r, &options, &result);

	if (c->is_dry_run && result.sets_written > 0 && !c->check.is_quiet)
		log_warning(
			"dry run: recovery data would be written for %llu byte%s in %llu file%s",
			(unsigned long long)result.bytes, num_plural(result.bytes),
			(unsigned long long)result.files, num_plural(result.files));
	return code;
}

static void report_rewritten(struct update *u, const char *path)
{
	update_report_row(u, "REPAIRED", path);
	u->lines.history.repaired_sets++;
	u->lines.history.repaired_s = clock_wall_ms() / 1000;
}

/* Postpone the files that have no set because they were written again before the renewal. */
static void postpone_edited(struct update *u, const struct recovery *r)
{
	for (size_t i = 0; i < r->line_count; i++) {
		const struct manifest_edit_line *l = &u->lines.items[i];
		const struct recovery_link *link;

		if (l->condition != CONDITION_EDITED || !set_links_is_file(r, i) ||
		    update_has_note(u, l, NOTE_UNRECORDED))
			continue;
		link = set_links_first(r, i);
		if ((link == NULL || !link->is_live) && !postpone_file(u, l->name))
			postpone_report(u, l->name);
	}
}

/* Renew the sets, report those that were lost or damaged, and record the outcome in the history. */
static enum exit_code renew_and_record(struct update *u, struct recovery *r)
{
	struct archive_history *history = &u->lines.history;
	/* u->was_renewing is set if the previous update did not finish its renewal. */
	const bool was_data_lost = recovery_record_shows_loss(r, u->was_renewing);
	const size_t old_set_count = r->set_count;
	const enum exit_code code = renew_sets(u, r);
	const bool is_renewed = code == EXIT_YES || code == EXIT_NO;
	/* The number of repairs, in which recovery data that was lost as a whole counts once. */
	uint64_t rewritten = was_data_lost && is_renewed ? 1 : 0;

	/* Files that were written again before the renewal have no set, and are left for later. */
	postpone_edited(u, r);
	if (rewritten > 0)
		report_rewritten(u, r->directory);
	/*
	 * Report the damaged sets that have been replaced, unless the previous renewal was killed.
	 * That leaves incomplete sets, which are no sign of a fault.
	 */
	for (size_t i = 0; i < old_set_count && !u->was_renewing; i++)
		if (r->sets[i].is_damaged && r->sets[i].is_removed) {
			report_rewritten(u, r->sets[i].path);
			rewritten++;
		}
	/* Subtract them from the damaged sets that scrub has counted, down to 0. */
	history->damaged_sets -=
		rewritten < history->damaged_sets ? rewritten : history->damaged_sets;
	history->redundancy = u->config->redundancy;
	history->has_recovery_option = u->lines.has_recovery_option;
	history->is_renewing = !is_renewed;
	recovery_record_store(r, is_renewed);
	return code;
}

/* Recovery data is found by its checksum, so a forged file must not be able to match it. */
static enum exit_code require_cryptographic(const struct recovery *r)
{
	for (size_t i = 0; i < r->line_count; i++) {
		const struct manifest_edit_line *line = &r->lines->items[i];

		if (!set_links_is_file(r, i) || identity_is_cryptographic(r->lines, line))
			continue;
		log_error_hint(
			LOG_TEXT("cannot write recovery data: %s has no cryptographic hash of %s",
				 r->lines->name, line->name),
			VERIFY_RECREATE_HINT " and -a sha256");
		return EXIT_USAGE;
	}
	return EXIT_YES;
}

/*
 * Check that recovery data may be written. Then repair the damaged files, renew the recovery sets,
 * and refresh the backup copies. A dry run only reports what it would renew.
 */
static void protect(struct update *u)
{
	struct recovery recovery;
	enum exit_code code = recovery_open(&recovery, u->lines.recovery, &u->lines);

	if (code == EXIT_YES)
		code = require_cryptographic(&recovery);
	if (code == EXIT_YES)
		code = prepare_directory(u, &recovery);
	/*
	 * Root must not protect an archive that another user can change. That was checked before
	 * the lock was acquired, but the archive may have changed since.
	 */
	if (code == EXIT_YES && !u->config->is_dry_run && !u->lines.is_trusted)
		code = authority_refuse_protect(&u->lines);
	if (code == EXIT_YES)
		code = recovery_owner_claim(&recovery, u->config->is_dry_run != 0);
	if (code == EXIT_YES && u->config->is_dry_run) {
		code = renew_sets(u, &recovery);
	} else if (code == EXIT_YES) {
		repair_known_damage(u, &recovery);
		/* The first renewal may take days, so write the backup copies before it too. */
		if (recovery.set_count == 0)
			code = manifest_edit_save_backup(&u->lines);
		code = exit_worse(code, renew_and_record(u, &recovery));
		if (update_save(u))
			code = exit_worse(code, manifest_edit_save_backup(&u->lines));
	}
	recovery_release(&recovery);
	u->code = exit_worse(u->code, code);
}

/*
 * In an update without --protect, warn if the recovery data is out of date or gone, and record its
 * condition in the state.
 */
static void warn_if_stale(struct update *u)
{
	struct archive_history *history = &u->lines.history;
	struct recovery_summary summary = { .sets = 0 };
	struct recovery recovery;
	bool is_open = recovery_open(&recovery, u->lines.recovery, &u->lines) == EXIT_YES;

	if (is_open && recovery.set_count > 0)
		recovery_summarize(&recovery, &summary);
	if (summary.stale_sets + summary.unprotected_files > 0)
		log_warning_hint(LOG_TEXT("%s: the recovery data is out of date (stale sets: %llu, "
					  "unprotected files: %llu)",
					  u->lines.name, (unsigned long long)summary.stale_sets,
					  (unsigned long long)summary.unprotected_files),
				 "run the update with --protect PERCENT");
	/* Record the condition only if the state describes this recovery directory. */
	if (is_open && recovery_record_applies(&recovery)) {
		recovery_record_store(&recovery, /* is_renewed */ false);
		/* The default recovery directory was removed, so forget the protection. */
		if (!recovery.exists && !u->lines.has_recovery_option) {
			log_warning_hint(
				LOG_TEXT("%s is gone, so the files are no longer protected",
					 recovery.directory),
				"to protect them again, run the update with --protect PERCENT");
			history->redundancy = history->sets = history->damaged_sets =
				history->is_renewing = 0;
		}
		(void)update_save(u); /* a failure is in u->code */
	}
	recovery_release(&recovery);
}

void update_protect(struct update *u, bool is_recorded)
{
	if (is_recorded && u->config->redundancy > 0)
		protect(u);
	else if (is_recorded && !u->config->is_dry_run &&
		 (u->lines.history.redundancy > 0 || subtree_has(&subtree_own, u->lines.recovery)))
		warn_if_stale(u);
	/* Report the failures that still wait for a repair, because none was attempted. */
	for (size_t i = 0; i < u->deferred.count; i++)
		update_report_failed(u, u->deferred.entries[i].key.data,
				     (enum change_kind)u->deferred.entries[i].value);
}
