/*
 * Replaces a damaged file for `ckcheck fetch --repair`, and saves its old version.
 *
 * The old version is saved as a hard link if possible. If the file already has other hard links, it
 * is copied instead, because changing the mode of the saved version would change theirs too.
 */
#include "bin/ckcheck/fetch/replace.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/mount_point.h"
#include "os/log.h"
#include "os/random.h"
#include "bin/ckcheck/recovery/damaged_copy.h"
#include "bin/ckcheck/repair/directory_batch.h"
#include "bin/ckcheck/scan/sidecars.h"
#include "bin/ckcheck/scan/writers.h"

#include "base/banned.h"

char *replace_directory_name(void)
{
	struct buf name = BUF_INIT(PATH_MAX);
	char now[CLOCK_TEXT_BYTES];
	uint32_t number;

	random_fill(&number, sizeof(number));
	buf_addf(&name, "%.*s-%08x", (int)strlen("YYYY-MM-DD"), clock_text(clock_wall_ms(), now),
		 number);
	return buf_detach(&name, NULL);
}

bool replace_is_permitted(const struct stat *old)
{
	return old->st_uid == geteuid();
}

int replace_check(const struct fetch_place *place, const char *name, const struct stat *old,
		  struct err *err)
{
	char *path;
	int r;

	if (!replace_is_permitted(old))
		return err_set_hinted(err, -EPERM, "it belongs to another user",
				      "run the repair as its owner");
	path = place_path(place, name);
	r = writers_check_none(&place->tree, path, err);
	mem_free(path);
	return r;
}

/*
 * Copy the old version of the draft's target into dir_fd, under the same name, and sync it. A
 * negative old_fd is the error from opening the old version, and is returned.
 */
static int save_copy(const struct fetch_draft *d, int old_fd, int dir_fd)
{
	const char *name = path_name(d->name);
	const int fd =
		old_fd < 0 ? old_fd : fd_open_at(dir_fd, name, O_WRONLY | O_CREAT | O_EXCL, 0600);
	int r;

	if (fd < 0)
		return fd;
	r = damaged_copy_write(old_fd, fd, (uint64_t)d->old.st_size);
	if (r == 0)
		r = fd_sync(fd);
	if (r < 0)
		(void)unlinkat(dir_fd, name, 0); /* the original stays */
	fd_release(fd); /* already synced */
	return r;
}

/* Return whether the old version still has its name. */
static bool is_in_place(const struct fetch_draft *d)
{
	struct stat now;

	return fstatat(d->dir_fd, path_name(d->name), &now, AT_SYMLINK_NOFOLLOW) == 0 &&
	       now.st_dev == d->old.st_dev && now.st_ino == d->old.st_ino;
}

/*
 * Return whether the old version is sure to keep its name after a replacement has failed with
 * `error`. On a network share, a failed rename can delete its target later, so there only -EEXIST
 * (the target has changed) is safe. dir_fd is a directory on the same file system.
 */
static bool will_stay_in_place(const struct fetch_draft *d, int dir_fd, int error)
{
	return (error == -EEXIST || mount_point_is_local(dir_fd)) && is_in_place(d);
}

/* Create or open a subdirectory. Return its descriptor, or -EEXIST if it is another user's. */
static int open_own_directory(int parent_fd, const char *name)
{
	struct stat st;
	int fd;

	if (mkdirat(parent_fd, name, 0700) < 0 && errno != EEXIST)
		return -errno;
	fd = fd_open_at(parent_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW, 0);
	if (fd < 0 || (fd_stat(fd, &st) == 0 && st.st_uid == geteuid()))
		return fd;
	fd_release(fd);
	return -EEXIST;
}

/*
 * Create or open each directory of the relative path `saved`, and return a descriptor of the last
 * one, or -EEXIST if one belongs to another user. This descends by descriptor, so that a directory
 * cannot be substituted after it was checked.
 */
