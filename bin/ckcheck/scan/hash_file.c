/*
 * Reads and hashes files on one thread, and detects files that change while they are being read.
 *
 * Files are read with read(2), in blocks that fit in the L2 cache. mmap(2) would raise SIGBUS if a
 * file were truncated, and is slower for small files.
 */
#include "bin/ckcheck/scan/hash_file.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "codec/digest/digest_many.h"
#include "net/http/download.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "bin/ckcheck/scan/hash_many.h"
#include "bin/ckcheck/scan/hash_multipart.h"
#include "bin/ckcheck/scan/hash_parts.h"
#include "bin/ckcheck/scan/hash_source.h"

#include "base/banned.h"

enum {
	BLOCK_BYTES = DIGEST_PART_BYTES,
	ALIGNMENT = 4096,
	READ_CHANGED = 1 /* a result: the file changed while it was being read */
};

struct hasher {
	const struct hasher_config *config;
	struct hash_many many;
	char *block; /* read buffer, allocated on first use */
	struct digest *digests[DIGEST_COUNT]; /* opened on first use */
	struct checksum_run checksum;
};

struct hasher *hasher_new(const struct hasher_config *config)
{
	struct hasher *h = mem_zalloc(1, sizeof(*h));

	h->config = h->many.config = config;
	return h;
}

void hasher_free(struct hasher *h)
{
	if (h == NULL)
		return;
	for (unsigned id = 0; id < DIGEST_COUNT; id++)
		digest_free(h->digests[id]);
	hash_many_release(&h->many);
	mem_free(h->block);
	mem_free(h);
}

int hash_probe(uint32_t algs, struct err *err)
{
	for (unsigned id = 0; id < DIGEST_COUNT; id++) {
		struct digest *d = NULL;
		int r;

		/* A built-in digest is always available, and opening it may load libcrypto. */
		if ((algs >> id & 1) == 0 || digest_many_has(id))
			continue;
		r = digest_open(&d, id, err);
		digest_free(d);
		if (r < 0)
			return r;
	}
	return 0;
}

/* Open or reset the hasher's digest for each algorithm in the bit set `algs`. */
static int open_digests(struct hasher *h, uint32_t algs, struct err *err)
{
	for (unsigned id = 0; id < DIGEST_COUNT; id++) {
		int r = 0;

		if ((algs >> id & 1) == 0)
			continue;
		if (h->digests[id] == NULL)
			r = digest_open(&h->digests[id], id, err);
		else
			digest_reset(h->digests[id]);
		if (r < 0)
			return r;
	}
	return 0;
}

static int finish_digests(struct hasher *h, struct hash_job *job)
{
	int r = 0;

	for (unsigned id = 0; id < DIGEST_COUNT && r == 0; id++)
		if ((job->algs >> id & 1) != 0)
			r = digest_end(h->digests[id], job->digests[id]);
	return r;
}

static void hash_block(struct hasher *h, const struct hash_job *job, size_t size)
{
	for (unsigned id = 0; id < DIGEST_COUNT; id++)
		if ((job->algs >> id & 1) != 0)
			digest_add(h->digests[id], span_of(h->block, size));
	if (job->checksum.kind != CHECKSUM_NONE)
		checksum_add(&h->checksum, span_of(h->block, size));
	progress_add(h->config->progress, job->path, size);
}

/* Read and hash sequentially until end of file, which also works for pipes. */
static int read_blocks(struct hasher *h, struct hash_job *job, int fd)
{
	int64_t n;

	job->size = 0;
	while ((n = fd_read_full(fd, h->block, BLOCK_BYTES)) > 0) {
		hash_block(h, job, (size_t)n);
		job->size += (uint64_t)n;
		if (n < BLOCK_BYTES)
			break;
	}
	return n < 0 ? (int)n : 0;
}

/*
 * Hash a regular file in parts, which other threads may help with. Return 0, READ_CHANGED if the
 * file has become shorter than `size`, or a negative errno.
 */
static int read_parts(struct hasher *h, struct hash_job *job, int fd, uint64_t size)
{
	const struct hash_parts parts = {
		.fd = fd,
		.size = size,
		.algs = job->algs,
		.digests = h->digests,
		.checksum = job->checksum.kind == CHECKSUM_NONE ? NULL : &h->checksum,
		.reading = h->config->reading,
		.block = h->block,
		.path = job->path,
		.progress = h->config->progress,
		.idle = h->config->idle,
	};

	job->size = size;
	return hash_parts_run(&parts);
}

