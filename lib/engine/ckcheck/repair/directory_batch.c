/*
 * Makes the paths of the directories that receive fetched or restored files durable with few syncs.
 *
 * The paths of the first few directories are synced at once. When there are enough for syncfs(2) to
 * be worthwhile (file_batch.c decides), the rest are left to one syncfs at the end.
 * Syncs are deferred on only one file system, because a tree rarely spans several.
 */
#include "engine/ckcheck/repair/directory_batch.h"

#include <fcntl.h>
#include <pthread.h>

#include "base/mem.h"
#include "collections/map.h"
#include "engine/ckcheck/repair/file_batch.h"
#include "os/fd.h"
#include "os/file.h"

#include "base/banned.h"

struct directory_batch {
	pthread_mutex_t lock;
	struct map synced; /* the device and inode numbers of the directories with a durable path */
	int fd; /* a directory on the file system that needs a sync, or -1 */
	dev_t device; /* of fd */
};

struct directory_batch *directory_batch_new(void)
{
	struct directory_batch *b = mem_zalloc(1, sizeof(*b));

	pthread_mutex_init(&b->lock, NULL);
	map_init(&b->synced, 0);
	b->fd = -1;
	return b;
}

void directory_batch_free(struct directory_batch *b)
{
	if (b == NULL)
		return;
	fd_release(b->fd);
	map_release(&b->synced);
	pthread_mutex_destroy(&b->lock);
	mem_free(b);
}

/*
 * Return true if the final syncfs of directory_batch_sync will make the path of the directory `fd`
 * durable, or false if the caller must sync it now. The caller holds the lock.
 */
static bool defer_sync(struct directory_batch *b, int fd, dev_t device)
{
	if (b->fd < 0 && file_batch_prefers_syncfs(fd, b->synced.count + 1)) {
		/*
		 * Defer the syncs on this file system from now on. Keep this descriptor, because
		 * syncfs reports only the errors since its descriptor was opened.
		 */
		b->fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
		b->device = device;
	}
	return b->fd >= 0 && b->device == device;
}

static int add_examined(struct directory_batch *b, int fd, const struct stat *st)
{
	const uint64_t numbers[] = { st->st_dev, st->st_ino };
	const struct span key = span_of(numbers, sizeof(numbers));
	bool is_covered;
	int r;

	pthread_mutex_lock(&b->lock);
	is_covered = map_find(&b->synced, key) != NULL || defer_sync(b, fd, st->st_dev);
	pthread_mutex_unlock(&b->lock);
	if (is_covered)
		return 0;
	r = file_sync_ancestors(fd);
	if (r < 0)
		return r;
	pthread_mutex_lock(&b->lock);
	(void)map_add(&b->synced, key, 0); /* another thread may have added it */
	pthread_mutex_unlock(&b->lock);
	return 0;
}

int directory_batch_add(struct directory_batch *b, int fd)
{
	struct stat st;

	if (b == NULL || fd_stat(fd, &st) < 0)
		return file_sync_ancestors(fd);
	return add_examined(b, fd, &st);
}

int directory_batch_sync(struct directory_batch *b)
{
	const int r = b->fd < 0 ? 0 : file_batch_syncfs(b->fd);

	fd_release(b->fd);
	b->fd = -1;
	return r;
}
