/*
 * Creates, locks and renames the temporary files ("drafts") into which `ckcheck fetch` downloads or
 * copies files.
 */
#include "bin/ckcheck/fetch/draft.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/num.h"
#include "base/path.h"
#include "codec/hash/sha256.h"
#include "codec/hex.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/fs/file_lock.h"
#include "os/fs/file_rename.h"
#include "os/fs/mount_point.h"
#include "os/fs/permissions.h"
#include "os/fs/trust.h"
#include "os/log.h"
#include "os/random.h"
#include "bin/ckcheck/repair/restore.h"

#include "base/banned.h"

enum {
	SMALL_BYTES = 256 << 10,
	WRITEBACK_BYTES = 8 << 20,
	NAME_HASH_BYTES = 16
};

static int explain(struct err *err, int r)
{
	return r < 0 ? subtree_explain(err, r) : 0;
}

/*
 * Choose the name of the temporary file. A later run can find a resumable file, whose name is a
 * hash of the target and the user; any other name is random. If other hosts may share the
 * directory, the hash includes the host, because a mount with nolock does not exclude them.
 */
static void name_partial(struct fetch_draft *d, bool is_resumable)
{
	struct sha256 hash = sha256_start();
	const uid_t user = geteuid();
	uint8_t sum[SHA256_BYTES];
	char hex_digits[2 * NAME_HASH_BYTES + 1] = "", host[HOST_NAME_MAX + 1] = "";

	if (!mount_point_is_local(d->dir_fd) && gethostname(host, sizeof(host)) == 0)
		sha256_add(&hash, span_of(host, strlen(host) + 1));
	sha256_add(&hash, span_of(&user, sizeof(user)));
	sha256_add(&hash, span_str(path_name(d->name)));
	sha256_end(&hash, sum);
	if (!is_resumable)
		random_fill(sum, sizeof(sum));
	hex_encode(span_of(sum, NAME_HASH_BYTES), hex_digits);
	(void)snprintf(d->partial, sizeof(d->partial), ".holdfast-%s.tmp",
		       hex_digits); /* always fits */
	d->is_resumable = is_resumable;
}

static bool is_own(const struct stat *st)
{
	return S_ISREG(st->st_mode) && st->st_uid == geteuid() && st->st_nlink == 1;
}

/*
 * Return whether an existing partial file is safe to continue. It must be our own, and either
 * private or in a directory that only trusted users can write. Another writer could open a readable
 * file of ours, give it the partial file's name, and then read what we write. A private mode cannot
 * always be required, because FAT has none.
 */
static bool can_adopt(const struct fetch_draft *d, const struct stat *st)
{
	struct err err;

	return is_own(st) &&
	       ((st->st_mode & 077) == 0 || trust_check_fd(d->dir_fd, d->name, &err) == 0);
}

/*
 * Open and lock the partial file of an earlier run, and return its descriptor. Wait if another
 * process is using it. Return -ENOENT if there is none, or -EPERM if it is not safe to use.
 */
static int adopt_partial(struct fetch_draft *d)
{
	struct stat st;
	int fd;

	if (fstatat(d->dir_fd, d->partial, &st, AT_SYMLINK_NOFOLLOW) < 0)
		return -errno;
	if (!can_adopt(d, &st))
		return -EPERM;
	fd = file_lock_keeping_mode(d->dir_fd, d->partial, O_RDWR | O_NONBLOCK);
	if (fd == -EBUSY) {
		log_warning("%s: waiting for another process that is fetching it", d->name);
		fd = file_lock_keeping_mode(d->dir_fd, d->partial, O_RDWR);
	}
	if (fd < 0)
		return fd;
	/* Check again, because the name may have been given to another file meanwhile. */
	if (fd_stat(fd, &st) < 0 || !can_adopt(d, &st)) {
		fd_release(fd);
		return -EPERM;
	}
	d->size = (uint64_t)st.st_size;
	return fd;
}

