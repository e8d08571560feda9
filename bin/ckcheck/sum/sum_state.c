/*
 * Carries the setup of an archive over to the manifest that `ckcheck sum -o` has written.
 *
 * The state records a directory only as a depth in the names below it (manifest_tree.c), so the
 * depths are computed again for the new lines.
 */
#include "bin/ckcheck/sum/sum_state.h"

#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "os/log.h"
#include "bin/ckcheck/lines/manifest_tree.h"
#include "bin/ckcheck/scan/sidecars.h"
#include "bin/ckcheck/state/state_source.h"

#include "base/banned.h"

/* Remove the file MANIFEST followed by `suffix`, if it is a state. */
static void remove_state(const char *manifest, const char *suffix)
{
	struct buf path = BUF_INIT(SIZE_MAX);
	struct err err;
	int r;

	buf_addf(&path, "%s%s", manifest, suffix);
	/* Only 0 means a state. Anything else with this name, such as a FIFO, must stay. */
	r = state_source_has_other_data(path.data);
	if (subtree_is_unknown(r)) {
		(void)subtree_explain(&err, r);
		log_warning_hint(LOG_TEXT("cannot read %s: %s", path.data, err.text),
				 "if it is the state of the old manifest, remove it");
	} else if (r == 0) {
		(void)subtree_remove(&subtree_own, path.data); /* it may not exist */
	}
	buf_release(&path);
}

static void remove_copy(const char *manifest, const char *suffix)
{
	char *copy = sidecars_path(manifest, suffix);
	struct stat st;

	if (subtree_stat_regular(&subtree_own, copy, &st) == 0)
		(void)subtree_remove(&subtree_own, copy); /* a later run reports what it restores */
	mem_free(copy);
}

/* Remove the files from which old records or lines would come back. */
static void remove_copies(const char *manifest)
{
	remove_state(manifest, SIDECAR_STATE SIDECAR_PENDING);
	remove_state(manifest, SIDECAR_RECOVERY "/" RECOVERY_STATE_COPY);
	remove_copy(manifest, SIDECAR_STATE SIDECAR_COPY);
}

static void add_recorded_roots(struct map *roots, const struct manifest_edit *old)
{
	for (size_t i = 0; i < old->count; i++)
		if (old->items[i].name != NULL && old->items[i].root_depth > 0)
			(void)map_add(roots, manifest_tree_recorded_root(&old->items[i]),
				      0); /* most lines repeat a root */
}

/* Add the operands of `sum -r`. One that is no directory is above no name, and has no effect. */
static void add_operands(struct map *roots, struct opt_operands operands)
{
	if (operands.count == 0)
		(void)map_add(roots, SPAN_LITERAL("."), 0); /* the default; no line records it */
	for (size_t i = 0; i < operands.count; i++) {
		struct span path = path_strip_dot(operands.items[i]);

		while (path.len > 1 && span_ends(path, SPAN_LITERAL("/")))
			path.len--;
		/* The path may be there already. */
		(void)map_add(roots, path.len > 0 ? path : SPAN_LITERAL("."), 0);
	}
}

/* Give a line the depth of the deepest root above its name. */
static void assign_root(struct manifest_edit_line *line, const struct map *roots)
{
	struct manifest_edit_line trial = *line;

	for (const char *slash = strchr(path_strip_dot(line->name).data, '/');
	     slash != NULL && trial.root_depth < UINT8_MAX; slash = strchr(slash + 1, '/')) {
		trial.root_depth++;
		if (map_find(roots, manifest_tree_recorded_root(&trial)) != NULL)
			line->root_depth = trial.root_depth;
	}
}

/* Write a state for the new manifest, which has none. */
static enum exit_code write_setup(const struct sum_config *config, const struct map *roots,
				  const struct manifest_edit *old)
{
	const struct manifest_edit_options options = { .manifest = config->output };
	const struct verify_config reading = { .alg = -1 };
	struct manifest_edit edit;
	enum exit_code code;

	if (!manifest_edit_peek(&edit, &options, &reading))
		return EXIT_YES; /* no update can maintain this format, as with --json */
	edit.history.redundancy = old->history.redundancy;
	edit.history.has_recovery_option = old->history.has_recovery_option;
	edit.history.walks_base =
		old->history.walks_base != 0 || map_find(roots, SPAN_LITERAL(".")) != NULL;
	for (size_t i = 0; i < edit.count; i++)
		if (edit.items[i].name != NULL)
			assign_root(&edit.items[i], roots);
	code = manifest_edit_save_state(&edit);
	manifest_edit_release(&edit);
	return code;
}

enum exit_code sum_state_reset(const struct sum_config *config, struct opt_operands operands,
			       const struct manifest_edit *old)
{
	struct map roots = { .count = 0 };
	enum exit_code code = EXIT_YES;

	remove_state(config->output, SIDECAR_STATE);
	remove_copies(config->output);
	if (old == NULL)
		return EXIT_YES;
	if (!old->is_merge_incomplete) /* otherwise it may hold the only good checksum */
		remove_copy(config->output, SIDECAR_STATE SIDECAR_FAILED);
	add_recorded_roots(&roots, old);
	if (roots.count > 0 || old->history.walks_base != 0 || old->history.redundancy > 0) {
		if (config->is_recursive)
			add_operands(&roots, operands);
		code = write_setup(config, &roots, old);
	}
	map_release(&roots);
	return code;
}
