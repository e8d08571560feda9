/*
 * Saves an edited manifest, its state file (STATE) and their backup copies. The functions are
 * declared in manifest_edit.h.
 *
 * The manifest and the state file must stay consistent, but two files cannot be replaced in one
 * atomic operation. A changed manifest is therefore saved in these steps:
 *
 * 1. The new state is written to STATE.new. It records the checksum of the new manifest.
 * 2. The manifest is replaced. From now on, readers use STATE.new (state_source.h).
 * 3. The manifest is copied to STATE.manifest (manifest_merge.h).
 * 4. The state file is replaced, and STATE.new is removed.
 *
 * Step 4 writes the state a second time instead of renaming STATE.new, because a rename would lose
 * the permissions of the existing state file.
 *
 * A "failure" is a file that did not pass verification. A "stop" is a flag in the state that keeps
 * updates from recording edits or deletions unattended, because an accident is suspected or the
 * state lacks some failures. Failures and stops together are "damage", and are saved even if a
 * run's other changes are not.
 */
#include "bin/ckcheck/lines/manifest_edit.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/path.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/ckcheck/archive/backup.h"
#include "bin/ckcheck/archive/manifest_state.h"
#include "bin/ckcheck/manifest/mac.h"
#include "bin/ckcheck/repair/directory_access.h"
#include "bin/ckcheck/scan/sidecars.h"
#include "bin/ckcheck/scan/subtree.h"
#include "bin/ckcheck/state/stamp.h"

#include "base/banned.h"

enum {
	REPORT_RATIO = 10, /* of the interval between reports to the time that one takes */
	TICK_MS = 11, /* more than the longest tick of the kernel's clock for timestamps */
	COARSE_TICK_MS = 2000 + TICK_MS /* for a file system that keeps whole seconds */
};

/*
 * Return 1 if no other process has created or changed the manifest since it was opened or last
 * saved, 0 if one has, or a negative errno.
 */
static int check_unmodified(const struct manifest_edit *edit)
{
	const struct stat *old = &edit->before;
	struct manifest_identity identity;
	struct stat now;
	int r = subtree_stat(&subtree_own, edit->path, &now);

	if (r < 0 && subtree_is_unknown(r))
		return r;
	if (r < 0) /* there is no manifest, which is expected only for a new archive */
		return edit->exists ? 0 : 1;
	if (!edit->exists || now.st_dev != old->st_dev || now.st_size != old->st_size)
		return 0;
	if (now.st_ino == old->st_ino && stamp_of(&now).mtime_ns == stamp_of(old).mtime_ns)
		return 1;
	if (stamp_is_dependable(&subtree_own, edit->path))
		return 0; /* on this file system, another inode or mtime proves a change */
	/*
	 * FAT gives a file a new inode number whenever it has left the kernel's cache, and SMB
	 * changes the mtime seconds after a write. Only the contents can tell.
	 */
	r = manifest_identity_at(edit->path, &identity);
	return r < 0 ? r : identity.checksum == edit->identity.checksum;
}

/* Write the lines and their HMAC to a new file. Return 0 or a negative errno. */
static int write_lines(const struct manifest_edit *edit, int fd, struct err *err)
{
	struct buf scratch = BUF_INIT(SIZE_MAX);
	struct out out;
	int r;

	out_open(&out, fd);
	for (size_t i = 0; i < edit->count; i++) {
		if (!manifest_edit_is_retained(edit, &edit->items[i]))
			continue;
		out_add(&out, manifest_edit_text(&edit->items[i], &scratch));
		out_char(&out, edit->is_zero ? '\0' : '\n');
	}
	buf_release(&scratch);
	r = out_finish(&out);
	if (r < 0)
		return err_set_errno(err, r);
	return edit->key.size > 0 ? mac_append(fd, buf_span(&edit->key), edit->is_zero, err) : 0;
}