/* Create and lock a named temporary file, or adopt an existing one. Return its descriptor. */
static int create_partial(struct fetch_draft *d)
{
	int fd;

	name_partial(d, true);
	do {
		fd = file_lock_at(d->dir_fd, d->partial, O_RDWR | O_CREAT | O_EXCL);
		if (fd != -EEXIST)
			return fd;
		fd = adopt_partial(d);
	} while (fd == -ENOENT); /* the existing file has just been removed */
	if (fd >= 0)
		return fd;
	/* The resumable name is taken by a file that cannot be used, so take a random one. */
	name_partial(d, false);
	return file_lock_at(d->dir_fd, d->partial, O_RDWR | O_CREAT | O_EXCL);
}

/* Return -EEXIST unless the target is still as d->old describes it. */
static int check_target(const struct fetch_draft *d, struct err *err)
{
	struct stat now;

	if (fstatat(d->dir_fd, path_name(d->name), &now, AT_SYMLINK_NOFOLLOW) < 0) {
		if (!file_is_absent(-errno))
			return err_set_errno(err, -errno);
		memset(&now, 0, sizeof(now));
	}
	return restore_has_changed(&d->old, &now)
		       ? err_set(err, -EEXIST, "another process has changed it")
		       : 0;
}

/* Have the path of the draft's directory synced, unless it is the place, which no fetch creates. */
static int add_directory(const struct fetch_draft *d)
{
	return strchr(d->name, '/') == NULL ? 0
					    : directory_batch_add(d->place->directories, d->dir_fd);
}

/* Create and open the draft's directory, which was missing when the draft was opened. */
static int create_directory(struct fetch_draft *d, const struct fetch_place *model)
{
	int r;

	d->dir_fd = place_make_parent(d->place, d->name, model);
	if (d->dir_fd < 0)
		return d->dir_fd;
	r = add_directory(d);
	if (r < 0) { /* the next source must try again */
		fd_release(d->dir_fd);
		d->dir_fd = -1;
	}
	return r;
}

int draft_open(struct fetch_draft *d, const struct fetch_place *place, const char *name,
	       const struct stat *old, struct err *err)
{
	int r;

	*d = (struct fetch_draft){
		.place = place, .name = name, .fd = -1, .dir_fd = place_open_parent(place, name)
	};
	if (old != NULL)
		d->old = *old;
	/* A missing directory is no error, because draft_begin creates it. */
	if (d->dir_fd < 0)
		return d->dir_fd == -ENOENT ? 0 : explain(err, d->dir_fd);
	r = add_directory(d);
	if (r < 0)
		return explain(err, r);
	name_partial(d, true);
	d->fd = adopt_partial(d);
	if (d->fd < 0)
		d->partial[0] = '\0'; /* there is nothing to resume */
	return check_target(d, err);
}

static int check_space(const struct fetch_draft *d, uint64_t length, uint64_t freed,
		       struct err *err)
{
	char text[NUM_TEXT_BYTES];
	struct statvfs fs;

	if (length == UINT64_MAX || fstatvfs(d->dir_fd, &fs) < 0 || fs.f_blocks == 0)
		return 0; /* the length or the free space is unknown */
	if (length <= (uint64_t)fs.f_bavail * fs.f_frsize + freed)
		return 0;
	return err_set(err, -EFBIG, "its length of %s exceeds the free space",
		       num_format_size(length, text));
}

int draft_begin(struct fetch_draft *d, uint64_t offset, uint64_t length,
		const struct fetch_place *model, struct err *err)
{
	const int r = d->dir_fd < 0 ? create_directory(d, model) : 0;

	if (r < 0)
		return explain(err, r);
	/* Any data after offset will be cut off, so its space counts as free. */
	if (check_space(d, length, d->size - offset, err) < 0)
		return -EFBIG;
	/*
	 * If no file is open yet, prefer an unnamed one for a target that is small and does not
	 * exist (its link count in d->old is 0). Naming it later requires /proc. In any other case,
	 * and if that fails, create a named partial file.
	 */
	if (d->fd < 0 && length <= SMALL_BYTES && d->old.st_nlink == 0 &&
	    faccessat(d->dir_fd, "/proc/self/fd", X_OK, 0) == 0) {
		d->fd = fd_open_at(d->dir_fd, ".", O_TMPFILE | O_RDWR, 0600);
		if (d->fd >= 0)
			return 0;
	}
	if (d->fd < 0)
		d->fd = create_partial(d);
	if (d->fd < 0)
		return explain(err, d->fd);
	if (ftruncate(d->fd, (off_t)offset) < 0)
		return err_set_errno(err, -errno);
	d->size = offset;
	return check_target(d, err);
}

