/*
 * Caches secrets that were read from pipes, because a pipe can be read only once. The cache
 * identifies each pipe by its device and inode numbers.
 *
 * The cache's mutex is held while a pipe is read, so that two threads cannot each get a part of the
 * secret. A read error is cached too, because a second attempt would mistake the rest of the pipe's
 * data for the whole secret.
 */
#include "os/fs/piped_secret.h"

#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "os/fd.h"
#include "os/fs/file.h"

#include "base/banned.h"

struct secret {
	struct secret *next;
	dev_t device;
	ino_t inode;
	char *path;
	struct buf contents;
	int error;
	struct err why;
	uint64_t last_reuse; /* a value of reuse_count, or 0 */
};

static struct {
	pthread_mutex_t lock;
	struct secret *first;
	uint64_t reuse_count;
} cache = { .lock = PTHREAD_MUTEX_INITIALIZER };

/*
 * Return the cache entry of the pipe fd, whose status is st. If there is none yet, read the pipe
 * into a new entry at the end of the list.
 *
 * The caller holds the lock. It may use the entry after unlocking, because only the members next
 * and last_reuse ever change.
 */
static const struct secret *find_or_read(int fd, const struct stat *st, const char *path,
					 size_t size_max)
{
	struct secret **link = &cache.first, *s;

	for (; (s = *link) != NULL; link = &s->next) {
		if (s->device == st->st_dev && s->inode == st->st_ino) {
			s->last_reuse = ++cache.reuse_count; /* for piped_secret_list_reused */
			return s;
		}
	}
	s = mem_alloc(sizeof(*s));
	*s = (struct secret){ .device = st->st_dev,
			      .inode = st->st_ino,
			      .path = mem_copy(path, strlen(path)),
			      .contents = BUF_INIT(size_max) };
	s->error = file_read_fd(fd, &s->contents, &s->why);
	*link = s;
	return s;
}

static bool is_piped(const char *path, mode_t mode)
{
	return S_ISFIFO(mode) || strcmp(path, "-") == 0;
}

bool piped_secret_is_piped(const char *path)
{
	struct stat st;

	return is_piped(path, stat(path, &st) == 0 ? st.st_mode : 0);
}

int piped_secret_read(int fd, const char *path, struct buf *out, struct err *err)
{
	const struct secret *s;
	struct stat st;
	int r = fd_stat(fd, &st);

	if (r < 0)
		return err_set_errno(err, r);
	if (!is_piped(path, st.st_mode))
		return file_read_fd(fd, out, err);
	pthread_mutex_lock(&cache.lock);
	s = find_or_read(fd, &st, path, out->max);
	pthread_mutex_unlock(&cache.lock);
	if (s->error < 0)
		return err_copy(err, s->error, &s->why);
	if (s->contents.size > buf_left(out))
		return err_set(err, -EMSGSIZE, "larger than %zu bytes", out->max);
	buf_add(out, buf_span(&s->contents));
	return 0;
}

uint64_t piped_secret_reuse_count(void)
{
	uint64_t count;

	pthread_mutex_lock(&cache.lock);
	count = cache.reuse_count;
	pthread_mutex_unlock(&cache.lock);
	return count;
}

void piped_secret_list_reused(uint64_t since, struct buf *out)
{
	pthread_mutex_lock(&cache.lock);
	for (const struct secret *s = cache.first; s != NULL; s = s->next)
		if (s->last_reuse > since)
			buf_addf(out, "%s%s", out->size == 0 ? "" : ",", s->path);
	pthread_mutex_unlock(&cache.lock);
}
