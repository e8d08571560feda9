/*
 * Chooses among the copies of an archive's manifest, and loads the chosen one if it differs from
 * the manifest.
 */
#include "bin/ckcheck/archive/manifest_copy.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/path.h"
#include "base/shell_quote.h"
#include "os/fd.h"
#include "os/fs/trust.h"
#include "os/log.h"
#include "bin/ckcheck/archive/manifest_state.h"
#include "bin/ckcheck/manifest/manifest_load.h"
#include "bin/ckcheck/scan/sidecars.h"

#include "base/banned.h"

struct candidate {
	const char *path;
	struct stat st;
	int error; /* of examining the file; -ENOENT if there is none */
	bool is_untrusted; /* a third user may have written it; `error` is then -EPERM */
};

static struct candidate examine(const struct manifest_edit *edit, const char *path)
{
	struct candidate file = { .path = path };

	file.error = subtree_stat_regular(&subtree_own, path, &file.st);
	if (file.error < 0 && !subtree_is_unknown(file.error))
		file.error = -ENOENT;
	file.is_untrusted = file.error == 0 && !trust_may_stand_for(&file.st, &edit->before);
	if (file.is_untrusted)
		file.error = -EPERM;
	return file;
}

static bool is_newer(const struct candidate *a, const struct candidate *b)
{
	const struct stamp stamp_a = stamp_of(&a->st), stamp_b = stamp_of(&b->st);

	return a->error == 0 && b->error == 0 && stamp_age(&stamp_a, &stamp_b) == STAMP_NEWER;
}

static void on_record(void *context, struct span record, const struct manifest_entry *entry)
{
	struct manifest_edit *lines = context;

	if (entry == NULL)
		return;
	lines->is_zero = entry->is_zero;
	(void)manifest_edit_append_record(lines, record, entry); /* it needs no further fields */
}

/* Parse a copy into the arena of `edit`, with its records. Return whether it is intact. */
static bool load_lines(struct manifest_copy *copy, struct manifest_edit *edit,
		       const struct candidate *file, const struct verify_config *config,
		       struct state_source *source)
{
	struct verify_config quiet = *config;
	struct manifest_edit *lines = &copy->lines;
	bool is_intact;

	quiet.is_status = true; /* the manifest has caused the same warnings */
	lines->arena = edit->arena;
	lines->before = file->st;
	lines->is_bagit = edit->is_bagit;
	/* An error is logged. A copy with a wrong HMAC has no lines, and a damaged one has some. */
	is_intact =
		manifest_load_copy(&quiet, file->path, edit->name, on_record, lines) == EXIT_YES;
	edit->arena = lines->arena;
	if (lines->count == 0)
		return is_intact;
	manifest_state_load_records(lines, source, /* uses_backup */ !copy->needs_record);
	if (edit->is_copied_state)
		manifest_edit_forget_history(lines);
	return is_intact;
}

/*
 * Handle a copy that cannot be used. That is harmless only if the state shows that the manifest has
 * lost no line. `remedy` is what would make the copy usable.
 */
static enum exit_code refuse_copy(struct manifest_edit *edit, const char *path, const char *reason,
				  const char *remedy, enum exit_code code)
{
	if (edit->stray_records == 0 && (edit->has_state || path != edit->copy))
		return EXIT_YES;
	edit->is_merge_incomplete = true;
	if (edit->mode == EDIT_NOTHING)
		return EXIT_YES;
	log_error_hint(LOG_TEXT("%s has lost or changed lines, and its copy %s %s", edit->name,
				path, reason),
		       "%s; only if that is impossible, remove %s, after which an update may "
		       "record damaged files as good",
		       remedy, HINT_PATH(path));
	return code;
}

static enum exit_code refuse_unread(struct manifest_edit *edit, const struct candidate *file,
				    int error)
{
	struct err err;

	if (file->is_untrusted)
		return refuse_copy(edit, file->path, "may have been written by another user",
				   "run the job as the owner of the copy, or give both files the "
				   "same owner and mode",
				   EXIT_DENIED);
	(void)subtree_explain(&err, error);
	return refuse_copy(edit, file->path, LOG_TEXT("cannot be read: %s", err.text),
			   "give this user access", exit_from_errno(error));
}

/*
 * Return whether a copy was made from this very manifest, so that any difference is damage in the
 * copy, which an update replaces. If the state has no stray record, another program can only have
 * added lines, and that changes both the mtime and the size.
 */
static bool is_made_from_manifest(const struct manifest_edit *edit, const struct candidate *file,
				  const struct state_source *source)
{
	const struct manifest_identity *recorded = &source->header.manifest;
	const struct stamp copy = stamp_of(&file->st);

	if (edit->stray_records > 0 || recorded->checksum != edit->identity.checksum)
		return false;
	if (recorded->mtime_ns == copy.mtime_ns)
		return true;
	if (edit->history.updated_s == 0 && edit->history.may_lack_lines != 0)
		return false; /* this state has never had the copy's records */
	if ((int64_t)recorded->mtime_ns < (int64_t)copy.mtime_ns)
		return false; /* the manifest and the state may both be old versions */
	return recorded->size == copy.size && !source->is_damaged; /* it may have lost the strays */
}