/* Return whether to use read_parts. Files without blocks, as in /proc, have meaningless sizes. */
static bool has_parts(const struct hasher *h, const struct stat *st)
{
	return S_ISREG(st->st_mode) && (st->st_size >= HASH_PARTS_BYTES_MIN ||
					(!hash_cache_mode_is_buffered(h->config->reading) &&
					 st->st_size > 0 && st->st_blocks > 0));
}

/*
 * Hash the contents, holding the disk's mutex if it is rotational. Small files skip the mutex,
 * because each costs a seek anyway. Return 0, READ_CHANGED or a negative errno.
 */
static int read_bytes(struct hasher *h, struct hash_job *job, int fd, const struct stat *st)
{
	bool is_small = S_ISREG(st->st_mode) && st->st_size <= SMALL_FILE_BYTES;
	pthread_mutex_t *disk = is_small ? NULL : disks_lock_of(h->config->disks, st);
	int r;

	if (disk != NULL) {
		/*
		 * `idle` counts the free processors, which other threads may use to hash a large
		 * file. This thread's processor is free while it waits.
		 */
		atomic_fetch_add(h->config->idle, 1);
		pthread_mutex_lock(disk);
		atomic_fetch_sub(h->config->idle, 1);
	}
	if (hash_job_is_multipart(job))
		r = hash_multipart_run(h->config, job, fd, st, h->block);
	else if (has_parts(h, st) && fd != STDIN_FILENO)
		r = read_parts(h, job, fd, (uint64_t)st->st_size);
	else
		r = read_blocks(h, job, fd);
	if (disk != NULL)
		pthread_mutex_unlock(disk);
	return r;
}

/*
 * Hash fd to its end, and store the results in the job. Return 0, READ_CHANGED if the file changed
 * meanwhile, or a negative errno with job->err set.
 */
static int read_once(struct hasher *h, struct hash_job *job, int fd)
{
	struct stat before, after;
	off_t start = 0;
	int r;

	if (fstat(fd, &before) < 0)
		return err_set_errno(&job->err, -errno);
	hash_source_set_identity(job, fd, &before);
	hash_source_choose_digest(job, &before);
	r = hash_source_check(job, &before);
	if (r == 0)
		r = open_digests(h, job->algs, &job->err);
	if (r < 0)
		return r;
	if (h->block == NULL)
		h->block = mem_alloc_aligned(ALIGNMENT, BLOCK_BYTES);
	if (S_ISREG(before.st_mode))
		hash_source_evict_once(job, fd, h->config->reading);
	r = hash_source_begin(fd, h->config->reading, &before, &job->err);
	if (r < 0)
		return r;
	if (S_ISREG(before.st_mode) && fd == STDIN_FILENO)
		start = lseek(fd, 0, SEEK_CUR); /* the shell may have consumed part of it */
	if (job->checksum.kind != CHECKSUM_NONE)
		checksum_begin(&h->checksum, &job->checksum);
	r = read_bytes(h, job, fd, &before);
	if (r != 0) /* an error, or READ_CHANGED */
		return r < 0 ? err_set_errno(&job->err, r) : r;
	if (fstat(fd, &after) < 0)
		return err_set_errno(&job->err, -errno);
	if (hash_source_has_changed(&before, &after, job->size + (uint64_t)start))
		return READ_CHANGED;
	if (job->checksum.kind != CHECKSUM_NONE)
		checksum_end(&h->checksum, job->checksum_value);
	/* hash_multipart_run has already stored the digests of a multipart job. */
	r = hash_job_is_multipart(job) ? 0 : finish_digests(h, job);
	return r < 0 ? err_set(&job->err, r, "libcrypto failed") : 0;
}

/* Hash a download. The result is valid only if download_close confirms that it was complete. */
static int fetch_and_read(struct hasher *h, struct hash_job *job)
{
	struct download *download;
	struct err err;
	int r = download_open(&download, job->path, job->size_max, job->tls, &job->err);
	int close_result;

	job->is_denied = false;
	if (r < 0)
		return r;
	r = read_once(h, job, download_fd(download));
	close_result = download_close(download, &err);
	if (close_result == -EFBIG)
		(void)err_hint(&err, close_result, DOWNLOAD_SIZE_HINT);
	job->is_denied = close_result == -EACCES;
	/* An error of the download takes precedence over the result of hashing it. */
	return close_result < 0 ? err_copy(&job->err, close_result, &err) : r;
}

