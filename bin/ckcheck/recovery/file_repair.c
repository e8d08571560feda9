/*
 * Replaces one damaged or missing file of an archive with verified contents, which come from a PAR2
 * set or from another copy of the tree.
 *
 * A repair never relies on an earlier verification. It reads the file again to decide whether it is
 * damaged, and repair/restore.h refuses to replace the file if it has changed since that read.
 *
 * The steps are ordered so that nothing is lost if the process is killed: write the new contents to
 * an unnamed file, check them, save the old version, and only then rename. Missing files that are
 * restored from another copy have no old version to save, and are synced and named in batches.
 *
 * These terms are used below:
 *
 * - A target is a listed file that the caller wants repaired, and receives the outcome.
 * - A candidate is a target together with `seen`, the status of its file when it was examined.
 *   seen.st_nlink is 0 if the file is missing.
 * - A donor is the intact file in another copy of the tree.
 * - A stamp is a file's size, times, inode, owner and mode. line->stamp is the recorded one.
 * - A forced repair (--restore) also replaces files that may have been edited.
 */
#include "bin/ckcheck/recovery/file_repair.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "base/shell_quote.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/mount_point.h"
#include "os/log.h"
#include "bin/ckcheck/lines/line_birth.h"
#include "bin/ckcheck/lines/line_verdict.h"
#include "bin/ckcheck/recovery/damaged_copy.h"
#include "bin/ckcheck/recovery/relink.h"
#include "bin/ckcheck/repair/file_batch.h"
#include "bin/ckcheck/repair/restore.h"
#include "bin/ckcheck/scan/sidecars.h"

#include "base/banned.h"

enum {
	BATCH_BYTES = 64 << 20 /* bounds the work that a kill discards */
};

/* A missing file whose contents are written and checked, but which has no name yet. */
struct pending_file {
	struct repair_target *target;
	struct restore restore;
};

/* --- Deciding whether a file may be replaced. */

/*
 * Hash the line's file and record the result. `before` is its stamp from before the read. Return
 * its enum file_condition, or -ELIBACC if the hash cannot be computed on this host.
 */
static int verify_file(struct file_repair *repair, struct manifest_edit_line *line,
		       const struct stamp *before, struct err *err)
{
	struct hash_job job = { .path = mem_copy(line->name, strlen(line->name)) };
	int r;

	line_birth_refresh(repair->lines, line->first); /* notice if it was replaced */
	manifest_edit_prepare_job(repair->lines, line, &job);
	hash_one(&job, repair->options->progress);
	if (job.verdict == HASH_UNKNOWN)
		r = err_copy(err, -ELIBACC, &job.err);
	else
		r = (int)line_verdict_record(repair->lines, line, &job, before,
					     /* later */ nullptr);
	mem_free(job.path);
	return r;
}

/* Return whether the file has, or has had since it last matched, another owner than it had then. */
static bool has_changed_owner(const struct repair_candidate *candidate)
{
	const struct stamp *then = &candidate->target->line->stamp;

	return then->had_other_owner ||
	       (candidate->seen.st_nlink > 0 && candidate->seen.st_uid != then->access.uid);
}

/* Return whether the rules allow a repair without --restore. `found` is the file's condition. */
static bool is_repairable(const struct file_repair *repair,
			  const struct repair_candidate *candidate, enum file_condition found)
{
	const struct manifest_edit_line *line = candidate->target->line;
	const struct stamp now = stamp_of(&candidate->seen);

	/* A lack of permission is no sign of damage. */
	return (found == CONDITION_CORRUPT ||
		(found == CONDITION_UNREADABLE && !line->is_denied)) &&
	       stamp_judge(&repair->lines->tree, line->name, &now, &line->stamp) ==
		       CHANGE_CORRUPTION;
}

