/*
 * Restores lines that a manifest has lost, for example by truncation, from an earlier copy of the
 * manifest during `ckcheck update`.
 *
 * A lost line is restored only if its file exists and is not excluded. A user can therefore still
 * drop a file from the archive by deleting its line and excluding the file from the next update.
 */
#include "engine/ckcheck/update/former.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "engine/ckcheck/manifest/entry_name.h"
#include "engine/ckcheck/manifest/line_birth.h"
#include "engine/ckcheck/scan/path_aliases.h"
#include "engine/ckcheck/scan/subtree.h"
#include "engine/ckcheck/scan/walk.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

/*
 * Return whether the backup of the state belongs to another version of the manifest. The state
 * itself does not show that if it was lost, or was replaced together with the manifest.
 */
static bool is_other_version(const struct manifest_edit *edit, const char *state_copy)
{
	int fd = subtree_open(&subtree_own, state_copy, O_RDONLY | O_NONBLOCK | O_NOCTTY);
	struct state_header header;
	bool is_other = fd >= 0 && state_file_read_header(fd, &header) == 0 &&
			header.manifest.checksum != edit->identity.checksum;

	fd_release(fd);
	return is_other;
}

/*
 * Load the former manifest and its state into u->former. Do nothing if that manifest is absent or
 * not a regular file, and only warn if it cannot be read.
 */
static void load(struct update *u, const char *manifest, const char *state)
{
	const struct manifest_edit_options options = { .manifest = manifest,
						       .state = state,
						       .recovery = u->lines.recovery,
						       .mode = EDIT_NOTHING,
						       .is_former = true };
	struct stat st;
	const int r = subtree_stat(&subtree_own, manifest, &st);

	if (r == 0 && !S_ISREG(st.st_mode))
		return;
	if (r != 0 && !subtree_is_unknown(r))
		return; /* it is known not to exist */
	if (manifest_edit_open(&u->former, &options) != EXIT_YES ||
	    manifest_edit_read(&u->former, &u->config->check) != EXIT_YES)
		log_warning("%s: cannot check for lost lines without %s", u->lines.name, manifest);
	u->former.name = u->former.path; /* the caller frees `manifest` */
}

void former_load(struct update *u)
{
	const struct manifest_edit *edit = &u->lines;
	char *copy = path_join(span_str(edit->recovery), SPAN_LITERAL(RECOVERY_MANIFEST_COPY));
	char *state_copy = path_join(span_str(edit->recovery), SPAN_LITERAL(RECOVERY_STATE_COPY));
	char *previous = sidecars_path(edit->path, SIDECAR_PREVIOUS);
	struct stat st;
	const int r = subtree_lstat(&subtree_own, copy, &st);

	/*
	 * Use the backup copy if it may exist, and otherwise MANIFEST.previous. Either is needed
	 * only if another program has changed the manifest. That shows in the state, or in a backup
	 * of the state that was saved for other contents.
	 */
	if (r == 0 || subtree_is_unknown(r)) {
		if (edit->history.may_lack_lines != 0 || is_other_version(edit, state_copy))
			load(u, copy, state_copy);
	} else if (edit->history.may_lack_lines != 0) {
		load(u, previous, edit->state);
	}
	mem_free(copy);
	mem_free(state_copy);
	mem_free(previous);
}

void former_release(struct update *u)
{
	if (u->former.path != NULL)
		manifest_edit_release(&u->former);
}

static const struct manifest_edit_line *find_first(const struct update *u, struct span name)
{
	return u->former.count == 0 ? NULL : manifest_edit_find(&u->former, name);
}

static const struct manifest_edit_line *find_next(const struct update *u,
						  const struct manifest_edit_line *old)
{
	return old->next == 0 ? NULL : &u->former.items[old->next];
}

/* Return the algorithm of a former line as a bit, or 0 if the line cannot be written again. */
static uint32_t alg_of(const struct update *u, const struct manifest_edit_line *old)
{
	return old->has_extra ? 0 : manifest_edit_alg_of(&u->former, old);
}

