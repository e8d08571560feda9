/*
 * Implements the queue that syncs the small files of `ckcheck fetch` in batches and gives them
 * their final names. Worker threads fill the next batch while the previous batch is being synced.
 */
#include "bin/ckcheck/fetch/commit_queue.h"

#include <pthread.h>
#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "os/clock.h"
#include "os/fd.h"
#include "bin/ckcheck/repair/file_batch.h"

#include "base/banned.h"

enum {
	DELAY_MS = 500
};

struct queued_file {
	struct plan_file *file;
	struct fetch_draft draft;
	dev_t device;
	struct file_replace view; /* of the draft, for file_batch.h; owns only its name */
};

struct commit_queue {
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct queued_file *filling, *syncing;
	size_t count, cap; /* of `filling` */
	size_t producers;
	commit_queue_done *done;
};

struct commit_queue *commit_queue_new(size_t producers, commit_queue_done *done)
{
	struct commit_queue *q = mem_zalloc(1, sizeof(*q));
	pthread_condattr_t attributes;

	pthread_mutex_init(&q->lock, NULL);
	pthread_condattr_init(&attributes);
	pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
	pthread_cond_init(&q->changed, &attributes);
	pthread_condattr_destroy(&attributes);
	/* Two batches are open at a time, so each gets half of the reserved files. */
	q->cap = (file_batch_reserve() + 1) / 2;
	q->filling = mem_zalloc(q->cap, sizeof(q->filling[0]));
	q->syncing = mem_zalloc(q->cap, sizeof(q->syncing[0]));
	q->producers = producers;
	q->done = done;
	return q;
}

void commit_queue_free(struct commit_queue *q)
{
	pthread_cond_destroy(&q->changed);
	pthread_mutex_destroy(&q->lock);
	mem_free(q->filling);
	mem_free(q->syncing);
	mem_free(q);
}

void commit_queue_add(struct commit_queue *q, struct plan_file *file, struct fetch_draft *draft)
{
	const char *name = path_name(file->name);
	struct stat st;
	const struct queued_file item = {
		.file = file,
		.draft = *draft,
		.device = fd_stat(draft->fd, &st) == 0 ? st.st_dev : 0,
		.view = { .fd = draft->fd,
			  .dir_fd = draft->dir_fd,
			  .name = mem_copy(name, strlen(name)) },
	};

	draft->fd = draft->dir_fd = -1;
	pthread_mutex_lock(&q->lock);
	while (q->count == q->cap)
		pthread_cond_wait(&q->changed, &q->lock);
	q->filling[q->count++] = item;
	if (q->count == q->cap)
		pthread_cond_broadcast(&q->changed);
	pthread_mutex_unlock(&q->lock);
}

void commit_queue_leave(struct commit_queue *q)
{
	pthread_mutex_lock(&q->lock);
	q->producers--;
	pthread_cond_broadcast(&q->changed);
	pthread_mutex_unlock(&q->lock);
}

/* Sync a batch of files and give them their names. Then report each result, and release it. */
static void commit_files(const struct commit_queue *q, struct queued_file *files, size_t count)
{
	struct file_batch_item *items = mem_zalloc(count, sizeof(items[0]));
	struct err err = { .text = "" };

	/* Commit each run of consecutive files on one device together. */
	for (size_t i = 0, first = 0; i < count; i++) {
		items[i].file = &files[i].view;
		if (i + 1 == count || files[i + 1].device != files[i].device) {
			file_batch_commit(items + first, i + 1 - first);
			first = i + 1;
		}
	}
	for (size_t i = 0; i < count; i++) {
		if (items[i].error < 0)
			(void)err_set_errno(&err, items[i].error);
		q->done(files[i].file, &files[i].draft, items[i].error, &err);
		draft_release(&files[i].draft);
		mem_free(files[i].view.name);
	}
	mem_free(items);
}

void commit_queue_run(struct commit_queue *q)
{
	bool is_last = false;

	while (!is_last) {
		const struct timespec deadline = clock_deadline(DELAY_MS);
		struct queued_file *files;
		size_t count;
		int r = 0;

		pthread_mutex_lock(&q->lock);
		/* Wait until the batch is full, the delay is over, or all producers have left. */
		while (r == 0 && q->producers > 0 && q->count < q->cap)
			r = pthread_cond_timedwait(&q->changed, &q->lock, &deadline);
		is_last = q->producers == 0;
		/* Swap the buffers, so that the producers fill one while the other is committed. */
		files = q->filling;
		count = q->count;
		q->filling = q->syncing;
		q->syncing = files;
		q->count = 0;
		pthread_cond_broadcast(&q->changed);
		pthread_mutex_unlock(&q->lock);
		commit_files(q, files, count);
	}
}