static int check_replaceable(const struct file_repair *repair,
			     const struct repair_candidate *candidate, struct err *err)
{
	const struct manifest_edit_line *line = candidate->target->line;
	const int r = candidate->seen.st_nlink > 0
			      ? aliases_check(repair->aliases,
					      repair->lines->items[line->first].name, err)
			      : 0;

	return r < 0 ? r : restore_check(&repair->lines->tree, line->name, err);
}

bool file_repair_examine(struct file_repair *repair, struct repair_candidate *candidate)
{
	struct repair_target *target = candidate->target;
	struct stamp stamp;
	struct err err;
	int condition; /* an enum file_condition, or a negative errno */
	bool is_bad;
	int r;

	if (target->outcome == OUTCOME_INTACT || target->outcome == OUTCOME_REPAIRED)
		return false; /* an earlier attempt has settled it */
	r = subtree_stat_regular(&repair->lines->tree, target->line->name, &candidate->seen);
	if (r < 0)
		memset(&candidate->seen, 0, sizeof(candidate->seen));
	stamp = stamp_of(&candidate->seen);
	/* Do not treat a failed lookup as a missing file: that would skip the owner check. */
	if (subtree_is_unknown(r))
		condition = subtree_explain(&err, r);
	else
		condition = verify_file(repair, target->line, &stamp, &err);
	is_bad = condition > CONDITION_GOOD; /* it is changed, missing or unreadable */
	if (condition == CONDITION_GOOD) {
		target->outcome = OUTCOME_INTACT;
		return false;
	}
	if (is_bad && !repair->options->is_forced &&
	    !is_repairable(repair, candidate, (enum file_condition)condition)) {
		target->outcome = OUTCOME_REFUSED; /* the change may be deliberate */
		return false;
	}
	if (is_bad && !repair->lines->is_trusted) {
		log_error("cannot repair %s: root does not repair files from this archive, because "
			  "%s",
			  target->line->name, repair->lines->distrust.text);
		repair->has_distrusted = true;
		target->outcome = OUTCOME_FAILED;
		return false;
	}
	/* The file could not be examined, or cannot be replaced. */
	if (condition < 0 || check_replaceable(repair, candidate, &err) < 0) {
		log_error_cause(&err, "cannot repair %s", target->line->name);
		target->outcome = OUTCOME_FAILED;
		return false;
	}
	return true;
}

/* --- Checking the new contents. */

int file_repair_check(const struct manifest_edit *edit, const struct manifest_edit_line *line,
		      int fd, struct err *err)
{
	size_t index = line->first;

	do {
		/* The job reads from fd, so it needs no path. */
		struct hash_job job = { .path = (char[]){ "" }, .fd = fd };

		manifest_edit_prepare_job(edit, &edit->items[index], &job);
		job.source = HASH_OPEN;
		hash_one(&job, NULL);
		if (job.verdict != HASH_DONE)
			return err_copy(err, -EIO, &job.err);
		/*
		 * DIGEST_COUNT means that no digest matches. A simple checksum is too weak to
		 * identify the contents, so it does not count.
		 */
		if (hash_match(&job) == DIGEST_COUNT)
			return err_set(err, -ENODATA,
				       "the recovered contents do not match the manifest");
		index = edit->items[index].next; /* the next line with this name, or 0 */
	} while (index != 0);
	return 0;
}

/* --- Replacing a file. */

/*
 * Record in each manifest line of a file that it has been repaired and now has `stamp`, and count
 * the repair. The caller must first record the new file's identity (line_birth_refresh).
 */
static void record_repaired(struct file_repair *repair, const struct manifest_edit_line *line,
			    struct stamp stamp)
{
	size_t index = line->first;

	do {
		struct manifest_edit_line *item = &repair->lines->items[index];

		/* A damaged version may still exist under another name. */
		line_verdict_set_restored(repair->lines, item, stamp);
		index = item->next;
	} while (index != 0);
	repair->lines->history.repaired_files++;
	repair->lines->history.repaired_s = clock_wall_ms() / 1000;
}

