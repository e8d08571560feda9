/*
 * Reads a batch of files, one piece of each per round, so that one thread can hash them all in
 * parallel with a multi-buffer (SIMD) digest.
 *
 * A file that exists, but is unusual or causes an error, is left to the code in hash_file.c, which
 * reports the reason for any failure.
 */
#include "bin/ckcheck/scan/hash_many.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "base/mem.h"
#include "os/fd.h"
#include "bin/ckcheck/scan/hash_source.h"

#include "base/banned.h"

enum {
	ALIGNMENT = 4096,
	CACHE_LINE_BYTES = 64,
	PIECE_BYTES = 32 << 10, /* the pieces of one round fit in the L2 cache */
	LONG_FILE_BYTES = 64 << 20 /* upper limit, as other threads cannot help with a batch */
};

static bool has_lanes(const struct hash_job *job)
{
	for (unsigned id = 0; id < DIGEST_COUNT; id++)
		if ((job->algs >> id & 1) != 0 && !digest_many_has(id))
			return false;
	return job->checksum.kind == CHECKSUM_NONE;
}

/* Batch a long file only if no thread is idle, because an idle thread would finish it sooner. */
static bool should_batch(const struct hash_many *m, const struct hash_job *job,
			 const struct stat *st)
{
	const struct hasher_config *c = m->config;

	if (!S_ISREG(st->st_mode) || st->st_size == 0 || st->st_size > LONG_FILE_BYTES)
		return false;
	return st->st_size <= SMALL_FILE_BYTES ||
	       (c->keeps_open && has_lanes(job) && *c->idle <= 0 &&
		disks_lock_of(c->disks, st) == NULL);
}

/*
 * Read the file's next piece into the batch's buffer, and close the file after its last piece or an
 * error. Return false if the read fails or the file has changed.
 */
static bool read_piece(struct hash_many *m, struct hash_many_file *f)
{
	uint64_t left = (uint64_t)f->before.st_size - f->job->size;
	size_t size = f->is_long && left > PIECE_BYTES ? PIECE_BYTES : (size_t)left;
	char *to = m->buffer + m->used;
	bool is_good = fd_read_at(f->fd, to, size, f->job->size) == (int64_t)size;
	const bool is_last = size == left;
	struct stat after;

	f->job->size += size;
	if (is_good && is_last)
		is_good = fd_stat(f->fd, &after) == 0 &&
			  !hash_source_has_changed(&f->before, &after, f->job->size);
	if (!is_good || is_last) {
		hash_source_close(f->fd);
		f->fd = -1;
	}
	if (!is_good)
		return false;
	f->piece = span_of(to, size);
	/*
	 * Advance by an odd number of cache lines, so that equal pieces map to different cache
	 * sets.
	 */
	m->used += ((size + CACHE_LINE_BYTES - 1) / CACHE_LINE_BYTES | 1) * CACHE_LINE_BYTES;
	progress_add(m->config->progress, f->job->path, size);
	return true;
}

enum hash_admission hash_many_add(struct hash_many *m, struct hash_job *job)
{
	struct hash_many_file *f = &m->files[m->count];

	assert(m->count < HASH_MANY_MAX);
	*f = (struct hash_many_file){ .job = job };
	__builtin_prefetch(&job->checksum.kind); /* overlap the cache miss with the open call */
	f->fd = hash_source_open_regular(job, &f->before);
	if (f->fd == -ENOENT && job->source != HASH_OPEN) {
		job->verdict = HASH_MISSING;
		(void)err_set_errno(&job->err, f->fd);
		return HASH_FINISHED;
	}
	if (f->fd < 0)
		return HASH_UNSUITABLE;
	hash_source_choose_digest(job, &f->before);
	if (!should_batch(m, job, &f->before)) {
		hash_source_close(f->fd);
		return HASH_UNSUITABLE;
	}
	if (m->buffer == NULL)
		m->buffer = mem_alloc_aligned(
			ALIGNMENT, HASH_MANY_MAX * (SMALL_FILE_BYTES + CACHE_LINE_BYTES));
	hash_source_set_identity(job, f->fd, &f->before);
	hash_source_evict_once(job, f->fd, m->config->reading);
	job->size = 0;
	f->is_long = f->before.st_size > SMALL_FILE_BYTES;
	/* Read a small file whole now. hash_many_read reads the pieces of a long one. */
	if (!f->is_long && !read_piece(m, f))
		return HASH_UNSUITABLE;
	m->count++;
	return HASH_QUEUED;
}

void hash_many_read(struct hash_many *m)
{
	for (struct hash_many_file *f = m->files; f < m->files + m->count; f++)
		if (f->is_long)
			f->has_failed = !read_piece(m, f);
}

void hash_many_end_round(struct hash_many *m, hash_many_fn *fn, void *context)
{
	unsigned kept = 0;

	for (unsigned i = 0; i < m->count; i++) {
		if (m->files[i].fd < 0)
			fn(context, &m->files[i]);
		else if (kept++ != i)
			m->files[kept - 1] = m->files[i];
	}
	m->count = kept;
	m->used = 0;
}

void hash_many_release(struct hash_many *m)
{
	assert(m->count == 0);
	mem_free(m->buffer);
}
