/*
 * Reads the file that identifies a log directory, and creates it on first use.
 */
#include "bin/tpc-coord/verbs/log_identity.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "cli/announced_lock.h"
#include "os/fd.h"
#include "os/fs/file.h"

#include "base/banned.h"

/*
 * Read the identity of the log directory `dir` from the file at `path`. If the file is new, or its
 * creator has crashed, first complete it with random bytes.
 */
static int load_identity(const char *dir, const char *path,
			 char identity[static KEY_IDENTITY_BYTES])
{
	int fd = announced_lock_path(path, O_RDWR | O_CREAT, 0600), r;
	int64_t size;

	if (fd < 0)
		return fd;
	/* Start with random bytes. The read overwrites as many of them as the file has. */
	key_identity_generate(identity);
	size = fd_read_full(fd, identity, KEY_IDENTITY_BYTES);
	r = size < 0 ? (int)size : 0;
	if (r == 0 && size < KEY_IDENTITY_BYTES) {
		/* Sync the path first, so that a complete file shows that its path is durable. */
		r = file_sync_ancestors_of(dir);
		if (r == 0) /* append the random bytes that the file lacks */
			r = fd_write(
				fd, span_from(span_of(identity, KEY_IDENTITY_BYTES), (size_t)size));
	}
	if (r == 0)
		r = fd_sync(fd); /* also for a complete file, whose writer may have been killed */
	fd_release(fd);
	return r;
}

static void describe(struct log_identity *out, const char *dir)
{
	char cwd[PATH_MAX];

	if (dir[0] == '/' || getcwd(cwd, sizeof(cwd)) == NULL)
		cwd[0] = '\0'; /* use dir as it is */
	(void)snprintf(out->description, sizeof(out->description), "the log %s%s%s", cwd,
		       cwd[0] == '\0' ? "" : "/", dir);
}

int log_identity_load(struct log_identity *out, const char *dir, struct err *err)
{
	char *path = path_join(span_str(dir), SPAN_LITERAL("identity"));
	int r = load_identity(dir, path, out->id);

	if (r < 0)
		r = err_wrap(err, err_set_errno(err, r), "cannot use %s", path);
	mem_free(path);
	describe(out, dir);
	return r;
}

int log_identity_read(struct log_identity *out, const char *dir, struct err *err)
{
	char *path = path_join(span_str(dir), SPAN_LITERAL("identity"));
	struct buf stored = BUF_INIT(KEY_IDENTITY_BYTES);
	int r = file_read(path, &stored, err);

	key_identity_generate(out->id);
	if (r == 0 && stored.size == KEY_IDENTITY_BYTES)
		memcpy(out->id, stored.data, KEY_IDENTITY_BYTES);
	r = r == 0 || r == -ENOENT ? 0 : err_wrap(err, r, "cannot read %s", path);
	buf_release(&stored);
	mem_free(path);
	describe(out, dir);
	return r;
}
