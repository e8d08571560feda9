/*
 * Finds the lines that an archive's manifest has lost, for `ckcheck check` and `audit`.
 *
 * The files are examined in the archive's own tree, even if -C names a backup. Only that tree shows
 * whether a file was deleted or edited on purpose.
 */
#include "bin/ckcheck/check/verify_lost.h"

#include "base/mem.h"
#include "base/num.h"
#include "os/log.h"
#include "bin/ckcheck/lines/line_verdict.h"
#include "bin/ckcheck/lines/manifest_edit.h"
#include "bin/ckcheck/manifest/entry_name.h"
#include "bin/ckcheck/scan/chdir.h"
#include "bin/ckcheck/scan/sidecars.h"

#include "base/banned.h"

/* Return whether an update has run in `directory`, or in the working directory if that is NULL. */
static bool is_maintained_in(const char *directory, const char *manifest,
			     const struct archive_history *history)
{
	char *state = sidecars_path(manifest, SIDECAR_STATE);
	struct chdir_scope visit;
	bool is_maintained = false;
	struct stat st;

	/* No update enters a directory through the link of another user, so log no error then. */
	if ((directory == NULL || subtree_stat(&subtree_named, directory, &st) == 0) &&
	    chdir_enter(&visit, directory, &subtree_named)) {
		is_maintained = state_file_is_maintained_here(state, history);
		chdir_leave(&visit);
	}
	mem_free(state);
	return is_maintained;
}

/* Return whether a line has come back, and its file has failed or exists. */
static bool is_lost(const struct manifest_edit *edit, const struct manifest_edit_line *line,
		    const struct subtree *tree)
{
	struct stat st;

	return line->source == SOURCE_LOST &&
	       (line_verdict_has_failed(edit, line) || subtree_lstat(tree, line->name, &st) == 0);
}

static void collect_lost(const struct manifest_edit *edit, const struct verify_config *config,
			 const struct subtree *tree, struct failure_sample *files)
{
	struct entry_selection only = { .paths = &config->only };
	struct chdir_scope visit;

	if (!chdir_enter(&visit, config->directory, &subtree_named))
		return;
	for (size_t i = 0; i < edit->count; i++) {
		const struct manifest_edit_line *line = &edit->items[i];

		if (line->first == i && is_lost(edit, line, tree) &&
		    entry_name_select(&only, span_str(line->name)))
			failure_sample_add(files, line->name);
	}
	chdir_leave(&visit);
}

static void log_loss(const char *manifest, const struct failure_sample *files,
		     bool is_merge_incomplete)
{
	if (files->count == 0 && is_merge_incomplete)
		log_error("%s: the manifest has lost or changed lines, and its copy cannot be used",
			  manifest);
	else if (files->count == 0)
		log_error("%s: the manifest has lost its end", manifest);
	else
		log_error("%s: the manifest has lost the recorded checksum of %llu file%s%s",
			  manifest, (unsigned long long)files->count, num_plural(files->count),
			  failure_sample_text(files));
	log_hint("run the usual update command, which takes the lines back, and verify again");
}

enum exit_code verify_lost_lines(const struct verify_config *config, const char *name,
				 const struct verify_edits *edits, const struct subtree *tree)
{
	const struct archive_history *history = &edits->source.header.history;
	const char *manifest = edits->manifest;
	const struct manifest_edit_options options = { .manifest = manifest };
	struct verify_config own_tree = { .alg = config->alg,
					  .only = config->only,
					  .limits = config->limits };
	struct failure_sample files = edits->hidden;
	struct manifest_edit edit;
	bool has_loss;

	if (history->updated_s == 0)
		return EXIT_YES;
	if (!is_maintained_in(NULL, manifest, history))
		own_tree.directory = config->directory;
	if (!is_maintained_in(own_tree.directory, manifest, history))
		return EXIT_YES; /* this is a copy of the archive, or the archive is elsewhere */
	if (!manifest_edit_peek(&edit, &options, &own_tree))
		return EXIT_YES;
	collect_lost(&edit, &own_tree, tree, &files);
	has_loss = files.count > 0 ||
		   ((edit.is_cut_off || edit.is_merge_incomplete) && config->only.count == 0);
	if (has_loss && !config->is_status)
		log_loss(name, &files, edit.is_merge_incomplete);
	manifest_edit_release(&edit);
	return has_loss ? EXIT_NO : EXIT_YES;
}