static bool is_walked(const char *name, struct opt_operands directories)
{
	struct path_aliases aliases;

	for (size_t d = 0; d < directories.count; d++) {
		path_aliases_find(&aliases, directories.items[d]);
		for (size_t i = 0; i < aliases.count; i++)
			if (entry_name_is_within(name, aliases.directories[i]))
				return true;
	}
	return false;
}

bool former_queue_unwalked(struct update *u, struct opt_operands directories)
{
	if (u->lines.history.may_lack_lines == 0)
		return true; /* any difference from a stale backup copy is the work of updates */
	for (size_t i = 0; i < u->former.count; i++) {
		const struct manifest_edit_line *old = &u->former.items[i];
		struct stat st;

		if (old->name == NULL || old->first != i || old->is_symlink)
			continue; /* not the first line of a regular file */
		if (manifest_edit_find(&u->lines, path_strip_dot(old->name)) != NULL)
			continue; /* its line has not been lost */
		if (is_walked(old->name, directories))
			continue; /* the walk will find the file */
		if (walk_excludes(&u->config->check.limits, ".", old->name))
			continue;
		if (subtree_stat_regular(&u->lines.tree, old->name, &st) == 0) {
			buf_add(&u->unlisted, span_of(old->name, strlen(old->name) + 1));
		} else if (subtree_root_depth(&u->lines.tree, old->name) < 0 &&
			   subtree_has(&subtree_own, old->name)) {
			log_error_hint(LOG_TEXT("%s has lost the line of %s, which is outside the "
						"directories that were named",
						u->lines.name, old->name),
				       "run update once with its directory as an operand, or drop "
				       "the file with --exclude");
			return false;
		}
	}
	return true;
}

const char *former_spelling(struct update *u, const char *path)
{
	for (size_t i = 0; i < u->directory.count && u->former.count > 0; i++) {
		const struct manifest_edit_line *old =
			find_first(u, path_aliases_name(&u->directory, i, path));

		if (old != NULL)
			return i == 0 ? path : old->name;
	}
	return path;
}

bool former_relist(struct update *u, struct span name)
{
	const size_t old_count = u->lines.count;

	if (!manifest_can_name(u->lines.style, u->lines.is_zero, name))
		return false;
	for (const struct manifest_edit_line *old = find_first(u, name); old != NULL;
	     old = find_next(u, old)) {
		uint32_t alg = alg_of(u, old) & u->algs_new;
		struct manifest_edit_line *l;

		if (alg == 0)
			continue; /* the manifest does not use this line's algorithm */
		l = manifest_edit_add(&u->lines, old->name, u->lines.style, alg,
				      (const uint8_t *)old->digest.data);
		l->stamp = old->stamp;
		l->verified_s = old->verified_s;
		l->birth = old->birth;
		l->state = LINE_PENDING; /* the file must be verified against it */
		line_birth_refresh(&u->lines, l->first);
	}
	u->relisted += u->lines.count > old_count; /* count the file for the summary */
	return u->lines.count > old_count;
}

void former_replace_stale(struct update *u, const struct difference *d)
{
	struct manifest_edit_line *l = &u->lines.items[d->line];
	uint32_t alg = manifest_edit_alg_of(&u->lines, l);

	if (change_judge(&u->lines.tree, d->path, &d->stamp, &l->stamp, NULL) != CHANGE_EDIT)
		return;
	for (const struct manifest_edit_line *old = find_first(u, span_str(l->name)); old != NULL;
	     old = find_next(u, old)) {
		if (alg_of(u, old) != alg)
			continue;
		if (stamp_age(&d->stamp, &old->stamp) != STAMP_SAME)
			continue; /* the former line does not describe this version of the file */
		if (memcmp(difference_digest(d, alg), old->digest.data, old->digest.len) == 0)
			continue; /* the file is intact, so it can be recorded as an edit */
		manifest_edit_rewrite(&u->lines, l, alg, (const uint8_t *)old->digest.data);
		l->stamp = old->stamp;
		u->relisted += l->first == d->line ? 1 : 0; /* count each file once */
		return;
	}
}
