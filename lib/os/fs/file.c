/*
 * Reads whole files, creates temporary files, and replaces files atomically.
 *
 * Atomic replacement depends on the order of operations: sync the data, rename the file, and then
 * sync its directory (Pillai et al., "All File Systems Are Not Created Equal", OSDI 2014).
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "os/fs/file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/limit.h"
#include "base/mem.h"
#include "base/path.h"
#include "os/fd.h"
#include "os/fs/cleanup.h"
#include "os/fs/file_rename.h"
#include "os/fs/permissions.h"
#include "os/fs/safe_path.h"
#include "os/fs/trust.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	TEMP_NAMES_MAX = 100,
	TEMP_NAME_BYTES = 64,
};

bool file_is_absent(int error)
{
	return error == -ENOENT || error == -ENOTDIR;
}

bool file_is_hidden(const char *path)
{
	char *directory = path_dir(path);
	bool is_hidden = access(directory, X_OK) < 0 && errno == EACCES;

	mem_free(directory);
	return is_hidden;
}

int file_exists(const char *path, struct err *err)
{
	struct stat st;
	const int r = stat(path, &st) < 0 ? -errno : 1;

	if (file_is_absent(r))
		return 0;
	return r < 0 ? err_wrap(err, err_set_errno(err, r), "cannot access %s", path) : r;
}

int file_read_fd(int fd, struct buf *b, struct err *err)
{
	int64_t n;

	for (;;) {
		size_t left = b->max - b->size;
		char *room = buf_room(b, left < LIMIT_BLOCK_BYTES ? left : LIMIT_BLOCK_BYTES);
		char extra;

		/* If the buffer is full, read one more byte to find out whether the file ends. */
		if (left == 0) {
			n = fd_read(fd, &extra, 1);
			if (n > 0)
				n = -EMSGSIZE;
			break;
		}
		n = fd_read(fd, room, left < LIMIT_BLOCK_BYTES ? left : LIMIT_BLOCK_BYTES);
		if (n <= 0)
			break;
		buf_commit(b, (size_t)n);
	}
	if (n == -EMSGSIZE)
		return err_set(err, -EMSGSIZE, "larger than %zu bytes", b->max);
	return n < 0 ? err_set_errno(err, (int)n) : 0;
}

int file_read(const char *path, struct buf *b, struct err *err)
{
	int fd, r;

	if (strcmp(path, "-") == 0)
		return file_read_fd(STDIN_FILENO, b, err);
	fd = fd_open(path, O_RDONLY, 0);
	if (fd < 0)
		return err_set_errno(err, fd);
	r = file_read_fd(fd, b, err);
	fd_release(fd);
	return r;
}

int file_refuse_named_pipe(const char *path, struct err *err)
{
	struct stat st;
	struct statfs fs;

	if (stat(path, &st) < 0 || !S_ISFIFO(st.st_mode) || statfs(path, &fs) < 0 ||
	    fs.f_type == PIPEFS_MAGIC)
		return 0;
	return err_set(err, -ESPIPE, "named pipes are read only as standard input");
}

/* Create a file without a name in $TMPDIR or /tmp. Return its descriptor or a negative errno. */
static int open_in_temporary_directory(void)
{
	const char *variable = getenv("TMPDIR");
	const char *dir = variable == NULL || variable[0] == '\0' ? "/tmp" : variable;
	int fd = fd_open(dir, O_TMPFILE | O_RDWR, 0600);
	char *path;

	if (fd != -EOPNOTSUPP && fd != -EISDIR)
		return fd;
	/* The file system (EOPNOTSUPP) or the kernel (EISDIR) lacks O_TMPFILE. */
	path = path_join(span_str(dir), SPAN_LITERAL("holdfast.XXXXXX"));
	fd = mkostemp(path, O_CLOEXEC);
	if (fd < 0)
		fd = -errno;
	else
		(void)unlink(path); /* at worst, the file is left behind */
	mem_free(path);
	return fd;
}

/* Prefer the directory, because the contents may be larger than memory. */
int file_open_temporary(void)
{
	int fd = open_in_temporary_directory(), memory_fd;

	if (fd >= 0)
		return fd;
	memory_fd = memfd_create("temporary", MFD_CLOEXEC);
	return memory_fd < 0 ? fd : memory_fd;
}

