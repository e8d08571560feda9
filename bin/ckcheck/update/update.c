/*
 * Runs the phases of `ckcheck update`, which brings a manifest up to date with a directory tree.
 *
 * An update walks the directories, reads the listed files whose size, timestamps or inode have
 * changed, and then reads the new files. The manifest is replaced at the end and at periodic
 * checkpoints, so a long update that is killed resumes near where it stopped.
 *
 * The "guard" (guard.h) counts the edits and deletions, and stops an update whose changes look like
 * an accident. Unless an absent disk explains them, history.stops then stays nonzero in later runs,
 * until the changes are undone or confirmed.
 */
#include "bin/ckcheck/update/update.h"

#include "base/mem.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/ckcheck/lines/manifest_tree.h"
#include "bin/ckcheck/lines/mount_points.h"
#include "bin/ckcheck/manifest/mac.h"
#include "bin/ckcheck/scan/chdir.h"
#include "bin/ckcheck/scan/path_aliases.h"
#include "bin/ckcheck/scan/walk.h"
#include "bin/ckcheck/update/defaults.h"
#include "bin/ckcheck/update/guard.h"
#include "bin/ckcheck/update/missing.h"
#include "bin/ckcheck/update/postpone.h"
#include "bin/ckcheck/update/protect.h"
#include "bin/ckcheck/update/read.h"
#include "bin/ckcheck/update/record.h"
#include "bin/ckcheck/update/report.h"
#include "bin/ckcheck/update/survey.h"
#include "bin/ckcheck/update/symlinks.h"

#include "base/banned.h"

/* Check that every candidate algorithm is available, before any file is read or written. */
static enum exit_code probe_algorithms(const struct update *u)
{
	uint32_t algs = u->algs_new | u->lines.extra_algs;
	struct err err;

	for (size_t i = 0; i < u->lines.count; i++)
		algs |= u->lines.items[i].algs | u->lines.items[i].algs_fallback;
	if (hash_probe(algs, &err) == 0)
		return EXIT_YES;
	log_error_cause(&err, "cannot update %s", u->lines.name);
	return EXIT_UNAVAILABLE;
}

/* Return false, after logging, if the manifest appears to use an unsupported algorithm. */
static bool is_supported(struct update *u)
{
	const char *name = manifest_edit_unsupported(&u->lines);

	if (name == NULL)
		return true;
	log_error_hint(LOG_TEXT("cannot update %s: its name indicates %s, which is not supported",
				u->lines.name, name),
		       "if it uses another algorithm, specify that with -a");
	u->code = exit_worse(u->code, EXIT_UNAVAILABLE);
	return false;
}

/* Hash and judge the files. Return false if the update cannot continue. */
static bool read_files(struct update *u, struct opt_operands directories)
{
	const struct verify_config *c = &u->config->check;
	const struct walk_sizes sizes = { .tree = &u->lines.tree,
					  .paths = directories,
					  .limits = &c->limits,
					  .follows_links = c->follows_links != 0 };
	struct hash_pool_config config = { .jobs = c->jobs,
					   .job_size = sizeof(struct update_job),
					   .done = read_on_digest,
					   .out = u->out,
					   .context = u,
					   .progress = (enum progress_mode)c->progress,
					   .reading = (enum hash_cache_mode)c->reading,
					   .bytes_total = u->bytes,
					   .count = u->lines.exists ? NULL : walk_count,
					   .count_context = &sizes };

	u->saved_ms = clock_now_ms();
	u->pool = hash_pool_open(&config);
	symlinks_index(u);
	read_directories(u, directories);
	u->has_walked = directories.count > 0;
	read_listed_files(u, /* with_doubted */ false);
	if (!is_supported(u)) {
		hash_pool_close(u->pool);
		return false;
	}
	/* The files of doubted lines may be those of other entries, which must be known first. */
	judgement_add_open_records(&u->judgement);
	read_listed_files(u, /* with_doubted */ true);
	/* Reread the mismatching files whose algorithm was ambiguous in the first round. */
	u->is_second_round = true;
	if (u->is_undecided)
		read_listed_files(u, /* with_doubted */ true);
	record_files_in_place(u);
	read_new_files(u);
	hash_pool_close(u->pool);
	record_remaining_files(u);
	symlinks_update(u);
	return true;
}

