/*
 * Hashes files on a thread pool, shows progress, and delivers the results in submission order.
 */
#ifndef CKCHECK_SCAN_HASH_POOL_H
#define CKCHECK_SCAN_HASH_POOL_H

#include <stddef.h>

#include "base/span.h"
#include "cli/progress.h"
#include "os/out.h"
#include "os/thread_pool.h"
#include "bin/ckcheck/scan/hash_file.h"

struct hash_pool_config {
	/*
	 * Maximum number of threads. With 0, the pool chooses the number and serializes the reads
	 * of each rotational disk.
	 */
	uint64_t jobs;
	bool has_one_file; /* start no worker: that takes longer than hashing a small file */
	size_t job_size; /* size of the caller's job, which starts with a struct hash_job */
	/*
	 * Receives each result in order, on the submitting thread. The job and its path are valid
	 * only during the call.
	 */
	thread_pool_done *done;
	struct out *out; /* flushed while the pool waits; may be NULL */
	void *context; /* passed to done */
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
 * Return the next job, zeroed except for a copy of `path`. Fill it in and call hash_pool_submit.
 * This call may wait for earlier jobs and deliver their results. Only the first job for standard
 * input ("-") gets its data; later ones see end of file.
 */
void *hash_pool_job(struct hash_pool *pool, struct span path);

/* Queue the job that hash_pool_job returned last. */
void hash_pool_submit(struct hash_pool *pool);

/*
 * Like hash_pool_submit, but read a file with hard links only once. `st` is the status of the job's
 * file, or NULL if it is unknown. If an earlier job had the same device, inode, size, timestamps
 * and algorithms, this job gets its result, unless that read failed or more algorithms must be
 * tried.
 */
void hash_pool_submit_file(struct hash_pool *pool, struct hash_job *job, const struct stat *st);

/* Return the pool's progress meter, so that related work can share it. */
struct progress *hash_pool_progress(struct hash_pool *pool);

/* Deliver all pending results and flush the output. Call this before blocking on input. */
void hash_pool_pause(struct hash_pool *pool);

/* Wait for all pending jobs and deliver their results. */
void hash_pool_drain(struct hash_pool *pool);

/* Deliver all pending results, stop the threads and the progress meter, and free the pool. */
void hash_pool_close(struct hash_pool *pool);

#endif