int file_set_default_mode(const struct file_replace *f, struct err *err)
{
	mode_t mask = umask(0);
	int r;

	umask(mask);
	/* Unlike open(2), apply the umask even under a default ACL: the file may be secret. */
	mask |= permissions_creation_mask(f->dir_fd, mask);
	r = permissions_set_mode(f->fd, 0666 & ~mask);
	return r < 0 ? err_set_errno(err, r) : 0;
}

/*
 * Return a temporary path in the target's directory. `attempt` makes it possible to skip files left
 * by an earlier process with the same PID.
 */
static char *temp_name(const struct file_replace *f, unsigned attempt)
{
	struct buf name = BUF_INIT(TEMP_NAME_BYTES);
	char *path;

	buf_addf(&name, ".holdfast-%ld-%u.tmp", (long)getpid(), attempt);
	path = path_join(span_str(f->dir), buf_span(&name));
	buf_release(&name);
	return path;
}

/* Create a named temporary file. This is the fallback if O_TMPFILE or /proc is unavailable. */
static int open_named(struct file_replace *f)
{
	int fd = -EEXIST;

	for (unsigned attempt = 0; fd == -EEXIST && attempt < TEMP_NAMES_MAX; attempt++) {
		mem_free(f->temp);
		f->temp = temp_name(f, attempt);
		fd = fd_open_at(f->dir_fd, path_name(f->temp), O_CREAT | O_EXCL | O_RDWR, 0600);
	}
	if (fd < 0) {
		mem_free(f->temp); /* a file with this name is not ours to remove */
		f->temp = NULL;
	}
	return fd;
}

/* Create the new file. Prefer an anonymous file, provided that it can be linked later. */
static int open_new(struct file_replace *f)
{
	int fd = -EOPNOTSUPP;

	if (access("/proc/self/fd", X_OK) == 0)
		fd = fd_open_at(f->dir_fd, ".", O_TMPFILE | O_RDWR, 0600);
	if (fd == -EOPNOTSUPP || fd == -EISDIR || fd == -EINVAL) {
		fd = open_named(f);
		if (fd >= 0)
			cleanup_set(f->temp);
	}
	return fd;
}

/*
 * Return whether path refers to standard output, which must not be replaced. The tool would
 * overwrite the log that its own output is redirected to, or create a file named "-" while a script
 * mistakes the tool's ordinary output for the contents.
 */
static bool is_standard_output(const char *path, const struct stat *target)
{
	struct stat out;

	return strcmp(path, "-") == 0 ||
	       (target->st_nlink > 0 && fstat(STDOUT_FILENO, &out) == 0 &&
		out.st_dev == target->st_dev && out.st_ino == target->st_ino);
}

/*
 * Find the file that a replacement of path will overwrite, and check that it may be replaced. Set
 * f->name, f->dir, f->dir_fd and *target. target->st_nlink is 0 if the file does not exist.
 */
static int find_target(struct file_replace *f, const char *path, struct stat *target,
		       struct err *err)
{
	struct safe_path resolved;
	char real[PATH_MAX];
	struct stat link;
	int r = safe_path_resolve(&resolved, path, err);

	/* A link such as /proc/self/fd/3 was not followed. Use the path of the file behind it. */
	if (r == 0 && resolved.is_proc_link && realpath(path, real) != NULL) {
		fd_release(resolved.dir_fd);
		r = safe_path_resolve(&resolved, real, err);
	}
	if (r < 0)
		return r;
	f->name = mem_copy(resolved.name, strlen(resolved.name));
	f->dir = mem_copy(resolved.dir, strlen(resolved.dir));
	f->dir_fd = fd_open_at(resolved.dir_fd, ".", O_RDONLY | O_DIRECTORY, 0);
	r = fstatat(resolved.dir_fd, resolved.name, target, AT_SYMLINK_NOFOLLOW) < 0 ? -errno : 0;
	fd_release(resolved.dir_fd);
	if (file_is_absent(r))
		target->st_nlink = 0;
	else if (r < 0)
		return err_set_errno(err, r);
	if (target->st_nlink > 0 && !S_ISREG(target->st_mode))
		return err_set(err, -EINVAL, "not a regular file");
	if (is_standard_output(path, target))
		return err_set(err, -EINVAL,
			       "standard output cannot be used here; specify a different file");
	if (target->st_nlink == 0 && lstat(path, &link) == 0 && S_ISLNK(link.st_mode))
		return err_set(err, -ENOENT, "dangling symbolic link");
	return f->dir_fd < 0 ? err_set_errno(err, f->dir_fd) : 0;
}