static void discard_changes(struct update *u)
{
	change_log_discard_changes(u->log);
	if (!u->config->is_dry_run)
		u->code = exit_worse(u->code, change_log_save(u->log));
}

/* Save the changes if the guard allows them. Return whether they were, or would be, saved. */
static bool record_changes(struct update *u, struct opt_operands directories)
{
	if (!guard_allows(u, directories)) {
		discard_changes(u);
		return false;
	}
	missing_resolve(u);
	if (!manifest_edit_has_entries(&u->lines)) {
		log_error("cannot write %s: no files to list", u->lines.name);
		u->code = exit_worse(u->code, EXIT_NO_INPUT);
		return false;
	}
	change_log_allow_edits(u->log);
	u->lines.history.missing_files = u->missing.count;
	mount_points_record(&u->lines);
	u->lines.history.update_result = u->result;
	u->lines.history.stops = 0; /* an update that the guard allows ends any earlier stop */
	u->lines.history.may_lack_lines = 0;
	/* Clear the last scrub's complaint if its missing files are back or no longer listed. */
	if (u->missing.count == 0 && (u->lines.history.scrub_result == RUN_UNMOUNTED ||
				      u->lines.history.scrub_result == RUN_ALL_MISSING ||
				      u->lines.history.scrub_result == RUN_MOSTLY_MISSING))
		u->lines.history.scrub_result = RUN_FINISHED;
	u->lines.history.updated_s = clock_wall_ms() / 1000;
	return update_save(u);
}

/* Set up a new manifest, in the same form that `sum -r` would write. */
static enum exit_code begin_manifest(struct update *u, struct opt_operands directories)
{
	/* --delete implies an existing archive, so the manifest is probably lost or unmounted. */
	if (u->config->is_deleting) {
		log_error_hint(
			LOG_TEXT("cannot update %s: no such file (is a disk not mounted?)",
				 u->lines.name),
			"if the manifest is lost, copy it back from a backup or the recovery "
			"directory; to start a new archive, run the update once without --delete");
		return EXIT_NO_INPUT;
	}
	if (directories.count == 0) {
		log_error_hint(LOG_TEXT("cannot update %s: no such file", u->lines.name),
			       "specify a DIRECTORY to create the manifest");
		return EXIT_NO_INPUT;
	}

	u->algs_new = update_default_alg(u);
	if (u->lines.key.size > 0 && !mac_accepts(u->algs_new))
		return EXIT_USAGE;
	u->lines.verified_algs = u->algs_new;
	u->lines.has_dot_prefix = true;
	u->lines.is_zero = u->config->check.is_zero != 0;
	return EXIT_YES;
}

/* Refuse an operand that would give the manifest names which are not accepted with -C. */
static bool are_beneath_base(const struct update *u, struct opt_operands directories)
{
	const char *base = u->config->check.directory;
	struct path_aliases_cache cache = { .len = 0 };

	for (size_t i = 0; i < directories.count && base != NULL; i++)
		if (!path_aliases_require_beneath(&cache, span_str(directories.items[i]), base))
			return false;
	return true;
}