static int make_own_parent(const struct fetch_place *place, const char *saved)
{
	char *path = mem_copy(saved, strlen(saved)), *name = path;
	/* Start at the destination directory, which is the parent of SIDECAR_REPLACED. */
	int fd = place_open_parent(place, SIDECAR_REPLACED);

	for (char *end = strchr(name, '/'); end != NULL && fd >= 0; end = strchr(name, '/')) {
		const int parent_fd = fd;

		*end = '\0';
		fd = open_own_directory(parent_fd, name);
		fd_release(parent_fd);
		name = end + 1;
	}
	mem_free(path);
	return fd;
}

/*
 * Save the old version in saved_dir_fd, and then give the draft its name. A negative saved_dir_fd
 * is the error from creating that directory. The old version is hard-linked if it has no other
 * links, and copied otherwise.
 */
static int save_and_commit(struct fetch_draft *draft, int old_fd, int saved_dir_fd, struct err *err)
{
	const char *name = path_name(draft->name);
	/* The path must be durable before the old version loses its name, so this cannot wait. */
	int r = saved_dir_fd < 0
			? saved_dir_fd
			: directory_batch_sync_path(draft->place->directories, saved_dir_fd);
	const bool is_linked = r == 0 && draft->old.st_nlink == 1 &&
			       linkat(draft->dir_fd, name, saved_dir_fd, name, 0) == 0;

	if (r == 0 && !is_linked)
		r = save_copy(draft, old_fd, saved_dir_fd);
	if (r == -EAGAIN) /* the file became shorter during the copy */
		return err_set(err, -EEXIST, "another process has changed it");
	if (r == 0)
		r = fd_sync(saved_dir_fd);
	if (r < 0)
		r = err_wrap(err, subtree_explain(err, r), "cannot save the old version");
	else
		r = draft_commit(draft, err);
	if (!is_linked)
		return r;
	/* After a failure, a saved hard link would change with the live file, so remove it. */
	if (r < 0 && will_stay_in_place(draft, saved_dir_fd, r))
		(void)unlinkat(saved_dir_fd, name, 0);
	else if (r == 0)
		(void)fchmod(old_fd, 0600); /* on failure, its directory is still private */
	return r;
}

/* Return the name for an old version, which the caller frees. Avoid another user's directory. */
static char *saved_name(const struct fetch_draft *d, const char *directory)
{
	struct buf name = BUF_INIT(SIZE_MAX);
	struct stat st;

	buf_add_str(&name, SIDECAR_REPLACED);
	if (place_lstat(d->place, SIDECAR_REPLACED, &st) == 0 && st.st_uid != geteuid())
		buf_addf(&name, "-%u", (unsigned)geteuid());
	buf_addf(&name, "/%s/%s", directory, d->name);
	return buf_detach(&name, NULL);
}

static int refuse_foreign(const char *saved, struct err *err)
{
	return err_set_hinted(
		err, -EPERM,
		ERR_TEXT("%.*s belongs to another user", (int)strcspn(saved, "/"), saved),
		"move that directory elsewhere, and repeat the repair");
}

int replace_commit(struct fetch_draft *d, int old_fd, const char *directory, struct err *err)
{
	char *saved_path = saved_name(d, directory);
	int r = replace_check(d->place, d->name, &d->old, err), saved_dir_fd = -1;

	if (r == 0) {
		saved_dir_fd = make_own_parent(d->place, saved_path);
		/* -EEXIST means that a directory on the way belongs to another user. */
		r = saved_dir_fd == -EEXIST ? refuse_foreign(saved_path, err)
					    : save_and_commit(d, old_fd, saved_dir_fd, err);
	}
	/* Tell the user about a saved version even if the replacement has failed. */
	if (r == 0 ||
	    (saved_dir_fd >= 0 && faccessat(saved_dir_fd, path_name(saved_path), F_OK, 0) == 0)) {
		char *path = place_path(d->place, saved_path);

		log_warning("%s: the old version is saved as %s", d->name, path);
		mem_free(path);
	}
	fd_release(saved_dir_fd);
	mem_free(saved_path);
	return r;
}