/* Keep a new archive's manifest from revealing the names in private directories. */
static void restrict_to_directories(const struct manifest_edit *edit, int fd)
{
	struct directory_access access;

	directory_access_begin(&access, fd, edit->path);
	for (size_t i = 0; i < edit->count; i++)
		if (edit->items[i].name != NULL)
			directory_access_add(&access, edit->items[i].name);
	directory_access_end(&access, fd);
}

/* Write the new manifest to `file` without committing it, and describe it in *identity. */
static int write_manifest(const struct manifest_edit *edit, struct file_replace *file,
			  struct manifest_identity *identity, struct err *err)
{
	int r = file_replace_open(file, edit->path, err);

	if (r < 0)
		return r;
	if (!edit->exists)
		restrict_to_directories(edit, file->fd);
	r = write_lines(edit, file->fd, err);
	if (r < 0)
		return r;
	r = manifest_identity_of(file->fd, identity);
	return r < 0 ? err_set_errno(err, r) : 0;
}

static const char *remedy_for_write_error(int error)
{
	if (error == -ENOSPC || error == -EDQUOT)
		return "free some space";
	return error == -EROFS ? "check the disk" : "make its directory writable";
}

/* Log that the state, or a file beside it, could not be written. Return the exit status. */
static enum exit_code log_unwritten(const char *path, int error, const struct err *err)
{
	log_error_hint(LOG_TEXT("cannot write %s: %s", path, err->text),
		       "%s, or give update, scrub and status another location with --state FILE",
		       remedy_for_write_error(error));
	return exit_not_written(error);
}

/* Atomically write the state for the manifest with this identity to `path`. Log any error. */
static enum exit_code write_state(struct manifest_edit *edit, const char *path,
				  const struct manifest_identity *identity)
{
	struct file_replace file;
	struct out out;
	struct err err;
	int r = file_replace_open(&file, path, &err);

	if (edit->history.created_s == 0)
		edit->history.created_s = clock_wall_ms() / 1000;
	if (r == 0) {
		out_open(&out, file.fd);
		manifest_state_write(edit, identity, &out);
		r = out_finish(&out);
		r = r < 0 ? err_set_errno(&err, r) : file_replace_commit(&file, &err);
	}
	file_replace_release(&file);
	return r == 0 ? EXIT_YES : log_unwritten(path, r, &err);
}

static int commit_manifest(struct manifest_edit *edit, struct file_replace *file, struct err *err)
{
	int r = check_unmodified(edit);

	if (r < 0)
		return err_set_errno(err, r);
	if (r == 0)
		return err_set_hinted(err, -EAGAIN, "modified by another process",
				      "run the update again");
	r = file_replace_commit(file, err);
	if (r == 0)
		edit->exists = subtree_stat(&subtree_own, edit->path, &edit->before) == 0;
	return r;
}

/*
 * Write the new manifest to a temporary file, write its state to STATE.new, and then replace the
 * manifest (steps 1 and 2 above). Return EXIT_RETRY if another process has modified the manifest.
 */
static enum exit_code save_manifest(struct manifest_edit *edit)
{
	char *pending = sidecars_path(edit->state, SIDECAR_PENDING);
	struct manifest_identity identity = { .size = 0 };
	enum exit_code state_code = EXIT_YES;
	struct file_replace file;
	struct err err;
	int r = write_manifest(edit, &file, &identity, &err);

	if (r == 0)
		state_code = write_state(edit, pending, &identity);
	if (r == 0 && state_code == EXIT_YES)
		r = commit_manifest(edit, &file, &err);
	file_replace_release(&file);
	mem_free(pending);
	if (r < 0) {
		log_error_cause(&err, "cannot write %s", edit->name);
		return r == -EAGAIN ? EXIT_RETRY : exit_not_written(r);
	}
	if (state_code == EXIT_YES) {
		edit->identity = identity;
		/* NFS sets the mtime when it flushes, so take it from after the commit. */
		edit->identity.mtime_ns = stamp_of(&edit->before).mtime_ns;
		edit->is_changed = edit->has_current_copy = false;
	}
	return state_code;
}

