/*
 * A secret file is opened once, and every check is made on that descriptor, so the file cannot be
 * exchanged between a check and the read. Each refusal names the command that corrects the file.
 */
#include "os/key_file.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "os/fd.h"
#include "os/file.h"
#include "os/safe_path.h"
#include "os/trust.h"

#include "base/banned.h"

/*
 * Return whether path names a descriptor of this process. In a user namespace, the links in such a
 * path belong to an unmapped user, so safe_path would not trust them.
 */
static bool is_own_descriptor(const char *path)
{
	static const char *const directories[] = { "/dev/fd/", "/proc/self/fd/" };

	for (size_t i = 0; i < sizeof(directories) / sizeof(directories[0]); i++) {
		size_t size = strlen(directories[i]);

		if (strncmp(path, directories[i], size) == 0)
			return path[size + strspn(path + size, "0123456789")] == '\0';
	}
	return strcmp(path, "/dev/stdin") == 0;
}

/* Open path without waiting for the writer of a named pipe. Return a descriptor or an error. */
static int open_path(const char *path, struct err *err)
{
	const int flags = O_RDONLY | O_NONBLOCK | O_NOCTTY;
	int fd;

	if (!is_own_descriptor(path))
		return safe_path_open(path, flags, 0, err);
	fd = fd_open(path, flags, 0);
	return fd < 0 ? err_set_errno(err, fd) : fd;
}

static int check_type(int fd, const struct stat *st, bool must_be_owned, struct err *err)
{
	struct statfs fs;

	if (must_be_owned && (!S_ISREG(st->st_mode) || !trust_has_owner(st)))
		return err_set(err, -EPERM,
			       "not a regular file that belongs to this user or to root");
	if (S_ISFIFO(st->st_mode) && fstatfs(fd, &fs) == 0 && fs.f_type != PIPEFS_MAGIC)
		return err_set(err, -ESPIPE, "named pipes are read only as standard input");
	return 0;
}

/* Append the rest of fd to out, without trailing CR and LF bytes. */
static int read_contents(int fd, struct buf *out, struct err *err)
{
	char bytes[LIMIT_KEY_FILE_BYTES + 1];
	int64_t size = fd_read_full(fd, bytes, sizeof(bytes));
	int r = size < 0 ? err_set_errno(err, (int)size) : 0;

	if (size > LIMIT_KEY_FILE_BYTES)
		r = err_set(err, -EMSGSIZE, "larger than %d bytes", LIMIT_KEY_FILE_BYTES);
	while (size > 0 && (bytes[size - 1] == '\r' || bytes[size - 1] == '\n'))
		size--;
	if (r == 0)
		buf_add(out, span_of(bytes, (size_t)size));
	explicit_bzero(bytes, sizeof(bytes));
	return r;
}

/* Open path and check its type. Return a blocking descriptor or an error. */
static int open_secret(const char *path, bool must_be_owned, struct stat *st, struct err *err)
{
	int fd = open_path(path, err), r;

	if (fd < 0)
		return fd;
	r = fd_stat(fd, st);
	r = r < 0 ? err_set_errno(err, r) : check_type(fd, st, must_be_owned, err);
	if (r == 0 && fcntl(fd, F_SETFL, 0) < 0) /* wait for the writer of an anonymous pipe */
		r = err_set_errno(err, -errno);
	if (r < 0)
		(void)fd_close(fd); /* read-only, so no data can be lost */
	return r < 0 ? r : fd;
}

static int read_path(const char *path, bool must_be_owned, struct buf *out, struct err *err)
{
	struct stat st;
	int fd = open_secret(path, must_be_owned, &st, err), r;

	if (fd < 0)
		return fd;
	r = trust_check_secret(&st, path, err);
	if (r == 0)
		r = read_contents(fd, out, err);
	(void)fd_close(fd); /* read-only, so no data can be lost */
	return r;
}

int key_file_check_mode(const char *path, struct err *err)
{
	struct stat st;

	if ((strcmp(path, "-") == 0 ? fstat(STDIN_FILENO, &st) : stat(path, &st)) < 0)
		return 0;
	return trust_check_secret(&st, path, err);
}

int key_file_read(const char *path, size_t size_min, struct buf *out, struct err *err)
{
	bool is_stdin = strcmp(path, "-") == 0;
	int r = is_stdin ? key_file_check_mode(path, err) : read_path(path, false, out, err);

	if (r == 0 && is_stdin)
		r = read_contents(STDIN_FILENO, out, err);
	if (r == 0 && out->size < size_min)
		r = err_set(err, -EBADMSG,
			    "the key is shorter than %zu bytes; hint: create one with (umask "
			    "077; openssl rand -hex 32 >FILE)",
			    size_min);
	return r < 0 ? err_wrap(err, r, "%s", path) : 0;
}

int key_file_read_owned(const char *path, struct buf *out, struct err *err)
{
	int r = read_path(path, true, out, err);

	return r < 0 ? err_wrap(err, r, "%s", path) : 0;
}

int key_file_read_raw(const char *path, struct buf *out, struct err *err)
{
	int fd, r;
	struct stat st;

	if (strcmp(path, "-") == 0)
		return file_read(path, out, err);
	fd = open_secret(path, false, &st, err);
	if (fd < 0)
		return fd;
	r = file_read_fd(fd, out, err);
	(void)fd_close(fd); /* read-only, so no data can be lost */
	return r;
}

int key_file_check_exists(const char *path, struct err *err)
{
	int r = strcmp(path, "-") == 0 || access(path, F_OK) == 0 ? 0 : -errno;

	if (r != -ENOENT && r != -ENAMETOOLONG && r != -ENOTDIR)
		return 0; /* the caller reports other errors when it opens the file */
	return err_set(err, r, "no such file; hint: specify the name of a file, not its content");
}
