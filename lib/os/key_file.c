/*
 * Reads key files. Each refusal names the command that corrects the file.
 */
#include "os/key_file.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "os/file.h"

#include "base/banned.h"

int key_file_check_mode(const char *path, struct err *err)
{
	struct stat st;

	if ((strcmp(path, "-") == 0 ? fstat(STDIN_FILENO, &st) : stat(path, &st)) < 0)
		return 0;
	/* No other user can open a file without a name, such as a memfd, whatever its mode. */
	if (!S_ISREG(st.st_mode) || st.st_nlink == 0)
		return 0;
	if ((st.st_mode & (S_IROTH | S_IWGRP | S_IWOTH)) == 0)
		return 0;
	return err_set(err, -EPERM,
		       "holds a secret but is %s (mode %04o); hint: chmod "
		       "g-w,o-rw %s",
		       st.st_mode & S_IROTH ? "world-readable" : "writable by other users",
		       (unsigned)st.st_mode & 07777, strcmp(path, "-") == 0 ? "FILE" : path);
}

int key_file_read(const char *path, size_t size_min, struct buf *out, struct err *err)
{
	int r = file_refuse_named_pipe(path, err);

	if (r == 0)
		r = key_file_check_mode(path, err);
	if (r == 0)
		r = file_read(path, out, err);
	while (out->size > 0 && memchr("\r\n", out->data[out->size - 1], 2) != NULL)
		out->size--;
	if (r == 0 && out->size < size_min)
		r = err_set(err, -EBADMSG,
			    "the key is shorter than %zu bytes; hint: create one with (umask "
			    "077; openssl rand -hex 32 >FILE)",
			    size_min);
	return r < 0 ? err_wrap(err, r, "%s", path) : 0;
}

int key_file_check_exists(const char *path, struct err *err)
{
	int r = strcmp(path, "-") == 0 || access(path, F_OK) == 0 ? 0 : -errno;

	if (r != -ENOENT && r != -ENAMETOOLONG && r != -ENOTDIR)
		return 0; /* the caller reports other errors when it opens the file */
	return err_set(err, r, "no such file; hint: specify the name of a file, not its content");
}