static struct repair_target *find_target(const struct file_repair *repair,
					 const struct manifest_edit_line *line)
{
	for (size_t i = 0; i < repair->target_count; i++)
		if (repair->targets[i].line->first == line->first)
			return &repair->targets[i];
	return NULL;
}

/* Return whether two entries record the same contents with the same access. */
static bool have_same_record(const struct manifest_edit_line *a, const struct manifest_edit_line *b)
{
	const struct file_access *x = &a->stamp.access, *y = &b->stamp.access;

	return span_equal(a->digest, b->digest) && x->uid == y->uid && x->gid == y->gid &&
	       x->mode == y->mode && x->acl_rights == y->acl_rights;
}

/*
 * Find the other listed names that are hard links to the replaced file, link them to the new file
 * `fd` instead, and return their number.
 */
static uint64_t relink_others(struct file_repair *repair, const struct repair_candidate *candidate,
			      int fd, struct stamp stamp)
{
	const struct manifest_edit_line *repaired = candidate->target->line;
	uint64_t relinked = 0;

	/* The old file had st_nlink - 1 other names, so stop when that many are found. */
	for (size_t i = 0; i < repair->lines->count && relinked + 1 < candidate->seen.st_nlink;
	     i++) {
		const struct manifest_edit_line *line = &repair->lines->items[i];
		struct repair_target *target;

		if (line->name == NULL || line->first == repaired->first)
			continue; /* a comment, or the repaired name itself */
		if (!have_same_record(line, repaired))
			continue; /* it is listed with another digest, owner or permissions */
		target = find_target(repair, line); /* NULL if the name was not requested */
		/* A forced repair may undo an edit, so it moves only the requested names. */
		if (target == NULL && repair->options->is_forced)
			continue;
		if (!relink(&repair->lines->tree, line->name, &candidate->seen, fd))
			continue; /* it is no link to the old file, or cannot be replaced */
		line_birth_refresh(repair->lines, line->first); /* record its new identity */
		record_repaired(repair, line, stamp);
		if (target != NULL)
			target->outcome = OUTCOME_REPAIRED;
		else /* no verdict is printed for a name that was not requested */
			log_warning("%s: repaired as a hard link to %s", line->name,
				    repaired->name);
		relinked++;
	}
	return relinked;
}

/*
 * Record a committed repair in the state, and move the other hard links to the new file. `fd` is
 * the new file, and `before` its status before the rename. `cursor` is for looking the file up.
 */
static void finish_file(struct file_repair *repair, const struct repair_candidate *candidate,
			int fd, const struct stat *before, struct subtree_cursor *cursor)
{
	/* The ctime is left out at first, because each new name changes it. */
	struct stamp written = { .size = (uint64_t)before->st_size,
				 .mtime_ns = stamp_of(before).mtime_ns,
				 .inode = before->st_ino,
				 .access = file_access_read(fd, before) };
	const struct manifest_edit_line *line = candidate->target->line;
	/* The other names of the old file, which still lead to the old contents. */
	uint64_t stale_links = candidate->seen.st_nlink == 0 ? 0 : candidate->seen.st_nlink - 1;
	struct subtree_file found;
	struct stat st;

	if (stale_links > 0) /* move those that the manifest lists, and warn about the rest */
		stale_links -= relink_others(repair, candidate, fd, written);
	if (stale_links > 0)
		log_warning_hint(LOG_TEXT("%s: %llu other hard %s the replaced contents",
					  line->name, (unsigned long long)stale_links,
					  stale_links == 1 ? "link still has" : "links still have"),
				 "to find those in the archive, run the usual update command and a "
				 "scrub before you delete the saved version");
	/* Add the final ctime, unless the file has been written since it was checked. */
	if (fd_stat(fd, &st) == 0 && stamp_of(&st).mtime_ns == written.mtime_ns)
		written.ctime_ns = stamp_of(&st).ctime_ns;
	/*
	 * Look the file up by name, to record its identity. If it is not there, its directory has
	 * been renamed. After any other error, the next run retries the lookup.
	 */
	if (line_birth_examine(repair->lines, cursor, line->first, &found) == -ENOENT) {
		struct err err;

		(void)err_set(&err, -EAGAIN, "it was moved during the repair");
		file_repair_fail(repair, candidate->target,
				 err_hint(&err, -EAGAIN, "run the repair again"), &err);
		return;
	}
	record_repaired(repair, line, written);
	candidate->target->outcome = OUTCOME_REPAIRED;
}

