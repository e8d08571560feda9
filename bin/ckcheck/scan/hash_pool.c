/*
 * Hashes files on a thread pool, with one single-threaded hasher per worker. Also chooses the
 * number of threads and prefetches upcoming files.
 *
 * Each worker collects suitable files into a "batch", which its hasher processes together with
 * SIMD. A file with several hard links is read once, and the later jobs ("repeats") share that
 * result.
 */
#include "bin/ckcheck/scan/hash_pool.h"

#include <string.h>
#include <sys/resource.h>

#include "base/arena.h"
#include "base/mem.h"
#include "collections/map.h"
#include "os/clock.h"
#include "os/fs/directory.h"
#include "os/log.h"
#include "bin/ckcheck/scan/hash_source.h"

#include "base/banned.h"

enum {
	WINDOW = 4096,
	LOOK_AHEAD = 32, /* number of files to prefetch */
	READERS = 16, /* minimum default thread count when prefetching does not help */
	STALLED_BATCHES = 2, /* the first batch comes before any prefetching */
	FLUSH_EVERY_MS = 200,
	OWN_FILES = 11
};

/* The result of reading a file that has hard links. */
struct hash_shared {
	dev_t device;
	ino_t inode;
	uint64_t size;
	struct file_access access;
	uint32_t algs;
	bool has_writer;
	bool is_valid; /* this very file was read, with these algorithms */
	uint8_t digests[][LIMIT_DIGEST_BYTES]; /* one for each bit of algs, lowest first */
};

struct hash_pool {
	struct hash_pool_config config;
	struct thread_pool *pool;
	struct hasher *hashers[LIMIT_JOBS]; /* one per thread */
	struct hasher *own_hasher; /* of the submitter, for repeats that must be read after all */
	struct map inodes; /* status and algorithms -> struct hash_shared *, in the arena */
	struct arena arena;
	struct hasher_config hashing;
	atomic_int idle; /* number of idle processors */
	struct progress progress;
	uint64_t flushed_ms;
	bool has_stdin; /* a job has already named standard input */
};

/* Return how many more files may be opened, leaving OWN_FILES descriptors in reserve. */
static uint64_t count_free_descriptors(void)
{
	uint64_t used = OWN_FILES + directory_count_descriptors();
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files) < 0)
		return UINT64_MAX;
	return files.rlim_cur > used ? files.rlim_cur - used : 1;
}

static void finish(void *context, struct hash_job *job)
{
	struct hash_pool *pool = context;

	thread_pool_finish(pool->pool, job);
}

/* Prefetch upcoming files, because a disk is several times faster with many requests in flight. */
static void prefetch(struct hash_pool *pool)
{
	struct hash_job *job; /* another worker may be running it, so only is_evicted may change */

	while ((job = (void *)(uintptr_t)thread_pool_peek_ahead(pool->pool, LOOK_AHEAD)) != NULL)
		if (!job->is_repeat)
			hash_source_prefetch(job, pool->config.reading);
}

/* What a worker has observed of the storage. */
struct observation {
	struct hash_usage usage; /* of the thread, after its latest batch or single file */
	bool has_read_disk; /* for that batch or file */
	uint64_t files, waits; /* in batches, since the last full batch's worth of files */
	unsigned stalled_batches; /* consecutive such groups in which it has waited for each file */
	dev_t device; /* of the latest batched file */
};

/* Update the thread's usage, and return how often it has blocked meanwhile. */
static uint64_t observe(struct observation *o)
{
	const struct hash_usage before = o->usage;

	o->usage = hash_source_usage();
	o->has_read_disk = o->usage.disk_bytes != before.disk_bytes;
	return o->usage.waits - before.waits;
}

/*
 * Hash one round of the hasher's batch. If the thread has blocked for every file in several
 * consecutive batches, as on a network share, start the reserve threads. Do not do so on a
 * rotational disk, where they would only add seeks.
 */
static void run_batch(struct hash_pool *pool, struct hasher *h, struct observation *seen)
{
	const struct stat file = { .st_mode = S_IFREG, .st_dev = seen->device };

	seen->files += hasher_count_queued(h);
	hasher_run_queued(h, finish, pool);
	seen->waits += observe(seen);
	if (seen->files < HASH_MANY_MAX)
		return; /* judge only a full batch's worth of files */
	seen->stalled_batches = seen->waits >= seen->files ? seen->stalled_batches + 1 : 0;
	seen->files = seen->waits = 0;
	if (seen->stalled_batches == STALLED_BATCHES &&
	    disks_lock_of(pool->hashing.disks, &file) == NULL)
		thread_pool_use_reserve(pool->pool);
}

static void run_alone(struct hash_pool *pool, struct hasher *h, struct hash_job *job,
		      struct observation *o)
{
	while (hasher_count_queued(h) > 0)
		run_batch(pool, h, o);
	hasher_run(h, job);
	finish(pool, job);
	(void)observe(o); /* a large file blocks on any disk */
}

