/*
 * Creates directories for fetched or restored files, and makes them durable with few syncs.
 *
 * For the first few new directories, the parent is synced at once. When there are enough for
 * syncfs(2) to be worthwhile (file_batch.c decides), the rest are left to one syncfs at the end.
 * Syncs are deferred on only one file system, because a tree rarely spans several.
 */
#include "engine/ckcheck/repair/directory_batch.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>

#include "base/mem.h"
#include "base/path.h"
#include "engine/ckcheck/repair/file_batch.h"
#include "os/fd.h"

#include "base/banned.h"

struct directory_batch {
	pthread_mutex_t lock;
	size_t count; /* of the directories that were created */
	int fd; /* a directory on the file system that needs a sync, or -1 */
	dev_t device; /* of fd */
};

struct directory_batch *directory_batch_new(void)
{
	struct directory_batch *b = mem_zalloc(1, sizeof(*b));

	pthread_mutex_init(&b->lock, NULL);
	b->fd = -1;
	return b;
}

void directory_batch_free(struct directory_batch *b)
{
	if (b == NULL)
		return;
	fd_release(b->fd);
	pthread_mutex_destroy(&b->lock);
	mem_free(b);
}

/*
 * Count a new subdirectory of the directory `fd`. Return true if the final syncfs of
 * directory_batch_sync will make it durable, or false if the caller must sync `fd` now.
 */
static bool defer_sync(struct directory_batch *b, int fd)
{
	struct stat st;
	bool is_deferred;

	if (b == NULL || fd_stat(fd, &st) < 0)
		return false;
	pthread_mutex_lock(&b->lock);
	b->count++;
	if (b->fd < 0 && file_batch_prefers_syncfs(fd, b->count)) {
		/*
		 * Defer the syncs on this file system from now on. Keep this descriptor, because
		 * syncfs reports only the errors since its descriptor was opened.
		 */
		b->fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
		b->device = st.st_dev;
	}
	is_deferred = b->fd >= 0 && b->device == st.st_dev;
	pthread_mutex_unlock(&b->lock);
	return is_deferred;
}

int directory_batch_create(struct directory_batch *b, const struct subtree *tree, const char *path,
			   mode_t mode)
{
	const int path_fd = subtree_open_parent(tree, path);
	const int fd = path_fd < 0 ? path_fd : fd_open_at(path_fd, ".", O_RDONLY | O_DIRECTORY, 0);
	int r = fd;

	if (fd >= 0)
		r = mkdirat(fd, path_name(path), mode) < 0 ? -errno : 0;
	if (r == 0 && !defer_sync(b, fd))
		r = fd_sync(fd);
	fd_release(fd);
	fd_release(path_fd);
	return r;
}

int directory_batch_sync(struct directory_batch *b)
{
	const int r = b->fd < 0 ? 0 : file_batch_syncfs(b->fd);

	fd_release(b->fd);
	b->fd = -1;
	return r;
}