/*
 * Copy the file that is about to be replaced to a directory that no update scans. Even a file with
 * an unchanged stamp may have been edited, through a shared mapping. Return 0, or -EAGAIN if the
 * file has changed. After any other failure, only warn: restore_commit then keeps the old version
 * next to the file.
 */
static int save_old_version(struct file_repair *repair, const struct repair_candidate *candidate,
			    struct restore *file, struct damaged_copy *copy, struct err *err)
{
	const char *name = candidate->target->line->name;
	char *directory = repair->recovery == NULL
				  ? sidecars_path(repair->lines->path, SIDECAR_DAMAGED)
				  : path_join(span_str(repair->recovery), SPAN_LITERAL("damaged"));
	const int r = damaged_copy_save(copy, directory, &repair->lines->tree, name,
					&candidate->seen, err);

	mem_free(directory);
	file->discards_original = r == 0;
	if (r == 0 || r == -EAGAIN)
		return r;
	log_warning_cause(err, "%s", name);
	return 0;
}

/* Warn if the replacement has another owner than the record, or than the file that it replaces. */
static void warn_of_owner(const struct repair_candidate *candidate, const struct stat *written)
{
	const struct manifest_edit_line *line = candidate->target->line;
	const struct file_access *recorded = &line->stamp.access;
	const bool had_recorded_owner =
		candidate->seen.st_nlink > 0 && candidate->seen.st_uid == recorded->uid;
	const char *path;

	if (recorded->mode == 0)
		return; /* no owner is recorded */
	if (written->st_uid == recorded->uid && had_recorded_owner)
		return; /* the owner stays the same */
	if (written->st_uid == recorded->uid && candidate->seen.st_nlink == 0)
		return; /* a missing file was restored for its recorded owner */
	path = HINT_PATH(line->name);
	if (written->st_uid == recorded->uid) /* the replaced file belonged to another user */
		log_warning_hint(
			LOG_TEXT("%s: given back to uid %u", line->name, (unsigned)recorded->uid),
			"if uid %u was the right owner, as after chown -R, run: chown -h %u:%u %s",
			(unsigned)candidate->seen.st_uid, (unsigned)candidate->seen.st_uid,
			(unsigned)candidate->seen.st_gid, path);
	else
		log_warning_hint(
			LOG_TEXT("%s: the repaired file belongs to uid %u instead of uid %u",
				 line->name, (unsigned)written->st_uid, (unsigned)recorded->uid),
			"to give it back, run as root: chown -h %u:%u %s", (unsigned)recorded->uid,
			(unsigned)(had_recorded_owner ? candidate->seen.st_gid : recorded->gid),
			path);
}

/*
 * Return -EAGAIN if the file's ctime has changed since it was examined, unless the repair is
 * forced. restore_commit ignores the ctime, which alone reveals an edit that has preserved the
 * mtime.
 */
static int check_unchanged(const struct file_repair *repair,
			   const struct repair_candidate *candidate, struct err *err)
{
	struct stat st;
	int r;

	if (repair->options->is_forced)
		return 0;
	r = subtree_stat(&repair->lines->tree, candidate->target->line->name, &st);
	if (subtree_is_unknown(r))
		return subtree_explain(err, r);
	if (r < 0 || stamp_of(&st).ctime_ns == stamp_of(&candidate->seen).ctime_ns)
		return 0;
	return err_set(err, -EAGAIN, "it changed during the repair");
}