static void start_job(struct hash_pool *pool, struct hasher *h, struct hash_job *job,
		      struct observation *seen)
{
	switch (hasher_enqueue(h, job)) {
	case HASH_QUEUED:
		seen->device = job->device;
		break;
	case HASH_FINISHED:
		finish(pool, job);
		break;
	case HASH_UNSUITABLE:
		run_alone(pool, h, job, seen);
		break;
	}
}

/* Fill the hasher's batch from the waiting jobs and run it, until no work is left. */
static void work(void *context, void *arg, unsigned thread)
{
	struct hash_pool *pool = context;
	struct hasher *h = pool->hashers[thread];
	struct observation seen = { .stalled_batches = 0 }; /* how this thread's reads have gone */
	struct hash_job *job = arg;

	if (h == NULL)
		h = pool->hashers[thread] = hasher_new(&pool->hashing);
	atomic_fetch_sub(&pool->idle, 1);
	while (job != NULL || hasher_count_queued(h) > 0) {
		/* Prefetch only after real disk reads: it slows down cached files. */
		if (seen.has_read_disk && hash_cache_mode_is_buffered(pool->config.reading))
			prefetch(pool);
		if (job == NULL) /* the batch is full, or no job is waiting */
			run_batch(pool, h, &seen);
		else if (job->is_repeat) /* a hard link, which gets the result of an earlier job */
			finish(pool, job);
		else
			start_job(pool, h, job, &seen);
		/* Take the next waiting job, if the batch has room. */
		job = hasher_count_queued(h) < HASH_MANY_MAX ? thread_pool_try_next(pool->pool)
							     : NULL;
	}
	atomic_fetch_add(&pool->idle, 1);
}

static void flush(void *context)
{
	struct hash_pool *pool = context;

	pool->flushed_ms = clock_now_ms();
	if (pool->config.out != NULL)
		(void)out_flush(pool->config.out); /* errors are sticky and reported at exit */
}

static void store_shared(const struct hash_job *job)
{
	struct hash_shared *s = job->shared;

	s->is_valid = job->verdict == HASH_DONE && job->algs == s->algs &&
		      job->device == s->device && job->inode == s->inode;
	s->size = job->size;
	s->access = job->access;
	s->has_writer = job->has_writer;
	for (uint32_t algs = s->algs, n = 0; algs != 0; algs &= algs - 1)
		memcpy(s->digests[n++], job->digests[__builtin_ctz(algs)], LIMIT_DIGEST_BYTES);
}

/* Return whether no digest has matched, and the job has fallback or guessed algorithms left. */
static bool has_algorithms_to_try(const struct hash_job *job)
{
	return (job->algs_fallback | job->algs_guess) != 0 && hash_match(job) == DIGEST_COUNT;
}

/*
 * Give a job the result of the earlier job that has read the same file through another hard link.
 * Results arrive in order, so that job is done. If its result is not enough, read the file after
 * all.
 */
static void load_shared(struct hash_pool *pool, struct hash_job *job)
{
	const struct hash_shared *shared = job->shared;

	job->verdict = HASH_DONE;
	job->device = shared->device;
	job->inode = shared->inode;
	job->size = shared->size;
	job->access = shared->access;
	job->has_writer = shared->has_writer;
	/* The shared digests are packed: one for each bit of algs, lowest first. */
	for (uint32_t algs = shared->algs, n = 0; algs != 0; algs &= algs - 1)
		memcpy(job->digests[__builtin_ctz(algs)], shared->digests[n++], LIMIT_DIGEST_BYTES);
	if (shared->is_valid && !has_algorithms_to_try(job))
		return; /* the earlier job has read this very file, and nothing is left to try */
	if (pool->own_hasher == NULL)
		pool->own_hasher = hasher_new(&pool->hashing);
	hasher_run(pool->own_hasher, job);
}

/* Deliver a finished job to the pool's owner, and clear the job for reuse. */
static void done(void *context, void *job)
{
	struct hash_pool *pool = context;
	struct hash_job *hash = job;

	/* The first job for a file with hard links shares its result with the later ones. */
	if (hash->is_repeat)
		load_shared(pool, hash);
	else if (hash->shared != NULL)
		store_shared(hash);
	pool->progress.files++;
	pool->config.done(pool->config.context, job);
	if (hash->path != hash->short_path)
		mem_free(hash->path);
	memset(job, 0, pool->config.job_size);
	if (clock_now_ms() - pool->flushed_ms >= FLUSH_EVERY_MS)
		flush(pool);
}

/* Return the number of threads, limited by the available file descriptors. */
static unsigned choose_threads(const struct hash_pool_config *config, uint64_t descriptors)
{
	unsigned threads = thread_pool_threads(config->jobs);

	if (config->jobs == 0 && threads < READERS)
		threads = READERS;
	return threads < descriptors ? threads : (unsigned)descriptors;
}

