/*
 * Hashes files on a thread pool, shows progress, and delivers the results in submission order.
 */
#ifndef INTEGRITY_SCAN_HASH_POOL_H
#define INTEGRITY_SCAN_HASH_POOL_H

#include <stddef.h>

#include "base/span.h"
#include "cli/progress.h"
#include "integrity/scan/hash_file.h"
#include "os/out.h"
#include "os/thread_pool.h"

struct hash_pool_config {
	/*
	 * Number of threads. 0 selects it automatically, and serializes reads per rotational disk.
	 */
	uint64_t jobs;
	bool has_one_file; /* start no worker: that takes longer than hashing a small file */
	size_t job_size; /* size of the caller's job, which starts with a struct hash_job */
	thread_pool_done *done; /* called in order; job->path is freed afterwards */
	struct out *out; /* flushed while the pool waits */
	void *context;
	enum progress_mode progress;
	enum hash_cache_mode reading;
	/* For the progress meter: the total bytes to read, or a callback that computes it. */
	uint64_t bytes_total;
	progress_count *count;
	const void *count_context;
};

struct hash_pool;

/* Create a pool and start its progress meter. `config` is copied. */
struct hash_pool *hash_pool_open(const struct hash_pool_config *config);

/*
 * Return the next job, zeroed except for a copy of `path`. Fill it in and call hash_pool_submit. If
 * standard input ("-") is named again, wait for the earlier jobs; the new job then sees end of
 * file.
 */
void *hash_pool_job(struct hash_pool *c, struct span path);

/* Queue the job that hash_pool_job returned last. */
void hash_pool_submit(struct hash_pool *c);

/* Return the pool's progress meter, so that related work can share it. */
struct progress *hash_pool_progress(struct hash_pool *c);

/* Deliver all pending results and flush the output. Call this before blocking on input. */
void hash_pool_pause(struct hash_pool *c);

/* Wait for all pending jobs and deliver their results. */
void hash_pool_drain(struct hash_pool *c);

/* Deliver all pending results, stop the threads and the progress meter, and free the pool. */
void hash_pool_close(struct hash_pool *c);

#endif