/*
 * Wait until a write would give the manifest another mtime. An edit right after this run would
 * otherwise look like corruption.
 */
static void outlast_mtime(uint64_t mtime_ns)
{
	uint64_t tick_ms = mtime_ns % 1000000000 == 0 ? COARSE_TICK_MS : TICK_MS;
	uint64_t age_ms = clock_wall_ms() - mtime_ns / 1000000; /* huge for a future mtime */

	if (age_ms < tick_ms)
		clock_pause(tick_ms - age_ms);
}

enum exit_code manifest_edit_save_copy(struct manifest_edit *edit)
{
	enum exit_code code;

	/* What another program has written meanwhile must be merged first, by the next run. */
	if (edit->has_current_copy || check_unmodified(edit) <= 0)
		return EXIT_YES;
	code = backup_keep_copy(edit->path, edit->copy);
	edit->has_current_copy = code == EXIT_YES;
	return code;
}

enum exit_code manifest_edit_save(struct manifest_edit *edit)
{
	enum exit_code code;

	if (!edit->is_changed) {
		code = edit->is_cache_changed ? manifest_edit_save_state(edit)
					      : manifest_edit_save_history(edit);
		return code == EXIT_YES ? manifest_edit_save_copy(edit) : code;
	}
	edit->is_cache_changed = true;
	code = save_manifest(edit);
	if (code != EXIT_YES)
		return code;
	code = manifest_edit_save_copy(edit);
	/* An outdated copy would bring back the lines that this update has removed. */
	if (code != EXIT_YES)
		(void)subtree_remove(&subtree_own,
				     edit->copy); /* the next update writes a new one */
	return exit_worse(code, manifest_edit_save_state(edit));
}

/*
 * Overwrite the header of an intact state file, and return whether that worked. The header lies
 * within one sector, and the records do not depend on it.
 */
static bool overwrite_header(const char *path, const struct state_header *header)
{
	int fd = subtree_open(&subtree_own, path, O_RDWR | O_NONBLOCK | O_NOCTTY);
	struct state_header old;
	struct stat st;
	struct out out;
	/* Another hard link may belong to a snapshot, which must not change. */
	const bool has_one_link =
		fd >= 0 && fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_nlink == 1;
	const bool may_overwrite = has_one_link && state_file_read_header(fd, &old) == 0 &&
				   old.manifest.checksum == header->manifest.checksum;
	bool is_done = false;

	if (may_overwrite) {
		out_open(&out, fd);
		state_file_write_header(&out, header);
		is_done = out_finish(&out) == 0 && fd_sync(fd) == 0;
	}
	fd_release(fd); /* synced above */
	return is_done;
}

/* Replace the state file, which is open as `fd`, with a copy that has another header. */
static int replace_header(int fd, const char *path, const struct state_header *header)
{
	char *block = mem_alloc(LIMIT_BLOCK_BYTES);
	uint64_t offset = STATE_HEADER_BYTES;
	struct file_replace file;
	struct out out;
	int64_t n;
	int r = file_replace_open(&file, path, NULL);

	if (r == 0) {
		out_open(&out, file.fd);
		state_file_write_header(&out, header);
		while ((n = fd_read_at(fd, block, LIMIT_BLOCK_BYTES, offset)) > 0) {
			out_add(&out, span_of(block, (size_t)n));
			offset += (uint64_t)n;
		}
		r = out_finish(&out);
		if (r >= 0)
			r = n < 0 ? (int)n : file_replace_commit(&file, NULL);
	}
	file_replace_release(&file);
	mem_free(block);
	return r;
}