struct hash_pool *hash_pool_open(const struct hash_pool_config *config)
{
	struct hash_pool *pool = mem_zalloc(1, sizeof(*pool));
	uint64_t descriptors = config->has_one_file ? 1 : count_free_descriptors();
	unsigned threads = choose_threads(config, descriptors);
	unsigned processors = thread_pool_threads(config->jobs);
	/* The threads beyond one per processor start only if reads keep blocking, as on a share. */
	bool has_reserve = hash_cache_mode_is_buffered(config->reading) && threads > processors;
	struct thread_pool_config thread_config = {
		.threads = threads,
		.reserved_threads = has_reserve ? threads - processors : 0,
		.window = WINDOW,
		.job_size = config->job_size,
		.finishes_itself = true,
		.work = work,
		.done = done,
		.idle = flush,
		.context = pool,
	};

	pool->config = *config;
	map_init(&pool->inodes, 0);
	pool->idle = (int)processors;
	pool->hashing = (struct hasher_config){
		.reading = config->reading,
		.progress = &pool->progress,
		.idle = &pool->idle,
		/*
		 * Read one file at a time from a rotational disk, unless the user has set the
		 * number of jobs.
		 */
		.disks = config->jobs == 0 ? disks_new(DISKS_DIRECTORY) : NULL,
		/* Keep the files of a batch open only if there are descriptors to spare. */
		.keeps_open = threads > 1 && descriptors / threads > 2 * HASH_MANY_MAX,
	};
	pool->pool = thread_pool_open(&thread_config);
	pool->progress.bytes_total = config->bytes_total;
	pool->progress.count = config->count;
	pool->progress.context = config->count_context;
	progress_start(&pool->progress, config->progress);
	return pool;
}

void *hash_pool_job(struct hash_pool *pool, struct span path)
{
	bool is_stdin = span_equal(path, SPAN_LITERAL("-"));
	struct hash_job *job;

	if (is_stdin && pool->has_stdin)
		thread_pool_drain(pool->pool); /* let the first such job read all of the data */
	else if (is_stdin)
		log_if_stdin_is_terminal();
	pool->has_stdin |= is_stdin;
	job = thread_pool_job(pool->pool);
	/* The job is zeroed, so a short path that is copied into it ends with a NUL. */
	job->path = path.len < sizeof(job->short_path)
			    ? memcpy(job->short_path, path.data, path.len)
			    : mem_copy(path.data, path.len);
	return job;
}

void hash_pool_submit(struct hash_pool *pool)
{
	thread_pool_submit(pool->pool);
}

/*
 * Set job->shared to the result that all hard links of this file share. If an earlier job has the
 * same file and algorithms, mark this job as a repeat, which need not read it. Otherwise allocate
 * that result.
 */
static void find_shared(struct hash_pool *pool, struct hash_job *job, const struct stat *st)
{
	const uint64_t key[] = { st->st_dev,
				 st->st_ino,
				 (uint64_t)st->st_size,
				 job->algs,
				 (uint64_t)st->st_mtim.tv_sec,
				 (uint64_t)st->st_mtim.tv_nsec,
				 (uint64_t)st->st_ctim.tv_sec,
				 (uint64_t)st->st_ctim.tv_nsec };
	const uint64_t *known = map_find(&pool->inodes, span_of(key, sizeof(key)));
	const size_t digests_size = (size_t)__builtin_popcount(job->algs) * LIMIT_DIGEST_BYTES;

	if (known != NULL) {
		job->shared = (struct hash_shared *)(uintptr_t)*known;
		job->is_repeat = true;
		progress_skip(&pool->progress, (uint64_t)st->st_size);
		return;
	}
	job->shared = arena_alloc(&pool->arena, 1, sizeof(*job->shared) + digests_size);
	*job->shared = (struct hash_shared){ .device = st->st_dev,
					     .inode = st->st_ino,
					     .algs = job->algs };
	(void)map_add(&pool->inodes, span_of(key, sizeof(key)),
		      (uintptr_t)job->shared); /* is new */
}

void hash_pool_submit_file(struct hash_pool *pool, struct hash_job *job, const struct stat *st)
{
	if (st != NULL && st->st_nlink > 1 && job->checksum.kind == CHECKSUM_NONE &&
	    job->part_size == 0 && job->part_count == 0)
		find_shared(pool, job, st);
	thread_pool_submit(pool->pool);
}

struct progress *hash_pool_progress(struct hash_pool *pool)
{
	return &pool->progress;
}

void hash_pool_pause(struct hash_pool *pool)
{
	thread_pool_drain(pool->pool);
	flush(pool);
}

void hash_pool_drain(struct hash_pool *pool)
{
	thread_pool_drain(pool->pool);
}

void hash_pool_close(struct hash_pool *pool)
{
	thread_pool_drain(pool->pool);
	thread_pool_free(pool->pool);
	progress_end(&pool->progress);
	for (unsigned i = 0; i < LIMIT_JOBS; i++)
		hasher_free(pool->hashers[i]);
	hasher_free(pool->own_hasher);
	map_release(&pool->inodes);
	arena_release(&pool->arena);
	disks_free(pool->hashing.disks);
	mem_free(pool);
}
