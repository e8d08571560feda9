/*
 * Makes the paths of the directories that receive fetched or restored files durable with few syncs.
 *
 * The paths of the first few directories are synced at once. When there are enough for syncfs(2) to
 * be worthwhile (file_batch.c decides), the rest are left to one syncfs at the end.
 * Syncs are deferred on only one file system, because a tree rarely spans several.
 */
#include "bin/ckcheck/repair/directory_batch.h"

#include <fcntl.h>
#include <pthread.h>

#include "base/mem.h"
#include "collections/map.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "bin/ckcheck/repair/file_batch.h"

#include "base/banned.h"

struct directory_id {
	uint64_t device, inode;
};

struct directory_batch {
	pthread_mutex_t lock;
	struct map synced; /* the directory_id of each directory whose whole path is durable */
	size_t added; /* how many directories were added that were not in `synced` */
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
	if (b->fd < 0 && file_batch_prefers_syncfs(fd, b->added)) {
		/*
		 * Defer the syncs on this file system from now on. Keep this descriptor, because
		 * syncfs reports only the errors since its descriptor was opened.
		 */
		b->fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
		b->device = device;
	}
	return b->fd >= 0 && b->device == device;
}

/* Return whether the path of a directory is known to be durable. */
static bool is_synced(struct directory_batch *b, const struct directory_id *id)
{
	bool is_found;

	pthread_mutex_lock(&b->lock);
	is_found = map_find(&b->synced, span_of(id, sizeof(*id))) != NULL;
	pthread_mutex_unlock(&b->lock);
	return is_found;
}

static int identify(int fd, struct directory_id *id)
{
	struct stat st;
	const int r = fd_stat(fd, &st);

	if (r == 0)
		*id = (struct directory_id){ .device = st.st_dev, .inode = st.st_ino };
	return r;
}

int directory_batch_sync_path(struct directory_batch *b, int dir_fd)
{
	struct directory_id *visited = mem_zalloc(FILE_ANCESTORS_MAX, sizeof(visited[0]));
	size_t count = 0;
	int fd = fd_open_at(dir_fd, ".", O_RDONLY | O_DIRECTORY, 0);
	int r = fd < 0 ? fd : 0;

	/* Sync each name, and ascend to the top (fd < 0) or to a directory that is durable. */
	while (r == 0 && fd >= 0 && count < FILE_ANCESTORS_MAX) {
		const int child_fd = fd;

		r = identify(child_fd, &visited[count]);
		if (r < 0 || is_synced(b, &visited[count]))
			break;
		count++;
		r = file_sync_directory_name(child_fd, &fd);
		fd_release(child_fd);
	}
	fd_release(fd);
	/* Record the directories only now, because another thread stops at a recorded one. */
	pthread_mutex_lock(&b->lock);
	for (size_t i = 0; r == 0 && i < count; i++)
		(void)map_add(&b->synced, span_of(&visited[i], sizeof(visited[i])), 0);
	pthread_mutex_unlock(&b->lock);
	mem_free(visited);
	return r;
}

int directory_batch_add(struct directory_batch *b, int fd)
{
	struct directory_id id;
	bool is_deferred;

	if (b == NULL || identify(fd, &id) < 0)
		return file_sync_ancestors(fd);
	if (is_synced(b, &id))
		return 0;
	pthread_mutex_lock(&b->lock);
	b->added++;
	is_deferred = defer_sync(b, fd, (dev_t)id.device);
	pthread_mutex_unlock(&b->lock);
	return is_deferred ? 0 : directory_batch_sync_path(b, fd);
}

int directory_batch_sync(struct directory_batch *b)
{
	const int r = b->fd < 0 ? 0 : file_batch_syncfs(b->fd);

	fd_release(b->fd);
	b->fd = -1;
	return r;
}