void manifest_edit_save_result(struct manifest_edit *edit, enum run_result result,
			       enum exit_code code)
{
	/* Store an error's exit status (EXIT_USAGE or more), unless `result` is more specific. */
	const bool is_error =
		code >= EXIT_USAGE && (result == RUN_FINISHED || result == RUN_REFUSED);
	const uint64_t value = is_error ? (uint64_t)code : (uint64_t)result;
	/* Leave the state alone without the lock, or if it belongs to another tree. */
	int fd = edit->is_locked && !edit->is_other_tree
			 ? subtree_open(&subtree_own, edit->state, O_RDONLY | O_NONBLOCK | O_NOCTTY)
			 : -1;
	struct state_header header;

	if (fd >= 0 && state_file_read_header(fd, &header) == 0) {
		uint64_t *field = edit->mode == EDIT_MANIFEST ? &header.history.update_result
							      : &header.history.scrub_result;
		const bool has_new_stop = (edit->history.stops & ~header.history.stops) != 0;
		const bool is_changed = *field != value || has_new_stop;

		*field = value;
		/* Save the stops too, because the old result may have been their only evidence. */
		header.history.stops |= edit->history.stops;
		if (is_changed && !overwrite_header(edit->state, &header))
			(void)replace_header(fd, edit->state, &header); /* errors are ignored */
	}
	fd_release(fd);
}

/*
 * Return whether this run may replace a lost backup copy of the state, which a stopped update would
 * otherwise never do. The manifest's copy shows that the archive keeps such copies.
 */
static bool may_replace_lost_copy(const struct manifest_edit *edit)
{
	char *path = path_join(span_str(edit->recovery), SPAN_LITERAL(RECOVERY_MANIFEST_COPY));
	const bool may_replace = edit->mode == EDIT_MANIFEST && subtree_has(&subtree_own, path);

	mem_free(path);
	return may_replace;
}

/*
 * Add the damage to the state file at `path`, which is edit->state or its backup copy. Log only the
 * first error for each of the two files, and return false after an error.
 */
static bool save_damage_in(struct manifest_edit *edit, const struct state_damage *damage,
			   const char *path)
{
	const struct state_paths paths = { .state = path, .recovery = edit->recovery };
	/* `home` identifies the place of this archive's state file. Every header records one. */
	const uint64_t home = state_tree_home(edit->state);
	const bool is_backup = path != edit->state;
	struct state_source source;
	struct err err;
	int r = state_source_open(&source, &paths, &edit->identity);

	/* A home of 0 means that no intact header was found. Give the state file a new one. */
	if (!is_backup && source.header.history.tree.home == 0)
		source.header =
			(struct state_header){ .manifest = edit->identity,
					       .history = { .tree.home = home,
							    .created_s = clock_wall_ms() / 1000 } };
	/*
	 * Always add the damage to the state file. Add it to the backup only if that has the same
	 * home, because copies of the tree have their own states, but share the recovery directory.
	 */
	if (r == 0 && (!is_backup || source.header.history.tree.home == home))
		r = state_damage_save(damage, &source, path, &err);
	else if (r < 0)
		(void)err_set_errno(&err, r); /* it could not be opened */
	else if (!source.has_header && may_replace_lost_copy(edit)) /* the backup is lost */
		(void)backup_refresh(edit->state, edit->recovery,
				     RECOVERY_STATE_COPY); /* logs errors */
	if (r < 0 && !edit->has_logged_damage_error[is_backup])
		log_error_hint(
			LOG_TEXT("cannot record the damage in %s: %s", path, err.text),
			"free some space or make it writable, and repeat this run before you "
			"delete or edit a damaged file");
	edit->has_logged_damage_error[is_backup] |= r < 0;
	state_source_close(&source);
	return r == 0;
}