static enum exit_code load_if_different(struct manifest_copy *copy, struct manifest_edit *edit,
					const struct candidate *file,
					const struct verify_config *config,
					struct state_source *source)
{
	struct manifest_identity identity;
	const int r = file->error < 0 ? file->error : manifest_identity_at(file->path, &identity);

	if (r == -ENOENT)
		return EXIT_YES;
	if (r < 0)
		return refuse_unread(edit, file, r);
	if (identity.checksum == edit->identity.checksum)
		edit->has_current_copy = file->path == edit->copy;
	else if (is_made_from_manifest(edit, file, source))
		return EXIT_YES;
	else if (!load_lines(copy, edit, file, config, source))
		return refuse_copy(edit, file->path, "is damaged",
				   "restore either file from a backup", EXIT_MALFORMED);
	return EXIT_YES;
}

enum exit_code manifest_copy_load(struct manifest_copy *copy, struct manifest_edit *edit,
				  const struct verify_config *config, struct state_source *source)
{
	char *backup_path =
		path_join(span_str(edit->recovery), SPAN_LITERAL(RECOVERY_MANIFEST_COPY));
	char *previous_path = sidecars_path(edit->path, SIDECAR_PREVIOUS);
	const bool is_maintained = edit->history.updated_s != 0;
	struct candidate file = examine(edit, edit->copy);
	enum exit_code code = EXIT_YES;

	*copy = (struct manifest_copy){ .needs_record = false };
	if (is_maintained) {
		const struct candidate backup = examine(edit, backup_path);

		if (file.error == -ENOENT) {
			copy->needs_record =
				edit->has_state_header && edit->history.may_lack_lines == 0;
			file = backup.error == 0 ? backup : examine(edit, previous_path);
		} else if (is_newer(&backup, &file)) {
			file = backup;
		}
	}
	/* Before the first update, the tree may have received newer manifests from elsewhere. */
	if (!is_maintained && edit->has_state_header)
		copy->needs_record = edit->history.may_lack_lines == 0;
	if (!copy->needs_record || edit->stray_records > 0)
		code = load_if_different(copy, edit, &file, config, source);
	mem_free(backup_path);
	mem_free(previous_path);
	return code;
}

void manifest_copy_release(struct manifest_copy *copy)
{
	key_table_release(&copy->lines.names);
	map_release(&copy->lines.stray_sizes);
	mem_free(copy->lines.items);
}

/* Return whether two files have the same first `size` bytes, and the last of those ends no line. */
static bool share_unfinished_start(int fd, int other_fd, uint64_t size)
{
	char *block = mem_alloc(2 * (size_t)LIMIT_BLOCK_BYTES), *other = block + LIMIT_BLOCK_BYTES;
	bool is_same = true, ends_line = false;

	for (uint64_t at = 0; at < size && is_same; at += LIMIT_BLOCK_BYTES) {
		const size_t n = (size_t)num_min(size - at, LIMIT_BLOCK_BYTES);

		is_same = fd_read_at(fd, block, n, at) == (int64_t)n &&
			  fd_read_at(other_fd, other, n, at) == (int64_t)n &&
			  memcmp(block, other, n) == 0;
		ends_line = is_same && (block[n - 1] == '\n' || block[n - 1] == '\0');
	}
	mem_free(block);
	return is_same && !ends_line;
}

bool manifest_copy_is_cut_off(const struct manifest_edit *edit, const struct state_source *source)
{
	const struct archive_history *history = &source->header.history;
	const bool is_maintained =
		history->updated_s != 0 && history->tree.home == state_tree_home(edit->state);
	const struct candidate file = examine(edit, edit->copy);
	int fd, copy_fd;
	bool is_cut_off;

	if (!is_maintained && edit->mode != EDIT_MANIFEST)
		return false; /* a tree that is only scrubbed gets its manifests from elsewhere */
	if (file.error < 0 || !S_ISREG(edit->before.st_mode))
		return false;
	if (edit->before.st_size + 1 >= file.st.st_size)
		return false; /* at most the last terminator is lost */
	fd = subtree_open_regular(&subtree_own, edit->path, NULL);
	copy_fd = subtree_open_regular(&subtree_own, edit->copy, NULL);
	is_cut_off = fd >= 0 && copy_fd >= 0 &&
		     share_unfinished_start(fd, copy_fd, (uint64_t)edit->before.st_size);
	fd_release(fd);
	fd_release(copy_fd);
	return is_cut_off;
}

bool manifest_copy_differs(const struct manifest_edit *edit)
{
	struct manifest_identity identity;

	if (examine(edit, edit->copy).error < 0 || manifest_identity_at(edit->copy, &identity) < 0)
		return false;
	return identity.checksum != edit->identity.checksum;
}

void manifest_copy_hint(const struct manifest_edit *edit)
{
	if (manifest_copy_differs(edit))
		log_hint("correct the manifest, or restore it as the last update left it: cp "
			 "--preserve=timestamps %s %s",
			 HINT_PATH(edit->copy), HINT_PATH(edit->name));
}
