/*
 * Refreshes the backup copies of an archive's manifest and state file, and saves the previous
 * version of the manifest.
 *
 * Every refresh compares the contents of the backup copy with the original, because the copy can
 * become corrupt like any other file.
 */
#include "bin/ckcheck/archive/backup.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/path.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/fs/permissions.h"
#include "os/log.h"
#include "bin/ckcheck/repair/restore_access.h"
#include "bin/ckcheck/scan/sidecars.h"
#include "bin/ckcheck/scan/subtree.h"

#include "base/banned.h"

enum {
	PRIVATE_MODE = 0600
};

/* Return whether `path` is readable and has the contents of `source`. `blocks` holds two blocks. */
static bool is_identical(int source, const char *path, char *blocks)
{
	int fd = subtree_open(&subtree_own, path, O_RDONLY | O_NONBLOCK | O_NOCTTY);
	char *other = blocks + LIMIT_BLOCK_BYTES;
	bool is_same = fd >= 0;
	int64_t n = 1;

	for (uint64_t offset = 0; is_same && n > 0; offset += (uint64_t)n) {
		n = fd_read_at(source, blocks, LIMIT_BLOCK_BYTES, offset);
		is_same = n >= 0 && fd_read_at(fd, other, LIMIT_BLOCK_BYTES, offset) == n &&
			  memcmp(blocks, other, (size_t)n) == 0;
	}
	fd_release(fd);
	return is_same;
}

/* Give the copy the owner and mode of the source, but no wider access than `allowed`. */
static void copy_permissions(int source, int target, const struct stat *st, mode_t allowed)
{
	mode_t mode = permissions_plain_mode(source, st->st_mode) & allowed;
	bool has_group = permissions_try_owner(target, st->st_uid, st->st_gid);

	if (!has_group || permissions_has_acl(target))
		mode = permissions_limit_group(mode);
	(void)fchmod(target, mode); /* some file systems do not support it */
}

/*
 * Copy the permissions (limited to the mode `allowed`), the data and the timestamps of `source` to
 * `target`. `block` is a buffer of LIMIT_BLOCK_BYTES. Return 0 or a negative errno.
 */
static int copy_contents(int source, int target, mode_t allowed, char *block)
{
	struct stat st;
	int r = fstat(source, &st) < 0 ? -errno : 0;
	int64_t n = 1;

	if (r == 0)
		copy_permissions(source, target, &st, allowed);
	for (uint64_t offset = 0; r == 0 && n > 0; offset += (uint64_t)n) {
		n = fd_read_at(source, block, LIMIT_BLOCK_BYTES, offset);
		r = n < 0 ? (int)n : fd_write(target, span_of(block, (size_t)n));
	}
	if (r == 0) {
		const struct timespec times[2] = { st.st_atim, st.st_mtim };

		(void)futimens(target, times); /* some file systems do not support it */
	}
	return r;
}

/*
 * Atomically replace `path` with a copy of `source` that has at most the mode `allowed`, unless the
 * contents are already the same. Free `path`.
 */
static enum exit_code copy_and_free(const char *source, char *path, mode_t allowed)
{
	char *blocks = mem_alloc((size_t)2 * LIMIT_BLOCK_BYTES);
	struct file_replace file = FILE_REPLACE_INIT;
	struct err err;
	int fd = subtree_open(&subtree_own, source, O_RDONLY | O_NONBLOCK | O_NOCTTY);
	int r = fd < 0 ? err_set_errno(&err, fd) : 0;

	if (r == 0 && !is_identical(fd, path, blocks)) {
		r = allowed == PRIVATE_MODE ? file_replace_open_private(&file, path, &err)
					    : file_replace_open(&file, path, &err);
		if (r == 0) {
			r = copy_contents(fd, file.fd, allowed, blocks);
			r = r < 0 ? err_set_errno(&err, r) : file_replace_commit(&file, &err);
		}
	}
	if (r < 0)
		log_error_cause(&err, "cannot copy %s to %s", source, path);
	file_replace_release(&file);
	fd_release(fd);
	mem_free(blocks);
	mem_free(path);
	return r < 0 ? exit_not_written(r) : EXIT_YES;
}

enum exit_code backup_refresh(const char *source, const char *directory, const char *name)
{
	return copy_and_free(source, path_join(span_str(directory), span_str(name)), PRIVATE_MODE);
}

enum exit_code backup_keep_previous(const char *path)
{
	return copy_and_free(path, sidecars_path(path, SIDECAR_PREVIOUS), 0666);
}

enum exit_code backup_keep_copy(const char *path, const char *copy)
{
	const bool is_beside_manifest = span_equal(path_prefix(copy), path_prefix(path));

	return copy_and_free(path, mem_copy(copy, strlen(copy)),
			     is_beside_manifest ? 0666 : PRIVATE_MODE);
}

/* Users may share an archive through ACLs on both files. One mask then limits the other. */
static void limit_to_manifest(const struct file_replace *file, int manifest_fd, struct stat st)
{
	struct stat own;

	if (permissions_has_acl(manifest_fd) && permissions_has_acl(file->fd) &&
	    fd_stat(file->fd, &own) == 0 && own.st_gid == st.st_gid &&
	    fchmod(file->fd, own.st_mode & 0777 & (0700 | st.st_mode)) == 0)
		return;
	st.st_mode = permissions_plain_mode(manifest_fd, st.st_mode);
	restore_access_restrict(file->fd, file->name, &st, 1);
}

/*
 * Return whether root would reveal the manifest's names by writing them to a file with the owner of
 * `old`: that owner is a third user, and the manifest is not readable by everyone.
 */
static bool would_reveal_names(const struct stat *old, const struct stat *manifest)
{
	return geteuid() == 0 && old->st_uid != 0 && old->st_uid != manifest->st_uid &&
	       (manifest->st_mode & S_IROTH) == 0;
}

int backup_limit_access(const struct file_replace *file, const struct stat *old,
			const char *manifest, struct err *err)
{
	const int fd = subtree_open(&subtree_own, manifest, O_RDONLY | O_NONBLOCK | O_NOCTTY);
	const bool is_beside_manifest = span_equal(span_str(file->dir), path_prefix(manifest));
	struct stat st = { .st_mode = 0 };
	int r = fd < 0 ? fd : fd_stat(fd, &st);

	if (r < 0) {
		(void)err_set_errno(err, r);
	} else if (old == NULL) {
		/*
		 * A new file gets the manifest's mode only in the same directory. Elsewhere it
		 * stays private, because the manifest may be hidden only by the mode of its own
		 * directory.
		 */
		r = permissions_remove_acl(file->fd);
		r = r < 0 ? err_set_errno(err, r) : 0;
		copy_permissions(fd, file->fd, &st, is_beside_manifest ? 0666 : PRIVATE_MODE);
	} else if (would_reveal_names(old, &st)) {
		/* The owner of the old file is a third user, and the manifest is not public. */
		r = err_set(err, -EACCES, "it belongs to another user than the manifest");
	} else {
		/* Inherit from the old file, and then remove what the manifest does not grant. */
		r = permissions_inherit(file->fd, file->dir_fd, file->name, old,
					/* allow_acl */ true, err);
		limit_to_manifest(file, fd, st);
	}
	fd_release(fd);
	return r;
}