/* Open the job's source and hash it. Return 0, READ_CHANGED, or a negative errno. */
static int open_and_read(struct hasher *h, struct hash_job *job)
{
	int fd, r;

	if (job->source == HASH_FETCHED)
		return fetch_and_read(h, job);
	if (job->source == HASH_OPEN)
		return lseek(job->fd, 0, SEEK_SET) < 0 ? err_set_errno(&job->err, -errno)
						       : read_once(h, job, job->fd);
	fd = hash_source_open(job);
	if (fd < 0)
		return fd;
	r = read_once(h, job, fd);
	hash_source_close(fd);
	return r;
}

enum digest_id hash_match(const struct hash_job *job)
{
	for (unsigned id = 0; id < DIGEST_COUNT; id++)
		if ((job->algs >> id & 1) != 0 &&
		    memcmp(job->digests[id], job->expected, digest_alg(id)->size) == 0)
			return (enum digest_id)id;
	return DIGEST_COUNT;
}

const char *hash_match_name(const struct hash_job *job)
{
	enum digest_id id = hash_match(job);

	if (job->expects_size && job->size != job->expected_size)
		return NULL;
	if (job->checksum.kind != CHECKSUM_NONE &&
	    memcmp(job->checksum_value, job->expected, checksum_size(&job->checksum)) == 0)
		return job->checksum.name;
	return id == DIGEST_COUNT ? NULL : digest_alg(id)->name;
}

/*
 * Hash the job's file with job->algs, and set the verdict. If the file changes during the read and
 * can_reread is set, read it a second time.
 */
static void run_once(struct hasher *h, struct hash_job *job, bool can_reread)
{
	int r = open_and_read(h, job);

	if (r > 0 && can_reread)
		r = open_and_read(h, job);
	if (r == 0) {
		job->verdict = HASH_DONE;
	} else if (r > 0) { /* READ_CHANGED */
		job->verdict = HASH_UNSTABLE;
		(void)err_set(&job->err, -EAGAIN, "changed while it was being read");
	} else if (job->source == HASH_CONFINED && r == SUBTREE_LEASED) {
		/* Another process holds a lease on the file. That is no reason for a repair. */
		job->verdict = HASH_UNSTABLE;
	} else if (job->source == HASH_CONFINED && subtree_is_missing(job->tree, r)) {
		job->verdict = HASH_MISSING;
	} else if (file_is_absent(r)) {
		job->verdict = HASH_MISSING;
	} else if (r == -ELIBACC) {
		job->verdict = HASH_UNKNOWN; /* a required library is not installed */
	} else {
		job->verdict = HASH_UNREADABLE;
	}
}

/* Try the job's guessed algorithms if nothing has matched. Keep its results unless one matches. */
static void run_guess(struct hasher *h, struct hash_job *job)
{
	uint32_t algs = job->algs;

	if (job->algs_guess == 0 || job->verdict != HASH_DONE || hash_match_name(job) != NULL ||
	    hash_probe(job->algs_guess, NULL) < 0)
		return;
	job->algs = job->algs_guess;
	run_once(h, job, true);
	if (hash_match(job) == DIGEST_COUNT)
		job->algs = algs;
}

void hasher_run(struct hasher *h, struct hash_job *job)
{
	bool can_reread = !hash_source_is_stdin(job) && job->source != HASH_FETCHED;

	/* If the input cannot be read again, compute the fallback algorithms at once. */
	if (!can_reread) {
		job->algs |= job->algs_fallback;
		job->algs_fallback = 0;
	}
	run_once(h, job, can_reread);
	/* If no digest has matched, read the file again with the fallback algorithms. */
	if (job->verdict == HASH_DONE && job->algs_fallback != 0 &&
	    hash_match(job) == DIGEST_COUNT) {
		job->algs = job->algs_fallback;
		run_once(h, job, can_reread);
	}
	if (can_reread) /* if still nothing matches, try the unlikely algorithms of algs_guess */
		run_guess(h, job);
	/* A mismatch of an S3 multipart digest may be due only to an unknown part size. */
	if (job->verdict == HASH_DONE && hash_multipart_is_undecided(job, &job->err))
		job->verdict = HASH_UNKNOWN;
}

void hash_one(struct hash_job *job, struct progress *progress)
{
	atomic_int idle = 0;
	const struct hasher_config config = { .progress = progress, .idle = &idle };
	struct hasher *h = hasher_new(&config);

	hasher_run(h, job);
	hasher_free(h);
}

enum hash_admission hasher_enqueue(struct hasher *h, struct hash_job *job)
{
	if (!hash_cache_mode_is_buffered(h->config->reading) || hash_job_is_multipart(job))
		return HASH_UNSUITABLE;
	return hash_many_add(&h->many, job);
}

unsigned hasher_count_queued(const struct hasher *h)
{
	return h->many.count;
}

