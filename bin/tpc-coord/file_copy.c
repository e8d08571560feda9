/*
 * A source may be a pipe that nobody writes to: it is waited for a little at a time.
 */
#include "file_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"

#include "base/banned.h"

enum {
	COPY_BYTES = 1 << 20,
	WAIT_MS = 50,
	MODE_BITS = 07777
};

static int copy_bytes(int from, int to, const atomic_bool *is_stopped)
{
	struct pollfd input = { .fd = from, .events = POLLIN };
	char *block = mem_alloc(COPY_BYTES);
	int64_t n = 1;
	int r = 0;

	while (r == 0 && n != 0) {
		if (is_stopped != NULL && atomic_load(is_stopped))
			r = -ECANCELED;
		else if (poll(&input, 1, WAIT_MS) > 0 &&
			 (n = fd_read(from, block, COPY_BYTES)) != 0)
			r = n < 0 ? (int)n : fd_write(to, span_of(block, (size_t)n));
	}
	mem_free(block);
	return r;
}

/* As cp does: a file that is there keeps its owner and mode. */
static int copy_mode(int from, int to, const char *target)
{
	struct stat source, old;

	if (fstat(from, &source) < 0)
		return -errno;
	if (S_ISDIR(source.st_mode))
		return -EISDIR;
	if (!S_ISREG(source.st_mode))
		source.st_mode = 0600; /* a pipe has none that means something */
	if (lstat(target, &old) == 0 && S_ISREG(old.st_mode)) {
		(void)!fchown(to, old.st_uid, old.st_gid); /* only root can */
		source.st_mode = old.st_mode;
	}
	return fchmod(to, source.st_mode & MODE_BITS) < 0 ? -errno : 0;
}

int file_copy(const char *source, const char *copy, const char *target,
	      const atomic_bool *is_stopped, struct err *err)
{
	int from = fd_open(source, O_RDONLY | O_NONBLOCK, 0), to, r;

	if (from < 0) {
		err_set_errno(err, from);
		return err_wrap(err, from, "%s", source);
	}
	to = fd_open(copy, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW, 0600);
	r = to < 0 ? to : copy_bytes(from, to, is_stopped);
	if (r == 0)
		r = copy_mode(from, to, target);
	if (r == 0)
		r = fd_sync(to);
	(void)fd_close(from); /* only read */
	if (to >= 0 && fd_close(to) < 0 && r == 0)
		r = -EIO;
	return r < 0 ? err_set_errno(err, r) : 0;
}