/* Save the old version, and move the checked replacement into place. */
static int commit_file(struct file_repair *repair, struct repair_candidate *candidate,
		       struct restore *file, struct err *err)
{
	const char *name = candidate->target->line->name, *saved;
	struct damaged_copy copy = DAMAGED_COPY_INIT;
	/* The commit closes the new file, but finish_file still needs it. */
	int fd = fcntl(file->file.fd, F_DUPFD_CLOEXEC, 0);
	int r = fd < 0 ? err_set_errno(err, -errno) : 0;
	bool may_vanish = false; /* the old file may disappear despite a failed commit */
	struct stat now;

	if (r == 0 && candidate->seen.st_nlink > 0) /* the file exists */
		r = save_old_version(repair, candidate, file, &copy, err);
	if (r == 0)
		r = check_unchanged(repair, candidate, err);
	if (r == 0) {
		r = restore_commit(file, err);
		/*
		 * On a network share, a failed rename can still delete the old file later. -EAGAIN
		 * means that the commit was refused because the file had changed.
		 */
		may_vanish = r != -EAGAIN && !mount_point_is_local(fd);
	}
	/*
	 * After a failure, discard the saved copy only if the old file is certain to stay in place.
	 * An error may also occur after the rename.
	 */
	if (r < 0 && !may_vanish && subtree_stat(&repair->lines->tree, name, &now) == 0 &&
	    now.st_ino == candidate->seen.st_ino)
		damaged_copy_remove(&copy);
	/* The old version is in our copy, or else restore_commit may have kept it. */
	saved = copy.path.size > 0 ? copy.path.data : file->copy;
	if (saved != NULL) {
		log_warning("%s: the replaced version is saved as %s", name, saved);
		candidate->saved = mem_copy(saved, strlen(saved));
	}
	if (r == 0) {
		struct subtree_cursor cursor;

		warn_of_owner(candidate, &file->written);
		subtree_cursor_init(&cursor, &repair->lines->tree);
		finish_file(repair, candidate, fd, &file->written, &cursor);
		subtree_cursor_release(&cursor);
	}
	fd_release(fd); /* the file has been synced, or is discarded */
	damaged_copy_release(&copy);
	return r;
}

/*
 * Set the outcome of a file of a batch. `error` is the result of committing it: 0, -EEXIST if
 * another file has taken its name meanwhile, or another negative errno.
 */
static void finish_pending(struct file_repair *repair, struct pending_file *file, int error,
			   struct subtree_cursor *cursor)
{
	struct repair_candidate candidate = { .target = file->target };
	struct err err;

	if (error == 0) {
		warn_of_owner(&candidate, &file->restore.written);
		finish_file(repair, &candidate, file->restore.file.fd, &file->restore.written,
			    cursor);
	} else if (error != -EEXIST) {
		file_repair_fail(repair, candidate.target, err_set_errno(&err, error), &err);
	} else if (file_repair_examine(repair, &candidate)) {
		/* The file that has appeared is not intact either. */
		error = err_set_hinted(&err, -EAGAIN, "it changed during the repair",
				       "run the repair again");
		file_repair_fail(repair, candidate.target, error, &err);
	}
	restore_release(&file->restore);
}

void file_repair_flush(struct file_repair *repair)
{
	struct file_batch_item *items = mem_zalloc(repair->pending_count, sizeof(*items));
	struct subtree_cursor cursor;

	for (size_t i = 0; i < repair->pending_count; i++)
		items[i].file = &repair->pending[i].restore.file;
	file_batch_commit(items, repair->pending_count);
	subtree_cursor_init(&cursor, &repair->lines->tree);
	for (size_t i = 0; i < repair->pending_count; i++)
		finish_pending(repair, &repair->pending[i], items[i].error, &cursor);
	subtree_cursor_release(&cursor);
	mem_free(items);
	mem_free(repair->pending);
	repair->pending = NULL;
	repair->pending_count = 0;
	repair->pending_bytes = 0;
}

