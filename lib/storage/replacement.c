/*
 * Replaces the database file of a local: store (storage/rows) with a repaired one, in steps that
 * can be resumed after a crash.
 *
 * The store's marker file, PATH-made, is never replaced, because running processes hold locks on
 * it. That file also records the progress: during a replacement, the `identity` field of its commit
 * mark (storage/commit_mark) has one of two special values.
 *
 *	BUILDING	The old files are untouched. After a crash, the next attempt starts again.
 *	RENAMING	The new files are complete. The next attempt does the remaining renames.
 */
#include "storage/replacement.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/mem.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "os/random.h"
#include "storage/shared_file.h"

#include "base/banned.h"

#define BUILDING UINT64_MAX
#define RENAMING (UINT64_MAX - 1)

enum {
	LOCK_BYTE = 2, /* storage/rows uses byte 0, and leases use the odd ones */
	SUFFIX_BYTES = 64
};

bool replacement_is_pending(const struct commit_mark *mark)
{
	return mark->identity == BUILDING || mark->identity == RENAMING;
}

int replacement_block(const struct liveness_lock *marker, uint64_t timeout_ms, struct err *err)
{
	struct commit_mark mark;
	int r;

	if (liveness_lock_share_within(marker, LOCK_BYTE, timeout_ms) == -EBUSY)
		return err_set_hinted(err, -EBUSY, "another process is repairing the store",
				      "try again later");
	r = commit_mark_read_or_unset(marker->fd, &mark, NULL);
	if (r == 0 && !replacement_is_pending(&mark))
		return 0;
	replacement_allow(marker);
	return r < 0 ? err_set_errno(err, r) : err_set(err, -EBADMSG, "a repair was interrupted");
}

void replacement_allow(const struct liveness_lock *marker)
{
	liveness_lock_drop(marker, LOCK_BYTE);
}

static int save_mark(const struct replacement *replacement, struct commit_mark mark)
{
	int r;

	mark.floor = replacement->floor > mark.floor ? replacement->floor : mark.floor;
	r = commit_mark_write(replacement->marker.fd, &mark);
	return r < 0 ? r : fd_sync_data(replacement->marker.fd);
}

/*
 * Create a marker file that is locked and says BUILDING from the start, by preparing it under a
 * temporary name. An empty marker would make a database that was copied without its WAL look
 * complete. Return -EEXIST if another process created the marker first.
 */
static int create_pending_marker(struct replacement *replacement)
{
	char suffix[SUFFIX_BYTES], *draft,
		*name = shared_file_sibling_path(replacement->path, "-made");
	uint64_t number;
	int r;

	random_fill(&number, sizeof(number));
	(void)snprintf(suffix, sizeof(suffix), "-repair-%" PRIx64, number);
	draft = shared_file_sibling_path(replacement->path, suffix);
	liveness_lock_init(&replacement->marker, shared_file_create_like(draft, replacement->path));
	r = replacement->marker.fd < 0 ? replacement->marker.fd
				       : liveness_lock_hold(&replacement->marker, LOCK_BYTE);
	if (r == 0)
		r = save_mark(replacement, (struct commit_mark){ .identity = BUILDING });
	if (r == 0 && renameat2(AT_FDCWD, draft, AT_FDCWD, name, RENAME_NOREPLACE) < 0)
		r = -errno;
	if (r < 0) {
		(void)unlink(draft); /* it may not exist */
		liveness_lock_release(&replacement->marker);
	}
	mem_free(draft);
	mem_free(name);
	return r;
}

int replacement_lock(struct replacement *replacement, const char *path, uint64_t timeout_ms,
		     struct err *err)
{
	struct commit_mark mark;
	int r;

	*replacement = (struct replacement){ .path = path };
	liveness_lock_init(&replacement->marker, shared_file_open_marker(path));
	/* Create a missing marker file. If another process creates it first, open that one. */
	r = replacement->marker.fd == -ENOENT ? create_pending_marker(replacement) : 0;
	if (r == -EEXIST)
		liveness_lock_init(&replacement->marker, shared_file_open_marker(path));
	else if (r < 0)
		return err_set_errno(err, r);
	if (replacement->marker.fd < 0)
		r = replacement->marker.fd;
	else
		r = liveness_lock_hold_within(&replacement->marker, LOCK_BYTE, timeout_ms);
	if (r == -EBUSY)
		return err_set_hinted(err, r, "another process is repairing or changing the store",
				      "try again later");
	if (r < 0)
		return err_set_errno(err, r);
	/* The mark shows how far an interrupted replacement got, if there was one. */
	r = commit_mark_read_or_unset(replacement->marker.fd, &mark, NULL);
	if (r < 0)
		return err_set_errno(err, r);
	replacement->floor = mark.floor; /* a number that must outlive the old file */
	replacement->is_begun = replacement_is_pending(&mark);
	replacement->is_built = mark.identity == RENAMING; /* the new files are complete */
	replacement->new_path = shared_file_sibling_path(path, "-repair");
	return 0;
}

