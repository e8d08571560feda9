/*
 * Computes Amazon S3 multipart digests of a file, and searches for the part size if it is unknown.
 *
 * One pass over the file can compute a digest for each combination of algorithm and candidate part
 * size, but every candidate costs a full hash computation. If the input can be read twice, the
 * likeliest part size is therefore tried alone first, and the others in a second pass if it does
 * not match.
 */
#include "bin/ckcheck/scan/hash_multipart.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/mem.h"
#include "codec/digest/multipart.h"
#include "os/fd.h"

#include "base/banned.h"

struct candidate {
	enum digest_id id;
	uint64_t part_size;
	struct multipart digest;
};

struct pass {
	const struct hasher_config *config;
	struct hash_job *job;
	int fd;
	bool is_seekable;
	bool is_repeated; /* the progress meter has counted the file already */
	char *block;
	struct candidate *candidates;
	size_t count;
};

/* Return whether a candidate has already seen more parts than the job expects. */
static bool is_excluded(const struct hash_job *job, const struct candidate *c)
{
	return job->part_count > 0 && multipart_count(job->size, c->part_size) > job->part_count;
}

/* Read the whole input, and add it to the digest of each candidate that can still match. */
static int read_input(struct pass *p)
{
	struct hash_job *job = p->job;
	int64_t n = DIGEST_PART_BYTES;

	job->size = 0;
	while (n == DIGEST_PART_BYTES) {
		n = p->is_seekable ? hash_source_read(p->fd, p->config->reading, p->block,
						      DIGEST_PART_BYTES, job->size)
				   : fd_read_full(p->fd, p->block, DIGEST_PART_BYTES);
		if (n < 0)
			return (int)n;
		job->size += (uint64_t)n;
		for (size_t i = 0; i < p->count; i++)
			if (!is_excluded(job, &p->candidates[i]))
				multipart_add(&p->candidates[i].digest,
					      span_of(p->block, (size_t)n));
		if (!p->is_repeated)
			progress_add(p->config->progress, job->path, (uint64_t)n);
	}
	return 0;
}

/* Store a candidate's digest in the job, if the job computes digests or this one matches. */
static int finish_candidate(struct hash_job *job, struct candidate *c)
{
	uint8_t digest[LIMIT_DIGEST_BYTES];
	size_t size = digest_alg(c->id)->size;
	int r;

	/* Without a part count, compute the digest: an ordinary one for less than one part. */
	if (job->part_count == 0)
		return job->size < c->part_size
			       ? multipart_end_plain(&c->digest, job->digests[c->id])
			       : multipart_end(&c->digest, job->digests[c->id]);
	/* Otherwise verify it. Both the digest and the number of parts must match. */
	r = multipart_end(&c->digest, digest);
	if (r == 0 && multipart_count(job->size, c->part_size) == job->part_count &&
	    memcmp(digest, job->expected, size) == 0)
		memcpy(job->digests[c->id], digest, size);
	return r;
}

/*
 * Read the input once, with one candidate digest for each combination of a part size in `sizes` and
 * an algorithm of the job. Store the results in the job.
 */
static int run_pass(struct pass *p, const uint64_t *sizes, size_t size_count)
{
	int r = 0;

	p->candidates = mem_zalloc(size_count * DIGEST_COUNT + 1, sizeof(p->candidates[0]));
	p->count = 0;
	for (size_t i = 0; i < size_count; i++)
		for (uint32_t algs = p->job->algs; algs != 0 && r == 0; algs &= algs - 1) {
			struct candidate *c = &p->candidates[p->count++];

			c->id = (enum digest_id)__builtin_ctz(algs);
			c->part_size = sizes[i];
			r = multipart_open(&c->digest, c->id, c->part_size, NULL);
		}
	if (r == 0)
		r = read_input(p);
	for (size_t i = 0; i < p->count; i++) {
		if (r == 0)
			r = finish_candidate(p->job, &p->candidates[i]);
		multipart_release(&p->candidates[i].digest);
	}
	mem_free(p->candidates);
	p->is_repeated = true;
	return r;
}

int hash_multipart_run(const struct hasher_config *config, struct hash_job *job, int fd,
		       const struct stat *st, char *block)
{
	struct pass p = { .config = config,
			  .job = job,
			  .fd = fd,
			  .is_seekable = S_ISREG(st->st_mode) && fd != STDIN_FILENO,
			  .block = block };
	uint64_t sizes[MULTIPART_GUESSES_MAX] = { job->part_size };
	size_t size_count = 1, first_pass_count;
	int r;

	assert((job->algs & ~(uint32_t)MULTIPART_ALGS) == 0);
	/* Make each digest differ from the expected one, until a matching candidate replaces it. */
	for (uint32_t algs = job->algs; algs != 0; algs &= algs - 1)
		job->digests[__builtin_ctz(algs)][0] = (uint8_t)~job->expected[0];
	/*
	 * Guess the part size if it is unknown, or makes no difference because there is one part.
	 */
	if (job->part_size == 0 || job->part_count == 1)
		size_count = multipart_guess(p.is_seekable ? (uint64_t)st->st_size
							   : MULTIPART_SIZE_UNKNOWN,
					     job->part_count, sizes);
	/* If the input can be read again, try the likeliest size alone first. */
	first_pass_count = p.is_seekable && size_count > 0 ? 1 : size_count;
	r = run_pass(&p, sizes, first_pass_count);
	if (r == 0 && first_pass_count < size_count && hash_match(job) == DIGEST_COUNT)
		r = run_pass(&p, sizes + first_pass_count, size_count - first_pass_count);
	return r;
}

bool hash_multipart_is_undecided(const struct hash_job *job, struct err *err)
{
	uint64_t count;

	/* With one part, or with more parts than bytes, the part size makes no difference. */
	if (job->part_count <= 1 || job->part_count > job->size)
		return false;
	if (hash_match(job) != DIGEST_COUNT)
		return false; /* it matches */
	if (job->part_size == 0) {
		(void)err_set_hinted(err, -ENODATA,
				     "cannot verify a multipart checksum: no common part size "
				     "matches, so either the data differs or it was uploaded "
				     "with another part size",
				     "use --part-size SIZE with check or pipe");
		return true;
	}
	count = multipart_count(job->size, job->part_size);
	if (count == job->part_count)
		return false; /* the given part size fits, so the data differs */
	(void)err_set(err, -ENODATA,
		      "cannot verify a multipart checksum: it has %llu parts, but "
		      "--part-size gives %llu, so either the part size or the length of "
		      "the data is wrong",
		      (unsigned long long)job->part_count, (unsigned long long)count);
	return true;
}