/*
 * Move a checked file into the batch of pending files, and leave `file` empty. Commit the batch
 * when it is full.
 */
static int defer_file(struct file_repair *repair, struct repair_target *target,
		      struct restore *file, struct err *err)
{
	const int r = restore_finish_writing(file, err);

	if (r < 0)
		return r;
	/* All files of a batch must be on one file system. */
	if (repair->pending != NULL &&
	    repair->pending[0].restore.written.st_dev != file->written.st_dev)
		file_repair_flush(repair);
	if (repair->pending == NULL) {
		repair->pending_max = file_batch_reserve();
		repair->pending = mem_zalloc(repair->pending_max, sizeof(*repair->pending));
	}
	repair->pending[repair->pending_count++] =
		(struct pending_file){ .target = target, .restore = *file };
	repair->pending_bytes += (uint64_t)file->written.st_size;
	*file = (struct restore){ .file = FILE_REPLACE_INIT };
	if (repair->pending_count == repair->pending_max || repair->pending_bytes >= BATCH_BYTES)
		file_repair_flush(repair);
	return 0;
}

/*
 * Return the mtime for a repaired file. A corrupt file keeps its own. A forced repair uses the
 * recorded one, or that of the donor if nothing is recorded (the mode is 0). If the replaced file
 * has an earlier mtime than the result, restore_mtime keeps that instead.
 */
static struct timespec choose_mtime(const struct file_repair *repair,
				    const struct repair_candidate *candidate)
{
	const int64_t ns_per_s = 1000000000,
		      recorded_ns = (int64_t)candidate->target->line->stamp.mtime_ns;
	/* tv_nsec must not be negative, even for a time before 1970. */
	const int64_t fraction_ns = (recorded_ns % ns_per_s + ns_per_s) % ns_per_s;

	if (!repair->options->is_forced)
		return candidate->seen.st_mtim;
	if (candidate->donor != NULL && candidate->target->line->stamp.access.mode == 0)
		return candidate->donor->st_mtim;
	return (struct timespec){ .tv_sec = (recorded_ns - fraction_ns) / ns_per_s,
				  .tv_nsec = fraction_ns };
}

char *file_repair_directory(const struct subtree *tree, const char *path)
{
	char *directory = path_dir(path);

	while (!subtree_has(tree, directory) && strcmp(directory, ".") != 0 &&
	       strcmp(directory, "/") != 0) {
		char *parent = path_dir(directory);

		mem_free(directory);
		directory = parent;
	}
	return directory;
}

/*
 * Return the owner, group and mode for a repaired file: those that are recorded, or else private
 * ones for the caller. If the file's owner has changed, only the recorded owner gets access,
 * because a user who has replaced the file may also have replaced a directory that hid it.
 */
static struct file_access choose_access(const struct repair_candidate *candidate)
{
	const struct manifest_edit_line *line = candidate->target->line;
	struct file_access access = line->stamp.access;
	const bool is_open_to_others = (access.mode & 077) != 0 || access.acl_rights != 0;

	if (is_open_to_others && has_changed_owner(candidate)) {
		log_warning_hint(
			LOG_TEXT("%s: its owner had changed, so it is restored for uid %u alone",
				 line->name, (unsigned)access.uid),
			"check who can enter its directory before you restore the mode %03o",
			access.mode & 0777u);
		access.mode = (uint16_t)(access.mode & ~077u);
		access.acl_rights = 0;
	}
	if (access.mode != 0)
		return access; /* a mode of 0 means that nothing is recorded */
	/*
	 * If the damaged file and its intact copy (the donor) have the same owner and group, use
	 * the donor's access. That owner has the contents already, and so gains nothing.
	 */
	if (candidate->donor != NULL && candidate->seen.st_nlink > 0 &&
	    candidate->donor->st_uid == candidate->seen.st_uid &&
	    candidate->donor->st_gid == candidate->seen.st_gid)
		return file_access_read(candidate->donor_fd, candidate->donor);
	if (!candidate->target->is_new_copy) /* new copies share one warning at the end */
		log_warning(
			"%s: its owner and mode are not recorded, so it is restored for you alone",
			line->name);
	return (struct file_access){ .uid = geteuid(), .gid = getegid(), .mode = S_IFREG | 0600 };
}