static int open_private(struct file_replace *f, const char *path, struct stat *target,
			struct err *err)
{
	int r;

	*f = (struct file_replace)FILE_REPLACE_INIT;
	r = find_target(f, path, target, err);
	if (r < 0)
		return r;
	f->fd = open_new(f);
	return f->fd < 0 ? err_set_errno(err, f->fd) : 0;
}

/*
 * Create the new file of a replacement, and give it the permissions of the target, if there is one.
 * is_secret selects the rules of file_replace_open_secret.
 */
static int open_replacement(struct file_replace *f, const char *path, bool is_secret,
			    struct err *err)
{
	struct stat target = { .st_nlink = 0 };
	const bool allow_acl = true;
	struct err warning;
	int r = open_private(f, path, &target, err);

	if (r < 0)
		return r;
	if (target.st_nlink == 0) /* the target does not exist */
		return file_set_default_mode(f, err);
	/* In a shared directory, another user may have chosen the permissions of the target. */
	if (is_secret && trust_check_fd(f->dir_fd, ".", NULL) < 0)
		return file_set_default_mode(f, err);
	r = permissions_inherit(f->fd, f->dir_fd, f->name, &target, allow_acl, err);
	/* If some users will lose their access, save a warning for file_replace_rename to log. */
	if (r == 0 && permissions_check_access(f->fd, f->dir_fd, f->name, &target, &warning) < 0)
		f->lost_access = memcpy(mem_alloc(sizeof(warning)), &warning, sizeof(warning));
	return r;
}

int file_replace_open(struct file_replace *f, const char *path, struct err *err)
{
	return open_replacement(f, path, false, err);
}

int file_replace_open_secret(struct file_replace *f, const char *path, struct err *err)
{
	return open_replacement(f, path, true, err);
}

int file_replace_open_private(struct file_replace *f, const char *path, struct err *err)
{
	struct stat target = { .st_nlink = 0 };

	return open_private(f, path, &target, err);
}

int file_replace_open_at(struct file_replace *f, int dir_fd, const char *path, struct err *err)
{
	const char *name = path_name(path);

	*f = (struct file_replace){ .name = mem_copy(name, strlen(name)),
				    .dir = mem_copy(path, (size_t)(name - path)),
				    .dir_fd = fd_open_at(dir_fd, ".", O_RDONLY | O_DIRECTORY, 0) };
	f->fd = f->dir_fd < 0 ? f->dir_fd : open_new(f);
	return f->fd < 0 ? err_set_errno(err, f->fd) : 0;
}

/*
 * Link an anonymous file under a temporary name, because linkat cannot replace the target. Do
 * nothing if the file already has such a name (f->temp).
 */
static int link_temp_file(struct file_replace *f)
{
	char proc[64];
	int r = f->temp != NULL ? 0 : -EEXIST; /* -EEXIST: a free name is still needed */

	(void)snprintf(proc, sizeof(proc), "/proc/self/fd/%d", f->fd); /* always fits */
	for (unsigned attempt = 0; r == -EEXIST && attempt < TEMP_NAMES_MAX; attempt++) {
		char *temp = temp_name(f, attempt);

		r = 0;
		if (linkat(AT_FDCWD, proc, f->dir_fd, path_name(temp), AT_SYMLINK_FOLLOW) < 0)
			r = -errno;
		if (r == 0)
			f->temp = temp;
		else
			mem_free(temp);
	}
	return r;
}

int file_replace_rename(struct file_replace *f, bool may_overwrite, struct err *err)
{
	sigset_t all, old;
	int r;

	/* Block signals from the link to the rename, so that Ctrl-C leaves no temporary file. */
	sigfillset(&all);
	pthread_sigmask(SIG_BLOCK, &all, &old);
	r = link_temp_file(f);
	if (r == 0)
		r = may_overwrite ? file_rename_over(f->dir_fd, path_name(f->temp), f->name)
				  : file_rename_new(f->dir_fd, path_name(f->temp), f->name);
	if (r == 0) {
		cleanup_clear(f->temp);
		mem_free(f->temp);
		f->temp = NULL;
	}
	pthread_sigmask(SIG_SETMASK, &old, NULL);
	if (r == 0 && f->lost_access != NULL)
		log_warning_cause(f->lost_access, "%s%s", f->dir, f->name);
	return r < 0 ? err_set_errno(err, r) : 0;
}