/* Do the update, in the directory to which the names are relative. */
static void update_tree(struct update *u, struct opt_operands directories)
{
	const struct manifest_tree_config tree = { .directories = directories,
						   .is_forced = u->config->is_forced != 0,
						   .follows_links =
							   u->config->check.follows_links != 0 };
	struct opt_operands walked;
	bool is_recorded;

	u->code = are_beneath_base(u, directories) ? manifest_tree_open(&u->lines, &tree)
						   : EXIT_DENIED;
	if (u->code == EXIT_YES && !survey_choose_links(u))
		u->code = EXIT_NO;
	if (u->code != EXIT_YES)
		return;
	walked = update_defaults_directories(u, directories);
	u->notes = mem_zalloc(u->lines.loaded_count + 1, sizeof(u->notes[0]));
	judgement_init(&u->judgement, &u->lines, &u->lines.tree);
	u->result = RUN_FINISHED;
	u->started_s = clock_wall_ms() / 1000;
	/* The flag is_renewing stays in the state until --protect has renewed the recovery sets. */
	u->was_renewing = u->lines.history.is_renewing != 0;
	u->lines.history.is_renewing |= u->config->redundancy > 0;
	u->log = change_log_new(&u->lines);
	postpone_begin(u);
	survey_listed_files(u);
	subtree_cursor_init(&u->cursor, &u->lines.tree);
	is_recorded = read_files(u, walked) && record_changes(u, directories);
	subtree_cursor_release(&u->cursor);
	update_protect(u, is_recorded);
	manifest_edit_report_all(&u->lines);
	update_warn_of_unmatched(u);
	update_report_summary(u, walked.count > 0);
}

static void release_update(struct update *u)
{
	change_log_free(u->log);
	buf_release(&u->unlisted);
	buf_release(&u->new_symlinks);
	map_release(&u->symlinks);
	map_release(&u->named);
	map_release(&u->new_files);
	map_release(&u->claims);
	map_release(&u->deferred);
	map_release(&u->unrecorded.inodes);
	judgement_release(&u->judgement);
	map_release(&u->replaced.index);
	mem_free(u->replaced.items);
	mem_free(u->queue);
	mem_free(u->notes);
	manifest_edit_release(&u->lines);
}

enum exit_code update_run(const struct update_config *c, struct opt_operands operands,
			  struct out *out)
{
	const struct opt_operands directories = { .items = operands.items + 1,
						  .count = operands.count - 1 };
	const struct manifest_edit_options options = { .manifest = operands.items[0],
						       .state = c->state,
						       .recovery = c->recovery,
						       .hmac = c->check.hmac,
						       .rows = out,
						       .is_dry_run = c->is_dry_run != 0,
						       .needs_trust = c->redundancy > 0 };
	struct update_config completed = *c;
	struct update u = { .config = &completed, .out = out, .result = RUN_REFUSED };
	struct chdir_scope working_directory;

	u.code = manifest_edit_open(&u.lines, &options);
	/* Register ckcheck's own files, which must not be listed. */
	sidecars_add_manifest(&u.sidecars, operands.items[0]);
	sidecars_add_state(&u.sidecars, u.lines.state);
	sidecars_add(&u.sidecars, u.lines.recovery);
	sidecars_add_key(&u.sidecars, c->check.hmac);
	buf_init(&u.unlisted, SIZE_MAX);
	map_init(&u.replaced.index, 0);
	map_init(&u.named, 0);
	map_init(&u.new_files, 0);
	map_init(&u.claims, 0);
	map_init(&u.deferred, 0);
	map_init(&u.unrecorded.inodes, 0);
	if (u.code == EXIT_YES)
		u.code = update_load_accepted(&u);
	if (u.code == EXIT_YES && u.lines.exists)
		u.code = manifest_edit_read(&u.lines, &c->check);
	else if (u.code == EXIT_YES)
		u.code = begin_manifest(&u, directories);
	if (u.code == EXIT_YES) {
		completed.redundancy = update_defaults_redundancy(&u);
		u.code = probe_algorithms(&u);
	}
	if (u.code == EXIT_YES &&
	    !chdir_enter(&working_directory, c->check.directory, &subtree_named)) {
		u.code = EXIT_NO_INPUT;
	} else if (u.code == EXIT_YES) {
		update_tree(&u, directories);
		chdir_leave(&working_directory);
	}
	manifest_edit_save_result(&u.lines, u.result, u.code);
	release_update(&u);
	return u.code;
}
