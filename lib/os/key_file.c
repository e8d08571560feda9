/*
 * Reads a key, a password or a token from a trusted file.
 *
 * A secret passes through a buffer on the stack, which is erased afterwards.
 */
#include "os/key_file.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "os/fd.h"
#include "os/file.h"
#include "os/trust.h"

#include "base/banned.h"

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

int key_file_read(const char *path, size_t size_min, struct buf *out, struct err *err)
{
	int fd = trust_open(path, TRUST_SECRET, NULL, err);
	int r = fd < 0 ? fd : read_contents(fd, out, err);

	(void)fd_close(fd); /* read-only, so no data can be lost */
	if (r == 0 && out->size == 0 && size_min == 1) /* a token or headers, not a random key */
		r = err_set(err, -EBADMSG, "the file is empty");
	if (r == 0 && out->size < size_min)
		r = err_hint(err,
			     err_set(err, -EBADMSG, "the key is shorter than %zu bytes", size_min),
			     "create one with (umask 077; openssl rand -hex 32 >FILE)");
	return r < 0 ? err_wrap(err, r, "%s", path) : 0;
}

int key_file_check_exists(const char *path, struct err *err)
{
	int r = strcmp(path, "-") == 0 || access(path, F_OK) == 0 ? 0 : -errno;

	if (!file_is_absent(r) && r != -ENAMETOOLONG)
		return 0; /* the caller reports other errors when it opens the file */
	return err_hint(err, err_set(err, r, "no such file"),
			"specify the name of a file, not its content");
}