int file_replace_finish(struct file_replace *f, struct err *err)
{
	int r = fd_sync(f->dir_fd);

	if (r == 0) {
		r = fd_close(f->fd);
		f->fd = -1;
	}
	return r < 0 ? err_set_errno(err, r) : 0;
}

int file_replace_commit(struct file_replace *f, struct err *err)
{
	int r;

	assert(f->fd >= 0);
	r = fd_sync(f->fd);
	r = r < 0 ? err_set_errno(err, r) : file_replace_rename(f, true, err);
	return r < 0 ? r : file_replace_finish(f, err);
}

void file_replace_release(struct file_replace *f)
{
	if (f->temp != NULL) {
		(void)unlinkat(f->dir_fd, path_name(f->temp), 0); /* it was never committed */
		cleanup_clear(f->temp);
	}
	fd_release(f->fd);
	fd_release(f->dir_fd);
	mem_free(f->temp);
	mem_free(f->lost_access);
	mem_free(f->dir);
	mem_free(f->name);
	*f = (struct file_replace)FILE_REPLACE_INIT;
}

int file_write(const char *path, struct span contents, struct err *err)
{
	struct file_replace file = FILE_REPLACE_INIT;
	int r = file_replace_open(&file, path, err);

	if (r == 0) {
		r = fd_write(file.fd, contents);
		r = r < 0 ? err_set_errno(err, r) : file_replace_commit(&file, err);
	}
	file_replace_release(&file);
	return r;
}

int file_sync_path(const char *path)
{
	int fd = fd_open(path, O_RDONLY, 0);
	int r = fd < 0 ? fd : fd_sync(fd);

	fd_release(fd);
	return r;
}

int file_sync_parent(const char *path)
{
	char *dir = path_dir(path);
	int r = file_sync_path(dir);

	mem_free(dir);
	return r;
}

int file_sync_directory(int dir_fd)
{
	int fd = fd_open_at(dir_fd, ".", O_RDONLY | O_DIRECTORY, 0);
	int r = fd < 0 ? fd : fd_sync(fd);

	fd_release(fd);
	return r;
}

/*
 * Open the parent of a directory for a sync. Return -EXDEV if the directory is the top of its file
 * system, or of the process's tree.
 */
static int open_parent(int dir_fd)
{
	struct stat dir, parent;

	if (fstat(dir_fd, &dir) < 0 || fstatat(dir_fd, "..", &parent, 0) < 0)
		return -errno;
	if (parent.st_dev != dir.st_dev || parent.st_ino == dir.st_ino)
		return -EXDEV;
	return fd_open_at(dir_fd, "..", O_RDONLY | O_DIRECTORY, 0);
}

/* Make the name of a directory durable although its parent cannot be opened. */
static int sync_unreadable_parent(int dir_fd)
{
	if (faccessat(dir_fd, "..", W_OK, AT_EACCESS) < 0)
		return 0; /* this user cannot have created the name */
	return syncfs(dir_fd) < 0 ? -errno : 0;
}

int file_sync_directory_name(int dir_fd, int *parent_fd)
{
	const int fd = open_parent(dir_fd);
	int r = fd < 0 ? fd : fd_sync(fd);

	*parent_fd = -1;
	if (fd == -EXDEV)
		return 0; /* the directory is the top of its file system */
	if (fd == -EACCES || fd == -EPERM)
		r = sync_unreadable_parent(dir_fd);
	if (r == 0 && fd >= 0)
		*parent_fd = fd;
	else
		fd_release(fd);
	return r == -EINVAL ? 0 : r; /* some file systems have no sync for directories */
}

int file_sync_ancestors(int dir_fd)
{
	int fd = fd_open_at(dir_fd, ".", O_RDONLY | O_DIRECTORY, 0);
	int r = fd < 0 ? fd : fd_sync(fd);

	for (int depth = 0; r == 0 && fd >= 0 && depth < FILE_ANCESTORS_MAX; depth++) {
		const int child_fd = fd;

		r = file_sync_directory_name(child_fd, &fd);
		fd_release(child_fd);
	}
	fd_release(fd);
	return r == -EINVAL ? 0 : r; /* as in file_sync_directory_name */
}

int file_sync_ancestors_of(const char *path)
{
	int fd = fd_open(path, O_PATH | O_DIRECTORY, 0);
	int r = fd < 0 ? fd : file_sync_ancestors(fd);

	fd_release(fd);
	return r;
}