int draft_append(struct fetch_draft *d, struct span bytes, struct err *err)
{
	const uint64_t before = d->size;
	const int r = fd_write_at(d->fd, bytes, before);

	if (r < 0)
		return err_set_errno(err, r);
	d->size += bytes.len;
	/* Let the disk work during the transfer. The final sync reports any error. */
	if (before / WRITEBACK_BYTES != d->size / WRITEBACK_BYTES)
		(void)sync_file_range(d->fd, 0, (off_t)(d->size - d->size % WRITEBACK_BYTES),
				      SYNC_FILE_RANGE_WRITE);
	return 0;
}

void draft_discard(struct fetch_draft *d)
{
	if (d->fd >= 0 && d->partial[0] != '\0')
		(void)unlinkat(d->dir_fd, d->partial, 0); /* a leftover is never trusted */
	fd_release(d->fd); /* the data is synced or unwanted */
	d->fd = -1;
	d->size = 0;
	d->partial[0] = '\0';
}

static int inherit_permissions(const struct fetch_draft *d, struct err *err)
{
	const char *name = path_name(d->name);
	const int r = permissions_inherit(d->fd, d->dir_fd, name, &d->old, true, err);
	struct err lost;

	if (r == 0 && permissions_check_access(d->fd, d->dir_fd, name, &d->old, &lost) < 0)
		log_warning_cause(&lost, "%s", d->name);
	return r;
}

int draft_set_permissions(const struct fetch_draft *d, struct err *err)
{
	int r;

	if (d->old.st_nlink > 0)
		return inherit_permissions(d, err);
	r = permissions_set_mode(d->fd, d->mode);
	return r < 0 ? err_set_errno(err, r) : 0;
}

static int rename_partial(const struct fetch_draft *d)
{
	const char *name = path_name(d->name);

	return d->old.st_nlink == 0 ? file_rename_new(d->dir_fd, d->partial, name)
				    : file_rename_over(d->dir_fd, d->partial, name);
}

int draft_commit(struct fetch_draft *d, struct err *err)
{
	int r = explain(err, fd_sync(d->fd));

	if (r == 0)
		r = check_target(d, err);
	if (r == 0)
		r = draft_set_permissions(d, err);
	if (r == 0)
		r = explain(err, rename_partial(d));
	if (r < 0) {
		draft_discard(d); /* after a failed sync, the cache may differ from the disk */
		return r;
	}
	d->partial[0] = '\0';
	/* The file has its final name. Make its permissions and that name durable. */
	r = fd_sync(d->fd);
	return explain(err, r < 0 ? r : fd_sync(d->dir_fd));
}

void draft_release(struct fetch_draft *d)
{
	if (d->size == 0 || !d->is_resumable)
		draft_discard(d);
	fd_release(d->fd); /* the data is synced, or will be verified again */
	fd_release(d->dir_fd);
	d->fd = d->dir_fd = -1;
}

void draft_remove_abandoned(const struct fetch_place *place, const char *name)
{
	struct fetch_draft d = { .name = name, .fd = -1, .dir_fd = place_open_parent(place, name) };
	struct stat st;

	name_partial(&d, true);
	if (d.dir_fd >= 0 && fstatat(d.dir_fd, d.partial, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
	    is_own(&st))
		d.fd = file_lock_at(d.dir_fd, d.partial, O_RDWR | O_NONBLOCK);
	draft_discard(&d);
	draft_release(&d);
}