static void hash_text(struct hasher *h, struct hash_job *job, enum digest_id id, struct span text)
{
	int r = open_digests(h, (uint32_t)1 << id, &job->err);

	if (r == 0) {
		digest_add(h->digests[id], text);
		r = digest_end(h->digests[id], job->digests[id]);
		if (r < 0)
			(void)err_set(&job->err, r, "libcrypto failed");
	}
	if (r < 0)
		job->verdict = r == -ELIBACC ? HASH_UNKNOWN : HASH_UNREADABLE;
}

/* Compute digest `id` for the queued files in the bit set `files` that need it. */
static void hash_pieces(struct hasher *h, uint32_t files, enum digest_id id)
{
	struct digest_piece pieces[HASH_MANY_MAX];
	size_t count = 0;

	for (unsigned i = 0; i < h->many.count; i++) {
		struct hash_many_file *f = &h->many.files[i];

		if ((files >> i & 1) == 0 || (f->job->algs >> id & 1) == 0)
			continue;
		/* An algorithm without multi-buffer code hashes each file separately. */
		if (!digest_many_has(id))
			hash_text(h, f->job, id, f->piece);
		else
			pieces[count++] = (struct digest_piece){
				.bytes = f->piece,
				.stream = &f->streams[id],
				/* The file is closed once its last piece has been read. */
				.result = f->fd < 0 ? f->job->digests[id] : NULL,
			};
	}
	if (count > 0)
		digest_many(id, pieces, count);
}

/* If no primary algorithm matched, switch the job to its fallback algorithms and return true. */
static bool start_fallback(struct hash_job *job)
{
	if (job->verdict != HASH_DONE || job->algs_fallback == 0 || hash_match(job) != DIGEST_COUNT)
		return false;
	job->algs = job->algs_fallback;
	job->algs_fallback = 0;
	return true;
}

bool hasher_confirms(struct hasher *h, struct hash_job *job, struct span bytes)
{
	if (hash_job_is_multipart(job) || (job->expects_size && job->expected_size != bytes.len))
		return false;
	job->verdict = HASH_DONE;
	do {
		for (unsigned id = 0; id < DIGEST_COUNT; id++)
			if ((job->algs >> id & 1) != 0)
				hash_text(h, job, id, bytes);
	} while (start_fallback(job));
	return job->verdict == HASH_DONE && hash_match(job) != DIGEST_COUNT;
}

static void hash_checksum(struct hasher *h, struct hash_job *job, struct span text)
{
	if (job->checksum.kind == CHECKSUM_NONE)
		return;
	checksum_begin(&h->checksum, &job->checksum);
	checksum_add(&h->checksum, text);
	checksum_end(&h->checksum, job->checksum_value);
}

struct completion {
	struct hasher *hasher;
	hasher_done_fn *fn;
	void *context;
};

/* Deliver a job, after rereading the file if the read failed or a long file needs its fallback. */
static void complete_file(void *context, struct hash_many_file *f)
{
	const struct completion *completion = context;

	if (f->has_failed || start_fallback(f->job))
		hasher_run(completion->hasher, f->job);
	else
		run_guess(completion->hasher, f->job);
	completion->fn(completion->context, f->job);
}

void hasher_run_queued(struct hasher *h, hasher_done_fn *fn, void *context)
{
	struct hash_many *m = &h->many;
	uint32_t to_hash = 0; /* bit i is set if the piece of file i must be hashed */

	hash_many_read(m);
	/* Select the files that were read, and compute their simple checksums, such as CRCs. */
	for (unsigned i = 0; i < m->count; i++) {
		to_hash |= (uint32_t)!m->files[i].has_failed << i;
		m->files[i].job->verdict = HASH_DONE;
		hash_checksum(h, m->files[i].job, m->files[i].piece);
	}
	/*
	 * Hash the pieces. A small file that matches no digest is still in memory, so it is hashed
	 * again at once with its fallback algorithms.
	 */
	while (to_hash != 0) {
		for (unsigned id = 0; id < DIGEST_COUNT; id++)
			hash_pieces(h, to_hash, id);
		to_hash = 0;
		for (unsigned i = 0; i < m->count; i++) {
			struct hash_many_file *f = &m->files[i];

			if (f->is_long || !start_fallback(f->job))
				continue; /* not wholly in memory, or needs no other algorithm */
			memset(f->streams, 0, sizeof(f->streams));
			to_hash |= (uint32_t)1 << i;
		}
	}
	hash_many_end_round(m, complete_file, &(struct completion){ h, fn, context });
}