/* Add this run's failures and stops to the state file and to its backup copy. */
static void save_damage(struct manifest_edit *edit)
{
	char *backup = path_join(span_str(edit->recovery), SPAN_LITERAL(RECOVERY_STATE_COPY));
	struct state_damage damage;

	manifest_state_collect_damage(edit, &damage);
	if (edit->exists && !state_damage_is_empty(&damage)) {
		/*
		 * A state file that was copied along with its tree still describes the original
		 * tree, so only an update (EDIT_MANIFEST) may write to it.
		 */
		const bool may_write_state = edit->mode == EDIT_MANIFEST || !edit->is_copied_state;

		/*
		 * If the state file is intact but cannot be written, it lacks these failures.
		 * STOP_UNRECORDED tells readers to take them from the backup.
		 */
		if (may_write_state && !save_damage_in(edit, &damage, edit->state) &&
		    edit->has_state_header)
			damage.stops |= STOP_UNRECORDED;
		if (edit->is_trusted) /* root must not write where another user has control */
			(void)save_damage_in(edit, &damage, backup); /* logs errors */
	}
	state_damage_release(&damage);
	mem_free(backup);
}

enum exit_code manifest_edit_save_state(struct manifest_edit *edit)
{
	const enum exit_code code = write_state(edit, edit->state, &edit->identity);
	char *pending;

	if (code != EXIT_YES)
		return code;
	pending = sidecars_path(edit->state, SIDECAR_PENDING);
	(void)subtree_remove(&subtree_own, pending); /* usually it does not exist */
	mem_free(pending);
	edit->is_cache_changed = edit->is_copied_state = false;
	outlast_mtime(edit->identity.mtime_ns);
	return EXIT_YES;
}

void manifest_edit_add_damage(struct manifest_edit *edit)
{
	edit->has_new_damage = edit->is_locked;
	if (edit->rows != NULL)
		out_hold(edit->rows, edit->has_new_damage);
}

void manifest_edit_report(struct manifest_edit *edit)
{
	if (edit->has_new_damage) {
		const uint64_t start_ms = clock_now_ms();

		save_damage(edit);
		edit->has_new_damage = false;
		manifest_edit_pace_reports(edit, start_ms);
	}
	if (edit->rows == NULL)
		return;
	out_hold(edit->rows, false);
	(void)out_flush(edit->rows); /* errors are reported at exit */
}

void manifest_edit_report_all(struct manifest_edit *edit)
{
	manifest_edit_add_damage(edit);
	manifest_edit_report(edit);
}

bool manifest_edit_is_report_due(const struct manifest_edit *edit)
{
	return edit->has_new_damage && clock_now_ms() >= edit->next_report_ms;
}

void manifest_edit_pace_reports(struct manifest_edit *edit, uint64_t start_ms)
{
	edit->next_report_ms = start_ms + (clock_now_ms() - start_ms) * REPORT_RATIO;
}

/* Overwrite the history in an intact state file of this manifest. Return whether that worked. */
static bool overwrite_history(const struct manifest_edit *edit, const char *path)
{
	int fd = subtree_open(&subtree_own, path, O_RDONLY | O_NONBLOCK | O_NOCTTY);
	struct state_header header;
	bool is_current = fd >= 0 && state_file_read_header(fd, &header) == 0 &&
			  header.manifest.checksum == edit->identity.checksum;

	fd_release(fd);
	header.history = edit->history;
	header.history.tree.home = state_tree_home(edit->state);
	return is_current && overwrite_header(path, &header);
}

enum exit_code manifest_edit_save_history(struct manifest_edit *edit)
{
	return overwrite_history(edit, edit->state) ? EXIT_YES : manifest_edit_save_state(edit);
}

enum exit_code manifest_edit_save_backup(struct manifest_edit *edit)
{
	enum exit_code code = backup_refresh(edit->path, edit->recovery, RECOVERY_MANIFEST_COPY);
	char *copy = path_join(span_str(edit->recovery), SPAN_LITERAL(RECOVERY_STATE_COPY));

	(void)overwrite_history(edit, copy); /* this may save copying the whole state */
	mem_free(copy);
	return code != EXIT_YES ? code
				: backup_refresh(edit->state, edit->recovery, RECOVERY_STATE_COPY);
}
