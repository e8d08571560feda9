/*
 * A pool of threads with a hasher each, progress, and results in the order of
 * submission.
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
	/* Threads; 0: as many as are of use, of which one at a time reads a spinning disk. */
	uint64_t jobs;
	bool has_one_file; /* to start a thread for it takes longer than to read a small one */
	size_t job_size; /* of the caller's job, whose first member is a struct hash_job */
	thread_pool_done *done; /* called in order; job->path is freed behind it */
	struct out *out; /* flushed while the pool waits */
	void *context;
	enum progress_mode progress;
	enum hash_cache_mode reading;
	/* For progress: how much there is to read, or who counts it. */
	uint64_t bytes_total;
	progress_count *count;
	const void *count_context;
};

struct hash_pool;

struct hash_pool *hash_pool_open(const struct hash_pool_config *config);

/*
 * The next job, zeroed but for a copy of path; fill it and submit. Standard input is not read twice
 * at once: who names it again waits, and finds it at its end.
 */
void *hash_pool_job(struct hash_pool *c, struct span path);
void hash_pool_submit(struct hash_pool *c);

/* For work that belongs to the same job. */
struct progress *hash_pool_progress(struct hash_pool *c);

/* Drains and flushes: the input pauses, and the reader of the output may want what there is. */
void hash_pool_pause(struct hash_pool *c);

/* Waits for and delivers all that is under way. */
void hash_pool_drain(struct hash_pool *c);

/* Drains, ends the threads and the progress line. */
void hash_pool_close(struct hash_pool *c);

#endif