/* Errors are ignored, because the file usually does not exist. */
static void remove_sibling(const char *path, const char *suffix)
{
	char *name = shared_file_sibling_path(path, suffix);

	(void)unlink(name);
	mem_free(name);
}

static void remove_new_files(const struct replacement *replacement)
{
	static const char *const suffixes[] = { "-repair", "-repair-journal", "-repair-wal",
						"-repair-shm", "-repair-made" };

	for (size_t i = 0; i < ARRAY_COUNT(suffixes); i++)
		remove_sibling(replacement->path, suffixes[i]);
}

int replacement_begin(struct replacement *replacement, struct err *err)
{
	char *marker = shared_file_sibling_path(replacement->path, "-made");
	/* The new file gets the permissions of the old one, or of the marker if that is missing. */
	const char *model = file_exists(replacement->path, NULL) != 0 ? replacement->path : marker;
	int r = save_mark(replacement, (struct commit_mark){ .identity = BUILDING });

	remove_new_files(replacement);
	if (r == 0)
		r = shared_file_create_like(replacement->new_path, model);
	if (r >= 0)
		r = fd_close(r);
	mem_free(marker);
	return r < 0 ? err_set_errno(err, r) : 0;
}

/* Rename FROM-SUFFIX to TO-SUFFIX, if it exists. */
static int move_sibling(const char *from, const char *to, const char *suffix)
{
	char *old_name = shared_file_sibling_path(from, suffix);
	char *new_name = shared_file_sibling_path(to, suffix);
	int r = rename(old_name, new_name) < 0 && errno != ENOENT ? -errno : 0;

	mem_free(old_name);
	mem_free(new_name);
	return r;
}

/* The main file is moved last, so its name shows whether the others have been moved. */
static int move_files(const struct replacement *replacement, const char *from, const char *to)
{
	int r = move_sibling(from, to, "-wal");

	if (r == 0)
		r = move_sibling(from, to, "-shm");
	if (r == 0)
		r = file_sync_parent(replacement->new_path);
	if (r == 0)
		r = move_sibling(from, to, "");
	return r < 0 ? r : file_sync_parent(replacement->new_path);
}

/*
 * Rename the old files to PATH-damaged-TIME. The time is that of the new file, so that a later
 * attempt uses the same name.
 */
static int set_aside(const struct replacement *replacement, struct timespec time)
{
	char suffix[SUFFIX_BYTES], *aside;
	int r;

	(void)snprintf(suffix, sizeof(suffix), "-damaged-%lld%03ld", (long long)time.tv_sec,
		       time.tv_nsec / 1000000);
	aside = shared_file_sibling_path(replacement->path, suffix);
	r = move_files(replacement, replacement->path, aside);
	if (r == 0)
		log_warning("created a new store at %s; the old file was moved to %s",
			    replacement->path, aside);
	mem_free(aside);
	return r;
}

static int rename_files(const struct replacement *replacement)
{
	struct stat built;
	int r;

	if (stat(replacement->new_path, &built) < 0)
		return errno == ENOENT ? 0 : -errno;
	r = file_exists(replacement->path, NULL);
	if (r > 0)
		r = set_aside(replacement, built.st_mtim);
	return r < 0 ? r : move_files(replacement, replacement->new_path, replacement->path);
}

int replacement_finish(struct replacement *replacement, struct err *err)
{
	int new_marker_fd = shared_file_open_marker(replacement->new_path),
	    r = file_sync_parent(replacement->new_path);
	struct commit_mark new_mark = { .is_set = false };

	/* Read the new database's own mark, if it has one. That will become the store's mark. */
	if (r == 0 && !file_is_absent(new_marker_fd))
		r = new_marker_fd < 0 ? new_marker_fd
				      : commit_mark_read_or_unset(new_marker_fd, &new_mark, NULL);
	fd_release(new_marker_fd);
	/*
	 * From here on, keep the new files even after a failure, so that another attempt can
	 * finish. Record RENAMING, rename the files, and then store the new file's mark.
	 */
	replacement->is_built = true;
	if (r == 0)
		r = save_mark(replacement, (struct commit_mark){ .identity = RENAMING,
								 .floor = new_mark.floor });
	if (r == 0)
		r = rename_files(replacement);
	if (r == 0)
		r = save_mark(replacement, new_mark);
	if (r < 0)
		return err_set_errno(err, r);
	remove_new_files(replacement);
	return 0;
}

void replacement_release(struct replacement *replacement)
{
	if (replacement->new_path != NULL && !replacement->is_built)
		remove_new_files(replacement);
	mem_free(replacement->new_path);
	liveness_lock_release(&replacement->marker);
}