int file_repair_replace(struct file_repair *repair, struct repair_candidate *candidate,
			file_repair_fill_fn *fill, void *context, struct err *err)
{
	struct manifest_edit_line *line = candidate->target->line;
	const struct file_access access = choose_access(candidate);
	/* Missing files that come from another copy are synced together, in a batch. */
	const bool joins_batch = candidate->donor != NULL && candidate->seen.st_nlink == 0;
	/* A file can reuse the open directory of the previous file of the batch. */
	const struct restore *previous =
		joins_batch && repair->pending_count > 0
			? &repair->pending[repair->pending_count - 1].restore
			: NULL;
	const struct restore_target target = { .tree = &repair->lines->tree,
					       .path = line->name,
					       .seen = &candidate->seen,
					       .directories = repair->directories,
					       .previous = previous,
					       .is_quiet = candidate->target->is_new_copy,
					       .set_time = choose_mtime(repair, candidate),
					       .evidence.recorded = &access };
	struct restore file;
	int r = restore_open(&file, &target, err);

	/* The summary warns if a file that is new to this tree comes from another user's file. */
	if (candidate->target->is_new_copy && candidate->donor->st_uid != access.uid)
		repair->has_foreign_copy = true;

	if (r == 0)
		r = fill(context, file.file.fd, err);
	/*
	 * Verify the new contents, unless they were verified in memory and the temporary file has
	 * no name, so that no other user can have written to it. file_batch_accepts is true for
	 * such a file.
	 */
	if (r == 0 && (!candidate->is_verified || !file_batch_accepts(&file.file)))
		r = file_repair_check(repair->lines, line, file.file.fd, err);
	if (r == 0 && joins_batch && file_batch_accepts(&file.file))
		r = defer_file(repair, candidate->target, &file, err);
	else if (r == 0)
		r = commit_file(repair, candidate, &file, err);
	restore_release(&file);
	return r;
}

void file_repair_revoke(struct file_repair *repair, struct repair_target *target, int error)
{
	struct err err;

	line_verdict_set_missing(repair->lines, target->line);
	repair->lines->history.repaired_files--;
	file_repair_fail(repair, target, err_set_errno(&err, error), &err);
}

/* Return the remedy for an error in writing to a directory, or NULL. */
static const char *hint_for_write_error(int error)
{
	if (error == -EACCES)
		return "make its directory writable";
	if (error == -EROFS)
		return "remount its disk read-write";
	if (error == -ENOSPC || error == -EDQUOT)
		return "free some space there";
	return NULL;
}

void file_repair_fail(const struct file_repair *repair, struct repair_target *target, int error,
		      const struct err *err)
{
	const char *name = target->line->name;
	const char *hint = hint_for_write_error(error);
	char *directory = file_repair_directory(&repair->lines->tree, name);

	/*
	 * Add a hint if err has none. It names the file's directory, because a failure to write
	 * elsewhere, as for the copy of the old version, does not fail the repair.
	 */
	if (hint == NULL || err->hint[0] != '\0')
		log_error_cause(err, "cannot repair %s", name);
	else
		log_error_hint(LOG_TEXT("cannot repair %s: %s in the directory %s", name, err->text,
					directory),
			       "%s", hint);
	/* -ENODATA means that no source has the right contents. */
	target->outcome = error == -ENODATA ? OUTCOME_LOST : OUTCOME_FAILED;
	mem_free(directory);
}
