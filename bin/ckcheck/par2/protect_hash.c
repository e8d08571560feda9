/*
 * Computes two MD5s for each file of a new PAR2 set: one of the whole file, and one of its first 16
 * KiB.
 *
 * Files are hashed in parallel, one per thread. The results are copied into the set only at the
 * end, because other threads read the set in the meantime.
 */
#include "bin/ckcheck/par2/protect_hash.h"

#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "base/mem.h"
#include "codec/digest/digest.h"
#include "os/thread.h"
#include "os/thread_pool.h"
#include "bin/ckcheck/repair/slices.h"

#include "base/banned.h"

enum {
	WINDOW = 256,
	BLOCK_BYTES = 256 << 10
};

struct protect_hash {
	struct par2_set *set;
	const struct subtree *tree;
	char *const *paths;
	struct md5 *hashes; /* one per file */
	uint64_t jobs;
	struct progress *progress;
	bool is_prefix_only; /* hash only the first PAR2_FIRST_BYTES */
	bool has_failed;
	atomic_bool is_stopped;
	pthread_t thread;
	bool has_thread;
	char *buffers[LIMIT_JOBS]; /* one per thread */
};

struct md5_job {
	size_t file;
	int error;
};

/* Store the MD5 of a file, or of its first 16 KiB if h->is_prefix_only, in h->hashes. */
static int hash_file(struct protect_hash *h, size_t file, char *buffer)
{
	struct slice_reader reader =
		SLICE_READER_INIT(h->tree, h->is_prefix_only ? NULL : h->progress);
	uint64_t file_size = h->set->files[file].size;
	uint64_t end =
		h->is_prefix_only && file_size > PAR2_FIRST_BYTES ? PAR2_FIRST_BYTES : file_size;
	struct digest *digest = NULL;
	uint8_t bytes[LIMIT_DIGEST_BYTES] = { 0 };
	int r = digest_open(&digest, DIGEST_MD5, NULL);

	for (uint64_t at = 0; at < end && r == 0 && !h->is_stopped; at += BLOCK_BYTES) {
		size_t size = end - at < BLOCK_BYTES ? (size_t)(end - at) : BLOCK_BYTES;

		r = slice_read(&reader, h->paths[file], at, end, buffer, size);
		digest_add(digest, span_of(buffer, size));
	}
	if (r == 0)
		r = digest_end(digest, bytes);
	memcpy(&h->hashes[file], bytes, sizeof(h->hashes[file]));
	digest_free(digest);
	slice_reader_release(&reader);
	return r;
}

static void hash_job(void *context, void *arg, unsigned thread)
{
	struct protect_hash *h = context;
	struct md5_job *job = arg;

	if (h->buffers[thread] == NULL)
		h->buffers[thread] = mem_zalloc(1, BLOCK_BYTES);
	job->error = hash_file(h, job->file, h->buffers[thread]);
}

static void report_error(void *context, void *arg)
{
	struct protect_hash *h = context;
	const struct md5_job *job = arg;

	if (job->error == 0)
		return;
	subtree_log_error(h->paths[job->file], job->error);
	h->has_failed = true;
}

/* Hash all files on a thread pool, until one fails or the work is canceled. */
static void *hash_files(void *arg)
{
	struct protect_hash *h = arg;
	struct thread_pool_config config = { .threads = thread_pool_threads(h->jobs),
					     .window = WINDOW,
					     .job_size = sizeof(struct md5_job),
					     .work = hash_job,
					     .done = report_error,
					     .context = h };
	struct thread_pool *pool = thread_pool_open(&config);

	for (size_t f = 0; f < h->set->file_count && !h->has_failed && !h->is_stopped; f++) {
		struct md5_job *job = thread_pool_job(pool);

		*job = (struct md5_job){ .file = f };
		thread_pool_submit(pool);
	}
	thread_pool_drain(pool);
	thread_pool_free(pool);
	for (size_t i = 0; i < LIMIT_JOBS; i++)
		mem_free(h->buffers[i]);
	return NULL;
}

static struct protect_hash *open_hash(struct par2_set *set, const struct subtree *tree,
				      char *const *paths, uint64_t jobs, struct progress *progress)
{
	struct protect_hash *h = mem_zalloc(1, sizeof(*h));

	h->set = set;
	h->tree = tree;
	h->paths = paths;
	h->jobs = jobs;
	h->progress = progress;
	h->hashes = mem_zalloc(set->file_count, sizeof(*h->hashes));
	return h;
}

bool protect_hash_first(struct par2_set *set, const struct subtree *tree, char *const *paths,
			uint64_t jobs, struct progress *progress)
{
	struct protect_hash *h = open_hash(set, tree, paths, jobs, progress);

	h->is_prefix_only = true;
	(void)hash_files(h);
	return protect_hash_end(h, true);
}

struct protect_hash *protect_hash_begin(struct par2_set *set, const struct subtree *tree,
					char *const *paths, uint64_t jobs,
					struct progress *progress)
{
	struct protect_hash *h = open_hash(set, tree, paths, jobs, progress);

	h->has_thread =
		thread_pool_threads(jobs) > 1 && thread_start(&h->thread, NULL, hash_files, h) == 0;
	if (!h->has_thread)
		(void)hash_files(h);
	return h;
}

bool protect_hash_end(struct protect_hash *h, bool is_wanted)
{
	bool is_done;

	if (!is_wanted)
		h->is_stopped = true;
	if (h->has_thread)
		(void)pthread_join(h->thread, NULL);
	for (size_t f = 0; f < h->set->file_count; f++) {
		struct par2_file *file = &h->set->files[f];
		struct md5 *md5 = h->is_prefix_only ? &file->md5_first : &file->md5;

		*md5 = h->hashes[f];
	}
	is_done = !h->has_failed;
	mem_free(h->hashes);
	mem_free(h);
	return is_done;
}
